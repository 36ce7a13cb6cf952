import { fail, isMosaikError, MosaikError, ok, type Result, type Span } from "@mosaik/primitives";
import { Deadline, detached, equalBytes, onAbort, waitAtMost } from "@mosaik/primitives/internal";
import type { Executor, KeyspaceClient } from "../../client/client.ts";
import { runAttempts, type Transaction } from "../../client/transaction/transaction.ts";
import { describePlace, type ValuePlace } from "../../engine/encoding/errors.ts";
import { type CollectionRef, call } from "../../engine/operation.ts";
import type { Key } from "../../engine/table.ts";
import { updateBatchLimits } from "../collection/config.ts";
import { getValue, type Lifetime, setEntries } from "./operations.ts";

/** What an update makes of an entry: the bytes to store, and the value for its caller. */
export interface Changed<Value> {
  readonly bytes: Uint8Array;
  readonly value: Value;
}

/** One call of `update`. */
export interface Update<Value> {
  readonly collection: CollectionRef;
  readonly place: ValuePlace;
  readonly lifetime: Lifetime;
  readonly signal: AbortSignal | undefined;
  readonly timeoutMs: number;
  /** Runs the callback on a copy of the stored value, which is `undefined` if there is no entry. */
  change(stored: Uint8Array | undefined): Promise<Changed<Value>>;
}

type UpdateOutcome = Result<Changed<unknown>, unknown>;

/** An update that has not ended. */
interface PendingUpdate {
  readonly update: Update<unknown>;
  /** When its time is up, on the monotonic clock. */
  readonly endMs: number;
  readonly deadline: AbortSignal;
  readonly span: Span | undefined;
  readonly inOwnContext: ContextRunner;
  readonly ended: PromiseWithResolvers<UpdateOutcome>;
  conflicts: number;
  /** A run of its callback that its batch has not waited for. The next batch can use it if the value is the same. */
  run:
    | { readonly stored: Uint8Array | undefined; readonly outcome: Promise<UpdateOutcome> }
    | undefined;
}

/** The updates that share a transaction. */
interface UpdateBatch {
  /** Those that have not ended, in order. No update joins later, because it might miss the plain writes before it. */
  readonly members: Set<PendingUpdate>;
  /** The outcomes of the present attempt. They rest on each other and on its read, so they count only if it commits. */
  readonly outcomes: Map<PendingUpdate, UpdateOutcome>;
  /** The earliest deadline of its members. A commit that a move holds back must not be applied after that. */
  readonly endMs: number;
  /** Aborts the transaction when its last member has given up. */
  readonly abandoned: AbortController;
}

/**
 * The updates of one entry on one client. They would conflict with each other, so one transaction runs at a time. It
 * reads the entry, passes the value through the callbacks of the updates that have been waiting, and writes the last.
 * This class only orders and merges. Retries, reservations and the line for a busy key are those of any transaction.
 */
export class UpdateLine {
  readonly #client: KeyspaceClient;
  readonly #key: Key;
  readonly #emptied: () => void;
  /** In the order of the calls. */
  readonly #waiting = new Set<PendingUpdate>();
  #batch: UpdateBatch | undefined;
  #callsMax: number = updateBatchLimits.calls;

  /** @param emptied - is called when the last transaction has ended, and no update waits. */
  constructor(client: KeyspaceClient, key: Key, emptied: () => void) {
    this.#client = client;
    this.#key = key;
    this.#emptied = emptied;
  }

