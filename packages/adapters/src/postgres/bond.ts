/**
 * An outbox table belongs to the data of one network. Its bond, the one row of the table `TABLE_bond`, has the name of
 * that network, against which PostgreSQL checks every insert, and the origin of each of its spaces, which the relays
 * check. An origin is drawn when a space first begins, and is part of every backup, so a restore keeps the bond.
 *
 * @module
 */

import { MosaikError } from "@mosaik/primitives";
import { type PollerHost, sleep } from "@mosaik/primitives/internal";
import { type KeyspaceClient, originOf } from "@mosaik/store/internal";
import { relayBackoff } from "./config.ts";
import { connect, type RelayDatabase } from "./connection.ts";
import type { RelayReport } from "./report.ts";
import { type Bond, OutboxRows } from "./rows.ts";
import type { TableName } from "./table.ts";

/** A table, and the network that wants to use it. */
export interface BondParts {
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
export async function bindTable(parts: BondParts, signal: AbortSignal): Promise<BindResult> {
  const { client, network } = parts;
  await client.meetNetwork({ signal });
  const origins = Object.fromEntries(
    await Promise.all(
      client.spaces().map(async (space) => [space, await originOf(client, space, { signal })]),
    ),
  );
  return withRows(parts, signal, async (rows) => {
    await rows.identify(); // its error explains a missing table
    for (;;) {
      const [bond, waitingRows] = [await rows.readBond(network), await rows.count()];
      if (await rows.changeBond(bond, { network, origins }, "replace"))
        return { formerNetwork: bond.network, waitingRows };
    }
  });
}

/** The state of a relay with the option `takeOver`. */
export interface TakeOver {
  /** The origins that have had the table. It is not taken back for them, or two such relays would take turns for ever. */
  readonly served: Set<string>;
}

/** What a relay has found out about the bond since it last began to stand for election. */
export class RelayBond {
  readonly #parts: BondParts;
  readonly #report: RelayReport;
  readonly #takeOver: TakeOver | undefined;
  /** The origins of the spaces to which the rows may go. */
  readonly #origins = new Set<string | undefined>();
  #id: string | undefined;

  constructor(parts: BondParts, report: RelayReport, takeOver: TakeOver | undefined) {
    this.#parts = parts;
    this.#report = report;
    this.#takeOver = takeOver;
  }

  /** Whether rows may go to the space with this origin. */
  includes(origin: string | undefined): boolean {
    return this.#origins.has(origin);
  }

  /** @throws `CONFLICT` unless this is the id of the bond under which the spaces were admitted. */
  expectId(id: string | null): void {
    if (id !== this.#id)
      throw new MosaikError(
        "CONFLICT",
        "the table has been bound anew, which the relay now checks",
      );
  }

  /** Waits until the table belongs to the data of a space, and reports a problem meanwhile. */
  async admit(space: string, signal: AbortSignal): Promise<void> {
    const { client } = this.#parts;
    using _ending = { [Symbol.dispose]: () => this.#report.refused(space, undefined) };
    for (;;) {
      // A space that does not answer must not stop the relay's work for the others.
      const origin = await originOf(client, space, { signal }).catch(() => undefined);
      if (origin !== undefined) {
        const refusal = await this.#check(space, origin, signal);
        if (refusal === undefined) return;
        this.#report.refused(space, refusal);
      }
      await sleep(client.context.clock, relayBackoff.longestMs, signal);
    }
  }

  /** Returns the reason why the rows must not go to a space, if there is one. */
  async #check(space: string, origin: string, signal: AbortSignal): Promise<string | undefined> {
    const { network } = this.#parts;
    for (;;) {
      const bond = await withRows(this.#parts, signal, (rows) => rows.readBond(network));
      if (bond.network === network && bond.origins[space] === origin) {
        this.#takeOver?.served.add(origin);
        this.#id ??= bond.id;
        this.expectId(bond.id);
        this.#origins.add(origin);
        return undefined;
      }
      const refusal = await this.#refusalOf(bond, space, signal);
      const mayTakeOver = this.#takeOver?.served.has(origin) === false;
      if (refusal !== undefined && !mayTakeOver) return refusal;
      const how = refusal === undefined ? "extend" : "replace";
      const origins = { ...(how === "extend" && bond.origins), [space]: origin };
      // Another relay may change the bond first. Either way, it is read again.
      const isChanged = await withRows(this.#parts, signal, (rows) =>
        rows.changeBond(bond, { network, origins }, how),
      );
      if (isChanged && refusal !== undefined) this.#report.tookOver(refusal);
    }
  }

  /** Says why a space that the bond does not have must not be added to it. */
  async #refusalOf(bond: Bond, space: string, signal: AbortSignal): Promise<string | undefined> {
    const { client, network } = this.#parts;
    if (bond.network !== network)
      return `it belongs to the network "${bond.network}", and this is "${network}"`;
    const recorded = Object.keys(bond.origins);
    if (recorded.length === 0) return undefined;
    if (recorded.includes(space))
      return `it belongs to a network that is also named "${network}", but has other data in the space "${space}"`;
    // A new space belongs to the table's data if it shares a network with one of the recorded spaces.
    const witnesses = client.spaces().filter((other) => recorded.includes(other));
    const confirm = async (other: string): Promise<void> => {
      const origin = await originOf(client, other, { signal });
      if (origin !== bond.origins[other]) throw new Error("that space has other data");
    };
    return Promise.any(witnesses.map(confirm)).then(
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
  { client, host, database, table }: BondParts,
  signal: AbortSignal,
  use: (rows: OutboxRows) => Promise<Value>,
): Promise<Value> {
  using connection = await connect(database, client.context.clock, host, signal);
  return await use(new OutboxRows(connection, table));
}
