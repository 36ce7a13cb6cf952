import { defineAction, defineSection } from "@mosaik/transport/advanced";
import * as v from "valibot";
import { ttlMsMax } from "../config.ts";
import { jobStates } from "../jobs/queue/operations/job-record.ts";
import { queueLimits } from "../jobs/queue/operations/limits.ts";
import { stepKinds, stepStates } from "../jobs/workflow/operations/step-layout.ts";
import { browseLimits } from "./limits.ts";

const text = v.pipe(v.string(), v.maxLength(browseLimits.textLength));
const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));

const consumerGroup = v.object({
  log: text,
  /** These are as in `ConsumerGroupStatus`. */
  name: text,
  nextOffset: count,
  lag: count,
  running: count,
  pending: count,
  deadLetters: count,
  missed: count,
  workers: count,
  /**
   * How long ago the oldest event that it still has to handle was appended, in milliseconds; 0 if
   * there is none. It may be too low if more than 64 events are pending.
   */
  oldestMs: count,
  /**
   * The share of the retention, by age or by bytes, that the events from `nextOffset` on take up. At
   * 1, the group begins to miss events. The bytes are estimated from the average size of an event.
   */
  retentionUsed: v.number(),
  /** True if the retention has removed its next events, and no worker has been told yet. */
  isOvertaken: v.boolean(),
});

/** A consumer group of an event log as {@link CollectionsSection} reports it. */
export type ConsumerGroupReport = v.InferOutput<typeof consumerGroup>;

const dataNode = v.object({
  /** The id of the group that replicates the key space, as in `GroupsSection`. */
  group: text,
  role: v.picklist(["leader", "voter", "spare"]),
  /** Why it cannot serve requests at the moment. */
  problem: v.optional(text),
  /** True if it keeps the key space on disk, and false if only in memory. */
  durable: v.boolean(),
  /** The identity of the key space, which a restore or a recovery keeps. It is empty until the key space has started. */
  origin: text,
  /** The version at which the key space was last started, restored or recovered. */
  epoch: count,
  version: count,
  /** The time of the key space, in milliseconds since 1970. */
  now: count,
  /** The clients that are linked to this data node, and their watches. */
  clients: count,
  watches: count,
  /** The number of the application's collections and queues. */
  collections: count,
  /** Everything that is stored, including indexes, locks and schedules. */
  entries: count,
  bytes: count,
  leases: count,
  /** Absent until the key space has started. */
  quota: v.optional(
    v.object({
      /** What counts against the quota: keys, values, indexes, and the overhead of each record. */
      usedBytes: count,
      /** The quota, and the peer id of the data node that sets it by having the smallest capacity. */
      limitBytes: count,
      setBy: text,
      /** The capacity of this data node: its `quotaBytes`. */
      capacityBytes: count,
      /** `nearly-full` from 80 % of the quota, and `full` from 99 %. */
      level: v.picklist(["ok", "nearly-full", "full"]),
      /** True if results have used up the reserve above the quota, so that no job starts. */
      areJobsHeld: v.boolean(),
    }),
  ),
  /** Up to 16 job queues and consumer groups that need attention. It is absent if none does. */
  troubledQueues: v.optional(
    v.array(
      v.object({
        name: text,
        deadLetters: count,
        /**
         * The number of handlers that have not returned since their signal aborted. It is reported
         * once there have been such handlers for a minute.
         */
        stuck: count,
        /**
         * The number of waiting jobs, or the lag of a group. It is reported if there is no worker
         * and a job or an event has waited for five minutes.
         */
        unserved: count,
        /** The number of declined jobs. It is reported once a job has been declined for a minute. */
        declined: count,
        /** Whether it is a consumer group whose backlog takes up half of the retention. */
        isAtRisk: v.optional(v.boolean()),
        /** Whether it is a consumer group that takes no further event until the key space has room. */
        isOutOfRoom: v.optional(v.boolean()),
        group: v.optional(consumerGroup),
      }),
    ),
  ),
});

/** A data node as {@link DataNodeSection} reports it. */
export type DataNodeReport = v.InferOutput<typeof dataNode>;

/** The state of a data node. Like all sections in this file, it exists only on data nodes. */
export const DataNodeSection = defineSection("keyspace", { version: 1, value: dataNode });

