// biome-ignore-all lint/style/useShorthandFunctionType: editors show the docstring of a call signature
import { fail, ok, type Result, type Span, type SpanDescription } from "@mosaik/primitives";
import {
  abortable,
  checkOptions,
  checkType,
  Deadline,
  inSpan,
  type OptionNames,
} from "@mosaik/primitives/internal";
import type { ServiceFactory } from "@mosaik/transport";
import type { KeyspaceClient } from "../client.ts";
import { type CollectionDefinition, checkCollectionDefinition } from "../definition.ts";
import type { Keyspace } from "../keyspace.ts";
import type { Lease } from "../leases.ts";
import { defaultTransactionTimeoutMs } from "../patience.ts";
import type { Attempt } from "./attempt.ts";
import { CallFailures } from "./call-failures.ts";
import { checkCanGoOn, commitAttempt, type Fences } from "./commit.ts";
import { Conflicts } from "./conflicts.ts";
import { Contender } from "./line.ts";
import type { StrayWrites } from "./stray-writes.ts";
import type { NestedCheck } from "./write-checks.ts";

/** The argument of a `node.transaction` callback. It is valid until the callback ends. */
export interface Transaction {
  /**
   * Opens a collection or a queue inside the transaction. Reads through the handle see the
   * transaction's earlier writes, and writes take effect at the commit. The first write creates the
   * collection.
   *
   * If the name is in use with another kind or codec, the first read or the commit fails with
   * `INCOMPATIBLE`.
   *
   * @throws `CLOSED` if the callback has ended, and `TypeError` if the argument is not a
   * definition.
   * @example
   * ```ts
   * const Orders = defineMap("orders", { schema: z.string() });
   * const Receipts = defineQueue("receipts", { schema: z.string() });
   *
   * await node.transaction(async (tx) => {
   *   await tx.open(Orders).set("A-1", "paid");
   *   await tx.open(Receipts).add("A-1"); // the job exists only if the order does
   * });
   * ```
   */
  open<Handle>(definition: CollectionDefinition<unknown, Handle>): Handle;
}

/** Options of `node.transaction`. */
export interface TransactionOptions {
  /**
   * How long all attempts together may take, in milliseconds. A commit that has already been sent
   * is still awaited, so that its outcome is known. Default: 30 seconds, plus the time by which
   * the node's `writeTimeoutMs` exceeds 10 seconds.
   *
   * A commit that has reserved its keys, after three conflicts, waits no longer than ten seconds for the data nodes.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Aborts the transaction with the signal's reason, and nothing is written. If the commit is
   * already under way, the error is `UNKNOWN_OUTCOME` instead.
   */
  readonly signal?: AbortSignal | undefined;
  /**
   * A lock, a leadership or a scheduled run. The transaction commits only if its lease is still
   * held, and fails with `LEASE_LOST` otherwise.
   */
  readonly lock?: { readonly lease: Lease } | undefined;
}

const transactionOptions: OptionNames<TransactionOptions> = {
  timeoutMs: true,
  signal: true,
  lock: true,
};

