import { MemoryDisk, memoryStorage } from "@mosaik/groups/memory";
import { expect, test } from "vitest";
import { blankFile, readNodeFile, writeNodeFile } from "../../src/server/placement/node-file.ts";
import { inCluster } from "../cluster.ts";
import { record } from "./reports.ts";

test("the saved records of a data node survive a loss of power", () =>
  inCluster(async ({ world }) => {
    const disk = new MemoryDisk({ random: world.random("disk") });
    const storage = memoryStorage({ disk });
    const file = { ...blankFile, records: [record("founded")] };
    await writeNodeFile(storage, file);
    disk.crash("dropped");
    expect(await readNodeFile(storage)).toEqual(file);
  }));

test("a damaged file is not mistaken for the file of a new data node", () =>
  inCluster(async (cluster) => {
    const storage = cluster.newStorage();
    await writeNodeFile(storage, {
      ...blankFile,
      records: [record("founded", { generation: -1 })],
    });
    await expect(readNodeFile(storage)).rejects.toMatchObject({
      code: "STORAGE_FAILED",
      detail: "corrupt",
    });
  }));
