import { MosaikError } from "../../error.ts";
import type { Digest } from "../../identity/ids.ts";
import { checkOptions, type OptionNames } from "../../options.ts";
import { type Random, seededRandom } from "../../random.ts";
import type { Directory, OpenFile } from "../directory.ts";

/**
 * How a disk call ends. `done` means success. With `failed` and `full` the call rejects, and its
 * data may or may not be written. `lost` is a sync that reports success without syncing.
 */
export type DiskCallResult = "done" | "failed" | "full" | "lost";

/** Options of a {@link MemoryDisk}. */
export interface MemoryDiskOptions {
  /**
   * Decides how each call ends. The function may be slow, or may crash the disk. Default: every
   * call is `done`.
   */
  readonly onCall?: (call: DiskCall) => DiskCallResult | Promise<DiskCallResult>;
  /** The random numbers that decide what a crash loses. Default: a fixed sequence. */
  readonly random?: Random;
}

const optionNames: OptionNames<MemoryDiskOptions> = { onCall: true, random: true };

/**
 * An in-memory disk for tests, whose directories are named by digests. It outlives the nodes that
 * use it, loses unsynced data in a crash, and can simulate failures.
 * @example
 * ```ts
 * import { digest } from "@mosaik/primitives";
 * import { MemoryDisk } from "@mosaik/primitives/storage/memory";
 *
 * const disk = new MemoryDisk({ onCall: (call) => (call.kind === "sync" ? "failed" : "done") });
 * const directory = disk.open(digest("example"));
 * const file = await directory.open("notes", "buffered");
 * await file.write(0, Uint8Array.of(1, 2, 3));
 * await file.sync().catch((error: Error) => console.log(error.message)); // the disk failed
 * ```
 */
export class MemoryDisk {
  #directories = new Map<Digest, MemoryDirectory>();
  readonly #onCall: (call: DiskCall) => DiskCallResult | Promise<DiskCallResult>;
  readonly #random: Random;
  #calls = 0;

  constructor(options: MemoryDiskOptions = {}) {
    checkOptions("MemoryDisk", options, optionNames);
    this.#onCall = options.onCall ?? (() => "done");
    this.#random = options.random ?? seededRandom(1);
  }

  /** The number of calls so far. */
  get calls(): number {
    return this.#calls;
  }

  /** Returns an independent copy of the disk, on which you can try out a crash. */
  fork(options: MemoryDiskOptions = {}): MemoryDisk {
    const copy = new MemoryDisk(options);
    for (const [id, directory] of this.#directories) {
      copy.#directories.set(id, directory.fork(directory.holder && copy));
    }
    return copy;
  }

  /**
   * Returns the same disk as another process sees it, as if two machines had mounted one volume.
   */
  share(options: MemoryDiskOptions = {}): MemoryDisk {
    const shared = new MemoryDisk(options);
    shared.#directories = this.#directories;
    return shared;
  }

  /** Replaces all directories by copies of those of another disk, as when a backup is restored. */
  restore(backup: MemoryDisk): void {
    this.kill();
    this.#directories.clear();
    for (const [id, directory] of backup.#directories) {
      this.#directories.set(id, directory.fork(undefined, "created anew"));
    }
  }

