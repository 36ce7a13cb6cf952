import type { Timer } from "@mosaik/primitives";
import { OncePerTurn } from "@mosaik/primitives/internal";
import type { ProblemReporter, ServiceContext } from "@mosaik/transport";
import { frameHeaderBytes, frameLength } from "@mosaik/transport/internal";
import {
  failuresBeforeProblem,
  fatalItemPauseMs,
  groupReviewMs,
  lostKeysHoldMs,
  nearMemberMs,
  noWorkerMs,
  redeliveryPauseMs,
  stuckMemberMs,
} from "../../config.ts";
import { ItemFailing, ItemsUnreadable, MemberStuck, NoWorker } from "../../problems.ts";
import { GroupStats } from "./group-stats.ts";
import type { HandledSend } from "./handled-send.ts";
import { MemberCircuits } from "./member-circuits.ts";
import {
  type JoiningMember,
  type MemberOwner,
  MemberStream,
  type ReturnReason,
} from "./member-stream.ts";
import { NoWorkerWatch } from "./no-worker-watch.ts";
import { type GroupItem, type Lane, WorkQueue } from "./work-queue.ts";

/** Consecutive items of a producer. */
export interface GroupPack {
  /** Sequence of the first item. */
  readonly sequence: number;
  /** The items, framed and back to back. They must not change afterwards. */
  readonly frames: Uint8Array;
  /** The hash of each item's key, if the stream is partitioned. */
  readonly keys: readonly number[] | undefined;
}

/** Options of a {@link LiveGroup}. */
export interface LiveGroupInit {
  readonly context: ServiceContext;
  /** Name of the stream. */
  readonly stream: string;
  readonly name: string;
  /** True if the producer names the group in `requiredGroups`. */
  readonly isRequired: boolean;
  /** Called when items may have been finished, or may have left the queue. */
  onProgress(): void;
  /** Called when a member has left. `returned` is the number of items that go to other members. */
  onLeave(member: MemberStream, returned: number): void;
}

/**
 * How far a group's producer has got with closing. A required group is `draining` meanwhile, and the producer waits
 * long for it. Any other group is `hurrying`: it ignores circuits and the holds on the keys of lost members, because
 * the producer would have closed before they end. Losing the items would be worse than an overlap with a handler
 * that ignores its abort.
 */
type GroupState = "open" | "draining" | "hurrying" | "closed";

/**
 * A consumer group at a producer. It keeps assigning each item until a member has finished it.
 *
 * Invariants:
 * 1. An item leaves the queue only when a member acknowledges it, when its sender withdraws it, or
 *    as part of a gap. A gap is reported until a member has acknowledged it.
 * 2. At most one member has items with the same key.
 * 3. After a member was lost, no member gets items of the keys that it had for `lostKeysHoldMs`,
 *    unless the producer is closing and the group is not required.
 */
export class LiveGroup implements MemberOwner {
  readonly name: string;
  readonly isRequired: boolean;
  readonly members = new Set<MemberStream>();
  readonly queue = new WorkQueue();
  readonly circuits: MemberCircuits<MemberStream> = new MemberCircuits();
  readonly stats: GroupStats;
  /** True once the group assigns no more items. */
  isStopped = false;
  readonly #init: LiveGroupInit;
  /** The timers that end the pause of failed items. */
  readonly #retryPauses = new Map<Lane, Timer>();
  /** The timers that end the pause of items that seem fatal. Such a pause follows a hold. */
  readonly #fatalPauses = new Map<Lane, Timer>();
  /** The timers that end the holds on the keys of lost members. */
  readonly #holds = new Map<Lane, Timer>();
  #state: GroupState = "open";
  /** The number of lost items that have not been reported to a member. */
  #missed = 0;
  readonly #problems: ProblemReporter;
  /** One signal may withdraw several items of a key, and the later ones must not be assigned in between. */
  readonly #afterWithdrawals: OncePerTurn;
  #review: Timer | undefined;
  readonly #noWorker: NoWorkerWatch;
  #serves = 0;
  #isSharing = false;

