import { execFileSync } from "node:child_process";
import {
  existsSync,
  linkSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import type { Random } from "@mosaik/primitives";
import { randomInteger } from "@mosaik/primitives/internal";

/** A disk writes this many bytes as a whole or not at all. */
const sectorBytes = 512;

/** Something that was not synced, and that a power failure has therefore harmed. */
export interface Harm {
  /** The name of the file, without its folder. */
  readonly name: string;
  /** A write can be lost or torn. A `name` is a creation, a renaming or a removal that was taken back. */
  readonly kind: "lost" | "torn" | "name";
}

/** Compiles `undo-log.c` into a folder, and returns the path of the library. */
export function buildUndoLibrary(folder: string): string {
  const library = join(folder, "undo-log.so");
  const source = join(import.meta.dirname, "undo-log.c");
  try {
    execFileSync("cc", ["-O2", "-shared", "-fPIC", "-pthread", "-o", library, source]);
  } catch (cause) {
    throw new Error("power failures need Linux and the C compiler `cc`", { cause });
  }
  return library;
}

/**
 * A real folder that can lose power. Its processes run with `undo-log.c`, which records what they have not synced.
 *
 * It is kinder than a real disk in three ways: a folder that was removed never comes back, `O_TRUNC` is durable at once,
 * and so are writes to mapped memory, which only SQLite's disposable `-shm` index gets.
 */
export class Disk {
  /** The variables with which a process must be started. */
  readonly env: Readonly<Record<string, string>>;
  readonly #path: string;
  readonly #undo: string;

  constructor(path: string, library: string) {
    mkdirSync(path);
    this.#path = realpathSync(path);
    this.#undo = `${this.#path}.undo`;
    this.#makeDurable();
    this.env = {
      LD_PRELOAD: library,
      SOAK_DISK: this.#path,
      SOAK_UNDO: this.#undo,
      UV_USE_IO_URING: "0", // it would bypass the library
    };
  }

  /** Makes its process die in the middle of its next sync of a file whose name matches a pattern of the shell. */
  dieInSyncOf(pattern: string): void {
    writeFileSync(join(this.#undo, "trigger"), pattern);
  }

  /** Takes back a random part of what was not synced. Its process must have ended. */
  losePower(random: Random): Harm[] {
    const harms = [...this.#harm(this.#path, random)];
    this.#makeDurable();
    return harms;
  }

  /** Takes back everything that was not synced, which leaves nothing to chance. Its process must have ended. */
  loseAllUnsynced(): void {
    // The lowest draw reverts every name, and every write from the first one on.
    this.losePower({ next: () => 0, bytes: (length) => new Uint8Array(length) });
  }

  /** Empties it. Its process must have ended. */
  wipe(): void {
    rmSync(this.#path, { recursive: true });
    mkdirSync(this.#path);
    this.#makeDurable();
  }

  *#harm(folder: string, random: Random): Generator<Harm> {
    yield* revertNames(folder, join(this.#undo, `names-${idOf(folder)}`), random);
    for (const [name, inode] of listingOf(folder)) {
      const path = join(folder, name);
      if (inode === "folder") yield* this.#harm(path, random);
      else {
        const writes = readUndoLog(join(this.#undo, `writes-${idOf(path)}`));
        for (const kind of revertWrites(path, writes, random)) yield { name, kind };
      }
    }
  }

  /** Starts a new undo log, in which all that the folder has now counts as synced. */
  #makeDurable(): void {
    rmSync(this.#undo, { recursive: true, force: true });
    const keepNames = (folder: string): void => {
      const kept = join(this.#undo, `names-${idOf(folder)}`);
      mkdirSync(kept, { recursive: true });
      for (const [name, inode] of listingOf(folder)) {
        if (inode === "folder") {
          mkdirSync(join(kept, name));
          keepNames(join(folder, name));
        } else linkSync(join(folder, name), join(kept, name));
      }
    };
    keepNames(this.#path);
  }
}

function idOf(path: string): string {
  const { ino, birthtimeNs } = statSync(path, { bigint: true });
  return `${ino}-${birthtimeNs}`;
}

/** The files of a folder with their inodes, and its folders. */
function listingOf(folder: string): Map<string, bigint | "folder"> {
  const listing = new Map<string, bigint | "folder">();
  for (const name of existsSync(folder) ? readdirSync(folder) : []) {
    const status = statSync(join(folder, name), { bigint: true });
    if (status.isDirectory()) listing.set(name, "folder");
    else if (status.isFile()) listing.set(name, status.ino);
  }
  return listing;
}

/** Gives some names of a folder the meaning that they had at its last sync. */
function* revertNames(folder: string, kept: string, random: Random): Generator<Harm> {
  const [present, durable] = [listingOf(folder), listingOf(kept)];
  // One draw for each file decides on both its old and its new name, because a renaming is atomic.
  const isReverted = new Map<unknown, boolean>();
  for (const name of new Set([...present.keys(), ...durable.keys()])) {
    const [now, before] = [present.get(name), durable.get(name)];
    if (now === before || before === "folder") continue;
    const file = now ?? before;
    if (!isReverted.has(file)) isReverted.set(file, random.next() < 0.5);
    if (!isReverted.get(file)) continue;
    rmSync(join(folder, name), { recursive: true, force: true });
    if (before !== undefined) linkSync(join(kept, name), join(folder, name));
    yield { name, kind: "name" };
  }
}

/** A write or a truncation that was not synced, with the bytes that it has replaced. */
interface Unsynced {
  readonly isTruncation: boolean;
  readonly sizeBefore: number;
  readonly offset: number;
  readonly replaced: Buffer;
}

function readUndoLog(path: string): Unsynced[] {
  const log = existsSync(path) ? readFileSync(path) : Buffer.alloc(0);
  const numberAt = (at: number): number => Number(log.readBigInt64LE(at));
  const writes: Unsynced[] = [];
  for (let at = 8; at < log.length && at < numberAt(0); ) {
    const end = at + 32 + numberAt(at + 24);
    writes.push({
      isTruncation: numberAt(at) === 1,
      sizeBefore: numberAt(at + 8),
      offset: numberAt(at + 16),
      replaced: log.subarray(at + 32, end),
    });
    at = end;
  }
  return writes;
}

/**
 * Takes back all writes after a random one. Of the writes before it, each sector may or may not have reached the disk,
 * in any order, except that nothing overtakes a truncation.
 */
function revertWrites(path: string, writes: readonly Unsynced[], random: Random): Harm["kind"][] {
  if (writes.length === 0) return [];
  const present = readFileSync(path);
  const ends = writes.map(({ offset, replaced }) => offset + replaced.length);
  const content = Buffer.alloc(ends.reduce((a, b) => Math.max(a, b), present.length));
  present.copy(content);
  const harms: Harm["kind"][] = [];

  const firstLost = randomInteger(random, 0, writes.length);
  for (const { offset, replaced } of writes.slice(firstLost).reverse()) {
    replaced.copy(content, offset);
    harms.push("lost");
  }

  // A sector that has reached the disk has brought all earlier writes to it along.
  const written = new Set<number>();
  for (const { isTruncation, offset, replaced } of writes.slice(0, firstLost).reverse()) {
    if (isTruncation) break;
    const fates = new Set<"written" | "lost">();
    const end = offset + replaced.length;
    for (let sector = Math.floor(offset / sectorBytes); sector * sectorBytes < end; sector++) {
      if (random.next() < 0.5) written.add(sector);
      fates.add(written.has(sector) ? "written" : "lost");
      if (written.has(sector)) continue;
      const from = Math.max(offset, sector * sectorBytes);
      replaced.copy(content, from, from - offset, (sector + 1) * sectorBytes - offset);
    }
    if (fates.has("lost")) harms.push(fates.has("written") ? "torn" : "lost");
  }

  const size = writes[firstLost]?.sizeBefore ?? present.length;
  writeFileSync(path, Buffer.concat([content], size));
  return harms;
}