/** The type of `node.transaction`. */
export interface Transact {
  /**
   * Runs a serializable transaction over any collections and queues. It resolves with the
   * callback's result once the writes are committed. All reads in the callback see one version of
   * the data, which has the plain writes that this node made before the call, awaited or not.
   *
   * **The callback runs again if something that it has read changes before the commit**, so it
   * should have no side effects. Only handles from `tx.open` belong to the transaction. The callback
   * may not await a write through a handle from `node.open`, or another transaction that writes,
   * except inside `node.outside()`. Such a call writes nothing, fails with a `TypeError`, and is
   * logged. A write that the callback does not await at once takes effect in every attempt.
   *
   * The transactions of one node that compete for a key line up and share their round trips. A
   * callback may then read what those before it are about to commit, and runs again if they do not.
   *
   * A transaction that has lost three times reserves its keys for up to 500 ms, during which other
   * writes to them wait. A short transaction therefore commits even beside a busy counter.
   *
   * A slower one takes a turn instead: the newer transactions and updates of its own node wait before they write the
   * keys on which it has lost. A turn ends with its attempt, and at the latest after 500 ms plus twice the time of the
   * last callback, or after ten seconds. Fast transactions then get the keys for longer than the turn has taken, and none
   * gives way after half of its `timeoutMs`. Plain writes and other nodes can still defeat a slow transaction.
   *
   * @throws Whatever the callback throws. Nothing was written.
   * @throws `CONFLICT` if other writes kept interfering until `timeoutMs`, `TIMEOUT` if the first
   * attempt took that long, `LEASE_LOST` if `lock` is no longer held, and `TOO_LARGE` if the commit
   * exceeds 510 KiB. After these errors, and after `QUOTA_EXCEEDED`, `INCOMPATIBLE`, `UNAVAILABLE`
   * or `NO_QUORUM`, nothing was written.
   * @throws `REJECTED` if an `incrementAtCommit` cannot be applied, if a queue refuses a job or a signal, or if the
   * collections and the lock are not all in one space. `NOT_FOUND` if a signal has no job. Nothing was written.
   * @throws `UNKNOWN_OUTCOME` if the commit was sent but not confirmed. Either all writes were
   * applied or none, and the callback does not run again.
   * @example
   * ```ts
   * const Accounts = defineMap("accounts", { schema: z.number() });
   * await (await node.open(Accounts)).set("ann", 100);
   *
   * const balance = await node.transaction(async (tx) => {
   *   const accounts = tx.open(Accounts);
   *   if (((await accounts.get("ann")) ?? 0) < 30) throw new Error("insufficient funds");
   *   await accounts.incrementAtCommit("bob", 30);
   *   return accounts.increment("ann", -30);
   * });
   * console.log(balance); // 70
   * ```
   */
  <Value>(
    callback: (tx: Transaction) => Value | PromiseLike<Value>,
    options?: TransactionOptions,
  ): Promise<Value>;
}

/** `node.transaction` as a service. */
export function transactionService(): ServiceFactory<Transact, { data: Keyspace }> {
  return {
    dependencies: ["data"],
    create: (_context, { data: { client } }) => {
      const transaction = <Value>(
        callback: (tx: Transaction) => Value | PromiseLike<Value>,
        options?: TransactionOptions,
      ) => runTransaction(client, callback, options);
      return Object.assign(transaction, { close: async () => {} });
    },
  };
}

/**
 * Runs a transaction as `node.transaction` does.
 *
 * @param fences - calls that go first in the commit, and refuse it by throwing, such as the check that a job still
 * belongs to its run. They are also carried out if the transaction writes nothing. A function makes them from the
 * result of the callback.
 */
export function runTransaction<Value>(
  client: KeyspaceClient,
  callback: (tx: Transaction) => Value | PromiseLike<Value>,
  options: TransactionOptions = {},
  fences: Fences<Value> = [],
): Promise<Value> {
  const { strayWrites } = client;
  const nested = strayWrites.beginTransaction();
  const running = inTransactionSpan(client, async (span) => {
    checkArguments(callback, options);
    return runAttempts(client, callback, options, fences, { span, strayWrites, nested });
  });
  return nested === undefined ? running : nested.follow(running);
}

/** Calls a function in the span of a transaction, which is a child of the caller's span. */
export function inTransactionSpan<Value>(
  client: KeyspaceClient,
  run: (span: Span | undefined) => Promise<Value>,
): Promise<Value> {
  const span = client.context.tracer?.start(transactionSpan);
  return inSpan(span, () => run(span));
}

const transactionSpan: SpanDescription = {
  name: "transaction",
  kind: "client",
  attributes: { "db.system.name": "mosaik", "db.operation.name": "transaction" },
};

/** Who follows the attempts of a transaction. */
interface AttemptObserver {
  readonly span?: Span | undefined;
  /** Is set if the callback is the application's. */
  readonly strayWrites?: StrayWrites | undefined;
  /** Is set if the callback of another transaction may be waiting for this one. */
  readonly nested?: NestedCheck | undefined;
  /** Is called as soon as an attempt has lost, before the pause that follows it. */
  conflicted?(): void;
}

