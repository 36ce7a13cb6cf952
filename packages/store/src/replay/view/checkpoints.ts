/**
 * The checkpoint of a view, which all nodes share. It is stored in an ordinary map, so it has the quota, the grants and
 * the backups of a map, and the data nodes know nothing about views.
 *
 * | key | value |
 * |---|---|
 * | `h` | the {@link CheckpointHead}, which names the complete checkpoint |
 * | `c` id, number | a chunk of the entries of the checkpoint with this id |
 * | `c` id, `s` | its samples, if its writer has taken any |
 * | `c` id, `se` | the events of those samples, if its writer has stored them |
 * | `c` id, `w` | when it was written, if its writer has noted that |
 * | `t` | nothing: whoever adds it may write the next checkpoint, and it expires when another one is due |
 * | `l` | nothing: whoever adds it may write a last checkpoint as its view closes, and then removes it |
 *
 * The samples and the time lie among the chunks, so they are deleted with their checkpoint.
 *
 * @module
 */

import { digest } from "@mosaik/primitives";
import { type Layout, layout } from "@mosaik/primitives/internal";
import type { KeyspaceClient, OrderOptions } from "../../client/client.ts";
import type { PageReader } from "../../client/read-ahead.ts";
import {
  addEntries,
  deleteEntries,
  expireEntry,
  getTtl,
  getValue,
  swapEntry,
} from "../../collections/map/operations.ts";
import { readPage } from "../../engine/common-operations.ts";
import { type Call, type CollectionRef, call } from "../../engine/operation.ts";
import { counterKey, type Key, type Range } from "../../engine/table.ts";
import { readEvents } from "../event-log/operations/log-operations.ts";
import { EntryFormat } from "./chunks.ts";
import { leaseRenewalMs } from "./config.ts";
import type { VersionedView } from "./define-view.ts";
import type { ReportedView } from "./diagnostics.ts";
import { pageAfter, requestAfter, type ViewProgress } from "./progress.ts";
import { decodeSamples, encodeSamples, type Sample } from "./samples.ts";

/** Says how far a checkpoint has come, and where its entries are. */
export interface CheckpointHead extends ViewProgress {
  /** The version of the write with which its writer acquired the writer lease, so later checkpoints have higher ids. */
  readonly id: number;
  readonly chunks: number;
  readonly bytes: number;
}

/** What a map of checkpoints held when it was read. */
export interface StoredCheckpoint {
  /** The encoded head, which a writer expects when it replaces it. */
  readonly encoded: Uint8Array | undefined;
  /** Absent if there is no checkpoint, or only one of a log that was dropped or rolled back since. */
  readonly head: CheckpointHead | undefined;
  /** The first offset that the log still had. It is 0 without a head. */
  readonly first: number;
}

/** What a checkpoint is written from. */
export interface ViewSnapshot<Value> {
  readonly progress: ViewProgress;
  readonly entries: Iterable<[string, Value]>;
  readonly samples: readonly Sample[];
}

/** The right to write one checkpoint. */
export interface WriterLease {
  readonly key: Key;
  /** The id of that checkpoint. */
  readonly id: number;
  readonly lifetimeMs: number;
  /** When it expires at the earliest, on the monotonic clock. */
  readonly untilMs: number;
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
const writtenLayout = layout.struct({ atMs: layout.float });

const headKey = "h";
/** An entry with a TTL. Only the node that has created it may write a checkpoint. */
const writerLeaseKey = "t";
/** The same among the nodes that close, which cannot wait for the writer lease. */
const closingLeaseKey = "l";
const chunkKey = (id: number, at: number): Key => `c${counterKey(id)}${counterKey(at)}`;
const samplesKey = (id: number): Key => `c${counterKey(id)}s`;
const sampledEventsKey = (id: number): Key => `c${counterKey(id)}se`;
const writtenKey = (id: number): Key => `c${counterKey(id)}w`;

/** Reads and writes the checkpoint of one version of a view. Its callers decide when. */
export class ViewCheckpoints<Value> {
  readonly format: EntryFormat<Value>;
  readonly #client: KeyspaceClient;
  readonly #log: CollectionRef;
  readonly #wait: OrderOptions;
  readonly #onAnswer: (() => void) | undefined;
  #collection: CollectionRef;
  /** The head that was last read or written, and when it was written, on the monotonic clock. */
  #seen: { readonly head: CheckpointHead; readonly writtenMs: number | undefined } | undefined;