const collection = v.object({
  name: text,
  /** `map`, `set`, `cell`, `once`, `list`, `priority-queue`, `queue`, `event-log` or `consumer-group`. */
  kind: text,
  codec: text,
  /** The number of its entries, jobs or events. A consumer group counts the events that it has taken and still holds. */
  size: count,
  /** The size of what is stored for it, including its indexes. */
  bytes: count,
  /** Its own limit. `evicts` is true for a cache. */
  limit: v.optional(
    v.object({ entries: v.optional(count), bytes: v.optional(count), evicts: v.boolean() }),
  ),
  /** Why its contents could not be described, if that has failed. `size` then counts its records. */
  problem: v.optional(text),
  /** Present for an event log. */
  log: v.optional(
    v.object({
      firstOffset: count,
      nextOffset: count,
      groups: count,
      retain: v.object({ forMs: v.optional(count), bytes: v.optional(count) }),
    }),
  ),
  /** Present for a consumer group, whose name is `LOG#GROUP`. */
  group: v.optional(consumerGroup),
  /** Present for a job queue, and for a consumer group, whose jobs are events with their offsets as ids. */
  queue: v.optional(
    v.object({
      mode: v.picklist(["running", "paused", "draining"]),
      /** When the pause ends that a job has asked for, in milliseconds since 1970. */
      pausedUntilMs: v.optional(count),
      workers: count,
      counts: v.object({
        waiting: count,
        delayed: count,
        running: count,
        sleeping: count,
        declined: count,
        completed: count,
        failed: count,
        cancelled: count,
      }),
      stuck: count,
      oldestWaitingMs: count,
    }),
  ),
});

/** A collection, a job queue, an event log or a consumer group as {@link CollectionsSection} reports it. */
export type CollectionReport = v.InferOutput<typeof collection>;

/**
 * The application's collections, queues, logs and groups, sorted by name, up to 1,000 at a time. If there are more, pass `next`
 * as `start` to get the next page.
 */
export const CollectionsSection = defineSection("keyspace.collections", {
  version: 1,
  value: v.object({ collections: v.array(collection), next: v.optional(text) }),
  query: v.optional(
    v.object({
      start: text,
      limit: v.optional(v.pipe(count, v.minValue(1), v.maxValue(browseLimits.collections))),
      onlyQueuesAndLogs: v.optional(v.boolean()),
    }),
  ),
});

/** A key as text. It may be longer than the stored key, because JSON escapes some characters. */
const keyText = v.pipe(v.string(), v.maxLength(browseLimits.keyLength));
const limit = v.optional(v.pipe(count, v.minValue(1), v.maxValue(browseLimits.rows)));

const shownValue = {
  /** The value as JSON, or as superjson if JSON cannot represent it. */
  value: v.optional(v.string()),
  /** `cut`: the text of the value was shortened. `opaque`: there is no text, for example with a custom codec. */
  shown: v.optional(v.picklist(["cut", "opaque"])),
};

const entry = v.object({
  /** The key as `formatKey` writes it, or the index in a list. A cell has no key, and a set has no values. */
  key: v.optional(keyText),
  ...shownValue,
  priority: v.optional(v.number()),
  /** When it expires, in milliseconds since 1970. It is absent if the entry has no TTL. */
  expiresAt: v.optional(count),
  /** The version of the write that stored it. */
  version: count,
});

/** An entry of a collection as {@link EntriesSection} reports it. */
export type EntryReport = v.InferOutput<typeof entry>;

/**
 * A page of the entries of a collection, in the order of their keys, as this data node has them. Pass `next` as `start`
 * to get the next page. A collection that does not exist has no entries.
 */
export const EntriesSection = defineSection("keyspace.entries", {
  version: 1,
  isContent: true,
  value: v.object({ entries: v.array(entry), next: v.optional(keyText) }),
  query: v.object({
    collection: text,
    /** Only the entry with this key. */
    key: v.optional(keyText),
    /** Only the entries whose keys are strings that begin with this text. */
    prefix: v.optional(keyText),
    start: v.optional(keyText),
    /** Whether values are shortened only if they do not fit into a message, instead of after 4,096 characters. */
    whole: v.optional(v.boolean()),
    /** Default: 64. */
    limit,
  }),
});

