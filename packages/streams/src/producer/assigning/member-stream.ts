import type { PeerInfo } from "@mosaik/discovery";
import type { Clock } from "@mosaik/primitives";
import type { CloseReason, LinkListener } from "@mosaik/transport";
import { frameHeaderBytes, itemCost } from "@mosaik/transport/internal";
import {
  assignedItemsMax,
  groupReviewMs,
  lossesBeforeOwnBatch,
  stuckMemberMs,
} from "../../config.ts";
import { joinBytes } from "../../structures/join-bytes.ts";
import type { ReturnedParcel, Settle, StreamLink, StreamMessage } from "../../wire.ts";
import { createPace, type Pace, type PaceLimits } from "../egress.ts";
import type { GroupStats } from "./group-stats.ts";
import type { MemberCircuits } from "./member-circuits.ts";
import type { FramedItem, GroupItem, WorkQueue } from "./work-queue.ts";

/** Adjacent frames are sent without copying if their average size is at least this many bytes. */
const uncopiedBytesMin = 8 * 1024;

/** Why a parcel was taken back. With `lost`, the member is gone, but its handler may still be running. */
export type ReturnReason = ReturnedParcel["reason"] | "lost";

/** The group that a {@link MemberStream} belongs to. */
export interface MemberOwner {
  readonly name: string;
  readonly queue: WorkQueue;
  readonly circuits: MemberCircuits<MemberStream>;
  readonly stats: Pick<GroupStats, "countDeadLetters" | "countNotBegun">;
  /** True if the member keeps failing, so that it gets only the parcels that its circuit breaker admits. */
  avoids(member: MemberStream): boolean;
  /** True if the member would get a parcel now, if it had room. */
  hasItemFor(member: MemberStream): boolean;
  /** Called with the first item of a parcel that was taken back from the member. */
  onReturned(item: GroupItem, member: MemberStream, reason: ReturnReason): void;
  /** Called with all items of a member that has crashed, frozen or been cut off, before they are taken back. */
  onLost(items: readonly GroupItem[]): void;
  /** Called when the member leaves, with the number of missed items in the gaps that it has not acknowledged. */
  onUnnoted(count: number): void;
  /** Called when the member can take more items, or has finished some. */
  onProgress(): void;
  /**
   * Called once, when the subscription has ended. `returned` is the number of items that the member
   * still had.
   */
  onEnd(member: MemberStream, returned: number): void;
}

/** A new member of a consumer group. */
export interface JoiningMember {
  readonly number: number;
  readonly link: StreamLink;
  readonly info: PeerInfo;
  /** How many handlers the member runs at a time. */
  readonly concurrency: number;
  /** The most items that one call of its handler gets. */
  readonly batchSize: number;
  readonly windowBytes: number;
  /** True if the producer waits while the member serves other producers. It does unless its lag policy drops items. */
  readonly isAwaited: boolean;
  /** True if the producer has a packed form that the member cannot read. */
  readonly lacksForm: boolean;
  /** Limits of the bytes per second. */
  readonly limits: PaceLimits;
  /**
   * Converts the frame of an item to the form that the member reads. Returns `undefined` if no
   * conversion is needed.
   */
  convert(item: FramedItem): Uint8Array | undefined;
}

/** An item that a member has. */
interface Assigned {
  readonly item: GroupItem;
  /** The flow-control cost of the item as it was sent. */
  readonly cost: number;
  /** Since when the member can be working on it, in milliseconds of the monotonic clock. */
  sinceMs: number;
  /** True while the member says that the item waits for a handler. */
  isQueued: boolean;
}

/**
 * The producer's end of the subscription of a consumer group's member. Both ends number the items of the
 * subscription from 0, and the member names them by these ids.
 *
 * Items are sent in parcels. A parcel is the next few items of one key, which the member finishes in order or gives
 * back. The member's credit is the number of items that it may hold, and it sets that limit in each of its reports.
 */
