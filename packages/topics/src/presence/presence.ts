import type { PeerId } from "@mosaik/primitives";
import type { Service } from "@mosaik/transport";
import type { PresenceDefinition } from "./define-presence.ts";

/** One presence of a key under a subject, such as one browser tab of a user in a room. */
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

/** An entry that this node tracks. It lasts until it is closed, or until this run of the node ends. */
export interface TrackedEntry<Input> extends AsyncDisposable {
  /** The id that lists and watches show for this entry. */
  readonly id: string;
  readonly subject: string;
  readonly key: string;
  /**
   * Replaces the metadata. Resolves when the change is queued for the watching nodes. Metadata that has not changed
   * causes no event.
   *
   * @throws `INVALID_VALUE` or `TOO_LARGE`, as `track` does: the entry keeps its metadata. `CLOSED` if the entry or the
   * node is closed.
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
  /** Rejects the call with the signal's reason, or ends a watch that has begun. */
  readonly signal?: AbortSignal | undefined;
}

/** Tracks who is online, and where. It is `node.presence`. */
export interface Presence extends Service {
  /**
   * Makes a key present under a subject, until the entry is closed or this node ends. Once this has resolved, `list`
   * shows the entry on every connected node.
   *
   * @param subject - Tokens with dots between them, such as `room.42`, without wildcards.
   * @param key - Any text of 1 to 1,024 characters, such as the id of a user.
   * @throws `TypeError` or `RangeError` if the subject or the key is not valid. `INVALID_VALUE` if the metadata does not
   * fit the schema. `TOO_LARGE` if it has more than 16 KiB, or if this node's entries of the definition would exceed
   * 16 MiB. `CLOSED` if the node is closed.
   * @example
   * ```ts
   * import { definePresence } from "mosaik";
   * import { createTestNode } from "mosaik/testing";
   * import { z } from "zod";
   *
   * const Online = definePresence("online", { schema: z.object({ typing: z.boolean() }) });
   * await using node = await createTestNode();
   *
   * const entry = await node.presence.track(Online, "room.42", "ann", { typing: false });
   * await entry.update({ typing: true });
   * await entry.close();
   * ```
   */
  track<Metadata, Input>(
    definition: PresenceDefinition<Metadata, Input>,
    subject: string,
    key: string,
    metadata: NoInfer<Input>,
  ): Promise<TrackedEntry<Input>>;
  /**
   * Lists the entries of all connected nodes whose subjects match a pattern, in no particular order. It takes one round
   * trip to the nodes that track entries. A node that has not answered after `tuning.topics.peerWaitMs`, by default
   * 2 seconds, is not waited for, so its entries may be absent. So are those of a node that refuses this one, which is
   * logged as a warning. A node to which the first link is still being set up is waited for up to 15 seconds.
   *
   * @param pattern - A subject, in which `*` matches one token and a final `>` matches one or more.
   * @throws `TypeError` or `RangeError` if the pattern is not valid. `CLOSED`
   * if the node is closed. The reason of `signal` when it aborts.
   * @example
   * ```ts
   * import { definePresence } from "mosaik";
   * import { createTestNode } from "mosaik/testing";
   * import { z } from "zod";
   *
   * const Online = definePresence("online", { schema: z.object({ device: z.string() }) });
   * await using node = await createTestNode();
   * await node.presence.track(Online, "room.42", "ann", { device: "phone" });
   * await node.presence.track(Online, "room.42", "ann", { device: "laptop" });
   *
   * const entries = await node.presence.list(Online, "room.42");
   * console.log(new Set(entries.map(({ key }) => key)).size); // 1 user, on 2 devices
   * ```
   */
  list<Metadata, Input>(
    definition: PresenceDefinition<Metadata, Input>,
    pattern: string,
    options?: PresenceReadOptions,
  ): Promise<PresenceEntry<Metadata>[]>;
  /**
   * Follows the entries whose subjects match a pattern. Resolves when the present entries have arrived, as `list` does.
   *
   * @throws The same errors as {@link Presence.list}.
   * @example
   * ```ts
   * import { definePresence } from "mosaik";
   * import { createTestNode } from "mosaik/testing";
   * import { z } from "zod";
   *
   * const Online = definePresence("online", { schema: z.object({ typing: z.boolean() }) });
   * await using node = await createTestNode();
   * await node.presence.track(Online, "room.42", "ann", { typing: false });
   *
   * for await (const { kind, entry } of await node.presence.watch(Online, "room.*")) {
   *   console.log(kind, entry.key, entry.subject); // join ann room.42
   *   if (entry.key === "ann") break;
   * }
   * ```
   */
  watch<Metadata, Input>(
    definition: PresenceDefinition<Metadata, Input>,
    pattern: string,
    options?: PresenceReadOptions,
  ): Promise<PresenceWatch<Metadata>>;
}
