import {
  type Clock,
  isMosaikError,
  type Logger,
  type MosaikError,
  type Timer,
} from "@mosaik/primitives";
import { concatBytes, equalBytes, type SharedBuffer } from "@mosaik/primitives/internal";
import {
  offerChunksMax,
  offerHashesMax,
  pinnedSnapshotIdleMs,
  pinnedSnapshotsMax,
  snapshotChunksPerMember,
  snapshotDiskChunks,
  snapshotProgressMs,
} from "../config.ts";
import type { CatchUpProgress } from "../groups.ts";
import type { Frame, SnapshotName } from "../peers/frames.ts";
import type { MemberId, MemberKind } from "../raft/membership.ts";
import type { InstallSnapshot } from "../raft/messages.ts";
import type { Input, RaftStatus } from "../raft/node.ts";
import {
  type GroupLog,
  type SnapshotSource,
  type SnapshotStage,
  snapshotBufferBytes,
  snapshotChunkBytesMax,
} from "../storage/port.ts";
import type { Hash } from "../storage/records.ts";
import { writeBuffers } from "../storage/write-buffers.ts";
import { ChunkScheduler } from "./chunk-scheduler.ts";
import { TimeSlicer } from "./time-slicer.ts";

/** How far a member is with a snapshot, or `undefined` if it is neither downloading nor restoring a snapshot. */
export type SnapshotProgress = CatchUpProgress | undefined;

/** A message about snapshots. */
export type SnapshotFrame = Extract<Frame, { kind: `snapshot-${string}` }>;

export interface SnapshotTransferInit extends SnapshotSenderInit {
  readonly kind: MemberKind;
  readonly status: () => RaftStatus;
  /** Called when a snapshot could not be staged because the storage accepts no more writes. */
  readonly storageFailed: (error: MosaikError) => void;
}

/** The transfer of snapshots to members that are far behind: sender and receiver. */
export class SnapshotTransfer {
  readonly #init: SnapshotTransferInit;
  readonly #sender: SnapshotSender;
  readonly #receiver: SnapshotReceiver;
  /** Bonded members that keep the state, without observers. */
  readonly #providers = new Set<MemberId>();
  #progressedMs = 0;

  constructor(init: SnapshotTransferInit) {
    const { kind, status, post, send } = init;
    this.#init = init;
    this.#sender = new SnapshotSender(init);
    this.#receiver = new SnapshotReceiver({
      ...init,
      send: (to, frame) => {
        if (kind === "observer" && frame.kind === "snapshot-progress")
          post({ kind: frame.kind, to });
        send(to, frame);
      },
      providers: () => this.#providers,
      isNeeded: ({ index }) => status().commit < index,
      mayOffer: (from, term) => kind === "observer" || mayLead(status(), from, term),
      install: (from, message) => post({ kind: "received", from, message }),
    });
  }

  /** Offers a snapshot to a member. */
  offer(to: MemberId, message: InstallSnapshot): void {
    this.#sender.offer(to, message);
  }

  /** Handles the installation of the staged snapshot. */
  installed(): void {
    this.#receiver.installed();
  }

  /** The progress of the download of a snapshot, in bytes; `undefined` without a download. */
  get download(): SnapshotProgress {
    return this.#receiver.download;
  }

  /** Handles room in a send queue that was full. */
  drained(): void {
    this.#sender.serve();
  }

  /** Handles a part of a large frame from a member. */
  receiving(from: MemberId): void {
    this.#receiver.receiving(from);
    const { kind, clock, status, post } = this.#init;
    if (kind !== "observer" || clock.monotonic() - this.#progressedMs < snapshotProgressMs) return;
    if (status().source !== from) return;
    // An observer would otherwise take its source for stuck, and ask for the same entries again.
    this.#progressedMs = clock.monotonic();
    post({ kind: "snapshot-progress", to: from });
  }

  /** Handles a new bond. */
  bonded(member: MemberId, kind: MemberKind): void {
    if (kind !== "data") return;
    this.#providers.add(member);
    this.#receiver.bonded(member);
  }

  /** Handles a lost bond. */
  lost(member: MemberId): void {
    this.#providers.delete(member);
    this.#sender.drop(member);
    this.#receiver.lost(member);
  }

  /** Handles a message from a member. */
  received(from: MemberId, frame: SnapshotFrame): void {
    switch (frame.kind) {
      case "snapshot-offer":
        return this.#receiver.offered(from, frame);
      case "snapshot-fetch":
        return this.#sender.fetch(from, frame);
      case "snapshot-chunk":
        return this.#receiver.chunk(from, frame);
      case "snapshot-gone":
        return this.#receiver.gone(from, frame);
      case "snapshot-progress":
        return this.#sender.progress(from, frame);
      default:
        return frame satisfies never;
    }
  }

  /** Stops all transfers. */
  close(): void {
    this.#sender.close();
    this.#receiver.close();
  }
}

