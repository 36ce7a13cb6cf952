import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { digest, isMosaikError, seededRandom } from "@mosaik/primitives";
import { MemoryDisk } from "@mosaik/primitives/storage/memory";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { type DiskLimits, diskLimits } from "../../src/config.ts";
import { DiskEngine } from "../../src/engine/disk/disk-engine.ts";
import { ModelRows } from "../../src/engine/disk/memory/model-rows.ts";
import { SqliteRows } from "../../src/engine/disk/node/sqlite-rows.ts";
import type { RowChange, RowStore } from "../../src/engine/disk/row-store.ts";
import { decodeData, encodeData } from "../../src/engine/wire.ts";

const tiny: DiskLimits = { blockBytes: 256, cacheBytes: 1_024, verifiedBytes: 512 };
const id = digest("engine");
const corrupt = { code: "STORAGE_FAILED", detail: "corrupt" };
const keys = Array.from({ length: 12 }, (_, at) => `key ${10 + at}`);

const open = (rows: RowStore, limits = tiny) => DiskEngine.open(rows, limits, () => {});
const modelRows = (disk: MemoryDisk) => ModelRows.open(disk.open(id), "state");

/** Writes every key, a few of them with large values, and takes a checkpoint that carries the version. */
function writeVersion(engine: DiskEngine, version: number): Promise<void> {
  for (const [at, key] of keys.entries()) {
    const value = new Uint8Array(at % 5 === 0 ? 70 : 10).fill(version);
    engine.set(key, { value, version, expiresAt: 0 });
  }
  return engine.checkpoint([Uint8Array.of(version)]);
}

/** The versions found in the attachment, in the entries and in their values. A consistent engine has only one. */
function versionsOf(engine: DiskEngine): (number | undefined)[] {
  const found = keys.flatMap((key) => [
    engine.get(key)?.version,
    ...(engine.get(key)?.value ?? []),
  ]);
  return [...new Set([[...engine.attachments()][0]?.[0], ...found])];
}

