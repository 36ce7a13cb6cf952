import { seededRandom } from "@mosaik/primitives";
import { concatBytes, encodeUtf8, equalBytes, sha256 } from "@mosaik/primitives/internal";
import { describe, expect, it } from "vitest";
import type { RaftEntry } from "../../src/raft/log.ts";
import { configuration, memberId } from "../../src/raft/membership.ts";
import {
  type GroupLog,
  type LogStorage,
  snapshotChunkBytesMax,
  snapshotStagesMax,
} from "../../src/storage/port.ts";
import {
  batchOf,
  bytesOf,
  entriesOf,
  groupOf,
  hardOf,
  ModelLog,
  metaOf,
  nodeOf,
  StorageFixture,
  type StorageTest,
  stage,
  workload,
} from "./log-fixture.ts";

/** The adapter under test. */
export interface LogStorageSuite {
  /** The adapter's name in the titles of the tests. */
  readonly name: string;
  /** Creates the environment of one test. */
  createEnvironment(): LogStorageEnvironment | Promise<LogStorageEnvironment>;
}

/** The environment of one test. */
interface LogStorageEnvironment {
  /** An empty storage. */
  readonly storage: LogStorage;
  /** Frees the environment, after every log is closed. */
  close?(): Promise<void>;
}

/** Declares the tests that every {@link LogStorage} must pass. */
export function logStorageSuite(suite: LogStorageSuite): void {
  const declare: StorageTest = (title, check) => {
    it(title, { timeout: testMs }, async () => {
      const environment = await suite.createEnvironment();
      const fixture = new StorageFixture(environment.storage);
      try {
        await check(fixture);
      } finally {
        await fixture.close();
        await environment.close?.();
      }
    });
  };
  describe(`${suite.name} is a storage for logs`, () => {
    describe("the log", () => entryTests(declare));
    describe("snapshots", () => snapshotTests(declare));
    describe("endings", () => closingTests(declare));
  });
}

/** Time limit of a test, ms, for adapters with disks on a busy machine. */
const testMs = 30_000;

const closed = { code: "STORAGE_FAILED", detail: "closed" };
const locked = { code: "STORAGE_LOCKED" };

