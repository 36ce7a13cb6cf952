/**
 * The checkpoint of a view, which all nodes share. It is stored in an ordinary map, so it has the quota, the grants and
 * the backups of a map, and the data nodes know nothing about views.
 *
 * | key | value |
 * |---|---|
 * | `h` | the {@link CheckpointHead}, which names the complete checkpoint |
 * | `c` id, number | a chunk of the entries of the checkpoint with this id |
 * | `t` | nothing: whoever adds it may write the next checkpoint, and it expires when another one is due |
 *
 * @module
 */

import { digest, isMosaikError, MosaikError } from "@mosaik/primitives";
import { concatBytes, inBatches, type Layout, layout } from "@mosaik/primitives/internal";
import type { KeyspaceClient, OrderOptions, WaitOptions } from "../../client/client.ts";
import {
  addEntries,
  deleteEntries,
  getValue,
  swapEntry,
} from "../../collections/map/operations.ts";
import { readPage } from "../../engine/common-operations.ts";
import { decodeKey, encodeKey } from "../../engine/encoding/key-format.ts";
import { Values } from "../../engine/encoding/values.ts";
import { type Call, type CollectionRef, call } from "../../engine/operation.ts";
import { defaultSpace } from "../../engine/spaces/names.ts";
import { counterKey, type Key, type Range } from "../../engine/table.ts";
import { type PageRequest, readEvents } from "../event-log/operations/log-operations.ts";
import { readSizedPage, type SizedPage } from "../event-log/sized-page.ts";
import { checkpointBytesPerMs, checkpointIntervalMs, chunkBytes } from "./config.ts";
import { isRestored } from "./copies.ts";
import type { LogViewDefinition } from "./define-view.ts";
import { Entries } from "./entries.ts";

/** How far a view has come in its log. */
export interface ViewProgress {
  readonly nextOffset: number;
  /** A version of the key space at which the log had the events before that offset. */
  readonly version: number;
  /** How many of those events the view lacks. The items that the log itself lacks are not among them. */
  readonly missed: number;
}

/** The state of a view. */
export interface Checkpoint<Value> {
  readonly progress: ViewProgress;
  readonly entries: Entries<Value>;
}

interface CheckpointHead extends ViewProgress {
  /** The version of the write with which its writer acquired the writer lease, so later checkpoints have higher ids. */
  readonly id: number;
  readonly chunks: number;
  readonly bytes: number;
}

const count = layout.uint();
const headLayout: Layout<CheckpointHead> = layout.struct({
  nextOffset: count,
  version: count,
  missed: count,
  id: count,
  chunks: count,
  bytes: count,
});
/** A chunk holds a batch of entries. If one value makes the batch too large, the batch `continues` in the next chunk. */
const chunkLayout = layout.struct({ continues: layout.flag, bytes: layout.bytes() });
const batchLayout = layout.list(layout.tuple(layout.latin1(), layout.bytes()));

const headKey = "h";
/** An entry with a TTL. Only the node that has created it may write a checkpoint. */
const writerLeaseKey = "t";
const chunkKey = (id: number, at: number): Key => `c${counterKey(id)}${counterKey(at)}`;

/** Loads and saves the checkpoint of one version of a view. */
export class ViewCheckpoints<Value> {
  collection: CollectionRef;
  readonly #client: KeyspaceClient;
  readonly #view: LogViewDefinition<unknown, Value>;
  readonly #log: CollectionRef;
  readonly #values: Values<Value>;
  readonly #wait: OrderOptions;

  constructor(
    client: KeyspaceClient,
    view: LogViewDefinition<unknown, Value>,
    version: number,
    signal: AbortSignal,
  ) {
    const log = view.from;
    // The data nodes compare the codec, and so refuse another format, or a view of another log that has the same name.
    const codec = `view-${digest("mosaik/view/1", log.name, view.codec.id).slice(0, 16)}`;
    this.collection = { name: `view.${view.name}.v${version}`, kind: "map", codec };
    this.#client = client;
    this.#view = view;
    this.#log = log;
    this.#values = new Values(this.collection.name, undefined, view.codec);
    this.#wait = { signal, isInternal: true };
  }

  /** Loads the checkpoint, if a view with this progress would gain by it. */
  async load(own: ViewProgress): Promise<Checkpoint<Value> | undefined> {
    for (let damaged: number | undefined; ; ) {
      const { head, first } = await this.#readHead();
      if (head === undefined || first === undefined) return undefined;
      // A view never goes back, because its callers may have waited for an offset.
      if (head.nextOffset <= own.nextOffset || !isBetter(head, own, first)) return undefined;
      if (head.id === damaged) throw new MosaikError("CORRUPT_DATA", "a part of it was deleted");
      const entries = await this.#readEntries(head);
      if (entries !== undefined) return { progress: head, entries };
      damaged = head.id; // unless another checkpoint has just replaced it
    }
  }

