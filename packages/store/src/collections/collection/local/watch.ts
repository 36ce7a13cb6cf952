import { type ChangeStream, isMosaikError, type MosaikError } from "@mosaik/primitives";
import {
  BoundedQueue,
  changeStream,
  checkInteger,
  type OptionNames,
  onAbort,
} from "@mosaik/primitives/internal";
import type { KeyspaceClient, WaitOptions } from "../../../client/client.ts";
import type { CollectionRef } from "../../../engine/operation.ts";
import type { Key } from "../../../engine/table.ts";
import type { Change } from "../../../engine/wire.ts";
import { watchBufferBytesMax } from "../config.ts";
import { type Commit, Feed, type Follower, throwUnlessClosed } from "./feed.ts";
import { type ReplicaSource, snapshotSource } from "./replica.ts";

/** Options of `watch()`. */
export interface WatchOptions extends WaitOptions {
  /**
   * Starts the watch after this version, which comes from an earlier event or from a replica. If
   * the version is too old or is 0, the first event is a `resync`. Default: the watch starts when
   * its request reaches a data node. If that data node lags, the watch begins with some earlier changes.
   */
  readonly after?: number | undefined;
  /** Ends the iteration, without an error, when it aborts. */
  readonly signal?: AbortSignal | undefined;
}

export const watchOptions: OptionNames<WatchOptions> = { after: true, signal: true };

/** Replaces a change whose key or value does not match this node's schema. */
export interface UnreadableChange {
  readonly kind: "unreadable";
  /** The reason. If the collection has keys, `error.data.key` is the key. */
  readonly error: MosaikError<"UNREADABLE_VALUE">;
}

/** An event of `watch()`: either the changes of one write, or a `resync` with the whole content. */
export type WatchEvent<View, Event> =
  | {
      /** One write or transaction has changed the collection. */
      readonly kind: "changed";
      /** The version of the key space after the write. Pass it as `after` to resume from here. */
      readonly version: number;
      /** The changes, in order. */
      readonly changes: readonly (Event | UnreadableChange)[];
    }
  | {
      /**
       * Changes were missed, because the watcher was too slow or away for too long, or the key space was restored.
       * Replace whatever you derived from earlier events with `view`.
       *
       * A restart of the data nodes sometimes causes a resync too.
       */
      readonly kind: "resync";
      /** The version of the key space that `view` shows. */
      readonly version: number;
      /** The watched entries at that version. It never changes. */
      readonly view: View;
    };

/** What a kind of collection adds to the generic watcher. */
export interface Tracking<View, Event> {
  /** Creates the kind's replica, which also serves as the view of a `resync`. */
  view(source: ReplicaSource): View;
  /** Describes a change, or returns `undefined` if it is internal, as in an index. @throws `UNREADABLE_VALUE`. */
  event(change: Change): Event | undefined;
}

/**
 * Follows the keys of a collection that begin with `prefix`. It subscribes at once, not at the first `next()`.
 *
 * @throws `RangeError` for an invalid `after`; `OVERLOADED`, `DATA_LOST` or `CLOSED`.
 */
export function watchChanges<View, Event>(
  client: KeyspaceClient,
  collection: CollectionRef,
  tracking: Tracking<View, Event>,
  options: WatchOptions | undefined,
  prefix: Key = "",
): ChangeStream<WatchEvent<View, Event>> {
  return changeStream(
    (ended) => new Watcher(client, collection, tracking, options ?? {}, prefix).open(ended),
    options?.signal,
  );
}

class Watcher<View, Event> implements Follower {
  needsCopy = false;
  readonly #client: KeyspaceClient;
  readonly #collection: CollectionRef;
  readonly #tracking: Tracking<View, Event>;
  readonly #feed: Feed;
  /** Bounded by `#waitingBytes`. */
  readonly #waiting = new BoundedQueue<Commit>(Number.MAX_SAFE_INTEGER);
  #waitingBytes = 0;
  #needsResync: boolean;
  #hasWarned = false;

  constructor(
    client: KeyspaceClient,
    collection: CollectionRef,
    tracking: Tracking<View, Event>,
    { after }: WatchOptions,
    prefix: Key,
  ) {
    if (after !== undefined) checkInteger(`"after" of a watch of "${collection.name}"`, after, 0);
    this.#client = client;
    this.#collection = collection;
    this.#tracking = tracking;
    this.#needsResync = after === 0;
    const start = { prefix, after: after === 0 ? undefined : after };
    this.#feed = Feed.join(client, collection, start, this);
  }

  committed(commit: Commit): void {
    if (this.#needsResync) return;
    this.#waitingBytes += commit.bytes;
    if (this.#waitingBytes > watchBufferBytesMax) this.missed();
    else this.#waiting.push(commit);
  }

  missed(): void {
    this.#needsResync = true;
    this.#waiting.clear();
    this.#waitingBytes = 0;
  }

  open(ended: AbortSignal): AsyncGenerator<WatchEvent<View, Event>, void> {
    onAbort(ended, () => {
      this.#waiting.clear();
      this.#feed.leave(this);
    });
    return this.#events(ended);
  }

  async *#events(signal: AbortSignal): AsyncGenerator<WatchEvent<View, Event>, void> {
    const feed = this.#feed;
    while (!signal.aborted) {
      const commit = this.#waiting.shift();
      if (commit !== undefined) {
        this.#waitingBytes -= commit.bytes;
        const changes = this.#describe(commit.changes);
        if (changes.length > 0) yield { kind: "changed", version: commit.version, changes };
      } else if (feed.failure !== undefined) {
        return throwUnlessClosed(feed);
      } else if (!this.#needsResync) {
        await feed.until(() => this.#waiting.length > 0 || this.#needsResync, signal);
      } else if (feed.isCurrent && feed.table !== undefined) {
        // The copy has the same version as the feed, so the next commit is the first commit that
        // the view lacks.
        const { version } = feed.table;
        const view = this.#tracking.view(snapshotSource(this.#collection, feed.table));
        this.#needsResync = false;
        this.#setNeedsCopy(false);
        yield { kind: "resync", version, view };
      } else {
        // Load the copy only when the loop asks for it, so that a stuck loop costs nothing.
        this.#setNeedsCopy(true);
        await feed.until(() => feed.isCurrent, signal);
      }
    }
  }

  #setNeedsCopy(needsCopy: boolean): void {
    this.needsCopy = needsCopy;
    this.#feed.review(this);
  }

  #describe(changes: readonly Change[]): (Event | UnreadableChange)[] {
    const events: (Event | UnreadableChange)[] = [];
    for (const change of changes) {
      try {
        const event = this.#tracking.event(change);
        if (event !== undefined) events.push(event);
      } catch (error) {
        if (!isMosaikError(error, "UNREADABLE_VALUE")) throw error;
        events.push({ kind: "unreadable", error });
        // A loop that handles only the kinds that it knows would silently skip this change.
        if (!this.#hasWarned) {
          const facts = { collection: this.#collection.name, error };
          this.#client.context.log.warn("a watcher cannot read a changed entry", facts);
        }
        this.#hasWarned = true;
      }
    }
    return events;
  }
}
