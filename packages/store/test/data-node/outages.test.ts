import { MemoryDisk, memoryStorage } from "@mosaik/groups/memory";
import { expect, inject, test } from "vitest";
import { z } from "zod";
import { defineMap } from "../../src/index.ts";
import { inCluster } from "../cluster.ts";

const Prices = defineMap("prices", { schema: z.number() });

test.each(
  (
    [
      [1, 1],
      [2, 3],
      [3, 3],
    ] as const
  ).slice(0, inject("casesMax")),
)(
  "%i full disks of %i are named, and service returns within two seconds",
  { tags: "slow" },
  (full, founders) =>
    inCluster(async (cluster) => {
      let isFull = false;
      for (let left = founders; left > 0; left--) {
        const disk = new MemoryDisk({
          onCall: ({ kind }) => (isFull && left <= full && kind === "write" ? "full" : "done"),
        });
        await cluster.dataNode({ founders, storage: memoryStorage({ disk }) });
      }
      const prices = await (await cluster.client()).open(Prices);
      await prices.set("nail", 1);
      isFull = true;
      await expect(prices.set("screw", 2)).rejects.toThrow(/disk is full.*Free up space/);
      await cluster.sleep(30_000);
      isFull = false;
      await cluster.within(2_000, prices.set("screw", 3));
      expect(await prices.get("nail")).toBe(1);
    }),
);

test("the client of a damaged data node is sent to the backup", () =>
  inCluster(async (cluster) => {
    const disk = new MemoryDisk();
    const node = await cluster.dataNode({
      founders: "this-node",
      storage: memoryStorage({ disk }),
    });
    await (await node.open(Prices)).set("nail", 1);
    await node.close();
    const { id } = node.dataNode.group;
    for (const { name } of disk.files(id)) if (name.startsWith("state-")) disk.remove(id, name);
    await cluster.restart(node, { seededWith: "none" });
    await expect((await cluster.client()).open(Prices)).rejects.toThrow(
      /damaged.*restore a backup/,
    );
  }));

test.each([
  ["wrong-secret", { secret: "c52f7f5b26618835beaae5e7a71bc90f" }],
  ["different-network", { network: "other" }],
])("a client fails at once with %s, but only if every seed says so", (detail, settings) =>
  inCluster(async (cluster) => {
    const { addresses } = await cluster.dataNode({ founders: "this-node" });
    const refused = await cluster.client({ ...settings, seeds: addresses });
    await expect(cluster.within(500, refused.open(Prices))).rejects.toMatchObject({
      code: "WRONG_NETWORK",
      detail,
    });
    const hopeful = await cluster.client({ ...settings, seeds: [...addresses, "/memory/99"] });
    await expect(hopeful.open(Prices)).rejects.toMatchObject({ code: "UNAVAILABLE" });
  }),
);