describe("the disk engine", () => {
  it("has the last checkpoint or the one being written after a power failure at any call to the disk", {
    tags: "slow",
  }, async () => {
    const seen = new Set<string>();
    for (const outcome of ["dropped", "kept", "torn", "reordered"] as const) {
      const crashes: { disk: MemoryDisk; durable: number | undefined }[] = [];
      let durable: number | undefined;
      const disk: MemoryDisk = new MemoryDisk({
        onCall: () => {
          crashes.push({ disk: disk.fork(), durable });
          return "done";
        },
      });
      const engine = await open(await modelRows(disk));
      for (const version of [1, 2, 3]) {
        await writeVersion(engine, version);
        durable = version;
      }
      for (const crash of crashes) {
        crash.disk.crash(outcome);
        const versions = versionsOf(await open(await modelRows(crash.disk)));
        expect([[crash.durable], [(crash.durable ?? 0) + 1]]).toContainEqual(versions);
        seen.add(versions[0] === crash.durable ? "lost" : "kept");
      }
    }
    expect(seen).toEqual(new Set(["lost", "kept"]));
  });

  it("refuses a later format, and writes nothing", async () => {
    const rows = await modelRows(new MemoryDisk());
    await writeVersion(await open(rows), 1);
    const root = decodeData<object>(rows.read(0)?.subarray(4) ?? expect.unreachable());
    const later = Buffer.concat([Buffer.alloc(4), encodeData({ ...root, format: 2 })]);
    later.writeUInt32BE(rows.checksum(later.subarray(4)));
    await rows.commit([{ id: 0, bytes: later }]);

    const commit = vi.spyOn(rows, "commit");
    await expect(async () => open(rows)).rejects.toMatchObject({
      code: "INCOMPATIBLE",
      message: expect.stringContaining("has format 2, but this release of mosaik reads format 1"),
    });
    expect(commit).not.toHaveBeenCalled();
  });

  it("seals the blocks of a checkpoint only as they are written, yet writes them as they were at its start", async () => {
    const disk = new MemoryDisk();
    const rows = await modelRows(disk);
    const commit = rows.commit.bind(rows);
    const turn = Promise.withResolvers<void>();
    rows.commit = (changes) => turn.promise.then(() => commit(changes));
    const engine = await open(rows);
    for (const key of keys)
      engine.set(key, { value: new Uint8Array(50).fill(1), version: 1, expiresAt: 0 });
    const checksum = vi.spyOn(rows, "checksum");
    const checkpoint = engine.checkpoint([Uint8Array.of(1)]);
    expect(checksum).not.toHaveBeenCalled();

    for (const key of keys.slice(0, 6)) engine.delete(key);
    engine.set("key 21", { value: new Uint8Array(60).fill(2), version: 2, expiresAt: 0 });
    Array.from(engine.verify());
    turn.resolve();
    await checkpoint;
    Array.from(engine.verify());
    disk.kill();
    const reopened = await open(await modelRows(disk));
    expect(versionsOf(reopened)).toEqual([1]);
    Array.from(reopened.verify());
  });

  it("keeps the large values that it has handed out, although later checkpoints use their space again", async () => {
    const engine = await open(await modelRows(new MemoryDisk()));
    const put = (version: number) =>
      engine.set("large", { value: new Uint8Array(70).fill(version), version, expiresAt: 0 });
    const overwrite = async (): Promise<void> => {
      for (const version of [8, 9]) {
        put(version);
        await engine.checkpoint([]);
      }
    };
    put(1);
    const read = engine.get("large");
    await overwrite();
    put(2);
    using snapshot = engine.snapshot();
    await overwrite();
    expect([read?.value[0], ...Array.from(snapshot, ([, { value }]) => value[0])]).toEqual([1, 2]);
  });

  it("takes no more memory with each checkpoint while its cache has room", {
    tags: "slow",
  }, async () => {
    setFlagsFromString("--expose-gc");
    const rows = await modelRows(new MemoryDisk());
    // The cache holds everything, so no row is ever read again.
    rows.commit = async (changes) => void Array.from(changes);
    const engine = await open(rows, { ...tiny, cacheBytes: diskLimits.cacheBytes });
    const entry = { value: new Uint8Array(60), version: 1, expiresAt: 0 };
    const heapBytesAfter = async (checkpoints: number): Promise<number> => {
      for (let count = 0; count < checkpoints; count++) {
        for (let key = 0; key < 200; key++) engine.set(`key ${key}`, entry);
        await engine.checkpoint([]);
      }
      runInNewContext("gc")();
      return process.memoryUsage().heapUsed;
    };
    const before = await heapBytesAfter(100);
    // Weak maps keep the room for all that died between two collections, so these come at equal intervals.
    for (let round = 0; round < 4; round++)
      expect((await heapBytesAfter(100)) - before).toBeLessThan(1_000_000);
  });

  it("never gives a wrong answer, whichever byte of its file is changed", {
    tags: "slow",
  }, async () => {
    const disk = new MemoryDisk();
    await writeVersion(await open(await modelRows(disk)), 1);
    disk.kill();
    const [{ bytes } = { bytes: 0 }] = disk.files(id);
    let noticed = 0;
    for (let offset = 0; offset < bytes; offset++) {
      const copy = disk.fork();
      copy.flip(id, "state", offset, 0x10);
      const read = async () => versionsOf(await open(await modelRows(copy)));
      const outcome = await read().catch((error: unknown) => error);
      if (isMosaikError(outcome, "STORAGE_FAILED", "corrupt")) noticed++;
      else expect(outcome).toEqual([1]);
    }
    // Only the bytes with which the model numbers and indexes its rows can change without an effect.
    expect(noticed).toBeGreaterThan(0.9 * bytes);
  });

  it("notices any row that is missing or out of date when it verifies", async () => {
    const disk = new MemoryDisk();
    const rows = await modelRows(disk);
    const commit = rows.commit.bind(rows);
    const commits: RowChange[][] = [];
    rows.commit = (changes) => {
      commits.push(Array.from(changes, (change) => ({ ...change, bytes: change.bytes?.slice() })));
      return commit(commits.at(-1) ?? []);
    };
    const engine = await open(rows);
    await writeVersion(engine, 1);
    await writeVersion(engine, 2);
    disk.kill();
    const [first = [], second = []] = commits;
    const missing = second.filter(({ bytes }) => bytes).map((row) => ({ id: row.id }));
    const outdated = first.filter((row) => missing.some((other) => other.id === row.id));
    expect([missing.length, outdated.length]).toEqual([8, 7]);
    for (const damage of [...missing, ...outdated]) {
      const damagedRows = await modelRows(disk.fork());
      await damagedRows.commit([damage]);
      await expect(async () => [...(await open(damagedRows)).verify()]).rejects.toMatchObject(
        corrupt,
      );
    }
  });

  it("reports its first failure once, and refuses everything afterwards", async () => {
    let isFull = false;
    const disk = new MemoryDisk({
      onCall: ({ kind }) => (isFull && kind === "write" ? "full" : "done"),
    });
    const reported: unknown[] = [];
    const engine = await DiskEngine.open(await modelRows(disk), tiny, (error) =>
      reported.push(error),
    );
    isFull = true;
    const full = { code: "STORAGE_FAILED", detail: "full" };
    await expect(writeVersion(engine, 1)).rejects.toMatchObject(full);
    isFull = false;
    expect(() => engine.get("any")).toThrow(expect.objectContaining(full));
    await expect(engine.checkpoint([])).rejects.toMatchObject(full);
    expect(reported).toMatchObject([full]);
  });
});

