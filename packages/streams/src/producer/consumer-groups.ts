import type { PeerInfo } from "@mosaik/discovery";
import { type Clock, hashText, type Timer } from "@mosaik/primitives";
import { frameHeaderBytes, frameLength } from "@mosaik/transport/advanced";
import { idleGroupMs, idleGroupsMax } from "../config.ts";
import type { ProducedStream } from "../diagnostics.ts";
import type { StreamLink, Subscribe } from "../wire.ts";
import type { BulkWindow } from "./bulk-window.ts";
import { ConsumerGroup, type GroupHistory } from "./consumer-group.ts";
import type { PaceLimits } from "./egress.ts";
import type { NumberedBatch } from "./group-queue.ts";
import { least } from "./lag-policies.ts";
import { type MemberOwner, MemberStream } from "./member-stream.ts";
import type { EncodedBatch, Lag, Space } from "./outgoing-queue.ts";
import type { ProducerRun } from "./producer-run.ts";

/** Options of {@link ConsumerGroups}. */
export interface ConsumerGroupsInit {
  readonly clock: Clock;
  readonly run: ProducerRun;
  readonly lag: Lag;
  /** True if items have keys. */
  readonly isPartitioned: boolean;
  readonly history: GroupHistory;
  /** Called when the queue of a group may have got shorter. */
  readonly onProgress: () => void;
  /** Called when a group will not get some items: it was behind its limits, or they are retained no more. */
  readonly onLost: (items: number) => void;
  /** Called when a member has left. `returned`: items that go to other members. */
  readonly onLeave: (member: MemberStream, returned: number) => void;
}

/** A new member of a consumer group. */
export interface JoiningMember {
  readonly link: StreamLink;
  readonly info: PeerInfo;
  readonly group: NonNullable<Subscribe["group"]>;
  readonly windowBytes: number;
  readonly bulk: BulkWindow | undefined;
  readonly limits: PaceLimits;
  readonly translate: (batch: EncodedBatch) => EncodedBatch;
}

/**
 * The consumer groups of a producer. A group without members is kept for a while, with its items as far as
 * the lag limits allow.
 */
export class ConsumerGroups {
  readonly #init: ConsumerGroupsInit;
  readonly #groups = new Map<string, ConsumerGroup>();
  /** The groups without members, the oldest first, with the timers that end them. */
  readonly #idle = new Map<ConsumerGroup, Timer>();
  #isFinishing = false;

  constructor(init: ConsumerGroupsInit) {
    this.#init = init;
  }

  /** Number of groups, those without members included. */
  get size(): number {
    return this.#groups.size;
  }

  has(name: string): boolean {
    return this.#groups.has(name);
  }