/** True if a member may be the leader of a term, as far as this node knows. */
function mayLead(status: RaftStatus, id: MemberId, term: number): boolean {
  const isKnown = term === status.term && status.leader !== undefined;
  return isKnown ? status.leader === id : term >= status.term;
}

type FrameOf<Kind extends Frame["kind"]> = Extract<Frame, { kind: Kind }>;

interface RequestedChunk extends SnapshotName {
  readonly to: MemberId;
  readonly chunk: number;
  /** The read of the chunk, once it has begun. It gives `undefined` if the chunk is not available. */
  reading?: Promise<Uint8Array | undefined>;
  /** The buffer that the chunk is read into. */
  buffer?: SharedBuffer;
}

export interface SnapshotSenderInit extends SnapshotCacheInit {
  readonly log: Logger;
  /** Encodes and sends a frame. Its bytes may be used again after the call. */
  readonly send: (to: MemberId, frame: Frame) => void;
  /** True if a member's send queue is full. */
  readonly isFull: (to: MemberId) => boolean;
  readonly post: (input: Input) => void;
}

/** Pending requests per member: twice as many as it may have in flight. */
const requestsMax = 2 * snapshotChunksPerMember;

/** The sending side: offers snapshots while this member leads, and serves chunks as the links have room. */
export class SnapshotSender {
  readonly #init: SnapshotSenderInit;
  readonly #cache: SnapshotCache;
  /** The latest offer to each member that is being prepared. */
  readonly #offers = new Map<MemberId, InstallSnapshot>();
  /** The frames of offers that wait for room in the send queue, by their receiver. */
  readonly #unsent = new Map<MemberId, Frame[]>();
  #requests: RequestedChunk[] = [];
  #isServing = false;
  #isClosed = false;

  constructor(init: SnapshotSenderInit) {
    this.#init = init;
    this.#cache = new SnapshotCache(init);
  }

  /** Offers a member the snapshot of a message, or a later snapshot if that one is gone. */
  offer(to: MemberId, message: InstallSnapshot): void {
    this.#offers.set(to, message);
    void this.#offer(to, message);
  }

  /** Handles a request for a chunk. */
  fetch(from: MemberId, { index, term, chunk }: FrameOf<"snapshot-fetch">): void {
    const waiting = this.#requests.filter(({ to }) => to === from).length;
    if (waiting >= requestsMax) return;
    this.#requests.push({ to: from, index, term, chunk });
    this.#readAhead(from);
    this.serve();
  }

