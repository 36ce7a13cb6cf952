import type { PeerId } from "@mosaik/primitives";
import type { SubjectPattern } from "../topics/subject-tags.ts";
import type { PresenceDefinition } from "./define-presence.ts";

/**
 * An entry that shows a key as present under a subject, such as one browser tab of a user in a
 * room.
 */
export interface PresenceEntry<Metadata> {
  /** Identifies this entry in the whole network. It stays the same across updates, and is never used again. */
  readonly id: string;
  readonly subject: string;
  /** Who or what is present. Several entries may have the same key. */
  readonly key: string;
  readonly metadata: Metadata;
  /** The node that tracks the entry. */
  readonly peer: PeerId;
}

/** A change of presence. The entry of a `leave` has the metadata that the watch reported last. */
export type PresenceEvent<Metadata> =
  | { readonly kind: "join"; readonly entry: PresenceEntry<Metadata> }
  | {
      readonly kind: "update";
      readonly entry: PresenceEntry<Metadata>;
      readonly previous: PresenceEntry<Metadata>;
    }
  | { readonly kind: "leave"; readonly entry: PresenceEntry<Metadata> };

/**
 * An entry that this node tracks. It lasts until you close it, or until the node closes or crashes.
 */
export interface TrackedEntry<Input> extends AsyncDisposable {
  /** The id that lists and watches show for this entry. */
  readonly id: string;
  readonly subject: string;
  readonly key: string;
  /**
   * Replaces the metadata. Resolves when the change is queued for the watching nodes. If the
   * metadata has not changed, watchers get no event.
   *
   * @throws `INVALID_VALUE` or `TOO_LARGE` as in {@link Presence.track}, in which case the entry
   * keeps its metadata. `CLOSED` if the entry or the node is closed.
   * @example
   * ```ts
   * const entry = await node.presence.track(Online, "room.42", "ann", { typing: false });
   * await entry.update({ typing: true });
   * ```
   */
  update(metadata: Input): Promise<void>;
  /** Removes the entry, so that watchers get a `leave`. Idempotent, and never rejects. */
  close(): Promise<void>;
}

/**
 * The changes of presence under a pattern, for one `for await` loop. It begins with a `join` for each entry that is
 * present, and ends when it or the node is closed.
 *
 * A watch never misses anything, and never queues more than one event for an entry. If an entry changes again before
 * the loop has taken its event, the loop gets the net change: one update instead of two, or nothing for an entry that
 * has joined and left.
 */
export interface PresenceWatch<Metadata>
  extends AsyncIterable<PresenceEvent<Metadata>>,
    AsyncDisposable {
  /**
   * The matching entries that this node knows now, in no particular order, without asking other nodes. They may be ahead
   * of the events that the loop has taken. Empty once the watch has ended.
   */
  entries(): PresenceEntry<Metadata>[];
  /** Ends the watch, as leaving its loop does. Idempotent. */
  close(): Promise<void>;
}

/** Options of {@link Presence.list} and {@link Presence.watch}. */
export interface PresenceReadOptions {
  /** Makes `list()` reject with the signal's reason. A watch ends without an error, even while it is still opening. */
  readonly signal?: AbortSignal | undefined;
}

/** Tracks who is online, and where. It is `node.presence`. */
export interface Presence {
  /**
   * Adds an entry for a key under a subject. The entry lasts until you close it or this node stops.
   * Once the call has resolved, `list` shows the entry on every connected node.
   *
   * @param subject - Tokens separated by dots, such as `room.42`, without wildcards. To insert a
   * value, write `` subject`room.${id}` ``.
   * @param key - Any text of 1 to 1,024 characters, such as the id of a user.
   * @param options - `signal` closes the entry when it aborts. If the call is still waiting then,
   * it resolves with the closed entry.
   * @throws `TypeError` or `RangeError` if the subject or the key is invalid. `INVALID_VALUE` if
   * the metadata does not match the schema. `TOO_LARGE` if the metadata exceeds 16 KiB, or if this
   * node's entries for the definition would exceed 16 MiB. `CLOSED` if the node is closed.
   * @example
   * ```ts
   * const entry = await node.presence.track(Online, "room.42", "ann", { typing: false });
   *
   * // When Ann disconnects:
   * await entry.close();
   * ```
   */
  track<Metadata, Input>(
    definition: PresenceDefinition<Metadata, Input>,
    subject: string,
    key: string,
    metadata: NoInfer<Input>,
    options?: { readonly signal?: AbortSignal | undefined },
  ): Promise<TrackedEntry<Input>>;
  /**
   * Lists the entries under a subject or a pattern, from all connected nodes and in no particular
   * order. This takes one round trip to the nodes that track entries.
   *
   * The result may lack the entries of a node that has not answered within
   * `tuning.topics.peerWaitMs` (2 seconds by default, or up to 15 seconds while the first link to
   * that node is being set up or its entries are still arriving). It also lacks the entries of a node that denies this node access,
   * which is logged as a warning.
   *
   * @param subjects - One subject as a string, or several as a pattern, such as
   * `` pattern`room.*` ``. A string cannot have wildcards.
   * @throws `TypeError` or `RangeError` if the subject is invalid or has a wildcard. `CLOSED` if the
   * node is closed. The reason of `signal` if it aborts.
   * @example
   * ```ts
   * const entries = await node.presence.list(Online, "room.42");
   * const users = new Set(entries.map(({ key }) => key)); // a user may have several entries
   * ```
   */
  list<Metadata, Input>(
    definition: PresenceDefinition<Metadata, Input>,
    subjects: string | SubjectPattern,
    options?: PresenceReadOptions,
  ): Promise<PresenceEntry<Metadata>[]>;
  /**
   * Watches the entries under a subject or a pattern. Resolves when the current entries have
   * arrived, as `list` does. The watch yields a `join` for each of them, and then every change.
   *
   * @param subjects - One subject as a string, or several as a pattern, such as
   * `` pattern`room.*` ``. A string cannot have wildcards.
   * @throws `TypeError` or `RangeError` if the subject is invalid or has a wildcard. `CLOSED` if the
   * node is closed.
   * @example
   * ```ts
   * await node.presence.track(Online, "room.42", "ann", { typing: false });
   *
   * for await (const { kind, entry } of await node.presence.watch(Online, pattern`room.*`)) {
   *   console.log(kind, entry.key, entry.subject); // join ann room.42
   *   if (entry.key === "ann") break;
   * }
   * ```
   */
  watch<Metadata, Input>(
    definition: PresenceDefinition<Metadata, Input>,
    subjects: string | SubjectPattern,
    options?: PresenceReadOptions,
  ): Promise<PresenceWatch<Metadata>>;
}
