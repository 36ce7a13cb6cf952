import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { digest, type Random, seededRandom } from "@mosaik/primitives";
import { randomInteger } from "@mosaik/primitives/internal";
import { MemoryDisk } from "@mosaik/primitives/storage/memory";
import { describe, expect, it, onTestFinished } from "vitest";
import {
  type DiskLimits,
  diskLimits,
  encodedKeyBytesMax,
  largeValueBytes,
  writeBytesMax,
} from "../../src/config.ts";
import { DiskEngine } from "../../src/engine/disk/disk-engine.ts";
import { ModelRows } from "../../src/engine/disk/memory/model-rows.ts";
import { SqliteRows } from "../../src/engine/disk/node/sqlite-rows.ts";
import type { RowStore } from "../../src/engine/disk/row-store.ts";
import { type Engine, memoryEngine } from "../../src/engine/engine.ts";
import {
  counterKeyBytes,
  type Entry,
  isInRange,
  type Key,
  LazyEntry,
  type Range,
} from "../../src/engine/table.ts";

/** An engine under test. For the memory engine, `save` and `reopen` do nothing. */
interface Subject {
  engine: Engine;
  save(): Promise<void>;
  verify(): Iterator<void>;
  /** Closes the engine without a checkpoint, and opens it again. */
  reopen(): Promise<void>;
}

const tiny: DiskLimits = { blockBytes: 256, cacheBytes: 1_024, verifiedBytes: 512 };

async function onDisk(limits: DiskLimits, openRows: () => Promise<RowStore>): Promise<Subject> {
  const open = async () => DiskEngine.open(await openRows(), limits, () => {});
  const subject = {
    engine: await open(),
    save: () => subject.engine.checkpoint([]),
    verify: () => subject.engine.verify(),
    reopen: async () => {
      await subject.engine.close();
      subject.engine = await open();
    },
  };
  onTestFinished(() => subject.engine.close());
  return subject;
}

