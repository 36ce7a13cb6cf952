/**
 * The steps of a move, as `move.ts` describes them. Every step names its move, and has no effect if it has been done.
 * So two operators may drive one move, and a request that was delayed does no harm.
 *
 * @module
 */

import { MosaikError } from "@mosaik/primitives";
import { layout } from "@mosaik/primitives/internal";
import { moveLimits } from "../../config.ts";
import { lockCollections } from "../../engine/lock/operations.ts";
import {
  defineRead,
  defineWrite,
  type EngineRef,
  noInput,
  ownersOf,
  type ReadContext,
  type ReadOperation,
  type Requirement,
  type WriteContext,
  type WriteOperation,
} from "../../engine/operation.ts";
import { needToOperate } from "../../engine/rights.ts";
import {
  locksOverlap,
  type Move,
  type MoveEnd,
  type MoveSet,
  membersOf,
  moveSetLayout,
  type PastMoves,
} from "../../engine/spaces/move.ts";
import { movesOf } from "../../engine/spaces/moves.ts";
import {
  companionSeparator,
  describeSubject,
  isSpaceName,
  ownerOf,
  type Subject,
} from "../../engine/spaces/names.ts";
import type { StoredCollection } from "../../engine/stored-collection.ts";
import { keyRange, prefixRange, take, textKey } from "../../engine/table.ts";
import {
  readFailureRoute,
  readFailureSources,
} from "../../jobs/queue/operations/records/failure-routes.ts";
import { dropSchedulesOf } from "../../jobs/schedule/firing-operations.ts";
import {
  replaceSchedule,
  scheduleId,
  schedulesCollection,
} from "../../jobs/schedule/record-operations.ts";
import { waitingRelatives } from "../../jobs/workflow/operations/family-layout.ts";

/** The operations of moves are addressed to this collection, which has no entries. */
export const movesCollection: EngineRef = { name: "mosaik/moves", kind: "move", codec: "" };

/** The requirements of every step. */
export function needsOfMove(): Requirement[] {
  return [needToOperate];
}

/** What the driver of a move has to know about a space. */
export interface MoveState {
  readonly move: Move | null;
  readonly arrivals: readonly MoveEnd[];
  readonly lastMoves: PastMoves["lastMoves"];
  readonly level: number;
  readonly epoch: number;
  readonly version: number;
  readonly now: number;
}

/** Reads the {@link MoveState}. */
export const getMoveState: ReadOperation<null, MoveState> = defineRead({
  name: "move.state",
  needs: () => [{ anyOf: ["list:data", ...needToOperate.anyOf] }],
  input: noInput,
  output: layout.cbor(),
  run: (_table, _input, context) => {
    const { current: move, past, version } = movesOf(context);
    const { arrivals, lastMoves } = past;
    return {
      move,
      arrivals,
      lastMoves,
      level: context.level,
      epoch: context.epoch,
      version,
      now: context.now,
    };
  },
});

/**
 * True if a move that its target still expects was called off by its source. A source that has committed it, or was
 * restored since, may have left the target with the only copy.
 */
export function wasCalledOff({ id, to }: Move, { move, epoch, lastMoves }: MoveState): boolean {
  const wasCommitted = lastMoves.some((last) => last.space === to && last.id >= id);
  return move?.id !== id && epoch < id && !wasCommitted;
}

/** The current move, if it has this id and one of these phases. @throws `CONFLICT` */
export function moveIn(context: ReadContext, id: number, ...phases: Move["phase"][]): Move {
  const moves = movesOf(context);
  const move = moves.current;
  if (move?.id === id && phases.includes(move.phase)) return move;
  throw new MosaikError("CONFLICT", "somebody else has advanced the move, or called it off");
}

/** Refuses a write, or a read, unless a move is still stopping leases. */
export const checkMove: ReadOperation<number, void> = defineRead({
  name: "move.check",
  needs: needsOfMove,
  input: layout.uint64,
  output: layout.nothing,
  run: (_table, id, context) => void moveIn(context, id, "finishing-locks"),
});

