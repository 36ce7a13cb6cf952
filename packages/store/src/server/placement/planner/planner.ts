import { formatBytes, isSameValue } from "@mosaik/primitives/internal";
import { placement } from "../../../config.ts";
import {
  existingSpaces,
  mergeRecords,
  type NetworkRecords,
  type SpaceRecord,
} from "../../../engine/spaces/records.ts";
import { bestCopy, bestHandOver, leastSuited, successorsOf } from "./balance.ts";
import {
  type ActiveSpace,
  ClusterState,
  isCatchingUp,
  isIntact,
  isPresent,
  lowest,
  votes,
} from "./cluster-state.ts";
import { planFounding } from "./founding.ts";
import { NodeHealthHistory } from "./node-health-history.ts";
import type {
  Drain,
  NodeHealthRecord,
  Obstacle,
  PlacementNodeReport,
  PlacementOrder,
} from "./reports.ts";
import { assertMayFound, assertOrderIsSafe } from "./rules.ts";

/** The result of asking all data nodes once. */
export interface PollRound {
  /** The answers, by peer id. */
  readonly reports: ReadonlyMap<string, PlacementNodeReport>;
  /** The data nodes in the catalog that have not answered. */
  readonly silent: readonly string[];
  /** What the default space has committed, and the temporary drains of closing data nodes. */
  readonly records: NetworkRecords;
  /** The monotonic time, in milliseconds. */
  readonly nowMs: number;
}

/** What should happen after a round. */
export interface PlacementPlan {
  /** The records that the default space should have. */
  readonly spaces: readonly SpaceRecord[];
  /** The next steps, by the peer id of the data node that takes them. */
  readonly orders: Map<string, PlacementOrder[]>;
  /** The spaces whose replicas are being changed. */
  readonly busy: Set<string>;
  /** The spaces that have a leader and all their holders, and are not busy. */
  readonly settled: string[];
  /** The settled spaces whose holders have all answered, have caught up, and are not closing. */
  readonly intact: string[];
  /** True if the planner waits for a timer whose end changes its orders. */
  isWaiting: boolean;
  readonly obstacles: Obstacle[];
  readonly drains: Map<string, Drain>;
  /** What the data nodes keep for the next planner. */
  readonly healthHistory: NodeHealthRecord;
}

/** The target of a copy, and the progress that it has reported. */
interface CopyProgress {
  readonly peer: string;
  readonly phase: string | undefined;
  readonly done: number | undefined;
}

/**
 * Decides where the replicas of the spaces on disk go.
 *
 * 1. It starts from the Raft configurations in each round. It remembers only timers and the copies that it has just
 *    ordered, so another planner can take over at any step. Only the {@link NodeHealthHistory} is passed on.
 * 2. A replica moves by adding a holder, and dismissing one when all have caught up.
 * 3. Each space has one copy under way at a time, and so has each target.
 * 4. A holder that does not answer keeps its place until its absences add up to `replaceAfterMs`.
 * 5. It spreads the load one step at a time, and only while no space needs anything and no data node comes or goes.
 *    That gives no leadership to a data node on probation, which was absent or sick within `probationMs`.
 * 6. It orders a replica deleted only when its space is complete without it.
 * 7. It chooses founders for a space only if every data node has answered, and none has or remembers that space.
 *
 * Breaking rule 2, 6 or 7 could lose data, so {@link Planner.plan} asserts them before it returns a plan.
 */
export class Planner {
  readonly #replaceAfterMs: number;
  readonly #healthHistory: NodeHealthHistory;
  /** Since when each space that has replicas has had no leader. */
  #leaderlessSinceMs = new Map<string, number>();
  /** The copies that were ordered and have not begun, by space. */
  readonly #planned = new Map<string, { readonly peer: string; readonly sinceMs: number }>();
  /** The peer ids of the targets to which a copy never began, by space. Other targets are tried first. */
  readonly #failedTargets = new Map<string, ReadonlySet<string>>();
  /** How far the copy of each space has got, and since when it has been there. */
  readonly #progress = new Map<string, { readonly step: CopyProgress; readonly sinceMs: number }>();
  /** The health of each data node, and since when no data node has come, gone or changed its health. */
  #stable = { health: new Map<string, PlacementNodeReport["health"]>(), sinceMs: 0 };

