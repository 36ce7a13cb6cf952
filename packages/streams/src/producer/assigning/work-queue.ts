import { invariant } from "@mosaik/primitives/internal";
import { type Linked, LinkedList } from "../../structures/linked-list.ts";
import { LaneQueue, type Queued } from "./lane-queue.ts";

/** How many members an item must have been lost with to become a suspect. One crash says nothing about its items. */
const suspectLosses = 2;

/** An encoded item: the bytes `from` up to `to` (exclusive) of `frames` are its frame. */
export interface FramedItem {
  readonly sequence: number;
  frames: Uint8Array;
  from: number;
  to: number;
}

/** An item that a consumer group has not finished. */
export interface GroupItem extends FramedItem, Linked<GroupItem> {
  readonly lane: Lane;
  /** The neighbours of the item in its lane. */
  previous: GroupItem | undefined;
  next: GroupItem | undefined;
  /** True while a member has the item. */
  isAssigned: boolean;
  /** True if its sender has taken it back. A member that has it may still finish it. */
  isWithdrawn: boolean;
  /** The `send()` that waits until the item is handled, if there is one. */
  send: { confirm(item: GroupItem): void } | undefined;
  /** How often a handler has thrown on it. */
  failures: number;
  /** How many members were lost while they had it. */
  losses: number;
  /** A member takes the item only while it holds fewer suspects than this. Only a suspect has this limit. */
  suspectsMax: number | undefined;
  /** True once a member was lost with it, and with no other item whose limit was already 1. */
  wasLostAlone: boolean;
  /** The members that could not read it. */
  unreadableFor: WeakSet<object> | undefined;
}

/** The unfinished items with one key, in order. An item without a key has its own lane. */
export interface Lane extends Queued<Lane> {
  readonly key: number | undefined;
  /**
   * An `unreadable` lane is ready, but only for some members. A `held` lane was taken back from a
   * member and has not been released yet. It stays held even if all of its items are dropped,
   * because a handler may still be working on its key.
   */
  state: "ready" | "unreadable" | "assigned" | "held" | "empty";
  first: GroupItem | undefined;
  last: GroupItem | undefined;
  /** The last item of the parcel that a member has. */
  lastAssigned: GroupItem | undefined;
  /** The member that has the parcel. */
  holder: object | undefined;
  /** The place of the lane and the limit of its first item, as they were when the lane was last offered. */
  turn: number;
  suspectsMax: number | undefined;
}

/** A lane in the state `unreadable`, in the queue of a member that has not tried it. */
interface UntriedLane extends Queued<UntriedLane> {
  readonly lane: Lane;
}

/** What decides which items a member may take. */
interface MemberState {
  /** The suspects that it holds. */
  readonly suspects: Set<GroupItem>;
  readonly untried: LaneQueue<UntriedLane>;
  /** The entries of `untried`. */
  readonly untriedByLane: Map<Lane, UntriedLane>;
}

/** How far the limits of the suspects apply. Each loss brings them back in full. */
type SuspectLimits =
  /** A member may exceed each limit by the number of suspects that were finished since the last loss. */
  | { readonly state: "in-force"; readonly finishedSuspects: number }
  /** A member may take any number of suspects. */
  | { readonly state: "lifted" };

/**
 * The unfinished items of a consumer group, and which of them may be worked on.
 *
 * A member gets a parcel: the first few items of one key. It finishes them in order, or gives back the rest. Until
 * then no more items of that key are assigned, not even to the same member. So whatever fails, nothing that is still
 * on its way can overtake the item that has to be repeated.
 *
 * An item that was lost with two members is a suspect, because it may crash or block whoever gets it. Suspects wait
 * behind the other keys, and each loss halves how many of them a member takes at once. So the guilty item is soon
 * alone. Members also crash for other reasons, so the suspicion ends with its evidence: each suspect that is finished
 * raises the limits by one, and an item that is finished although it was lost alone lifts them.
 */
