import {
  backoffMs,
  checkInteger,
  checkOptions,
  closeOnAbort,
  detached,
  every,
  isMosaikError,
  type KeyspaceServices,
  MosaikError,
  type OptionNames,
  onAbort,
  type PollerHost,
  sleep,
} from "mosaik/internal/adapters";
import { endCheckMs, pollIntervalMsDefault, relayBackoff } from "./config.ts";
import {
  checkRelayDatabase,
  connect,
  isDatabaseClosed,
  type RelayConnection,
  type RelayDatabase,
  sharesSessions,
} from "./connection.ts";
import { SpaceElections } from "./elections.ts";
import { OwnershipCheck, type TakeOverState } from "./ownership.ts";
import { RelayLoop } from "./relay-loop.ts";
import type { RelayMonitor } from "./relay-monitor.ts";
import { RelayReport } from "./report.ts";
import { OutboxRows } from "./rows.ts";
import type { TableName } from "./table.ts";

/** Options of `outbox.relay`. */
export interface RelayOptions {
  /**
   * How often the relay looks for rows without being notified, in milliseconds, from 10 to 60,000.
   * Lower it if notifications cannot arrive, as behind PgBouncer. Default: 1,000.
   */
  readonly pollIntervalMs?: number | undefined;
  /**
   * Whether the relay waits for notifications with `LISTEN`. Pass `true` for a proxy that keeps
   * each session on one connection. Default: only if it connects directly, because PgBouncer in
   * transaction mode would send the notifications to other clients.
   */
  readonly listen?: boolean | undefined;
  /**
   * For development, where the data nodes often start empty: the relay takes the table and its
   * rows, even if they belong to another network or to other data. **If the database is that of
   * production, this takes its jobs away.** Default: `false`, and such a relay is refused.
   * A logical copy of a database needs `bind` even with this option.
   */
  readonly takeOver?: boolean | undefined;
  /** Closes the relay when it aborts. */
  readonly signal?: AbortSignal | undefined;
}

const relayOptions: OptionNames<RelayOptions> = {
  pollIntervalMs: true,
  listen: "boolean",
  takeOver: "boolean",
  signal: true,
};

/** This process's candidate for the relay of an outbox, as returned by `outbox.relay`. */
export interface OutboxRelay extends AsyncDisposable {
  /**
   * Stops the relay, and frees its connection. If it was leading, the relay of another process
   * takes over at once. No row is lost. Closing the node or ending the pool also stops the relay.
   */
  close(): Promise<void>;
}

/** What a relay needs to know about its outbox. */
export interface RelayedOutbox {
  readonly node: Pick<KeyspaceServices, "data" | "lead">;
  readonly host: PollerHost;
  readonly network: string;
  readonly table: TableName;
  readonly notify: boolean;
  readonly monitor: RelayMonitor;
}

/**
 * Stands for election whenever it can reach the table. After any failure in PostgreSQL it gives up the lead, which
 * lets a process with a better connection take over.
 */
export class ElectedRelay implements OutboxRelay {
  readonly #outbox: RelayedOutbox;
  readonly #database: RelayDatabase;
  readonly #pollIntervalMs: number;
  readonly #listen: boolean | undefined;
  readonly #takeOver: TakeOverState | undefined;
  readonly #report: RelayReport;
  readonly #stop = new AbortController();
  readonly #done: Promise<void>;

