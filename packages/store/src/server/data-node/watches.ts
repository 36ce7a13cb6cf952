import type { MosaikError, PeerId } from "@mosaik/primitives";
import {
  bookkeepingBytes,
  messageBytesTarget,
  peerLimits,
  watchBacklogBytes,
} from "../../config.ts";
import { changeBytes, type LoggedChange } from "../../engine/change-log.ts";
import type { KeyspaceMachine } from "../../engine/machine.ts";
import type { EngineRef, Requirement } from "../../engine/operation.ts";
import { subjectOf } from "../../engine/spaces/names.ts";
import type { Key } from "../../engine/table.ts";
import { type Change, encodeChanges, type KeyspaceLink } from "../../engine/wire.ts";

/** One client's watch of the keys of a collection that begin with a prefix. */
export interface ServedWatch {
  readonly link: KeyspaceLink;
  readonly id: number;
  readonly collection: EngineRef;
  readonly prefix: Key;
  /**
   * The requirement that its client must meet for as long as the watch runs, or `undefined` if
   * every peer has every right.
   */
  readonly requirement: Requirement | undefined;
  /** The version up to which it has been sent all changes. It is kept only while the watch is not in a feed. */
  cursor: number;
  /** The feed that it is in while it is up to date. */
  feed: WatchGroup | undefined;
  /** Called when it has left its feed, and has to catch up. */
  readonly fellBehind: (watch: ServedWatch) => void;
  /** Called when it has to end, because this space no longer serves its collection. */
  readonly refused: (watch: ServedWatch, error: MosaikError) => void;
}

/** The up-to-date watches of the same keys. Their changes are collected and encoded once for all of them. */
interface WatchGroup {
  readonly watches: Set<ServedWatch>;
  pending: Change[];
}

/** The feeds of one collection. */
class Feeds {
  /** The feeds by the length of their prefix, and then by the prefix, so that a change needs few lookups. */
  readonly #byLength = new Map<number, Map<Key, WatchGroup>>();
  /** The number of feeds whose prefix begins with each byte. */
  readonly #initials = new Map<Key, number>();

  get isEmpty(): boolean {
    return this.#byLength.size === 0;
  }

  /** The feed of a prefix, which is created if there is none. */
  open(prefix: Key): WatchGroup {
    const byPrefix = this.#byLength.get(prefix.length) ?? new Map<Key, WatchGroup>();
    const known = byPrefix.get(prefix);
    if (known !== undefined) return known;
    const feed: WatchGroup = { watches: new Set(), pending: [] };
    this.#byLength.set(prefix.length, byPrefix.set(prefix, feed));
    this.#count(prefix.charAt(0), 1);
    return feed;
  }

  delete(prefix: Key): void {
    const byPrefix = this.#byLength.get(prefix.length);
    if (byPrefix?.delete(prefix)) this.#count(prefix.charAt(0), -1);
    if (byPrefix?.size === 0) this.#byLength.delete(prefix.length);
  }

  /** False if no feed wants a change whose key begins with this byte. Clearing has no key, and concerns all feeds. */
  mayWant(initial: Key): boolean {
    return initial === "" || this.#initials.has(initial) || this.#initials.has("");
  }

  *of(change: Change): Generator<WatchGroup> {
    if (change.kind === "cleared") return yield* this.all();
    for (const [length, byPrefix] of this.#byLength) {
      const feed = byPrefix.get(change.key.slice(0, length));
      if (feed !== undefined) yield feed;
    }
  }

  *all(): Generator<WatchGroup> {
    for (const byPrefix of this.#byLength.values()) yield* byPrefix.values();
  }

  #count(initial: Key, change: 1 | -1): void {
    const count = (this.#initials.get(initial) ?? 0) + change;
    if (count === 0) this.#initials.delete(initial);
    else this.#initials.set(initial, count);
  }
}

/** Changes for one message, and the version up to which they are complete. */
interface ChangeChunk {
  readonly version: number;
  readonly changes: Uint8Array;
  /** False if it ends in the middle of a later version. */
  readonly isWhole: boolean;
}

/**
 * Sends changes to the watches of all clients.
 *
 * Nothing is buffered for a slow client. When its link is full, its watch leaves its feed and remembers a version;
 * when the link has drained, it catches up from the change log, or gets a `resync` if that no longer reaches back.
 */
export class Watches {
  /** The bytes of changes that each link has taken since it last had room. */
  readonly #backlogs = new WeakMap<ServedWatch["link"], number>();
  readonly #machine: KeyspaceMachine;
  /** The feeds of each collection that has any. */
  readonly #feeds = new Map<string, Feeds>();
  /** The version up to which the feeds have been sent all changes. */
  #sentVersion: number;