  /** Closes all directories as if their process was killed: written data stays, synced or not. */
  kill(): void {
    for (const directory of this.#own) directory.kill();
  }

  /**
   * Simulates a power failure: all directories are closed, and unsynced data is lost as `outcome`
   * says.
   */
  crash(outcome: CrashOutcome): void {
    for (const directory of this.#own) directory.crash(outcome, this.#random);
  }

  /** The directories that no process on another machine has open. */
  get #own(): MemoryDirectory[] {
    const isOwn = ({ holder }: MemoryDirectory): boolean => holder === undefined || holder === this;
    return [...this.#directories.values()].filter(isOwn);
  }

  /** Lists the files of a directory, with their sizes in bytes. */
  files(id: Digest): { readonly name: string; readonly bytes: number }[] {
    const files = this.#directories.get(id)?.files ?? new Map();
    return [...files].map(([name, file]) => ({ name, bytes: file.content.length }));
  }

  /** Damages one byte of a file by flipping the bits in `mask`. Open handles do not notice. */
  flip(id: Digest, name: string, offset: number, mask = 0xff): void {
    this.#directories.get(id)?.files.get(name)?.flip(offset, mask);
  }

  /** Cuts a file short, undetected by open handles. */
  truncate(id: Digest, name: string, bytes: number): void {
    const file = this.#directories.get(id)?.files.get(name);
    file?.truncate(bytes);
    file?.sync();
  }

  /** Removes a file, undetected by open handles. */
  remove(id: Digest, name: string): void {
    this.#directories.get(id)?.forget(name);
  }

  /** Renames a directory. */
  rename(id: Digest, newId: Digest): void {
    const directory = this.#directories.get(id);
    this.#directories.delete(id);
    if (directory) this.#directories.set(newId, directory);
  }

  /**
   * Opens or creates a directory.
   *
   * @throws `STORAGE_LOCKED` if it is already open.
   */
  open(id: Digest): Directory {
    const directory = this.#directories.get(id) ?? new MemoryDirectory();
    this.#directories.set(id, directory);
    this.#checkClosed(id);
    return directory.open(this, async (kind, file) => {
      const result = await this.#onCall({ number: ++this.#calls, kind, file });
      if (result === "failed") throw Object.assign(new Error("the disk failed"), { code: "EIO" });
      if (result === "full") throw Object.assign(new Error("the disk is full"), { code: "ENOSPC" });
      return result === "lost" ? "lost" : "real";
    });
  }

  /**
   * Renames a closed directory, and returns its new name.
   *
   * @throws `STORAGE_LOCKED` if it is open.
   */
  archive(id: Digest, label: string): string {
    this.#checkClosed(id);
    const archive = `${id}.${label}`;
    this.rename(id, archive as Digest); // not an id: nothing opens it
    return archive;
  }

  /** True if {@link archive} has renamed a directory with this label. */
  hasArchive(id: Digest, label: string): boolean {
    return this.#directories.has(`${id}.${label}` as Digest); // as in `archive`
  }

  /** Removes the directory that {@link archive} has renamed with this label, if there is one. */
  destroyArchive(id: Digest, label: string): void {
    this.#directories.delete(`${id}.${label}` as Digest); // as in `archive`
  }

  /**
   * Removes a closed directory.
   *
   * @throws `STORAGE_LOCKED` if it is open.
   */
  destroy(id: Digest): void {
    this.#checkClosed(id);
    this.#directories.delete(id);
  }

  #checkClosed(id: Digest): void {
    if (this.#directories.get(id)?.holder === undefined) return;
    throw new MosaikError("STORAGE_LOCKED", `the directory ${id} is already open; close it first`);
  }
}

/** A call to the disk. */
export interface DiskCall {
  /** The number of the call, from 1. */
  readonly number: number;
  readonly kind:
    | "list"
    | "open"
    | "read"
    | "write"
    | "sync"
    | "truncate"
    | "rename"
    | "remove"
    | "sync-names";
  /** The file's name, for calls about a file. */
  readonly file: string | undefined;
}

/** A hook before the effect of a call; for a write, after its effect, which may still be lost. */
export type BeforeEffect = (kind: DiskCall["kind"], file?: string) => Promise<"real" | "lost">;

/** A directory that loses unsynced files and names in a crash. */
export class MemoryDirectory {
  /** The disk through which it is open. */
  holder: MemoryDisk | undefined;
  #names = new Map<string, MemoryFile>();
  #durableNames = new Map<string, MemoryFile>();
  #life = 0;

  /** The files by name, as readers see them. */
  get files(): ReadonlyMap<string, MemoryFile> {
    return this.#names;
  }

  /** Removes a file durably. */
  forget(name: string): void {
    this.#names.delete(name);
    this.#durableNames.delete(name);
  }

  /** A copy of the present directory; its files are the same ones, or created anew. */
  fork(holder: MemoryDisk | undefined, how?: "created anew"): MemoryDirectory {
    const copy = new MemoryDirectory();
    const files = new Map<MemoryFile, MemoryFile>();
    const forked = ([name, file]: [string, MemoryFile]): [string, MemoryFile] => {
      const same = files.get(file) ?? file.fork(how);
      files.set(file, same);
      return [name, same];
    };
    copy.holder = holder;
    copy.#names = new Map([...this.#names].map(forked));
    copy.#durableNames = new Map([...this.#durableNames].map(forked));
    return copy;
  }

  /** Invalidates open handles. No data is lost. */
  kill(): void {
    this.#life++;
    this.holder = undefined;
  }

  /** Loses unsynced data as the outcome says, and invalidates open handles. */
  crash(outcome: CrashOutcome, random: Random): void {
    this.kill();
    this.#names = this.#namesAfter(outcome, random);
    this.#durableNames = new Map(this.#names);
    for (const file of this.#names.values()) file.crash(outcome, random);
  }

  /** Opens the directory; every call runs `before` first. */
  open(holder: MemoryDisk, before: BeforeEffect): Directory {
    const life = this.#life;
    this.holder = holder;
    let isOpen = true;
    const check = (): void => {
      if (life !== this.#life) throw new Error("the disk lost power");
    };
    const enter: BeforeEffect = async (kind, file) => {
      check();
      const result = await before(kind, file);
      check();
      return result;
    };
    return {
      list: async () => {
        await enter("list");
        return [...this.#names.keys()];
      },
      open: async (name, writes) => {
        await enter("open", name);
        const file = this.#names.get(name) ?? new MemoryFile();
        this.#names.set(name, file);
        return openFile(name, file, writes, check, enter);
      },
      rename: async (name, newName) => {
        await enter("rename", name);
        const file = this.#names.get(name);
        if (file === undefined) throw new Error(`cannot rename ${name}: it does not exist`);
        this.#names.delete(name);
        this.#names.set(newName, file);
      },
      remove: async (name) => {
        await enter("remove", name);
        this.#names.delete(name);
      },
      sync: async () => {
        if ((await enter("sync-names")) === "real") this.#durableNames = new Map(this.#names);
      },
      close: async () => {
        if (isOpen && life === this.#life) this.holder = undefined;
        isOpen = false;
      },
    };
  }

  #namesAfter(outcome: CrashOutcome, random: Random): Map<string, MemoryFile> {
    if (outcome === "kept") return this.#names;
    if (outcome === "dropped") return this.#durableNames;
    const after = new Map<string, MemoryFile>();
    const all = new Set([...this.#durableNames.keys(), ...this.#names.keys()]);
    for (const name of all) {
      const survivor = random.next() < 0.5 ? this.#names : this.#durableNames;
      const file = survivor.get(name);
      if (file) after.set(name, file);
    }
    return after;
  }
}

function openFile(
  name: string,
  file: MemoryFile,
  writes: "buffered" | "through",
  check: () => void,
  enter: BeforeEffect,
): OpenFile {
  const sync = async (): Promise<void> => {
    if ((await enter("sync", name)) === "real") file.sync();
  };
  return {
    size: async () => {
      await enter("read", name);
      return file.content.length;
    },
    createdAt: async () => {
      await enter("read", name);
      return file.createdAt;
    },
    read: async (offset, bytes, into) => {
      await enter("read", name);
      const found = file.content.slice(offset, offset + bytes);
      into?.set(found);
      return into?.subarray(0, found.byteLength) ?? found;
    },
    write: async (offset, bytes) => {
      check();
      file.write(offset, bytes);
      await enter("write", name);
      if (writes === "through") await sync();
    },
    writeNow: (offset, bytes) => {
      check();
      file.overwrite(offset, bytes);
    },
    truncate: async (bytes) => {
      check();
      file.truncate(bytes);
      await enter("truncate", name);
    },
    sync,
    close: async () => {},
  };
}

/**
 * What a crash does to unsynced writes. `kept` keeps all of them, `dropped` keeps none, `torn` cuts
 * them off at some point, and `reordered` keeps any subset.
 */
export type CrashOutcome = "kept" | "dropped" | "torn" | "reordered";

type FileChange =
  | { readonly kind: "write"; readonly offset: number; readonly bytes: Uint8Array }
  | { readonly kind: "truncate"; readonly length: number };

/** Size of a sector: written completely or not at all. */
const sectorBytes = 512;

/** A file: its durable content, and the changes since. */
export class MemoryFile {
  #durable = new GrowingBytes();
  #content = new GrowingBytes();
  #pending: FileChange[] = [];
  readonly #copies: number;

  constructor(copies = 0) {
    this.#copies = copies;
  }

  /** A text that differs between a file and its copies. */
  get createdAt(): string {
    return `copy ${this.#copies}`;
  }

  /** The content that readers see: every change, durable or not. */
  get content(): GrowingBytes {
    return this.#content;
  }

  /** A copy of the present file. */
  fork(how?: "created anew"): MemoryFile {
    const copy = new MemoryFile(this.#copies + (how === undefined ? 0 : 1));
    copy.#durable = this.#durable.fork();
    copy.#content = this.#content.fork();
    copy.#pending = [...this.#pending];
    return copy;
  }

  write(offset: number, bytes: Uint8Array): void {
    this.#change({ kind: "write", offset, bytes: bytes.slice() });
  }

  /** Replaces the last write if that has the same place and is not synced, as a page cache does. */
  overwrite(offset: number, bytes: Uint8Array): void {
    const last = this.#pending.at(-1);
    if (last?.kind === "write" && last.offset === offset && last.bytes.length === bytes.length)
      this.#pending.pop();
    this.write(offset, bytes);
  }

  truncate(length: number): void {
    this.#change({ kind: "truncate", length });
  }

  sync(): void {
    for (const change of this.#pending) make(this.#durable, change);
    this.#pending = [];
  }

  /** Flips bits durably, undetected by open handles. */
  flip(offset: number, mask: number): void {
    for (const bytes of [this.#durable, this.#content]) {
      const [byte] = bytes.slice(offset, offset + 1);
      if (byte !== undefined) bytes.write(offset, Uint8Array.of(byte ^ mask));
    }
  }

  /** Loses unsynced changes as the outcome says. */
  crash(outcome: CrashOutcome, random: Random): void {
    for (const change of survivors(this.#pending, outcome, random)) make(this.#durable, change);
    this.#pending = [];
    this.#content = this.#durable.fork();
  }

  #change(change: FileChange): void {
    this.#pending.push(change);
    make(this.#content, change);
  }
}

function make(bytes: GrowingBytes, change: FileChange): void {
  if (change.kind === "write") bytes.write(change.offset, change.bytes);
  else bytes.truncate(change.length);
}

function survivors(pending: FileChange[], outcome: CrashOutcome, random: Random): FileChange[] {
  if (outcome === "dropped") return [];
  if (outcome === "kept") return pending;
  const pieces = pending.flatMap(sectorsOf);
  if (outcome === "reordered") return pieces.filter(() => random.next() < 0.5);
  return pieces.slice(0, Math.floor(random.next() * (pieces.length + 1)));
}

/** The parts of a change that a crash keeps or drops separately. */
function sectorsOf(change: FileChange): FileChange[] {
  if (change.kind !== "write") return [change];
  const { offset, bytes } = change;
  const parts: FileChange[] = [];
  for (let at = 0; at < bytes.byteLength; ) {
    const end = Math.min(bytes.byteLength, at + sectorBytes - ((offset + at) % sectorBytes));
    parts.push({ kind: "write", offset: offset + at, bytes: bytes.slice(at, end) });
    at = end;
  }
  return parts;
}

/** A growing buffer, with zeros in the gaps. */
export class GrowingBytes {
  #buffer: Uint8Array = new Uint8Array(0);
  #length = 0;
  /** True if other copies read the buffer: it must not be written then. */
  #isShared = false;

  get length(): number {
    return this.#length;
  }

  /** A copy that shares the buffer until either side changes. */
  fork(): GrowingBytes {
    const copy = new GrowingBytes();
    copy.#buffer = this.#buffer;
    copy.#length = this.#length;
    copy.#isShared = this.#isShared = true;
    return copy;
  }

  /** A copy of a range, as far as there are bytes. */
  slice(offset: number, end: number = this.#length): Uint8Array {
    return this.#buffer.slice(offset, Math.min(end, this.#length));
  }

  write(offset: number, bytes: Uint8Array): void {
    const end = offset + bytes.byteLength;
    const size = this.#buffer.byteLength;
    if (end > size) this.#move(Math.max(end, 2 * size));
    else if (this.#isShared) this.#move(size);
    this.#buffer.set(bytes, offset);
    this.#length = Math.max(this.#length, end);
  }

  truncate(length: number): void {
    if (length >= this.#length) return;
    if (this.#isShared) this.#move(this.#buffer.byteLength);
    this.#buffer.fill(0, length, this.#length);
    this.#length = length;
  }

  #move(size: number): void {
    const moved = new Uint8Array(size);
    moved.set(this.#buffer.subarray(0, this.#length));
    this.#buffer = moved;
    this.#isShared = false;
  }
}
