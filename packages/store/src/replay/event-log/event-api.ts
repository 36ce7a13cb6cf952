import type { WaitOptions } from "../../client/client.ts";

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
   *
   * A node that may not read the log logs that warning only if it has appended the original itself.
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
   *
   * In a consumer group, every attempt gets the same number, and so does the dead letter. In a view, each part of an
   * event gets the same number, and `reduce` does not see it if the event is ignored.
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

/** A key whose events wait in a consumer group, because an earlier event with that key has not finished. */
export interface WaitingKey {
  readonly key: string;
  /** The number of its events that wait in the log. It leaves out those that the group has not come to. */
  readonly waiting: number;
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
  /**
   * The ten keys with the most waiting events, longest first. Among thousands of waiting keys, one may give way to a key
   * with nearly as many. It is absent while the space is below level 3, and in the result of a deletion.
   */
  readonly waitingKeys?: readonly WaitingKey[];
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
