import { digest } from "@mosaik/primitives";
import type { Directory, OpenFile } from "@mosaik/primitives/storage";
import { MemoryDisk } from "@mosaik/primitives/storage/memory";
import { expect, test } from "vitest";
import { FileLogBackend } from "./backend.ts";

/** A directory that only records how its files were written. */
function noted(): { directory: Directory; writes: [name: string, inBackground: boolean][] } {
  const writes: [string, boolean][] = [];
  const nothing = async (): Promise<void> => {};
  const file = (name: string): OpenFile => ({
    createdAt: async () => undefined,
    writeNow: () => {},
    size: async () => 0,
    read: async () => new Uint8Array(0),
    write: async (_offset, _bytes, inBackground = false) => void writes.push([name, inBackground]),
    sync: nothing,
    truncate: nothing,
    close: nothing,
  });
  const directory: Directory = {
    list: async () => [],
    open: async (name) => file(name),
    rename: nothing,
    remove: nothing,
    sync: nothing,
    close: nothing,
  };
  return { directory, writes };
}

test("a record is written in the background if requested", async () => {
  const { directory, writes } = noted();
  const medium = new FileLogBackend(directory, 1_024);
  await medium.append(1, new Uint8Array(8), { isSegmentStart: true, inBackground: false });
  await medium.append(2, new Uint8Array(8), { isSegmentStart: false, inBackground: true });
  await medium.append(3, new Uint8Array(8), { isSegmentStart: true, inBackground: true });
  expect(writes).toEqual([
    ["log-1", false],
    ["log-1", true],
    ["log-3", true],
  ]);
});

test("zeros follow the last record, also where it is written from the memory of a longer one", async () => {
  const directory = new MemoryDisk().open(digest("test", "log"));
  const backend = new FileLogBackend(directory, 100);
  const how = { isSegmentStart: true, inBackground: false };
  await backend.append(1, new Uint8Array(150).fill(1), how);
  await backend.append(2, Uint8Array.of(2), how);
  expect(await backend.recordsOf(2)).toEqual([{ sequence: 2, bytes: Uint8Array.of(2) }]);
});

test("zeros are written behind a small record, but not behind a large one", async () => {
  const directory = new MemoryDisk().open(digest("test", "log"));
  const backend = new FileLogBackend(directory, 100);
  const size = async () => (await directory.open("log-1", "buffered")).size();
  await backend.append(1, new Uint8Array(26).fill(1), {
    isSegmentStart: true,
    inBackground: false,
  });
  expect(await size()).toBe(30);
  await backend.append(2, Uint8Array.of(2), { isSegmentStart: false, inBackground: false });
  expect(await size()).toBe(135);
});

test("a large snapshot is synced and removed in steps of 8 MiB, so that the disk is never busy with it for long", async () => {
  const MiB = 1_024 * 1_024;
  const steps: string[] = [];
  const { directory } = noted();
  let size = 0;
  const file: OpenFile = {
    ...(await directory.open("snapshot-1", "buffered")),
    size: async () => size,
    write: async (offset, bytes) => {
      size = offset + bytes.byteLength;
    },
    sync: async () => void steps.push(`sync at ${Math.round(size / MiB)}`),
    truncate: async (bytes) => void steps.push(`cut to ${Math.round(bytes / MiB)}`),
  };
  const backend = new FileLogBackend({ ...directory, open: async () => file }, 0);
  for (let chunk = 0; chunk < 80; chunk++) await backend.writeChunk(1, chunk, new Uint8Array(8));
  await backend.dropSnapshot(1);
  expect(steps).toEqual(["sync at 8", "sync at 16", "cut to 12", "cut to 4"]);
});

test("a reopened log is not taken for a copy if the system reports a file's last change as its creation time", async () => {
  const files = new MemoryDisk().open(digest("test", "log"));
  const changes = new Map<string, number>();
  const { directory } = noted();
  const open: Directory["open"] = async (name, writes) => {
    const file = await files.open(name, writes);
    return {
      ...(await directory.open(name, writes)),
      createdAt: async () => String(changes.get(name) ?? 0),
      size: () => file.size(),
      read: (offset, bytes) => file.read(offset, bytes),
      write: (offset, bytes) => {
        changes.set(name, (changes.get(name) ?? 0) + 1);
        return file.write(offset, bytes);
      },
    };
  };
  const reopen = () => new FileLogBackend({ ...directory, open }, 0);
  await reopen().acceptCopy();
  expect(await reopen().isCopy()).toBe(false);
  for (const name of await files.list()) changes.set(name, 100); // all files are restored from a backup
  expect(await reopen().isCopy()).toBe(true);
});
