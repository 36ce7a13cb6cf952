import { backoffMs, type PeerId } from "@mosaik/primitives";
import { discoveryGraceMs, keeperWaitBytesMax, liveGapItemsMax, pollMs } from "../config.ts";
import type { Frames } from "../frames.ts";
import type { Offset } from "../position.ts";
import { type Holder, type Holdings, MissingRanges } from "./holdings.ts";
import { type StartPosition, startInHistory, startInLive } from "./start-position.ts";

/** Items from the live subscription that wait until all items before them are delivered. */
export interface LiveBatch<Source> extends Frames {
  readonly source: Source;
  readonly incarnation: string;
  readonly sequence: number;
}

/**
 * The reason why a replay misses items.
 *
 * - `"not-retained"`: Every known history has answered, and none has the items.
 * - `"unreachable"`: A history that may have the items is away or did not answer in time. A later
 *   replay may get them.
 * - `"restart"`: The producer restarted, and nobody knows whether its previous run had more items.
 * - `"late"`: Items from an earlier run turned up after items from a later run. A new replay may
 *   get them.
 * - `"unreadable"`: An item could not be decoded or does not match the schema.
 */
export type GapReason = "not-retained" | "unreachable" | "restart" | "late" | "unreadable";

/** A range of missing items in one run of a producer. */
export interface Gap {
  /** The id of the producer's run. */
  readonly incarnation: string;
  /** The sequence number of the first missing item. */
  readonly from: number;
  /** The sequence number after the last missing item, or `undefined` if it is unknown. */
  readonly to: number | undefined;
  /** Why the items are missing. */
  readonly reason: GapReason;
}

/** The next action for a producer. */
export type NextAction<Source> =
  /** Deliver live items, except the first `skip`, which came from history. That may be all of them. */
  | { readonly do: "deliver"; readonly batch: LiveBatch<Source>; readonly skip: number }
  /** `haveAllAnswered`: no known history has stayed silent. */
  | ({ readonly do: "gap"; readonly haveAllAnswered: boolean } & Gap)
  /** Request items from a history, up to `to` (exclusive). */
  | {
      readonly do: "fetch";
      readonly peer: PeerId;
      readonly incarnation: string;
      readonly from: number;
      readonly to: number;
    }
  /** Ask all histories what they contain. */
  | { readonly do: "list" }
  /** Request the initial state from the producer. */
  | { readonly do: "fetch-initial-state" }
  /** Do nothing until an event arrives, or until this time. */
  | { readonly do: "idle"; readonly until: number };

/** How much a history sent of the requested items that it had reported. */
export type FetchProgress = "nothing" | "part" | "all";

/** Settings of a {@link ProducerCursor}. */
export interface ProducerCursorInit {
  readonly producer: PeerId;
  readonly start: StartPosition;
  readonly gapTimeoutMs: number;
  readonly patience: Patience | undefined;
  /**
   * How long to wait for a missing item while a history has not reached it yet, in milliseconds.
   * Default: 0.
   */
  readonly catchUpMs?: number;
  /** How long to wait for a keeper that is away or silent, in milliseconds. Default: 0. */
  readonly keeperReturnMs?: number;
  /** True to subscribe before reading history, and to hold live items in the meantime. */
  readonly subscribesFirst: boolean;
  readonly now: number;
}

/**
 * A longer timeout than `gapTimeoutMs` for histories that do not answer. It applies only while the
 * reader holds back fewer than `heldBytes` of live items.
 */
export interface Patience {
  readonly ms: number;
  readonly heldBytes: number;
}

/** A wait for an item that no node is known to have. */
interface Blocked {
  /** True if no later item is known either. */
  readonly isEnd: boolean;
  readonly since: number;
  /** Time of the next question to all histories, and the interval after it. */
  listAt: number;
  polls: number;
}

const never = Number.POSITIVE_INFINITY;
const everything = Number.MAX_SAFE_INTEGER;
/** Number of requests for the initial state before the reader starts with the live stream instead. */
const initialStateAttempts = 3;

