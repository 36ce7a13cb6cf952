import type { PeerId, Timer } from "@mosaik/primitives";
import type { ServiceContext } from "@mosaik/transport";
import { afterIdle } from "@mosaik/transport/internal";
import { groupsMax, groupsPerPeerMax, idleGroupMs, stallMs } from "../../config.ts";
import type { StreamIdentity } from "../../define-stream.ts";
import type { ProducedStream } from "../../diagnostics.ts";
import type { EncodedPack, Lag, LaggingConsumer, Space } from "../../items/outgoing-queue.ts";
import type { ItemAges } from "../item-ages.ts";
import { hasSpace, least, onePack } from "../lag-policies.ts";
import type { ProducerStats } from "../producer-stats.ts";
import { LiveGroup } from "./live-group.ts";
import type { JoiningMember, MemberStream } from "./member-stream.ts";
import { RequiredGroups } from "./required-groups.ts";

/** The producer of {@link LiveGroups}. */
export interface LiveGroupsInit {
  readonly context: ServiceContext;
  readonly definition: StreamIdentity;
  readonly lag: Lag;
  /** The names of the required groups. */
  readonly required: readonly string[];
  readonly stats: ProducerStats;
  readonly producer: {
    /** Called when the queue of a group may have got shorter. */
    progressed(): void;
    /** Called when a member has left. */
    changed(): void;
  };
}

/**
 * The consumer groups that a producer coordinates, see `streams.work()`. They exist only in its
 * memory. A required group lives as long as the producer. Any other group begins with its first
 * member, and is kept for a while after its last.
 */
export class LiveGroups {
  /** Set if the producer has required groups. */
  readonly required: RequiredGroups | undefined;
  readonly #init: LiveGroupsInit;
  readonly #groups = new Map<string, LiveGroup>();
  /** The peer whose member has started each group. */
  readonly #startedBy = new Map<LiveGroup, PeerId>();
  /** The groups without members, each with the timer that ends it. */
  readonly #idle = new Map<LiveGroup, Timer>();
  /**
   * The groups with full queues that the producer no longer waits for. They lose their oldest
   * items.
   */
  readonly #overrun = new WeakSet<LiveGroup>();
  /** Runs while a producer that needs no consumer waits for a group. */
  #stall: Timer | undefined;
  /** True once it has waited for long enough, until no queue is more than half full. */
  #isStalled = false;
  #isFinishing = false;

