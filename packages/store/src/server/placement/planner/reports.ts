/**
 * What data nodes tell the planner, and what it orders them to do.
 *
 * @module
 */

import * as v from "valibot";
import { servedSpacesMax } from "../../../config.ts";
import { isSpaceName } from "../../../engine/spaces/names.ts";
import { spaceStates } from "../../../engine/spaces/records.ts";

const text = v.pipe(v.string(), v.maxLength(1_024));
const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const duration = v.pipe(v.number(), v.finite(), v.minValue(0));
const list = <Item extends v.GenericSchema>(item: Item) => v.pipe(v.array(item), v.readonly());

/** The schema of the name of a space. */
export const spaceSchema = v.pipe(v.string(), v.check(isSpaceName));

/** The schema of a list of `SpaceRecord`s. */
export const recordsSchema = list(
  v.object({
    name: spaceSchema,
    generation: count,
    state: v.picklist(spaceStates),
    founders: list(text),
    retiredInstance: v.optional(text),
  }),
);

/** The schema of a {@link NodeHealthRecord}. */
export const nodeHealthSchema = v.object({
  /** How long ago each data node was last absent or sick, and whether its absences had reached `replaceAfterMs`. */
  lapses: list(v.object({ peer: text, agoMs: duration, wasOverdue: v.boolean() })),
  /** The sum of each holder's absences. A holder that has returned has been present for `presentMs`. */
  absences: list(
    v.object({
      space: spaceSchema,
      peer: text,
      totalMs: duration,
      presentMs: v.optional(duration),
    }),
  ),
});

/** What one planner passes on to the next. */
export type NodeHealthRecord = v.InferOutput<typeof nodeHealthSchema>;

const leaderReport = v.object({
  term: count,
  /** The index of the last entry in the leader's log. */
  position: count,
  /**
   * The Raft configuration, which is the only record of where the space lives. A `bonded` member is connected to the
   * leader.
   */
  members: list(v.object({ peer: text, voting: v.boolean(), bonded: v.boolean() })),
  /** How many voters the space should have. */
  replicas: count,
  /** True if the configuration is committed, and has that many voters that answer. */
  isComplete: v.boolean(),
  /** True if the space has no collection, queue or event log. */
  isEmpty: v.boolean(),
  /** The source and the target of the move of data in which the space takes part. */
  moving: v.optional(v.array(text)),
  quotaBytes: count,
  /** The level of the space. Absent at the first level. */
  level: v.optional(count),
});

const replica = v.object({
  space: spaceSchema,
  /** The instance of its group, or an empty string. */
  instance: text,
  /** True if it has stored nothing yet. */
  isBlank: v.boolean(),
  /** True if it has a leader, and has caught up. */
  isOnline: v.boolean(),
  /** True if it has halted, or its disk hangs. */
  isSick: v.boolean(),
  usedBytes: count,
  neededBytes: count,
  /** Its share of the data node's quota. */
  shareBytes: count,
  /** How far the replica has caught up, from `GroupStatus.catchUp`. */
  progress: v.optional(
    v.object({
      phase: v.picklist(["waiting", "download", "restore", "log"]),
      done: count,
      total: count,
    }),
  ),
  /** Present if it leads the space. */
  leads: v.optional(leaderReport),
});

/** The schema of a {@link PlacementNodeReport}. */
export const nodeReportSchema = v.object({
  /** The spaces that it may hold. */
  spaces: v.pipe(v.array(spaceSchema), v.maxLength(servedSpacesMax), v.readonly()),
  /** A data node in memory holds every space that it lists, and takes no orders. */
  isDurable: v.boolean(),
  quotaBytes: count,
  /** The latest level that its release knows. Absent if that is the first level. */
  latestLevel: v.optional(count),
  /** How many founders its option `founders` asks for. */
  founders: count,
  /** True if that option is a number and `joinOnly` is off, so that any data nodes may found the default space. */
  countsFounders: v.optional(v.boolean()),
  /** Its option `replicas`. */
  replicas: v.optional(count),
  failureDomain: v.optional(text),
  /**
   * A `strained` data node is slow or short of disk space, and is given a copy only if a space lacks a replica. A
   * `sick` data node has a sick replica or has failed to change its replicas, and is given no copy.
   */
  health: v.picklist(["ok", "strained", "sick"]),
  /** How long ago it last restarted or woke from a freeze. Only the planner is told. */
  interruptedAgoMs: v.optional(duration),
  /** The last record that it was sent, in answer to a poll that has none. */
  attendance: v.optional(v.object({ record: nodeHealthSchema, ageMs: duration })),
  /** True while it waits to be drained, because of `leave()` or `leaveOnClose`. */
  wantsToLeave: v.boolean(),
  /** True if that drain is to end with its process, so that it is never committed. */
  isDrainTemporary: v.optional(v.boolean()),
  /** True once its shutdown has begun. It still answers, but its disk may be about to go. */
  isClosing: v.optional(v.boolean()),
  /** The spaces that it remembers. */
  records: recordsSchema,
  holds: list(replica),
});

/** What a data node says about itself. */
export type PlacementNodeReport = v.InferOutput<typeof nodeReportSchema>;
/** One of the replicas in a {@link PlacementNodeReport}. */
export type ReplicaReport = v.InferOutput<typeof replica>;
/** What only the leader of a space can say about it. */
export type LeaderReport = v.InferOutput<typeof leaderReport>;

/** The schema of an {@link PlacementOrder}. */
export const orderSchema = v.variant("kind", [
  /** Reserve room for the space, and wait for its leader to send a copy. */
  v.object({ kind: v.literal("hold"), space: spaceSchema, neededBytes: count }),
  /**
   * Delete the replica. Unless the replica is blank, the order needs `completeAt`: the position in the leader's log at
   * which the space had all its voters without this replica.
   */
  v.object({
    kind: v.literal("release"),
    space: spaceSchema,
    completeAt: v.optional(v.object({ instance: text, term: count, position: count })),
  }),
  /** The following are for the leader of the space. An admission or a dismissal lasts until the next poll. */
  v.object({ kind: v.literal("admit"), space: spaceSchema, peer: text }),
  v.object({ kind: v.literal("dismiss"), space: spaceSchema, peer: text }),
  v.object({ kind: v.literal("hand-over"), space: spaceSchema, peer: text }),
  v.object({
    kind: v.literal("resize"),
    space: spaceSchema,
    replicas: v.pipe(count, v.minValue(1)),
  }),
]);

/** One step of the planner. It may arrive late or twice, so its data node checks whatever could lose data. */
export type PlacementOrder = v.InferOutput<typeof orderSchema>;

/** The schema of a {@link Drain}. */
export const drainSchema = v.object({
  /** `done` means that the data node is a member of no space. */
  state: v.picklist(["moving", "blocked", "done"]),
  /** Why it is blocked, with the remedy. */
  reason: v.optional(text),
});

/** How far the draining of a data node has got. */
export type Drain = v.InferOutput<typeof drainSchema>;

/** The schema of an {@link Obstacle}. */
export const obstacleSchema = v.object({ space: spaceSchema, message: text });

/** Why the planner cannot start a space or give it all its replicas, with the remedy. */
export type Obstacle = v.InferOutput<typeof obstacleSchema>;
