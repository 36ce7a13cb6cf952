import type { PeerId, Timer } from "@mosaik/primitives";
import type { ServiceContext } from "@mosaik/transport";
import { groupsMax, idleGroupMs, idleGroupsMax } from "../config.ts";
import type { ProducedStream } from "../diagnostics.ts";
import { ConsumerGroup } from "./consumer-group.ts";
import type { JoiningMember, MemberStream } from "./member-stream.ts";

/** Options of {@link ConsumerGroups}. */
export interface ConsumerGroupsInit {
  readonly context: ServiceContext;
  /** Name of the stream. */
  readonly stream: string;
  /** Called when items of a group may have been finished, or may have left its queue. */
  onProgress(group: ConsumerGroup): void;
  /** Called when a member has left. `returned`: the number of items that go to other members. */
  onLeave(member: MemberStream, returned: number): void;
  /** Called when a group is given up, with the items that it still has. */
  onForget(group: ConsumerGroup): void;
}

/** The consumer groups of one stream at their coordinator. A group without members is kept for a while. */
export class ConsumerGroups {
  readonly #init: ConsumerGroupsInit;
  readonly #groups = new Map<string, ConsumerGroup>();
  /** The groups without members, the oldest first, each with its last member and the timer that ends it. */
  readonly #idle = new Map<ConsumerGroup, { readonly peer: PeerId; readonly timer: Timer }>();

  constructor(init: ConsumerGroupsInit) {
    this.#init = init;
  }

  /** Number of groups, those without members included. */
  get size(): number {
    return this.#groups.size;
  }

  get all(): readonly ConsumerGroup[] {
    return [...this.#groups.values()];
  }

  get members(): readonly MemberStream[] {
    return this.all.flatMap(({ members }) => [...members]);
  }

  /** Number of items that members have. */
  get unacknowledged(): number {
    return this.all.reduce((sum, group) => sum + group.unacknowledged, 0);
  }

  get(name: string): ConsumerGroup | undefined {
    return this.#groups.get(name);
  }

  /** True if a group exists or can be created. */
  hasRoomFor(name: string): boolean {
    return this.#groups.has(name) || this.#groups.size < groupsMax;
  }

  /** The groups for diagnostics. */
  describe(): NonNullable<ProducedStream["groups"]> {
    return this.all.map(({ name, members, queue, unacknowledged }) => {
      const shares = [...members].map(({ info, unacknowledged }) => [info.peer, unacknowledged]);
      const { items: waitingItems, bytes: waitingBytes } = queue.waiting;
      return {
        name,
        waitingItems,
        waitingBytes,
        unacknowledged,
        members: Object.fromEntries(shares),
      };
    });
  }

  /** Adds a member to a group, which is created if necessary. {@link share} sends it the first items. */
  join(name: string, member: JoiningMember): MemberStream {
    const group = this.#groups.get(name) ?? this.#create(name);
    this.#idle.get(group)?.timer.cancel();
    this.#idle.delete(group);
    return group.join(member);
  }

  /** Sends waiting items to members with room. */
  share(): void {
    for (const group of this.#groups.values()) group.share();
  }

  /** Gives up a group. Its members must be closed separately. */
  forget(group: ConsumerGroup): void {
    if (this.#groups.get(group.name) !== group) return;
    this.#idle.get(group)?.timer.cancel();
    this.#idle.delete(group);
    this.#groups.delete(group.name);
    group.close();
    this.#init.onForget(group);
  }

  #create(name: string): ConsumerGroup {
    const { context, stream, onProgress, onLeave } = this.#init;
    const group: ConsumerGroup = new ConsumerGroup({
      context,
      stream,
      name,
      onProgress: () => onProgress(group),
      onLeave: (member, returned) => {
        const isKnown = this.#groups.get(name) === group;
        if (isKnown && group.members.size === 0) this.#keep(group, member.info.peer);
        onLeave(member, returned);
      },
    });
    this.#groups.set(name, group);
    return group;
  }

  #keep(group: ConsumerGroup, peer: PeerId): void {
    const timer = this.#init.context.clock.after(idleGroupMs, () => this.forget(group));
    this.#idle.set(group, { peer, timer });
    if (this.#idle.size <= idleGroupsMax) return;
    // The peer that left the most groups behind loses its oldest, so that it cannot push out the groups of others.
    const byPeer = Map.groupBy(this.#idle, ([, idle]) => idle.peer);
    const [most] = [...byPeer.values()].sort((a, b) => b.length - a.length);
    this.forget(most?.[0]?.[0] ?? group);
  }
}