/** The collections of a set that a space has, with their companions. @throws `TOO_LARGE` */
export function collectionsIn(
  context: ReadContext,
  { collections }: Pick<MoveSet, "collections">,
): StoredCollection[] {
  const moves = movesOf(context);
  const { inventory } = moves.store;
  const found: StoredCollection[] = [];
  for (const owner of collections) {
    for (const name of [
      owner,
      ...inventory.namesFrom(owner + companionSeparator, moveLimits.collections),
    ]) {
      const collection = inventory.peek(name);
      if (collection !== undefined) found.push(collection);
    }
    if (found.length <= moveLimits.collections) continue;
    const message = `the set has more than ${moveLimits.collections} collections and consumer groups; move it in parts`;
    throw new MosaikError("TOO_LARGE", message);
  }
  return found;
}

/** Why a space cannot take part in the move of a set, whatever its operator says. */
export function obstaclesIn(
  context: ReadContext,
  set: MoveSet,
  role: "source" | "target",
): string[] {
  const moves = movesOf(context);
  const obstacles: string[] = [];
  for (const { pattern, space } of moves.past.locks) {
    const isKnown = (one: string) => role === "target" && one === pattern;
    for (const lock of set.locks.filter((one) => locksOverlap(one, pattern) && !isKnown(one)))
      obstacles.push(
        `the locks "${lock}" overlap with "${pattern}", which were moved to "${space}"; move those back first, by the same name`,
      );
  }
  if (role === "source" && moves.past.locks.length + set.locks.length > moveLimits.lockRules)
    obstacles.push(`a space can refer at most ${moveLimits.lockRules} names or patterns of locks`);
  for (const member of membersOf(set).filter(({ sort }) => sort !== "lock")) {
    const { movedTo } = moves.placeOf(member);
    if (role === "source" && movedTo !== undefined)
      obstacles.push(`${describeSubject(member)} is in the space "${movedTo}"`);
    if (role === "target" && hasAnyOf(member, context))
      obstacles.push(`${describeSubject(member)} exists in both spaces; remove one of the two`);
  }
  if (role === "target") return obstacles;
  for (const { name, kind, codec } of collectionsIn(context, set)) {
    if (kind !== "queue") continue;
    for (const relative of waitingRelatives({ name, kind, codec }, context)) {
      if (set.collections.includes(ownerOf(relative))) continue;
      obstacles.push(
        `jobs of "${name}" and "${relative}" are waiting for each other as parent and child`,
      );
    }
    const table = context.table({ name, kind, codec });
    const route = readFailureRoute(table);
    // If there are more sources than the set has members, one of these stays behind.
    const partners = route
      ? [route.target.name]
      : readFailureSources(table, set.collections.length);
    const left = partners.find((partner) => !set.collections.includes(partner));
    if (left !== undefined)
      obstacles.push(
        `"${name}" ${route ? "sends failure notices to" : "receives failure notices from"} "${left}", so they must move together`,
      );
  }
  return obstacles;
}

/** Whether a space has a member of a set, or a companion of it, which can exist without its owner. */
function hasAnyOf(member: Subject, context: ReadContext): boolean {
  return member.sort === "collection"
    ? collectionsIn(context, { collections: [member.name] }).length > 0
    : movesOf(context).has(member, context);
}

function refuseObstacles(context: WriteContext, set: MoveSet, role: "source" | "target"): void {
  const [obstacle] = obstaclesIn(context, set, role);
  if (obstacle !== undefined) throw new MosaikError("REJECTED", obstacle);
}

/** @throws `REJECTED` if the data nodes of the target might not understand what the source has stored. */
export function checkTargetLevel(
  { from, to, level }: Pick<Move, "from" | "to" | "level">,
  targetLevel: number,
): void {
  if (level <= targetLevel) return;
  const message = `the set cannot be moved: the space "${from}" is at level ${level}, but "${to}" is still at level ${targetLevel}; upgrade all data nodes of "${to}" first`;
  throw new MosaikError("REJECTED", message);
}

function refuseOtherMove(context: WriteContext): void {
  const move = movesOf(context).current;
  if (move !== null) throw otherMoveError(move);
}

/** The error for a move that has to wait, because one of its spaces is taking part in this one. */
export function otherMoveError({ from, to }: Move): MosaikError {
  const message = `another move, from "${from}" to "${to}", is under way; finish it or call it off first`;
  return new MosaikError("REJECTED", message);
}

const spaceLayout = layout.checked(layout.text(), isSpaceName);
const routeFields = { from: spaceLayout, to: spaceLayout, set: moveSetLayout };
const step = { needs: needsOfMove, allowance: "always", output: layout.nothing } as const;

/**
 * Begins a move at its source. `after` is the version at which the driver has seen no move there, so a request that
 * was delayed does not begin a move that has been called off since.
 */
