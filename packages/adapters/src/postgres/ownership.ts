/**
 * An outbox table has one owner, so that a laptop or a second application cannot take its rows. The only row of the
 * table `TABLE_owner` records the name of the owning network, and the cluster id of each of its spaces. PostgreSQL
 * checks the name on every insert, and the relays check both.
 *
 * A space gets its cluster id when it first starts. Backups contain that id, so restored data still owns the table.
 *
 * The row also records where the table is, because a logical copy of the database has the same owner and the same rows.
 *
 * @module
 */

import {
  allSpaces,
  clusterIdOf,
  type KeyspaceClient,
  MosaikError,
  type PollerHost,
  sleep,
} from "mosaik/internal/adapters";
import { relayBackoff } from "./config.ts";
import { connect, type RelayDatabase } from "./connection.ts";
import type { RelayReport } from "./report.ts";
import { OutboxRows, type TableOwner } from "./rows.ts";
import type { TableName } from "./table.ts";

/** A table, and the network that wants to use it. */
export interface OwnershipParts {
  readonly client: KeyspaceClient;
  readonly host: PollerHost;
  readonly network: string;
  readonly database: RelayDatabase;
  readonly table: TableName;
}

/** Options of `outbox.bind`. */
export interface BindOptions {
  /**
   * What becomes of all rows that are in the table. `"run"` delivers them, even if the original of
   * a copied database has done so too. `"discard"` deletes them, which is **data loss** unless they
   * are delivered elsewhere. A logical copy requires this option. Otherwise the default is `"run"`.
   */
  readonly waitingRows?: "run" | "discard" | undefined;
  /** Stops the wait. The table may have been bound all the same. */
  readonly signal?: AbortSignal | undefined;
}

/** What `outbox.bind` has found. */
export interface BindResult {
  /** The name of the network to which the table belonged, or this network's name if it belonged to none. */
  readonly formerNetwork: string;
  /** The number of rows that were waiting in the table. Unless they were discarded, they now go to this network. */
  readonly waitingRows: number;
}

/** Gives a table to the data that this network has now. @throws `UNAVAILABLE` if a space is missing. */
export async function bindTable(
  parts: OwnershipParts,
  decision: BindOptions["waitingRows"],
  signal: AbortSignal,
): Promise<BindResult> {
  const { client, network } = parts;
  const clusterIds: Record<string, string> = {};
  for await (const spaces of allSpaces(client, { signal }))
    for (const space of spaces) clusterIds[space] = await clusterIdOf(client, space, { signal });
  return withRows(parts, signal, async (rows) => {
    await rows.identify(); // its error explains a missing table
    for (;;) {
      const [owner, waitingRows] = [await rows.readOwner(network), await rows.count()];
      if (owner.state === "copy" && decision === undefined) {
        throw new MosaikError(
          "INVALID_CONFIG",
          `${parts.table.text} was not bound, because it is a copy whose waiting rows (${waitingRows}) may have been delivered ` +
            'from the original. Set the option waitingRows (--waiting-rows on the command line) to "run" or "discard"',
        );
      }
      if (await rows.changeOwner(owner, { network, clusterIds }, "replace", decision))
        return { formerNetwork: owner.network, waitingRows };
    }
  });
}

/** The state of a relay with the option `takeOver`. */
export interface TakeOverState {
  /**
   * The cluster ids for which this relay has owned the table. It never takes the table back for them, because two
   * relays with `takeOver` would then take it from each other for ever.
   */
  readonly formerOwners: Set<string>;
}

/** Checks which spaces own the table, and remembers the answers. A relay starts with a new check after each failure. */
export class OwnershipCheck {
  readonly #parts: OwnershipParts;
  readonly #report: RelayReport;
  readonly #takeOver: TakeOverState | undefined;
  /** The cluster ids of the spaces to which rows may be delivered. */
  readonly #clusterIds = new Set<string | undefined>();
  #ownerId: string | undefined;

  constructor(parts: OwnershipParts, report: RelayReport, takeOver: TakeOverState | undefined) {
    this.#parts = parts;
    this.#report = report;
    this.#takeOver = takeOver;
  }

  /** Whether rows may be delivered to the space with this cluster id. */
  includes(clusterId: string | undefined): boolean {
    return this.#clusterIds.has(clusterId);
  }