  /** Sends what has been requested, as far as the send queues have room. */
  serve(): void {
    for (const [to, frames] of this.#unsent) {
      while (!this.#init.isFull(to)) {
        const frame = frames.shift();
        if (frame === undefined) break;
        this.#init.send(to, frame);
      }
      if (frames.length === 0) this.#unsent.delete(to);
    }
    if (!this.#isServing && this.#requests.length > 0) void this.#serve();
  }

  /** Handles a receiver's progress report. */
  progress(from: MemberId, frame: FrameOf<"snapshot-progress">): void {
    if (frame.ok) {
      this.#cache.use(frame);
      this.#init.post({ kind: "snapshot-progress", to: from });
    } else this.#failed(from);
  }

  /** Handles a lost bond. */
  drop(to: MemberId): void {
    this.#offers.delete(to);
    this.#unsent.delete(to);
    this.#requests = this.#requests.filter((request) => request.to !== to);
  }

  /** Stops serving. */
  close(): void {
    this.#isClosed = true;
    this.#offers.clear();
    this.#unsent.clear();
    this.#requests = [];
    this.#cache.close();
  }

  async #offer(to: MemberId, message: InstallSnapshot): Promise<void> {
    this.#keepWaiting(to, message);
    try {
      const held = await this.#cache.forOffer(message.meta);
      if (held === undefined) throw new Error("the snapshot is missing");
      // The receiver would take such an offer for a malformed frame, and neither end would say why.
      if (held.source.chunks > offerChunksMax)
        throw new RangeError("the state is larger than 1 TiB, the most that a member can receive");
      const hashes = await held.hashes().catch((error: unknown) => {
        this.#cache.drop(held);
        throw error;
      });
      if (this.#offers.get(to) !== message) return;
      this.#unsent.set(to, offerFrames(message, held.source, hashes));
      this.serve();
    } catch (error) {
      if (this.#offers.get(to) !== message) return;
      this.#init.log.warn("cannot offer a snapshot", { to, error });
      this.#failed(to);
    }
    this.#offers.delete(to);
  }

  /** Keeps both ends from timing out while an offer is prepared, which may take minutes for a large state. */
  #keepWaiting(to: MemberId, message: InstallSnapshot): void {
    const { clock, post, send } = this.#init;
    clock.after(snapshotProgressMs, () => {
      if (this.#offers.get(to) !== message) return;
      const { index, term } = message.meta;
      post({ kind: "snapshot-progress", to });
      send(to, { kind: "snapshot-progress", index, term, ok: true }); // or an observer would change its source
      this.#keepWaiting(to, message);
    });
  }

  /**
   * Makes the leader offer another snapshot after a pause, because the cause of the failure may
   * persist.
   */
  #failed(to: MemberId): void {
    this.#init.clock.after(snapshotProgressMs, () => {
      if (!this.#isClosed) this.#init.post({ kind: "snapshot-failed", to });
    });
  }

  async #serve(): Promise<void> {
    this.#isServing = true;
    const slices = new TimeSlicer(this.#init.clock);
    for (let sent = 1; this.#requests.length > 0; sent++) {
      const at = this.#requests.findIndex(({ to }) => !this.#init.isFull(to));
      const [request] = at < 0 ? [] : this.#requests.splice(at, 1);
      if (request === undefined) break; // continues when a send queue has drained
      await this.#sendChunk(request);
      // The event loop turns even if all chunks are in memory, so that heartbeats and commands go in between.
      if (sent % snapshotDiskChunks === 0 || slices.isOver) await slices.turn();
    }
    this.#isServing = false;
  }

  /** Begins to read the next chunks for a member, so that they are at hand when its link has room. */
  #readAhead(member: MemberId): void {
    const requests = this.#requests.filter(({ to }) => to === member);
    for (const request of requests.slice(0, snapshotDiskChunks)) {
      const { index, term, chunk } = request;
      request.buffer ??= writeBuffers.take(snapshotBufferBytes);
      request.reading ??= this.#read({ index, term }, chunk, request.buffer.bytes);
    }
  }

  async #sendChunk({ to, index, term, chunk, reading, buffer }: RequestedChunk): Promise<void> {
    const name = { index, term };
    const bytes = await reading;
    if (this.#isClosed) return;
    this.#readAhead(to);
    if (bytes === undefined) this.#init.send(to, { kind: "snapshot-gone", ...name });
    else this.#init.send(to, { kind: "snapshot-chunk", ...name, chunk, bytes });
    buffer?.release();
  }

  async #read(
    name: SnapshotName,
    chunk: number,
    into: Uint8Array,
  ): Promise<Uint8Array | undefined> {
    let held: PinnedSnapshot | undefined;
    try {
      held = await this.#cache.find(name);
      if (held === undefined || chunk >= held.source.chunks) return undefined;
      return await held.source.read(chunk, into);
    } catch (error) {
      // While it is pinned, every further offer would name this copy again.
      if (held !== undefined) this.#cache.drop(held);
      this.#init.log.warn("cannot read a chunk of a snapshot", { ...name, chunk, error });
      return undefined;
    }
  }
}