  /** @param onAnswer - called whenever the data nodes have answered a request. */
  constructor(
    client: KeyspaceClient,
    view: VersionedView<Value>,
    signal: AbortSignal,
    onAnswer?: () => void,
  ) {
    const log = view.from;
    // The data nodes compare the codec, and so refuse another format, or a view of another log that has the same name.
    const codec = `view-${digest("mosaik/view/1", log.name, view.codec.id).slice(0, 16)}`;
    this.#collection = {
      name: `view.${view.name}.v${view.version}`,
      kind: "map",
      codec,
      space: log.space,
    };
    this.format = new EntryFormat(this.name, view.codec);
    this.#client = client;
    this.#log = log;
    this.#wait = { signal, isInternal: true };
    this.#onAnswer = onAnswer;
  }

  /** The name of the map. */
  get name(): string {
    return this.#collection.name;
  }

  /** The checkpoint as this node last saw it. */
  report(): ReportedView["checkpoint"] {
    if (this.#seen === undefined) return undefined;
    const { head, writtenMs } = this.#seen;
    if (writtenMs === undefined) return { nextOffset: head.nextOffset };
    const ageMs = Math.max(0, Math.round(this.#nowMs() - writtenMs));
    return { nextOffset: head.nextOffset, ageMs };
  }

  /** Reads the head, and checks that it belongs to the log as it is now. */
  async readHead(): Promise<StoredCheckpoint> {
    // A checkpoint is replaced in one write with a read of its log, so a new one is created wherever the log is now.
    const space = await this.#client.locate(this.#log, this.#wait);
    if (space !== this.#collection.space) this.#collection = { ...this.#collection, space };
    await this.#client.locate(this.#collection, this.#wait);
    const encoded = await this.#get(headKey);
    if (encoded !== undefined) {
      const head = layout.decode(headLayout, encoded);
      const [page, writtenMs] = await Promise.all([
        pageAfter(this.#client, this.#log, head, this.#wait),
        head.id === this.#seen?.head.id ? this.#seen.writtenMs : this.#readWrittenMs(head),
      ]);
      this.#onAnswer?.();
      if (page !== undefined) {
        this.#seen = { head, writtenMs };
        return { encoded, head, first: page.output.first };
      }
    }
    this.#seen = undefined;
    return { encoded, head: undefined, first: 0 };
  }

  async #readWrittenMs({ id }: CheckpointHead): Promise<number | undefined> {
    const stored = await this.#get(writtenKey(id));
    if (stored === undefined) return undefined;
    return this.#nowMs() - (this.#wallMs() - layout.decode(writtenLayout, stored).atMs);
  }

  /** Reads the samples of a checkpoint. Do so before {@link readEntries}, which tells if it has been deleted meanwhile. */
  async readSamples({ id }: CheckpointHead): Promise<readonly Sample[]> {
    // Keys are deleted in order, so in this sequence no samples are found whose events have just been deleted.
    const events = await this.#get(sampledEventsKey(id));
    const samples = await this.#get(samplesKey(id));
    return samples === undefined ? [] : decodeSamples(samples, events);
  }

  /** Passes each entry to `take`. Returns false if a chunk is missing, as it is once the checkpoint has been replaced. */
  async readEntries(
    { id, chunks }: CheckpointHead,
    take: (key: string, value: Value) => void,
  ): Promise<boolean> {
    const decode = this.format.fromChunks(take);
    const chunkAt = (at: number) => call(this.#collection, getValue, chunkKey(id, at));
    let at = 0;
    const pageReader: PageReader = {
      upcoming: (distance) => (at + distance < chunks ? chunkAt(at + distance) : undefined),
    };
    for (; at < chunks; at++) {
      const chunk = await this.#run(chunkAt(at), pageReader);
      if (chunk === undefined) return false;
      decode(chunk);
    }
    return true;
  }

  /** Acquires the writer lease, unless it is taken. A save does not release it, so its lifetime paces the saves of all nodes. */
  acquireWriterLease(lifetimeMs: number): Promise<WriterLease | undefined> {
    return this.#acquire(writerLeaseKey, lifetimeMs);
  }

  /** Ends the writer lease before its time. */
  async releaseWriterLease(): Promise<void> {
    await this.#run(call(this.#collection, deleteEntries, [writerLeaseKey]));
  }

  /** Shortens a writer lease whose holder has not known the retention, so that it lasts no longer than this. */
  async limitWriterLease(lifetime: number): Promise<void> {
    const leftMs = await this.#run(call(this.#collection, getTtl, writerLeaseKey));
    if ((leftMs ?? 0) > lifetime)
      await this.#run(call(this.#collection, expireEntry, { key: writerLeaseKey, lifetime }));
  }

  /** Acquires the lease of the closing nodes, unless one of them has it. */
  acquireClosingLease(): Promise<WriterLease | undefined> {
    return this.#acquire(closingLeaseKey, leaseRenewalMs);
  }

  /** Lets the next node that closes save too. */
  async releaseClosingLease(): Promise<void> {
    await this.#run(call(this.#collection, deleteEntries, [closingLeaseKey]));
  }

  async #acquire(key: Key, lifetime: number): Promise<WriterLease | undefined> {
    const untilMs = this.#nowMs() + lifetime;
    const entries = [[key, new Uint8Array()] as const];
    const { outputs, version } = await this.#write([
      call(this.#collection, addEntries, { entries, lifetime }),
    ]);
    return outputs[0] === 0 ? undefined : { key, id: version, lifetimeMs: lifetime, untilMs };
  }

  /**
   * Writes a checkpoint. Returns false if another writer has replaced the head first.
   *
   * @param replaced - must have been read before the lease was acquired, so that the ids of the heads only rise.
   */
  async write(
    lease: WriterLease,
    replaced: StoredCheckpoint,
    snapshot: ViewSnapshot<Value>,
  ): Promise<boolean> {
    const { id } = lease;
    const deleteOwn = () => this.#delete({ start: chunkKey(id, 0), end: chunkKey(id + 1, 0) });
    const size = await this.#writeParts(lease, snapshot).catch(async (error: unknown) => {
      await deleteOwn(); // half a checkpoint must not fill the key space
      throw error;
    });
    const { nextOffset, version, missed } = snapshot.progress;
    const head = { nextOffset, version, missed, id, ...size };
    const [expected, next] = [replaced.encoded ?? null, layout.encode(headLayout, head)];
    const { outputs } = await this.#write([
      // The read refuses the write if the log was dropped or restored since these events were folded.
      call(this.#log, readEvents, requestAfter(head)),
      call(this.#collection, swapEntry, { key: headKey, expected, next, lifetime: "forever" }),
    ]);
    if (outputs[1] !== true) {
      await deleteOwn();
      return false;
    }
    this.#seen = { head, writtenMs: this.#nowMs() };
    // Writers with lower ids expect an earlier head, so their chunks can never be used again.
    await this.#delete({ start: chunkKey(0, 0), end: chunkKey(id, 0) });
    return true;
  }

  async #writeParts(
    { key, id, lifetimeMs, untilMs }: WriterLease,
    { entries, samples }: ViewSnapshot<Value>,
  ): Promise<Pick<CheckpointHead, "chunks" | "bytes">> {
    const size = { chunks: 0, bytes: 0 };
    const add = (parts: (readonly [Key, Uint8Array])[]): Call =>
      call(this.#collection, addEntries, { entries: parts, lifetime: "forever" });
    // If the lease ended during a slow save, other nodes would begin further copies. A short lease has to stay short.
    const lifetime = Math.min(leaseRenewalMs, lifetimeMs);
    let renewAtMs = untilMs - lifetime / 2;
    for (const [chunk, bytes] of this.format.toChunks(entries)) {
      const calls = [add([[chunkKey(id, size.chunks++), chunk]])];
      size.bytes += bytes;
      if (this.#nowMs() >= renewAtMs) {
        renewAtMs = this.#nowMs() + lifetime / 2;
        calls.push(call(this.#collection, expireEntry, { key, lifetime }));
      }
      await this.#write(calls);
    }
    const written = layout.encode(writtenLayout, { atMs: this.#wallMs() });
    const parts: [Key, Uint8Array][] = [[writtenKey(id), written]];
    if (samples.length > 0) {
      const encoded = encodeSamples(samples);
      parts.push([samplesKey(id), encoded.samples], [sampledEventsKey(id), encoded.events]);
    }
    await this.#write([add(parts)]);
    return size;
  }

  async #delete(range: Range): Promise<void> {
    for (let isDone = false; !isDone; ) {
      const { entries, isLast } = await this.#run(call(this.#collection, readPage, range));
      const keys = entries.map(([key]) => key);
      if (keys.length > 0) await this.#run(call(this.#collection, deleteEntries, keys));
      isDone = isLast;
    }
  }

  #get(key: Key): Promise<Uint8Array | undefined> {
    return this.#run(call(this.#collection, getValue, key));
  }

  async #run<Output>(request: Call<Output>, pageReader?: PageReader): Promise<Output> {
    const output = await this.#client.run(request, { ...this.#wait, pageReader });
    this.#onAnswer?.();
    return output;
  }

  async #write(calls: readonly Call[]): ReturnType<KeyspaceClient["write"]> {
    const written = await this.#client.write(calls, this.#wait);
    this.#onAnswer?.();
    return written;
  }

  #nowMs(): number {
    return this.#client.context.clock.monotonic();
  }

  /** The time of the data nodes, on which all nodes agree whatever their own clocks say. */
  #wallMs(): number {
    return this.#client.at(this.#log).time().wallMs;
  }
}
