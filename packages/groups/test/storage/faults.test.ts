import { describe, expect, it } from "vitest";
import { type DiskCall, type DiskCallResult, MemoryDisk } from "../../src/storage/memory/index.ts";
import { openLog, storageOn } from "./crash-fixture.ts";
import { batchOf, entriesOf, groupOf, hardOf, metaOf } from "./log-fixture.ts";

type OnCall = (call: DiskCall) => DiskCallResult | Promise<DiskCallResult>;

/** A log on a disk whose behaviour can be changed. */
async function logOnFaultyDisk() {
  let onCall: OnCall = () => "done";
  const disk = new MemoryDisk({ onCall: (call) => onCall(call) });
  const log = await openLog(storageOn(disk));
  await log.append(batchOf({ entries: entriesOf(1, 2) }));
  const setOnCall = (next: OnCall): void => {
    onCall = next;
  };
  return { disk, log, setOnCall };
}

describe("a failure of the disk", () => {
  it.each(["write", "sync"] as const)("at a %s is final for the open log", async (kind) => {
    const { disk, log, setOnCall } = await logOnFaultyDisk();
    setOnCall((call) => (call.kind === kind && call.file !== "mark" ? "failed" : "done"));
    const failed = { code: "STORAGE_FAILED", detail: "io" };
    const appends = [3, 4].map((index) => log.append(batchOf({ entries: entriesOf(index, 1) })));
    for (const append of appends) await expect(append).rejects.toMatchObject(failed);
    setOnCall(() => "done");
    await expect(log.append(batchOf({}))).rejects.toMatchObject(failed);
    await expect(log.saveSnapshot(metaOf(1))).rejects.toMatchObject(failed);
    await expect(log.openSnapshot()).rejects.toMatchObject(failed);
    expect(() => log.stageSnapshot(metaOf(1))).toThrow(expect.objectContaining(failed));
    await log.close();
    const again = await openLog(storageOn(disk));
    expect(again.stored?.entries.slice(0, 2)).toEqual(entriesOf(1, 2));
    expect(again.stored?.entries.length).toBeLessThanOrEqual(3);
  });

  it("is reported as full if there is no space", async () => {
    const { log, setOnCall } = await logOnFaultyDisk();
    setOnCall(({ kind }) => (kind === "write" ? "full" : "done"));
    await expect(log.append(batchOf({}))).rejects.toMatchObject({ detail: "full" });
  });

  it("is final also while a snapshot is staged", async () => {
    const { log, setOnCall } = await logOnFaultyDisk();
    setOnCall(({ file }) => (file?.startsWith("snapshot") ? "full" : "done"));
    const stage = log.stageSnapshot(metaOf(1));
    await expect(stage.write(new Uint8Array(8))).rejects.toMatchObject({ detail: "full" });
    await expect(log.append(batchOf({}))).rejects.toMatchObject({ detail: "full" });
  });

  it("while the log is opened releases its lock", async () => {
    const { disk, log, setOnCall } = await logOnFaultyDisk();
    await log.close();
    for (let nth = 1; nth <= 14; nth++) {
      const number = disk.calls + nth;
      setOnCall((call) => (call.number === number ? "failed" : "done"));
      const opening = openLog(storageOn(disk)).then((open) => open.close());
      await opening.catch((error: unknown) => expect(error).toMatchObject({ detail: "io" }));
    }
    setOnCall(() => "done");
    const again = await openLog(storageOn(disk));
    expect(again.stored?.entries).toEqual(entriesOf(1, 2));
  });
});