/** The frames of an offer of a snapshot: at least one. */
function offerFrames(asked: InstallSnapshot, source: SnapshotSource, all: Uint8Array): Frame[] {
  const { meta, bytes, chunks } = source;
  const message = { ...asked, meta };
  return Array.from({ length: Math.max(1, Math.ceil(chunks / offerHashesMax)) }, (_, part) => {
    const firstChunk = part * offerHashesMax;
    const hashes = all.subarray(firstChunk * 32, (firstChunk + offerHashesMax) * 32);
    return { kind: "snapshot-offer", message, bytes, chunks, firstChunk, hashes };
  });
}

interface IncomingSnapshot {
  /** The member that offered it last, and its message. */
  from: MemberId;
  message: InstallSnapshot;
  readonly hashes: Uint8Array;
  /** The size of the snapshot, and the chunks and bytes that are staged. */
  readonly bytes: number;
  stagedChunks: number;
  stagedBytes: number;
  readonly scheduler: ChunkScheduler;
  readonly stage: SnapshotStage;
  /** Buffers for arriving chunks that are not in use. The scheduler's window limits their number. */
  readonly unused: Uint8Array[];
  isWriting: boolean;
  isStaged: boolean;
  /** True if offered since its last installation: an offer of an outdated term counts once. */
  isOffered: boolean;
  reportedMs: number;
}

export interface SnapshotReceiverInit
  extends SnapshotCacheInit,
    Pick<SnapshotSenderInit, "log" | "send"> {
  /** Bonded members that keep the state. */
  readonly providers: () => Iterable<MemberId>;
  /** True if this member lacks entries that the snapshot covers. */
  readonly isNeeded: (name: SnapshotName) => boolean;
  /** True if a member may be the leader of a term, as far as this node knows. */
  readonly mayOffer: (id: MemberId, term: number) => boolean;
  /**
   * Called when the offered snapshot is staged completely, or no longer needed. `installed` reports
   * that it is current.
   */
  readonly install: (from: MemberId, message: InstallSnapshot) => void;
  /** Called when a snapshot could not be staged because the storage accepts no more writes. */
  readonly storageFailed: (error: MosaikError) => void;
}

/**
 * The receiving side: downloads the snapshot that a leader offers, a few chunks at a time, from any
 * member that has it, and stages it. Staged chunks survive lost bonds and changes of the leader, if
 * the next leader offers the same snapshot. There is one download at a time; a newer offer replaces
 * an older one.
 */
export class SnapshotReceiver {
  readonly #init: SnapshotReceiverInit;
  #transfer: IncomingSnapshot | undefined;
  /** The first frames of an offer that takes several. */
  #incomplete: { readonly name: SnapshotName; chunks: number; parts: Uint8Array[] } | undefined;
  #timer: Timer | undefined;

  constructor(init: SnapshotReceiverInit) {
    this.#init = init;
  }