  constructor(init: LiveGroupInit) {
    this.name = init.name;
    this.isRequired = init.isRequired;
    this.#init = init;
    this.stats = new GroupStats(init.context, init.stream, init.name);
    this.#afterWithdrawals = new OncePerTurn(init.context.clock, () => {
      if (this.#state !== "closed") this.onProgress();
    });
    this.#noWorker = new NoWorkerWatch(init.context.clock, () => {
      // If the items were withdrawn, the next review sees whether more have come.
      if (this.queue.oldest !== undefined) this.#reportProblems();
    });
    this.#problems = init.context.diagnostics.problems(init.context.log.child(init.stream));
  }

  /** The number of items that members hold and have not acknowledged. */
  get unacknowledged(): number {
    let sum = 0;
    for (const member of this.members) sum += member.unacknowledged;
    return sum;
  }

  /** True if items were lost and no member has acknowledged that yet. */
  get hasUnreportedGap(): boolean {
    return this.#missed > 0 || [...this.members].some((member) => member.hasUnnotedGap);
  }

  /** True if a member could take a new item now, other than as a trial. */
  get hasRoom(): boolean {
    return [...this.members].some((member) => member.hasRoom && !this.avoids(member));
  }

  avoids(member: MemberStream): boolean {
    return this.#state !== "hurrying" && this.circuits.isAvoided(member);
  }

  hasItemFor(member: MemberStream): boolean {
    const item = this.isStopped ? undefined : this.queue.peek(member);
    if (item === undefined) return false;
    const now = this.#init.context.clock.monotonic();
    return !this.avoids(member) || this.circuits.wouldAdmit(member, item, now);
  }

  /** Adds items. {@link share} sends them. `sends` has the calls that wait for them, by sequence. */
  push({ sequence, frames, keys }: GroupPack, sends?: ReadonlyMap<number, HandledSend>): void {
    for (let [index, from] = [0, 0]; from < frames.byteLength; index++) {
      const to = from + frameHeaderBytes + frameLength(frames, from);
      const key = keys === undefined ? undefined : (keys[index] ?? 0);
      const send = sends?.get(sequence + index);
      if (!send?.isRejected) {
        const item = this.queue.push({ sequence: sequence + index, frames, from, to }, key);
        if (send !== undefined) this.#attach(item, send);
      }
      from = to;
    }
  }

  #attach(item: GroupItem, send: HandledSend): void {
    item.send = send;
    send.expect(item, () => this.#withdraw(item));
  }

  #withdraw(item: GroupItem): void {
    const { lane } = item;
    const isFirst = item === lane.first;
    this.queue.withdraw(item);
    if (isFirst) this.#endPause(lane);
    this.#afterWithdrawals.schedule();
  }

  /** Ends a lane's pause, if it has one. A pause is for an item, so it also ends when that item leaves the queue. */
  #endPause(lane: Lane): void {
    const pauses = this.#fatalPauses.has(lane) ? this.#fatalPauses : this.#retryPauses;
    const timer = pauses.get(lane);
    if (timer === undefined) return;
    timer.cancel();
    pauses.delete(lane);
    this.queue.release(lane, "last");
  }

  /** Records items that the group will not get. */
  lose(count: number): void {
    this.#missed += count;
  }

  /** Drops the oldest waiting items until at most that many are left. Returns how many it dropped. */
  trim({ maxItems, maxBytes }: { readonly maxItems: number; readonly maxBytes: number }): number {
    const before = this.queue.waiting.items;
    const isTooMuch = (): boolean => {
      const { items, bytes } = this.queue.waiting;
      return items > maxItems || (items > 1 && bytes > maxBytes);
    };
    this.queue.drop(isTooMuch, ({ lane }) => this.#endPause(lane));
    const dropped = before - this.queue.waiting.items;
    this.lose(dropped);
    return dropped;
  }

  /** Adds a member. {@link share} sends it the first items. */
  join(joining: JoiningMember): MemberStream {
    const member = new MemberStream(joining, this, this.#init.context.clock);
    // Producers that send at the same moment would otherwise all choose the same member, time after time.
    member.servedAt = -this.#init.context.random.next();
    this.members.add(member);
    this.queue.addMember(member);
    this.circuits.add(member);
    this.#noWorker.stop();
    this.#problems.clear(NoWorker);
    return member;
  }

  /** Reports gaps, sends waiting items to the members with room, and asks the others for credit. */
  share(): void {
    if (this.members.size === 0 && this.queue.oldest !== undefined && this.#state !== "closed") {
      this.#noWorker.record();
      this.#reviewLater();
    }
    if (this.#isSharing || this.members.size === 0) return; // a member may leave while it is sent items
    this.#isSharing = true;
    if (this.#missed > 0) this.#reportGaps();
    const candidates = new Set(this.isStopped ? [] : this.members);
    const shareMax = Math.ceil(this.queue.waiting.items / Math.max(1, candidates.size));
    while (true) {
      const member = nextMember(candidates, this.queue);
      if (member === undefined) break;
      // If even the least busy member still has items, no member is idle, and larger assignments
      // save writes.
      if (member.fill(Math.max(1, shareMax, member.unacknowledged))) {
        member.servedAt = ++this.#serves;
      } else candidates.delete(member);
    }
    for (const member of this.members) member.tellDemand();
    this.#isSharing = false;
    if (this.queue.oldest !== undefined) this.#reviewLater();
  }

  /** Must be called when the producer begins to close. It has little time left, so the limits on suspects end. */
  finish(): void {
    this.#state = this.isRequired ? "draining" : "hurrying";
    if (this.#state === "hurrying") for (const lane of this.#holds.keys()) this.#endHold(lane);
    this.queue.liftLimits();
    this.#reviewFatalPauses();
    this.share();
  }

  /** Stops all timers. The members must be closed separately. */
  close(): void {
    this.#state = "closed";
    this.isStopped = true;
    this.#review?.cancel();
    this.#noWorker.stop();
    for (const timers of [this.#retryPauses, this.#fatalPauses, this.#holds])
      for (const timer of timers.values()) timer.cancel();
    this.#problems[Symbol.dispose]();
    this.stats[Symbol.dispose]();
  }

  onProgress(): void {
    this.#reviewFatalPauses();
    this.share();
    this.#init.onProgress();
  }

  onLost(items: readonly GroupItem[]): void {
    this.queue.countLoss(items);
  }

  onReturned(item: GroupItem, member: MemberStream, reason: ReturnReason): void {
    if (reason === "unreadable") {
      item.unreadableFor ??= new WeakSet();
      item.unreadableFor.add(member);
    }
    const { lane } = item;
    if (reason === "failed" && !item.isWithdrawn) {
      item.failures++;
      // At the front, a few items that fail slowly could keep all handlers busy forever.
      this.#pause(lane, redeliveryPauseMs, this.#retryPauses);
    } else if (reason === "lost" && this.#needsHold(item)) {
      this.#after(lostKeysHoldMs, this.#holds, lane, () => this.#endHold(lane));
    } else this.queue.release(lane, "first");
  }

  /** True if the lane of an item that was lost with its member must wait for `lostKeysHoldMs`. */
  #needsHold(item: GroupItem): boolean {
    // Even a closing producer must not let one item crash all members in a row.
    if (seemsFatal(item)) return true;
    // A crash looks the same as a lost connection, behind which the handler goes on. The member
    // may even begin any of its parcels until it notices.
    return item.lane.key !== undefined && this.#state !== "hurrying";
  }

  #endHold(lane: Lane): void {
    this.#holds.get(lane)?.cancel();
    this.#holds.delete(lane);
    if (!beginsWithFatalItem(lane)) return this.queue.release(lane, "first");
    // The innocent items of other producers are paused by the same crash, and must not meet it again.
    const pauseMs = this.#init.context.random.next() * (fatalItemPauseMs - lostKeysHoldMs);
    this.#pause(lane, Math.ceil(pauseMs), this.#fatalPauses);
  }

  #pause(lane: Lane, ms: number, pauses: Map<Lane, Timer>): void {
    this.#after(ms, pauses, lane, () => this.queue.release(lane, "last"));
  }

  #reviewFatalPauses(): void {
    if (this.#fatalPauses.size === 0 || !this.#mayEndFatalPauses()) return;
    for (const lane of this.#fatalPauses.keys()) this.#endPause(lane);
  }

  #mayEndFatalPauses(): boolean {
    switch (this.#state) {
      case "open":
        // An item that was lost alone has been finished, so the members have crashed for another reason.
        return this.queue.areLimitsLifted;
      case "draining":
      case "hurrying":
        // Any earlier, a fatal item would take the healthy backlog with it.
        return this.#hasOnlyPausedItems();
      case "closed":
        return false;
    }
  }

  /** True if all items seem fatal and wait for that reason, or are behind such an item of their key. */
  #hasOnlyPausedItems(): boolean {
    if (this.unacknowledged > 0) return false; // saves the search while the backlog moves
    for (let item = this.queue.oldest; item !== undefined; item = item.after)
      if (item.lane.state !== "held" || !beginsWithFatalItem(item.lane)) return false;
    return true;
  }

  #after(ms: number, timers: Map<Lane, Timer>, lane: Lane, then: () => void): void {
    if (this.#state === "closed") return;
    const timer = this.#init.context.clock.after(ms, () => {
      timers.delete(lane);
      then();
      this.onProgress();
    });
    timers.set(lane, timer);
  }

  onUnnoted(count: number): void {
    // A group that is closed disconnects its members one by one, and would tell each of them of the same gap.
    if (this.#state !== "closed") this.lose(count);
  }

  onEnd(member: MemberStream, returned: number): void {
    this.members.delete(member);
    this.queue.removeMember(member);
    this.circuits.remove(member);
    this.#init.onLeave(member, returned);
    this.onProgress();
  }

  #reportGaps(): void {
    const members = [...this.members];
    const member = members.find(({ hasRoom }) => hasRoom) ?? members[0];
    const count = this.#missed;
    this.#missed = 0;
    member?.sendMissed(count);
  }

  #reviewLater(): void {
    if (this.#state === "closed") return;
    this.#review ??= this.#init.context.clock.after(groupReviewMs, () => {
      this.#review = undefined;
      this.stats.waiting.set(this.queue.waiting.items);
      this.#noWorker.review();
      this.#problems.replace(() => this.#reportProblems());
      // A trial may be due, or the last healthy member may be stuck, and no message announces either.
      this.onProgress();
      if (this.queue.oldest !== undefined || this.#noWorker.isRunning) this.#reviewLater();
    });
  }

  /** Reports what holds up the group, and tells the circuits which members are stuck. */
  #reportProblems(): void {
    const facts = { stream: this.#init.stream, group: this.name };
    if (this.#noWorker.isOverdue) {
      const text = `items of a consumer group have had no worker for ${noWorkerMs / 1_000} seconds, and wait in the memory of the producer`;
      this.#problems.set(NoWorker, facts, text, { items: this.queue.waiting.items });
    }
    const stuck = new Set<MemberStream>();
    for (const member of this.members) {
      const item = member.findStuckItem();
      if (item === undefined) continue;
      stuck.add(member);
      const text = `a member of a consumer group has been working on one item or batch for ${stuckMemberMs / 1_000} seconds, and later items of the same key wait for it: ${MemberStuck.remedy}`;
      const { sequence } = item;
      this.#problems.set(MemberStuck, { ...facts, member: member.info.peer }, text, { sequence });
    }
    this.circuits.stuck = stuck;
    // Only the oldest item is reported, because an outage makes all of them fail.
    let failing = this.queue.oldest;
    while (failing !== undefined && failing.failures + failing.losses < failuresBeforeProblem)
      failing = failing.after;
    if (failing !== undefined) {
      const text = `the handlers of a consumer group keep throwing on an item, or their processes crash or block while they have it, and later items of the same key wait for it: ${ItemFailing.remedy}`;
      const { sequence, failures, losses } = failing;
      this.#problems.set(ItemFailing, { ...facts, sequence }, text, { failures, losses });
    }
    if (this.queue.unreadable > 0) {
      const text =
        "items of a consumer group wait for a member that can read them, and so do later items of their keys: start a member with the producer's definition of the stream";
      this.#problems.set(ItemsUnreadable, facts, text, { items: this.queue.unreadable });
    }
  }
}

