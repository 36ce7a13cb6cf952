import type { PeerInfo, PeerRule } from "@mosaik/discovery";
import { invariant, type PeerId, waitAtMost } from "@mosaik/primitives";
import {
  consumersMaxDefault,
  idleKeptGroupsMax,
  keptMembersPerPeerMax,
  lagDefaults,
  type StreamsEnvironment,
} from "../config.ts";
import { withRoundTrip } from "../connected-peers.ts";
import {
  isDefinition,
  type StreamIdentity,
  splitFrames,
  type Translation,
  translateFrames,
  translationOf,
} from "../define-stream.ts";
import { StreamRights } from "../rights.ts";
import type { StreamLink, Subscribe } from "../wire.ts";
import { agreedVersion, ConsumerAdmission } from "./acceptor.ts";
import type { ConsumerGroup } from "./consumer-group.ts";
import { ConsumerGroups } from "./consumer-groups.ts";
import type { Subscribed } from "./subscribers.ts";
import type { GroupItemOrigin } from "./work-queue.ts";

/**
 * A consumer group that a keeper coordinates, as seen by the service that feeds it from the
 * history.
 */
export interface KeptGroup {
  readonly name: string;
  /** The peer whose member has opened the group. */
  readonly openedBy: PeerId;
  /** True if the group has members, and room for more items. */
  readonly wantsItems: boolean;
  /** Adds consecutive framed items. `sequence` is the number of the first item. */
  push(origin: GroupItemOrigin, sequence: number, frames: Uint8Array): void;
  /** Reports items that the group will not get. `count` is `undefined` if their number is unknown. */
  lose(producer: PeerId, count: number | undefined): void;
  /**
   * Returns the oldest unfinished item of each producer that has such an item. Returns `undefined`
   * while a gap has not been acknowledged.
   */
  unfinished(): Map<PeerId, { incarnation: string; sequence: number }> | undefined;
  /** Forgets the group and disconnects its members. When they subscribe again, it is opened again. */
  restart(): void;
}

/** The source of the items of a {@link KeptGroup}. */
export interface GroupFeed {
  /** Called when the group may have finished items, or may want more. */
  onProgress(): void;
  /** Called when the last member has left. */
  onLeave(): void;
  /** Called once, when the group is forgotten. */
  close(): void;
}

/** Options of `streams.coordinateGroups()`. */
export interface KeptGroupsOptions {
  /** Decides which peers may be members, in addition to `allow.consume` of the definition. */
  readonly allow: PeerRule | undefined;
  /** True if a peer can open a group with this name. */
  hasRoomFor(name: string, peer: PeerId): boolean;
  /** Starts to feed a group. It must not add items before it returns. */
  open(group: KeptGroup): GroupFeed;
}

/** The consumer groups that a keeper coordinates for one stream, see `history.work()` of `@mosaik/store/history`. */
export class KeptGroups {
  readonly #environment: StreamsEnvironment;
  readonly #definition: StreamIdentity;
  readonly #options: KeptGroupsOptions;
  readonly #translation: Translation | undefined;
  readonly #admission: ConsumerAdmission;
  readonly #groups: ConsumerGroups;
  readonly #feeds = new Map<ConsumerGroup, GroupFeed>();
  readonly #onClose: () => void;
  #onProgress: (() => void) | undefined;
  #closing: Promise<void> | undefined;