  /** The progress of the download, in bytes; `undefined` without a download. */
  get download(): SnapshotProgress {
    const transfer = this.#transfer;
    // Another leader may have sent the log instead.
    if (transfer === undefined || !this.#init.isNeeded(transfer.message.meta)) return undefined;
    return { phase: "download", done: transfer.stagedBytes, total: transfer.bytes };
  }

  /** Handles a leader's offer of a snapshot. */
  offered(from: MemberId, frame: FrameOf<"snapshot-offer">): void {
    const { message } = frame;
    const { isNeeded, mayOffer, install } = this.#init;
    if (!mayOffer(from, message.term)) return;
    if (!isNeeded(message.meta)) return install(from, message); // the reply was lost: repeat it
    const hashes = this.#collect(frame);
    if (hashes === undefined) return;
    const present = this.#transfer;
    if (
      present &&
      isSame(present.message.meta, message.meta) &&
      equalBytes(present.hashes, hashes)
    ) {
      present.from = from;
      present.message = message;
      present.isOffered = true;
      present.scheduler.leader = from;
    } else this.#begin(from, message, hashes, frame.bytes);
    this.#reportProgress(true);
    this.#advance();
  }

  /** Handles a chunk. */
  chunk(from: MemberId, { chunk, bytes, ...name }: FrameOf<"snapshot-chunk">): void {
    const transfer = this.#transferOf(name);
    if (transfer === undefined) return;
    const { scheduler, unused } = transfer;
    // A chunk may wait long enough to reach V8's old generation. In the buffer of its message, every few
    // megabytes of the download would then cost a full collection.
    const buffer = unused.pop() ?? new Uint8Array(0);
    const copy = buffer.byteLength < bytes.byteLength ? new Uint8Array(bytes.byteLength) : buffer;
    copy.set(bytes);
    const kept = copy.subarray(0, bytes.byteLength);
    const arrival = scheduler.arrived(from, chunk, kept, this.#init.clock.monotonic());
    if (arrival !== "taken") unused.push(buffer);
    if (arrival === "wrong") {
      this.#init.log.warn("a member sent a chunk that does not match the offer", { from, chunk });
    }
    this.#advance();
  }

  /** Handles a part of a large frame, which is a chunk or holds one up. */
  receiving(from: MemberId): void {
    if (this.#transfer?.scheduler.receiving(from, this.#init.clock.monotonic()))
      this.#reportProgress(false);
  }

  /** Handles a member's reply that it does not have the snapshot. */
  gone(from: MemberId, name: FrameOf<"snapshot-gone">): void {
    this.#transferOf(name)?.scheduler.unavailable(from, this.#init.clock.monotonic());
    this.#advance();
  }

  /** Handles a new bond with a member that keeps the state. */
  bonded(id: MemberId): void {
    this.#transfer?.scheduler.addProvider(id);
    this.#advance();
  }

  /** Handles a lost bond. */
  lost(id: MemberId): void {
    this.#transfer?.scheduler.removeProvider(id, this.#init.clock.monotonic());
    this.#advance();
  }

  /** Handles the installation of the staged snapshot. */
  installed(): void {
    this.#timer?.cancel();
    this.#transfer = undefined;
  }

  /** Discards the staged snapshot. */
  close(): void {
    const { stage } = this.#transfer ?? {};
    this.installed();
    void stage?.discard().catch(() => {}); // removed at the next start
  }

  /** Adds a frame of an offer, and returns the hashes of all chunks after its last frame. */
  #collect(frame: FrameOf<"snapshot-offer">): Uint8Array | undefined {
    const { message, firstChunk, hashes } = frame;
    if (firstChunk === 0) this.#incomplete = { name: message.meta, chunks: 0, parts: [] };
    const offer = this.#incomplete;
    if (offer?.chunks !== firstChunk || !isSame(offer.name, message.meta)) return undefined;
    if (hashes.byteLength > 0) offer.parts.push(hashes);
    offer.chunks += hashes.byteLength / 32;
    if (offer.chunks < frame.chunks) return undefined;
    this.#incomplete = undefined;
    return concatBytes(...offer.parts);
  }

  #begin(from: MemberId, message: InstallSnapshot, hashes: Uint8Array, size: number): void {
    this.close();
    const { storage, providers } = this.#init;
    try {
      const stage = storage.stageSnapshot(message.meta);
      const scheduler = new ChunkScheduler(hashes.byteLength / 32, from, (chunk, bytes) => {
        const hash = hashes.subarray(chunk * 32, chunk * 32 + 32);
        return (
          bytes.byteLength <= snapshotChunkBytesMax && equalBytes(this.#init.hash(bytes), hash)
        );
      });
      for (const id of providers()) scheduler.addProvider(id);
      const start = { isWriting: false, isStaged: false, isOffered: true, reportedMs: 0 };
      const sizes = { bytes: size, stagedChunks: 0, stagedBytes: 0 };
      this.#transfer = { from, message, hashes, scheduler, stage, unused: [], ...start, ...sizes };
    } catch (error) {
      this.#failed(error);
    }
  }

  #failed(error: unknown): void {
    if (isMosaikError(error, "STORAGE_FAILED")) this.#init.storageFailed(error);
    else this.#init.log.warn("cannot stage a snapshot", { error }); // it is offered again
  }

  #transferOf(name: SnapshotName): IncomingSnapshot | undefined {
    const transfer = this.#transfer;
    return transfer && isSame(transfer.message.meta, name) ? transfer : undefined;
  }