/** True if members keep getting lost with the item, even though it has been set apart from the other suspects. */
function seemsFatal({ losses, wasLostAlone, isWithdrawn }: GroupItem): boolean {
  return losses >= failuresBeforeProblem && wasLostAlone && !isWithdrawn;
}

function beginsWithFatalItem({ first }: Lane): boolean {
  return first !== undefined && seemsFatal(first);
}

/**
 * Returns the member that has room and the fewest items. On a tie, the nearest members take turns.
 * Distance does not count for an item that has failed, or it might never get past a broken neighbour.
 */
function nextMember(
  members: ReadonlySet<MemberStream>,
  queue: WorkQueue,
): MemberStream | undefined {
  let fewest = Number.POSITIVE_INFINITY;
  let nearestMs = Number.POSITIVE_INFINITY;
  for (const member of members) {
    if (member.unacknowledged > fewest || !member.hasRoom) continue;
    const { unacknowledged, minRttMs } = member;
    nearestMs = unacknowledged < fewest ? minRttMs : Math.min(nearestMs, minRttMs);
    fewest = unacknowledged;
  }
  let best: MemberStream | undefined;
  for (const member of members) {
    if (member.unacknowledged > fewest || !member.hasRoom) continue;
    if (member.minRttMs > nearestMs + nearMemberMs && queue.peek(member)?.failures === 0) continue;
    if (best === undefined || member.servedAt < best.servedAt) best = member;
  }
  return best;
}