export const beginSeek: WriteOperation<
  Pick<Move, "from" | "to" | "set"> & { readonly after: number },
  void
> = defineWrite({
  ...step,
  name: "move.begin",
  input: layout.struct({ ...routeFields, after: layout.uint64 }),
  run: (_table, { after, ...route }, context) => {
    const moves = movesOf(context);
    const { version: id, now: startedAt } = context;
    if (moves.past.changedAt > after) throw new MosaikError("CONFLICT", "another move came first");
    refuseOtherMove(context);
    refuseObstacles(context, route.set, "source");
    // The target will own every member, even one that does not exist yet, so the source must have them to give.
    for (const member of membersOf(route.set)) ownersOf(context).checkWrite(member, context);
    moves.set({
      ...route,
      id,
      startedAt,
      phase: "finishing-jobs",
      frozenAt: 0,
      level: context.level,
    });
  },
});

/** Tells the source that the driver is at work, so that writes go on waiting and its leader leaves the move alone. */
export const reportProgress: WriteOperation<number, void> = defineWrite({
  ...step,
  name: "move.progress",
  input: layout.uint64,
  run: (_table, id, context) => {
    moveIn(context, id, "finishing-jobs", "finishing-locks", "frozen", "moved");
    movesOf(context).noteProgress();
  },
});

/** Stops granting leases for the set. */
export const stopLeases: WriteOperation<number, void> = defineWrite({
  ...step,
  name: "move.stop-leases",
  input: layout.uint64,
  run: (_table, id, context) =>
    movesOf(context).set({ ...moveIn(context, id, "finishing-jobs"), phase: "finishing-locks" }),
});

/**
 * Freezes the set, and returns false if that has to wait. The driver must have seen, after the version `after`, that no
 * lease of the set is left.
 */
export const freezeSet: WriteOperation<{ readonly id: number; readonly after: number }, boolean> =
  defineWrite({
    ...step,
    name: "move.freeze",
    input: layout.struct({ id: layout.uint64, after: layout.uint64 }),
    output: layout.flag,
    run: (_table, { id, after }, context) => {
      const move = moveIn(context, id, "finishing-locks");
      // A restore may have brought leases back.
      if (after < context.epoch || mayHaveFormerHolders(move.set, context)) return false;
      if (collectionsIn(context, move.set).some(({ isUntidy }) => isUntidy)) return false;
      refuseObstacles(context, move.set, "source");
      movesOf(context).set({
        ...move,
        phase: "frozen",
        frozenAt: context.version,
        level: context.level,
      });
      return true;
    },
  });

/** Whether a holder from before a restore may still rely on a lock of the set. The target would not wait for it. */
function mayHaveFormerHolders(set: MoveSet, context: WriteContext): boolean {
  return membersOf(set).some(({ sort, name }) => {
    if (sort === "collection") return false;
    const key = `t${textKey(name)}`;
    const range =
      sort === "lock" && name.endsWith("*") ? prefixRange(key.slice(0, -1)) : keyRange(key);
    return (
      context.now < context.graceUntil ||
      take(context.table(lockCollections[sort]), range, 1).length > 0
    );
  });
}

/** Makes the target refuse the set until it has arrived. */
export const expectSet: WriteOperation<
  Pick<Move, "id" | "from" | "to" | "set" | "frozenAt" | "level">,
  void
> = defineWrite({
  ...step,
  name: "move.expect",
  input: layout.struct({
    ...routeFields,
    id: layout.uint64,
    frozenAt: layout.uint64,
    level: layout.uint(),
  }),
  run: (_table, move, context) => {
    const moves = movesOf(context);
    if (moves.past.arrivals.some(({ from, id }) => from === move.from && id >= move.id))
      throw new MosaikError("CONFLICT", "the move has ended");
    if (moves.current?.id === move.id && moves.current.from === move.from) return;
    refuseOtherMove(context);
    checkTargetLevel(move, context.level);
    refuseObstacles(context, move.set, "target");
    moves.set({ ...move, startedAt: context.now, phase: "arriving" });
  },
});