/** Tests of closing and destroying a log. */
function closingTests(declare: StorageTest): void {
  declare("closing waits for what is on its way", async (fixture) => {
    const log = await fixture.open();
    let done = 0;
    const appends = [1, 2, 3].map(async (index) => {
      await log.append(batchOf({ entries: entriesOf(index, 1) }));
      done++;
    });
    await log.close();
    expect(done).toBe(3);
    await Promise.all(appends);
    if (fixture.storage.durable) expect((await fixture.open()).stored?.entries).toHaveLength(3);
  });

  declare("closing twice is closing once, and everything else is refused then", async (fixture) => {
    const log = await fixture.open();
    const stage = log.stageSnapshot(metaOf(1));
    await Promise.all([log.close(), log.close()]);
    await log.close();
    await expect(log.append(batchOf({}))).rejects.toMatchObject(closed);
    await expect(log.saveSnapshot(metaOf(1))).rejects.toMatchObject(closed);
    await expect(log.openSnapshot()).rejects.toMatchObject(closed);
    await expect(stage.write(new Uint8Array(1))).rejects.toMatchObject(closed);
    expect(() => log.stageSnapshot(metaOf(1))).toThrow(expect.objectContaining(closed));
  });

  declare("a log on disk is refused to another node, and stays as it is", async (fixture) => {
    if (!fixture.storage.durable) return;
    const log = await fixture.open();
    await log.append(batchOf({ entries: entriesOf(1, 1) }));
    await log.close();
    const refused = fixture.open("a", nodeOf("b"));
    await expect(refused).rejects.toMatchObject({ detail: "foreign" });
    await expect(refused).rejects.toThrow(nodeOf("a"));
    await expect(refused).rejects.toThrow(nodeOf("b"));
    expect((await fixture.open()).stored?.entries).toEqual(entriesOf(1, 1));
  });

  declare("a log on disk takes another signature only while it is empty", async (fixture) => {
    if (!fixture.storage.durable) return;
    const open = (signature: string) => fixture.open("a", nodeOf("a"), signature);
    await (await open("first")).close();
    const log = await open("second");
    await log.append(batchOf({ entries: entriesOf(1, 1) }));
    await log.close();
    await expect(open("first")).rejects.toMatchObject({ code: "INCOMPATIBLE" });
    expect((await open("second")).stored?.entries).toEqual(entriesOf(1, 1));
  });

  declare(
    "a log on disk refuses another outline of a version that it has stored",
    async (fixture) => {
      if (!fixture.storage.durable) return;
      const outline = { version: 1, fields: ["sales"], commands: ["sell"] };
      const open = (own: typeof outline) => fixture.open("a", nodeOf("a"), "first", [own]);
      const log = await open(outline);
      await log.append(batchOf({ hard: { ...hardOf(1), outlines: [outline] } }));
      await log.close();
      await expect(open({ ...outline, fields: [] })).rejects.toMatchObject({
        code: "INCOMPATIBLE",
      });
      expect((await open(outline)).stored?.hard.outlines).toEqual([outline]);
    },
  );

  declare("a log is open once at a time", async (fixture) => {
    const log = await fixture.open();
    await expect(fixture.open()).rejects.toMatchObject(locked);
    await expect(fixture.storage.destroy(groupOf("a"))).rejects.toMatchObject(locked);
    await log.close();
    await (await fixture.open()).close();
  });

  declare("a destroyed log comes back with another incarnation", async (fixture) => {
    const log = await fixture.open();
    await log.append(batchOf({ entries: entriesOf(1, 2) }));
    await log.close();
    await fixture.storage.destroy(groupOf("a"));
    await fixture.storage.destroy(groupOf("a"));
    const again = await fixture.open();
    expect(again.incarnation).toBe("incarnation-2");
    expect(again.stored).toBeUndefined();
  });

  declare("a log that was archived is not opened again", async (fixture) => {
    if (fixture.storage.archive === undefined) return;
    const log = await fixture.open();
    await log.append(batchOf({ entries: entriesOf(1, 2) }));
    await expect(fixture.storage.archive(groupOf("a"), "split")).rejects.toMatchObject(locked);
    await log.close();
    expect(await fixture.storage.archive(groupOf("a"), "split")).toContain("split");
    const again = await fixture.open();
    expect(again.incarnation).toBe("incarnation-2");
    expect(again.stored).toBeUndefined();
  });
}

