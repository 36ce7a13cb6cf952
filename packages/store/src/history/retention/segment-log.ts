import { invariant, type StreamId } from "@mosaik/primitives";
import { msgpackCodec } from "@mosaik/primitives/msgpack";
import type { Directory, OpenFile } from "@mosaik/primitives/storage";
import { CheckpointFile } from "../../view/checkpoint-file.ts";
import type { Sha256 } from "../../view/checkpoint-storage.ts";
import { openSegmentsMax, segmentBytesMax } from "../config.ts";
import type {
  BlockLog,
  DroppedRun,
  FoundRecords,
  PlacedRecord,
  StoredRecord,
} from "./block-storage.ts";
import { checkFormat, headerBytes, historyFormat, RecordFormat } from "./record-format.ts";
import { type ByteRange, scanSegment } from "./segment-scan.ts";

/** The location of a record: its segment, and the byte range of its header and frames. */
interface SegmentPlace {
  readonly segment: Segment;
  readonly from: number;
  readonly to: number;
}

interface Segment {
  readonly number: number;
  readonly format: RecordFormat;
  size: number;
  /** Number of records that were not dropped. */
  records: number;
  /** The ranges of dropped records, in order. */
  erased: ByteRange[];
}

/** The facts about the segments that they cannot hold themselves. The file is replaced atomically. */
interface Manifest {
  readonly format: number;
  /** Everything before this offset of this segment was durable when the manifest was written. */
  readonly synced: readonly [segment: number, offset: number];
  readonly erased: readonly (readonly [segment: number, ranges: ByteRange[]])[];
  readonly dropped: readonly DroppedRun[];
}

const emptyManifest: Manifest = { format: historyFormat, synced: [-1, 0], erased: [], dropped: [] };

/**
 * Opens the records of a stream in a directory, and repairs what a crash has left. The directory is closed if that
 * fails. `segmentBytes` is the size at which a new file is started.
 *
 * @throws `INCOMPATIBLE` if the files were written in another format. Nothing is changed then.
 */
export async function openSegmentLog(
  directory: Directory,
  stream: StreamId,
  hash: Sha256,
  segmentBytes: number = segmentBytesMax,
): Promise<BlockLog> {
  const log = new SegmentLog(directory, stream, hash, segmentBytes);
  try {
    await log.load();
  } catch (error) {
    await log.release();
    throw error;
  }
  return log;
}

/**
 * Records in files `segment-N`, which are appended to in the order of N.
 *
 * Invariants:
 * 1. A commit, which is one call of `append`, starts only when everything before it is durable. So only the last
 *    commit of the last segment can be torn, and it is cut off on the disk before anything else is written.
 * 2. A record is overwritten with zeros only after the manifest says that it is dropped. If a crash interrupts that,
 *    it is done again when the log is opened.
 * 3. The number of a segment that the manifest names is not used again.
 */
class SegmentLog implements BlockLog<SegmentPlace> {
  readonly #directory: Directory;
  readonly #stream: StreamId;
  readonly #hash: Sha256;
  readonly #segmentBytes: number;
  readonly #manifestFile: CheckpointFile;
  readonly #groupsFile: CheckpointFile;
  /** The segments in the order of their numbers. */
  readonly #segments = new Set<Segment>();
  /** The open files, with the one that was used last at the end. */
  readonly #files = new Map<Segment, OpenFile>();
  #found: FoundRecords<SegmentPlace> | undefined;
  #manifest = emptyManifest;
  #synced = emptyManifest.synced;
  #nextNumber = 0;
  /** The segment that is appended to. Each opening of the log starts a new one. */
  #current: Segment | undefined;
  #hasFailed = false;
  /** The last call, which the next one waits for. */
  #previous: Promise<unknown> = Promise.resolve();

  constructor(directory: Directory, stream: StreamId, hash: Sha256, segmentBytes: number) {
    this.#directory = directory;
    this.#stream = stream;
    this.#hash = hash;
    this.#segmentBytes = segmentBytes;
    this.#manifestFile = new CheckpointFile(directory, hash, "manifest");
    this.#groupsFile = new CheckpointFile(directory, hash, "groups");
  }

