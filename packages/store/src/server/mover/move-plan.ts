import { MosaikError } from "@mosaik/primitives";
import { checkOptions, checkType, type OptionNames } from "@mosaik/primitives/internal";
import type { KeyspaceClient, WaitOptions } from "../../client/client.ts";
import { checkCollectionName } from "../../client/definition.ts";
import { nameKey } from "../../client/lock/names.ts";
import { copyRates, moveLimits } from "../../config.ts";
import { inventoryCollection } from "../../engine/common-operations.ts";
import { call } from "../../engine/operation.ts";
import {
  isInSet,
  isSameSet,
  locksOverlap,
  type Move,
  type MoveSet,
  membersOf,
} from "../../engine/spaces/move.ts";
import { furtherAffinities } from "../../engine/spaces/moves.ts";
import {
  checkNoSeparator,
  checkSpace,
  defaultSpace,
  describeSubject,
  type Subject,
  subjectOfUnit,
} from "../../engine/spaces/names.ts";
import { locateSubject } from "../../engine/spaces/subject-location.ts";
import { readAffinities, surveySet } from "./copy-operations.ts";
import {
  checkTargetLevel,
  getMoveState,
  type MoveState,
  movesCollection,
  otherMoveError,
} from "./operations.ts";

/** What is to be moved, and where to. */
export interface MoveRequest extends Partial<Record<keyof MoveSet, readonly string[] | undefined>> {
  readonly to: string;
  /** Where the set is. Default: the space that has its first member, which for a lock is looked for in `"default"`. */
  readonly from?: string | undefined;
}

/** What a move would do. */
export interface MovePlan {
  /** It equals `to` if the set is there already. */
  readonly from: string;
  readonly to: string;
  readonly set: MoveSet;
  /**
   * The collections, elections and schedules of the set that do not exist. They will be created at the target, unless
   * their names are misspelt. Locks are not listed, because a lock exists only while it is in use.
   */
  readonly absent: readonly string[];
  /** The stored entries of the set, and the size of their keys and values. */
  readonly entries: number;
  readonly bytes: number;
  /** An estimate of how long writes to the set will wait, in milliseconds. */
  readonly pauseMs: number;
  /** Why the move should not be made. Only `force` overrides these. */
  readonly objections: readonly string[];
  /** Whether this very move has begun, and would be continued. */
  readonly isUnderWay: boolean;
}

const requestNames: OptionNames<MoveRequest> = {
  to: true,
  from: true,
  collections: true,
  locks: true,
  elections: true,
  schedules: true,
};

/** The most by which the times of two spaces may differ, in milliseconds. TTLs and delays are off by the difference. */
const timeGapMsMax = 30_000;

/** Reads what a space knows about moves. */
export function readMoveState(
  client: KeyspaceClient,
  space: string,
  wait?: WaitOptions,
): Promise<MoveState> {
  return client.inSpace(space).run(call(movesCollection, getMoveState, null), wait);
}

/** The move in which a space is taking part, if any. It needs the grant `list:data`. */
export async function readMove(
  client: KeyspaceClient,
  space: string,
  wait?: WaitOptions,
): Promise<Move | undefined> {
  await client.locate({ ...movesCollection, space: checkSpace(space) }, wait);
  return (await readMoveState(client, space, wait)).move ?? undefined;
}

/**
 * Works out what a move would do, and changes nothing.
 *
 * @throws `NOT_FOUND` if nothing of the set exists, and `REJECTED` if the move is impossible.
 * @throws `NOT_ALLOWED` if the network uses tickets and this node lacks the grant `operate:node`.
 */
