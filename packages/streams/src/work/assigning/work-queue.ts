import { invariant } from "@mosaik/primitives/internal";
import { type Linked, LinkedList } from "../linked-list.ts";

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
  /** The members that could not read it. */
  unreadableFor: WeakSet<object> | undefined;
}

/** The unfinished items with one key, in order. An item without a key has its own lane. */
export interface Lane extends Linked<Lane> {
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
}

/**
 * The unfinished items of a consumer group, and which of them may be worked on.
 *
 * A member gets a parcel: the first few items of one key. It finishes them in order, or gives back the rest. Until
 * then no more items of that key are assigned, not even to the same member. So whatever fails, nothing that is still
 * on its way can overtake the item that has to be repeated.
 */
export class WorkQueue {
  /** All items, in the order in which they were added. */
  readonly #items = new LinkedList<GroupItem>();
  readonly #ready = new LinkedList<Lane>();
  readonly #lanes = new Map<number, Lane>();
  readonly #unreadable = new Set<Lane>();
  /** For each member, the lanes in the state `unreadable` that it has not tried. */
  readonly #untried = new Map<object, Set<Lane>>();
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

  addMember(member: object): void {
    this.#untried.set(member, new Set(this.#unreadable));
  }

  removeMember(member: object): void {
    this.#untried.delete(member);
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
   * it.
   */
  peek(member: object): GroupItem | undefined {
    if (this.#unreadable.size === 0) return this.#ready.first?.first;
    const [untried] = this.#untried.get(member) ?? [];
    return (untried ?? this.#ready.first)?.first;
  }

  /**
   * Marks an item as assigned. It must be the item that {@link peek} returned, or the item that
   * follows its parcel.
   */
  assign(item: GroupItem): void {
    const { lane } = item;
    invariant(item === (lane.lastAssigned?.next ?? lane.first), "a key is assigned in order");
    this.#stopOffering(lane);
    lane.state = "assigned";
    lane.lastAssigned = item;
    item.isAssigned = true;
    this.#countWaiting(item, -1);
  }

  /** Removes an item that is done. Returns true if it was the last of its parcel. */
  finish(item: GroupItem): boolean {
    const { lane } = item;
    invariant(item.isAssigned && item === lane.first, "a key is finished in order");
    this.#unlink(item);
    this.#finished++;
    if (item !== lane.lastAssigned) return false;
    lane.lastAssigned = undefined;
    this.#offer(lane, "last");
    return true;
  }

  /** Takes back the rest of a parcel, and returns the number of its items. The lane waits for {@link release}. */
  takeBack(lane: Lane): number {
    invariant(lane.state === "assigned", "only a parcel that a member has is taken back");
    let count = 0;
    for (let item = lane.first; item?.isAssigned; item = item.next) {
      item.isAssigned = false;
      this.#countWaiting(item, 1);
      if (item.isWithdrawn) this.#removeWaiting(item);
      else detach(item);
      count++;
    }
    lane.lastAssigned = undefined;
    lane.state = "held";
    return count;
  }

  /** Makes a lane that was taken back available again, ahead of all other lanes or behind them. */
  release(lane: Lane, place: "first" | "last"): void {
    invariant(lane.state === "held", "only a lane that was taken back is released");
    this.#offer(lane, place);
  }

  /** Drops the oldest items that no member has, while `isTooMuch` says so. */
  drop(isTooMuch: () => boolean): void {
    for (let item = this.#items.first; item !== undefined && isTooMuch(); ) {
      const { after } = item;
      if (!item.isAssigned) this.#removeWaiting(item);
      item = after;
    }
  }

  /** Removes an unfinished item: now if it waits, and otherwise when its member finishes it or gives it back. */
  withdraw(item: GroupItem): void {
    item.isWithdrawn = true;
    this.#unfinished--;
    if (!item.isAssigned) this.#removeWaiting(item);
  }

  #removeWaiting(item: GroupItem): void {
    const { lane } = item;
    this.#unlink(item);
    this.#countWaiting(item, -1);
    if (lane.state === "unreadable" || (lane.state === "ready" && lane.first === undefined)) {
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
    } else if (first.unreadableFor === undefined) {
      lane.state = "ready";
      if (place === "first") this.#ready.prepend(lane);
      else this.#ready.append(lane);
    } else {
      lane.state = "unreadable";
      this.#unreadable.add(lane);
      for (const [member, lanes] of this.#untried) {
        if (!first.unreadableFor.has(member)) lanes.add(lane);
      }
    }
  }

  #stopOffering(lane: Lane): void {
    if (lane.state === "ready") this.#ready.remove(lane);
    if (lane.state !== "unreadable") return;
    this.#unreadable.delete(lane);
    for (const lanes of this.#untried.values()) lanes.delete(lane);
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
    before: undefined,
    after: undefined,
  };
}

/** Copies an item that may wait for long. Otherwise it would keep its whole batch in memory, which no limit counts. */
function detach(item: FramedItem): void {
  if (item.to - item.from === item.frames.byteLength) return;
  item.frames = new Uint8Array(item.frames.subarray(item.from, item.to));
  item.from = 0;
  item.to = item.frames.byteLength;
}