/** Does {@link runTransaction} for checked arguments, without starting a span. */
export async function runAttempts<Value>(
  client: KeyspaceClient,
  callback: (tx: Transaction) => Value | PromiseLike<Value>,
  options: TransactionOptions,
  fences: Fences<Value>,
  { span, strayWrites, nested, conflicted }: AttemptObserver,
): Promise<Value> {
  const { timeoutMs = defaultTransactionTimeoutMs(client), signal, lock } = options;
  const { clock } = client.context;
  const conflicts = new Conflicts(client, timeoutMs);
  using deadline = new Deadline(clock, timeoutMs, { signal, reason: () => conflicts.timedOut() });
  const terms = { client, fences, lease: lock?.lease, signal, deadline: deadline.signal };
  using contender = new Contender(client, deadline.signal, client.earlierWrites(), timeoutMs);
  for (let scheduled = contender.beginAlone(); ; ) {
    const { attempt, round } = scheduled;
    checkCanGoOn(terms);
    span?.set("mosaik.transaction.attempts", conflicts.count + 1);
    let result = await runCallback(client, attempt, callback, deadline.signal, strayWrites);
    const [write] = nested && result.ok && !attempt.conflict ? attempt.writes() : [];
    if (nested !== undefined && write !== undefined) {
      const refusal = await abortable(nested.beforeCommit(write.collection), deadline.signal);
      if (refusal !== undefined) result = fail(refusal);
    }
    const ranMs = clock.monotonic() - scheduled.startedMs - (scheduled.turn?.waitedMs ?? 0);
    if (round !== undefined) {
      round.ran.resolve(result.ok);
      await abortable(round.closed, deadline.signal);
    }
    while (result.ok) {
      const waiting = contender.waitToCommit(scheduled, ranMs);
      if (waiting === undefined) break;
      await waiting;
    }
    // After a conflict the outcome of the callback means nothing: it may have caught the error, or wrapped it.
    const conflict = attempt.conflict ?? (result.ok ? contender.giveWay(scheduled) : undefined);
    const loss = conflict ? { conflict } : await commitAttempt(terms, scheduled, result);
    if (loss === undefined) {
      if (result.ok) return result.value;
      throw result.error;
    }
    conflicted?.();
    scheduled = await contender.nextAttempt(
      attempt,
      loss.conflict,
      conflicts.add(scheduled, loss, ranMs),
    );
  }
}

function checkArguments(callback: unknown, options: TransactionOptions): void {
  checkType(
    "the callback of transaction()",
    "a function",
    callback,
    typeof callback === "function",
  );
  checkOptions("transaction()", options, transactionOptions);
  const { timeoutMs, lock } = options;
  if (timeoutMs !== undefined && !(timeoutMs > 0)) {
    throw new RangeError(`timeoutMs of transaction() must be above 0, got ${timeoutMs}`);
  }
  const isLock = lock === undefined || lock?.lease?.check !== undefined;
  const expected = "a lock from `await node.lock()`, a leadership or a scheduled run";
  checkType('the option "lock" of transaction()', expected, lock, isLock);
}

async function runCallback<Value>(
  client: KeyspaceClient,
  attempt: Attempt,
  callback: (tx: Transaction) => Value | PromiseLike<Value>,
  signal: AbortSignal,
  strayWrites: StrayWrites | undefined,
): Promise<Result<Value, unknown>> {
  const failures = new CallFailures();
  const tx: Transaction = {
    open: (definition) => {
      checkCollectionDefinition("tx.open()", definition);
      attempt.open(definition);
      return failures.watchHandle(definition.createTransactionHandle(attempt, client));
    },
  };
  try {
    const value = await (strayWrites === undefined
      ? abortable(Promise.resolve(callback(tx)), signal)
      : strayWrites.watch(() => callback(tx), signal));
    failures.callbackReturned();
    await abortable(attempt.finish(), signal);
    // Committing without a call that has failed would write only a part of the transaction.
    failures.throwIfUnhandled();
    return ok(value);
  } catch (error) {
    return fail(error);
  } finally {
    attempt.end();
    failures.end();
  }
}
