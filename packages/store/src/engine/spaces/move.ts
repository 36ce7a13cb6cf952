/**
 * A move takes a set of collections and locks from one space to another. The two spaces share no state: each
 * keeps a {@link Move} in its state, and a client drives them through these steps, any of which can be repeated.
 *
 * | step | source | target |
 * |---|---|---|
 * | begin | `finishing-jobs`: no job starts | |
 * | | `finishing-locks`: no lease is granted | |
 * | freeze | `frozen`: writes are refused, and timers wait | `arriving`: everything is refused |
 * | copy | is read | is written |
 * | commit | `moved`: refers clients to the target | |
 * | activate | | raises its version and its time, and serves |
 * | forget | drops its copy | |
 *
 * The source alone decides the outcome. Until the commit it can call the move off, and afterwards it cannot. It keeps its
 * copy until the target serves, so a target that has lost the copy can get it again.
 *
 * The driver reports its progress to the source. Writes wait for as long as it does, and once it has stopped, the leader
 * of the source becomes the driver, and ends the move.
 *
 * @module
 */

import { type Layout, layout } from "@mosaik/primitives/internal";
import { lockNameBytesMax, moveLimits } from "../../config.ts";
import { ownerOf, type Subject } from "./names.ts";

/** The names of what moves together. */
export interface MoveSet {
  /** Collections, queues and event logs. Each takes its companions along, and a queue its schedules. */
  readonly collections: readonly string[];
  /** Names of locks, or their beginnings followed by `*`. */
  readonly locks: readonly string[];
  readonly elections: readonly string[];
  /** Schedules of `node.schedule`. */
  readonly schedules: readonly string[];
}

/** The phases at the source, in their order, and the one phase at the target. */
export const movePhases = [
  "finishing-jobs",
  "finishing-locks",
  "frozen",
  "moved",
  "arriving",
] as const;

/** A move that is under way, as one of its two spaces sees it. */
export interface Move {
  /** The version at which the source began it, so later moves from one space have higher ids. */
  readonly id: number;
  readonly from: string;
  readonly to: string;
  readonly set: MoveSet;
  /** When it began, in the time of the space. */
  readonly startedAt: number;
  /** When it last made progress, in the time of the space. */
  readonly progressAt: number;
  readonly phase: (typeof movePhases)[number];
  /** The version at which the set was frozen, or 0 until then. */
  readonly frozenAt: number;
  /** The level of the source when the move began or, later, when the set was frozen. The target must have reached it. */
  readonly level: number;
}

/** What past moves have left in the head of a space. The places of collections are in the engine. */
export interface PastMoves {
  /** The version at which a move last began, advanced or ended here; 0 if none ever has. */
  readonly changedAt: number;
  /** The locks that have left, by their names or patterns. No two of these overlap. */
  readonly locks: readonly { readonly pattern: string; readonly space: string }[];
  /** For each source, the last move from it that has ended here, so that a delayed request cannot begin it again. */
  readonly arrivals: readonly MoveEnd[];
  /** For each other space, the last move that has taken a set there or from there. A restore compares these. */
  readonly lastMoves: readonly { readonly space: string; readonly id: number }[];
}

/** How a move has ended at its target. */
export interface MoveEnd {
  readonly from: string;
  readonly id: number;
  readonly hasArrived: boolean;
}

/** The state of a space that has seen no move. */
export const noPastMoves: PastMoves = { changedAt: 0, locks: [], arrivals: [], lastMoves: [] };

const names = layout.list(layout.text(lockNameBytesMax), moveLimits.names);

/** The layout of a {@link MoveSet}. */
export const moveSetLayout: Layout<MoveSet> = layout.struct({
  collections: names,
  locks: names,
  elections: names,
  schedules: names,
});

/** The members of a set. A pattern of locks is one member. */
export function membersOf({ collections, locks, elections, schedules }: MoveSet): Subject[] {
  return [
    ...collections.map((name) => ({ sort: "collection", name }) as const),
    ...locks.map((name) => ({ sort: "lock", name }) as const),
    ...elections.map((name) => ({ sort: "election", name }) as const),
    ...schedules.map((name) => ({ sort: "schedule", name }) as const),
  ];
}

/** Whether two sets, whose names are sorted, are equal. */
export function isSameSet(a: MoveSet, b: MoveSet): boolean {
  return JSON.stringify(membersOf(a)) === JSON.stringify(membersOf(b));
}

/** Whether a subject moves with a set. */
export function isInSet(set: MoveSet, { sort, name }: Subject): boolean {
  if (sort === "collection") return set.collections.includes(ownerOf(name));
  if (sort === "lock") return set.locks.some((pattern) => matchesLock(pattern, name));
  return (sort === "election" ? set.elections : set.schedules).includes(name);
}

/** Whether the name of a lock is, or begins with, what a pattern says. */
export function matchesLock(pattern: string, name: string): boolean {
  return pattern.endsWith("*") ? name.startsWith(pattern.slice(0, -1)) : name === pattern;
}

/** Whether some lock matches both patterns. */
export function locksOverlap(a: string, b: string): boolean {
  return matchesLock(a, b) || matchesLock(b, a);
}
