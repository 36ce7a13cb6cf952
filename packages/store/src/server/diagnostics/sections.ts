import { defineSection } from "@mosaik/transport";
import * as v from "valibot";
import { servedSpacesMax } from "../../config.ts";
import { movePhases } from "../../engine/spaces/move.ts";
import { isSpaceName } from "../../engine/spaces/names.ts";
import { reportLimits } from "./limits.ts";

const spaceName = v.pipe(v.string(), v.check(isSpaceName));
const text = v.pipe(v.string(), v.maxLength(reportLimits.textLength));
const names = v.pipe(v.array(text), v.readonly());
const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));

/** A `ConsumerGroupReport`, which describes these fields. */
const consumerGroup = v.object({
  log: text,
  name: text,
  nextOffset: count,
  lag: count,
  running: count,
  pending: count,
  deadLetters: count,
  missed: count,
  workers: count,
  oldestMs: count,
  retentionUsed: v.number(),
  isOvertaken: v.boolean(),
});

const dataNode = v.object({
  /** The name of the space that the other fields describe. */
  space: spaceName,
  /** The id of the group that replicates the key space, as in `GroupsSection`. */
  group: text,
  /** For each other space, the id of the last move that has taken something there or from there. */
  lastMoves: v.optional(v.array(v.object({ space: spaceName, id: count }))),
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
      /** The capacity of this data node: the share of its `quotaBytes` that this space has. */
      capacityBytes: count,
      /** `nearly-full` from 80 % of the quota, and `full` from 99 %. */
      level: v.picklist(["ok", "nearly-full", "full"]),
      /** True if results have used up the reserve above the quota, so that no job starts. */
      areJobsHeld: v.boolean(),
    }),
  ),
  /** The move in which the space takes part, as its source or its target. */
  move: v.optional(
    v.object({
      id: count,
      from: spaceName,
      to: spaceName,
      phase: v.picklist(movePhases),
      /** When it began, in the time of the space. */
      startedAt: count,
      /** The version at which the set was frozen, or 0 until then. */
      frozenAt: count,
      set: v.object({ collections: names, locks: names, elections: names, schedules: names }),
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
        /** Set if for five minutes its attempts have only failed, or its workers have started nothing of its backlog. */
        stall: v.optional(v.picklist(["failing", "idle"])),
        /** Whether it is a consumer group whose backlog takes up half of the retention. */
        isAtRisk: v.optional(v.boolean()),
        /** Whether it is a consumer group that takes no further event until the key space has room. */
        isOutOfRoom: v.optional(v.boolean()),
        /** Whether it is a consumer group that takes no further event because too many others wait. */
        isAtLimit: v.optional(v.boolean()),
        /** That limit, as `logLimits` has it. Its name is any text, so that a later release can name another limit. */
        limit: v.optional(v.object({ name: text, value: count })),
        group: v.optional(consumerGroup),
      }),
    ),
  ),
});

/** One space of a data node, as {@link DataNodeSection} reports it. */
export type DataNodeReport = v.InferOutput<typeof dataNode>;

/** The state of a data node, with a report for each space that it holds. Only data nodes have this section. */
export const DataNodeSection = defineSection("keyspace", {
  version: 1,
  value: v.pipe(v.array(dataNode), v.maxLength(servedSpacesMax)),
});