describe("a disk that takes long to remove what a snapshot has made obsolete", () => {
  async function logThatRemoves() {
    const { disk, log, setOnCall } = await logOnFaultyDisk();
    for (let index = 3; index <= 40; index++) {
      await log.append(batchOf({ hard: hardOf(1), entries: entriesOf(index, 1) }));
    }
    const [asked, removed] = [Promise.withResolvers<void>(), Promise.withResolvers<"done">()];
    setOnCall(({ kind }) => {
      if (kind !== "remove") return "done";
      asked.resolve();
      return removed.promise;
    });
    await log.stageSnapshot(metaOf(40)).finish();
    await log.saveSnapshot(metaOf(40));
    await log.append(batchOf({ compactTo: 40 }));
    await asked.promise;
    return { disk, log, finish: () => removed.resolve("done") };
  }

  it("delays no append, and a crash meanwhile loses none", async () => {
    const { disk, log, finish } = await logThatRemoves();
    for (let index = 41; index <= 80; index++) {
      await log.append(batchOf({ entries: entriesOf(index, 1) }));
    }
    disk.crash("dropped");
    finish();
    expect((await openLog(storageOn(disk))).stored?.entries).toEqual(entriesOf(41, 40));
  });

  it("does not look damaged to a verification meanwhile", async () => {
    const { log, finish } = await logThatRemoves();
    const verified = log.verify();
    finish();
    await expect(verified).resolves.toBeUndefined();
    await log.close();
  });
});

it("a snapshot that frees several segments during a verification does not look like damage", async () => {
  const { log } = await logOnFaultyDisk();
  for (let index = 3; index <= 38; index++) {
    await log.append(batchOf({ hard: hardOf(1), entries: entriesOf(index, 1) }));
  }
  await log.stageSnapshot(metaOf(38)).finish();
  await log.saveSnapshot(metaOf(38));
  const verified = log.verify(); // reads the first segment before the log is compacted
  await log.append(batchOf({ compactTo: 38 }));
  await expect(verified).resolves.toBeUndefined();
  await log.close();
});

describe("a disk that reports a sync without syncing", () => {
  it("loses acknowledged data, which is detected if the commit mark was written", async () => {
    const { disk, log, setOnCall } = await logOnFaultyDisk();
    setOnCall(({ kind, file }) => (kind === "sync" && file !== "mark" ? "lost" : "done"));
    await log.append(batchOf({ hard: hardOf(2), entries: entriesOf(3, 1) }));
    await log.close();
    const mark = disk.fork();
    disk.crash("dropped");
    const again = await openLog(storageOn(disk));
    expect(again.stored?.entries).toEqual(entriesOf(1, 2)); // the mark was lost with it
    mark.crash("kept");
    const [log1] = mark.files(groupOf("a")).filter(({ name }) => name.startsWith("log-"));
    mark.truncate(groupOf("a"), log1?.name ?? "", 500); // in the last record
    await expect(openLog(storageOn(mark))).rejects.toMatchObject({ detail: "corrupt" });
  });
});

describe("on a slow disk", () => {
  it("appends are acknowledged after the sync, in order", async () => {
    const { log, setOnCall } = await logOnFaultyDisk();
    let release = (): void => {};
    const gate = new Promise<void>((resolve) => {
      release = resolve;
    });
    setOnCall(async ({ kind }) => {
      if (kind === "sync") await gate;
      return "done" as const;
    });
    const done: number[] = [];
    const appends = [3, 4, 5].map(async (index) => {
      await log.append(batchOf({ entries: entriesOf(index, 1) }));
      done.push(index);
    });
    await new Promise((resolve) => setImmediate(resolve));
    expect(done).toEqual([]);
    release();
    await Promise.all(appends);
    expect(done).toEqual([3, 4, 5]);
  });

  it("some commit marks are skipped, but not all", async () => {
    const { disk, log, setOnCall } = await logOnFaultyDisk();
    const before = disk.calls;
    let marks = 0;
    setOnCall(async ({ kind, file }) => {
      if (file !== "mark" || kind !== "write") return "done" as const;
      marks++;
      await new Promise((resolve) => setImmediate(resolve));
      return "done" as const;
    });
    for (let index = 3; index < 30; index++)
      await log.append(batchOf({ entries: entriesOf(index, 1) }));
    await log.close();
    expect(disk.calls - before).toBeGreaterThan(54);
    expect(marks).toBeGreaterThan(0);
    expect(marks).toBeLessThan(27);
  });
});
