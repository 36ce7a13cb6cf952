import { sha256 } from "@mosaik/primitives/internal";
import { expect, test } from "vitest";
import { MemoryDisk } from "../../src/storage/memory/index.ts";
import { openLog, storageOn } from "./crash-fixture.ts";
import { batchOf, entriesOf, groupOf, metaOf, stage } from "./log-fixture.ts";

const chunk = Uint8Array.of(1, 2, 3);

/** A log of 40 entries in several segments, which a snapshot covers up to 35. */
async function heldLog() {
  const disk = new MemoryDisk();
  const log = await openLog(storageOn(disk));
  for (let index = 1; index <= 40; index++) {
    await log.append(batchOf({ entries: entriesOf(index, 1) }));
  }
  await stage(log, metaOf(35), [chunk]);
  await log.saveSnapshot(metaOf(35));
  const segments = () => disk.files(groupOf("a")).filter(({ name }) => name.startsWith("log-"));
  return { disk, log, segments };
}

test("the digests of a snapshot's chunks are known from writing it, and after a restart from reading it", async () => {
  const { disk, log } = await heldLog();
  expect((await log.openSnapshot())?.digestOf?.(0)).toEqual(sha256(chunk));
  await log.close();
  const source = await (await openLog(storageOn(disk))).openSnapshot();
  await source?.read(0);
  expect(source?.digestOf?.(0)).toEqual(sha256(chunk));
});

test("segments that were held for another member are removed at the next start", async () => {
  const { disk, log, segments } = await heldLog();
  await log.close();
  const held = segments().length;
  expect((await openLog(storageOn(disk))).stored?.entries).toEqual(entriesOf(36, 5));
  expect(segments().length).toBeLessThan(held / 2);
});

test("a held entry that has changed on the disk is reported as damage, and is not served", async () => {
  const { disk, log, segments } = await heldLog();
  const [, second] = segments();
  disk.flip(groupOf("a"), second?.name ?? "", 100);
  const readAll = async (): Promise<void> => {
    for (let index = 1; index <= 40; index++) await log.readEntries?.(index, index, 1_000);
  };
  await expect(readAll()).rejects.toMatchObject({ code: "STORAGE_FAILED", detail: "corrupt" });
});