  constructor(replaceAfterMs: number, probationMs: number = placement.probationMs) {
    this.#healthHistory = new NodeHealthHistory({ replaceAfterMs, probationMs });
    this.#replaceAfterMs = replaceAfterMs;
  }

  /** Returns the next step for each space. @throws `InvariantError` instead of returning an unsafe plan. */
  plan(round: PollRound): PlacementPlan {
    const { reports, silent, records, nowMs } = round;
    const cluster = new ClusterState(reports, new Set(records.drained), this.#planned);
    const remembered = [...reports.values()].flatMap((report) => report.records);
    const known = mergeRecords(records.spaces, remembered);
    const { founded, obstacles } = planFounding({ cluster, reports, silent, records: known });
    for (const { name } of founded) assertMayFound(name, { reports, silent, records: known });
    const spaces = mergeRecords(known, founded);
    const starting = spaces.filter(
      ({ name, state }) => state === "founding" && !obstacles.some(({ space }) => space === name),
    );
    const busy = new Set(starting.map(({ name }) => name));
    this.#healthHistory.observe(cluster, silent, nowMs);
    const plan: PlacementPlan = {
      spaces,
      orders: new Map(),
      busy,
      settled: [],
      intact: [],
      isWaiting: false,
      obstacles,
      drains: new Map(),
      healthHistory: this.#healthHistory.toRecord(),
    };
    const retired = spaces.filter(({ state }) => state === "retired").map(({ name }) => name);
    const active = [...cluster.spaces.values()].filter(({ name }) => !retired.includes(name));
    this.#updateTimers(cluster, nowMs);
    for (const space of active) this.#reconcile(space, cluster, plan, nowMs);
    const isLeaderless = existingSpaces(spaces).some(
      (name) =>
        !cluster.spaces.has(name) &&
        [...cluster.nodes.keys()].some((peer) => cluster.replicaOf(peer, name)),
    );
    // The load of a data node is not known while one of its spaces has no leader.
    if (busy.size === 0 && !isLeaderless) this.#balance(active, cluster, plan, nowMs);
    for (const space of active) this.#release(space, cluster, plan);
    for (const space of active) {
      const hasAllHolders = space.holders.every((peer) => isPresent(peer, space, cluster));
      if (!hasAllHolders || busy.has(space.name)) continue;
      plan.settled.push(space.name);
      if (isIntact(space, cluster)) plan.intact.push(space.name);
    }
    for (const peer of records.drained) plan.drains.set(peer, drainOf(peer, round, cluster, plan));
    for (const [peer, orders] of plan.orders)
      for (const step of orders) assertOrderIsSafe(peer, step, cluster);
    return plan;
  }

  /** Says why a data node could not be drained, if there is a reason. */
  whyNotDrain(peer: string, round: PollRound): string | undefined {
    const cluster = new ClusterState(
      round.reports,
      new Set([...round.records.drained, peer]),
      new Map(),
    );
    if (round.reports.get(peer)?.isDurable === false)
      return "it keeps its data in memory, and leaves its spaces when it is stopped";
    const reason = whyDrainIsBlocked(peer, round, cluster);
    return reason && withSilentNodes(reason, round, cluster);
  }

  #updateTimers(cluster: ClusterState, nowMs: number): void {
    const leaderless = [...cluster.nodes.values()]
      .flatMap(({ holds }) => holds)
      .filter(({ space }) => !cluster.spaces.has(space));
    this.#leaderlessSinceMs = new Map(
      leaderless.map(({ space }) => [space, this.#leaderlessSinceMs.get(space) ?? nowMs]),
    );
    for (const [name, { peer, sinceMs }] of this.#planned) {
      const space = cluster.spaces.get(name);
      const isOverdue = nowMs - sinceMs >= this.#replaceAfterMs;
      if (isOverdue)
        this.#failedTargets.set(name, new Set(this.#failedTargets.get(name)).add(peer));
      const isOpen = space === undefined || cluster.candidates(space).includes(peer);
      if (isOverdue || !isOpen) this.#planned.delete(name);
    }
    const health = new Map([...cluster.nodes].map(([peer, node]) => [peer, node.health]));
    if (isSameValue(health, this.#stable.health)) return;
    this.#stable = { health, sinceMs: nowMs };
    this.#failedTargets.clear();
  }

  #isFailedTarget(peer: string, space: string): boolean {
    return this.#failedTargets.get(space)?.has(peer) === true;
  }

  /** Takes the next step that a space needs. */
  #reconcile(space: ActiveSpace, cluster: ClusterState, plan: PlacementPlan, nowMs: number): void {
    const { name, holders, leader } = space;
    const healthHistory = this.#healthHistory;
    const desired = desiredReplicas(space, cluster);
    // The data node that asks for the higher number may be restarting, and need not be a holder.
    const replicas = healthHistory.expectsReturn(cluster)
      ? Math.max(desired, space.replicas)
      : desired;
    plan.isWaiting ||= replicas !== desired;
    if (replicas !== space.replicas)
      return order(plan, leader, { kind: "resize", space: name, replicas });
    const isOverdue = (peer: string): boolean => healthHistory.isOverdue(peer, name);
    const isDead = (peer: string): boolean => isOverdue(peer) && !isPresent(peer, space, cluster);
    const isUnwanted = (peer: string): boolean =>
      cluster.isDrained(peer) || isOutgrown(peer, space, cluster);
    const staying = holders.filter((peer) => !isUnwanted(peer) && !isDead(peer));
    const spare = holders.find((peer) => isUnwanted(peer) && !votes(peer, space));
    if (spare !== undefined) return this.#dismiss(spare, space, cluster, plan);

    // A holder that has lost its disk and kept its key takes its place again.
    for (const peer of holders) {
      if (cluster.eligible(name).includes(peer) && cluster.replicaOf(peer, name) === undefined)
        order(plan, peer, { kind: "hold", space: name, neededBytes: space.neededBytes });
    }
    const planned = this.#planned.get(name);
    if (planned !== undefined) return this.#copy(space, planned.peer, cluster, plan, nowMs);
    const receiver = staying.find((peer) => isCatchingUp(peer, space, cluster));
    if (receiver !== undefined) return this.#awaitCopy(name, receiver, cluster, plan, nowMs);
    this.#progress.delete(name);
    if (staying.length < replicas) return this.#addHolder(space, staying, cluster, plan, nowMs);
    const leaving = holders.find((peer) => !staying.includes(peer));
    if (!staying.every((peer) => isPresent(peer, space, cluster))) {
      plan.isWaiting ||= holders.length > replicas || cluster.candidates(space).length > 0;
      if (leaving === undefined || votes(leaving, space)) return;
    }
    plan.isWaiting ||=
      holders.some((peer) => healthHistory.hasAbsences(peer, name)) &&
      cluster.candidates(space).length > 0;
    if (holders.length <= replicas) return;
    // An overdue holder goes even if it has returned during the copy, or its next absence would start another copy.
    const surplus = leaving ?? holders.find(isOverdue) ?? leastSuited(cluster, space);
    if (surplus !== undefined) this.#dismiss(surplus, space, cluster, plan);
  }

  #addHolder(
    space: ActiveSpace,
    staying: readonly string[],
    cluster: ClusterState,
    plan: PlacementPlan,
    nowMs: number,
  ): void {
    const candidates = cluster.candidates(space);
    if (candidates.length === 0) {
      // The health checks of the groups already report too few data nodes. The planner reports only what they cannot
      // see: a blocked drain, or a data node that lists the space and cannot take it.
      const isWorthReporting =
        space.holders.some((peer) => cluster.isDrained(peer)) ||
        cluster.eligible(space.name).some((peer) => !space.holders.includes(peer));
      if (isWorthReporting)
        plan.obstacles.push({ space: space.name, message: whyNoTarget(space, cluster) });
      return;
    }
    const target = lowest(candidates, (peer) => [
      Number(this.#isFailedTarget(peer, space.name)),
      cluster.holdersInDomain(peer, staying),
      Number(!cluster.hasAmpleRoom(peer, space)),
      Number(this.#isReceiving(peer, cluster, nowMs)),
      // A former holder is preferred, because it may still have most of the log.
      Number(cluster.replicaOf(peer, space.name)?.isBlank !== false),
      cluster.loadWith(peer, space),
    ]);
    if (target === undefined || this.#isReceiving(target, cluster, nowMs))
      plan.busy.add(space.name);
    else this.#copy(space, target, cluster, plan, nowMs);
  }

  /** Orders a copy to a target. The leader is told to admit the target only after the target has reserved the room. */
  #copy(
    space: ActiveSpace,
    peer: string,
    cluster: ClusterState,
    plan: PlacementPlan,
    nowMs: number,
  ): void {
    const { name, neededBytes } = space;
    const { sinceMs = nowMs } = this.#planned.get(name) ?? {};
    this.#planned.set(name, { peer, sinceMs });
    if (nowMs - sinceMs >= placement.stableMs || this.#isFailedTarget(peer, name)) {
      const message = `the copy of the space "${name}" to ${peer} does not begin: check that ${space.leader} can connect to that data node, or drain it`;
      plan.obstacles.push({ space: name, message });
    }
    order(plan, peer, { kind: "hold", space: name, neededBytes });
    if (cluster.replicaOf(peer, name) !== undefined)
      order(plan, space.leader, { kind: "admit", space: name, peer });
  }

  /** The health checks ignore a replica that is being copied, so the planner must report a stalled copy. */
  #awaitCopy(
    space: string,
    peer: string,
    cluster: ClusterState,
    plan: PlacementPlan,
    nowMs: number,
  ): void {
    plan.busy.add(space);
    const { phase, done } = cluster.replicaOf(peer, space)?.progress ?? {};
    const step = { peer, phase, done };
    const before = this.#progress.get(space);
    if (before === undefined || !isSameValue(before.step, step))
      this.#progress.set(space, { step, sinceMs: nowMs });
    else if (nowMs - before.sinceMs >= placement.copyStallMs) {
      const message = `the copy of the space "${space}" to ${peer} makes no progress: check the disk and the connections of that data node, or drain it`;
      plan.obstacles.push({ space, message });
    }
  }

  #dismiss(peer: string, space: ActiveSpace, cluster: ClusterState, plan: PlacementPlan): void {
    // A leader forgets a dismissal when its term ends. So a leader that has to go first transfers its leadership.
    const others = peer === space.leader ? successorsOf(cluster, space) : [];
    const isAvoided = (other: string): boolean =>
      !cluster.isDrained(peer) && this.#healthHistory.isOnProbation(other);
    const successor = lowest(others, (other) => [
      Number(isAvoided(other)),
      cluster.leaderships(other),
    ]);
    const kind = successor === undefined ? "dismiss" : "hand-over";
    order(plan, space.leader, { kind, space: space.name, peer: successor ?? peer });
  }