export async function planMove(
  client: KeyspaceClient,
  request: MoveRequest,
  wait?: WaitOptions,
): Promise<MovePlan> {
  const set = checkRequest(request);
  const { to } = request;
  await client.meetNetwork(wait);
  // An operator who has misspelt a name should not have to wait for its data nodes.
  for (const space of [to, request.from ?? to]) {
    const isKnown = client.spaces().served.includes(space) || client.inSpace(space).space !== space;
    if (!isKnown) throw client.inSpace(space).explain();
  }
  const atTarget = await readMove(client, to, wait);
  const isThis = (move: Move | null | undefined): move is Move =>
    move?.to === to && isSameSet(move.set, set);
  const found = isThis(atTarget)
    ? { space: atTarget.from, absent: [] }
    : await findSource(client, request, set, wait);
  let from = found.space;
  // The target may serve already, while the source still has its copy.
  if (from === to) from = (await unfinishedSource(client, to, isThis, wait)) ?? to;
  const plan = {
    from,
    to,
    set,
    absent: [],
    entries: 0,
    bytes: 0,
    pauseMs: 0,
    objections: [],
    isUnderWay: false,
  };
  if (from === to) return plan;
  const [source, target] = [client.inSpace(from), client.inSpace(to)];
  if (source === target)
    throw new MosaikError(
      "REJECTED",
      `"${from}" and "${to}" are served by one data node, which stands in for every space`,
    );

  const [state, targetState] = await Promise.all([
    readMoveState(client, from, wait),
    readMoveState(client, to, wait),
  ]);
  const isUnderWay = isThis(state.move);
  const survey = await source.run(
    call(movesCollection, surveySet, { set, role: isUnderWay ? undefined : "source" }),
    wait,
  );
  const sum = (size: "entries" | "bytes") =>
    survey.collections.reduce((all, one) => all + one[size], 0);
  const [entries, bytes] = [sum("entries"), sum("bytes")];
  const seconds = survey.records / copyRates.records + bytes / copyRates.bytes;
  const absent = set.collections.filter(
    (name) => !survey.collections.some((one) => one.name === name),
  );
  const sized = {
    ...plan,
    absent: [...absent, ...found.absent],
    entries,
    bytes,
    pauseMs: copyRates.leastMs + Math.ceil(1_000 * seconds),
    isUnderWay,
  };
  if (isUnderWay) return sized;
  checkTargetLevel({ from, to, level: state.level }, targetState.level);

  // What has arrived of a move that this source has called off is dropped on the way.
  const isLeftOver = targetState.move?.phase === "arriving" && targetState.move.from === from;
  const other = state.move ?? (isLeftOver ? null : targetState.move);
  if (other !== null) throw otherMoveError(other);
  const asTarget = call(movesCollection, surveySet, { set, role: "target", needed: survey });
  const obstacles = [
    ...survey.obstacles,
    ...(isLeftOver ? [] : (await target.run(asTarget, wait)).obstacles),
  ];
  if (obstacles.length > 0)
    throw new MosaikError("REJECTED", `the set cannot be moved: ${obstacles.join("; ")}`, {
      data: { obstacles },
    });
  const objections = await findAffinities(client, from, set, wait);
  const gapMs = Math.abs(source.time().now - target.time().now);
  if (gapMs > timeGapMsMax)
    objections.push(
      `the clocks of the two spaces differ by ${Math.round(gapMs / 1_000)} s, so some TTLs and delays would end early`,
    );
  if (source.isDurable && !target.isDurable)
    objections.push(`the data nodes of "${to}" keep their data only in memory`);
  return { ...sized, objections };
}

function checkRequest(request: MoveRequest): MoveSet {
  checkOptions("a move", request, requestNames);
  checkType("the target of a move", "the name of a space", request.to, request.to !== undefined);
  for (const space of [request.to, request.from]) checkSpace(space);
  const sorted = (names: readonly string[] = []) => [...new Set(names)].sort();
  const set = {
    collections: sorted(request.collections),
    locks: sorted(request.locks),
    elections: sorted(request.elections),
    schedules: sorted(request.schedules),
  };
  const members = membersOf(set);
  if (members.length === 0 || members.length > moveLimits.names)
    throw new RangeError(`a move needs 1 to ${moveLimits.names} names, got ${members.length}`);
  for (const { sort, name } of members) {
    if (sort !== "collection") nameKey(`the ${sort}`, name);
    else {
      checkCollectionName(name);
      checkNoSeparator("what is moved (a consumer group moves with its log)", name);
    }
  }
  const repeated = set.locks.find((a) => set.locks.some((b) => a !== b && locksOverlap(a, b)));
  if (repeated !== undefined)
    throw new RangeError(`"${repeated}" overlaps with another of the locks`);
  return set;
}

/**
 * Finds the one space that has the members of a set, and names the elections and schedules that it does not have. A
 * collection that does not exist yet goes along with the others.
 */
