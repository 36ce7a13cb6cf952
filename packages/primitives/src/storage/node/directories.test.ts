import { existsSync } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { digest } from "../../identity/ids.ts";
import type { Directory } from "../directory.ts";
import { MemoryDisk } from "../memory/index.ts";
import { unusable } from "./directories.ts";
import { archiveDirectory, deleteDirectory, openDirectory } from "./index.ts";

let folder = "";
let disk = new MemoryDisk();
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "mosaik-directory-"));
  disk = new MemoryDisk();
});
afterEach(() => rm(folder, { recursive: true }));

async function write(directory: Directory, name: string, bytes: readonly number[]): Promise<void> {
  const file = await directory.open(name, "buffered");
  await file.write(0, Uint8Array.from(bytes));
  await file.sync();
  await file.close();
}

async function read(directory: Directory, name: string): Promise<number[]> {
  const file = await directory.open(name, "buffered");
  const bytes = await file.read(0, 100);
  await file.close();
  return [...bytes];
}

describe.each([
  ["of the file system", () => openDirectory(join(folder, "new", "data"))],
  ["of a simulated disk", async () => disk.open(digest("data"))],
])("a directory %s", (_name, open) => {
  it("has its files when it is opened again", async () => {
    const directory = await open();
    await write(directory, "a", [1, 2, 3]);
    await write(directory, "b", [4]);
    await directory.remove("b");
    await directory.close();
    const again = await open();
    expect(await again.list()).toContain("a");
    expect(await again.list()).not.toContain("b");
    expect(await read(again, "a")).toEqual([1, 2, 3]);
    await again.close();
  });

  it("replaces a file that has the new name of another", async () => {
    const directory = await open();
    await write(directory, "a", [1, 2, 3]);
    await write(directory, "a.new", [4]);
    await directory.rename("a.new", "a");
    expect(await directory.list()).not.toContain("a.new");
    expect(await read(directory, "a")).toEqual([4]);
    await directory.close();
  });

  it("can be open only once at a time", async () => {
    const directory = await open();
    await expect(open()).rejects.toMatchObject({ code: "STORAGE_LOCKED" });
    await directory.close();
    await (await open()).close();
  });
});

it("a simulated crash undoes a rename that was not synced", async () => {
  const directory = disk.open(digest("data"));
  await write(directory, "a", [1]);
  await directory.sync();
  await write(directory, "a.new", [2]);
  await directory.rename("a.new", "a");
  disk.crash("dropped");
  const after = disk.open(digest("data"));
  expect([await after.list(), await read(after, "a")]).toEqual([["a"], [1]]);
});

it("an open directory is neither deleted nor archived", async () => {
  const path = join(folder, "data");
  const directory = await openDirectory(path);
  await expect(deleteDirectory(path)).rejects.toMatchObject({ code: "STORAGE_LOCKED" });
  await expect(archiveDirectory(path, "old")).rejects.toMatchObject({ code: "STORAGE_LOCKED" });
  await directory.close();
  expect(await archiveDirectory(path, "old")).toBe(`${path}.old`);
  await deleteDirectory(`${path}.old`);
  expect(existsSync(`${path}.old`)).toBe(false);
});

it("a path that cannot be a directory is refused with the reason and a remedy", async () => {
  const file = join(folder, "file");
  await writeFile(file, "");
  const refusal = (path: string): Promise<unknown> =>
    openDirectory(path).then(
      () => "open",
      ({ code, detail, message }) => `${code} ${detail}: ${message}`,
    );
  const isFile = `${file} is a file, not a folder; move the file away, or choose another folder`;
  for (const path of [file, join(file, "data")]) {
    expect(await refusal(path)).toBe(
      `STORAGE_FAILED unusable: cannot keep data in ${path}: ${isFile}`,
    );
  }
  if (existsSync("/proc/self")) {
    expect(await refusal("/proc/mosaik")).toMatch(
      /^STORAGE_FAILED unusable: .*choose a folder on a local disk/,
    );
  }
});

it("a network drive without locks is named as one", () => {
  const { message } = unusable("/drive", { code: "ENOLCK" });
  expect(message).toMatch(/^cannot keep data in \/drive: its file system has no locks/);
});
