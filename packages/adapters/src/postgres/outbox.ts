import {
  attachedName,
  checkOptions,
  checkType,
  type Discovery,
  type EventLogDefinition,
  type EventOptions,
  inSpan,
  type JobOptions,
  type JobOrId,
  type KeyspaceServices,
  MosaikError,
  type OptionNames,
  type PreparedEntry,
  pollerHostOf,
  prepareEvent,
  prepareJob,
  prepareSignal,
  type QueueDefinition,
  receiptsName,
  type SendSignalOptions,
  type SignalDefinition,
} from "mosaik/internal/adapters";
import { tableDefault } from "./config.ts";
import { checkRelayDatabase, type RelayDatabase } from "./connection.ts";
import { checkNotDatabase, firstValueOf, type Queryable, senderOf } from "./drivers.ts";
import { type BindOptions, type BindResult, bindTable } from "./ownership.ts";
import { ElectedRelay, type OutboxRelay, type RelayOptions } from "./relay.ts";
import { relayMonitorOf } from "./relay-monitor.ts";
import { createStatement, failStatement, insertStatement, parseTableName } from "./table.ts";

/** What an outbox needs of a node. Every node from `createNode` has it, whether or not it is a data node. */
export type OutboxNode = Pick<KeyspaceServices, "data" | "lead"> & {
  /** The name of the network. */
  readonly network: string;
  readonly discovery: Discovery;
};

/** Options of {@link createOutbox}. */
export interface OutboxOptions {
  /**
   * The table, as `"name"` or `"schema.name"`, each with up to 48 lower-case letters, digits and
   * underscores. If a migration creates the table, pass the same name to `outboxSql`. Default: `"mosaik.outbox"`.
   */
  readonly table?: string | undefined;
  /**
   * Whether a commit wakes the relay with `NOTIFY`. Transactions that commit together share one
   * notification. Two-phase commit needs `false`, because PostgreSQL refuses to `PREPARE` a
   * transaction that notifies. The relay then only polls. Default: `true`.
   *
   * PostgreSQL commits transactions that use `NOTIFY` one at a time, so only one of those that commit together
   * notifies, and the relay keeps looking until all of them have ended. If that commit fails or stalls, or the
   * notification is lost, the rows may wait for the next poll.
   */
  readonly notify?: boolean | undefined;
}

const outboxOptions: OptionNames<OutboxOptions> = { table: true, notify: "boolean" };

