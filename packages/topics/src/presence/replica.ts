import type { PeerId, Timer } from "@mosaik/primitives";
import type { CloseReason } from "@mosaik/transport";
import type { Exchange } from "../exchange.ts";
import { grantFor, type TopicIdentity } from "../rights.ts";
import { PatternMap } from "../subjects.ts";
import type { Receiver } from "../subscriber/incoming.ts";
import type { Subscriber, SubscriberListener } from "../subscriber/subscriber.ts";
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

/** What this node knows of one node that tracks entries. */
interface Owner {
  readonly peer: PeerId;
  readonly entries: EntryTable<HeldEntry>;
  /** The patterns that it refuses in its next answer, which has no snapshot of them. */
  readonly refused: Set<string>;
  /** How many of its links have ended, and how many changes of our patterns it has answered. */
  links: number;
  answers: number;
  /** Runs while entries of an earlier link wait for the next link to confirm them. */
  expiry: Timer | undefined;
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
  readonly #owners = new Map<PeerId, Owner>();
  readonly #readers = new PatternMap<Set<EntryReader>>();

  constructor(exchange: Exchange, definition: TopicIdentity) {
    this.subscriber = exchange.subscriber(definition, this);
  }

  /**
   * Adds a reader, and tells it of the present entries. `own` are the matching entries that this node tracks. Resolves
   * when every other owner has answered, or is no longer waited for.
   */
  add(pattern: string, reader: EntryReader, own: readonly EncodedEntry[]): Promise<void> {
    let readers = this.#readers.get(pattern);
    if (readers === undefined) {
      readers = new Set();
      this.#readers.set(pattern, readers);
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
    const readers = this.#readers.get(pattern);
    if (!readers?.delete(reader) || readers.size > 0) return;
    this.#readers.delete(pattern);
    this.subscriber.remove(pattern, receiver);
    for (const owner of this.#owners.values()) {
      this.#drop(owner, pattern, ({ subject }) => !this.#isWanted(subject));
    }
  }

  matching(pattern: string): HeldEntry[] {
    return [...this.#owners.values()].flatMap(({ entries }) => entries.matching(pattern));
  }

  /** Applies a change of an entry that this node tracks. */
  applyOwn(announcement: Announcement): void {
    if (!this.#isWanted(announcement.entry.subject)) return;
    this.#apply(this.#owner(this.subscriber.environment.context.peer), announcement);
  }

  close(): void {
    for (const owner of this.#owners.values()) owner.expiry?.cancel();
    this.#owners.clear();
    for (const reader of [...this.#readers.values()].flatMap((readers) => [...readers]))
      reader.end();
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
    // This is twice what an owner may track, which leaves room for the entries of its previous link.
    if (owner.entries.bytesWith(announcement.entry) > environment.tuning.queueBytes) {
      warnings.warn(
        "a node tracks more presence entries than this node accepts, so some are left out: use the same tuning.topics.queueBytes on all nodes",
        { peer },
      );
      return this.#apply(owner, { ...announcement, kind: "removed" });
    }
    this.#apply(owner, announcement);
  }

  synced(peer: PeerId, patterns: readonly string[]): void {
    const owner = this.#owner(peer);
    // What a snapshot lacks was closed at a time when the owner did not send us its changes: between two links, or
    // between the end of one watch and the start of the next.
    for (const pattern of patterns) {
      if (owner.refused.has(pattern)) continue;
      this.#drop(owner, pattern, ({ snapshot }) => snapshot !== owner.answers);
    }
    owner.refused.clear();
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
      owner.refused.clear();
      owner.expiry?.cancel();
      owner.expiry = context.clock.after(tuning.peerWaitMs, () => {
        this.#drop(owner, ">", ({ link }) => link < owner.links);
        if (owner.entries.size === 0 && owner.refused.size === 0) this.#owners.delete(peer);
      });
      return;
    }
    owner.expiry?.cancel();
    this.#owners.delete(peer);
    this.#drop(owner, ">", () => true);
  }

  refused(peer: PeerId, pattern: string): void {
    const { warnings, topic } = this.subscriber;
    this.#owner(peer).refused.add(pattern);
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

  #owner(peer: PeerId): Owner {
    let owner = this.#owners.get(peer);
    if (owner === undefined) {
      const entries = new EntryTable<HeldEntry>();
      owner = { peer, entries, refused: new Set(), links: 0, answers: 0, expiry: undefined };
      this.#owners.set(peer, owner);
    }
    return owner;
  }

  #isWanted(subject: string): boolean {
    return this.#readers.match(subject).length > 0;
  }

  #apply(owner: Owner, { kind, entry }: Announcement): void {
    const before = owner.entries.get(entry.id);
    const snapshot = kind === "snapshot" ? owner.answers : undefined;
    const after =
      kind === "removed" ? undefined : { ...entry, peer: owner.peer, link: owner.links, snapshot };
    if (after !== undefined) owner.entries.set(after);
    else if (before !== undefined) owner.entries.delete(before);
    else return;
    for (const readers of this.#readers.match(entry.subject)) {
      for (const reader of readers) reader.change(entryId(owner.peer, entry), before, after);
    }
  }

  #drop(owner: Owner, pattern: string, isGone: (entry: HeldEntry) => boolean): void {
    for (const entry of owner.entries.matching(pattern)) {
      if (isGone(entry)) this.#apply(owner, { kind: "removed", entry });
    }
  }
}
