import { MosaikError } from "@mosaik/primitives";
import {
  closeOnAbort,
  encodeHex,
  equalBytes,
  formatBytes,
  waitUnlessAborted,
} from "@mosaik/primitives/internal";
import { presenceLimits } from "../topics/config.ts";
import { encodeTopicValue, type TopicFormat } from "../topics/define-topic.ts";
import type { Exchange } from "../topics/exchange.ts";
import type { EncodedMessage } from "../topics/publisher/overflow.ts";
import type { Publisher } from "../topics/publisher/publisher.ts";
import type { TopicIdentity } from "../topics/rights.ts";
import {
  type Announcement,
  type EncodedEntry,
  EntryTable,
  encodeAnnouncement,
  idBytes,
} from "./entry-table.ts";
import type { TrackedEntry } from "./presence.ts";
import { entryId } from "./replica.ts";

/** The entries that this node tracks for one definition. It sends them to the nodes that want them. */
export class Tracker {
  readonly entries: EntryTable<EncodedEntry> = new EntryTable();
  readonly #publisher: Publisher;
  readonly #tellOwnNode: (announcement: Announcement) => void;
  /** The listeners on the signals of entries, by the ids of the entries. */
  readonly #aborting = new Map<string, Disposable>();
  #isClosed = false;

  constructor(
    exchange: Exchange,
    definition: TopicIdentity,
    tellOwnNode: (announcement: Announcement) => void,
    released: () => void,
  ) {
    this.#publisher = exchange.publisher(definition, {
      snapshot: (patterns) => this.#snapshot(patterns),
      isEmpty: () => this.entries.size === 0,
      released,
    });
    this.#tellOwnNode = tellOwnNode;
  }

  async track<Metadata>(
    format: TopicFormat<Metadata>,
    subject: string,
    key: string,
    metadata: Uint8Array,
    signal: AbortSignal | undefined,
  ): Promise<TrackedEntry<unknown>> {
    const { peer, random, log } = this.#publisher.environment.context;
    const first = { id: encodeHex(random.bytes(idBytes)), subject, key, metadata };

    const update = async (input: unknown): Promise<void> => {
      this.#checkOpen();
      const entry = this.entries.get(first.id);
      if (entry === undefined) throw new MosaikError("CLOSED", "the presence entry is closed");
      const changed = encodeMetadata(format, input);
      if (!equalBytes(changed, entry.metadata)) await this.#set({ ...entry, metadata: changed });
    };
    const close = async (): Promise<void> => {
      const entry = this.entries.get(first.id);
      if (entry === undefined || this.#isClosed) return;
      this.entries.delete(entry);
      this.#aborting.get(entry.id)?.[Symbol.dispose]();
      this.#aborting.delete(entry.id);
      await this.#announce({ kind: "removed", entry });
    };

    if (!signal?.aborted) {
      const announced = Promise.all([this.#set(first), this.#publisher.ready]);
      if (signal) this.#aborting.set(first.id, closeOnAbort(signal, { close }, log));
      await waitUnlessAborted(announced, signal);
      this.#checkOpen();
    }
    return { id: entryId(peer, first), subject, key, update, close, [Symbol.asyncDispose]: close };
  }

  /** Other nodes need no message for each entry: they drop all entries of a node when its link ends. */
  close(): void {
    this.#isClosed = true;
    for (const aborting of this.#aborting.values()) aborting[Symbol.dispose]();
  }

  #checkOpen(): void {
    if (this.#isClosed) throw new MosaikError("CLOSED", "the presence service is closed");
  }

  #set(entry: EncodedEntry): Promise<void> | undefined {
    // A snapshot of all entries must fit into the queue of a link, with room for the changes that follow it.
    const bytesMax = this.#publisher.environment.tuning.queueBytes / 2;
    if (this.entries.bytesWith(entry) > bytesMax) {
      throw new MosaikError(
        "TOO_LARGE",
        `the entries that this node tracks for the presence "${this.#publisher.topic.name}" would exceed ${formatBytes(bytesMax)}: close the entries that you no longer need, use smaller metadata, or raise tuning.topics.queueBytes on all nodes`,
      );
    }
    this.entries.set(entry);
    return this.#announce({ kind: "set", entry });
  }

  #announce(announcement: Announcement): Promise<void> | undefined {
    this.#tellOwnNode(announcement);
    return this.#publisher.publish(announcement.entry.subject, encodeAnnouncement(announcement));
  }

  *#snapshot(patterns: readonly string[]): Iterable<EncodedMessage> {
    for (const entry of new Set(patterns.flatMap((pattern) => this.entries.matching(pattern)))) {
      yield { subject: entry.subject, bytes: encodeAnnouncement({ kind: "snapshot", entry }) };
    }
  }
}

/**
 * Validates metadata, and encodes it into bytes of its own.
 *
 * @throws `INVALID_VALUE` or `TOO_LARGE`.
 */
export function encodeMetadata<Metadata>(
  format: TopicFormat<Metadata>,
  input: unknown,
): Uint8Array {
  const bytes = encodeTopicValue(format, input);
  const { metadataBytesMax } = presenceLimits;
  if (bytes.byteLength <= metadataBytesMax) return new Uint8Array(bytes);
  const message = `the encoded metadata has ${bytes.byteLength} bytes; at most ${metadataBytesMax} are allowed`;
  throw new MosaikError("TOO_LARGE", message, { data: { bytes: bytes.byteLength } });
}