export class MemberStream implements LinkListener<StreamMessage> {
  /** Identifies the subscription within the run of its producer. */
  readonly number: number;
  info: PeerInfo;
  /** A consumer group has no filter, so it gets all items. */
  readonly selection = undefined;
  readonly isPassive = false;
  readonly lag = undefined;
  readonly backlogs: readonly never[] = [];
  /** The value of the group's counter when it last gave this member items. The higher, the more recently. */
  servedAt = 0;
  /** When the member last finished an item that this producer waits for, in milliseconds of the monotonic clock. */
  finishedAtMs = Number.NEGATIVE_INFINITY;
  readonly #member: JoiningMember;
  readonly #owner: MemberOwner;
  readonly #clock: Clock;
  readonly #since: number;
  readonly #egress: Pace | undefined;
  /** The items that the member has, by id. */
  readonly #assigned = new Map<number, Assigned>();
  /** The number of items in the gaps that were sent and not acknowledged. */
  #unnoted = 0;
  /** How many items the member may have, and how many in a parcel. Each of its reports sets both. */
  #limit: number;
  #parcelMax: number;
  /** True while the next item waits for a limit on the bytes per second. */
  #isPaced = false;
  /** True if the member was last told that items wait for more credit. */
  #isWaiting = false;
  /** True if it was sent items since the last call of {@link tellDemand}. */
  #hasJustSent = false;
  /** True once the member has said that none of its handlers runs or will start. */
  #hasStopped = false;
  /** The id of the first item that may not have left yet, because the link is full. */
  #unsentFrom = Number.POSITIVE_INFINITY;
  /** The highest sequence that the member was sent since it last finished an item. */
  #highestTried = -1;
  /**
   * When the member last made real progress. It is set while the link carries only repeated items or requests for
   * credit, which the link itself would count as progress.
   */
  #repeatsSince: number | undefined;
  /** True if the member was last sent only items that have failed before, and has finished none since. */
  #isRetrying = false;
  /** When the member last said that it is busy with other producers, while items of this producer were waiting. */
  #workedAtMs = Number.NEGATIVE_INFINITY;
  /** When the member last failed an item that had not failed before. */
  #firstFailureAtMs = Number.NEGATIVE_INFINITY;
  /** When the member last finished or failed an item, and since when it had been working on that item. */
  readonly #lastOutcome = { atMs: Number.NEGATIVE_INFINITY, sinceMs: 0 };
  #parcels = 0;
  #cost = 0;
  #sent = 0;
  #bytes = 0;

  constructor(member: JoiningMember, owner: MemberOwner, clock: Clock) {
    this.number = member.number;
    this.info = member.info;
    this.#member = member;
    this.#owner = owner;
    this.#clock = clock;
    this.#since = clock.monotonic();
    this.#limit = member.concurrency * member.batchSize;
    this.#parcelMax = member.batchSize;
    this.#egress = createPace(clock, member.limits, () => this.drained());
  }

  /** Name of the group. */
  get group(): string {
    return this.#owner.name;
  }

  get lacksForm(): boolean {
    return this.#member.lacksForm;
  }

  get rttMs(): number {
    return this.#member.link.rttMs;
  }

  /** The shortest of the last few round trips, which shows the member's distance rather than its load. */
  get minRttMs(): number {
    return this.#member.link.minRttMs;
  }

