import { MemoryDisk, memoryStorage } from "@mosaik/groups/memory";
import { isMosaikError, MosaikError } from "@mosaik/primitives";
import { layout } from "@mosaik/primitives/internal";
import * as v from "valibot";
import { expect, test } from "vitest";
import { incrementEntry } from "../../src/collections/map/operations.ts";
import { Registry } from "../../src/engine/registry.ts";
import { defineMap } from "../../src/index.ts";
import { builtInKinds, latestLevel } from "../../src/server/kinds.ts";
import { inCluster, leaderOf, type Server } from "../cluster.ts";
import { nextLevel } from "./next-release.ts";

const Photos = defineMap("photos", { schema: v.string() });
const Stock = defineMap("stock", { schema: v.number() });

/** A next release in which `increment` has changed at the present level. */
function releaseWith(changes: Partial<typeof incrementEntry>) {
  const kinds = builtInKinds.map((kind) => ({
    ...kind,
    operations: kind.operations.map((one) =>
      one === incrementEntry ? { ...incrementEntry, ...changes } : one,
    ),
  }));
  return { registry: new Registry(kinds, nextLevel) };
}

const previous = { registry: new Registry(builtInKinds, latestLevel) };
/** Its `increment` has one more field, so it cannot read the increments in a journal. */
const changedInput = releaseWith({
  input: {
    write: (writer, input) => incrementEntry.input.write(writer.u8(0), input),
    read: (reader) => {
      layout.flag.read(reader);
      return incrementEntry.input.read(reader);
    },
  },
});
const refusal = {
  code: "INCOMPATIBLE",
  message: expect.stringMatching(
    /cannot repeat the writes that the space "default" has acknowledged.*release that it ran before/,
  ),
};

function levelOf({ dataNode }: Server) {
  return dataNode.group.status.value.machineVersion;
}

test.each([
  ["in files", {}],
  ["in memory", { engine: undefined }],
])(
  "a data node with its data %s refuses to lose the last write before a kill",
  { tags: "slow" },
  (_, options) =>
    inCluster(async (cluster) => {
      const node = await cluster.dataNode({ founders: 1, ...options });
      // Replaying these takes several turns, in which a lone data node could elect itself.
      const photos = await node.open(Photos);
      for (let count = 0; count < 8; count++) await photos.set(String(count), "x".repeat(200_000));
      await (await node.open(Stock)).increment("nail", 42);
      cluster.kill(node);
      for (let count = 0; count < 3; count++)
        await expect(cluster.restart(node, {}, changedInput)).rejects.toMatchObject(refusal);

      // The refused release has raised no level, so the remedy of its error works.
      const back = await cluster.restart(node, {}, previous);
      expect(await (await back.open(Stock)).get("nail")).toBe(42);
      await back.close(); // which leaves nothing to replay
      const upgraded = await cluster.restart(node, {}, changedInput);
      expect(await (await upgraded.open(Stock)).get("nail")).toBe(42);
      expect(levelOf(upgraded)).toBe(nextLevel);
    }),
);

test(
  "no space raises its level if another space of the data node is refused",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const node = await cluster.dataNode({ founders: 1, space: ["default", "orders"] });
      const photos = await node.open(defineMap("scans", { schema: v.string(), space: "orders" }));
      for (let count = 0; count < 8; count++) await photos.set(String(count), "x".repeat(200_000));
      const Orders = defineMap("orders", { schema: v.number(), space: "orders" });
      await (await node.open(Orders)).increment("nail", 42);
      cluster.kill(node);
      await expect(cluster.restart(node, {}, changedInput)).rejects.toThrow('the space "orders"');
      const back = await cluster.restart(node, {}, previous);
      expect(await (await back.open(Orders)).get("nail")).toBe(42);
    }),
);

test.each([1_400, 3_000])(
  "a copy of a lone data node waits one election timeout for other voters after a replay of %i ms",
  (replayMs) =>
    inCluster(async (cluster) => {
      let isSlow = false;
      const disk = new MemoryDisk({
        onCall: async ({ kind, file }) => {
          if (isSlow && kind === "read" && file?.startsWith("snapshot"))
            await cluster.sleep(replayMs);
          return "done" as const;
        },
      });
      const options = { founders: 1, engine: undefined, storage: memoryStorage({ disk }) };
      const first = await cluster.dataNode(options);
      await (await first.open(Stock)).increment("nail", 1);
      await first.close(); // takes the snapshot
      const second = await cluster.restart(first);
      await (await second.open(Stock)).increment("nail", 1);
      cluster.kill(second);
      disk.restore(disk.fork());
      isSlow = true;
      const copy = await cluster.restart(second);
      await cluster.sleep(900);
      expect(copy.dataNode.group.status.value.isLeader).toBe(false);
      await cluster.until(() => copy.dataNode.group.status.value.isLeader, 1_000);
      expect(await (await copy.open(Stock)).get("nail")).toBe(2);
    }),
);