/**
 * A reader's position in the items of one producer. It decides which items come from a history,
 * which come from the live subscription, and which are reported as a gap.
 *
 * Invariants:
 * 1. Runs are delivered one after the other. Each item of a run is delivered once and in order, or
 * as part of a gap
 *    that covers exactly the missing items. Only items from an earlier run that turn up late are
 * reported missing
 *    after later items.
 * 2. A gap is reported only after every history has been asked since the reader reached the gap,
 * and has answered or
 *    timed out. Items count as not retained only if all histories have answered, including known
 * absent keepers.
 * 3. Live items wait until everything before them has been delivered or reported missing.
 * 4. There is at most one request to a history at a time.
 */
export class ProducerCursor<Source> {
  readonly producer: PeerId;
  readonly #start: StartPosition;
  readonly #gapTimeoutMs: number;
  readonly #patience: Patience | undefined;
  readonly #catchUpMs: number;
  readonly #keeperReturnMs: number;
  /** Since when the reader has lacked confirmed items without knowing of any history. */
  #lacksKeeperSince: number | undefined;
  #createdAt: number;
  /** True while the cursor waits to learn which nodes retain the stream. */
  #isWaiting = false;
  #next: Offset | undefined;
  #live: { readonly incarnation: string; end: number; readonly isKept: boolean } | undefined;
  /** The offset at which the first live subscription started. */
  #firstLive: Offset | undefined;
  #held: LiveBatch<Source>[] = [];
  #heldBytes = 0;
  #wantsLive: boolean;
  #fetch: (Pick<Holder, "peer" | "end"> & { from: number; to: number }) | undefined;
  readonly #missing = new MissingRanges();
  #isInitialStateRequested = false;
  #initialStateAttempts = initialStateAttempts;
  #blocked: Blocked | undefined;
  /** The sequence at which it left each earlier run. */
  readonly #left = new Map<string, number>();
  /** The run in which the reader started. It wants no items from earlier runs. */
  #firstRun = "";
  /** Number of times that the reader unsubscribed because of a large gap. Each doubles the limit. */
  #unsubscribed = 0;

  constructor(init: ProducerCursorInit) {
    const { producer, start, gapTimeoutMs, patience, subscribesFirst, now } = init;
    this.producer = producer;
    this.#start = start;
    this.#gapTimeoutMs = gapTimeoutMs;
    this.#patience = patience;
    this.#catchUpMs = init.catchUpMs ?? 0;
    this.#keeperReturnMs = init.keeperReturnMs ?? 0;
    this.#createdAt = now;
    this.#wantsLive = subscribesFirst || start.kind === "latest" || start.kind === "initial-state";
  }

  /** Offset of the next item; `undefined` while the start is not known. */
  get next(): Offset | undefined {
    return this.#next;
  }

  /** Id of the latest run that is known. */
  latestRun(holdings: Holdings): string | undefined {
    const start = this.#start.kind === "at" ? this.#start.offset.incarnation : "";
    const reached = this.#next?.incarnation ?? "";
    const last = [start, reached, ...holdings.incarnations(this.producer)].sort().at(-1);
    return last === "" ? undefined : last;
  }