  constructor(outbox: RelayedOutbox, database: RelayDatabase, options: RelayOptions | undefined) {
    checkRelayDatabase("relay()", database);
    checkOptions("relay()", options, relayOptions);
    const { pollIntervalMs = pollIntervalMsDefault, listen, takeOver = false } = options ?? {};
    checkInteger("pollIntervalMs", pollIntervalMs, 10, 60_000);
    this.#outbox = outbox;
    this.#database = database;
    this.#pollIntervalMs = pollIntervalMs;
    this.#listen = listen;
    this.#takeOver = takeOver ? { formerOwners: new Set() } : undefined;
    const { context } = outbox.node.data.client;
    this.#report = new RelayReport(context, outbox.table.text);
    const announcement = outbox.monitor.announce();
    this.#done = detached(() => this.#run()).finally(() => {
      announcement[Symbol.dispose]();
      aborting[Symbol.dispose]();
    });
    const aborting = closeOnAbort(options?.signal, this, context.log);
  }

  close(): Promise<void> {
    this.#stop.abort(new MosaikError("CLOSED", "the relay is closed"));
    return this.#done;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #run(): Promise<void> {
    const { node, host } = this.#outbox;
    const { clock, random, lifecycle } = node.data.client.context;
    const { signal } = this.#stop;
    using report = this.#report;
    using _work = lifecycle.addWork(() => this.close());
    // A pool has no event for its end, and waits until the relay has given its connection back.
    const stopWatching = every(clock, endCheckMs, () => {
      if (isDatabaseClosed(this.#database)) void this.close();
    });
    using _watching = { [Symbol.dispose]: stopWatching };
    for (let failures = 0; ; ) {
      const startedMs = clock.monotonic();
      const error = await this.#campaign().catch((failure: unknown) => failure);
      // An election also ends with `CLOSED` when a module that was reloaded has started another relay.
      if (signal.aborted || isDatabaseClosed(this.#database) || isMosaikError(error, "CLOSED"))
        return;
      report.failed(error);
      host.acted(); // rows may be waiting for the next attempt
      if (clock.monotonic() - startedMs > relayBackoff.longestMs) failures = 0;
      await sleep(clock, backoffMs(relayBackoff, ++failures, random), signal).catch(() => {});
    }
  }

  /** Stands for election, and works whenever it leads. It ends only by throwing. */
  async #campaign(): Promise<never> {
    const { node, host, network, table } = this.#outbox;
    host.acted(); // rows may be waiting for the election
    const { client } = node.data;
    const { clock } = client.context;
    const name = await this.#identify();
    await client.meetNetwork({ signal: this.#stop.signal });
    const parts = { client, host, network, table, database: this.#database };
    const ownership = new OwnershipCheck(parts, this.#report, this.#takeOver);
    // A copy may share its election with the original, whose relays it must not keep from leading.
    await ownership.waitWhileCopy(this.#stop.signal);
    const listens = await this.#shouldListen();
    await using elections = new SpaceElections(node, name, ownership, this.#stop.signal);
    using _syncing = { [Symbol.dispose]: every(clock, endCheckMs, () => elections.syncSpaces()) };
    for (;;) {
      // A relay that has failed may never lead again, so it clears its problem after a while as a healthy standby.
      const standingBy = clock.after(2 * relayBackoff.longestMs, () => this.#report.recovered());
      const leadership = await elections.waitForLeadership().finally(() => standingBy.cancel());
      await this.#lead(name, elections, ownership, listens, leadership).catch((error: unknown) => {
        if (!leadership.aborted) throw error;
      });
    }
  }

  #connect(signal = this.#stop.signal): Promise<RelayConnection> {
    const { node, host } = this.#outbox;
    return connect(this.#database, node.data.client.context.clock, host, signal);
  }

  async #identify(): Promise<string> {
    using connection = await this.#connect();
    return await new OutboxRows(connection, this.#outbox.table).identify();
  }

  async #shouldListen(): Promise<boolean> {
    if (!this.#outbox.notify) return false;
    if (this.#listen !== undefined) return this.#listen;
    const isShared = "connect" in this.#database && (await sharesSessions(() => this.#connect()));
    if (isShared) this.#report.polls();
    return !isShared;
  }

  async #lead(
    name: string,
    elections: SpaceElections,
    ownership: OwnershipCheck,
    listens: boolean,
    leadership: AbortSignal,
  ): Promise<never> {
    const { node, host, table } = this.#outbox;
    const { client } = node.data;
    const report = this.#report;
    // The publishers must stop with the loop, whether the relay has lost its leadership or PostgreSQL has failed.
    const ending = new AbortController();
    using _aborting = { [Symbol.dispose]: () => ending.abort() };
    using _following = onAbort(leadership, (reason) => ending.abort(reason));
    const { signal } = ending;
    if ([...elections.led].some((space) => client.inSpace(space).isDurable === false))
      report.inMemory();
    using connection = await this.#connect(signal);
    const rows = new OutboxRows(connection, table);
    if ((await rows.identify()) !== name)
      throw new MosaikError("UNAVAILABLE", "the pool now connects to another database");
    const pollIntervalMs = this.#pollIntervalMs;
    const loop = new RelayLoop({
      client,
      host,
      outbox: name,
      elections,
      ownership,
      rows,
      report,
      pollIntervalMs,
      signal,
    });
    if (listens) await connection.listen(table.bare, loop.wake);
    return await loop.run();
  }
}
