import { existsSync, statSync } from "node:fs";
import { cp, mkdtemp, readdir, readFile, rename, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { openDirectory } from "@mosaik/primitives/storage/node";
import { systemSha256 } from "@mosaik/primitives/system";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { logStorageSuite } from "../../../test/storage/conformance.ts";
import { batchOf, entriesOf, groupOf, metaOf, nodeOf } from "../../../test/storage/log-fixture.ts";
import { FileLogBackend } from "../backend.ts";
import { type GroupLog, snapshotBufferBytes } from "../port.ts";
import { fileStorage } from "./file-storage.ts";

logStorageSuite({
  name: "files",
  createEnvironment: async () => {
    const directory = await mkdtemp(join(tmpdir(), "mosaik-storage-"));
    return {
      storage: fileStorage(join(directory, "new", "data"), { tuning: { segmentBytesMax: 4_096 } }),
      close: () => rm(directory, { recursive: true }),
    };
  },
});

describe("a log in files", () => {
  let directory = "";
  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), "mosaik-storage-"));
  });
  afterEach(() => rm(directory, { recursive: true }));

  const group = groupOf("a");
  const open = (name: string): Promise<GroupLog> =>
    fileStorage(join(directory, name)).open({
      group,
      peer: nodeOf("a"),
      signature: "first",
      freshIncarnation: name,
    });

  const otherDisk = "/dev/shm";
  const hasOtherDisk = existsSync(otherDisk) && statSync(otherDisk).dev !== statSync(tmpdir()).dev;

  it.runIf(hasOtherDisk)(
    "shares its probe only with the logs on the same device",
    async ({ onTestFinished }) => {
      const elsewhere = await mkdtemp(join(otherDisk, "mosaik-storage-"));
      onTestFinished(() => rm(elsewhere, { recursive: true }));
      await symlink(elsewhere, join(directory, groupOf("c")));
      const storage = fileStorage(directory);
      const probeOf = async (name: string) => {
        const opening = { peer: nodeOf("a"), signature: "first", freshIncarnation: name };
        const log = await storage.open({ ...opening, group: groupOf(name) });
        await log.close();
        return log.sharedProbe;
      };
      const probe = await probeOf("a");
      expect(await probeOf("b")).toBe(probe);
      expect(await probeOf("c")).not.toBe(probe);
    },
  );

  it("is removed at the next start if a crash interrupted its deletion", async () => {
    await (await open("data")).close();
    const root = join(directory, "data");
    const kept = [`${groupOf("b")}.former`, "notes.gone"];
    for (const name of [...kept, `${groupOf("b")}.gone`, `${groupOf("b")}.damaged.gone`])
      await cp(join(root, group), join(root, name), { recursive: true });
    await (await open("data")).close();
    expect((await readdir(root)).sort()).toEqual([group, ...kept].sort());
    await fileStorage(root).destroyArchive?.(groupOf("b"), "former");
    expect((await readdir(root)).sort()).toEqual([group, "notes.gone"]);
  });

  /** Appends an entry of a term, and closes. */
  async function appendTo(name: string, index: number, term: number): Promise<void> {
    const log = await open(name);
    await log.append(batchOf({ entries: entriesOf(index, 1, term) }));
    await log.close();
  }

  // The file is sparse, so it takes no space. Windows would fill it with zeros.
  it.skipIf(process.platform === "win32")(
    "keeps the chunks of a snapshot apart whose offsets differ by 2 GiB and by 4 GiB",
    async () => {
      const backend = new FileLogBackend(await openDirectory(directory), 0);
      const chunks = [0, 2 ** 31, 2 ** 32].map((offset) => offset / snapshotBufferBytes);
      for (const [at, chunk] of chunks.entries())
        await backend.writeChunk(1, chunk, Uint8Array.of(at));
      const read = await Promise.all(chunks.map((chunk) => backend.readChunk(1, chunk)));
      expect(read).toEqual([Uint8Array.of(0), Uint8Array.of(1), Uint8Array.of(2)]);
      await backend.close();
    },
  );

  it.each([
    ["first byte", 4],
    ["last byte", 100_003],
    ["seal", 100_004],
  ])("notices a change in the %s of a chunk whose digest it remembers", async (_, offset) => {
    const log = await open("one");
    const chunk = new Uint8Array(100_000).fill(7);
    const stage = log.stageSnapshot(metaOf(1, 1));
    await stage.write(chunk);
    const source = await stage.detach();
    expect(source.digestOf?.(0)).toEqual(systemSha256(chunk));
    expect(Buffer.compare(await source.read(0), chunk)).toBe(0);

    const path = join(directory, "one", group, "snapshot-1");
    const bytes = await readFile(path);
    bytes.writeUInt8(bytes.readUInt8(offset) ^ 1, offset);
    await writeFile(path, bytes);
    await expect(source.read(0).then(() => "intact")).rejects.toMatchObject({ detail: "corrupt" });
    await log.close();
  });

  it("is archived completely, in place of an earlier archive with the same label", async () => {
    const storage = fileStorage(join(directory, "one"));
    const archives: string[] = [];
    for (const index of [1, 1]) {
      await appendTo("one", index, archives.length + 1);
      archives.push((await storage.archive?.(group, "split")) ?? "");
    }
    const path = join(directory, "one", group);
    expect(archives).toEqual([`${path}.split`, `${path}.split`]);
    expect(await readdir(join(directory, "one"))).toEqual([`${group}.split`]);
    expect(await storage.hasArchive?.(group, "split")).toBe(true);
    expect(await storage.hasArchive?.(group, "damaged")).toBe(false);
    await rename(`${path}.split`, path);
    const log = await open("one");
    expect(log.stored?.entries).toEqual(entriesOf(1, 1, 2));
    await log.close();
  });

  it("is corrupt with the commit mark of a copy that was written separately", async () => {
    await appendTo("one", 1, 1);
    await cp(join(directory, "one"), join(directory, "two"), { recursive: true });
    await appendTo("one", 2, 1);
    await appendTo("two", 2, 2);
    await cp(join(directory, "one", group, "mark"), join(directory, "two", group, "mark"));
    await expect(open("two")).rejects.toMatchObject({ detail: "corrupt" });
  });

  it("is corrupt if its records are replaced by an old copy", async () => {
    await appendTo("one", 1, 1);
    await cp(join(directory, "one"), join(directory, "old"), { recursive: true });
    await appendTo("one", 2, 1);
    await cp(join(directory, "one", group, "mark"), join(directory, "old", group, "mark"));
    await expect(open("old")).rejects.toMatchObject({ detail: "corrupt" });
  });

  it("in a later format is refused and left as it is, not taken for damaged", async () => {
    await appendTo("one", 1, 1);
    const folder = join(directory, "one", group);
    const [segment = ""] = (await readdir(folder)).filter((name) => name.startsWith("log-"));
    const bytes = await readFile(join(folder, segment));
    const record = bytes.subarray(4, 4 + bytes.readUInt32BE(0));
    record.write('"format":2', record.indexOf('"format":1'));
    record.set(systemSha256(record.subarray(0, -32)), record.byteLength - 32);
    await writeFile(join(folder, segment), bytes);

    await expect(open("one")).rejects.toMatchObject({
      code: "INCOMPATIBLE",
      message:
        "the log has format 2, and this release reads format 1: install the release that wrote it",
    });
    expect((await readFile(join(folder, segment))).equals(bytes)).toBe(true);
  });

  it("has its commit mark at the last record after it was closed", async () => {
    const log = await open("one");
    await cp(join(directory, "one", group), join(directory, "before"), { recursive: true });
    for (const index of [1, 2, 3]) await log.append(batchOf({ entries: entriesOf(index, 1) }));
    await log.close();
    await cp(join(directory, "one", group, "mark"), join(directory, "before", "mark"));
    await cp(join(directory, "before"), join(directory, "one", group), { recursive: true });
    await expect(open("one")).rejects.toMatchObject({ detail: "corrupt" });
  });

  it("can be destroyed if it is corrupt, and is then created again", async () => {
    await appendTo("one", 1, 1);
    for (const name of await readdir(join(directory, "one", group))) {
      if (name.startsWith("log-")) await writeFile(join(directory, "one", group, name), "garbage");
    }
    await expect(open("one")).rejects.toMatchObject({ detail: "corrupt" });
    await fileStorage(join(directory, "one")).destroy(group);
    const log = await open("one");
    expect(log.stored).toBeUndefined();
    await log.close();
  });
});