describe("the disk engine on SQLite", () => {
  function newFile(): { folder: string; path: string } {
    const folder = mkdtempSync(join(tmpdir(), "mosaik-engine-"));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    return { folder, path: join(folder, "state") };
  }

  it("gives the space of deleted entries back to the file system while it runs", {
    tags: "slow",
  }, async () => {
    const { folder, path } = newFile();
    const folderBytes = () =>
      readdirSync(folder).reduce((sum, name) => sum + statSync(join(folder, name)).size, 0);
    const engine = await open(new SqliteRows(path), diskLimits);
    const keyOf = (at: number) => `${(at * 7_919) % 10_000}`;
    for (let at = 0; at < 10_000; at++) {
      const value = new Uint8Array(at % 100 === 0 ? 10_000 : 100);
      engine.set(keyOf(at), { value, version: 1, expiresAt: 0 });
    }
    await engine.checkpoint([]);
    expect(folderBytes()).toBeGreaterThan(2_000_000);
    for (let at = 0; at < 10_000; at++) engine.delete(keyOf(at));
    await engine.checkpoint([]);
    expect(folderBytes()).toBeLessThan(100_000);
    await engine.close();
  });

  it("empties SQLite's log when no further checkpoint follows a large one", {
    tags: "slow",
  }, async () => {
    const { path } = newFile();
    const engine = await open(new SqliteRows(path), diskLimits);
    engine.set("large", { value: new Uint8Array(200_000), version: 1, expiresAt: 0 });
    await engine.checkpoint([]);
    await expect.poll(() => statSync(`${path}-wal`).size, { timeout: 10_000 }).toBe(0);
    await engine.close();
  });

  it("is filled without SQLite's log, can be read meanwhile, and has everything after the first checkpoint", {
    tags: "slow",
  }, async () => {
    const { folder, path } = newFile();
    const engine = await open(new SqliteRows(path));
    const filled = (round: number) => new Uint8Array(200_000).fill(round);
    const versions = (of: DiskEngine) => Array.from(of.scan({}), ([, { value }]) => value[0]);
    for (const round of [1, 2, 3]) {
      for (const key of keys)
        engine.set(`${round} ${key}`, { value: filled(round), version: round, expiresAt: 0 });
      // The values need several batches, so the earlier ones are read while the thread writes.
      const spilled = engine.spill();
      expect(versions(engine)).toHaveLength(round * keys.length);
      await spilled;
      expect(readdirSync(folder)).toEqual(["state"]);
    }
    await engine.checkpoint([Uint8Array.of(7)]);

    // From now on a checkpoint is atomic again, so a view does not see the next one.
    using snapshot = engine.snapshot();
    engine.delete("1 key 10");
    await engine.checkpoint([Uint8Array.of(8)]);
    expect(Array.from(snapshot)).toHaveLength(3 * keys.length);
    await engine.close();

    const reopened = await open(new SqliteRows(path));
    expect([...reopened.attachments()]).toEqual([Uint8Array.of(8)]);
    expect(versions(reopened)).toEqual([1, 2, 3].flatMap((at) => keys.map(() => at)).slice(1));
    Array.from(reopened.verify());
    await reopened.close();
  });

  it("reports a changed value, a file that was cut short and a file that is no database as damage", {
    tags: "slow",
  }, async () => {
    const { path } = newFile();
    const engine = await open(new SqliteRows(path), diskLimits);
    const value = seededRandom(1).bytes(100);
    engine.set("key", { value, version: 1, expiresAt: 0 });
    await engine.checkpoint([]);
    await engine.close();
    const good = readFileSync(path);
    const changed = Buffer.from(good).fill(0, good.indexOf(value), good.indexOf(value) + 4);
    for (const content of [changed, good.subarray(0, 8_192), Buffer.alloc(good.length, "text")]) {
      writeFileSync(path, content);
      await expect(async () => {
        const reopened = await open(new SqliteRows(path), diskLimits);
        try {
          reopened.get("key");
        } finally {
          await reopened.close();
        }
      }).rejects.toMatchObject(corrupt);
    }
  });
});