const edit = v.object({
  /** A key as `parseKey` reads it, or an index of a list. Without an index, a value is appended to the list. */
  key: v.optional(keyText),
  /** A value as `parseValue` reads it. */
  value: v.optional(v.string()),
  priority: v.optional(v.pipe(v.number(), v.finite())),
  /** Without it, the entry never expires. */
  ttlMs: v.optional(v.pipe(count, v.minValue(1), v.maxValue(ttlMsMax))),
});

/** One entry of an {@link EditEntriesAction}. */
export type EntryEdit = v.InferOutput<typeof edit>;

/**
 * Sets or deletes up to 256 entries of a collection in one atomic write, and returns how many it has changed. Data
 * nodes have no schemas, so any value is accepted that the codec of the collection can encode.
 */
export const EditEntriesAction = defineAction("keyspace.edit", {
  version: 1,
  input: v.object({
    collection: text,
    change: v.picklist(["set", "delete"]),
    entries: v.pipe(v.array(edit), v.minLength(1), v.maxLength(browseLimits.rows)),
  }),
  output: v.object({ changed: count, version: count }),
});

/** Removes a collection or a job queue with all its entries. */
export const DropCollectionAction = defineAction("keyspace.drop", {
  version: 1,
  input: v.object({ collection: text }),
  output: v.object({ version: count }),
});

const jobRef = v.object({ queue: text, id: v.string() });

const job = v.object({
  id: v.string(),
  key: v.optional(v.string()),
  state: v.picklist(jobStates),
  priority: v.number(),
  attempt: count,
  failures: count,
  losses: count,
  /** When it entered its state, or when a delayed job is due, in milliseconds since 1970. */
  atMs: count,
  error: v.string(),
  ...shownValue,
  /** Present if it is declined: why the last worker could not run it. */
  declineReason: v.optional(v.string()),
  /** Present if it is running its compensations, after which it reaches this state. */
  endingAs: v.optional(v.picklist(["failed", "cancelled"])),
  /** Present if it cannot be retried, because its steps were undone or a restart of it was interrupted. */
  mustRestart: v.optional(v.literal(true)),
  /** Only for a query by `id`: the job that has started it as a child. */
  parent: v.optional(jobRef),
  /** Only for a query by `id`: the result or the progress as text, and the errors of the last 20 runs. */
  output: v.optional(v.string()),
  errors: v.optional(v.array(v.object({ attempt: count, atMs: count, error: v.string() }))),
});

/** A job as {@link JobsSection} reports it. */
export type JobReport = v.InferOutput<typeof job>;

/** Up to 32 of the jobs of a queue that are in one state. Pass `next` as `start` to get the next page. */
export const JobsSection = defineSection("keyspace.jobs", {
  version: 1,
  isContent: true,
  value: v.object({ jobs: v.array(job), next: v.optional(keyText) }),
  query: v.object({
    queue: text,
    /** Default: `failed`. */
    state: v.optional(v.picklist(jobStates)),
    /** In place of a state: the jobs whose ids begin with this text, sorted by id. */
    prefix: v.optional(text),
    /** In place of a state: the job with this id, in detail. */
    id: v.optional(text),
    start: v.optional(keyText),
    limit,
  }),
});

const step = v.object({
  name: v.string(),
  kind: v.picklist(stepKinds),
  /**
   * A `waiting` step has not finished yet. `abandoned` means that the job ended while the step was
   * waiting, or that the step lost a race. `unreceived` is a signal that no wait has taken.
   */
  state: v.picklist(stepStates),
  /** When the step started and ended, in milliseconds since 1970. A waiting step has no end. */
  startedAtMs: count,
  endedAtMs: v.optional(count),
  /** While it is waiting: when the sleep ends, the wait times out, or the next attempt is due. */
  untilMs: v.optional(count),
  /** The attempts of a step or a compensation that have ended; 0 for the other kinds. */
  attempts: count,
  /** The names of the signals that it waits for, or of the one that it has received. */
  signals: v.optional(v.array(v.string())),
  /** The child that it has started. */
  child: v.optional(jobRef),
  /** The result of a step or a child, or the value of a signal, as text. It is absent if that is `undefined`. */
  result: shownValue.value,
  shown: shownValue.shown,
  /** The last error. */
  error: v.optional(v.string()),
});

/** A step, a wait or a child of a job as {@link StepsSection} reports it. */
export type TimelineRow = v.InferOutput<typeof step>;