  /**
   * The time since its link made progress, or since it said that it serves other producers. Repetitions do not count,
   * or an item that always fails would keep the producer open.
   */
  get stalledMs(): number {
    const now = this.#clock.monotonic();
    const ownMs =
      this.#repeatsSince === undefined ? this.#member.link.stalledMs : now - this.#repeatsSince;
    return Math.min(ownMs, now - this.#workedAtMs);
  }

  /**
   * The time since a handler was running for an item that has never failed, or was keeping such an item waiting.
   * The member reports every other outcome at once, so it needs no message for this, which a handler that computes
   * would keep it from sending. Retries do not count, or an item that always fails would delay every shutdown.
   */
  get idleMs(): number {
    const held = Array.from(this.#assigned.values(), ({ item }) => item);
    const isRunning = held.some(
      (item) => item === item.lane.first && item.failures === 0 && !item.isWithdrawn,
    );
    const isFull = this.#isWaiting && this.#owner.queue.peek(this)?.failures === 0;
    if (isRunning || (isFull && this.#member.isAwaited)) return 0;
    return this.#clock.monotonic() - this.#firstFailureAtMs;
  }

  get uptimeMs(): number {
    return this.#clock.monotonic() - this.#since;
  }

  /** Statistics for diagnostics, in the same form as a `SendQueue` has them. */
  get queue(): {
    readonly items: number;
    readonly bytes: number;
    readonly dropped: number;
    readonly filtered: number;
    readonly waiting: { readonly items: number; readonly bytes: number };
  } {
    const waiting = { items: 0, bytes: 0 }; // items wait for the group, not for a member
    return { items: this.#sent, bytes: this.#bytes, dropped: 0, filtered: 0, waiting };
  }

  /** Number of items that the member has. */
  get unacknowledged(): number {
    return this.#assigned.size;
  }

  /** True if it was sent a gap that it has not acknowledged. */
  get hasUnnotedGap(): boolean {
    return this.#unnoted > 0;
  }

  /** True if the member can take a parcel now. */
  get hasRoom(): boolean {
    return this.#hasCredit && this.#canSend;
  }

  get #hasCredit(): boolean {
    return this.#assigned.size < this.#limit;
  }

  get #canSend(): boolean {
    const { link, windowBytes } = this.#member;
    return !this.#isPaced && !link.full && !link.closed && this.#cost < windowBytes;
  }

  /** Tells the member, whenever that changes, whether this producer has items that lack nothing but credit. */
  tellDemand(): void {
    const followsItems = this.#hasJustSent;
    this.#hasJustSent = false;
    const isWaiting = !this.#hasCredit && this.#canSend && this.#owner.hasItemFor(this);
    if (isWaiting === this.#isWaiting) return;
    this.#isWaiting = isWaiting;
    // The link would count this message as progress, which is only right while it is delivering items.
    if (!followsItems && this.stalledMs > 0)
      this.#repeatsSince = this.#clock.monotonic() - this.stalledMs;
    this.#member.link.send({ kind: "demand", isWaiting });
  }

  /**
   * Returns an item that the member has been working on for `stuckMemberMs`, if there is one. While the
   * member finishes or fails other items, the item must be that much older than those: handlers that take
   * turns at a slow next stage all take long, as do the items of a failed batch, and none of them is stuck.
   */
  findStuckItem(): GroupItem | undefined {
    const now = this.#clock.monotonic();
    const isMoving = now - this.#lastOutcome.atMs < stuckMemberMs;
    const ms = (isMoving ? this.#lastOutcome.sinceMs : now) - stuckMemberMs;
    for (const [id, { item, sinceMs, isQueued }] of this.#assigned) {
      if (id >= this.#unsentFrom) break;
      if (sinceMs <= ms && !isQueued && item === item.lane.first) return item;
    }
    return undefined;
  }

  /** Sends the member its share of items in one message, as far as it has room. Returns false if it sent none. */
  fill(share: number): boolean {
    const { queue, circuits } = this.#owner;
    if (queue.peek(this) === undefined) return false;
    const allowance = this.#egress?.allowance() ?? Number.POSITIVE_INFINITY;
    this.#isPaced = allowance <= 0;
    if (this.#isPaced) return false;
    const { windowBytes, batchSize, convert } = this.#member;
    const costMax = Math.min(this.#cost + allowance, windowBytes);
    const sinceMs = this.#clock.monotonic();
    const isAvoided = this.#owner.avoids(this);
    const parcels = new OutgoingParcels();
    const itemsMax = Math.min(share, assignedItemsMax);
    // A parcel may exceed the share to complete a batch, because no other member can get more items of its key meanwhile.
    const fits = (item: GroupItem | undefined, parcelLength: number): item is GroupItem =>
      item !== undefined &&
      queue.admits(this, item) &&
      (parcels.sequences.length < itemsMax || parcelLength % batchSize > 0) &&
      this.#hasCredit &&
      this.#cost < costMax;
    for (let first = queue.peek(this); fits(first, 0) && this.hasRoom; first = queue.peek(this)) {
      if (isAvoided && !circuits.admit(this, first, sinceMs)) {
        // Only the group's periodic review notices that the circuit admits a trial again, or that the healthy members
        // are stuck. A virtual clock must therefore not skip that review.
        this.#clock.preventSkips?.(groupReviewMs);
        break;
      }
      let length = 0;
      let item: GroupItem | undefined = first;
      for (; length < this.#parcelMax && fits(item, length); item = item.next) {
        const cost = itemCost(parcels.add(item, convert(item)) - frameHeaderBytes);
        queue.assign(item, this);
        this.#assigned.set(this.#sent++, { item, cost, sinceMs, isQueued: false });
        this.#cost += cost;
        length++;
      }
      parcels.lengths.push(length);
      parcels.failures.push(first.failures);
      parcels.losses.push(Math.min(first.losses, lossesBeforeOwnBatch));
      this.#parcels++;
    }
    if (parcels.sequences.length === 0) return false;
    this.#send(parcels);
    return true;
  }

  #send(parcels: OutgoingParcels): void {
    const { link } = this.#member;
    const { sequences, lengths, failures, losses } = parcels;
    this.#bytes += parcels.bytes - sequences.length * frameHeaderBytes;
    this.#egress?.spend(parcels.bytes);
    const highest = Math.max(this.#highestTried, ...sequences);
    // An item that has failed at another member is a repetition too.
    const isNew = highest > this.#highestTried && failures.includes(0);
    this.#repeatsSince = isNew ? undefined : this.#clock.monotonic() - this.stalledMs;
    this.#isRetrying = !failures.includes(0);
    this.#highestTried = highest;
    this.#hasJustSent = true;
    link.send({
      kind: "assign",
      sequences,
      ...(lengths.length < sequences.length && { lengths }),
      ...(failures.some((count) => count > 0) && { failures }),
      ...(losses.some((count) => count > 0) && { losses }),
    });
    for (const frames of parcels.parts()) link.sendData(frames);
    if (link.full) this.#unsentFrom = this.#sent - sequences.length;
  }

  /** Tells the member that the group will not get some items. */
  sendMissed(count: number): void {
    this.#unnoted += count;
    this.#member.link.send({ kind: "missed", count });
  }

  /** Asks the member to end the subscription: everything is done. */
  finish(): void {
    this.#member.link.send({ kind: "end" });
  }

  /** Ends the subscription now. */
  close(reason: "done" | "going-away" | "not-allowed" | "too-slow"): void {
    this.#member.link.close(reason);
  }

  message(message: StreamMessage): void {
    if (message.kind === "credit" && message.bytes === 0) return this.#noteProgress();
    const isValid =
      message.kind === "noted"
        ? this.#note(message.count)
        : message.kind === "settle" && this.#settle(message);
    const { link, batchSize } = this.#member;
    if (!isValid) return link.close("protocol-violation");
    // A broken member would otherwise fail on each item of its batches in turn, while a healthy member is idle.
    if (batchSize > 1 && this.#parcels > 1 && this.#owner.avoids(this))
      link.send({ kind: "recall" });
    this.#owner.onProgress();
  }

  drained(): void {
    // The time that items have spent on a slow link does not count as the handler's working time.
    const now = this.#clock.monotonic();
    for (let id = this.#unsentFrom; id < this.#sent; id++) this.#restartClock(id, now);
    if (!this.#member.link.full) this.#unsentFrom = Number.POSITIVE_INFINITY;
    this.#isPaced = false;
    this.#owner.onProgress();
  }

  closed({ by }: CloseReason): void {
    this.#egress?.close();
    const returned = this.#assigned.size;
    // A member that has stopped still has the parcels that were on their way to it.
    const reason = this.#hasStopped ? "not-begun" : "lost";
    // If either end has closed the link on purpose, no item is to blame.
    if (reason === "lost" && by === "transport")
      this.#owner.onLost(Array.from(this.#assigned.values(), ({ item }) => item));
    // The latest parcel first, because each is put in front of the queue.
    for (const [id, { item }] of [...this.#assigned].reverse()) {
      if (item === item.lane.first) this.#takeBack(id, reason);
    }
    // These gaps may have been lost with the connection, so the next member is told.
    if (this.#unnoted > 0) this.#owner.onUnnoted(this.#unnoted);
    this.#owner.onEnd(this, returned);
  }

  /**
   * Counts the member's work for other producers as progress, if this producer has items that wait for the member.
   * Items that have failed before do not count, or an item that always fails would keep the producer open.
   */
  #noteProgress(): void {
    const hasItems = this.#isWaiting || this.#assigned.size > 0;
    if (!hasItems || !this.#member.isAwaited || this.#isRetrying) return;
    this.#workedAtMs = this.#clock.monotonic();
    this.finishedAtMs = this.#workedAtMs;
  }

  /** Counts a gap as acknowledged. Returns false if the member acknowledges more than it was sent. */
  #note(count: number): boolean {
    if (count > this.#unnoted) return false;
    this.#unnoted -= count;
    return true;
  }

  /** Applies what the member reports. Returns false if it names an item that it cannot be working on. */
  #settle(report: Settle): boolean {
    const { done = [], returned = [], waiting = [], begun = [], hasStopped = false } = report;
    const now = this.#clock.monotonic();
    for (let at = 0; at < done.length; at += 2) {
      const first = done[at] ?? 0;
      const end = first + (done[at + 1] ?? 0);
      for (let id = first; id < end; id++) if (!this.#finish(id, now)) return false;
    }
    if (report.deadLetters !== undefined) this.#owner.stats.countDeadLetters(report.deadLetters);
    let firstFailures = 0;
    for (const { id, reason } of returned.toReversed()) {
      const failed = reason === "failed" ? this.#firstOfParcel(id) : undefined;
      if (failed !== undefined) this.#recordOutcome(failed, now);
      if (failed?.item.failures === 0) firstFailures++;
      if (!this.#takeBack(id, reason)) return false;
    }
    if (firstFailures > 0) this.#firstFailureAtMs = now;
    // A report does not say in which order its items ended, so failures beside a success are not consecutive.
    if (done.length > 0) this.#owner.circuits.succeed(this);
    else if (returned.length > 0) this.#owner.circuits.giveBack(this, firstFailures, now);
    // The time that an item waits for a free handler does not count as the handler's working time.
    for (const id of waiting) this.#setQueued(id, true);
    for (const id of begun) {
      this.#setQueued(id, false);
      this.#restartClock(id, now);
    }
    this.#limit = report.limit;
    this.#parcelMax = report.parcelMax;
    this.#hasStopped ||= hasStopped;
    return true;
  }

  #finish(id: number, now: number): boolean {
    const assigned = this.#firstOfParcel(id);
    if (assigned === undefined) return false;
    const { item } = assigned;
    this.#recordOutcome(assigned, now);
    this.finishedAtMs = now;
    this.#forget(id);
    this.#highestTried = -1;
    this.#isRetrying = false;
    item.send?.confirm(item);
    if (this.#owner.queue.finish(item)) this.#parcels--;
    else this.#restartClock(id + 1, now);
    return true;
  }

  #setQueued(id: number, isQueued: boolean): void {
    const assigned = this.#assigned.get(id);
    if (assigned !== undefined) assigned.isQueued = isQueued;
  }

  /** Records that the member cannot have worked on an item until now. */
  #restartClock(id: number, now: number): void {
    const assigned = this.#assigned.get(id);
    if (assigned !== undefined) assigned.sinceMs = now;
  }

  #recordOutcome({ sinceMs }: Assigned, now: number): void {
    // Finishing an item restarts the clock of the next item in its parcel. If both end in the same report, the next
    // item seems to have taken no time, so only the first shows how long their batch has taken.
    if (sinceMs === now) return;
    this.#lastOutcome.atMs = now;
    this.#lastOutcome.sinceMs = sinceMs;
  }

  #takeBack(id: number, reason: ReturnReason): boolean {
    const item = this.#firstOfParcel(id)?.item;
    if (item === undefined) return false;
    const count = this.#owner.queue.takeBack(item.lane);
    for (let each = id; each < id + count; each++) this.#forget(each);
    this.#parcels--;
    if (reason === "not-begun") this.#owner.stats.countNotBegun(count);
    this.#owner.onReturned(item, this, reason);
    return true;
  }

  #firstOfParcel(id: number): Assigned | undefined {
    const assigned = this.#assigned.get(id);
    return assigned?.item === assigned?.item.lane.first ? assigned : undefined;
  }

  #forget(id: number): void {
    this.#cost -= this.#assigned.get(id)?.cost ?? 0;
    this.#assigned.delete(id);
  }
}

/** The content of one `assign` message, and the frames that follow it. */
class OutgoingParcels {
  readonly sequences: number[] = [];
  readonly lengths: number[] = [];
  readonly failures: number[] = [];
  readonly losses: number[] = [];
  /** Adjacent frames are one range, so that they are copied at once. */
  readonly #ranges: { readonly frames: Uint8Array; readonly from: number; to: number }[] = [];
  /** Size of all frames. */
  bytes = 0;

  /** Adds an item, or its converted frame in its place. Returns the size of the frame. */
  add(item: FramedItem, converted: Uint8Array | undefined): number {
    const { frames, from, to } =
      converted === undefined ? item : { frames: converted, from: 0, to: converted.byteLength };
    const last = this.#ranges.at(-1);
    if (last?.frames === frames && last.to === from) last.to = to;
    else this.#ranges.push({ frames, from, to });
    this.sequences.push(item.sequence);
    this.bytes += to - from;
    return to - from;
  }

  /** The frames in order. Small ranges are copied into one, which costs less than a write for each. */
  parts(): Uint8Array[] {
    // `subarray` is slow for the small array of a single item, which V8 must first move out of its heap.
    const parts = this.#ranges.map(({ frames, from, to }) =>
      to - from === frames.byteLength ? frames : frames.subarray(from, to),
    );
    return this.bytes >= parts.length * uncopiedBytesMin ? parts : [joinBytes(parts)];
  }
}