  /** Sends due requests, and writes chunks that have arrived. */
  #advance(): void {
    const { clock, send } = this.#init;
    const transfer = this.#transfer;
    if (transfer === undefined) return;
    const { scheduler, message } = transfer;
    const { index, term } = message.meta;
    const now = clock.monotonic();
    for (const { to, chunk } of scheduler.requests(now)) {
      send(to, { kind: "snapshot-fetch", index, term, chunk });
    }
    if (scheduler.isUnavailable) return this.#giveUp();
    void this.#write(transfer);
    this.#timer?.cancel();
    const next = scheduler.nextMs(now);
    if (Number.isFinite(next)) this.#timer = clock.after(next - now, () => this.#advance());
  }

  async #write(transfer: IncomingSnapshot): Promise<void> {
    if (transfer.isWriting) return;
    transfer.isWriting = true;
    const { scheduler, stage } = transfer;
    try {
      for (let bytes = scheduler.next; bytes; bytes = scheduler.next) {
        const at = transfer.stagedChunks * 32;
        await stage.write(bytes, transfer.hashes.subarray(at, at + 32)); // the chunk has matched this hash
        transfer.stagedChunks++;
        transfer.stagedBytes += bytes.byteLength;
        if (this.#transfer !== transfer) return;
        scheduler.delivered();
        transfer.unused.push(new Uint8Array(bytes.buffer));
        this.#reportProgress(false);
        this.#advance();
      }
      if (scheduler.isWhole) await this.#finish(transfer);
    } catch (error) {
      if (this.#transfer !== transfer) return;
      this.#failed(error);
      this.#giveUp();
    } finally {
      transfer.isWriting = false;
    }
  }

  /**
   * Installs the staged snapshot. If the leader's term is over, it waits for the next leader's
   * offer.
   */
  async #finish(transfer: IncomingSnapshot): Promise<void> {
    if (!transfer.isStaged) await transfer.stage.finish();
    if (this.#transfer !== transfer) return;
    transfer.isStaged = true;
    if (!transfer.isOffered) return;
    transfer.isOffered = false;
    this.#init.install(transfer.from, transfer.message);
    if (this.#transfer === transfer && !this.#init.isNeeded(transfer.message.meta)) this.close();
  }

  /** Reports progress to the leader, at intervals unless it is due. */
  #reportProgress(isDue: boolean): void {
    const { clock, send } = this.#init;
    const transfer = this.#transfer;
    const now = clock.monotonic();
    if (transfer === undefined || (!isDue && now - transfer.reportedMs < snapshotProgressMs))
      return;
    transfer.reportedMs = now;
    const { index, term } = transfer.message.meta;
    send(transfer.from, { kind: "snapshot-progress", index, term, ok: true });
  }

  #giveUp(): void {
    const transfer = this.#transfer;
    if (transfer === undefined) return;
    this.close();
    const { index, term } = transfer.message.meta;
    this.#init.send(transfer.from, { kind: "snapshot-progress", index, term, ok: false });
  }
}

function isSame(one: SnapshotName, other: SnapshotName): boolean {
  return one.index === other.index && one.term === other.term;
}

/** A snapshot that stays readable while members fetch it. */
class PinnedSnapshot {
  readonly source: SnapshotSource;
  /** Time of the last request. */
  usedMs = 0;
  readonly #clock: Clock;
  readonly #hashOf: Hash;
  #hashes: Promise<Uint8Array> | undefined;

  constructor(source: SnapshotSource, { clock, hash }: Pick<SnapshotCacheInit, "clock" | "hash">) {
    this.source = source;
    this.#clock = clock;
    this.#hashOf = hash;
  }

  /** The SHA-256 of each chunk, concatenated; those that the storage does not know are computed once. */
  hashes(): Promise<Uint8Array> {
    this.#hashes ??= this.#hash();
    return this.#hashes;
  }