function onSqlite(limits: DiskLimits): Promise<Subject> {
  const folder = mkdtempSync(join(tmpdir(), "mosaik-engine-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return onDisk(limits, async () => new SqliteRows(join(folder, "state")));
}

const engines: Record<string, () => Promise<Subject>> = {
  memory: async () => ({
    engine: memoryEngine(),
    save: async () => {},
    verify: () => [].values(),
    reopen: async () => {},
  }),
  model: () => {
    const directory = new MemoryDisk().open(digest("engine"));
    return onDisk(tiny, () => ModelRows.open(directory, "state"));
  },
  SQLite: () => onSqlite(diskLimits),
  "SQLite with tiny blocks": () => onSqlite(tiny),
};

function entryOf(version: number, bytes = 3): Entry {
  return { value: new Uint8Array(bytes).fill(version), version, expiresAt: version % 3 };
}

/** Entries as texts, which are much faster to compare than their bytes. */
function shown(entries: Iterable<readonly [Key, Entry | undefined]>): string[] {
  return Array.from(entries, ([key, entry]) =>
    JSON.stringify([
      key,
      entry && [entry.version, entry.expiresAt, Buffer.from(entry.value).toString("base64")],
    ]),
  );
}

function randomKey(random: Random): Key {
  const alphabet = "\0\x01a\x7f\x80\xff";
  const length = randomInteger(random, 0, 4);
  const key = Array.from({ length }, () => alphabet[randomInteger(random, 0, 5)]).join("");
  return random.next() < 0.02 ? "a".repeat(300) + key : key;
}

describe.each(Object.entries(engines))("the %s engine", (_, open) => {
  it("sorts keys by their bytes, from the empty key to the longest", async () => {
    const subject = await open();
    const longest = encodedKeyBytesMax + 3 * counterKeyBytes;
    const keys = [
      ...["", "\0", "\0\0", "\0\x01", "\x01", "1", "10", "2", "A", "a", "a\0", "a\0b", "ab"],
      ...[`${"k".repeat(longest - 1)}\0`, "k".repeat(longest), `${"k".repeat(longest - 1)}l`],
      ...["\x7f", "\x80", "\xc3\xa9", "\xff", "\xff\0", "\xff".repeat(longest)],
    ];
    for (const key of keys.toReversed()) subject.engine.set(key, entryOf(1));
    await subject.save();
    await subject.reopen();
    const scanned = (range: Range, prefix?: Key) =>
      Array.from(subject.engine.scan(range, prefix), ([key]) => key);
    expect(scanned({})).toEqual(keys);
    expect(scanned({ reverse: true })).toEqual(keys.toReversed());
    expect(scanned({ start: "a", end: "ab" })).toEqual(["a", "a\0", "a\0b"]);
    expect(scanned({ start: "a", end: "ab", reverse: true })).toEqual(["a\0b", "a\0", "a"]);
    expect(scanned({}, "a")).toEqual(["", "\0", "\0b", "b"]);
    expect(scanned({ start: "\0", end: "b", reverse: true }, "a")).toEqual(["\0b", "\0"]);
    expect(scanned({ end: "", reverse: true })).toEqual([]);
    expect(scanned({ start: "b", end: "a" })).toEqual([]);
  });

  it("keeps empty and largest values, versions and expiries, and never changes a value that it gave out", async () => {
    const subject = await open();
    const largest = Number.MAX_SAFE_INTEGER;
    const entries = [0, 1, 64, 65, 505, 506, writeBytesMax].map((bytes, at): [Key, Entry] => [
      `${at}`,
      { value: seededRandom(at).bytes(bytes), version: largest - at, expiresAt: largest },
    ]);
    for (const [key, entry] of entries) subject.engine.set(key, entry);
    await subject.save();
    await subject.reopen();
    const read = [...subject.engine.scan({})];
    for (const [key, { value }] of entries) subject.engine.set(key, entryOf(1, value.length));
    expect(shown(read)).toEqual(shown(entries));
  });

  it("undoes changes of values that are saved, being saved or new, with the entries that they returned", {
    tags: "slow",
  }, async () => {
    const subject = await open();
    const random = seededRandom(3);
    const model = new Map<Key, Entry | undefined>();
    let version = 0;
    const write = (): void => {
      const { engine } = subject;
      const changes = Array.from({ length: 4 }, () => {
        const key = `${randomInteger(random, 0, 3)}`;
        const bytes = [0, 3, 1_000, 5_000][randomInteger(random, 0, 3)];
        const after = bytes ? entryOf(++version, bytes) : undefined;
        return { key, after, before: after ? engine.set(key, after) : engine.delete(key) };
      });
      if (random.next() < 0.3) for (const { key, after } of changes) model.set(key, after);
      else
        for (const { key, before } of changes.reverse()) {
          if (before === undefined) engine.delete(key);
          else engine.set(key, before);
        }
      expect(shown([...model.keys()].map((key) => [key, engine.get(key)]))).toEqual(shown(model));
    };
    for (let round = 0; round < 30; round++) {
      write();
      const saving = subject.save();
      write();
      await saving;
      write();
    }
  });

  it("loads a value at once unless it is large", async () => {
    const subject = await open();
    subject.engine.set("key", entryOf(1, largeValueBytes));
    await subject.save();
    expect(subject.engine.delete("key")).not.toBeInstanceOf(LazyEntry);
  });

  it.each([3, 3_000])("copies a value of %i bytes out of a larger buffer", async (bytes) => {
    const { engine } = await open();
    const buffer = new Uint8Array(9_000);
    engine.set("view", { value: buffer.subarray(1, 1 + bytes), version: 1, expiresAt: 0 });
    buffer.fill(1);
    expect(engine.get("view")?.value).toEqual(new Uint8Array(bytes));
  });

  it.each([false, true])("refuses to scan on after a change (reverse: %s)", async (reverse) => {
    const { engine } = await open();
    for (const key of ["a", "b"]) engine.set(key, entryOf(1));
    expect(() => {
      for (const [key] of engine.scan({ reverse })) engine.delete(key);
    }).toThrow("not changed during a scan");
  });

  it.each([false, true])(
    "scans on while other keys are read (reverse: %s)",
    { tags: "slow" },
    async (reverse) => {
      const subject = await open();
      const keys = Array.from({ length: 300 }, (_, at) => `${1_000 + at}`);
      for (const key of keys) subject.engine.set(key, entryOf(1));
      await subject.save();
      const scanned: Key[] = [];
      for (const [key] of subject.engine.scan({ reverse }, "1")) {
        scanned.push(`1${key}`);
        for (let at = 0; at < 300; at += 10) subject.engine.get(`${1_000 + at}`);
      }
      expect(scanned).toEqual(reverse ? keys.toReversed() : keys);
    },
  );

  it("behaves like a sorted map while checkpoints, snapshots and verifications overlap with writes", {
    tags: "slow",
  }, async () => {
    const subject = await open();
    const random = seededRandom(7);
    const model = new Map<Key, Entry>();
    const sorted = () => [...model].sort(([a], [b]) => (a < b ? -1 : 1));
    let version = 0;
    let verification = subject.verify();
    const work = (deletes: number): void => {
      for (let step = 0; step < 150; step++) {
        const key = randomKey(random);
        expect(shown([[key, subject.engine.get(key)]])).toEqual(shown([[key, model.get(key)]]));
        if (random.next() < deletes) {
          const [[next] = [key]] = subject.engine.scan({ start: key });
          subject.engine.delete(next);
          model.delete(next);
        } else {
          const entry = entryOf(++version, randomInteger(random, 0, step % 8 === 0 ? 700 : 60));
          subject.engine.set(key, entry);
          model.set(key, entry);
        }
        if (step % 5 === 0 && verification.next().done) verification = subject.verify();
      }
      const range = { start: randomKey(random), end: randomKey(random) };
      const expected = shown(sorted().filter(([key]) => isInRange(key, range)));
      expect(shown(subject.engine.scan(range))).toEqual(expected);
      expect(shown(subject.engine.scan({ ...range, reverse: true }))).toEqual(expected.reverse());
    };
    for (let round = 0; round < 16; round++) {
      // The map grows and shrinks in turns, so that blocks are split and merged.
      const deletes = round % 8 < 5 ? 0.2 : 0.9;
      work(deletes);
      const saving = subject.save();
      work(deletes);
      using snapshot = subject.engine.snapshot();
      const atSnapshot = shown(sorted());
      await saving;
      work(deletes);
      await subject.save();
      expect(shown(snapshot)).toEqual(atSnapshot);
      if (round % 5 !== 4) continue;
      await subject.reopen();
      verification = subject.verify();
      expect(shown(subject.engine.scan({}))).toEqual(shown(sorted()));
    }
  });
});