/**
 * Up to 256 steps of a job, in the order in which they were recorded. A step without a compensation is recorded only
 * when its first attempt has ended. Pass `next` as `start` to get the next page.
 */
export const StepsSection = defineSection("keyspace.steps", {
  version: 1,
  isContent: true,
  value: v.object({
    steps: v.array(step),
    /** The number of steps on all pages. */
    total: count,
    /** The signal that the job most recently began to wait for, if it is still waiting. */
    awaitedSignal: v.optional(v.string()),
    /** The number of signals that no wait has received. */
    keptSignals: count,
    /** How often the job was restarted. */
    restarts: count,
    /** The time of the key space, in milliseconds since 1970. */
    nowMs: count,
    next: v.optional(text),
  }),
  query: v.object({
    queue: text,
    id: text,
    /** If true, lists the steps that restarts have discarded, instead of the present ones. */
    earlier: v.optional(v.boolean()),
    start: v.optional(v.pipe(v.string(), v.regex(/^\d{0,9}$/))),
  }),
});

/** Starts a failed or cancelled job over, as `Queue.restart` does. */
export const RestartJobAction = defineAction("keyspace.restart-job", {
  version: 1,
  input: v.object({
    queue: text,
    id: text,
    fromStep: v.optional(
      v.pipe(v.string(), v.minLength(1), v.maxLength(queueLimits.stepNameLength)),
    ),
  }),
  output: v.object({
    /** Why the job was not restarted. It is not thrown, because the error of an action loses its code. */
    refusal: v.optional(v.object({ code: v.picklist(["NOT_FOUND", "REJECTED"]), message: text })),
    /** The number of the discarded steps and waits, and the names of the first 256. */
    count,
    discarded: v.array(v.string()),
  }),
});

/**
 * Sends a signal to a job. `isSent` is false if there is no such job, or it has ended. Data nodes have no definitions,
 * so only the worker checks the value against the schema of the signal.
 */
export const SignalJobAction = defineAction("keyspace.signal-job", {
  version: 1,
  input: v.object({
    queue: text,
    id: text,
    signal: v.pipe(v.string(), v.minLength(1), v.maxLength(queueLimits.stepNameLength)),
    /** A value as `parseValue` reads it. Without it, the value is `undefined`. */
    value: v.optional(v.string()),
  }),
  output: v.object({ isSent: v.boolean() }),
});

/**
 * Adds a job to a queue that exists, unless its id is taken. Data nodes have no definitions, so neither the schema nor
 * the capacity of the queue is checked.
 */
export const AddJobAction = defineAction("keyspace.add-job", {
  version: 1,
  input: v.object({
    queue: text,
    id: v.pipe(v.string(), v.minLength(1), v.maxLength(queueLimits.idLength)),
    /** A value as `parseValue` reads it. */
    value: v.string(),
    key: v.optional(v.pipe(v.string(), v.minLength(1), v.maxLength(queueLimits.keyLength))),
    priority: v.optional(v.pipe(v.number(), v.safeInteger())),
    delayMs: v.optional(count),
  }),
  output: v.object({ isNew: v.boolean() }),
});

/**
 * Retries, promotes, cancels or removes jobs, or changes the mode of a queue, and returns the number of changed jobs. Without `ids`,
 * `retry` takes the 256 jobs that failed first. Pass `next` as `start` to get past those that it has left out.
 */
export const ChangeQueueAction = defineAction("keyspace.change-queue", {
  version: 1,
  input: v.object({
    queue: text,
    change: v.picklist(["retry", "promote", "cancel", "remove", "pause", "drain", "resume"]),
    ids: v.optional(v.pipe(v.array(text), v.maxLength(browseLimits.rows))),
    /** For `retry` without `ids`: the maximum number of dead letters to take, oldest first. */
    limit: v.optional(count),
    start: v.optional(keyText),
  }),
  output: v.object({
    changed: count,
    /** For `retry`: the ids of the jobs that were left out, because they can only be restarted. */
    leftOut: v.optional(v.array(v.string())),
    next: v.optional(keyText),
  }),
});

const event = v.object({
  offset: count,
  /** When it was appended, in milliseconds since 1970. */
  atMs: count,
  id: v.optional(v.string()),
  key: v.optional(v.string()),
  ...shownValue,
});

