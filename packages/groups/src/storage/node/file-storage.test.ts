import { cp, mkdtemp, readdir, rename, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { logStorageSuite } from "../../conformance/index.ts";
import { batchOf, entriesOf, groupOf, nodeOf } from "../../conformance/suite.ts";
import type { GroupLog } from "../port.ts";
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
    fileStorage(join(directory, name)).open({ group, peer: nodeOf("a"), freshIncarnation: name });

  /** Appends an entry of a term, and closes. */
  async function appendTo(name: string, index: number, term: number): Promise<void> {
    const log = await open(name);
    await log.append(batchOf({ entries: entriesOf(index, 1, term) }));
    await log.close();
  }

  it("is archived completely, also if there is an archive with the same label", async () => {
    const storage = fileStorage(join(directory, "one"));
    const archives: string[] = [];
    for (const index of [1, 1]) {
      await appendTo("one", index, archives.length + 1);
      archives.push((await storage.archive?.(group, "split")) ?? "");
    }
    const path = join(directory, "one", group);
    expect(archives).toEqual([`${path}.split`, `${path}.split.2`]);
    await rename(`${path}.split`, path);
    const log = await open("one");
    expect(log.stored?.entries).toEqual(entriesOf(1, 1, 1));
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

  it("is found under the id that earlier releases know, and then under both", async () => {
    await appendTo("one", 1, 1);
    const storage = fileStorage(join(directory, "one"));
    const opening = { peer: nodeOf("a"), freshIncarnation: "two" };
    const present = { ...opening, group: groupOf("b"), earlierId: group };
    for (const index of [2, 3]) {
      const log = await storage.open(present);
      expect(log.incarnation).toBe("one");
      expect(log.isCopy).toBe(false);
      await log.append(batchOf({ entries: entriesOf(index, 1) }));
      await expect(storage.open({ ...opening, group })).rejects.toMatchObject({
        code: "STORAGE_LOCKED",
      });
      await log.close();
    }
    const before = await storage.open({ ...opening, group }); // as the release before does
    expect(before.stored?.entries).toHaveLength(3);
    await before.close();
    const others = await storage.open({ ...present, earlierId: groupOf("c") }); // with other options
    expect(others.stored?.entries).toHaveLength(3);
    await others.close();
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
