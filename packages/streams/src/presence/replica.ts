import type { PeerId, Timer } from "@mosaik/primitives";
import type { CloseReason } from "@mosaik/transport";
import { afterIdle } from "@mosaik/transport/internal";
import type { Exchange } from "../topics/exchange.ts";
import { grantFor, type TopicIdentity } from "../topics/rights.ts";
import { PatternMap } from "../topics/subjects.ts";
import type { Receiver } from "../topics/subscriber/incoming.ts";
import type { SubscriberListener } from "../topics/subscriber/source.ts";
import type { Subscriber } from "../topics/subscriber/subscriber.ts";
import {
  type Announcement,
  decodeAnnouncement,
  type EncodedEntry,
  EntryTable,
} from "./entry-table.ts";

/** An entry in a replica. */
export interface HeldEntry extends EncodedEntry {
  readonly peer: PeerId;
  /** The owner's `links` when it sent this. */
  readonly link: number;
  /** The owner's `answers` when it sent this, if it was part of a snapshot. */
  readonly snapshot: number | undefined;
}

/** Follows the entries under one pattern. */
export interface EntryReader {
  /** `undefined` stands for absent. The metadata may be the same before and after. */
  change(id: string, before: HeldEntry | undefined, after: HeldEntry | undefined): void;
  end(): void;
}

/** The readers of one pattern. */
interface PatternReaders {
  readonly pattern: string;
  readonly readers: Set<EntryReader>;
}

/** What this node knows of one node that tracks entries. */
interface TrackingNode {
  readonly peer: PeerId;
  readonly entries: EntryTable<HeldEntry>;
  /** The patterns that it refuses in its next answer, which has no snapshot of them. */
  readonly refusing: Set<string>;
  /**
   * The patterns that it has refused. Their readers see none of its entries, not even those that
   * other patterns bring, because the changes of those entries stop when the other patterns end.
   */
  readonly refused: Set<string>;
  /** How many of its links have ended, and how many changes of our patterns it has answered. */
  links: number;
  answers: number;
  /** Runs while entries of an earlier link wait for the next link to confirm them. */
  expiry: Timer | undefined;
  /** When a new link last confirmed such an entry, in milliseconds of the monotonic clock. */
  progressAt: number;
}

/** The replica hears of every message through its listener, and a link of presence closes rather than lose a message. */
const receiver: Receiver = { receive() {}, miss() {} };

/** The id of an entry in the whole network. It begins with the owner, so that no node can use the id of another. */
export function entryId(peer: PeerId, { id }: EncodedEntry): string {
  return `${peer}/${id}`;
}

/**
 * This node's copy of the entries that match its watches and lists. It holds an entry only while it has a link to the
 * entry's owner, and never passes one on, so an entry cannot outlive its owner.
 */
export class PresenceReplica implements SubscriberListener {
  readonly subscriber: Subscriber;
  readonly #owners = new Map<PeerId, TrackingNode>();
  readonly #interests = new PatternMap<PatternReaders>();
  readonly #onRelease: () => void;

  constructor(exchange: Exchange, definition: TopicIdentity, onRelease: () => void) {
    this.#onRelease = onRelease;
    this.subscriber = exchange.subscriber(definition, this);
  }

  /**
   * Adds a reader, and tells it of the present entries. `own` are the matching entries that this node tracks. Resolves
   * when every other owner has answered, or is no longer waited for.
   */
  add(pattern: string, reader: EntryReader, own: readonly EncodedEntry[]): Promise<void> {
    let readers = this.#interests.get(pattern)?.readers;
    if (readers === undefined) {
      readers = new Set();
      this.#interests.set(pattern, { pattern, readers });
      void this.subscriber.add(pattern, receiver);
      for (const entry of own) this.applyOwn({ kind: "set", entry });
    }
    readers.add(reader);
    for (const held of this.matching(pattern))
      reader.change(entryId(held.peer, held), undefined, held);
    // Even if the pattern is not new, changes that were made before this call may still be on their way.
    return this.subscriber.roundTrip();
  }

  remove(pattern: string, reader: EntryReader): void {
    const readers = this.#interests.get(pattern)?.readers;
    if (!readers?.delete(reader) || readers.size > 0) return;
    this.#interests.delete(pattern);
    this.subscriber.remove(pattern, receiver);
    for (const owner of this.#owners.values()) {
      owner.refused.delete(pattern);
      this.#drop(owner, pattern, ({ subject }) => !this.#isWanted(owner, subject));
    }
  }

  matching(pattern: string): HeldEntry[] {
    return [...this.#owners.values()].flatMap(({ entries, refused }) =>
      refused.has(pattern) ? [] : entries.matching(pattern),
    );
  }

