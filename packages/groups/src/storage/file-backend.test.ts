import { digest } from "@mosaik/primitives";
import type { Directory, OpenFile } from "@mosaik/storage";
import { MemoryDisk } from "@mosaik/storage/memory";
import { expect, test } from "vitest";
import { FileLogBackend } from "./backend.ts";

/** A directory that only records how its files were written. */
function noted(): { directory: Directory; writes: [name: string, inBackground: boolean][] } {
  const writes: [string, boolean][] = [];
  const nothing = async (): Promise<void> => {};
  const file = (name: string): OpenFile => ({
    createdAt: async () => undefined,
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