  /** Replaces the checkpoint, unless that is at least as good. Returns false if the writer lease is taken. */
  async save(progress: ViewProgress, entries: Iterable<[string, Value]>): Promise<boolean> {
    const { stored, head, first } = await this.#readHead();
    if (head !== undefined && first !== undefined && !isBetter(progress, head, first)) return true;
    const lifetime = Math.max(
      checkpointIntervalMs,
      Math.ceil((head?.bytes ?? 0) / checkpointBytesPerMs),
    );
    const acquired = await this.#client.write(
      [
        call(this.collection, addEntries, {
          entries: [[writerLeaseKey, new Uint8Array()]],
          lifetime,
        }),
      ],
      this.#wait,
    );
    if (acquired.outputs[0] === 0) return false;
    const id = acquired.version;
    const deleteOwn = () => this.#delete({ start: chunkKey(id, 0), end: chunkKey(id + 1, 0) });
    const size = await this.#writeEntries(id, entries).catch(async (error: unknown) => {
      await deleteOwn(); // half a checkpoint must not fill the key space
      throw error;
    });
    const next = layout.encode(headLayout, { ...progress, id, ...size });
    const swap = { key: headKey, expected: stored ?? null, next, lifetime: "forever" } as const;
    // The read refuses the write if the log was dropped or restored since these events were folded.
    const check = call(this.#log, readEvents, requestAfter(progress));
    const calls = [check, call(this.collection, swapEntry, swap)];
    const isSwapped = (await this.#client.write(calls, this.#wait)).outputs[1] === true;
    // Writers with lower ids expect an earlier head, so their chunks can never be used again.
    if (isSwapped) await this.#delete({ start: chunkKey(0, 0), end: chunkKey(id, 0) });
    else await deleteOwn();
    return isSwapped;
  }

  /** Reads the head, and the first offset of the log. That offset is `undefined` if the head belongs to a former log. */
  async #readHead(): Promise<{
    stored?: Uint8Array;
    head?: CheckpointHead;
    first?: number | undefined;
  }> {
    // A checkpoint is replaced in one write with a read of its log, so a new one is created wherever the log is now.
    const space = await this.#client.locate(this.#log, this.#wait);
    if (space !== (this.collection.space ?? defaultSpace))
      this.collection = { ...this.collection, space };
    await this.#client.locate(this.collection, this.#wait);
    const stored = await this.#run(call(this.collection, getValue, headKey));
    if (stored === undefined) return {};
    const head = layout.decode(headLayout, stored);
    const page = await pageAfter(this.#client, this.#log, head, this.#wait);
    return { stored, head, first: page?.output.first };
  }

  async #readEntries({ id, chunks }: CheckpointHead): Promise<Entries<Value> | undefined> {
    const entries = new Entries(this.#view);
    const parts: Uint8Array[] = [];
    for (let at = 0; at < chunks; at++) {
      const stored = await this.#run(call(this.collection, getValue, chunkKey(id, at)));
      if (stored === undefined) return undefined;
      const { continues, bytes } = layout.decode(chunkLayout, stored);
      parts.push(bytes);
      if (continues) continue;
      for (const [key, value] of layout.decode(batchLayout, concatBytes(...parts.splice(0))))
        entries.set(String(decodeKey(key)), this.#values.decode(value));
    }
    return entries;
  }

  async #writeEntries(
    id: number,
    entries: Iterable<[string, Value]>,
  ): Promise<Omit<CheckpointHead, keyof ViewProgress | "id">> {
    const size = { chunks: 0, bytes: 0 };
    const batches = inBatches(this.#encode(entries), {
      bytesMax: chunkBytes,
      bytesOf: ([key, value]) => 8 + key.length + value.length,
    });
    for (const batch of batches) {
      const whole = layout.encode(batchLayout, batch);
      size.bytes += whole.length;
      for (let from = 0; from < whole.length; from += chunkBytes) {
        const to = from + chunkBytes;
        const chunk = { continues: to < whole.length, bytes: whole.subarray(from, to) };
        const entry = [chunkKey(id, size.chunks++), layout.encode(chunkLayout, chunk)] as const;
        await this.#run(
          call(this.collection, addEntries, { entries: [entry], lifetime: "forever" }),
        );
      }
    }
    return size;
  }

  *#encode(entries: Iterable<[string, Value]>): Generator<[Key, Uint8Array]> {
    for (const [key, value] of entries) {
      const bytes = this.#values.encode(value, key);
      // A node that continued from a changed value would come to another result than this one.
      if (!isRestored(this.#values.decode(bytes), value)) {
        const message = `the codec does not restore the value of "${key}" as it is; use plain data without instances of classes, objects without a prototype or two references to one object, or give the view a codec that restores them`;
        throw new MosaikError("INVALID_VALUE", message);
      }
      yield [encodeKey(key), bytes];
    }
  }

  async #delete(range: Range): Promise<void> {
    for (let isDone = false; !isDone; ) {
      const { entries, isLast } = await this.#run(call(this.collection, readPage, range));
      const keys = entries.map(([key]) => key);
      if (keys.length > 0) await this.#run(call(this.collection, deleteEntries, keys));
      isDone = isLast;
    }
  }

  #run<Output>(request: Call<Output>): Promise<Output> {
    return this.#client.run(request, this.#wait);
  }
}

/** Whether `a` will lack fewer events than `b` in a log that now begins at `first`, or as few and has come further. */
function isBetter(a: ViewProgress, b: ViewProgress, first: number): boolean {
  const lacks = ({ missed, nextOffset }: ViewProgress) => missed + Math.max(0, first - nextOffset);
  return lacks(a) === lacks(b) ? a.nextOffset > b.nextOffset : lacks(a) < lacks(b);
}

function requestAfter({ nextOffset, version }: ViewProgress): PageRequest {
  return { start: { kind: "resume", offset: nextOffset, version }, scale: 1 };
}

/** Reads the events that follow a progress. The result is `undefined` if the log was dropped or rolled back since. */
export async function pageAfter(
  client: KeyspaceClient,
  log: CollectionRef,
  progress: ViewProgress,
  options: WaitOptions | undefined,
): Promise<SizedPage | undefined> {
  try {
    return await readSizedPage(client, log, requestAfter(progress), (read) =>
      client.read(read, options),
    );
  } catch (error) {
    // Without an offset, the error says that the whole key space is lost.
    if (isMosaikError(error, "DATA_LOST") && error.data?.["offset"] !== undefined) return undefined;
    throw error;
  }
}
