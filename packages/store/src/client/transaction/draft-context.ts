import { MosaikError } from "@mosaik/primitives";
import type { Call, WriteContext } from "../../engine/operation.ts";
import type { Snapshot } from "./snapshot.ts";

/**
 * The context of the operations that a transaction runs on its client. Operations that need more than tables and the
 * time can only run on the data nodes, through `defer`.
 */
export class DraftContext implements WriteContext {
  readonly peer: string;
  /** The data nodes have checked the reads that fill the tables. */
  readonly mayRead = true;
  readonly limits = undefined;
  readonly payer = undefined;
  readonly table: WriteContext["table"];
  readonly collections: () => never = unsupported;
  readonly locate: () => never = unsupported;
  readonly checkPlace: () => never = unsupported;
  readonly has: () => never = unsupported;
  readonly boundsOf: () => never = unsupported;
  readonly setBounds: () => never = unsupported;
  readonly isOverdrawn: () => never = unsupported;
  readonly hasRoom: () => never = unsupported;
  readonly hasGroupReserve: () => never = unsupported;
  readonly hasSpareRoom: () => never = unsupported;
  readonly isReserveSpent: () => never = unsupported;
  readonly isBudgetLow: () => never = unsupported;
  readonly nextToken: () => never = unsupported;
  readonly create: () => never = unsupported;
  readonly drop: () => never = unsupported;
  readonly kindNamed: () => never = unsupported;
  readonly leaseEnded: () => never = unsupported;
  readonly warn: () => never = unsupported;
  readonly #snapshot: Snapshot;

  constructor(peer: string, snapshot: Snapshot, table: WriteContext["table"]) {
    this.peer = peer;
    this.#snapshot = snapshot;
    this.table = table;
  }

  get now(): number {
    return this.#snapshot.now;
  }

  get level(): never {
    return unsupported();
  }

  get version(): never {
    return unsupported();
  }

  get wallMs(): never {
    return unsupported();
  }

  get epoch(): never {
    return unsupported();
  }

  get graceUntil(): never {
    return unsupported();
  }

  get reservations(): never {
    return unsupported();
  }

  call<Output>({ collection, operation, input }: Call<Output>): Output {
    // The data nodes would see only the entries that it writes, and could not refuse them below its level.
    if (operation.since !== undefined) unsupported();
    return operation.run(this.table(collection), input, this, collection);
  }
}

function unsupported(): never {
  throw new MosaikError("UNSUPPORTED", "this operation cannot be used in a transaction");
}
