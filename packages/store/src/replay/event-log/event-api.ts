import type { WaitOptions } from "../../client/client.ts";
import type { Transaction, TransactionOptions } from "../../client/transaction/transaction.ts";
import type { JobRetry } from "../../work/jobs/queue/job.ts";
import type { WorkOptions } from "../../work/jobs/worker/worker-api.ts";

/** How much a log keeps. An event is removed as soon as it exceeds either limit. Both are `Infinity` by default. */
export interface LogRetention {
  /** How long an event is kept after it was appended, in milliseconds. It is removed about a second later. */
  readonly forMs?: number | undefined;
  /** How many bytes of the newest events are kept. Older events are removed, in blocks of up to 32 KiB. */
  readonly bytes?: number | undefined;
}

/**
 * What an event log keeps. The data nodes store these settings when the log is created. A later
 * definition can only raise them, and any other change takes {@link EventLog.configure}.
 */
export interface EventLogSettings {
  /**
   * How much the log keeps. It removes events even if a consumer group has not come to them yet.
   * Default: everything is kept, and a full key space refuses further appends.
   */
  readonly retain?: LogRetention | undefined;
  /**
   * How long after an event was appended with an `id` a repetition appends nothing, in
   * milliseconds. Each such id leaves a small record for this time, which counts against the quota.
   * Default: one hour.
   */
  readonly duplicateWindowMs?: number | undefined;
}

/** What can be said about an event when it is appended. */
export interface EventOptions {
  /**
   * Makes the append safe to repeat: for the log's `duplicateWindowMs`, another event with this id
   * is not appended. If its value differs, the node also logs a warning. It has 1 to 256 characters.
   */
  readonly id?: string | undefined;
  /**
   * A consumer group handles the events with the same key one at a time, in the order of their
   * offsets. It has 1 to 256 characters.
   */
  readonly key?: string | undefined;
}

/** What a log knows about an event apart from its value. */
export interface EventInfo {
  /** Its place in the log. Offsets count from 0 without holes. */
  readonly offset: number;
  /** When it was appended by the clock of the data nodes. It never falls. */
  readonly at: Date;
  readonly id: string | undefined;
  readonly key: string | undefined;
  /**
   * For an event that a recorder has appended, the number of items that the log lacks between it and
   * the previous recorded item of its producer's run. It is 0 for all other events.
   */
  readonly missingBefore: number;
}

/**
 * Names an event that was read. Unlike a bare offset, it cannot be mistaken for another event that
 * has got the same offset after the log was dropped, or after an older backup was restored.
 */
export interface EventPosition {
  readonly offset: number;
  /** The version of the write that has appended the event. */
  readonly version: number;
}

/** An event, as {@link EventLog.read} yields it. */
export interface LoggedEvent<Value> extends EventInfo, EventPosition {
  readonly value: Value;
}

/**
 * Where a reader or a consumer group begins.
 *
 * - `"first"`: the oldest event that the log still has.
 * - `"latest"`: the next event that is appended. A reader gets no event that was confirmed before
 *   it began, and every event that its node appends afterwards. Those appends wait until it has begun.
 * - `{ offset }`: the event with this offset.
 * - `{ since }`: the first event at or after this time. A time in the
 *   future is the same as `"latest"`. If the retention has removed such events, all removed events
 *   are reported as missed.
 * - `{ after }`: the event that follows an event which was read earlier.
 */
export type EventStart =
  | "first"
  | "latest"
  | { readonly offset: number }
  | { readonly since: Date }
  | { readonly after: EventPosition };

/** Events that the retention has removed too early: those from the offset `from` up to `to`, which is excluded. */
export interface EventGap {
  readonly from: number;
  readonly to: number;
  /**
   * If it is set, only the events with this key are missing from that range. A consumer group gets
   * such a gap if more events were waiting for their keys than it can save from the retention.
   */
  readonly key?: string | undefined;
}

/** Options of {@link EventLog.read}. */
export interface ReadEventsOptions extends WaitOptions {
  /** Default: `"first"`. */
  readonly start?: EventStart | undefined;
  /** If false, the iteration ends after the events that the log had when it began. Default: true. */
  readonly follow?: boolean | undefined;
  /** Is told what the reader has missed, after which it goes on. Default: the iteration throws `EVENTS_MISSED`. */
  readonly onGap?: ((gap: EventGap) => void | PromiseLike<void>) | undefined;
}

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

/** A consumer group at a glance. */
export interface ConsumerGroupStatus {
  readonly name: string;
  /** The offset of the next event that the group takes from the log. */
  readonly nextOffset: number;
  /** The number of events that it still has to handle, including those that are running or pending. A gap counts as one. */
  readonly lag: number;
  /** The number of events that workers hold. */
  readonly running: number;
  /** The number of events that wait for another attempt, for their key, or for a worker that can read them. */
  readonly pending: number;
  readonly deadLetters: number;
  /** The number of events that the retention has removed before the group came to them. */
  readonly missed: number;
  readonly workers: number;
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

/** An event log at a glance. */
export interface EventLogStatus {
  /** The offsets of the oldest event that the log has, and of the next event. They are equal if it is empty. */
  readonly firstOffset: number;
  readonly nextOffset: number;
  /** The size of its events, in bytes. */
  readonly bytes: number;
  /**
   * How many items of recorded streams the log has never got. It is the sum of `missingBefore` of all
   * events, including those that the retention has removed, and of the missing ends that recorders know of.
   */
  readonly missingItems: number;
  readonly groups: readonly ConsumerGroupStatus[];
}

/** An event that a group has given up on. The group keeps its own copy, until it is retried or discarded. */
export interface DeadLetter<Value> extends EventInfo {
  /** It is `undefined` for a gap, and if this release cannot read the value. */
  readonly value: Value | undefined;
  /** Set if it stands for events that the group has missed. */
  readonly gap: EventGap | undefined;
  readonly attempts: number;
  /** The last error. */
  readonly error: string;
}