  #isReceiving(peer: string, cluster: ClusterState, nowMs: number): boolean {
    // Only the leader of a space reports its learners. While that leader is silent, any offline replica may be a copy
    // in progress. This assumption expires, because a space that stays leaderless must not block other repairs.
    const mayBeArriving = ([space, sinceMs]: [string, number]): boolean =>
      nowMs - sinceMs < placement.stableMs && cluster.replicaOf(peer, space)?.isOnline === false;
    return (
      [...this.#leaderlessSinceMs].some(mayBeArriving) ||
      [...this.#planned.values()].some((copy) => copy.peer === peer) ||
      [...cluster.spaces.values()].some((space) => isCatchingUp(peer, space, cluster))
    );
  }

  #balance(
    active: readonly ActiveSpace[],
    cluster: ClusterState,
    plan: PlacementPlan,
    nowMs: number,
  ): void {
    const healthHistory = this.#healthHistory;
    const awaitsHolder = (space: ActiveSpace): boolean =>
      space.holders.some(
        (peer) => !isPresent(peer, space, cluster) && !healthHistory.isOverdue(peer, space.name),
      );
    if (active.some(awaitsHolder)) return;
    const whole = active.filter(
      ({ isComplete, holders, replicas }) =>
        isComplete &&
        holders.length === replicas &&
        holders.every((peer) => cluster.nodes.has(peer)),
    );
    const isReachable = ({ name }: ActiveSpace, peer: string): boolean =>
      !this.#isFailedTarget(peer, name);
    const anyone = (): boolean => true;
    const step =
      bestCopy(cluster, whole, isReachable, anyone) ?? bestHandOver(cluster, whole, anyone);
    if (step === undefined) return;
    // There is something to gain, now or once the data nodes have been steady for long enough.
    plan.isWaiting = true;
    if (nowMs - this.#stable.sinceMs < placement.stableMs) return;
    const mayLead = (peer: string): boolean => !healthHistory.isOnProbation(peer);
    const mayCopy = (space: ActiveSpace, peer: string): boolean =>
      isReachable(space, peer) && !healthHistory.isUnreliable(peer);
    const copy = bestCopy(cluster, whole, mayCopy, mayLead);
    const handOver = bestHandOver(cluster, whole, mayLead);
    if (copy !== undefined) this.#copy(copy.space, copy.peer, cluster, plan, nowMs);
    else if (handOver !== undefined) {
      const { space, peer } = handOver;
      order(plan, space.leader, { kind: "hand-over", space: space.name, peer });
    }
  }

  /**
   * Orders the deletion of the replicas whose data nodes are not members of the space, and are not about to join it.
   */
  #release(space: ActiveSpace, cluster: ClusterState, plan: PlacementPlan): void {
    const { name, instance, term, position } = space;
    for (const peer of cluster.nodes.keys()) {
      const replica = cluster.replicaOf(peer, name);
      if (replica === undefined || space.holders.includes(peer)) continue;
      const isWanted =
        this.#planned.get(name)?.peer === peer ||
        (space.holders.length < space.replicas && cluster.candidates(space).includes(peer));
      if (isWanted) continue;
      if (replica.isBlank) order(plan, peer, { kind: "release", space: name });
      else if (space.isComplete && replica.instance === instance)
        order(plan, peer, {
          kind: "release",
          space: name,
          completeAt: { instance, term, position },
        });
    }
  }
}