  constructor(init: LiveGroupsInit) {
    this.#init = init;
    const required = init.required.map((name) => this.#create(name));
    if (required.length > 0) this.required = new RequiredGroups(init.context, required);
  }

  /** The number of groups, including groups without members. */
  get size(): number {
    return this.#groups.size;
  }

  get all(): readonly LiveGroup[] {
    return [...this.#groups.values()];
  }

  get members(): readonly MemberStream[] {
    return this.all.flatMap(({ members }) => [...members]);
  }

  /** The number of items that members hold and have not acknowledged. */
  get unacknowledged(): number {
    return this.all.reduce((sum, group) => sum + group.unacknowledged, 0);
  }

  get(name: string): LiveGroup | undefined {
    return this.#groups.get(name);
  }

  /**
   * True if the group exists or the peer may start it. An existing group is never evicted for a new
   * group.
   */
  hasRoomFor(name: string, peer: PeerId): boolean {
    if (this.#groups.has(name)) return true;
    const started = [...this.#startedBy.values()].filter((starter) => starter === peer);
    return this.#groups.size < groupsMax && started.length < groupsPerPeerMax;
  }

  /** The groups for diagnostics. */
  describe(ages: ItemAges): NonNullable<ProducedStream["groups"]> {
    return this.all.map(({ name, isRequired, members, queue, unacknowledged, stats }) => {
      const shares = new Map<PeerId, number>();
      for (const { info, unacknowledged } of members)
        shares.set(info.peer, (shares.get(info.peer) ?? 0) + unacknowledged);
      const { items: waitingItems, bytes: waitingBytes } = queue.waiting;
      return {
        name,
        required: isRequired,
        lost: stats.lost.total,
        lostLastHour: stats.lost.lastHour,
        ...(stats.deadLetters > 0 && { deadLetters: stats.deadLetters }),
        waitingItems,
        waitingBytes,
        unacknowledged,
        unfinishedAgeMs: ages.ageMsOf(queue.position),
        members: Object.fromEntries(shares),
      };
    });
  }

  /** Adds a member to a group, which is created if necessary. {@link share} sends it the first items. */
  join(name: string, member: JoiningMember): MemberStream {
    const known = this.#groups.get(name);
    const group = known ?? this.#create(name);
    if (known === undefined) this.#startedBy.set(group, member.info.peer);
    this.#idle.get(group)?.cancel();
    this.#idle.delete(group);
    return group.join(member);
  }

  /** Sends waiting items to members with room. */
  share(): void {
    for (const group of this.#groups.values()) group.share();
  }

  /**
   * The sequence number of the first item that a group has not finished, even while its members are away.
   * It is infinite if there is no such item.
   */
  get position(): number {
    return Math.min(...this.all.map(({ queue }) => queue.position));
  }

  /** Bytes that wait for members. */
  get queuedBytes(): number {
    return this.all.reduce((sum, { queue }) => sum + queue.waiting.bytes, 0);
  }

  /**
   * Adds a pack for all groups. `sequence` belongs to its first item, and `keys` holds the hash of
   * each item's key.
   */
  push(pack: EncodedPack, sequence: number, keys: readonly number[]): void {
    const { definition, lag, stats } = this.#init;
    const shared = {
      sequence,
      frames: new Uint8Array(pack.frames), // the producer uses its buffer again
      keys: definition.partitionBy === undefined ? undefined : keys,
    };
    this.required?.push(shared);
    for (const group of this.all) {
      if (group.isRequired) continue;
      group.push(shared);
      if (group.members.size === 0 || lag.policy === "drop-oldest")
        stats.countGroupLoss(group, group.trim(lag));
      else if (this.#overrun.has(group)) stats.countOverrun(group, group.trim(lag));
    }
  }

  /**
   * Limits the space that a producer may fill. The producer always waits for required groups. It
   * waits for other groups that have members, unless its policy drops items.
   *
   * Any consumer can create such a group and then read nothing. So unless its policy is `wait`, the
   * producer treats a full group like a slow consumer. It continues one pack at a time while
   * another consumer or group is about to run out of items, and continues after a while if it is
   * online without any consumer.
   */
  limit(offered: Space, consumers: Iterable<LaggingConsumer>, needsNoConsumer: boolean): Space {
    const { policy } = this.#init.lag;
    const required = (this.required?.all ?? []).map((group) => this.#spaceOf(group));
    const space = required.reduce(least, offered);
    if (policy === "drop-oldest" || !required.every(hasSpace)) return space;
    const mayHoldUp = policy === "wait";
    const groups = this.all.filter(({ members }) => members.size > 0);
    const full: LiveGroup[] = [];
    let left = space;
    for (const group of groups) {
      const own = this.#spaceOf(group);
      if (!hasSpace(own)) full.push(group);
      else {
        left = least(left, own);
        this.#overrun.delete(group);
      }
    }
    if (this.#isStalled)
      this.#isStalled = needsNoConsumer && !groups.every((group) => this.#isHalfEmpty(group));
    // If any group has room, the producer must continue for that group, at that group's pace.
    const isAlone = needsNoConsumer && full.length === groups.length;
    this.#watchStall(!mayHoldUp && isAlone && full.length > 0);
    if (full.length === 0) return left;
    const isNeeded =
      (isAlone && this.#isStalled) ||
      groups.some((group) => this.#isStarving(group)) ||
      [...consumers].some(({ queue }) => queue.isStarving);
    if (mayHoldUp || !isNeeded) return { itemsLeft: 0, bytesLeft: 0 };
    for (const group of full) this.#overrun.add(group);
    return least(left, onePack);
  }

  /** Ends the subscriptions of each group once it has finished everything. */
  finish(): void {
    this.#isFinishing = true;
    for (const group of this.all) {
      group.finish();
      this.#progress(group);
    }
  }

  /** Gives up all groups, and tells each how many items it has not finished. The members must be closed afterwards. */
  close(): void {
    this.#stall?.cancel();
    this.required?.close();
    for (const group of this.all) {
      this.#forget(group, "closed");
      group.lose(group.queue.unfinished);
      group.share();
    }
    this.#init.stats.clearProblems();
  }

  #create(name: string): LiveGroup {
    const { context, definition, required, stats, producer } = this.#init;
    const group: LiveGroup = new LiveGroup({
      context,
      stream: definition.name,
      name,
      isRequired: required.includes(name),
      onProgress: () => this.#progress(group),
      onLeave: (member, returned) => {
        if (this.#groups.get(name) === group && group.members.size === 0 && !group.isRequired) {
          const timer = context.clock.after(idleGroupMs, () => {
            this.#forget(group, "abandoned");
            this.#init.producer.progressed();
          });
          this.#idle.set(group, timer);
        }
        stats.countReturned(member, returned);
        producer.changed();
      },
    });
    this.#groups.set(name, group);
    return group;
  }

  /** Gives up a group with the items that it still has. Its members must be closed separately. */
  #forget(group: LiveGroup, cause: "closed" | "abandoned"): void {
    this.#idle.get(group)?.cancel();
    this.#startedBy.delete(group);
    this.#idle.delete(group);
    this.#groups.delete(group.name);
    group.close();
    this.#init.stats.countUnfinished(group, group.queue.unfinished, cause);
  }

  #spaceOf({ queue }: LiveGroup): Space {
    const { maxItems, maxBytes } = this.#init.lag;
    return { itemsLeft: maxItems - queue.waiting.items, bytesLeft: maxBytes - queue.waiting.bytes };
  }

  #isHalfEmpty({ queue: { waiting } }: LiveGroup): boolean {
    const { maxItems, maxBytes } = this.#init.lag;
    return waiting.items * 2 <= maxItems && waiting.bytes * 2 <= maxBytes;
  }

  /** True if a member of a group could take an item now. */
  #isStarving(group: LiveGroup): boolean {
    return this.#isHalfEmpty(group) && group.hasRoom;
  }

  #watchStall(isWaiting: boolean): void {
    if (isWaiting) {
      const timeout = { idleMs: stallMs, watched: () => this.members };
      this.#stall ??= afterIdle(this.#init.context.clock, timeout, () => {
        this.#isStalled = true;
        this.#init.producer.progressed();
      });
      return;
    }
    this.#stall?.cancel();
    this.#stall = undefined;
  }

  #progress(group: LiveGroup): void {
    this.required?.review();
    const isDue = this.#isFinishing && !group.isStopped && group.queue.oldest === undefined;
    if (isDue && !group.hasUnreportedGap) {
      group.isStopped = true;
      for (const member of [...group.members]) member.finish();
    }
    this.#init.producer.progressed();
    this.#init.stats.measureUnacknowledged(() => this.unacknowledged);
  }
}