  /** `onClose` is called when closing starts. */
  constructor(
    environment: StreamsEnvironment,
    definition: StreamIdentity,
    options: KeptGroupsOptions,
    onClose: () => void,
  ) {
    const { context } = environment;
    const log = context.log.child(definition.name);
    this.#environment = environment;
    this.#definition = definition;
    this.#options = options;
    this.#onClose = onClose;
    this.#translation = isDefinition(definition) ? translationOf(definition, () => log) : undefined;
    const { codec, version } = definition;
    // A history can have items of all earlier versions, including versions that this node cannot
    // write.
    const writes = isDefinition(definition) ? [...definition.previous.keys()] : [];
    this.#admission = new ConsumerAdmission({
      offered: { codec: codec.id, version, writes },
      own: context.peer,
      gate: context.gate,
      rights: new StreamRights(definition, log, options.allow),
      allowsWait: false,
      consumersMax: consumersMaxDefault,
      review: () => this.review(),
    });
    this.#groups = new ConsumerGroups({
      context,
      stream: definition.name,
      idleMax: idleKeptGroupsMax,
      onProgress: (group) => {
        this.#feeds.get(group)?.onProgress();
        this.#onProgress?.();
      },
      onLeave: (member) => {
        const group = this.#groups.get(member.group);
        if (group?.members.size === 0) this.#feeds.get(group)?.onLeave();
      },
      onForget: (group) => {
        this.#feeds.get(group)?.close();
        this.#feeds.delete(group);
      },
    });
  }

  /** Accepts or refuses a member, once `allow` has decided about it. */
  subscribe(
    link: StreamLink,
    request: Subscribe & { readonly group: NonNullable<Subscribe["group"]> },
    info: PeerInfo | undefined,
  ): Subscribed | Promise<Subscribed> {
    if (this.#closing !== undefined) return void link.close("not-found");
    const role = this.#admission.decide(request, info, this.#groups.members.length);
    if (role instanceof Promise) {
      return role.then(() => (link.closed ? undefined : this.subscribe(link, request, info)));
    }
    if (typeof role === "string") return void link.close(role);
    invariant(info !== undefined, "a member without a catalog entry is refused");
    const { name, concurrency, isPartitioned } = request.group;
    // Without the keys, this node would break the order that the member relies on.
    if (isPartitioned && !this.#hasKeys) return void link.close("incompatible");
    if (!this.#hasRoomFor(name, link.peer)) return void link.close("no-capacity");
    const versionFor = (version: number): number => {
      const isOwn = version === this.#definition.version;
      const writes = isOwn ? (this.#translation?.versions ?? []) : [];
      // An item in a version that the member does not know comes back as unreadable, and waits for another member.
      return agreedVersion({ version, writes }, request) ?? version;
    };
    const member = this.#groups.join(name, {
      link,
      info,
      concurrency,
      windowBytes: request.window,
      bulk: undefined,
      limits: {},
      versionFor,
      convert: ({ origin, frames, from, to }) => {
        if (origin.version === request.version) return undefined;
        const version = versionFor(origin.version);
        if (version === origin.version || this.#translation === undefined) return undefined;
        return translateFrames(this.#translation, frames.subarray(from, to), version);
      },
    });
    this.#admission.admit(member, request, role);
    // A keeper has no runs of its own: each `assign` message names the producer and its run.
    link.send({ kind: "accepted", incarnation: new Uint8Array(8), sequence: 0 });
    const group = this.#groups.get(name);
    if (group !== undefined && !this.#feeds.has(group)) {
      this.#feeds.set(group, this.#options.open(this.#kept(group, link.peer)));
    }
    group?.onProgress();
    return member;
  }

  /** Checks the rights of all members again, because the catalog or the answers of the gate may have changed. */
  review(): void {
    const { discovery, context } = this.#environment;
    for (const member of this.#groups.members) {
      if (member.info.peer === context.peer) continue;
      const info = discovery.info(member.info.peer); // not in the catalog at the moment: its last entry counts
      if (info !== undefined) member.info = withRoundTrip(info, info.rttMs ?? member.rttMs);
      this.#admission.review(member);
    }
  }

  /** Lets members finish the items that they have, for at most `closeDeadlineMs`, and closes all feeds. Idempotent. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    const { context, closeDeadlineMs } = this.#environment;
    this.#onClose();
    for (const group of this.#groups.all) group.isStopped = true;
    if (this.#groups.unacknowledged > 0) {
      const idle = Promise.withResolvers<void>();
      this.#onProgress = () => this.#groups.unacknowledged === 0 && idle.resolve();
      await waitAtMost(context.clock, context.lifecycle.limitMs(closeDeadlineMs), idle.promise);
    }
    for (const group of this.#groups.all) this.#end(group);
    this.#admission.close();
  }

  /** True if a peer stays within its share of members and groups with one more member. */
  #hasRoomFor(name: string, peer: PeerId): boolean {
    const present = this.#groups.members.filter(({ info }) => info.peer === peer);
    const isOwn = peer === this.#environment.context.peer;
    if (!isOwn && present.length >= keptMembersPerPeerMax) return false;
    return this.#groups.hasRoomFor(name, peer) && this.#options.hasRoomFor(name, peer);
  }

  get #hasKeys(): boolean {
    return this.#translation !== undefined && this.#definition.partitionBy !== undefined;
  }

  #end(group: ConsumerGroup): void {
    this.#groups.forget(group);
    for (const member of [...group.members]) member.close("going-away");
  }

  #kept(group: ConsumerGroup, openedBy: PeerId): KeptGroup {
    // Items share a message only if their origin is the same object.
    const origins = new Map<PeerId, GroupItemOrigin>();
    const keysOf = (frames: Uint8Array, version: number): number[] =>
      splitFrames(frames).map((item) => this.#translation?.keyOfEncoded(item, version) ?? 0);
    return {
      name: group.name,
      openedBy,
      get wantsItems() {
        const { items, bytes } = group.queue.waiting;
        return (
          group.members.size > 0 && items < lagDefaults.itemsMax && bytes < lagDefaults.bytesMax
        );
      },
      push: (given, sequence, frames) => {
        const known = origins.get(given.producer);
        const isSame = known?.incarnation === given.incarnation && known.version === given.version;
        const origin = isSame ? known : given;
        origins.set(origin.producer, origin);
        const keys = this.#hasKeys ? keysOf(frames, origin.version) : undefined;
        group.push({ origin, sequence, frames: new Uint8Array(frames), keys });
        group.share();
      },
      lose: (producer, count) => {
        group.lose(producer, count);
        group.share();
      },
      unfinished: () => {
        if (group.hasUnreportedGap) return undefined;
        const oldest = new Map<PeerId, { incarnation: string; sequence: number }>();
        for (let item = group.queue.oldest; item !== undefined; item = item.after) {
          const { producer, incarnation } = item.origin;
          if (!oldest.has(producer)) oldest.set(producer, { incarnation, sequence: item.sequence });
        }
        return oldest;
      },
      restart: () => this.#end(group),
    };
  }
}
