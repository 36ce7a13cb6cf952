import type { Delivery, InitialState } from "@mosaik/streams";
import { ample, type ConsumerPlan, type ProducerPlan } from "./plan.ts";

/** Item `n` of a run. Item -1 begins each state, so that even an empty state names its run. */
export interface Order {
  readonly run: number;
  readonly n: number;
  readonly key: number;
  readonly isEven: boolean;
  readonly padding: string;
}

/** So many keys make a state larger than the smaller windows. */
const keys = 23;

export function orderOf(run: number, n: number): Order {
  return { run, n, key: n % keys, isEven: n < 0 || n % 2 === 0, padding: "x".repeat(200) };
}

/** The numbers in the state after `sent` items: the newest item of each key. */
export function stateAfter(sent: number): number[] {
  return [-1, ...range(Math.max(0, sent - keys), sent)];
}

/** One run of a producer, as it really was. */
export interface Run {
  /** Later runs have greater ids. */
  readonly id: number;
  readonly peer: string;
  readonly plan: ProducerPlan;
  readonly openedAt: number;
  sent: number;
  isOpen: boolean;
  /** True once it or its node was told to close. */
  isClosing: boolean;
  /** The number of the group's items that it has logged as lost. */
  reportedLost: number;
}

/**
 * The item of a run on which the handlers always throw, if any. Short queues have none, because its
 * key would fill them and stop the group.
 */
export function poisonOf({ plan }: Run): number | undefined {
  return plan.lag.maxItems === ample ? 30 : undefined;
}

/** The promised pause before a failed item comes again. */
const pauseMsMin = 1_000;

/** The promised time for which an aborted handler keeps its key. */
export const abortedMsMax = 4_000;

/** Where a consumer is in the items of one producer. */
interface Place {
  run: Run | undefined;
  next: number;
  /** The number of items in the gaps since then. */
  missed: number;
  /** True after a gap of unknown size, which includes the first items of the next run. */
  hasRestarted: boolean;
}

/**
 * A consumer gets each item that it selects once and in order, or within a state, or in an exact
 * gap. It gets no gap for an item that its producer still had, and no gap of unknown size after the end of a run.
 */
export class ConsumerModel {
  /** When the consumer was created, in the time of the simulation. */
  startedAt = 0;
  /** False once a fault may have kept the end of a run from the consumer. */
  getsEnds = true;
  readonly #runs: readonly Run[];
  readonly #plan: ConsumerPlan;
  readonly #places = new Map<string, Place>();

  constructor(runs: readonly Run[], plan: ConsumerPlan) {
    this.#runs = runs;
    this.#plan = plan;
  }

  /** Follows a delivery, and describes the promise that it breaks, if any. */
  take(delivery: Delivery<Order> | InitialState<Order>): string | undefined {
    const fresh = { run: undefined, next: 0, missed: 0, hasRestarted: false };
    const place: Place = this.#places.get(delivery.producer) ?? fresh;
    if (delivery.kind === "gap") {
      const missed = place.missed + (delivery.count ?? 0);
      const hasRestarted = place.hasRestarted || delivery.count === undefined;
      return void this.#places.set(delivery.producer, { ...place, missed, hasRestarted });
    }
    const first = delivery.kind === "item" ? delivery.item : delivery.items[0];
    const run = this.#runs[first?.run ?? -1];
    if (run === undefined) return "got a state without its first item";
    const next = delivery.kind === "item" ? delivery.item.n + 1 : delivery.sequence;
    this.#places.set(delivery.producer, { ...fresh, run, next });
    if (place.run !== undefined && run.id < place.run.id) return `went back to run ${run.id}`;
    const change = this.#checkChangeOfRun(place, run);
    if (change !== undefined) return change;
    if (delivery.kind === "item") return this.#checkItem(place, run, delivery);
    if (run === place.run && next < place.next) return `got an old state of run ${run.id}`;
    const got = delivery.items.map(({ n }) => n).join();
    const wanted = stateAfter(next).filter((n) => this.#wants(n));
    return got === wanted.join() ? undefined : `got [${got}] as the state before ${run.id}#${next}`;
  }

  /** True if the consumer has arrived at the end of a run. */
  hasFinished(run: Run): boolean {
    const place = this.#places.get(run.peer);
    return place?.run === run && place.next === run.sent;
  }

  #checkChangeOfRun(place: Place, run: Run): string | undefined {
    const { run: earlier, hasRestarted } = place;
    if (earlier === undefined) return undefined;
    if (run === earlier)
      return hasRestarted ? `got a gap of unknown size within run ${run.id}` : undefined;
    if (!hasRestarted) {
      const isAccountedFor = earlier.isClosing && place.missed >= this.#restOf(place).length;
      if (isAccountedFor) return undefined;
      return `went from run ${earlier.id} to ${run.id}, which its gaps do not say`;
    }
    // A position does not say whether its run has ended.
    const hasEnd = this.getsEnds && this.#plan.start !== "position" && place.next === earlier.sent;
    if (!hasEnd || this.#runsBefore(place, run).length > 1) return undefined;
    return `got a gap of unknown size after the end of run ${earlier.id}`;
  }

  /** The items that the consumer wants from a place to the end of its run. */
  #restOf({ run, next }: Place): number[] {
    return range(next, run?.sent ?? 0).filter((n) => this.#wants(n));
  }

  /** The runs of a producer that a consumer at this place has not left behind, before a later run. */
  #runsBefore(place: Place, run: Run): Run[] {
    return this.#runs.slice(place.run?.id ?? 0, run.id).filter(({ peer }) => peer === run.peer);
  }