/** A table through which PostgreSQL transactions add jobs, signal them and append events. It is returned by {@link createOutbox}. */
export interface Outbox {
  /**
   * Adds a job if, and only if, the PostgreSQL transaction commits. It needs no answer from the
   * data nodes, so it also works while they are away. Await the call, or the transaction may commit
   * without the job, and the call then rejects. To go on after a failed call, make it under a
   * savepoint, and roll back to that. An error of PostgreSQL itself, such as a missing table or a timeout, aborts the
   * transaction as it does for any statement.
   *
   * The name of the queue or log may have up to 111 characters. Replacements of one job (`replace: true`) keep their
   * order without a key. A call that is not awaited may land on either side of a savepoint.
   *
   * While a job is still in the table, `queue.signal` and `queue.waitFor` reject with `NOT_FOUND`, whereas
   * `queue.follow` waits for it. The queue remembers the id of each job from the outbox for its `duplicateWindowMs`,
   * which counts against the quota. A job that is left out for its `unique` name never arrives, so it can be neither
   * followed nor signalled.
   *
   * A call sends its values as parameters, and replaces no method of your library, so the comments that a tracer adds
   * to statements change nothing. It overrides `synchronous_commit = off` for its transaction, because a crash could
   * otherwise undo the transaction after its job was added.
   *
   * @param transaction - the open transaction: a `pg` client after `BEGIN`, or the `tx` of another library.
   * @param options - as in `queue.add`. A `delayMs` counts from this call.
   * @returns The id of the job. The queue has the job a moment after the commit, unless it is a duplicate.
   * @throws `INVALID_VALUE` or `TOO_LARGE` for a bad value, `TypeError` or `RangeError` for a bad
   * option, and `WRONG_NETWORK` if the table belongs to another network. The commit then fails with
   * `23514`, even if you have caught that error. An object of an unknown library is a `TypeError`.
   * Errors of PostgreSQL are passed on, such as `25P01` if no transaction is open.
   * @example
   * ```ts
   * await db.transaction(async (tx) => {
   *   await tx.query("INSERT INTO users (email) VALUES ($1)", ["ann@example.com"]);
   *   await outbox.add(tx, Mails, { to: "ann@example.com" });
   * });
   * ```
   */
  add<Value, Result, Input, Returned>(
    transaction: Queryable,
    queue: QueueDefinition<Value, Result, Input, Returned>,
    value: NoInfer<Input>,
    options?: JobOptions,
  ): Promise<string>;
  /**
   * Appends an event if, and only if, the PostgreSQL transaction commits. Its arguments and errors
   * are those of {@link add}, and its options are those of `log.append`.
   *
   * @example
   * ```ts
   * const Signups = defineEventLog("signups", { schema: z.object({ email: z.string() }) });
   *
   * await db.transaction(async (tx) => {
   *   await tx.query("INSERT INTO users (email) VALUES ($1)", ["bob@example.com"]);
   *   await outbox.append(tx, Signups, { email: "bob@example.com" }, { key: "bob" });
   * });
   * ```
   */
  append<Value, Input>(
    transaction: Queryable,
    log: EventLogDefinition<Value, Input>,
    event: NoInfer<Input>,
    options?: EventOptions,
  ): Promise<void>;
  /**
   * Sends a signal to a job if, and only if, the PostgreSQL transaction commits. It arrives once,
   * after the earlier signals for that job, and never before the job's {@link add}. The transaction
   * and the errors are those of `add`.
   *
   * If the job has ended or is compensating by then, the relay logs a warning and drops the signal,
   * unless a replacement is waiting for the id. In that case, and if the queue knows no such job, the
   * row is held for the new job.
   *
   * A signal also waits for an earlier `add` that is a held duplicate, but a later `replace` does not wait for
   * signals. Dropped signals are counted in `mosaik_outbox_late_signals_total`. The queue forgets an ended job after
   * its retention and its duplicate window, which an id generated by `queue.add` lacks.
   *
   * @param job - the job or its id.
   * @param value - at most 256 KiB when encoded.
   * @param options - as in `queue.signal`, an `id` makes it safe to repeat the whole transaction.
   * @example
   * ```ts
   * const Onboarding = defineQueue("onboarding", { schema: z.string() });
   * const Joined = defineSignal("joined", { schema: z.object({ email: z.string() }) });
   *
   * await db.transaction(async (tx) => {
   *   await tx.query("INSERT INTO users (email) VALUES ($1)", ["eve@example.com"]);
   *   await outbox.signal(tx, Onboarding, "invitation-7", Joined, { email: "eve@example.com" });
   * });
   * ```
   */
  signal<Value, Result, Input, Returned, SignalValue, SignalInput>(
    transaction: Queryable,
    queue: QueueDefinition<Value, Result, Input, Returned>,
    job: JobOrId,
    signal: SignalDefinition<SignalValue, SignalInput>,
    value: NoInfer<SignalInput>,
    options?: Pick<SendSignalOptions, "id">,
  ): Promise<void>;
  /**
   * Creates the table and its schema, unless they exist. A new table belongs to this node's network.
   * Any number of processes may call it at once. If you use a migration tool, give it
   * `outboxSql()` instead.
   *
   * @param database - a pool, a client or a transaction of any library.
   * @throws The errors of PostgreSQL.
   * @example
   * ```ts
   * await outbox.createTable(db);
   * ```
   */
  createTable(database: Queryable): Promise<void>;
  /**
   * Starts the relay, which moves committed rows into their queues and logs. Call it in several
   * processes: one relay is elected for each table and space, and keeps one connection of its pool. A relay
   * needs no definitions. It retries after every failure, and reports the problems
   * `outbox.stalled` and `outbox.held` in `node.status`. If the table belongs to another network,
   * or to other data under the same name, it leaves the rows alone and reports `outbox.refused`.
   * In a logical copy of the database, it reports `outbox.copied` and waits for {@link bind}.
   *
   * Each database needs its own relay. A target that cannot be reached does not hold up other targets. The relay warns
   * if the data nodes keep their data only in memory. Dropping a queue or a log also drops its receipts, by which the
   * relay knows the rows that it has added but not yet deleted.
   *
   * @param database - a `Pool` of `pg`, or a PGlite database.
   * @throws `TypeError` for anything else, and `RangeError` for a pool with only one connection.
   * @example
   * ```ts
   * const relay = outbox.relay(db);
   * ```
   */
  relay(database: RelayDatabase, options?: RelayOptions): OutboxRelay;
  /**
   * Gives the table, with the rows that wait in it, to the data that this network has now. Any other
   * network is refused from then on. This is what `mosaik outbox bind` does. Never call it when a
   * program starts, because that would let a laptop take the jobs of production.
   *
   * Without this call, a table belongs to the network that creates it with `createTable`, or else that uses it first,
   * and to the data that this network has when its first relay runs. A node with the same network name but other data
   * can still add rows, which go to the table's network. Data nodes that were restored from a backup count as the same
   * data, so give such a copy another network name.
   *
   * A logical copy accepts new rows before it is bound. A physical copy is not detected, and neither is a data-only
   * restore into tables that have been bound already.
   *
   * @param database - a `Pool` of `pg`, or a PGlite database.
   * @throws `NOT_FOUND` if the table does not exist, `UNAVAILABLE` or `NO_QUORUM` if a space does
   * not answer, `INVALID_CONFIG` for a logical copy of the database without the option `waitingRows`,
   * `TypeError` for a bad option, and the errors of PostgreSQL.
   * @example
   * ```ts
   * const { formerNetwork, waitingRows } = await outbox.bind(db, { waitingRows: "run" });
   * console.log(`${waitingRows} rows of ${formerNetwork} now go to ${node.network}`);
   * ```
   */
  bind(database: RelayDatabase, options?: BindOptions): Promise<BindResult>;
}

