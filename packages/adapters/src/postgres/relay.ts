import {
  backoffMs,
  checkInteger,
  checkOptions,
  detached,
  every,
  isMosaikError,
  MosaikError,
  type OptionNames,
  sleep,
} from "@mosaik/primitives";
import type { KeyspaceServices, Leadership } from "@mosaik/store";
import { endCheckMs, pollMsDefault, relayBackoff } from "./config.ts";
import { checkRelayDatabase, connect, isDatabaseClosed, type RelayDatabase } from "./connection.ts";
import type { RelayPresence } from "./presence.ts";
import { Receipts } from "./receipts.ts";
import { RelayReport } from "./report.ts";
import { OutboxRows } from "./rows.ts";
import type { TableName } from "./table.ts";
import { Term } from "./term.ts";

/** Options of `outbox.relay`. */
export interface RelayOptions {
  /**
   * How often the relay looks for rows without being notified, in milliseconds, from 10 to 60,000.
   * Lower it if notifications cannot arrive, as behind PgBouncer in transaction mode. Default: 1,000.
   */
  readonly pollMs?: number | undefined;
}

const relayOptions: OptionNames<RelayOptions> = { pollMs: true };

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
  readonly node: Pick<KeyspaceServices, "data" | "elect">;
  readonly table: TableName;
  readonly notify: boolean;
  readonly presence: RelayPresence;
}

/**
 * Stands for election whenever it can reach the table. After any failure it gives up the lead, which fences the writes
 * whose outcome is unknown, and lets a process with a better connection take over.
 */
export class ElectedRelay implements OutboxRelay {
  readonly #outbox: RelayedOutbox;
  readonly #database: RelayDatabase;
  readonly #pollMs: number;
  readonly #report: RelayReport;
  readonly #stop = new AbortController();
  readonly #done: Promise<void>;

  constructor(outbox: RelayedOutbox, database: RelayDatabase, options: RelayOptions | undefined) {
    checkRelayDatabase(database);
    checkOptions("relay()", options, relayOptions);
    const { pollMs = pollMsDefault } = options ?? {};
    checkInteger("pollMs", pollMs, 10, 60_000);
    this.#outbox = outbox;
    this.#database = database;
    this.#pollMs = pollMs;
    this.#report = new RelayReport(outbox.node.data.client.context, outbox.table.text);
    const announcement = outbox.presence.announce();
    this.#done = detached(() => this.#run()).finally(() => announcement[Symbol.dispose]());
  }

  close(): Promise<void> {
    this.#stop.abort(new MosaikError("CLOSED", "the relay is closed"));
    return this.#done;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #run(): Promise<void> {
    const { node } = this.#outbox;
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
      let error: unknown;
      try {
        const name = await this.#identify();
        // If the term has failed, this node may now wait for ever behind a leader that does the work.
        const standingBy = clock.after(2 * relayBackoff.longestMs, () => report.recovered());
        const lead = (leadership: Leadership) => {
          standingBy.cancel();
          return this.#lead(name, leadership).catch((failure: unknown) => failure);
        };
        error = await node
          .elect(`outbox/${name}`, lead, { signal })
          .finally(() => standingBy.cancel());
      } catch (failure) {
        error = failure;
      }
      // An election also ends with `CLOSED` when a module that was reloaded has started another relay.
      if (signal.aborted || isDatabaseClosed(this.#database) || isMosaikError(error, "CLOSED"))
        return;
      report.failed(error);
      if (clock.monotonic() - startedMs > relayBackoff.longestMs) failures = 0;
      await sleep(clock, backoffMs(relayBackoff, ++failures, random), signal).catch(() => {});
    }
  }

  async #identify(): Promise<string> {
    const { node, table } = this.#outbox;
    const { clock } = node.data.client.context;
    using connection = await connect(this.#database, clock, this.#stop.signal);
    return await new OutboxRows(connection, table).identify();
  }

  async #lead(name: string, leadership: Leadership): Promise<never> {
    const { node, table, notify } = this.#outbox;
    const { client } = node.data;
    const { context } = client;
    let { signal } = leadership;
    PLANTED: if (globalThis.plantedBug === "unfenced-relay") signal = this.#stop.signal;
    if (client.inSpace().isDurable === false) this.#report.inMemory();
    using connection = await connect(this.#database, context.clock, signal);
    const rows = new OutboxRows(connection, table);
    if ((await rows.identify()) !== name)
      throw new MosaikError("UNAVAILABLE", "the pool now connects to another database");
    const receipts = new Receipts(client, name, leadership);
    const report = this.#report;
    const term = new Term({ context, rows, receipts, report, pollMs: this.#pollMs, signal });
    if (notify) await connection.listen(table.bare, term.wake);
    return await term.run();
  }
}