test("the hash of the results outlives a power failure", () =>
  inCluster(async (cluster) => {
    const disk = new MemoryDisk();
    const node = await cluster.dataNode({ founders: 1, storage: memoryStorage({ disk }) });
    await (await node.open(Stock)).increment("nail", 42);
    await cluster.sleep(1_000);
    cluster.kill(node);
    disk.crash("dropped");
    await expect(cluster.restart(node, {}, changedInput)).rejects.toMatchObject(refusal);
    const back = await cluster.restart(node, {}, previous);
    expect(await (await back.open(Stock)).get("nail")).toBe(42);
  }));

test("the hash of the results is synced even if the disk is never idle", { tags: "slow" }, () =>
  inCluster(async (cluster) => {
    const disk = new MemoryDisk({
      onCall: async ({ kind }) => {
        if (kind === "sync") await cluster.sleep(37);
        return "done" as const;
      },
    });
    const node = await cluster.dataNode({ founders: 1, storage: memoryStorage({ disk }) });
    const stocks = [];
    for (let count = 0; count < 3; count++) stocks.push(await (await cluster.client()).open(Stock));
    let answered = 0;
    // Writes arrive faster than the disk syncs, so one write of the journal always follows the other.
    for (let count = 0; count < 150; count++) {
      stocks[count % 3]?.increment("nail", 1).then(
        () => answered++,
        () => {}, // the power has failed
      );
      await cluster.sleep(10);
    }
    cluster.kill(node);
    disk.crash("dropped");
    expect(answered).toBeGreaterThan(100);
    await expect(cluster.restart(node, {}, changedInput)).rejects.toMatchObject(refusal);
  }),
);

test("a release that only rewords a refusal replays the journal", () =>
  inCluster(async (cluster) => {
    const node = await cluster.dataNode({ founders: 1 });
    const stock = await node.open(Stock);
    await stock.increment("nail", 1);
    await expect(stock.increment("nail", -2, { min: 0 })).rejects.toThrow("would not be");
    cluster.kill(node);
    let replayed = 0;
    const reworded = releaseWith({
      run: (...parameters) => {
        try {
          return incrementEntry.run(...parameters);
        } catch (error) {
          if (!isMosaikError(error)) throw error;
          replayed++;
          throw new MosaikError(error.code, "sold out", { data: error.data });
        }
      },
    });
    const upgraded = await cluster.restart(node, {}, reworded);
    expect(replayed).toBe(1);
    expect(await (await upgraded.open(Stock)).get("nail")).toBe(1);
  }));

test(
  "a data node whose replay is refused does not let the others raise the level",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const sound = releaseWith({});
      const others = [await cluster.dataNode(sound), await cluster.dataNode(sound)];
      const disk = { latencyMs: 0 };
      const onCall = async () => {
        if (disk.latencyMs > 0) await cluster.sleep(disk.latencyMs);
        return "done" as const;
      };
      const slowDisk = new MemoryDisk({ onCall });
      // Without an engine, the replay begins with a snapshot, whose loading leaves time to meet the others.
      const options = { engine: undefined, storage: memoryStorage({ disk: slowDisk }) };
      const first = await cluster.dataNode(options);
      await (await first.open(Stock)).increment("nail", 1);
      await first.close();
      const last = await cluster.restart(first);
      await (await last.open(Stock)).increment("nail", 1);
      await cluster.sleep(1_000); // until it has applied the write, which another data node may have acknowledged
      cluster.kill(last);
      slowDisk.kill();
      await cluster.until(() =>
        others.some(({ dataNode }) => dataNode.group.status.value.isLeader),
      );
      disk.latencyMs = 1_000;
      await expect(cluster.restart(last, {}, changedInput)).rejects.toMatchObject(refusal);
      disk.latencyMs = 0;
      await cluster.sleep(5_000);
      expect(levelOf(leaderOf(others))).toBe(latestLevel);
      const back = await cluster.restart(last, {}, previous);
      await cluster.until(() => back.dataNode.settled, 30_000);
      expect(await (await back.open(Stock)).get("nail")).toBe(2);
    }),
);

test.each([1, 2, 3, 4, 5, 6])(
  "data nodes that are killed together either refuse a changed operation or keep every write (seed %i)",
  { tags: "slow" },
  (seed) =>
    inCluster(
      async (cluster) => {
        const random = cluster.world.random("test");
        const nodes = await cluster.dataNodes(seed % 2 === 0 ? 1 : 3);
        const stock = await (await cluster.client()).open(Stock);
        const count = 1 + Math.floor(random.next() * 20);
        for (let done = 0; done < count; done++) {
          // Some pauses are long enough for a checkpoint.
          await cluster.sleep(random.next() ** 4 * 8_000);
          await stock.increment("nail", 1);
        }
        const leader = leaderOf(nodes);
        for (const node of nodes) cluster.kill(node);
        await expect(cluster.restart(leader, {}, changedInput)).rejects.toMatchObject(refusal);
        await Promise.all(nodes.map((node) => cluster.restart(node, {}, previous)));
        expect(await stock.get("nail")).toBe(count);
      },
      { seed },
    ),
);
