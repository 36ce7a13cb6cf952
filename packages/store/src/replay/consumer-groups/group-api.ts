import type { Transaction, TransactionOptions } from "../../client/transaction/transaction.ts";
import type { JobRetry } from "../../jobs/queue/job.ts";
import type { WorkOptions } from "../../jobs/worker/worker-api.ts";
import type { EventGap, EventInfo, EventStart } from "../event-log/event-api.ts";

/** One attempt to handle an event. It is the second argument of the handler. */
export interface EventRun extends EventInfo {
  /** The number of this attempt, starting at 1. An attempt that was lost in a crash counts too, even if it had not begun. */
  readonly attempt: number;
  /** The number of the last attempt: if `attempt` equals it, a failure makes the event a dead letter. It may be `Infinity`. */
  readonly maxAttempts: number;
  /**
   * A string that is the same whenever this consumer group handles this event, even after a restore,
   * and different for every other event and group. Pass it to other systems, so that they can ignore
   * a repeated request. The offset does not serve that purpose, because a restore gives it to another
   * event. The key has 32 hexadecimal digits, so it fits into an HTTP header.
   */
  readonly idempotencyKey: string;
  /** A fencing token. Every later run has a higher token. */
  readonly token: number;
  /** Aborts when the handler should stop, for the same reasons as the signal of a job. */
  readonly signal: AbortSignal;
  /**
   * Runs a transaction like `node.transaction`, and acknowledges the event in its commit. So its
   * writes take effect exactly once: if it commits, the event never runs again, whatever the handler
   * does afterwards. The same commit acknowledges the earlier events with its key. The next event
   * with that key still waits until the handler has returned.
   *
   * If the handler does not await the call, the run waits for it, and fails if it fails.
   *
   * @throws `LEASE_LOST` or the reason of `signal` if the run has ended or lost its event, and `ALREADY_EXISTS`
   * if it has acknowledged the event before. Nothing was written in these cases. It can also throw
   * the errors of `node.transaction`.
   * @example
   * ```ts
   * const Payments = defineEventLog("payments", { schema: z.object({ shop: z.string(), cents: z.number() }) });
   * const Revenue = defineMap("revenue", { schema: z.number() });
   *
   * const payments = await node.open(Payments);
   * payments.work("revenue", ({ shop, cents }, run) =>
   *   run.acknowledge((tx) => tx.open(Revenue).incrementAtCommit(shop, cents)),
   * );
   * ```
   */
  acknowledge<Value>(
    callback: (tx: Transaction) => Value | PromiseLike<Value>,
    options?: TransactionOptions,
  ): Promise<Value>;
}

/** Handles one event. The event is acknowledged when it returns. If it throws, the attempt has failed. */
export type EventHandler<Value> = (event: Value, run: EventRun) => unknown;

/** Options of {@link EventLog.work}. */
export interface WorkEventsOptions extends Pick<WorkOptions, "leaseMs" | "signal"> {
  /** The maximum number of handlers that this worker runs at the same time, from 1 to 1,000. Default: 1. */
  readonly concurrency?: number | undefined;
  /**
   * The most events of one key that this worker takes together, from 1 to 256. It handles them one
   * after the other without waiting for the data nodes, so a crash may repeat several of them, as in
   * 1, 2, 3, 1, 2, 3. With 1, an event starts only when the one before it is stored as completed,
   * which limits a key to a few hundred events a second. Default: 256.
   *
   * If a worker is lost, the events of its batch that were not stored as completed run again one at a time, and that
   * loss counts against none of them.
   */
  readonly keyBatchSize?: number | undefined;
  /** Where the group begins if it does not exist yet. Default: `"first"`. */
  readonly start?: EventStart | undefined;
  /**
   * How often and when a failed event runs again. Default: 45 attempts in a little over an hour,
   * as for jobs. After that it is a dead letter, and the events with its key go on.
   */
  readonly retry?: JobRetry | undefined;
  /**
   * With `"fail"`, an event becomes a dead letter if its run loses its worker or is aborted by a
   * shutdown. Each start costs one more write. The worker then takes only events that it can start at
   * once, whatever `keyBatchSize` is. Default: what a worker of the group has stated last, or `"retry"`.
   */
  readonly interrupted?: "retry" | "fail" | undefined;
  /** How long a run may take, in milliseconds. After that, `run.signal` aborts and the attempt has failed. Default: no limit. */
  readonly timeoutMs?: number | undefined;
  /**
   * Is called on one worker if the retention has removed events before the group came to them, and
   * is retried like a handler. Default: the gap becomes a dead letter.
   */
  readonly onGap?: ((gap: EventGap) => unknown) | undefined;
}

/** What {@link ConsumerGroup.seek} has done. */
export interface SeekResult {
  /** The offset of the next event that the group takes from the log, before and after the move. */
  readonly from: number;
  readonly to: number;
  /**
   * The number of events that the group has given up: those from `from` up to `to`, and those that
   * were pending or running. A gap that was pending counts as one. It is 0 after a move back.
   */
  readonly discarded: number;
}

/** An event that a group has given up on. The group keeps its own copy, until it is retried or discarded. */
export interface DeadLetter<Value> extends EventInfo {
  /** It is `undefined` for a gap, and if this release cannot read the value. */
  readonly value: Value | undefined;
  /** Set if it stands for events that the group has missed. */
  readonly gap: EventGap | undefined;
  readonly attempts: number;
  /** The last error with its causes, but without stacks. */
  readonly error: string;
  /** The `error` with its stacks. It is not enumerable, so JSON and a spread leave it out. */
  readonly errorStack?: string;
}