/** An event as {@link LogEventsSection} reports it. */
export type EventReport = v.InferOutput<typeof event>;

/** A page of the events that a log still has, and the offset that its next event will get. */
export const LogEventsSection = defineSection("keyspace.log-events", {
  version: 1,
  isContent: true,
  value: v.object({ events: v.array(event), nextOffset: count }),
  query: v.object({
    log: text,
    /** The lowest offset. Default: `limit` events before the end. */
    from: v.optional(count),
    /** As in {@link EntriesSection}. */
    whole: v.optional(v.boolean()),
    limit,
  }),
});

/** Appends an event to a log that exists. Its schema is not checked, and an id stays taken for one hour. */
export const AppendEventAction = defineAction("keyspace.append-event", {
  version: 1,
  input: v.object({
    log: text,
    /** A value as `parseValue` reads it. */
    value: v.string(),
    id: v.optional(v.pipe(v.string(), v.minLength(1), v.maxLength(queueLimits.idLength))),
    key: v.optional(v.pipe(v.string(), v.minLength(1), v.maxLength(queueLimits.keyLength))),
  }),
  output: v.object({ offset: count, isNew: v.boolean() }),
});

/** Lets a consumer group begin anew at another position, as `ConsumerGroup.move` does. */
export const MoveGroupAction = defineAction("keyspace.move-group", {
  version: 1,
  input: v.object({
    log: text,
    group: text,
    to: v.union([v.picklist(["first", "latest"]), count]),
    discardDeadLetters: v.boolean(),
  }),
  output: v.object({}),
});

const lock = v.object({
  name: text,
  /** Whether the lock belongs to `node.lock`, to `node.elect`, or to a `node.schedule` schedule. */
  kind: v.picklist(["lock", "election", "schedule"]),
  /** The current holder. For a few seconds after a restore, there is no holder. */
  holder: v.optional(v.object({ peer: text, token: count, leaseMs: count })),
  /** The number of waiters, and the peer ids of the first eight in the order of their turn. */
  waiting: count,
  waiters: v.array(text),
});

/** A lock or an election as {@link LocksSection} reports it. */
export type LockReport = v.InferOutput<typeof lock>;

/**
 * Ends up to 256 leases: that of the holder of a lock, an election or a schedule, or those of the workers of a queue.
 * A lease passes on when its holder has been told, or when its time is over.
 */
export const EndLeaseAction = defineAction("keyspace.end-lease", {
  version: 1,
  input: v.object({
    kind: v.picklist(["lock", "election", "schedule", "worker"]),
    /** For workers, this is the name of their queue. */
    name: text,
    /** Chooses the leases of the node whose peer id begins like this, even if it only waits for the lock. */
    peer: v.optional(v.pipe(text, v.hexadecimal())),
    /** Chooses only the holder with this fencing token. */
    token: v.optional(count),
    /** Passes the lease on at once. Only fencing tokens then protect against its holder. */
    force: v.optional(v.boolean()),
  }),
  output: v.object({ ended: count }),
});

/**
 * Up to 256 of the locks and elections that are held or waited for, by name, and how many there are in all. Beyond
 * 1,024 holders and waiters of one kind, each further one counts as a lock of its own.
 */
export const LocksSection = defineSection("keyspace.locks", {
  version: 1,
  isContent: true,
  value: v.object({ locks: v.array(lock), total: count }),
});

const schedule = v.object({
  name: text,
  /** The queue that it adds jobs to. It is absent for a schedule of `node.schedule`. */
  queue: v.optional(text),
  /** A cron expression, or an interval such as `every 90 s`. */
  times: text,
  timeZone: text,
  /** The peer that stored it last. */
  author: text,
  /** The times of its last and its next run, in milliseconds since 1970. */
  lastAt: v.optional(count),
  nextAt: v.optional(count),
});

/** A schedule as {@link SchedulesSection} reports it. */
export type ScheduleReport = v.InferOutput<typeof schedule>;

/** A page of up to 256 schedules. To get the following page, pass its `next` as `start`. */
export const SchedulesSection = defineSection("keyspace.schedules", {
  version: 1,
  value: v.object({ schedules: v.array(schedule), next: v.optional(keyText) }),
  query: v.optional(v.object({ start: keyText })),
});