export class WorkQueue {
  /** All items, in the order in which they were added. */
  readonly #items = new LinkedList<GroupItem>();
  readonly #ready = new LaneQueue<Lane>();
  readonly #lanes = new Map<number, Lane>();
  readonly #unreadable = new Set<Lane>();
  readonly #members = new Map<object, MemberState>();
  #limits: SuspectLimits = { state: "in-force", finishedSuspects: 0 };
  /** How often a lane has been offered. */
  #turns = 0;
  #waitingItems = 0;
  #waitingBytes = 0;
  #unfinished = 0;
  #finished = 0;

  /** The number of items that members have acknowledged so far. */
  get finished(): number {
    return this.#finished;
  }

  /** The number of items that wait or that members have, except for those that were withdrawn. */
  get unfinished(): number {
    return this.#unfinished;
  }

  /** The sequence of the first of those items, or infinity if there is none. */
  get position(): number {
    let item = this.oldest;
    while (item?.isWithdrawn) item = item.after;
    return item?.sequence ?? Number.POSITIVE_INFINITY;
  }

  /** The items that no member has, and the bytes of their frames. */
  get waiting(): { readonly items: number; readonly bytes: number } {
    return { items: this.#waitingItems, bytes: this.#waitingBytes };
  }

  /** The unfinished item that was added first. Its `after` leads to all others. */
  get oldest(): GroupItem | undefined {
    return this.#items.first;
  }

  /** Number of items that wait because a member could not read them. Later items of their keys are not counted. */
  get unreadable(): number {
    return this.#unreadable.size;
  }

  /** True if a member may take any number of suspects. */
  get areLimitsLifted(): boolean {
    return this.#limits.state === "lifted";
  }

  /** Lets the members take any number of suspects, until the next loss. */
  liftLimits(): void {
    this.#limits = { state: "lifted" };
  }

  addMember(member: object): void {
    const state: MemberState = {
      suspects: new Set(),
      untried: new LaneQueue(),
      untriedByLane: new Map(),
    };
    this.#members.set(member, state);
    for (const lane of this.#unreadable) addUntried(state, lane);
  }

  removeMember(member: object): void {
    this.#members.delete(member);
  }

  /** Adds an item. Its frames must not change afterwards. */
  push({ sequence, frames, from, to }: FramedItem, key: number | undefined): GroupItem {
    const known = key === undefined ? undefined : this.#lanes.get(key);
    const lane = known ?? newLane(key);
    const item: GroupItem = {
      sequence,
      frames,
      from,
      to,
      lane,
      previous: lane.last,
      next: undefined,
      isAssigned: false,
      isWithdrawn: false,
      send: undefined,
      failures: 0,
      losses: 0,
      suspectsMax: undefined,
      wasLostAlone: false,
      unreadableFor: undefined,
      before: undefined,
      after: undefined,
    };
    this.#items.append(item);
    this.#unfinished++;
    this.#countWaiting(item, 1);
    if (lane.last === undefined) lane.first = item;
    else lane.last.next = item;
    lane.last = item;
    if (known === undefined) {
      if (key !== undefined) this.#lanes.set(key, lane);
      this.#offer(lane, "last");
    } else detach(item);
    return item;
  }

  /**
   * Returns the first item of the next parcel for a member, or `undefined` if nothing is ready for
   * it. Lanes that the member could not read are passed over, and so are suspects for which it has no room.
   */
  peek(member: object): GroupItem | undefined {
    const state = this.#members.get(member);
    const suspects = this.#countSuspects(state);
    const ready = this.#ready.first(suspects);
    const untried = state?.untried.first(suspects)?.lane;
    if (untried === undefined || ready === undefined) return (untried ?? ready)?.first;
    // Few members may be able to read the untried lane, so it goes first, unless it begins with a suspect.
    return (isSuspect(untried) && ready.turn < untried.turn ? ready : untried).first;
  }

  /** True if the member may take this item, as far as the suspects that it holds are concerned. */
  admits(member: object, { suspectsMax }: GroupItem): boolean {
    return (
      suspectsMax === undefined || this.#countSuspects(this.#members.get(member)) < suspectsMax
    );
  }

  /** Returns how many of a member's suspects count against the limits. */
  #countSuspects(state: MemberState | undefined): number {
    if (this.#limits.state === "lifted") return 0;
    return Math.max(0, (state?.suspects.size ?? 0) - this.#limits.finishedSuspects);
  }

  /**
   * Marks an item as assigned. It must be the item that {@link peek} returned, or the item that
   * follows its parcel if the queue {@link admits} it.
   */
  assign(item: GroupItem, member: object): void {
    const { lane } = item;
    invariant(item === (lane.lastAssigned?.next ?? lane.first), "a key is assigned in order");
    this.#stopOffering(lane);
    lane.state = "assigned";
    lane.lastAssigned = item;
    lane.holder = member;
    item.isAssigned = true;
    if (isSuspect(item)) this.#members.get(member)?.suspects.add(item);
    this.#countWaiting(item, -1);
  }

  /** Removes an item that is done. Returns true if it was the last of its parcel. */
  finish(item: GroupItem): boolean {
    const { lane } = item;
    invariant(item.isAssigned && item === lane.first, "a key is finished in order");
    this.#unlink(item);
    this.#forgetSuspect(item);
    if (isSuspect(item)) this.#relaxLimits(item);
    this.#finished++;
    if (item !== lane.lastAssigned) return false;
    lane.lastAssigned = undefined;
    lane.holder = undefined;
    this.#offer(lane, "last");
    return true;
  }

  #relaxLimits(finished: GroupItem): void {
    if (this.#limits.state === "lifted") return;
    if (finished.wasLostAlone) this.liftLimits();
    else this.#limits = { state: "in-force", finishedSuspects: this.#limits.finishedSuspects + 1 };
  }

  /** Counts a loss for all items that a lost member holds. It must be called before they are taken back. */
  countLoss(items: readonly GroupItem[]): void {
    if (items.length === 0) return;
    this.#limits = { state: "in-force", finishedSuspects: 0 };
    // While the limits were raised or lifted, the member may have taken several items that were to be alone.
    const isAlone = items.filter(({ suspectsMax }) => suspectsMax === 1).length === 1;
    for (const item of items) {
      if (++item.losses < suspectLosses) continue;
      item.wasLostAlone ||= isAlone && item.suspectsMax === 1;
      item.suspectsMax = Math.ceil(Math.min(items.length, item.suspectsMax ?? items.length) / 2);
    }
  }

  /** Takes back the rest of a parcel, and returns the number of its items. The lane waits for {@link release}. */
  takeBack(lane: Lane): number {
    invariant(lane.state === "assigned", "only a parcel that a member has is taken back");
    let count = 0;
    for (let item = lane.first; item?.isAssigned; item = item.next) {
      item.isAssigned = false;
      this.#forgetSuspect(item);
      this.#countWaiting(item, 1);
      if (item.isWithdrawn) this.#removeWaiting(item);
      else detach(item);
      count++;
    }
    lane.lastAssigned = undefined;
    lane.holder = undefined;
    lane.state = "held";
    return count;
  }

  /** Makes a lane that was taken back available again, ahead of all other lanes or behind them. A suspect always goes behind. */
  release(lane: Lane, place: "first" | "last"): void {
    invariant(lane.state === "held", "only a lane that was taken back is released");
    this.#offer(lane, place);
  }

  /** Drops the oldest items that no member has, while `isTooMuch` says so. */
  drop(isTooMuch: () => boolean, onDropped: (item: GroupItem) => void): void {
    for (let item = this.#items.first; item !== undefined && isTooMuch(); ) {
      const { after } = item;
      if (!item.isAssigned) {
        this.#removeWaiting(item);
        onDropped(item);
      }
      item = after;
    }
  }

  /** Removes an unfinished item: now if it waits, and otherwise when its member finishes it or gives it back. */
  withdraw(item: GroupItem): void {
    item.isWithdrawn = true;
    this.#unfinished--;
    if (!item.isAssigned) this.#removeWaiting(item);
  }

  #forgetSuspect(item: GroupItem): void {
    const { holder } = item.lane;
    if (isSuspect(item) && holder !== undefined) this.#members.get(holder)?.suspects.delete(item);
  }

  #removeWaiting(item: GroupItem): void {
    const { lane } = item;
    this.#unlink(item);
    this.#countWaiting(item, -1);
    // Another first item may be for other members.
    const hasChanged = lane.first === undefined || lane.first.suspectsMax !== lane.suspectsMax;
    if (lane.state === "unreadable" || (lane.state === "ready" && hasChanged)) {
      this.#stopOffering(lane);
      this.#offer(lane, "first");
    }
  }

  #unlink(item: GroupItem): void {
    const { lane, previous, next } = item;
    if (previous === undefined) lane.first = next;
    else previous.next = next;
    if (next === undefined) lane.last = previous;
    else next.previous = previous;
    this.#items.remove(item);
    if (!item.isWithdrawn) this.#unfinished--;
  }

