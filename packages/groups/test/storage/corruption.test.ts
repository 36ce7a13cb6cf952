import { seededRandom } from "@mosaik/primitives";
import { describe, expect, it } from "vitest";
import { MemoryDisk } from "../../src/storage/memory/index.ts";
import { type Expected, isAsExpected, openLog, run, storageOn } from "./crash-fixture.ts";
import {
  batchOf,
  entriesOf,
  groupOf,
  hardOf,
  metaOf,
  nodeOf,
  stage,
  workload,
} from "./log-fixture.ts";

const corrupt = { code: "STORAGE_FAILED", detail: "corrupt" };
const group = groupOf("a");

/** The result of opening a log after its files were changed. */
async function verdict(
  disk: MemoryDisk,
  expected: Expected,
): Promise<"right" | "corrupt" | "wrong"> {
  try {
    const log = await openLog(storageOn(disk), "second");
    const isRight = log.incarnation === "first" && (await isAsExpected(log, expected));
    await log.close();
    return isRight ? "right" : "wrong";
  } catch (error) {
    expect(error).toMatchObject(corrupt);
    return "corrupt";
  }
}

/** The results of opening a log of two records with two entries each, cut off after each byte. */
async function cutEverywhere(isLastMarked: boolean): Promise<string[]> {
  let moment: MemoryDisk | undefined;
  let isWatched = false;
  const disk: MemoryDisk = new MemoryDisk({
    onCall: ({ kind }) => {
      if (isWatched && kind === "sync") moment ??= disk.fork(); // the record is written, the mark not
      return "done";
    },
  });
  const log = await openLog(storageOn(disk));
  await log.append(batchOf({ entries: entriesOf(1, 2) }));
  await new Promise((resolve) => setImmediate(resolve)); // the mark is written behind the record
  isWatched = true;
  await log.append(batchOf({ hard: hardOf(2), entries: entriesOf(3, 2) }));
  await log.close();
  const after = isLastMarked ? disk : moment;
  if (!after) throw new Error("nothing was synced");
  const [file] = disk.files(group).filter(({ name }) => name.startsWith("log-"));
  const found: string[] = [];
  for (let bytes = 0; bytes <= (file?.bytes ?? 0); bytes++) {
    const cut = after.fork();
    cut.crash("kept");
    cut.truncate(group, file?.name ?? "", bytes);
    found.push(
      await openLog(storageOn(cut), "second").then(
        ({ stored }) => `${stored?.entries.length} entries`,
        ({ detail }) => detail,
      ),
    );
  }
  return found;
}

describe("a damaged log", () => {
  it("is read correctly or reported as corrupt after any byte was flipped", {
    tags: "slow",
  }, async () => {
    const done = await run([...workload(60, seededRandom(11))], () => "done");
    expect(done.failure).toBeUndefined();
    const counts = { right: 0, corrupt: 0, wrong: 0 };
    for (const { name, bytes } of done.disk.files(group)) {
      for (let offset = 0; offset < bytes; offset++) {
        if (name === "mark" && offset % 4_096 > 80) continue; // unused zeros
        const disk = done.disk.fork();
        disk.flip(group, name, offset, 1 << (offset % 8));
        const found = await verdict(disk, done);
        counts[found]++;
        expect(found, `${name} at ${offset}`).not.toBe("wrong");
      }
    }
    expect(counts.corrupt).toBeGreaterThan(1_000);
    expect(counts.right).toBeGreaterThan(0);
  });

  it("is corrupt if acknowledged records are cut off at its end", { tags: "slow" }, async () => {
    const found = await cutEverywhere(true);
    expect(new Set(found)).toEqual(new Set(["corrupt", "4 entries"]));
    expect(found.filter((each) => each === "corrupt").length).toBeGreaterThan(600);
  });

  it("loses only the last record if that was cut off before it was acknowledged", {
    tags: "slow",
  }, async () => {
    const found = await cutEverywhere(false);
    const changes = found.filter((each, at) => each !== found[at - 1]);
    expect(changes).toEqual(["corrupt", "2 entries", "4 entries"]);
    expect(found.filter((each) => each === "2 entries").length).toBeGreaterThan(200);
  });

  it("is never read incorrectly if one of its files is missing", async () => {
    const done = await run([...workload(60, seededRandom(12))], () => "done");
    for (const { name } of done.disk.files(group)) {
      const disk = done.disk.fork();
      disk.remove(group, name);
      expect(await verdict(disk, done), name).not.toBe("wrong");
    }
  });

  it("is corrupt if it belongs to another group", async () => {
    const disk = new MemoryDisk();
    const log = await openLog(storageOn(disk));
    await log.append(batchOf({ entries: entriesOf(1, 2) }));
    await log.close();
    disk.rename(group, groupOf("b"));
    const opening = storageOn(disk).open({
      group: groupOf("b"),
      peer: nodeOf("a"),
      signature: "first",
      freshIncarnation: "x",
    });
    await expect(opening).rejects.toMatchObject(corrupt);
  });

  it("is verified while it is open", async () => {
    const done = await run([...workload(60, seededRandom(13))], () => "done");
    const segmentsOf = (disk: MemoryDisk) =>
      disk.files(group).filter(({ name }) => name.startsWith("log-"));
    for (let number = 0; number < segmentsOf(done.disk).length; number++) {
      const disk = done.disk.fork();
      const log = await openLog(storageOn(disk));
      await log.verify();
      const { name = "" } = segmentsOf(disk)[number] ?? {};
      disk.flip(group, name, 60);
      await expect(log.verify(), name).rejects.toMatchObject(corrupt);
      await expect(log.append(batchOf({}))).rejects.toMatchObject(corrupt); // it is final
    }
  });

  it("does not return a damaged chunk of a snapshot", async () => {
    const disk = new MemoryDisk();
    const log = await openLog(storageOn(disk));
    await stage(log, metaOf(4), [new Uint8Array(1_000), new Uint8Array(1_000)]);
    await log.append(batchOf({ snapshot: metaOf(4) }));
    disk.flip(group, "snapshot-1", 500);
    const source = await log.openSnapshot();
    await expect(source?.read(0)).rejects.toMatchObject(corrupt);
    expect((await source?.read(1))?.byteLength).toBe(1_000);
    await log.append(batchOf({ entries: entriesOf(5, 1) }));
  });
});
