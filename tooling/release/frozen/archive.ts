// A set is stored as one archive, in which the preallocated journals and the repeated data take next to no room.
import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { constants, zstdCompressSync, zstdDecompressSync } from "node:zlib";
import { run } from "../src/run.ts";

/** At this level, zstd looks far enough back to find the same data in the folder of another node. */
const compressionLevel = 19;

/** The archive of a version of the formats. */
export function archiveOf(version: number): string {
  return join(import.meta.dirname, "sets", `${version}.tar.zst`);
}

/** Stores a folder as the set of a version. @throws `EEXIST` if that version has a set. */
export async function packSet(version: number, set: string): Promise<void> {
  const tar = `${set}.tar`;
  await run("tar", ["--owner=0", "--group=0", "--numeric-owner", "-cf", tar, "-C", set, "."]);
  const params = { [constants.ZSTD_c_compressionLevel]: compressionLevel };
  const compressed = zstdCompressSync(await readFile(tar), { params });
  await rm(tar);
  await writeFile(archiveOf(version), compressed, { flag: "wx" });
}

/** Unpacks the set of a version into an empty folder. */
export async function unpackSet(version: number, set: string): Promise<void> {
  const tar = `${set}.tar`;
  await writeFile(tar, zstdDecompressSync(await readFile(archiveOf(version))));
  await run("tar", ["-xf", tar, "-C", set]);
  await rm(tar);
}