  constructor(machine: KeyspaceMachine) {
    this.#machine = machine;
    this.#sentVersion = machine.head.version;
  }

  /** Sends the feeds what has changed since the last call. */
  flush(): void {
    const { store, head } = this.#machine;
    const from = this.#sentVersion;
    this.#sentVersion = head.version;
    if (this.#feeds.size === 0 || from === head.version) return;
    if (head.pastMoves.changedAt > from) this.#followMoves(from);
    if (!store.log.covers(from)) {
      for (const watch of this.#watchesInFeeds()) this.#resync(watch);
      return;
    }
    const touched = new Set<WatchGroup>();
    let last: EngineRef | undefined;
    let lastFeeds: Feeds | undefined;
    const feedsOf = (collection: EngineRef): Feeds | undefined => {
      // Changes come in long runs of one collection, and its key is costly to build and to hash.
      if (collection !== last) lastFeeds = this.#feeds.get(feedKey(collection));
      last = collection;
      return lastFeeds;
    };
    // Most changes need not be decoded. Workers, for example, follow only a few of the entries of their queue.
    const wanted = store.log.wantedAfter(
      from,
      (collection, initial) => feedsOf(collection)?.mayWant(initial) === true,
    );
    for (const { collection, change } of wanted) {
      for (const feed of feedsOf(collection)?.of(change) ?? []) {
        feed.pending.push(change);
        touched.add(feed);
      }
    }
    for (const feed of touched) {
      const parts = [...inMessages(feed.pending, from, head.version)];
      feed.pending = [];
      // One peer with thousands of watches of the same keys must not delay every write to those keys.
      const served =
        feed.watches.size > peerLimits.sameWatches ? new Map<PeerId, number>() : undefined;
      for (const watch of [...feed.watches]) {
        const count = (served?.get(watch.link.peer) ?? 0) + 1;
        served?.set(watch.link.peer, count);
        if (this.#isBackedUp(watch) || count > peerLimits.sameWatches) {
          this.remove(watch);
          watch.cursor = from;
          watch.fellBehind(watch);
        } else for (const part of parts) this.#send(watch, part);
      }
    }
  }

  /**
   * Sends a watch the changes after its cursor while its link has room, and then adds the watch to
   * its feed.
   */
  catchUp(watch: ServedWatch): void {
    this.flush();
    const { link } = watch;
    const { moves } = this.#machine;
    const subject = subjectOf(watch.collection);
    const { arrival, departure } = moves.placeOf(subject);
    const refusal = moves.refusal(subject, "read");
    // A watch that has seen all changes before the freeze goes on at the target without a gap.
    if (watch.cursor >= arrival.frozenAt) watch.cursor = Math.max(watch.cursor, arrival.movedAt);
    const { cursor, prefix } = watch;
    const { log } = this.#machine.store;
    const isCovered =
      cursor >= arrival.movedAt && log.covers(cursor) && cursor <= this.#sentVersion;
    if (refusal !== undefined) {
      if (isCovered && departure !== undefined && cursor < departure.movedAt)
        this.#sendLastChanges(watch, Math.max(cursor, departure.frozenAt));
      return watch.refused(watch, refusal);
    }
    if (!isCovered) this.#resync(watch);
    else {
      for (const { isWhole, ...part } of inMessages(
        changesFor(watch, log.after(cursor, watch.collection.name, prefix)),
        cursor,
        this.#sentVersion,
      )) {
        this.#send(watch, part);
        watch.cursor = part.version;
        // A version must not be sent in part and then again, so the watch pauses only at the end of
        // a version.
        if (isWhole && link.full && part.version < this.#sentVersion) return;
      }
    }
    this.#add(watch);
  }

  remove(watch: ServedWatch): void {
    const { feed, collection, prefix } = watch;
    watch.feed = undefined;
    feed?.watches.delete(watch);
    if (feed?.watches.size !== 0) return;
    const feeds = this.#feeds.get(feedKey(collection));
    feeds?.delete(prefix);
    if (feeds?.isEmpty) this.#feeds.delete(feedKey(collection));
  }

  /** Takes the watches out of their feeds whose collections have left, have arrived, or are arriving. */
  #followMoves(from: number): void {
    const { moves } = this.#machine;
    for (const watch of [...this.#watchesInFeeds()]) {
      const { collection } = watch;
      const { arrival, departure } = moves.placeOf(subjectOf(collection));
      if ((departure ?? arrival).movedAt <= from && !moves.isHidden(collection.name)) continue;
      this.remove(watch);
      watch.cursor = from;
      watch.fellBehind(watch);
    }
  }

  /** Sends what had changed before a collection was frozen. If they are too many, the target reports a gap instead. */
  #sendLastChanges(watch: ServedWatch, upTo: number): void {
    const { cursor, collection, prefix } = watch;
    const logged = this.#machine.store.log.after(cursor, collection.name, prefix);
    const changes = [...changesFor(watch, logged)].filter(({ version }) => version < upTo);
    for (const { isWhole, ...part } of inMessages(changes, cursor, upTo)) {
      this.#send(watch, part);
      if (isWhole && this.#isBackedUp(watch)) return;
    }
  }

  #send(
    { link, id }: ServedWatch,
    { version, changes }: { version: number; changes: Uint8Array },
  ): void {
    if (link.full)
      this.#backlogs.set(
        link,
        (this.#backlogs.get(link) ?? 0) + changes.byteLength + bookkeepingBytes,
      );
    else this.#backlogs.delete(link);
    link.send({ kind: "changes", id, version, changes });
  }

  #isBackedUp({ link }: ServedWatch): boolean {
    return link.full && (this.#backlogs.get(link) ?? 0) >= watchBacklogBytes;
  }

  #add(watch: ServedWatch): void {
    const { collection, prefix } = watch;
    const feeds = this.#feeds.get(feedKey(collection)) ?? new Feeds();
    this.#feeds.set(feedKey(collection), feeds);
    watch.feed = feeds.open(prefix);
    watch.feed.watches.add(watch);
  }

  #resync({ link, id }: ServedWatch): void {
    link.send({ kind: "resync", id, version: this.#sentVersion });
  }

  *#watchesInFeeds(): Generator<ServedWatch> {
    for (const feeds of this.#feeds.values()) {
      for (const feed of feeds.all()) yield* feed.watches;
    }
  }
}

/** A name may be dropped and used for another kind, whose entries the old watchers could not read. */
function feedKey({ name, kind, codec }: EngineRef): string {
  return `${kind}\n${codec}\n${name}`;
}

function* changesFor(watch: ServedWatch, logged: Iterable<LoggedChange>): Generator<Change> {
  const { kind, codec } = watch.collection;
  for (const { collection, change } of logged) {
    if (collection.kind === kind && collection.codec === codec) yield change;
  }
}

/**
 * Splits the changes after the version `from`, which are complete up to the version `upTo`, into
 * messages.
 */
function* inMessages(
  changes: Iterable<Change>,
  from: number,
  upTo: number,
): Generator<ChangeChunk> {
  let version = from;
  let part: Change[] = [];
  let bytes = 0;
  for (const change of changes) {
    const last = part.at(-1)?.version;
    if (last !== undefined && bytes >= messageBytesTarget) {
      const isWhole = last < change.version;
      if (isWhole) version = last;
      yield { version, isWhole, changes: encodeChanges(part) };
      part = [];
      bytes = 0;
    }
    part.push(change);
    bytes += changeBytes(change);
  }
  yield { version: upTo, isWhole: true, changes: encodeChanges(part) };
}
