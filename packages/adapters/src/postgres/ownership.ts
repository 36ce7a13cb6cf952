/**
 * An outbox table belongs to the data of one network. Its bond, the one row of the table `TABLE_owner`, has the name of
 * that network, against which PostgreSQL checks every insert, and the origin of each of its spaces, which the relays
 * check. An origin is drawn when a space first begins, and is part of every backup, so a restore keeps the bond.
 *
 * @module
 */

import { MosaikError } from "@mosaik/primitives";
import { type PollerHost, sleep } from "@mosaik/primitives/internal";
import { clusterIdOf, type KeyspaceClient } from "@mosaik/store/internal";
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

/** What `outbox.bind` has found. */
export interface BindResult {
  /** The name of the network to which the table belonged, or this network's name if it belonged to none. */
  readonly formerNetwork: string;
  /** The number of rows that were waiting in the table. They are now delivered to this network. */
  readonly waitingRows: number;
}

/** Gives a table to the data that this network has now. */
export async function bindTable(parts: OwnershipParts, signal: AbortSignal): Promise<BindResult> {
  const { client, network } = parts;
  await client.meetNetwork({ signal });
  const clusterIds = Object.fromEntries(
    await Promise.all(
      client.spaces().map(async (space) => [space, await clusterIdOf(client, space, { signal })]),
    ),
  );
  return withRows(parts, signal, async (rows) => {
    await rows.identify(); // its error explains a missing table
    for (;;) {
      const [owner, waitingRows] = [await rows.readOwner(network), await rows.count()];
      if (await rows.changeOwner(owner, { network, clusterIds }, "replace"))
        return { formerNetwork: owner.network, waitingRows };
    }
  });
}

/** The state of a relay with the option `takeOver`. */
export interface TakeOverState {
  /** The origins that have had the table. It is not taken back for them, or two such relays would take turns for ever. */
  readonly formerOwners: Set<string>;
}

/** What a relay has found out about the bond since it last began to stand for election. */
export class OwnershipCheck {
  readonly #parts: OwnershipParts;
  readonly #report: RelayReport;
  readonly #takeOver: TakeOverState | undefined;
  /** The origins of the spaces to which the rows may go. */
  readonly #clusterIds = new Set<string | undefined>();
  #ownerId: string | undefined;

  constructor(parts: OwnershipParts, report: RelayReport, takeOver: TakeOverState | undefined) {
    this.#parts = parts;
    this.#report = report;
    this.#takeOver = takeOver;
  }

  /** Whether rows may go to the space with this origin. */
  includes(clusterId: string | undefined): boolean {
    return this.#clusterIds.has(clusterId);
  }

  /** @throws `CONFLICT` unless this is the id of the bond under which the spaces were admitted. */
  checkOwnerId(id: string | null): void {
    if (id !== this.#ownerId)
      throw new MosaikError(
        "CONFLICT",
        "the table has been bound anew, which the relay now checks",
      );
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
      // Another relay may change the bond first. Either way, it is read again.
      const isChanged = await withRows(this.#parts, signal, (rows) =>
        rows.changeOwner(owner, { network, clusterIds }, how),
      );
      if (isChanged && refusal !== undefined) this.#report.tookOver(refusal);
    }
  }

  /** Says why a space that the bond does not have must not be added to it. */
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
    PLANTED: if (globalThis.plantedBug === "trusts-network-name") return undefined;
    if (recorded.includes(space))
      return `it belongs to a network that is also named "${network}", but has other data in the space "${space}"`;
    // A new space belongs to the table's data if it shares a network with one of the recorded spaces.
    const sharedSpaces = client.spaces().filter((other) => recorded.includes(other));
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

/** Uses a connection of its own, because the relay's connection may be busy with a term. */
async function withRows<Value>(
  { client, host, database, table }: OwnershipParts,
  signal: AbortSignal,
  use: (rows: OutboxRows) => Promise<Value>,
): Promise<Value> {
  using connection = await connect(database, client.context.clock, host, signal);
  return await use(new OutboxRows(connection, table));
}