  /**
   * Returns the items from earlier runs that the reader passed without knowing of them. Each gap is
   * returned once.
   */
  lateItems(holdings: Holdings): Gap[] {
    const next = this.#next?.incarnation ?? "";
    const gaps: Gap[] = [];
    for (const incarnation of holdings.incarnations(this.producer)) {
      if (incarnation < this.#firstRun || incarnation >= next) continue;
      const from = this.#left.get(incarnation) ?? 0;
      const to = endOf(holdings.holders(this.producer, incarnation));
      if (to <= from) continue;
      this.#left.set(incarnation, to);
      gaps.push({ incarnation, from, to, reason: "late" });
    }
    return gaps;
  }

  /** True if there should be a live subscription. */
  get wantsLive(): boolean {
    return this.#wantsLive;
  }

  /** True if all known items were delivered and there is a live subscription. */
  get isLive(): boolean {
    const [next, live] = [this.#next, this.#live];
    if (next === undefined || live === undefined || this.#held.length > 0) return false;
    // A reader may start at an offset that the producer has not reached yet.
    return next.incarnation === live.incarnation && next.sequence >= live.end;
  }

  /** Number of items that are known to have been sent and were not delivered. */
  lag(holdings: Holdings): number {
    const [next, live] = [this.#next, this.#live];
    if (next === undefined) return 0;
    const runs = new Set(holdings.incarnations(this.producer));
    if (live !== undefined) runs.add(live.incarnation);
    let lag = 0;
    for (const run of runs) {
      if (run < next.incarnation) continue;
      const from = run === next.incarnation ? next.sequence : 0;
      const ends = holdings.holders(this.producer, run).map(({ end }) => end);
      if (live?.incarnation === run) ends.push(live.end);
      lag += Math.max(from, ...ends) - from;
    }
    return lag;
  }

  /** True if the live subscription has brought its items before an offset. */
  hasLiveUpTo({ incarnation, sequence }: Offset): boolean {
    return this.#live?.incarnation === incarnation && this.#live.end >= sequence;
  }

  /**
   * Takes the live items that are held back, when the reader ends. It takes none while a history is
   * sending the earlier items, because a later reader can then get all of them from that history,
   * in order.
   */
  takeHeld(): LiveBatch<Source>[] {
    if (this.#fetch !== undefined) return [];
    this.#heldBytes = 0;
    return this.#held.splice(0);
  }

  /** A live subscription started. `isKept`: the producer has its items confirmed by keepers. */
  onSubscribed(incarnation: string, sequence: number, isKept = false): void {
    this.#live = { incarnation, end: sequence, isKept };
    this.#firstLive ??= { incarnation, sequence };
    this.#blocked = undefined;
  }

  /** Live items arrived. */
  onBatch(batch: LiveBatch<Source>): void {
    this.#held.push(batch);
    this.#heldBytes += batch.frames.byteLength;
    if (this.#live !== undefined) this.#live.end = batch.sequence + batch.items;
  }

  /** The live subscription ended. */
  onUnsubscribed(): void {
    this.#live = undefined;
  }

  /** Items arrived from a history. Returns false if they were not requested. */
  onFetched(items: number): boolean {
    const [next, request] = [this.#next, this.#fetch];
    if (next === undefined || request === undefined || next.sequence + items > request.to)
      return false;
    this.#advance(items);
    return true;
  }

  /** A history has no item before `to`. Returns false if this does not fit the request. */
  onMissing(to: number): boolean {
    const [next, request] = [this.#next, this.#fetch];
    if (next === undefined || request === undefined) return false;
    if (to <= next.sequence || to > request.to) return false;
    this.#missing.add({ peer: request.peer, from: next.sequence, to });
    this.#fetch = undefined;
    return true;
  }

  /** The request to a history ended. Returns how much of the reported items it sent. */
  onFetchEnded(): FetchProgress {
    const { from = 0, to = 0, end = 0 } = this.#fetch ?? {};
    const { sequence = from } = this.#next ?? {};
    this.#fetch = undefined;
    if (sequence === from) return "nothing";
    return sequence < Math.min(to, end) ? "part" : "all";
  }

  /** The initial state was delivered, which replaces all items before an offset. */
  onInitialState(place: Offset): void {
    this.#startAt(place);
    this.#held = this.#held.filter(({ incarnation }) => incarnation >= place.incarnation);
    this.#heldBytes = this.#held.reduce((sum, { frames }) => sum + frames.byteLength, 0);
  }

  /** The initial state did not arrive completely. `canRetry`: the producer does provide one. */
  onInitialStateFailed(canRetry: boolean): void {
    this.#isInitialStateRequested = false;
    this.#initialStateAttempts = canRetry ? this.#initialStateAttempts - 1 : 0;
  }

  /** The next action. Called after every event, again and again until the result is `idle`. */
  nextAction(now: number, holdings: Holdings): NextAction<Source> {
    if (this.#isWaiting) this.#createdAt = now; // the time that histories have begins when they are known
    const readsHistory = this.#start.kind !== "latest" && this.#start.kind !== "initial-state";
    this.#isWaiting = readsHistory && holdings.isAsking;
    if (this.#isWaiting) return idle(never);
    const keeperDueAt = this.#keeperDueAt(now, holdings, readsHistory);
    if (now < keeperDueAt) {
      this.#isWaiting = true;
      this.#blocked = undefined; // a keeper that returns gets the full time to answer
      return idle(keeperDueAt);
    }
    if (this.#next === undefined) {
      const action = this.#findStart(now, holdings);
      if (action !== undefined) return action;
    }
    const next = this.#next;
    if (next === undefined || this.#fetch !== undefined) return idle(never);
    const [head] = this.#held;
    if (head?.incarnation === next.incarnation && head.sequence <= next.sequence) {
      this.#held.shift();
      this.#heldBytes -= head.frames.byteLength;
      const skip = Math.min(head.items, next.sequence - head.sequence);
      this.#advance(head.items - skip);
      return { do: "deliver", batch: head, skip };
    }
    const limit = this.#firstLiveItem(next);
    if (next.sequence >= limit) {
      this.#unsubscribed = 0;
      return idle(never);
    }
    return (
      this.#fetchFrom(next, limit, holdings) ?? this.#resolveMissing(next, limit, now, holdings)
    );
  }

  /**
   * Returns the deadline for waiting for a keeper. If confirmed items are missing and no history is
   * known, a keeper may be restarting.
   */
  #keeperDueAt(now: number, holdings: Holdings, readsHistory: boolean): number {
    const next = this.#next;
    const lacksItems =
      next === undefined ? readsHistory : next.sequence < this.#firstLiveItem(next);
    if (!lacksItems || holdings.size > 0 || !this.#live?.isKept) {
      this.#lacksKeeperSince = undefined;
      return now;
    }
    this.#lacksKeeperSince ??= now;
    return this.#lacksKeeperSince + this.#keeperReturnMs;
  }

  /** The first item of the current run that the live subscription provides. */
  #firstLiveItem({ incarnation }: Offset): number {
    const [head] = this.#held;
    if (head !== undefined) return head.incarnation === incarnation ? head.sequence : never;
    return this.#live?.incarnation === incarnation ? this.#live.end : never;
  }

  /** Requests items from a node that has the next one. */
  #fetchFrom(next: Offset, limit: number, holdings: Holdings): NextAction<Source> | undefined {
    const { incarnation, sequence } = next;
    const holders = holdings
      .holders(this.producer, incarnation)
      .filter((each) => this.#missing.mayHold(each, sequence));
    const [holder] = holders;
    if (holder === undefined) return undefined;
    this.#blocked = undefined;
    const end = Math.max(...holders.map((each) => each.end));
    const gap = Math.min(limit, end) - sequence;
    if (this.#live !== undefined && gap > liveGapItemsMax << this.#unsubscribed) {
      this.#wantsLive = false;
      this.#unsubscribed = Math.min(8, this.#unsubscribed + 1);
    }
    const to = limit === never ? everything : limit;
    const { peer } = holder;
    this.#fetch = { peer, end: holder.end, from: sequence, to };
    return { do: "fetch", peer, incarnation, from: sequence, to };
  }

  /** No node is known to have the next item: asks again, and eventually reports a gap. */
  #resolveMissing(
    next: Offset,
    limit: number,
    now: number,
    holdings: Holdings,
  ): NextAction<Source> {
    const { incarnation, sequence } = next;
    const holders = holdings.holders(this.producer, incarnation);
    const nextHeld = this.#missing.nextHeld(sequence, holders);
    const nextRun = this.#nextRun(incarnation, holdings);
    const end = endOf(holders);
    const isEnd =
      nextHeld === undefined && nextRun === undefined && limit === never && end <= sequence;
    if (this.#blocked?.isEnd !== isEnd) this.#blocked = blockedAt(now, isEnd, now);
    if (isEnd) return this.#waitAtEnd(now, holdings);
    const { since } = this.#blocked;
    // A keeper that this node cannot reach may stay in the catalog, and still has the confirmed items.
    const waitsForKeeper = this.#live?.isKept === true && this.#heldBytes < keeperWaitBytesMax;
    const keeperMs = waitsForKeeper && holdings.size > 0 ? this.#keeperReturnMs : 0;
    const answersBy = since + Math.max(this.#answerTimeoutMs, keeperMs);
    if (!this.#isFresh(holdings, since, now) && now < answersBy) return this.#list(now, answersBy);
    const to = Math.min(limit, nextHeld ?? (end > sequence ? end : never));
    const returnsBy = this.#keepersReturnBy(since, now, holdings, to !== never);
    if (now < returnsBy) return this.#list(now, returnsBy);
    // A keeper that has just started holds live items back while it looks for earlier ones, and reports none of them.
    const caughtUpBy = since + this.#catchUpMs;
    const skipsTo = to === never ? nextRun : undefined;
    if (now < caughtUpBy && holdings.isAnyBefore(this.producer, next, skipsTo))
      return this.#list(now, caughtUpBy);
    // The items are new: a history may receive them only now.
    const mayArrive = limit !== never && nextHeld === undefined && holdings.size > 0;
    const deadline = since + this.#gapTimeoutMs;
    if (mayArrive && now < deadline && holders.every(({ end }) => end < limit)) {
      return this.#list(now, deadline);
    }
    this.#blocked = undefined;
    const { hasAny, silentSeenAt } = holdings.answersOfKeepers(since, now);
    // A producer with `confirm` has a keeper, even if nobody has named one.
    const lacksKeeper = silentSeenAt !== undefined || (!hasAny && this.#live?.isKept === true);
    const haveAllAnswered = holdings.isFresh(since) && !lacksKeeper;
    const gap = { do: "gap", incarnation, from: sequence, haveAllAnswered } as const;
    if (to !== never) {
      this.#advance(to - sequence);
      return { ...gap, to, reason: haveAllAnswered ? "not-retained" : "unreachable" };
    }
    this.#left.set(incarnation, sequence);
    this.#next = { incarnation: nextRun ?? incarnation, sequence: 0 };
    this.#missing.removeBefore(never);
    return { ...gap, to: undefined, reason: "restart" };
  }

  /**
   * Returns the deadline for the known keepers that have not answered since a time. If no
   * particular item is known to be missing, one keeper's answer is enough, because the failure of
   * either of two keepers would otherwise stop every new reader. Any further items that the absent
   * keeper has are reported as late when it returns.
   */
  #keepersReturnBy(since: number, now: number, holdings: Holdings, lacksItems: boolean): number {
    const { hasAny, silentSeenAt } = holdings.answersOfKeepers(since, now);
    if (silentSeenAt === undefined || (hasAny && !lacksItems)) return now;
    return this.#heldBytes < keeperWaitBytesMax ? silentSeenAt + this.#keeperReturnMs : now;
  }

  /** All of history was read: subscribes, and asks from time to time whether there is more. */
  #waitAtEnd(now: number, holdings: Holdings): NextAction<Source> {
    const hasTime = now < this.#createdAt + this.#gapTimeoutMs;
    if (holdings.isFresh(this.#createdAt) || !hasTime) this.#wantsLive = true;
    return holdings.size === 0 ? idle(never) : this.#list(now, never);
  }

  /** Asks all histories what they contain, at increasing intervals. Idle until `until` at the latest. */
  #list(now: number, until: number): NextAction<Source> {
    const blocked = this.#blocked;
    if (blocked === undefined) return idle(never);
    if (now < blocked.listAt) return idle(Math.min(blocked.listAt, until));
    const policy = {
      firstMs: pollMs.first,
      longestMs: until === never ? pollMs.atEnd : pollMs.last,
    };
    blocked.listAt = now + backoffMs(policy, ++blocked.polls, "no-jitter");
    return { do: "list" };
  }

  /** Time that histories have to answer, ms. */
  get #answerTimeoutMs(): number {
    const patience = this.#patience;
    const isPatient = patience !== undefined && this.#heldBytes < patience.heldBytes;
    return isPatient ? patience.ms : this.#gapTimeoutMs;
  }

  /** True if all histories have answered since a time, or enough time has passed to find one. */
  #isFresh(holdings: Holdings, since: number, now: number): boolean {
    return holdings.size === 0
      ? now >= this.#createdAt + discoveryGraceMs
      : holdings.isFresh(since);
  }

  /** The run after a run, if there is one. The live run is always the last. */
  #nextRun(incarnation: string, holdings: Holdings): string | undefined {
    const live = this.#held[0]?.incarnation ?? this.#live?.incarnation;
    const runs = holdings.incarnations(this.producer);
    const next = runs.find((run) => run > incarnation && (live === undefined || run < live));
    return next ?? (live === incarnation ? undefined : live);
  }

  #advance(items: number): void {
    if (this.#next === undefined) return;
    const sequence = this.#next.sequence + items;
    this.#next = { incarnation: this.#next.incarnation, sequence };
    this.#blocked = undefined;
    this.#missing.removeBefore(sequence);
  }

  /** Finds the start. Returns an action if that requires one. */
  #findStart(now: number, holdings: Holdings): NextAction<Source> | undefined {
    const live = this.#firstLive;
    const start = this.#start;
    if (start.kind === "initial-state" && live !== undefined && this.#initialStateAttempts > 0) {
      if (this.#isInitialStateRequested) return idle(never);
      this.#isInitialStateRequested = true;
      return { do: "fetch-initial-state" };
    }
    if (start.kind === "latest" || start.kind === "initial-state") {
      if (live === undefined) return idle(never);
      this.#startAt(live);
      return undefined;
    }
    this.#blocked ??= blockedAt(this.#createdAt, false, now);
    if (holdings.size === 0) this.#wantsLive = true;
    const answersBy = this.#createdAt + this.#answerTimeoutMs;
    const isFresh = this.#isFresh(holdings, this.#createdAt, now);
    if (start.kind !== "at" && !isFresh && now < answersBy) {
      const foundBy = holdings.size === 0 ? this.#createdAt + discoveryGraceMs : answersBy;
      return this.#list(now, Math.min(foundBy, answersBy));
    }
    const returnsBy = this.#keepersReturnBy(this.#createdAt, now, holdings, false);
    if (start.kind !== "at" && now < returnsBy) return this.#list(now, returnsBy);
    const found =
      startInHistory(holdings, this.producer, start) ?? (live && startInLive(start, live));
    // A keeper that has no items from the producer yet may be about to store an earlier run than
    // the other keepers have.
    const caughtUpBy = this.#createdAt + this.#catchUpMs;
    if (
      start.kind !== "at" &&
      found &&
      now < caughtUpBy &&
      holdings.isAnyBefore(this.producer, found)
    ) {
      return this.#list(now, caughtUpBy);
    }
    this.#blocked = undefined;
    if (found === undefined) {
      this.#wantsLive = true;
      return idle(never);
    }
    this.#startAt(found);
    if (start.kind === "first") this.#firstRun = "";
    if (start.kind === "at" && start.earlier !== undefined) {
      this.#firstRun = start.earlier.firstRun;
      for (const { incarnation, sequence } of start.earlier.left)
        this.#left.set(incarnation, sequence);
    }
    return undefined;
  }

  #startAt(offset: Offset): void {
    this.#next = offset;
    this.#firstRun = offset.incarnation;
  }
}

/** Returns where a run ends, as far as the nodes that retain it know. */
function endOf(holders: readonly Holder[]): number {
  return Math.max(0, ...holders.map(({ end }) => end));
}

function idle(until: number): { readonly do: "idle"; readonly until: number } {
  return { do: "idle", until };
}

function blockedAt(since: number, isEnd: boolean, listAt: number): Blocked {
  return { isEnd, since, listAt, polls: 0 };
}