  /** Carries out an update after the earlier ones. Its signal must not have aborted yet. */
  async add<Value>(update: Update<Value>, span: Span | undefined): Promise<Value> {
    const { clock } = this.#client.context;
    using deadline = new Deadline(clock, update.timeoutMs);
    const waiting: PendingUpdate = {
      update,
      endMs: clock.monotonic() + update.timeoutMs,
      deadline: deadline.signal,
      span,
      inOwnContext: keepContext(),
      ended: Promise.withResolvers(),
      conflicts: 0,
      run: undefined,
    };
    this.#waiting.add(waiting);
    using _expiring = onAbort(deadline.signal, () => this.#endIfOverdue(waiting));
    using _aborting = onAbort(update.signal, (reason) => this.#abort(waiting, reason));
    if (this.#batch === undefined) void detached(() => this.#work());
    const outcome = await waiting.ended.promise;
    if (!outcome.ok) throw outcome.error;
    return outcome.value.value as Value; // what `update.change` has returned
  }

  async #work(): Promise<void> {
    for (let [first] = this.#waiting; first !== undefined; [first] = this.#waiting) {
      const { collection } = first.update;
      const members = new Set<PendingUpdate>();
      for (const waiting of this.#waiting) {
        // Another definition may have another codec or other limits.
        if (members.size === this.#callsMax || waiting.update.collection !== collection) break;
        members.add(waiting);
      }
      const endMs = Math.min(...Array.from(members, (waiting) => waiting.endMs));
      const abandoned = new AbortController();
      const batch: UpdateBatch = { members, outcomes: new Map(), endMs, abandoned };
      this.#batch = batch;
      try {
        await this.#transact(batch, collection);
        for (const [waiting, outcome] of batch.outcomes) this.#end(waiting, outcome);
        this.#callsMax = Math.min(2 * this.#callsMax, updateBatchLimits.calls);
      } catch (error) {
        this.#failed(batch, error);
      }
      // An attempt that has timed out may still get its read, and must not run the updates of the next batch.
      members.clear();
    }
    this.#batch = undefined;
    this.#emptied();
  }

  #transact(batch: UpdateBatch, collection: CollectionRef): Promise<void> {
    const definition = {
      ...collection,
      createHandle: () => undefined,
      createTransactionHandle: (attempt: Executor) => () =>
        this.#attempt(batch, collection, attempt),
    };
    // Each member has a deadline of its own, whose error should come first.
    const timeoutMs = Math.max(0, batch.endMs - this.#client.context.clock.monotonic()) + 1;
    const options = { signal: batch.abandoned.signal, timeoutMs };
    const callback = (tx: Transaction) => tx.open(definition)();
    return runAttempts(this.#client, callback, options, [], {
      conflicted: () => {
        for (const waiting of batch.members) waiting.conflicts++;
        this.#discardOutcomes(batch);
      },
    });
  }

  async #attempt(batch: UpdateBatch, collection: CollectionRef, attempt: Executor): Promise<void> {
    const { clock } = this.#client.context;
    let stored = await attempt.run(call(collection, getValue, this.#key));
    let written: Uint8Array | undefined;
    let lifetime: Lifetime = "keep";
    let bytes = 0;
    let closesAtMs = Number.POSITIVE_INFINITY;
    for (const waiting of batch.members) {
      const leftMs = closesAtMs - clock.monotonic();
      if (leftMs <= 0 || bytes >= updateBatchLimits.bytes) break;
      const running = Promise.race([runOn(waiting, stored), waiting.ended.promise]);
      // A slow callback must not hold up the commit of the updates before it. It may even be waiting for them.
      if (!(await waitAtMost(clock, leftMs, running))) break;
      const outcome = await running;
      if (!batch.members.has(waiting)) continue;
      waiting.run = undefined;
      batch.outcomes.set(waiting, outcome);
      closesAtMs = Math.min(closesAtMs, clock.monotonic() + updateBatchLimits.ms);
      if (!outcome.ok) continue;
      written = outcome.value.bytes;
      stored = written;
      bytes += written.byteLength;
      if (waiting.update.lifetime !== "keep") lifetime = waiting.update.lifetime;
    }
    if (written === undefined) return;
    await attempt.run(call(collection, setEntries, { entries: [[this.#key, written]], lifetime }));
  }

  #failed(batch: UpdateBatch, error: unknown): void {
    const carried = [...batch.outcomes.keys()];
    const isRefused = isMosaikError(error, "QUOTA_EXCEEDED") || isMosaikError(error, "TOO_LARGE");
    if (isRefused && carried.length > 1) {
      // The value of a single update may be to blame. Ever smaller batches find it, and let the others through.
      this.#callsMax = Math.ceil(carried.length / 2);
      this.#discardOutcomes(batch);
      return;
    }
    const nowMs = this.#client.context.clock.monotonic();
    if (nowMs >= batch.endMs && isMosaikError(error) && error.code !== "UNKNOWN_OUTCOME") {
      // Nothing was written, so the members that have time left go on in the next batch.
      for (const waiting of batch.members)
        if (waiting.endMs <= nowMs) this.#end(waiting, fail(error));
      return;
    }
    // These errors say nothing about the members that the commit has left for the next batch.
    const isOfCommit = carried.length > 0 && (isRefused || isMosaikError(error, "UNKNOWN_OUTCOME"));
    for (const waiting of isOfCommit ? carried : batch.members) this.#end(waiting, fail(error));
  }

  /** The attempt has certainly written nothing, so its updates run again if they have time left. */
  #discardOutcomes(batch: UpdateBatch): void {
    batch.outcomes.clear();
    for (const waiting of batch.members) this.#endIfOverdue(waiting);
  }

  #endIfOverdue(waiting: PendingUpdate): void {
    if (!waiting.deadline.aborted) return;
    // An update that is a part of a commit waits for it, so that its outcome is known.
    if (!this.#batch?.outcomes.has(waiting)) this.#end(waiting, fail(timedOut(waiting)));
  }

  #abort(waiting: PendingUpdate, reason: unknown): void {
    if (!this.#batch?.outcomes.get(waiting)?.ok) return this.#end(waiting, fail(reason));
    const { place } = waiting.update;
    const message = `the update of ${describePlace(place)} was aborted while its commit was under way, so it may or may not have been applied`;
    const error = new MosaikError("UNKNOWN_OUTCOME", message, {
      cause: reason,
      data: { ...place },
    });
    this.#end(waiting, fail(error));
  }

  /** Settles an update, unless it has ended before. */
  #end(waiting: PendingUpdate, outcome: UpdateOutcome): void {
    if (!this.#waiting.delete(waiting)) return;
    waiting.span?.set("mosaik.transaction.attempts", waiting.conflicts + 1);
    waiting.ended.resolve(outcome);
    const batch = this.#batch;
    // Nobody sees the reason, but without one the signal would create an error for every batch.
    if (batch?.members.delete(waiting) && batch.members.size === 0) batch.abandoned.abort("ended");
  }
}

/** Runs the callback of an update, unless it has been started on this value already. */
function runOn(waiting: PendingUpdate, stored: Uint8Array | undefined): Promise<UpdateOutcome> {
  const { run, update } = waiting;
  const isSame = run?.stored && stored ? equalBytes(run.stored, stored) : run?.stored === stored;
  if (run !== undefined && isSame) return run.outcome;
  const outcome = waiting.inOwnContext(() => update.change(stored)).then(ok, fail);
  waiting.run = { stored, outcome };
  return outcome;
}

function timedOut({ update: { place, timeoutMs }, conflicts }: PendingUpdate): MosaikError {
  const problem = `${describePlace(place)} was not updated within ${timeoutMs} ms, and nothing was written`;
  if (conflicts > 0) {
    const message = `${problem}, because other writes came between ${conflicts} times; keep the callback short, and do not write the key in it`;
    return new MosaikError("CONFLICT", message, { data: { ...place, conflicts } });
  }
  const message = `${problem}; check that neither its callback nor that of an earlier update is slow or awaits an update of the same key, or raise timeoutMs`;
  return new MosaikError("TIMEOUT", message, { detail: "no-effect", data: { ...place } });
}

/** Calls a function in a microtask. It must have begun before the next one is passed. */
type ContextRunner = <Value>(run: () => Promise<Value>) => Promise<Value>;

/**
 * Returns a function that runs others in the present asynchronous context, with its `AsyncLocalStorage`, its span and
 * its job. The handler of a promise has the context in which it was attached, whoever resolves the promise.
 */
function keepContext(): ContextRunner {
  let next: PromiseWithResolvers<() => void>;
  const listen = (): void => {
    next = Promise.withResolvers();
    void next.promise.then((start) => {
      listen();
      start();
    });
  };
  listen();
  return (run) => new Promise((resolve) => next.resolve(() => resolve(run())));
}