function order({ orders, busy }: PlacementPlan, peer: string, step: PlacementOrder): void {
  orders.set(peer, [...(orders.get(peer) ?? []), step]);
  busy.add(step.space);
}

/** True for a holder without a vote whose share is too small for the data. The quota protects only the voters. */
function isOutgrown(peer: string, space: ActiveSpace, cluster: ClusterState): boolean {
  const shareBytes = cluster.replicaOf(peer, space.name)?.shareBytes ?? Infinity;
  return !votes(peer, space) && shareBytes < Math.min(space.usedBytes, space.quotaBytes);
}

/** How many voters a space should have. Data nodes that do not answer never lower the number. */
function desiredReplicas(space: ActiveSpace, cluster: ClusterState): number {
  const { name, holders, replicas: current } = space;
  const staying = holders.filter((peer) => !cluster.isDrained(peer));
  const listing = [...cluster.nodes].filter(
    ([peer, { spaces }]) => spaces.includes(name) && !cluster.isDrained(peer),
  );
  const haveAllAnswered = staying.every((peer) => cluster.nodes.has(peer));
  // A data node without the option `replicas` asks for the default number. Otherwise one new machine with `replicas: 1`
  // could reduce a space to a single copy.
  const wanted = Math.max(0, ...listing.map(([, node]) => node.replicas ?? placement.replicas));
  return wanted > current || (wanted > 0 && haveAllAnswered) ? wanted : current;
}