async function findSource(
  client: KeyspaceClient,
  { from, to }: MoveRequest,
  set: MoveSet,
  wait: WaitOptions | undefined,
): Promise<{ readonly space: string; readonly absent: readonly string[] }> {
  const absent: string[] = [];
  let first: { readonly member: Subject; readonly space: string } | undefined;
  for (const member of membersOf(set)) {
    const presumed = from ?? first?.space ?? defaultSpace;
    let space = await client.locate({ name: "", subject: member, space: presumed }, wait);
    let isAbsent = false;
    for (const asked = new Set<string>(); !asked.has(space); ) {
      asked.add(space);
      const answer = await client
        .inSpace(space)
        .run(call(inventoryCollection, locateSubject, member), wait);
      if ("space" in answer) space = answer.space;
      isAbsent = answer.kind === "absent";
    }
    if (isAbsent && member.sort === "collection" && space === presumed) continue;
    if (isAbsent && (member.sort === "election" || member.sort === "schedule"))
      absent.push(member.name);
    first ??= { member, space };
    if (space === first.space) continue;
    const message =
      `${describeSubject(first.member)} is in the space "${first.space}", but ${describeSubject(member)} is in "${space}"; ` +
      `a move has one source, so leave out what is in "${to}" already, or make two moves`;
    throw new MosaikError("REJECTED", message);
  }
  const source = first?.space ?? from;
  if (source !== undefined) return { space: source, absent };
  throw new MosaikError(
    "NOT_FOUND",
    `there is no collection, queue or event log "${set.collections.join('" or "')}"`,
  );
}

async function unfinishedSource(
  client: KeyspaceClient,
  to: string,
  isThis: (move: Move | null) => boolean,
  wait: WaitOptions | undefined,
): Promise<string | undefined> {
  // A source that is missing ends its part of the move by itself when it returns.
  const { served } = client.spaces();
  for (const { from, hasArrived } of (await readMoveState(client, to, wait)).arrivals) {
    if (
      hasArrived &&
      served.includes(from) &&
      isThis((await readMoveState(client, from, wait)).move)
    )
      return from;
  }
  return undefined;
}

/** Names the things that have been used together, and that the move would part. */
async function findAffinities(
  client: KeyspaceClient,
  from: string,
  set: MoveSet,
  wait: WaitOptions | undefined,
): Promise<string[]> {
  const source = client.inSpace(from);
  const isMoving = (one: Subject): boolean =>
    one.sort === "lock"
      ? set.locks.some((pattern) => locksOverlap(pattern, one.name))
      : isInSet(set, one);
  const parted = new Map<string, Subject>();
  const incomplete: Subject[] = [];
  for (let after: string | undefined = ""; after !== undefined; ) {
    const page: readonly (readonly [string, readonly string[]])[] = await source.run(
      call(movesCollection, readAffinities, after),
      wait,
    );
    for (const [name, affinities] of page) {
      const own: Subject = { sort: "collection", name };
      if (affinities.includes(furtherAffinities)) incomplete.push(own);
      for (const other of affinities
        .filter((one) => one !== furtherAffinities)
        .map(subjectOfUnit)) {
        if (isMoving(own) === isMoving(other)) continue;
        const [moving, staying] = isMoving(own) ? [own, other] : [other, own];
        parted.set(
          `${describeSubject(moving)} has been used together with ${describeSubject(staying)}, which would stay behind`,
          staying,
        );
      }
    }
    after = page.at(-1)?.[0];
  }
  // Only collections remember their partners. So anything else in the set may belong to a collection that stays.
  const hasOnlyCollections = membersOf(set).every(({ sort }) => sort === "collection");
  const objections = incomplete
    .filter((one) => isMoving(one) || !hasOnlyCollections)
    .slice(0, moveLimits.names)
    .map(
      (one) =>
        `${describeSubject(one)} has been used together with more than the ${moveLimits.affinities} names ` +
        `(or ${moveLimits.affinitiesLength} characters) that are remembered, so the move may separate it from some`,
    );
  for (const [objection, staying] of parted) {
    if (objections.length === moveLimits.names) break;
    // An affinity outlasts a collection that was dropped, or that an earlier move has taken away.
    const { kind } = await source.run(call(inventoryCollection, locateSubject, staying), wait);
    if (kind === "here" || (kind === "absent" && staying.sort !== "collection"))
      objections.push(objection);
  }
  return objections;
}