/** Records at the source that the set has moved. From now on, the move cannot be called off. */
export const commitMove: WriteOperation<number, void> = defineWrite({
  ...step,
  name: "move.commit",
  input: layout.uint64,
  run: (_table, id, context) => {
    const moves = movesOf(context);
    const { version } = context;
    const move = moveIn(context, id, "frozen");
    const left = { movedTo: move.to, departure: { frozenAt: move.frozenAt, movedAt: version } };
    for (const member of membersOf(move.set))
      if (member.sort !== "lock") moves.setPlace(member, { ...moves.placeOf(member), ...left });
    const rules = move.set.locks.map((pattern) => ({ pattern, space: move.to }));
    moves.set(
      { ...move, phase: "moved" },
      { locks: [...moves.past.locks, ...rules], lastMoves: withLast(context, move.to, id) },
    );
  },
});

/** Makes the target serve the set. `version` and `now` are those of the source after its commit. */
export const activateSet: WriteOperation<
  { readonly id: number; readonly version: number; readonly now: number; readonly after: number },
  void
> = defineWrite({
  ...step,
  name: "move.activate",
  input: layout.struct({
    id: layout.uint64,
    version: layout.uint64,
    now: layout.float,
    after: layout.uint64,
  }),
  run: (_table, { id, after, ...source }, context) => {
    const moves = movesOf(context);
    const move = moveIn(context, id, "arriving");
    if (after < context.epoch)
      throw new MosaikError("CONFLICT", "the target was restored after the copy");
    moves.catchUpWith(source);
    const movedAt = context.nextToken();
    const place = { arrival: { frozenAt: move.frozenAt, movedAt }, thawedAt: movedAt };
    for (const member of membersOf(move.set))
      if (member.sort !== "lock") moves.setPlace(member, place);
    const locks = moves.past.locks.filter(({ pattern }) => !move.set.locks.includes(pattern));
    moves.set(null, {
      locks,
      arrivals: withEnd(context, { from: move.from, id, hasArrived: true }),
      lastMoves: withLast(context, move.from, id),
    });
  },
});

/** Ends a move at its source, once the target serves. */
export const forgetSet: WriteOperation<number, void> = defineWrite({
  ...step,
  name: "move.forget",
  input: layout.uint64,
  run: (_table, id, context) => {
    dropSet(moveIn(context, id, "moved").set, context);
    movesOf(context).set(null);
  },
});

/** Calls a move off at its source, which serves the set again. */
export const callOffMove: WriteOperation<number, void> = defineWrite({
  ...step,
  name: "move.call-off",
  input: layout.uint64,
  run: (_table, id, context) => {
    const moves = movesOf(context);
    const { version: thawedAt } = context;
    const { set, phase } = moveIn(context, id, "finishing-jobs", "finishing-locks", "frozen");
    for (const member of phase === "frozen" ? membersOf(set) : [])
      if (member.sort !== "lock") moves.setPlace(member, { ...moves.placeOf(member), thawedAt });
    moves.set(null);
  },
});

/** Drops what has arrived of a move that its source has called off. */
export const discardSet: WriteOperation<Pick<Move, "id" | "from">, void> = defineWrite({
  ...step,
  name: "move.discard",
  input: layout.struct({ id: layout.uint64, from: spaceLayout }),
  run: (_table, { id, from }, context) => {
    const moves = movesOf(context);
    if (moves.past.arrivals.some((end) => end.from === from && end.id >= id)) return;
    const move = moves.current;
    const isArriving = move?.phase === "arriving" && move.from === from && move.id <= id;
    if (isArriving) dropSet(move.set, context);
    moves.set(isArriving ? null : move, {
      arrivals: withEnd(context, { from, id, hasArrived: false }),
    });
  },
});

function withLast(context: WriteContext, space: string, id: number): PastMoves["lastMoves"] {
  const { lastMoves } = movesOf(context).past;
  return [...lastMoves.filter((last) => last.space !== space), { space, id }];
}

function withEnd(context: WriteContext, end: MoveEnd): MoveEnd[] {
  const moves = movesOf(context);
  return [...moves.past.arrivals.filter(({ from }) => from !== end.from), end];
}

/** Unlike an ordinary drop, this tells no parent, child or log: the set lives on in the other space. */
function dropSet(set: MoveSet, context: WriteContext): void {
  const { store } = movesOf(context);
  for (const found of collectionsIn(context, set)) {
    const collection = store.inventory.open(found.name) ?? found;
    if (collection.kind === "queue") dropSchedulesOf(collection, context);
    store.drop(collection, context.version);
  }
  for (const name of set.schedules)
    replaceSchedule(context.table(schedulesCollection), scheduleId("", name), undefined);
}