/** Tests of hard state and entries. */
function entryTests(declare: StorageTest): void {
  declare("a new log takes the incarnation it is offered, and is empty", async (fixture) => {
    const log = await fixture.open();
    expect(log.incarnation).toBe("incarnation-1");
    expect(log.stored).toBeUndefined();
    expect(await log.openSnapshot()).toBeUndefined();
  });

  declare("a log keeps its incarnation, unless the storage forgets everything", async (fixture) => {
    const log = await fixture.open();
    await log.append(batchOf({ entries: entriesOf(1, 1) }));
    const again = await fixture.reopen(log);
    expect(again.incarnation).toBe(fixture.storage.durable ? "incarnation-1" : "incarnation-2");
    expect(again.stored === undefined).toBe(!fixture.storage.durable);
  });

  declare("what was acknowledged is found", async (fixture) => {
    if (!fixture.storage.durable) return;
    const log = await fixture.open();
    const members = [{ id: memberId("peer", "1"), kind: "data", voting: true }] as const;
    const genesis = {
      index: 1,
      term: 0,
      kind: "configuration",
      data: new Uint8Array(0),
      configuration: configuration(members),
    } as const;
    const noop = { ...genesis, index: 2, term: 3, kind: "noop", configuration: undefined } as const;
    await log.append(batchOf({ hard: hardOf(2), entries: [genesis, noop] }));
    const unvoted = { ...hardOf(3, 2), vote: undefined };
    await log.append(batchOf({ hard: unvoted, entries: entriesOf(3, 5, 3) }));
    const { stored } = await fixture.reopen(log);
    expect(stored?.hard).toEqual(unvoted);
    expect(stored?.entries).toEqual([genesis, noop, ...entriesOf(3, 5, 3)]);
    expect(stored?.snapshot).toBeUndefined();
  });

  declare("batches that are on their way together take effect in order", async (fixture) => {
    const log = await fixture.open();
    const appends = Array.from({ length: 20 }, (_, at) =>
      log.append(batchOf({ hard: hardOf(at + 1), entries: entriesOf(at + 1, 1) })),
    );
    await Promise.all(appends);
    const { stored } = await fixture.reopen(log);
    if (!fixture.storage.durable) return;
    expect(stored?.hard.term).toBe(20);
    expect(stored?.entries).toEqual(entriesOf(1, 20));
  });

  declare("what is cut is gone, and what takes its place is found", async (fixture) => {
    const log = await fixture.open();
    await log.append(batchOf({ entries: entriesOf(1, 10) }));
    await log.append(batchOf({ truncateFrom: 4, entries: entriesOf(4, 2, 2) }));
    await log.append(batchOf({ truncateFrom: 5 }));
    const { stored } = await fixture.reopen(log);
    if (!fixture.storage.durable) return;
    expect(stored?.entries).toEqual([...entriesOf(1, 3), ...entriesOf(4, 1, 2)]);
  });

  declare("a gap in the log is refused, and nothing else follows from it", async (fixture) => {
    const log = await fixture.open();
    await log.append(batchOf({ entries: entriesOf(1, 2) }));
    if (!fixture.storage.durable) return;
    await expect(log.append(batchOf({ entries: entriesOf(4, 1) }))).rejects.toThrow(RangeError);
    await log.append(batchOf({ entries: entriesOf(3, 1) }));
    const { stored } = await fixture.reopen(log);
    expect(stored?.entries).toEqual(entriesOf(1, 3));
  });

  declare("a large batch is found whole", async (fixture) => {
    const log = await fixture.open();
    const data = new Uint8Array(512 * 1_024).fill(7);
    const entries = entriesOf(1, 8).map((entry) => ({ ...entry, data }));
    await log.append(batchOf({ entries }));
    const { stored } = await fixture.reopen(log);
    if (!fixture.storage.durable) return;
    // `toEqual` takes seconds to compare this many bytes.
    const compared = (entry: RaftEntry) => ({ ...entry, data: equalBytes(entry.data, data) });
    expect(stored?.entries.map(compared)).toStrictEqual(entries.map(compared));
  });

  declare("each group has its own log", async (fixture) => {
    const a = await fixture.open("a");
    const b = await fixture.open("b");
    await a.append(batchOf({ entries: entriesOf(1, 3) }));
    await b.append(batchOf({ entries: entriesOf(1, 1, 9) }));
    await fixture.storage.destroy(groupOf("c"));
    const again = await fixture.reopen(a, "a");
    if (!fixture.storage.durable) return;
    expect(again.stored?.entries).toEqual(entriesOf(1, 3));
    expect((await fixture.reopen(b, "b")).stored?.entries).toEqual(entriesOf(1, 1, 9));
  });

  declare(
    "a log is found as written after many operations, at whatever point it is opened again",
    async (fixture) => {
      if (!fixture.storage.durable) return;
      const expected = new ModelLog();
      let log = await fixture.open();
      for (const operation of workload(200, seededRandom(7))) {
        expect(await operation.perform(log)).toBe(expected.apply(operation));
        if (!operation.isPauseAfter) continue;
        log = await fixture.reopen(log);
        await expected.expectAllOf(log);
      }
    },
  );
}

const [one, two] = [encodeUtf8("one"), encodeUtf8("two")];

async function read(log: GroupLog): Promise<Uint8Array | undefined> {
  const source = await log.openSnapshot();
  return source && bytesOf(source);
}