  async #hash(): Promise<Uint8Array> {
    const { source } = this;
    const hashes = new Uint8Array(source.chunks * 32);
    const slices = new TimeSlicer(this.#clock);
    for (let chunk = 0; chunk < source.chunks; chunk++) {
      hashes.set(source.digestOf?.(chunk) ?? this.#hashOf(await source.read(chunk)), chunk * 32);
      this.usedMs = this.#clock.monotonic();
      await slices.pause();
    }
    return hashes;
  }
}

export interface SnapshotCacheInit {
  readonly storage: GroupLog;
  readonly clock: Clock;
  /** SHA-256. */
  readonly hash: Hash;
  /** Makes a snapshot of a persistent machine, whose log has a checkpoint instead of a snapshot. */
  readonly exportSnapshot?: (() => Promise<SnapshotSource>) | undefined;
}

/**
 * Snapshots that stay readable while members fetch them, even after a newer one has replaced them:
 * a few, each until it is idle.
 */
export class SnapshotCache {
  readonly #init: SnapshotCacheInit;
  /** By position and term, least recently used first. */
  readonly #held = new Map<string, PinnedSnapshot>();
  /** The request for the current snapshot, which all members share that need one meanwhile. */
  #opening: Promise<PinnedSnapshot | undefined> | undefined;
  #isWatching = false;
  #isClosed = false;

  constructor(init: SnapshotCacheInit) {
    this.#init = init;
  }

  /** A pinned snapshot, or the current one if it matches. */
  async find(name: SnapshotName): Promise<PinnedSnapshot | undefined> {
    return this.use(name) ?? (await this.#open((meta) => keyOf(meta) === keyOf(name)));
  }

  /**
   * The snapshot to offer when the log is held after `index`: the oldest pinned snapshot that this log
   * continues, or else the current one. So a repeated offer names the same snapshot, and the download
   * goes on even if newer snapshots exist.
   */
  async forOffer({ index }: SnapshotName): Promise<PinnedSnapshot | undefined> {
    const pinned = [...this.#held.values()].map(({ source }) => source.meta);
    const [oldest] = pinned.filter((meta) => meta.index >= index).sort((a, b) => a.index - b.index);
    if (oldest !== undefined) return this.use(oldest);
    const { exportSnapshot } = this.#init;
    this.#opening ??= this.#open(() => true, exportSnapshot).finally(() => {
      this.#opening = undefined;
    });
    return this.#opening;
  }

  /** Extends the life of a pinned snapshot and returns it. */
  use(name: SnapshotName): PinnedSnapshot | undefined {
    const key = keyOf(name);
    const held = this.#held.get(key);
    if (held === undefined) return undefined;
    this.#held.delete(key);
    this.#held.set(key, held);
    held.usedMs = this.#init.clock.monotonic();
    return held;
  }

  /** Releases a snapshot that cannot be read. */
  drop(held: PinnedSnapshot): void {
    const key = keyOf(held.source.meta);
    if (this.#held.get(key) !== held) return; // several reads may fail together
    this.#held.delete(key);
    void held.source.close().catch(() => {}); // removed at the next start
  }

  /** Releases all snapshots. */
  close(): void {
    this.#isClosed = true;
    for (const held of [...this.#held.values()]) this.drop(held);
  }

  async #open(
    isWanted: (name: SnapshotName) => boolean,
    make?: () => Promise<SnapshotSource>,
  ): Promise<PinnedSnapshot | undefined> {
    const source = (await this.#init.storage.openSnapshot()) ?? (await make?.());
    if (source === undefined) return undefined;
    const known = this.use(source.meta);
    if (known !== undefined || this.#isClosed || !isWanted(source.meta)) {
      await source.close();
      return known && isWanted(known.source.meta) ? known : undefined;
    }
    this.#held.set(keyOf(source.meta), new PinnedSnapshot(source, this.#init));
    for (const oldest of [...this.#held.values()].slice(0, -pinnedSnapshotsMax)) this.drop(oldest);
    this.#watch();
    return this.use(source.meta);
  }

  #watch(): void {
    if (this.#isWatching) return;
    this.#isWatching = true;
    this.#init.clock.after(pinnedSnapshotIdleMs, () => {
      this.#isWatching = false;
      const idleSince = this.#init.clock.monotonic() - pinnedSnapshotIdleMs;
      for (const held of [...this.#held.values()]) if (held.usedMs <= idleSince) this.drop(held);
      if (this.#held.size > 0) this.#watch();
    });
  }
}

function keyOf({ index, term }: SnapshotName): string {
  return `${index}/${term}`;
}