/**
 * Creates a transactional outbox. It starts nothing and needs no closing. At least one process must
 * call `relay()`, or the rows stay in the table, and the nodes that add them report the problem
 * `outbox.unattended`.
 *
 * @throws `TypeError` or `RangeError` for a bad option.
 * @example
 * ```ts
 * import { PGlite } from "@electric-sql/pglite";
 * import { createOutbox } from "@mosaik/adapters/postgres";
 *
 * const Mails = defineQueue("mails", { schema: z.object({ to: z.string() }) });
 *
 * const db = new PGlite(); // or a Pool of pg
 * const outbox = createOutbox(node);
 * await outbox.createTable(db);
 * outbox.relay(db);
 *
 * await db.transaction((tx) => outbox.add(tx, Mails, { to: "ann@example.com" }));
 * ```
 */
export function createOutbox(node: OutboxNode, options?: OutboxOptions): Outbox {
  const isNode = typeof node?.lead === "function";
  checkType(
    "the first argument of createOutbox()",
    "a node from `await createNode()`",
    node,
    isNode,
  );
  checkOptions("createOutbox()", options, outboxOptions);
  const { table: tableText = tableDefault, notify = true } = options ?? {};
  const table = parseTableName(tableText);
  const { client } = node.data;
  const network = node.network;
  const host = pollerHostOf(node, client.context.clock);
  const monitor = relayMonitorOf(host.node.discovery, host.node.data.client.context, table.text);

  // Nothing is awaited before a statement is sent, so it keeps its place before later calls.
  async function insert<Entry extends PreparedEntry>(
    owner: string,
    transaction: Queryable,
    target: { readonly name: string },
    prepare: () => Entry,
  ): Promise<Entry> {
    const send = senderOf(owner, transaction);
    checkNotDatabase(owner, transaction);

    // The caller may catch the error, and must not commit without its row.
    async function failTransaction(error: unknown): Promise<never> {
      const reason = error instanceof Error ? error.message : "its value could not be checked";
      await send(failStatement(table, reason)).catch(() => {});
      throw error;
    }

    async function checkResult(result: unknown): Promise<void> {
      const refusal = firstValueOf(result);
      if (typeof refusal !== "string") {
        const message = `the first argument of ${owner} must resolve with the rows of its query, as an array or as { rows }`;
        return failTransaction(new TypeError(message));
      }
      if (refusal !== "")
        throw new MosaikError("WRONG_NETWORK", refusal, { detail: "different-network" });
    }

    let entry: Entry;
    let inserting: Promise<void>;
    try {
      entry = prepare();
      const { key = "", id: jobId = "", signal = "", bytes: payload, span } = entry;
      inserting = inSpan(span, () => {
        attachedName(target.name, receiptsName); // refuses a name that leaves no room for that of the receipts
        const row = { network, target: target.name, key, jobId, signal, payload };
        return send(insertStatement(table, notify, row)).then(checkResult);
      });
    } catch (error) {
      return failTransaction(error);
    }
    await inserting;
    monitor.scheduleCheck();
    return entry;
  }

  return {
    async add(transaction, queue, value, jobOptions) {
      const prepare = () => prepareJob(client, queue, value, jobOptions);
      return (await insert("add()", transaction, queue, prepare)).id;
    },
    async append(transaction, log, event, eventOptions) {
      const prepare = () => prepareEvent(client, log, event, eventOptions);
      await insert("append()", transaction, log, prepare);
    },
    async signal(transaction, queue, job, signal, value, signalOptions) {
      const prepare = () => prepareSignal(queue, job, signal, value, signalOptions);
      await insert("signal()", transaction, queue, prepare);
    },
    async createTable(database) {
      const send = senderOf("createTable()", database);
      await send({ sql: createStatement(table, network), parameters: [] });
    },
    relay: (database, relayOptions) =>
      new ElectedRelay(
        { node: host.node, host, network, table, notify, monitor },
        database,
        relayOptions,
      ),
    async bind(database, bindOptions) {
      checkRelayDatabase("bind()", database);
      checkOptions("bind()", bindOptions, { waitingRows: true, signal: true });
      const { waitingRows, signal = client.context.signal } = bindOptions ?? {};
      if (![undefined, "run", "discard"].includes(waitingRows))
        throw new TypeError(`waitingRows must be "run" or "discard", got "${waitingRows}"`);
      return bindTable({ client, host, network, database, table }, waitingRows, signal);
    },
  };
}