/** Tests of snapshots. */
function snapshotTests(declare: StorageTest): void {
  declare("a snapshot in force is read in the chunks it was written in", async (fixture) => {
    const log = await fixture.open();
    const large = new Uint8Array(snapshotChunkBytesMax).map((_, at) => at);
    await log.append(batchOf({ entries: entriesOf(1, 5) }));
    await stage(log, metaOf(3), [one, large, new Uint8Array(0), two]);
    expect(await log.saveSnapshot(metaOf(3))).toBe(true);
    const source = await log.openSnapshot();
    expect(source).toMatchObject({ meta: metaOf(3), chunks: 4, bytes: 6 + large.byteLength });
    expect([undefined, sha256(two)]).toContainEqual(source?.digestOf?.(3));
    expect(await source?.read(1)).toEqual(large);
    expect(await source?.read(3)).toEqual(two);
    expect((await source?.read(2))?.byteLength).toBe(0);
    await expect(source?.read(4)).rejects.toThrow(RangeError);
  });

  declare("a saved snapshot keeps what follows it in the log", async (fixture) => {
    const log = await fixture.open();
    await log.append(batchOf({ entries: entriesOf(1, 5) }));
    await stage(log, metaOf(3), [one]);
    await log.saveSnapshot(metaOf(3));
    await log.append(batchOf({ entries: entriesOf(6, 1), compactTo: 2 }));
    const again = await fixture.reopen(log);
    if (!fixture.storage.durable) return;
    expect(again.stored?.snapshot).toEqual(metaOf(3));
    expect(again.stored?.entries).toEqual(entriesOf(4, 3));
    expect(await read(again)).toEqual(one);
  });

  declare(
    "entries are read back after truncations and snapshots, until they are compacted",
    async (fixture) => {
      const log = await fixture.open();
      if (log.readEntries === undefined) return;
      const readFrom = async (first: number, last: number): Promise<RaftEntry[]> => {
        const entries: RaftEntry[] = [];
        while (first + entries.length <= last) {
          const more = (await log.readEntries?.(first + entries.length, last, 150)) ?? [];
          expect([1, 2, 3]).toContain(more.length);
          entries.push(...more);
        }
        return entries;
      };
      for (let index = 1; index < 60; index += 5) {
        await log.append(batchOf({ entries: entriesOf(index, 5) }));
      }
      expect(await readFrom(1, 60)).toEqual(entriesOf(1, 60));
      await log.append(batchOf({ truncateFrom: 58, entries: entriesOf(58, 4, 2) }));
      expect(await readFrom(57, 61)).toEqual([...entriesOf(57, 1), ...entriesOf(58, 4, 2)]);
      await log.append(batchOf({ truncateFrom: 23, entries: entriesOf(23, 30, 3) }));
      await stage(log, metaOf(50, 3), [one]);
      await log.saveSnapshot(metaOf(50, 3));
      await log.append(batchOf({ compactTo: 7 }));
      expect(await readFrom(8, 52)).toEqual([...entriesOf(8, 15), ...entriesOf(23, 30, 3)]);
    },
  );

  declare(
    "a snapshot that is ahead of the log, or of another branch, replaces it",
    async (fixture) => {
      if (!fixture.storage.durable) return;
      let log = await fixture.open();
      await log.append(batchOf({ entries: entriesOf(1, 5) }));
      await stage(log, metaOf(8), [one]);
      await log.saveSnapshot(metaOf(8));
      log = await fixture.reopen(log);
      expect(log.stored?.entries).toEqual([]);
      await log.append(batchOf({ entries: entriesOf(9, 4) }));
      await stage(log, metaOf(10, 2), [two]);
      await log.saveSnapshot(metaOf(10, 2));
      log = await fixture.reopen(log);
      expect(log.stored).toMatchObject({ snapshot: metaOf(10, 2), entries: [] });
      await log.append(batchOf({ entries: entriesOf(11, 1, 2) }));
      expect((await fixture.reopen(log)).stored?.entries).toEqual(entriesOf(11, 1, 2));
    },
  );

  declare("a snapshot in a batch drops the log before the batch's entries", async (fixture) => {
    const log = await fixture.open();
    await log.append(batchOf({ entries: entriesOf(1, 5) }));
    await stage(log, metaOf(20, 4), [one, two]);
    await log.append(batchOf({ snapshot: metaOf(20, 4), entries: entriesOf(21, 2, 4) }));
    expect(await read(log)).toEqual(concatBytes(one, two));
    const again = await fixture.reopen(log);
    if (!fixture.storage.durable) return;
    expect(again.stored).toMatchObject({ snapshot: metaOf(20, 4), entries: entriesOf(21, 2, 4) });
    expect(await read(again)).toEqual(concatBytes(one, two));
  });

  declare("what is staged does not count, and a restart forgets it", async (fixture) => {
    const log = await fixture.open();
    await log.append(batchOf({ entries: entriesOf(1, 5) }));
    await stage(log, metaOf(3), [one]);
    await log.stageSnapshot(metaOf(4)).write(two);
    expect(await log.openSnapshot()).toBeUndefined();
    await expect(log.saveSnapshot(metaOf(4))).rejects.toThrow(RangeError);
    const again = await fixture.reopen(log);
    expect(await again.openSnapshot()).toBeUndefined();
    await expect(again.saveSnapshot(metaOf(3))).rejects.toThrow(RangeError);
    const batch = batchOf({ snapshot: metaOf(3) });
    await expect(again.append(batch)).rejects.toThrow(RangeError);
  });

  declare("a snapshot that is not newer does not come in force", async (fixture) => {
    const log = await fixture.open();
    await log.append(batchOf({ entries: entriesOf(1, 9) }));
    await stage(log, metaOf(6), [one]);
    await log.saveSnapshot(metaOf(6));
    for (const index of [5, 6]) {
      await stage(log, metaOf(index), [two]);
      expect(await log.saveSnapshot(metaOf(index))).toBe(false);
    }
    expect(await read(log)).toEqual(one);
  });

  declare(
    "a snapshot is discarded if a later one was installed before it was saved",
    async (fixture) => {
      const log = await fixture.open();
      await log.append(batchOf({ entries: entriesOf(1, 9) }));
      await stage(log, metaOf(5), [one]);
      await stage(log, metaOf(7), [two]);
      await log.append(batchOf({ snapshot: metaOf(7) }));
      expect(await log.saveSnapshot(metaOf(5))).toBe(false);
      expect(await read(log)).toEqual(two);
    },
  );

  declare("of two stages of the same snapshot the later counts", async (fixture) => {
    const log = await fixture.open();
    await stage(log, metaOf(2), [one]);
    await stage(log, metaOf(2), [two]);
    await log.append(batchOf({ snapshot: metaOf(2) }));
    expect(await read(log)).toEqual(two);
  });

  declare("a snapshot can be read to its end after another has come in force", async (fixture) => {
    const log = await fixture.open();
    for (const [index, chunks] of [
      [2, [one, two]],
      [5, [two]],
      [9, [one]],
    ] as const) {
      await stage(log, metaOf(index), chunks);
      await log.append(batchOf({ snapshot: metaOf(index) }));
      const source = await log.openSnapshot();
      await stage(log, metaOf(index + 1), [two, one]);
      await log.saveSnapshot(metaOf(index + 1));
      expect(await source?.read(0)).toEqual(chunks[0]);
      expect((await log.openSnapshot())?.meta.index).toBe(index + 1);
      await source?.close();
      await source?.close();
    }
    expect(await read(log)).toEqual(concatBytes(two, one));
  });

  declare("a detached stage can be read, and never becomes the snapshot", async (fixture) => {
    const log = await fixture.open();
    const staged = log.stageSnapshot(metaOf(2));
    await staged.write(one);
    const source = await staged.detach();
    await stage(log, metaOf(3), [two]);
    await log.append(batchOf({ snapshot: metaOf(3) }));
    await staged.discard();
    expect([source.meta.index, source.chunks, await source.read(0)]).toEqual([2, 1, one]);
    await source.close();
    expect(await read(log)).toEqual(two);
  });

  declare("a stage can be read while it grows, until it is discarded", async (fixture) => {
    const staged = (await fixture.open()).stageSnapshot(metaOf(2));
    await staged.write(one);
    const [first] = await Promise.all([staged.read(0), staged.write(two)]);
    const [second] = await Promise.all([staged.read(1), staged.discard()]);
    expect([first.bytes, second.bytes]).toEqual([one, two]);
    await expect(staged.read(0)).rejects.toThrow("the stage is discarded");
  });

  declare("stages are bounded in number, chunks in size", async (fixture) => {
    const log = await fixture.open();
    const stages = Array.from({ length: snapshotStagesMax }, (_, at) =>
      log.stageSnapshot(metaOf(at + 1)),
    );
    expect(() => log.stageSnapshot(metaOf(9))).toThrow(RangeError);
    await stages[0]?.discard();
    await stages[0]?.discard();
    const stage = log.stageSnapshot(metaOf(9));
    const tooLarge = new Uint8Array(snapshotChunkBytesMax + 1);
    await expect(stage.write(tooLarge)).rejects.toThrow(RangeError);
    await expect(stages[0]?.write(one)).rejects.toThrow(RangeError);
    await stage.finish();
    await expect(stage.write(one)).rejects.toThrow(RangeError);
  });
}