  #checkItem(
    place: Place,
    run: Run,
    { item: { n }, sequence }: Delivery<Order> & { kind: "item" },
  ): string | undefined {
    const { start, selects } = this.#plan;
    const name = `${run.id}#${n}`;
    if (sequence !== n) return `got ${name} with the sequence ${sequence}`;
    if (!this.#wants(n)) return `got ${name}, which does not match its filter`;
    const isNew = run !== place.run;
    if (isNew && start === "initial-state" && run.plan.hasState)
      return `got ${name} before a state`;
    const from = isNew ? 0 : place.next;
    if (n < from) return `got ${name} after #${from - 1}`;
    if (isNew && start === "latest" && run.openedAt <= this.startedAt) return undefined;
    const lacking = range(from, n).filter((each) => this.#wants(each)).length;
    const { recent, lag } = run.plan;
    const dropsOldest = lag.policy === "drop-oldest" || this.#plan.isPassive;
    const mayDrop = selects === "latest-by" || (dropsOldest && lag.maxItems < ample);
    if (lacking > 0 && recent === ample && !mayDrop && !(isNew && start === "latest")) {
      return `lacks ${lacking} items before ${name}, which its producer still had`;
    }
    // Exact gaps may also stand for items of the earlier runs that have ended cleanly.
    const sentEarlier = this.#runsBefore(place, run).reduce((sum, { sent }) => sum + sent, 0);
    const missedMin = lacking + (isNew ? this.#restOf(place).length : 0);
    const missedMax = sentEarlier + n - place.next;
    if (place.hasRestarted || (place.missed >= missedMin && place.missed <= missedMax))
      return undefined;
    return `got ${name} after #${from - 1} and gaps of ${place.missed} items`;
  }

  #wants(n: number): boolean {
    return this.#plan.selects !== "filter" || orderOf(0, n).isEven;
  }
}

/** The process of a member. The handlers of a dead process have no effects. */
interface Member {
  readonly isAlive: boolean;
}

/**
 * A consumer group handles each item at least once, and begins an item only when the earlier items
 * of its key are done. An item whose handler throws comes again after a pause, holds up only its own
 * key, and is not given up without a warning. An aborted handler that returns in time overlaps with
 * no other handler of its key, unless the producer is closing. All members share one model.
 */
export class GroupModel {
  /** False once a member may have been cut off without knowing it. */
  isUndisturbed = true;
  /** True once a process was paused, which can make a handler outlast the hold on its key. */
  wasPaused = false;
  readonly #done = new Set<string>();
  /** The member whose handler is running, for each key. */
  readonly #running = new Map<string, Member>();
  /** The first item of each run that was begun. A group is not owed what was sent before it existed. */
  readonly #first = new Map<Run, number>();
  /** The latest item of each key that was begun. */
  readonly #latest = new Map<string, number>();
  /** The number of items in the gaps of each producer. */
  readonly #gaps = new Map<string, number>();
  /** How often handlers have thrown on each item, and when they last did. */
  readonly #failures = new Map<string, { readonly count: number; readonly at: number }>();

  begin(
    run: Run,
    { n, key }: Order,
    member: Member,
    attempt: number,
    now: number,
  ): string | undefined {
    const [name, lane] = [`${run.id}#${n}`, `${run.id}/${key}`];
    const mayOverlap = this.wasPaused || (run.isClosing && !this.isUndisturbed);
    const isTaken = this.#running.get(lane)?.isAlive === true && !mayOverlap;
    this.#running.set(lane, member);
    this.#first.set(run, Math.min(n, this.#first.get(run) ?? n));
    this.#latest.set(lane, Math.max(n, this.#latest.get(lane) ?? n));
    if (run.plan.lag.maxItems === ample && this.#isFailing(run, n - keys)) {
      return `began ${name}, although #${n - keys} of its key has only failed`;
    }
    if (isTaken) return `began ${name} while another item of its key was running`;
    if (!this.isUndisturbed) return undefined;
    if (this.#done.has(name)) return `got ${name} again without a failure`;
    const { count, at } = this.#failures.get(name) ?? { count: 0, at: -Infinity };
    if (attempt !== count + 1) return `began attempt ${attempt} of ${name} after ${count} failures`;
    return now - at < pauseMsMin ? `got ${name} again after only ${now - at} ms` : undefined;
  }

  fail(run: Run, { n, key }: Order, now: number): void {
    const name = `${run.id}#${n}`;
    this.#running.delete(`${run.id}/${key}`);
    this.#failures.set(name, { count: (this.#failures.get(name)?.count ?? 0) + 1, at: now });
  }

  finish(run: Run, { n, key }: Order): string | undefined {
    const [name, lane] = [`${run.id}#${n}`, `${run.id}/${key}`];
    this.#running.delete(lane);
    if (this.#done.has(name)) return undefined;
    this.#done.add(name);
    // A member that was cut off may still finish an item that a short queue has dropped since.
    const mayBeLate = !this.isUndisturbed && run.plan.lag.maxItems < ample;
    const latest = this.#latest.get(lane) ?? n;
    return latest === n || mayBeLate ? undefined : `finished ${name} after #${latest} had begun`;
  }

  countGap(peer: string, count: number): void {
    this.#gaps.set(peer, (this.#gaps.get(peer) ?? 0) + count);
  }

  /** The item of a run that always fails, once it has reached the group. */
  blockedAt(run: Run): number | undefined {
    const poison = poisonOf(run);
    return poison !== undefined && this.#isFailing(run, poison) ? poison : undefined;
  }

  /** True if each item that a run owes the group is done, has a blocked key, or may be in a gap. */
  hasFinished(run: Run): boolean {
    const blockedAt = this.blockedAt(run) ?? run.sent;
    const isBlocked = (n: number) => n >= blockedAt && n % keys === blockedAt % keys;
    const open = this.#unfinished(run).filter((n) => !isBlocked(n));
    return open.length <= (run.plan.lag.maxItems < ample ? (this.#gaps.get(run.peer) ?? 0) : 0);
  }

  /** Describes the items that a producer has given up without a warning when it closed, if any. */
  checkClosed(run: Run): string | undefined {
    // A short queue also drops items earlier, which gaps report.
    if (run.plan.lag.maxItems < ample || !this.#first.has(run)) return undefined;
    const { length } = this.#unfinished(run);
    if (length <= run.reportedLost) return undefined;
    return `run ${run.id} gave up ${length} items of the group, but reported ${run.reportedLost}`;
  }

  #unfinished(run: Run): number[] {
    const owed = range(this.#first.get(run) ?? run.sent - 1, run.sent);
    return owed.filter((n) => !this.#done.has(`${run.id}#${n}`));
  }

  #isFailing(run: Run, n: number): boolean {
    return this.#failures.has(`${run.id}#${n}`) && !this.#done.has(`${run.id}#${n}`);
  }
}

function range(from: number, to: number): number[] {
  return Array.from({ length: Math.max(0, to - from) }, (_, index) => from + index);
}