  /** Applies a change of an entry that this node tracks. */
  applyOwn(announcement: Announcement): void {
    const owner = this.#owner(this.subscriber.environment.context.peer);
    if (this.#isWanted(owner, announcement.entry.subject)) this.#apply(owner, announcement);
  }

  close(): void {
    for (const owner of this.#owners.values()) owner.expiry?.cancel();
    this.#owners.clear();
    for (const reader of [...this.#interests.values()].flatMap(({ readers }) => [...readers]))
      reader.end();
  }

  released(): void {
    this.close();
    this.#onRelease();
  }

  message(peer: PeerId, subject: string, bytes: Uint8Array): void {
    const { warnings, environment } = this.subscriber;
    const owner = this.#owner(peer);
    const announcement = decodeAnnouncement(subject, bytes);
    const known = announcement && owner.entries.get(announcement.entry.id);
    if (announcement === undefined || (known !== undefined && known.subject !== subject)) {
      return warnings.warn("a node has sent a malformed presence entry, which is ignored", {
        peer,
      });
    }
    // This change was on its way when its pattern was removed. A snapshot is kept until its answer, which may lift a refusal.
    if (announcement.kind === "set" && !this.#isWanted(owner, subject)) return;
    // This is twice what an owner may track, which leaves room for the entries of its previous link.
    if (owner.entries.bytesWith(announcement.entry) > environment.tuning.queueBytes) {
      warnings.warn(
        "a node tracks more presence entries than this node accepts, so some are left out: use the same tuning.topics.queueBytes on all nodes",
        { peer },
      );
      return this.#apply(owner, { ...announcement, kind: "removed" });
    }
    if (known && known.link < owner.links) owner.progressAt = environment.context.clock.monotonic();
    this.#apply(owner, announcement);
  }

  synced(peer: PeerId, patterns: readonly string[]): void {
    const owner = this.#owner(peer);
    for (const pattern of patterns) {
      const isRefused = owner.refusing.has(pattern);
      // An entry that a snapshot lacks was closed while the owner was not sending us its changes: between two links, or
      // between the end of one watch and the start of the next.
      if (!isRefused) this.#drop(owner, pattern, ({ snapshot }) => snapshot !== owner.answers);
      this.#setRefused(owner, pattern, isRefused);
    }
    for (const pattern of patterns) {
      // Only a pattern that was refused or removed can leave entries that nobody reads.
      if (this.#interests.get(pattern) !== undefined && !owner.refused.has(pattern)) continue;
      this.#drop(owner, pattern, ({ subject }) => !this.#isWanted(owner, subject));
    }
    owner.refusing.clear();
    owner.answers++;
  }

  detached(peer: PeerId, reason: CloseReason): void {
    const { context, tuning } = this.subscriber.environment;
    const owner = this.#owners.get(peer);
    if (owner === undefined) return;
    // For these reasons, a running node has ended the link in order to start again. Its entries stay for a moment, so that
    // watchers see only the difference, instead of a leave and a join for each of them.
    if (reason.name === "too-slow" || reason.name === "cancelled") {
      owner.links++;
      owner.answers++;
      owner.refusing.clear();
      owner.expiry?.cancel();
      const watched = () => [{ stalledMs: context.clock.monotonic() - owner.progressAt }];
      const timeout = { idleMs: tuning.peerWaitMs, watched };
      owner.expiry = afterIdle(context.clock, timeout, () => {
        this.#drop(owner, ">", ({ link }) => link < owner.links);
        const { entries, refusing, refused } = owner;
        if (entries.size + refusing.size + refused.size === 0) this.#owners.delete(peer);
      });
      return;
    }
    owner.expiry?.cancel();
    this.#owners.delete(peer);
    this.#drop(owner, ">", () => true);
  }

  refused(peer: PeerId, pattern: string): void {
    const { warnings, topic } = this.subscriber;
    this.#owner(peer).refusing.add(pattern);
    warnings.warn(
      "a node does not show its presence entries to this node, which must match allow.subscribe, and have the grant if the network checks grants",
      { peer, pattern, grant: grantFor(topic, "subscribe", pattern) },
    );
  }

  reviewed(): void {
    const { subscriber } = this;
    for (const owner of this.#owners.values()) {
      const { peer } = owner;
      if (peer === subscriber.environment.context.peer || subscriber.mayPublish(peer, ">"))
        continue;
      this.#drop(owner, ">", ({ subject }) => !subscriber.mayPublish(peer, subject));
    }
  }

  #owner(peer: PeerId): TrackingNode {
    let owner = this.#owners.get(peer);
    if (owner === undefined) {
      owner = {
        peer,
        entries: new EntryTable(),
        refusing: new Set(),
        refused: new Set(),
        links: 0,
        answers: 0,
        expiry: undefined,
        progressAt: Number.NEGATIVE_INFINITY,
      };
      this.#owners.set(peer, owner);
    }
    return owner;
  }

  #isWanted({ refused }: TrackingNode, subject: string): boolean {
    return this.#interests.match(subject).some(({ pattern }) => !refused.has(pattern));
  }

  /** Hides the entries of an owner from the readers of a pattern, or shows them again. */
  #setRefused(owner: TrackingNode, pattern: string, isRefused: boolean): void {
    const readers = this.#interests.get(pattern)?.readers;
    if (readers === undefined || owner.refused.has(pattern) === isRefused) return;
    if (isRefused) owner.refused.add(pattern);
    else owner.refused.delete(pattern);
    for (const held of owner.entries.matching(pattern)) {
      const [before, after] = isRefused ? [held, undefined] : [undefined, held];
      for (const reader of readers) reader.change(entryId(owner.peer, held), before, after);
    }
  }

  #apply(owner: TrackingNode, { kind, entry }: Announcement): void {
    const before = owner.entries.get(entry.id);
    const snapshot = kind === "snapshot" ? owner.answers : undefined;
    const after =
      kind === "removed" ? undefined : { ...entry, peer: owner.peer, link: owner.links, snapshot };
    if (after !== undefined) owner.entries.set(after);
    else if (before !== undefined) owner.entries.delete(before);
    else return;
    for (const { pattern, readers } of this.#interests.match(entry.subject)) {
      if (owner.refused.has(pattern)) continue;
      for (const reader of readers) reader.change(entryId(owner.peer, entry), before, after);
    }
  }

  #drop(owner: TrackingNode, pattern: string, isGone: (entry: HeldEntry) => boolean): void {
    for (const entry of owner.entries.matching(pattern)) {
      if (isGone(entry)) this.#apply(owner, { kind: "removed", entry });
    }
  }
}