  async load(): Promise<void> {
    // After a process was killed, its last changes are visible here although a power failure could still undo them.
    await this.#directory.sync();
    const names = await this.#directory.list();
    const numbers = names.flatMap((name) => /^segment-(\d+)$/.exec(name)?.[1] ?? []).map(Number);
    numbers.sort((a, b) => a - b);
    const manifest = await this.#readManifest();
    this.#manifest = manifest ?? emptyManifest;
    checkFormat(this.#stream, this.#manifest.format);
    this.#synced = this.#manifest.synced;
    const [syncedSegment, syncedOffset] = this.#synced;
    this.#nextNumber = Math.max(numbers.at(-1) ?? -1, syncedSegment) + 1;
    const erased = new Map(this.#manifest.erased);
    const records: PlacedRecord<SegmentPlace>[] = [];
    let [damaged, tornBytes] = [manifest === undefined ? 1 : 0, 0];
    for (const number of numbers) {
      const segment = this.#addSegment(number, erased.get(number) ?? []);
      const file = await this.#file(segment);
      const isLast = number === this.#nextNumber - 1;
      const syncedTo = !isLast ? Infinity : number === syncedSegment ? syncedOffset : 0;
      const scanned = await scanSegment(file, segment.format, segment.erased, syncedTo);
      segment.size = scanned.end;
      segment.records = scanned.records.length;
      damaged += scanned.damaged;
      tornBytes += scanned.size - scanned.end;
      for (const { header, at } of scanned.records) {
        records.push({ header, place: { segment, from: at, to: at + headerBytes + header.bytes } });
      }
      if (!isLast) continue;
      if (scanned.end < scanned.size) await file.truncate(scanned.end);
      await file.sync();
      this.#synced = [number, segment.size];
    }
    for (const segment of this.#segments) await this.#erase(segment, segment.erased);
    this.#found = { records, dropped: this.#manifest.dropped, damaged, tornBytes };
  }

  takeFound(): FoundRecords<SegmentPlace> {
    const found = this.#found;
    invariant(found !== undefined, "the records of a log are taken once");
    this.#found = undefined;
    return found;
  }

  append(records: readonly StoredRecord[]): Promise<SegmentPlace[]> {
    return this.#change(async () => {
      const segment = await this.#segmentToAppendTo();
      const file = await this.#file(segment);
      try {
        await file.write(segment.size, segment.format.encode(records, segment.size));
      } catch (error) {
        // After a failed sync, the operating system may keep showing bytes that never reach the
        // disk.
        await file.truncate(segment.size).catch(() => {}); // the first error says more
        throw error;
      }
      const places = records.map(({ frames }) => {
        const from = segment.size;
        segment.size += headerBytes + frames.byteLength;
        return { segment, from, to: segment.size };
      });
      segment.records += records.length;
      this.#synced = [segment.number, segment.size];
      return places;
    });
  }

  read(places: readonly SegmentPlace[]): Promise<StoredRecord[] | undefined> {
    return this.#inOrder(async () => {
      const records: StoredRecord[] = [];
      for (const [segment, ranges] of rangesOf(places)) {
        if (!this.#segments.has(segment)) return undefined;
        const file = await this.#file(segment);
        for (const [from, to] of ranges) {
          const bytes = await file.read(from, to - from);
          for (let at = from; at < to; ) {
            const record = segment.format.decode(bytes.subarray(at - from), at);
            if (record === undefined) return undefined;
            records.push(record);
            at += headerBytes + record.frames.byteLength;
          }
        }
      }
      return records;
    });
  }

