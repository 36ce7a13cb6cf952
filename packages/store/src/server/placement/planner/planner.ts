import { formatBytes } from "@mosaik/primitives/internal";
import { placement } from "../../../config.ts";
import { defaultSpace } from "../../../engine/spaces/names.ts";
import {
  existingSpaces,
  mergeRecords,
  type NetworkRecords,
  type SpaceRecord,
} from "../../../engine/spaces/records.ts";
import { bestCopy, bestHandOver, leastSuited, successorsOf } from "./balance.ts";
import { planFounding } from "./founding.ts";
import { Layout, type LedSpace, lowest } from "./layout.ts";
import type { Drain, NodeReport, Obstacle, Order } from "./reports.ts";

/** The result of asking all data nodes once. */
export interface Round {
  /** The answers, by peer id. */
  readonly reports: ReadonlyMap<string, NodeReport>;
  /** The data nodes in the catalog that have not answered. */
  readonly silent: readonly string[];
  /** What the default space has committed. */
  readonly records: NetworkRecords;
  /** The monotonic time, in milliseconds. */
  readonly nowMs: number;
}

/** What should happen after a round. */
export interface Plan {
  /** The records that the default space should have. */
  readonly spaces: readonly SpaceRecord[];
  /** The next steps, by the peer id of the data node that takes them. */
  readonly orders: Map<string, Order[]>;
  /** The spaces whose replicas are being changed. */
  readonly busy: Set<string>;
  /** The spaces that have a leader and all their holders, and are not busy. */
  readonly settled: string[];
  /** True if time alone will lead to further orders. */
  isWaiting: boolean;
  readonly obstacles: Obstacle[];
  readonly drains: Map<string, Drain>;
}

/**
 * Decides where the replicas of the spaces on disk go.
 *
 * 1. It starts from the Raft configurations in each round. It remembers only timers and the copies that it has just
 *    ordered, so another planner can take over at any step.
 * 2. A replica moves by adding a holder, and dismissing one when all have caught up.
 * 3. Each space has one copy under way at a time, and so has each target.
 * 4. A holder that does not answer keeps its place for `replaceAfterMs`.
 * 5. It spreads the load one step at a time, and only while no space needs anything and no data node comes or goes.
 * 6. It orders a replica deleted only when its space is complete without it.
 */
export class Planner {
  readonly #replaceAfterMs: number;
  /** Since when each holder has been of no use to its space, by `SPACE PEER`. */
  #absentSinceMs = new Map<string, number>();
  /** Since when each space that has replicas has had no leader. */
  #leaderlessSinceMs = new Map<string, number>();
  /** The copies that were ordered and have not begun, by space. */
  readonly #planned = new Map<string, { readonly peer: string; readonly sinceMs: number }>();
  /** The copies that never began, as `SPACE PEER`. */
  readonly #passedOver = new Set<string>();
  /** How far the copy of each space has got, and since when. */
  readonly #progress = new Map<string, { readonly step: string; readonly sinceMs: number }>();
  /** The data nodes with their health, and since when that has been so. */
  #calm = { nodes: "", sinceMs: 0 };

  constructor(replaceAfterMs: number) {
    this.#replaceAfterMs = replaceAfterMs;
  }

