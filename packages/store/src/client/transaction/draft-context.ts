import type { EngineCall, WriteContext } from "../../engine/operation.ts";
import { onlyOnDataNodes } from "../../engine/signature.ts";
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
  readonly collections: () => never = onlyOnDataNodes;
  readonly locate: () => never = onlyOnDataNodes;
  readonly checkPlace: () => never = onlyOnDataNodes;
  readonly has: () => never = onlyOnDataNodes;
  readonly boundsOf: () => never = onlyOnDataNodes;
  readonly setBounds: () => never = onlyOnDataNodes;
  readonly isOverdrawn: () => never = onlyOnDataNodes;
  readonly hasRoom: () => never = onlyOnDataNodes;
  readonly hasGroupReserve: () => never = onlyOnDataNodes;
  readonly hasSpareRoom: () => never = onlyOnDataNodes;
  readonly isReserveSpent: () => never = onlyOnDataNodes;
  readonly isBudgetLow: () => never = onlyOnDataNodes;
  readonly nextToken: () => never = onlyOnDataNodes;
  readonly create: () => never = onlyOnDataNodes;
  readonly drop: () => never = onlyOnDataNodes;
  readonly kindNamed: () => never = onlyOnDataNodes;
  readonly leaseEnded: () => never = onlyOnDataNodes;
  readonly warn: () => never = onlyOnDataNodes;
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
    return onlyOnDataNodes();
  }

  get version(): never {
    return onlyOnDataNodes();
  }

  get wallMs(): never {
    return onlyOnDataNodes();
  }

  get epoch(): never {
    return onlyOnDataNodes();
  }

  get graceUntil(): never {
    return onlyOnDataNodes();
  }

  get reservations(): never {
    return onlyOnDataNodes();
  }

  call<Output>({ collection, operation, input }: EngineCall<Output>): Output {
    // The data nodes would see only the entries that it writes, and could not refuse them below its level.
    if (operation.since !== undefined) onlyOnDataNodes();
    return operation.run(this.table(collection), input, this, collection);
  }
}