  drop(places: readonly SegmentPlace[], dropped: readonly DroppedRun[]): Promise<void> {
    return this.#change(async () => {
      let newest = -1;
      for (const { segment } of places) {
        invariant(segment.records-- > 0, "a record is dropped once");
        newest = Math.max(newest, segment.number);
      }
      const ranges = rangesOf(places);
      for (const [segment, more] of ranges) segment.erased = merged([...segment.erased, ...more]);
      // A segment in which nothing was readable stays until something newer is dropped.
      const empty = [...this.#segments].filter((each) => !each.records && each.number <= newest);
      await this.#writeManifest(dropped).catch(async (error: unknown) => {
        if (empty.length === 0) throw error;
        await this.#remove(empty); // the disk may be full, and this makes room
        await this.#writeManifest(dropped);
      });
      await this.#remove(empty);
      for (const [segment, more] of ranges) {
        if (this.#segments.has(segment)) await this.#erase(segment, more);
      }
    });
  }

  readGroups(): Promise<Uint8Array | "damaged" | undefined> {
    return this.#groupsFile.readIntact();
  }

  writeGroups(bytes: Uint8Array): Promise<void> {
    return this.#groupsFile.replace([bytes]);
  }

  close(): Promise<void> {
    return this.#inOrder(async () => {
      try {
        // With this, damage in the last commit is not mistaken for a torn write later.
        const isBehind = `${this.#synced}` !== `${this.#manifest.synced}`;
        if (isBehind && !this.#hasFailed) await this.#writeManifest(this.#manifest.dropped);
      } finally {
        await this.release();
      }
    });
  }

  /** Closes the files and the directory. */
  async release(): Promise<void> {
    try {
      for (const segment of [...this.#files.keys()]) await this.#closeFile(segment);
    } finally {
      await this.#directory.close();
    }
  }

  /** Reads the manifest; `undefined` if it is damaged. */
  async #readManifest(): Promise<Manifest | undefined> {
    const bytes = await this.#manifestFile.readIntact();
    if (bytes === undefined) return emptyManifest;
    const decoded = bytes === "damaged" ? undefined : msgpackCodec.decode(bytes);
    return decoded?.ok ? (decoded.value as Manifest) : undefined; // its checksum shows that this class wrote it
  }

  async #writeManifest(dropped: readonly DroppedRun[]): Promise<void> {
    const erased = [...this.#segments]
      .filter((segment) => segment.erased.length > 0)
      .map((segment) => [segment.number, segment.erased] as const);
    const manifest = { format: historyFormat, synced: this.#synced, erased, dropped };
    await this.#manifestFile.replace([msgpackCodec.encode(manifest)]);
    this.#manifest = manifest;
  }

  async #segmentToAppendTo(): Promise<Segment> {
    if (this.#current !== undefined && this.#current.size < this.#segmentBytes) {
      return this.#current;
    }
    this.#current = this.#addSegment(this.#nextNumber++, []);
    await this.#file(this.#current);
    await this.#directory.sync();
    return this.#current;
  }

  #addSegment(number: number, erased: ByteRange[]): Segment {
    const format = new RecordFormat(this.#stream, number, this.#hash);
    const segment = { number, format, size: 0, records: 0, erased };
    this.#segments.add(segment);
    return segment;
  }

  async #remove(segments: readonly Segment[]): Promise<void> {
    for (const segment of segments) {
      if (segment === this.#current) this.#current = undefined;
      this.#segments.delete(segment);
      await this.#closeFile(segment);
      await this.#directory.remove(nameOf(segment));
    }
    if (segments.length > 0) await this.#directory.sync();
  }

  async #erase(segment: Segment, ranges: readonly ByteRange[]): Promise<void> {
    for (const [from, to] of ranges) {
      const bytes = Math.min(to, segment.size) - from;
      if (bytes > 0) await (await this.#file(segment)).write(from, new Uint8Array(bytes));
    }
  }

  /** The file of a segment. Its writes are durable when they resolve. */
  async #file(segment: Segment): Promise<OpenFile> {
    const file =
      this.#files.get(segment) ?? (await this.#directory.open(nameOf(segment), "through"));
    this.#files.delete(segment);
    this.#files.set(segment, file);
    const [oldest = segment] = this.#files.keys();
    if (this.#files.size > openSegmentsMax) await this.#closeFile(oldest);
    return file;
  }

  async #closeFile(segment: Segment): Promise<void> {
    const file = this.#files.get(segment);
    this.#files.delete(segment);
    await file?.close();
  }

  /**
   * Makes a change after all earlier calls. Once a change has failed, the content of the disk is
   * unknown until the log is reopened.
   */
  #change<Value>(act: () => Promise<Value>): Promise<Value> {
    return this.#inOrder(async () => {
      invariant(!this.#hasFailed, "a log is not changed after a change has failed");
      try {
        return await act();
      } catch (error) {
        this.#hasFailed = true;
        throw error;
      }
    });
  }

  #inOrder<Value>(act: () => Promise<Value>): Promise<Value> {
    const next = this.#previous.then(act);
    this.#previous = next.catch(() => {}); // the caller, which awaits `next`, gets the error
    return next;
  }
}

function nameOf({ number }: Segment): string {
  return `segment-${number}`;
}

/** The ranges that records cover in each of their segments. */
function rangesOf(places: readonly SegmentPlace[]): Map<Segment, ByteRange[]> {
  const ranges = new Map<Segment, ByteRange[]>();
  for (const [segment, own] of Map.groupBy(places, ({ segment }) => segment)) {
    ranges.set(segment, merged(own.map(({ from, to }) => [from, to])));
  }
  return ranges;
}

/** Sorts ranges that do not overlap, and joins adjacent ones. */
function merged(ranges: readonly ByteRange[]): ByteRange[] {
  const result: [number, number][] = [];
  for (const [from, to] of ranges.toSorted(([a], [b]) => a - b)) {
    const last = result.at(-1);
    if (last?.[1] === from) last[1] = to;
    else result.push([from, to]);
  }
  return result;
}