  plan(round: Round): Plan {
    const { reports, silent, records, nowMs } = round;
    const layout = new Layout(reports, new Set(records.drained), this.#planned);
    const remembered = [...reports.values()].flatMap((report) => report.records);
    const known = mergeRecords(records.spaces, remembered);
    const { founded, obstacles } = planFounding({ layout, reports, silent, records: known });
    const spaces = mergeRecords(known, founded);
    const starting = spaces.filter(
      ({ name, state }) => state === "founding" && !obstacles.some(({ space }) => space === name),
    );
    const busy = new Set(starting.map(({ name }) => name));
    const plan: Plan = {
      spaces,
      orders: new Map(),
      busy,
      settled: [],
      isWaiting: false,
      obstacles,
      drains: new Map(),
    };
    const retired = spaces.filter(({ state }) => state === "retired").map(({ name }) => name);
    const led = [...layout.spaces.values()].filter(({ name }) => !retired.includes(name));
    this.#followTime(layout, nowMs);
    for (const space of led) this.#mend(space, layout, plan, nowMs);
    const isLeaderless = existingSpaces(spaces).some(
      (name) =>
        !layout.spaces.has(name) &&
        [...layout.nodes.keys()].some((peer) => layout.replicaOf(peer, name)),
    );
    // The load of a data node is not known while one of its spaces has no leader.
    if (busy.size === 0 && !isLeaderless) this.#balance(led, layout, plan, nowMs);
    for (const space of led) this.#release(space, layout, plan);
    for (const space of led) {
      const isWhole = space.holders.every((peer) => isPresent(peer, space, layout));
      if (isWhole && !busy.has(space.name)) plan.settled.push(space.name);
    }
    for (const peer of records.drained) plan.drains.set(peer, drainOf(peer, round, layout, plan));
    return plan;
  }

  /** Says why a data node could not be drained, if there is a reason. */
  whyNotDrain(peer: string, round: Round): string | undefined {
    const layout = new Layout(round.reports, new Set([...round.records.drained, peer]), new Map());
    if (round.reports.get(peer)?.isDurable === false)
      return "it keeps its data in memory, and leaves its spaces when it is stopped";
    return whyNotEmptied(peer, round, layout);
  }

  #followTime(layout: Layout, nowMs: number): void {
    const before = this.#absentSinceMs;
    // A change of leader must not start the wait for a dead holder again.
    const isLeaderless = ([key]: [string, number]) => !layout.spaces.has(key.split(" ")[0] ?? "");
    this.#absentSinceMs = new Map([...before].filter(isLeaderless));
    for (const space of layout.spaces.values()) {
      for (const peer of space.holders.filter((one) => !isPresent(one, space, layout))) {
        const key = `${space.name} ${peer}`;
        this.#absentSinceMs.set(key, before.get(key) ?? nowMs);
      }
    }
    const leaderless = [...layout.nodes.values()]
      .flatMap(({ holds }) => holds)
      .filter(({ space }) => !layout.spaces.has(space));
    this.#leaderlessSinceMs = new Map(
      leaderless.map(({ space }) => [space, this.#leaderlessSinceMs.get(space) ?? nowMs]),
    );
    for (const [name, { peer, sinceMs }] of this.#planned) {
      const space = layout.spaces.get(name);
      const isOverdue = nowMs - sinceMs >= this.#replaceAfterMs;
      if (isOverdue) this.#passedOver.add(`${name} ${peer}`);
      const isOpen = space === undefined || layout.candidates(space).includes(peer);
      if (isOverdue || !isOpen) this.#planned.delete(name);
    }
    const nodes = String([...layout.nodes].map(([peer, { health }]) => peer + health));
    if (nodes === this.#calm.nodes) return;
    this.#calm = { nodes, sinceMs: nowMs };
    this.#passedOver.clear();
  }

  /** Takes the next step that a space needs. */
  #mend(space: LedSpace, layout: Layout, plan: Plan, nowMs: number): void {
    const { name, holders, leader } = space;
    const replicas = replicasOf(space, layout);
    if (replicas !== space.replicas)
      return order(plan, leader, { kind: "resize", space: name, replicas });
    const absentMs = (peer: string): number =>
      nowMs - (this.#absentSinceMs.get(`${name} ${peer}`) ?? nowMs);
    const isDead = (peer: string): boolean => absentMs(peer) >= this.#replaceAfterMs;
    const isUnwanted = (peer: string): boolean =>
      layout.isDrained(peer) || isOutgrown(peer, space, layout);
    const staying = holders.filter((peer) => !isUnwanted(peer) && !isDead(peer));
    const spare = holders.find((peer) => isUnwanted(peer) && !votes(peer, space));
    if (spare !== undefined) return this.#dismiss(spare, space, layout, plan);

    // A holder that has lost its disk and kept its key takes its place again.
    for (const peer of holders) {
      if (layout.willing(name).includes(peer) && layout.replicaOf(peer, name) === undefined)
        order(plan, peer, { kind: "hold", space: name, neededBytes: space.neededBytes });
    }
    const planned = this.#planned.get(name);
    if (planned !== undefined) return this.#copy(space, planned.peer, layout, plan, nowMs);
    const receiver = staying.find((peer) => isCatchingUp(peer, space, layout));
    if (receiver !== undefined) return this.#awaitCopy(name, receiver, layout, plan, nowMs);
    this.#progress.delete(name);
    if (staying.length < replicas) return this.#addHolder(space, staying, layout, plan, nowMs);
    const going = holders.find((peer) => !staying.includes(peer));
    if (!staying.every((peer) => isPresent(peer, space, layout))) {
      plan.isWaiting ||= holders.length > replicas || layout.candidates(space).length > 0;
      if (going === undefined || votes(going, space)) return;
    }
    if (holders.length <= replicas) return;
    const surplus = going ?? leastSuited(layout, space);
    if (surplus !== undefined) this.#dismiss(surplus, space, layout, plan);
  }

  #addHolder(
    space: LedSpace,
    staying: readonly string[],
    layout: Layout,
    plan: Plan,
    nowMs: number,
  ): void {
    const candidates = layout.candidates(space);
    if (candidates.length === 0) {
      // A network that simply has few data nodes, or has lost one, is described by the checks of its groups.
      const isNews =
        space.holders.some((peer) => layout.isDrained(peer)) ||
        layout.willing(space.name).some((peer) => !space.holders.includes(peer));
      if (isNews) plan.obstacles.push({ space: space.name, message: whyNoTarget(space, layout) });
      return;
    }
    const target = lowest(candidates, (peer) => [
      Number(this.#passedOver.has(`${space.name} ${peer}`)),
      layout.crowding(peer, staying),
      Number(!layout.isRoomy(peer, space)),
      Number(this.#isReceiving(peer, layout, nowMs)),
      // It may still have most of the log.
      Number(layout.replicaOf(peer, space.name)?.isBlank !== false),
      layout.loadWith(peer, space),
    ]);
    if (target === undefined || this.#isReceiving(target, layout, nowMs)) plan.busy.add(space.name);
    else this.#copy(space, target, layout, plan, nowMs);
  }

  /** The leader is told only after the target has reserved the room. */
  #copy(space: LedSpace, peer: string, layout: Layout, plan: Plan, nowMs: number): void {
    const { name, neededBytes } = space;
    const { sinceMs = nowMs } = this.#planned.get(name) ?? {};
    this.#planned.set(name, { peer, sinceMs });
    if (nowMs - sinceMs >= placement.calmMs || this.#passedOver.has(`${name} ${peer}`)) {
      const message = `the copy of the space "${name}" to ${peer} does not begin: check that ${space.leader} can connect to that data node, or drain it`;
      plan.obstacles.push({ space: name, message });
    }
    order(plan, peer, { kind: "hold", space: name, neededBytes });
    if (layout.replicaOf(peer, name) !== undefined)
      order(plan, space.leader, { kind: "admit", space: name, peer });
  }

  /** A copy raises no alarm while it gets on, so one that stands still has to be reported here. */
  #awaitCopy(space: string, peer: string, layout: Layout, plan: Plan, nowMs: number): void {
    plan.busy.add(space);
    const { phase, done } = layout.replicaOf(peer, space)?.progress ?? {};
    const step = `${peer} ${phase} ${done}`;
    const before = this.#progress.get(space);
    if (before?.step !== step) this.#progress.set(space, { step, sinceMs: nowMs });
    else if (nowMs - before.sinceMs >= placement.copyStallMs) {
      const message = `the copy of the space "${space}" to ${peer} makes no progress: check the disk and the connections of that data node, or drain it`;
      plan.obstacles.push({ space, message });
    }
  }

  #dismiss(peer: string, space: LedSpace, layout: Layout, plan: Plan): void {
    // A dismissal ends with the term of its leader, so the leadership moves first where it can.
    const others = peer === space.leader ? successorsOf(layout, space) : [];
    const successor = lowest(others, (other) => [layout.leaderships(other)]);
    const kind = successor === undefined ? "dismiss" : "hand-over";
    order(plan, space.leader, { kind, space: space.name, peer: successor ?? peer });
  }

  #isReceiving(peer: string, layout: Layout, nowMs: number): boolean {
    // Only its leader knows of a copy, and that may just be silent. A space that stays without one must not stop repairs.
    const mayBeArriving = ([space, sinceMs]: [string, number]): boolean =>
      nowMs - sinceMs < placement.calmMs && layout.replicaOf(peer, space)?.isOnline === false;
    return (
      [...this.#leaderlessSinceMs].some(mayBeArriving) ||
      [...this.#planned.values()].some((copy) => copy.peer === peer) ||
      [...layout.spaces.values()].some((space) => isCatchingUp(peer, space, layout))
    );
  }

  #balance(led: readonly LedSpace[], layout: Layout, plan: Plan, nowMs: number): void {
    const isExpected = (sinceMs: number): boolean => nowMs - sinceMs < this.#replaceAfterMs;
    if ([...this.#absentSinceMs.values()].some(isExpected)) return;
    const whole = led.filter(
      ({ isComplete, holders, replicas }) =>
        isComplete &&
        holders.length === replicas &&
        holders.every((peer) => layout.nodes.has(peer)),
    );
    const copy = bestCopy(
      layout,
      whole,
      ({ name }, peer) => !this.#passedOver.has(`${name} ${peer}`),
    );
    const handOver = copy === undefined ? bestHandOver(layout, whole) : undefined;
    if (nowMs - this.#calm.sinceMs < placement.calmMs)
      plan.isWaiting ||= copy !== undefined || handOver !== undefined;
    else if (copy !== undefined) this.#copy(copy.space, copy.peer, layout, plan, nowMs);
    else if (handOver !== undefined) {
      const { space, peer } = handOver;
      order(plan, space.leader, { kind: "hand-over", space: space.name, peer });
    }
  }

  /** Deletes the replicas on data nodes that are no members of a space, and are not about to become members. */
  #release(space: LedSpace, layout: Layout, plan: Plan): void {
    const { name, instance, term, position } = space;
    for (const peer of layout.nodes.keys()) {
      const replica = layout.replicaOf(peer, name);
      if (replica === undefined || space.holders.includes(peer)) continue;
      const isWanted =
        this.#planned.get(name)?.peer === peer ||
        (space.holders.length < space.replicas && layout.candidates(space).includes(peer));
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

function order({ orders, busy }: Plan, peer: string, step: Order): void {
  orders.set(peer, [...(orders.get(peer) ?? []), step]);
  busy.add(step.space);
}

function votes(peer: string, { members }: LedSpace): boolean {
  return members.some((member) => member.peer === peer && member.voting);
}

/** The leader's view counts, because the planner may be unable to reach a data node that serves its space well. */
function isPresent(peer: string, { name, members }: LedSpace, layout: Layout): boolean {
  const isBonded = members.some((member) => member.peer === peer && member.bonded);
  return isBonded && layout.replicaOf(peer, name)?.isSick !== true;
}

function isCatchingUp(peer: string, space: LedSpace, layout: Layout): boolean {
  const isLearner = space.members.some((member) => member.peer === peer && !member.voting);
  const replica = layout.replicaOf(peer, space.name);
  return isLearner && isPresent(peer, space, layout) && replica?.isOnline !== true;
}

/** True for a holder without a vote whose share is too small for the data. The quota protects only the voters. */
function isOutgrown(peer: string, space: LedSpace, layout: Layout): boolean {
  const shareBytes = layout.replicaOf(peer, space.name)?.shareBytes ?? Infinity;
  return !votes(peer, space) && shareBytes < Math.min(space.usedBytes, space.quotaBytes);
}

/** How many voters a space should have. Data nodes that do not answer never lower the number. */
function replicasOf(space: LedSpace, layout: Layout): number {
  const { name, holders, replicas: current } = space;
  const staying = holders.filter((peer) => !layout.isDrained(peer));
  const listing = [...layout.nodes].filter(
    ([peer, { spaces }]) => spaces.includes(name) && !layout.isDrained(peer),
  );
  const haveAllAnswered = staying.every((peer) => layout.nodes.has(peer));
  // A data node without the option has a say too, or one new machine could leave a space with a single copy.
  const usual = usualReplicas(space, staying, layout);
  const wanted = Math.max(0, ...listing.map(([, node]) => node.replicas ?? usual));
  return wanted > current || (wanted > 0 && haveAllAnswered) ? wanted : current;
}

/** The number of voters that a data node without the option `replicas` asks for. */
function usualReplicas(space: LedSpace, staying: readonly string[], layout: Layout): number {
  const { name, holders, replicas: current } = space;
  const { replicas: few, defaultSpaceReplicas: many } = placement;
  if (name !== defaultSpace) return Math.max(current, few);
  const candidates = layout.candidates(space);
  const atMost = staying.length + candidates.length;
  if (staying.length < holders.length && current > few && atMost < current)
    return atMost >= many ? many : few;
  const ready =
    staying.filter((peer) => isPresent(peer, space, layout)).length +
    candidates.filter((peer) => layout.isRoomy(peer, space)).length;
  const haveAllAnswered = staying.every((peer) => layout.nodes.has(peer));
  return Math.max(current, haveAllAnswered && ready >= many ? many : few);
}

function whyNoTarget(space: LedSpace, layout: Layout): string {
  const { name, holders, neededBytes } = space;
  const others = layout.willing(name).filter((peer) => !holders.includes(peer));
  const start = `the space "${name}" needs another data node for its ${replicasOf(space, layout)} replicas`;
  const small = others.find((peer) => layout.roomBeside(peer, space) < neededBytes);
  if (small !== undefined) {
    const room = formatBytes(Math.max(0, layout.roomBeside(small, space)));
    return `${start}. It needs ${formatBytes(neededBytes)}, and ${small} has room for ${room}: raise its quotaBytes, or start a larger one`;
  }
  if (others.length > 0)
    return `${start}, and ${others[0]} has the files of another instance of it: see \`mosaik doctor\``;
  return `${start}, and there is none that may hold it: start one, or lower \`replicas\``;
}

/** @param layout - one in which the data node is drained. */
function whyNotEmptied(peer: string, { records }: Round, layout: Layout): string | undefined {
  const isOnDisk = ({ state }: SpaceRecord) => state === "founding" || state === "founded";
  for (const { name } of records.spaces.filter(isOnDisk)) {
    const space = layout.spaces.get(name);
    if (space === undefined) {
      if (layout.nodes.has(peer) && layout.replicaOf(peer, name) === undefined) continue;
      return `the space "${name}" has no leader, and may need this data node: see \`mosaik data status\``;
    }
    if (!votes(peer, space)) continue;
    const staying = space.holders.filter((holder) => !layout.isDrained(holder));
    if (staying.length + layout.candidates(space).length < replicasOf(space, layout))
      return whyNoTarget(space, layout);
  }
  return undefined;
}

function drainOf(peer: string, round: Round, layout: Layout, { orders }: Plan): Drain {
  const reason = whyNotEmptied(peer, round, layout);
  if (reason !== undefined) return { state: "blocked", reason };
  const isMember = [...layout.spaces.values()].some(({ holders }) => holders.includes(peer));
  if (isMember || orders.has(peer)) return { state: "moving" };
  const [kept] = layout.nodes.get(peer)?.holds ?? [];
  if (kept === undefined) return { state: "done" };
  const why = `it keeps its files of the space "${kept.space}" until all replicas elsewhere answer`;
  return { state: "blocked", reason: why };
}
