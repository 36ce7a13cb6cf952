import { encodeHex } from "@mosaik/primitives";
import type { ServiceContext } from "@mosaik/transport";
import type { StreamIdentity } from "../define-stream.ts";
import type { ConsumerGroup } from "./consumer-group.ts";
import { ConsumerGroups } from "./consumer-groups.ts";
import { least } from "./lag-policies.ts";
import type { EncodedBatch, Lag, Space } from "./outgoing-queue.ts";
import type { ProducerRun } from "./producer-run.ts";
import type { ProducerStats } from "./producer-stats.ts";
import type { GroupItemOrigin } from "./work-queue.ts";

/** The producer of {@link LiveGroups}. */
export interface LiveGroupsInit {
  readonly context: ServiceContext;
  readonly definition: StreamIdentity;
  readonly run: ProducerRun;
  readonly lag: Lag;
  readonly stats: ProducerStats;
  /** Called when the queue of a group may have got shorter. */
  onProgress(): void;
  /** Called when a member has left. */
  onLeave(): void;
}

/** The consumer groups that a producer coordinates, see `streams.work()`. They exist only in its memory. */
export class LiveGroups extends ConsumerGroups {
  readonly #init: LiveGroupsInit;
  /** The origin of the items of each run, with the sequence at which the run began. */
  readonly #runStarts = new WeakMap<GroupItemOrigin, number>();
  #current: { readonly incarnation: Uint8Array; readonly origin: GroupItemOrigin } | undefined;
  #isFinishing = false;

  constructor(init: LiveGroupsInit) {
    const { context, definition, stats } = init;
    super({
      context,
      stream: definition.name,
      onProgress: (group) => this.#progress(group),
      onLeave: (member, returned) => {
        stats.countReturned(member, returned);
        init.onLeave();
      },
      onForget: ({ name, queue, unacknowledged }) =>
        stats.countUnfinished(name, queue.waiting.items + unacknowledged),
    });
    this.#init = init;
  }

  /** Sequence, over all runs, of the first item that a group with members has not finished. Infinite if there is none. */
  get position(): number {
    let position = Number.POSITIVE_INFINITY;
    for (const { members, queue } of this.all) {
      if (members.size === 0 || queue.oldest === undefined) continue;
      const { origin, sequence } = queue.oldest;
      position = Math.min(position, (this.#runStarts.get(origin) ?? 0) + sequence);
    }
    return position;
  }

  /** Bytes that wait for members. */
  get queuedBytes(): number {
    return this.all.reduce((sum, { queue }) => sum + queue.waiting.bytes, 0);
  }

  /** Adds a batch for all groups. `sequence`: over all runs. `keys`: the hash of each item's key. */
  push(batch: EncodedBatch, sequence: number, keys: readonly number[]): void {
    if (this.size === 0) return;
    const { definition, lag, run, stats } = this.#init;
    const shared = {
      origin: this.#origin(),
      sequence: sequence - run.start,
      frames: new Uint8Array(batch.frames), // the producer uses its buffer again
      keys: definition.partitionBy === undefined ? undefined : keys,
    };
    for (const group of this.all) {
      group.push(shared);
      if (group.members.size === 0 || lag.policy === "drop-oldest")
        stats.countLost(group.trim(lag));
    }
  }

  /** Limits the space that a producer may fill: it waits for groups with members, unless it drops items. */
  limit(space: Space): Space {
    const { policy, itemsMax, bytesMax } = this.#init.lag;
    if (policy === "drop-oldest") return space;
    let left = space;
    for (const { members, queue } of this.all) {
      if (members.size === 0) continue;
      const { items, bytes } = queue.waiting;
      left = least(left, { itemsLeft: itemsMax - items, bytesLeft: bytesMax - bytes });
    }
    return left;
  }

  /** Ends the subscriptions of each group once it has finished everything. */
  finish(): void {
    this.#isFinishing = true;
    for (const group of this.all) this.#progress(group);
  }

  /** Gives up all groups, and tells each how many items it has not finished. The members must be closed afterwards. */
  close(): void {
    for (const group of this.all) {
      const unfinished = group.queue.waiting.items + group.unacknowledged;
      this.forget(group);
      if (unfinished > 0) group.lose(this.#init.context.peer, unfinished);
      group.share();
    }
  }

  #progress(group: ConsumerGroup): void {
    const isDue = this.#isFinishing && !group.isStopped && group.queue.oldest === undefined;
    if (isDue && !group.hasUnreportedGap) {
      group.isStopped = true;
      for (const member of [...group.members]) member.finish();
    }
    this.#init.onProgress();
    this.#init.stats.measureUnacknowledged(() => this.unacknowledged);
  }

  #origin(): GroupItemOrigin {
    const { context, definition, run } = this.#init;
    const { incarnation } = run;
    if (this.#current?.incarnation !== incarnation) {
      const { version } = definition;
      const origin = { producer: context.peer, incarnation: encodeHex(incarnation), version };
      this.#current = { incarnation, origin };
      this.#runStarts.set(origin, run.start);
    }
    return this.#current.origin;
  }
}