  get members(): readonly MemberStream[] {
    return [...this.#groups.values()].flatMap(({ members }) => [...members]);
  }

  /** Sequence of the first item that a group with members waits for. Infinite if there is none. */
  get waitingPosition(): number {
    const active = [...this.#groups.values()].filter(({ members }) => members.size > 0);
    return Math.min(...active.map((group) => group.waitingPosition ?? Number.POSITIVE_INFINITY));
  }

  /** Sequence of the first item that a group has not acknowledged. Infinite if there is none. */
  get position(): number {
    const positions = [...this.#groups.values()].map(({ position }) => position);
    return Math.min(...positions.map((position) => position ?? Number.POSITIVE_INFINITY));
  }

  /** Number of items at the members that they have not acknowledged. */
  get unacknowledged(): number {
    return [...this.#groups.values()].reduce((sum, group) => sum + group.unacknowledged, 0);
  }

  /** The groups for diagnostics. */
  describe(): NonNullable<ProducedStream["groups"]> {
    return [...this.#groups].map(([name, { members, waiting, behind, unacknowledged }]) => {
      const shares = [...members].map(({ info, unacknowledged }) => [info.peer, unacknowledged]);
      const waits = { waitingItems: waiting.items + behind, waitingBytes: waiting.bytes };
      return { name, ...waits, unacknowledged, members: Object.fromEntries(shares) };
    });
  }

  /** Bytes that wait for members. */
  get queuedBytes(): number {
    let bytes = 0;
    for (const { waiting } of this.#groups.values()) bytes += waiting.bytes;
    return bytes;
  }

  /** Adds a member. {@link share} sends it the first items. */
  join({ group: { name, member: number }, info, ...rest }: JoiningMember): MemberStream {
    const group: ConsumerGroup =
      this.#groups.get(name) ??
      new ConsumerGroup({ name, ...this.#init, onRefill: () => this.#progress(group) });
    this.#groups.set(name, group);
    this.#idle.get(group)?.cancel();
    this.#idle.delete(group);
    const owner: MemberOwner = {
      onProgress: () => this.#progress(group),
      onEnd: (ended) => this.#leave(group, ended),
    };
    const hash = hashText(`${info.peer}/${number}`);
    const { clock } = this.#init;
    const member = new MemberStream({ ...rest, info, group: name, hash, clock, owner });
    group.join(member);
    return member;
  }

  /** Adds a batch for all groups. `keys`: the hash of each item's key, if the stream is partitioned. */
  push(batch: EncodedBatch, sequence: number, keys: readonly number[]): void {
    if (this.#groups.size === 0) return;
    const { lag, isPartitioned, history } = this.#init;
    const batches = isPartitioned ? byKey(batch, sequence, keys) : [{ ...batch, sequence, key: 0 }];
    for (const group of this.#groups.values()) {
      for (const { buffer } of batches) buffer?.hold();
      group.push(batches);
      if (group.members.size === 0 ? !history.isRetained() : lag.policy === "drop-oldest")
        group.trim();
    }
  }

  /** Sends waiting items to members with room. */
  share(): void {
    for (const group of this.#groups.values()) group.share(this.#init.run.start);
  }

  /** Limits the space that a producer may fill: it waits for groups with members, unless it drops items. */
  limit(space: Space): Space {
    const { policy, itemsMax, bytesMax } = this.#init.lag;
    if (policy === "drop-oldest") return space;
    let left = space;
    for (const { members, waiting, behind } of this.#groups.values()) {
      if (members.size === 0 || behind > 0) continue; // it reads from history
      left = least(left, {
        itemsLeft: itemsMax - waiting.items,
        bytesLeft: bytesMax - waiting.bytes,
      });
    }
    return left;
  }

  /** Ends the subscriptions of each group once its members have acknowledged everything. */
  finish(): void {
    this.#isFinishing = true;
    for (const group of [...this.#groups.values()]) this.#progress(group);
  }

  /** Gives up all groups. */
  close(): void {
    for (const group of [...this.#groups.values()]) this.#forget(group);
  }

  #progress(group: ConsumerGroup): void {
    group.share(this.#init.run.start);
    if (this.#isFinishing && group.position === undefined) {
      this.#groups.delete(group.name);
      for (const member of [...group.members]) member.finish();
    }
    this.#init.onProgress();
  }

  #leave(group: ConsumerGroup, member: MemberStream): void {
    const returned = group.leave(member);
    if (group.members.size === 0 && this.#groups.get(group.name) === group) this.#keep(group);
    this.#init.onLeave(member, returned);
    this.#progress(group);
  }

  /** Keeps a group without members for a while, or as long as its items are retained. */
  #keep(group: ConsumerGroup): void {
    const timer = this.#init.clock.after(idleGroupMs, () => {
      if (this.#init.history.isRetained()) this.#keep(group);
      else this.#forget(group);
    });
    this.#idle.set(group, timer);
    const [oldest] = this.#idle.keys();
    if (this.#idle.size > idleGroupsMax && oldest !== undefined) this.#forget(oldest);
  }

  #forget(group: ConsumerGroup): void {
    this.#idle.get(group)?.cancel();
    this.#idle.delete(group);
    this.#groups.delete(group.name);
    group.clear();
  }
}

/** Splits a batch where the key changes. */
export function byKey(
  batch: EncodedBatch,
  sequence: number,
  keys: readonly number[],
): NumberedBatch[] {
  const { frames, buffer } = batch;
  const batches: NumberedBatch[] = [];
  let [start, end, first] = [0, 0, 0];
  for (let at = 0; at < batch.items; at++) {
    end += frameHeaderBytes + frameLength(frames, end);
    const key = keys[at] ?? 0;
    if (at + 1 < batch.items && keys[at + 1] === key) continue;
    const part = { frames: frames.subarray(start, end), items: at + 1 - first, key };
    batches.push({ ...part, sequence: sequence + first, ...(buffer && { buffer }) });
    [start, first] = [end, at + 1];
  }
  return batches;
}
