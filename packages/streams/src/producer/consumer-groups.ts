import type { PeerId, Timer } from "@mosaik/primitives";
import type { ServiceContext } from "@mosaik/transport";
import { groupsMax, groupsPerPeerMax, idleGroupMs } from "../config.ts";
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
  /** Called when a member has left. `returned` is the number of items that go to other members. */
  onLeave(member: MemberStream, returned: number): void;
  /** Called when a group is given up, with the items that it still has. */
  onForget(group: ConsumerGroup): void;
}

/** The consumer groups of one stream at its producer. A group without members is kept for a while. */
export class ConsumerGroups {
  readonly #init: ConsumerGroupsInit;
  readonly #groups = new Map<string, ConsumerGroup>();
  /** The peer whose member has started each group. */
  readonly #founders = new Map<ConsumerGroup, PeerId>();
  /** The groups without members, each with the timer that ends it. */
  readonly #idle = new Map<ConsumerGroup, Timer>();

  constructor(init: ConsumerGroupsInit) {
    this.#init = init;
  }

  /** The number of groups, including groups without members. */
  get size(): number {
    return this.#groups.size;
  }

  get all(): readonly ConsumerGroup[] {
    return [...this.#groups.values()];
  }

  get members(): readonly MemberStream[] {
    return this.all.flatMap(({ members }) => [...members]);
  }

  /** The number of items that members hold and have not acknowledged. */
  get unacknowledged(): number {
    return this.all.reduce((sum, group) => sum + group.unacknowledged, 0);
  }

  get(name: string): ConsumerGroup | undefined {
    return this.#groups.get(name);
  }

  /**
   * True if the group exists or the peer may start it. An existing group is never evicted for a new
   * group.
   */
  hasRoomFor(name: string, peer: PeerId): boolean {
    if (this.#groups.has(name)) return true;
    const founded = [...this.#founders.values()].filter((founder) => founder === peer);
    return this.#groups.size < groupsMax && founded.length < groupsPerPeerMax;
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
    const group = this.#groups.get(name) ?? this.#create(name, member.info.peer);
    this.#idle.get(group)?.cancel();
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
    this.#idle.get(group)?.cancel();
    this.#founders.delete(group);
    this.#idle.delete(group);
    this.#groups.delete(group.name);
    group.close();
    this.#init.onForget(group);
  }

  #create(name: string, founder: PeerId): ConsumerGroup {
    const { context, stream, onProgress, onLeave } = this.#init;
    const group: ConsumerGroup = new ConsumerGroup({
      context,
      stream,
      name,
      onProgress: () => onProgress(group),
      onLeave: (member, returned) => {
        const isKnown = this.#groups.get(name) === group;
        if (isKnown && group.members.size === 0) this.#keep(group);
        onLeave(member, returned);
      },
    });
    this.#groups.set(name, group);
    this.#founders.set(group, founder);
    return group;
  }

  #keep(group: ConsumerGroup): void {
    const timer = this.#init.context.clock.after(idleGroupMs, () => this.forget(group));
    this.#idle.set(group, timer);
  }
}