function whyNoTarget(space: ActiveSpace, cluster: ClusterState): string {
  const { name, holders, neededBytes } = space;
  const others = cluster.eligible(name).filter((peer) => !holders.includes(peer));
  const start = `the space "${name}" needs another data node for its ${desiredReplicas(space, cluster)} replicas`;
  const outdated = others.find((peer) => !cluster.knowsLevel(peer, space));
  if (outdated !== undefined)
    return `${start}. It is at level ${space.level}, which the release of ${outdated} does not know: upgrade that data node`;
  const small = others.find((peer) => cluster.roomFor(peer, space) < neededBytes);
  if (small !== undefined) {
    const room = formatBytes(Math.max(0, cluster.roomFor(small, space)));
    return `${start}. It needs ${formatBytes(neededBytes)}, and ${small} has room for ${room}: raise its quotaBytes, or start a larger one`;
  }
  if (others.length > 0)
    return `${start}, and ${others[0]} has the files of another instance of it: see \`mosaik doctor\``;
  return `${start}, and there is none that may hold it: start one, or lower \`replicas\``;
}

/**
 * Says why the replicas of a data node cannot move to other data nodes, if there is a reason.
 *
 * @param cluster - a state in which that data node counts as drained.
 */
function whyDrainIsBlocked(
  peer: string,
  { records }: PollRound,
  cluster: ClusterState,
): string | undefined {
  const isOnDisk = ({ state }: SpaceRecord) => state === "founding" || state === "founded";
  for (const { name } of records.spaces.filter(isOnDisk)) {
    const space = cluster.spaces.get(name);
    if (space === undefined) {
      if (cluster.nodes.has(peer) && cluster.replicaOf(peer, name) === undefined) continue;
      return `the space "${name}" has no leader, and may need this data node: see \`mosaik data status\``;
    }
    if (!votes(peer, space)) continue;
    const staying = space.holders.filter((holder) => !cluster.isDrained(holder));
    if (staying.length + cluster.candidates(space).length < desiredReplicas(space, cluster))
      return whyNoTarget(space, cluster);
  }
  return undefined;
}