  #offer(lane: Lane, place: "first" | "last"): void {
    const { first } = lane;
    if (first === undefined) {
      lane.state = "empty";
      if (lane.key !== undefined) this.#lanes.delete(lane.key);
      return;
    }
    lane.turn = ++this.#turns;
    lane.suspectsMax = first.suspectsMax;
    if (first.unreadableFor === undefined) {
      lane.state = "ready";
      // At the front, an item that crashes its member would be part of all that a restarted member ever gets.
      if (place === "first" && !isSuspect(first)) lane.turn = -lane.turn;
      this.#ready.add(lane);
    } else {
      lane.state = "unreadable";
      this.#unreadable.add(lane);
      for (const [member, state] of this.#members) {
        if (!first.unreadableFor.has(member)) addUntried(state, lane);
      }
    }
  }

  #stopOffering(lane: Lane): void {
    if (lane.state === "ready") this.#ready.remove(lane);
    if (lane.state !== "unreadable") return;
    this.#unreadable.delete(lane);
    for (const state of this.#members.values()) removeUntried(state, lane);
  }

  #countWaiting({ from, to }: GroupItem, sign: 1 | -1): void {
    this.#waitingItems += sign;
    this.#waitingBytes += sign * (to - from);
  }
}

function newLane(key: number | undefined): Lane {
  return {
    key,
    state: "empty",
    first: undefined,
    last: undefined,
    lastAssigned: undefined,
    holder: undefined,
    turn: 0,
    suspectsMax: undefined,
    before: undefined,
    after: undefined,
  };
}

/** True for a suspect, and for a waiting lane that begins with a suspect. */
function isSuspect({ suspectsMax }: GroupItem | Lane): boolean {
  return suspectsMax !== undefined;
}

function addUntried({ untried, untriedByLane }: MemberState, lane: Lane): void {
  const { turn, suspectsMax } = lane;
  const entry = { lane, turn, suspectsMax, before: undefined, after: undefined };
  untriedByLane.set(lane, entry);
  untried.add(entry);
}

function removeUntried({ untried, untriedByLane }: MemberState, lane: Lane): void {
  const entry = untriedByLane.get(lane);
  if (entry === undefined) return;
  untriedByLane.delete(lane);
  untried.remove(entry);
}

/** Copies an item that may wait for long. Otherwise it would keep its whole pack in memory, which no limit counts. */
function detach(item: FramedItem): void {
  if (item.to - item.from === item.frames.byteLength) return;
  item.frames = new Uint8Array(item.frames.subarray(item.from, item.to));
  item.from = 0;
  item.to = item.frames.byteLength;
}
