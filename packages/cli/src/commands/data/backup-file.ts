/**
 * The file of a backup. With one space, it is the snapshot of that space's group. With several, it is a mark, their
 * snapshots one after another, a JSON list of the snapshots' sizes, and the length of that list in four bytes. A file
 * that was cut between two snapshots thus lacks the list, and is not mistaken for a smaller backup.
 *
 * @module
 */

import { existsSync } from "node:fs";
import { open } from "node:fs/promises";
import { MosaikError } from "@mosaik/primitives";
import { CliError } from "../../errors.ts";
import type { ByteProgress } from "../../output/progress.ts";

const formatVersion = 1;
const mark = Buffer.from(`mosaik/backup/${formatVersion}\n`);
/** Enough for the mark of any version. */
const markBytesMax = 32;
/** A longer list of sizes is damage. This is enough for thousands of spaces. */
const listBytesMax = 64 * 1_024;
/** How much of a file is read at a time. */
const readBytes = 1_024 * 1_024;

/** Where a snapshot lies in a file. `end` is its last byte. */
export interface ByteRange {
  readonly start?: number;
  readonly end?: number;
}

/** A backup never replaces a file, which may be the only good copy of the data. @throws `FILE_ERROR`. */
export function refuseExisting(file: string): void {
  if (!existsSync(file)) return;
  throw new CliError("FILE_ERROR", `${file} cannot be written: the file already exists`, {
    hint: "choose another name, or move that file away",
  });
}

/** Reads a file through one buffer, so each part is valid only until the next is requested. */
export async function* readParts(
  path: string,
  { start = 0, end = Number.POSITIVE_INFINITY }: ByteRange = {},
  progress?: ByteProgress,
): AsyncGenerator<Uint8Array> {
  await using file = await open(path);
  const buffer = new Uint8Array(readBytes);
  for (let at = start; at <= end; ) {
    const { bytesRead } = await file.read(buffer, 0, Math.min(readBytes, end + 1 - at), at);
    if (bytesRead === 0) return;
    at += bytesRead;
    yield buffer.subarray(0, bytesRead);
    progress?.add(bytesRead);
  }
}

/** Yields the bytes of a backup with these snapshots, and returns their results. */
export async function* joinSnapshots<Result>(
  snapshots: readonly AsyncGenerator<Uint8Array, Result>[],
): AsyncGenerator<Uint8Array, Result[]> {
  const results: Result[] = [];
  const sizes: number[] = [];
  if (snapshots.length > 1) yield mark;
  for (const snapshot of snapshots) {
    let size = 0;
    let next = await snapshot.next();
    for (; !next.done; next = await snapshot.next()) {
      size += next.value.byteLength;
      yield next.value;
    }
    results.push(next.value);
    sizes.push(size);
  }
  if (snapshots.length === 1) return results;
  const list = Buffer.from(JSON.stringify(sizes));
  const length = Buffer.alloc(4);
  length.writeUInt32BE(list.length);
  yield Buffer.concat([list, length]);
  return results;
}

/** Finds the snapshots in a backup, without checking them. @throws `CORRUPT_DATA`, `INCOMPATIBLE`. */
export async function findSnapshots(path: string): Promise<ByteRange[]> {
  await using file = await open(path);
  const read = async (position: number, length: number): Promise<Buffer> =>
    (await file.read(Buffer.alloc(length), 0, length, position)).buffer;
  const [found, version] = /^mosaik\/backup\/(\d+)\n/.exec(`${await read(0, markBytesMax)}`) ?? [];
  if (found === undefined) return [{}];
  if (Number(version) > formatVersion) {
    const message = `the backup has format ${version}, and this release reads format ${formatVersion}: install the release that wrote it`;
    throw new MosaikError("INCOMPATIBLE", message, { detail: "format" });
  }
  const damaged = new MosaikError("CORRUPT_DATA", "the file is incomplete or damaged");
  const { size } = await file.stat();
  const listBytes = (await read(size - 4, 4)).readUInt32BE();
  const listAt = size - 4 - listBytes;
  if (listBytes > listBytesMax || listAt < found.length) throw damaged;
  const list = (await read(listAt, listBytes)).toString();
  if (!/^\[[1-9]\d*(,[1-9]\d*)+]$/.test(list)) throw damaged;
  let end = found.length;
  const ranges = JSON.parse(list).map((bytes: number): ByteRange => {
    end += bytes;
    return { start: end - bytes, end: end - 1 };
  });
  if (end !== listAt) throw damaged;
  return ranges;
}