  /** @throws `CONFLICT` if the table has got another owner, or has become a copy, since the spaces were checked. */
  checkOwnerId(id: string | null): void {
    if (id !== this.#ownerId)
      throw new MosaikError(
        "CONFLICT",
        "the table has been bound anew or replaced by a copy, which the relay now checks",
      );
  }

  /** Waits while the table is a logical copy that nobody has bound, and reports a problem meanwhile. */
  async waitWhileCopy(signal: AbortSignal): Promise<void> {
    const { client, network } = this.#parts;
    for (;;) {
      const { state } = await withRows(this.#parts, signal, (rows) => rows.readOwner(network));
      this.#report.copied(state === "copy");
      if (state === "bound") return;
      await sleep(client.context.clock, relayBackoff.longestMs, signal);
    }
  }

  /** Waits until the table belongs to the data of a space, and reports a problem meanwhile. */
  async waitUntilOwned(space: string, signal: AbortSignal): Promise<void> {
    const { client } = this.#parts;
    using _ending = { [Symbol.dispose]: () => this.#report.refused(space, undefined) };
    for (;;) {
      // A space that does not answer must not stop the relay's work for the others.
      const clusterId = await clusterIdOf(client, space, { signal }).catch(() => undefined);
      if (clusterId !== undefined) {
        const refusal = await this.#check(space, clusterId, signal);
        if (refusal === undefined) return;
        this.#report.refused(space, refusal);
      }
      await sleep(client.context.clock, relayBackoff.longestMs, signal);
    }
  }

  /** Returns the reason why the rows must not go to a space, if there is one. */
  async #check(space: string, clusterId: string, signal: AbortSignal): Promise<string | undefined> {
    const { network } = this.#parts;
    for (;;) {
      const owner = await withRows(this.#parts, signal, (rows) => rows.readOwner(network));
      if (owner.state === "copy")
        throw new MosaikError("CONFLICT", "the table has been replaced by a copy");
      if (owner.network === network && owner.clusterIds[space] === clusterId) {
        this.#takeOver?.formerOwners.add(clusterId);
        this.#ownerId ??= owner.id;
        this.checkOwnerId(owner.id);
        this.#clusterIds.add(clusterId);
        return undefined;
      }
      const refusal = await this.#refusalOf(owner, space, signal);
      const mayTakeOver = this.#takeOver?.formerOwners.has(clusterId) === false;
      if (refusal !== undefined && !mayTakeOver) return refusal;
      const how = refusal === undefined ? "extend" : "replace";
      const clusterIds = { ...(how === "extend" && owner.clusterIds), [space]: clusterId };
      // Another relay may change the owner first, so the loop reads the owner again in either case.
      const isChanged = await withRows(this.#parts, signal, (rows) =>
        rows.changeOwner(owner, { network, clusterIds }, how),
      );
      if (isChanged && refusal !== undefined) this.#report.tookOver(refusal);
    }
  }

  /** Says why a space must not be recorded as part of the table's owner, or returns `undefined` if it may be. */
  async #refusalOf(
    owner: TableOwner,
    space: string,
    signal: AbortSignal,
  ): Promise<string | undefined> {
    const { client, network } = this.#parts;
    if (owner.network !== network)
      return `it belongs to the network "${owner.network}", and this is "${network}"`;
    const recorded = Object.keys(owner.clusterIds);
    if (recorded.length === 0) return undefined;
    if (recorded.includes(space))
      return `it belongs to a network that is also named "${network}", but has other data in the space "${space}"`;
    // A new space belongs to the table's data if it shares a network with one of the recorded spaces.
    const sharedSpaces = client.spaces().served.filter((other) => recorded.includes(other));
    const confirm = async (other: string): Promise<void> => {
      const clusterId = await clusterIdOf(client, other, { signal });
      if (clusterId !== owner.clusterIds[other]) throw new Error("that space has other data");
    };
    return Promise.any(sharedSpaces.map(confirm)).then(
      () => undefined,
      () => {
        signal.throwIfAborted();
        const names = recorded.map((other) => `"${other}"`).join(", ");
        return `it belongs to data with the spaces ${names}, none of which answers in this network with that data`;
      },
    );
  }
}

/** Opens a separate connection, because the relay loop may be using the relay's main connection. */
async function withRows<Value>(
  { client, host, database, table }: OwnershipParts,
  signal: AbortSignal,
  use: (rows: OutboxRows) => Promise<Value>,
): Promise<Value> {
  using connection = await connect(database, client.context.clock, host, signal);
  return await use(new OutboxRows(connection, table));
}