function drainOf(
  peer: string,
  round: PollRound,
  cluster: ClusterState,
  { orders }: PlacementPlan,
): Drain {
  const reason = whyDrainIsBlocked(peer, round, cluster);
  if (reason !== undefined)
    return { state: "blocked", reason: withSilentNodes(reason, round, cluster) };
  const isMember = [...cluster.spaces.values()].some(({ holders }) => holders.includes(peer));
  if (isMember || orders.has(peer)) return { state: "moving" };
  const [kept] = cluster.nodes.get(peer)?.holds ?? [];
  if (kept === undefined) return { state: "done" };
  const why = `it keeps its files of the space "${kept.space}" until all replicas elsewhere answer`;
  return { state: "blocked", reason: withSilentNodes(why, round, cluster) };
}

/** How many silent data nodes the reason of a drain names, because its length is limited. */
const silentNamedMax = 3;

/** Adds the data nodes that do not answer to a reason, because they are often its cause. */
function withSilentNodes(
  reason: string,
  { reports, silent }: PollRound,
  cluster: ClusterState,
): string {
  const holders = [...cluster.spaces.values()].flatMap((space) => space.holders);
  const peers = [...new Set([...holders, ...silent])].filter((peer) => !reports.has(peer));
  if (peers.length === 0) return reason;
  const more = peers.length > silentNamedMax ? ` and ${peers.length - silentNamedMax} more` : "";
  return `${reason}. There is no answer from ${peers.slice(0, silentNamedMax).join(", ")}${more}`;
}
