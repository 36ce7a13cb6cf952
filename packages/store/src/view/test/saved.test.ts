import { sha256 } from "@mosaik/primitives";
import { MemoryDisk } from "@mosaik/primitives/storage/memory";
import type { Producer } from "@mosaik/streams";
import { describe, expect, it } from "vitest";
import { checkpointDelayMs } from "../../history/config.ts";
import type { CheckpointStorage } from "../../history/index.ts";
import { type Cluster, inCluster, type Node } from "../../history/test/replay/cluster.ts";
import { CheckpointFile } from "../checkpoint-file.ts";
import { Count, sums } from "./sums.ts";

function on(disk: MemoryDisk): CheckpointStorage {
  return { open: async (view) => new CheckpointFile(disk.open(view), sha256) };
}

const secretKey = new Uint8Array(32).fill(9);

/** A producer with a short history, and the disk of a killed node that had folded more items. */
async function killed(cluster: Cluster, disk: MemoryDisk, crash?: "dropped" | "torn") {
  const source = await cluster.node();
  const store = await source.history.retain(Count, { items: 500 });
  const producer = source.streams.produce(Count, { onlineWhen: { atLeast: 0 } });
  const node = await cluster.node({ secretKey });
  const { view, folded } = sums();
  const fold = node.views.fold(view, { storage: on(disk) });
  await fold.when.ready();
  await send(producer, 2_000);
  const version = () => new Map([[source.peer, producer.position]]);
  await fold.when.reaches(version());
  expect([fold.missed, folded.length]).toEqual([0, 2_000]);
  await cluster.sleep(checkpointDelayMs + 1_000);
  await send(producer, 2_100); // not saved
  await fold.when.reaches(version());
  cluster.kill(node);
  if (crash === undefined) disk.kill();
  else disk.crash(crash);
  await send(producer, 2_200);
  await cluster.until(() => store.position.get(source.peer)?.sequence === 2_200);
  return { source, producer, version, hash: fold.hash() };
}

async function send(producer: Producer<number>, to: number): Promise<void> {
  for (let n = producer.position.sequence; n < to; n++) await producer.send(n);
}

async function again(cluster: Cluster, disk: MemoryDisk, version = 1) {
  const node: Node = await cluster.node({ secretKey });
  const { view, folded } = sums(version);
  const storage = on(disk);
  return { node, folded, fold: node.views.fold(view, { storage }) };
}

const sumTo = (end: number): number => (end * (end - 1)) / 2;

describe("a fold with checkpoints", () => {
  it.each(["dropped", "torn", undefined] as const)(
    "continues from its checkpoint after a crash (%s), with every item once",
    (crash) =>
      inCluster(async (cluster) => {
        const disk = new MemoryDisk();
        const { version } = await killed(cluster, disk, crash);
        const { fold, folded } = await again(cluster, disk);
        await fold.when.reaches(version());
        expect(folded[0]).toBe(2_000);
        expect(folded).toHaveLength(200);
        const sum = [...fold.entries()].reduce((all, [, value]) => all + value, 0);
        expect([sum, fold.size, fold.missed]).toEqual([sumTo(2_200), 1_000, 0]);
      }),
  );

  it("writes a checkpoint when it is closed", () =>
    inCluster(async (cluster) => {
      const disk = new MemoryDisk();
      const { producer, version } = await killed(cluster, disk);
      const first = await again(cluster, disk);
      await first.fold.when.reaches(version());
      await first.fold.close();
      const { view, folded } = sums();
      const second = first.node.views.fold(view, { storage: on(disk) });
      await send(producer, 2_201);
      await second.when.reaches(version());
      expect(folded).toEqual([2_200]);
    }));

  it("is folded again from history if its definition changed", () =>
    inCluster(async (cluster) => {
      const disk = new MemoryDisk();
      const { version } = await killed(cluster, disk);
      const { fold, folded } = await again(cluster, disk, 2);
      await fold.when.reaches(version());
      expect(folded.length).toBeLessThanOrEqual(500);
      expect(fold.missed + folded.length).toBe(2_200);
    }));

  it("ignores a damaged checkpoint", () =>
    inCluster(async (cluster) => {
      const disk = new MemoryDisk();
      const { version } = await killed(cluster, disk);
      const { id } = sums().view;
      const files = disk.files(id).map(({ name }) => name);
      expect(files).toEqual(["checkpoint"]);
      disk.flip(id, "checkpoint", 10_000);
      const { fold, folded } = await again(cluster, disk);
      await fold.when.reaches(version());
      expect(fold.missed + folded.length).toBe(2_200);
      expect(fold.partial).toBe(true);
    }));

  it("works without checkpoints if the disk is full or another node uses it", () =>
    inCluster(async (cluster) => {
      let isFull = false;
      const disk = new MemoryDisk({ onCall: () => (isFull ? "full" : "done") });
      const { producer, version } = await killed(cluster, disk);
      const { fold, node } = await again(cluster, disk);
      await fold.when.reaches(version());
      const other = await cluster.node();
      const unsaved = other.views.fold(sums().view, { storage: on(disk) });
      isFull = true;
      await send(producer, 2_300);
      await Promise.all([fold, unsaved].map((view) => view.when.reaches(version())));
      await cluster.sleep(2 * checkpointDelayMs);
      await send(producer, 2_400);
      await Promise.all([fold, unsaved].map((view) => view.when.reaches(version())));
      const totals = [fold, unsaved].map((view) =>
        [...view.entries()].reduce((all, [, value]) => all + value, 0),
      );
      // The other node has no checkpoint, so it lacks the items that the history had dropped.
      expect(unsaved.missed).toBeLessThan(2_100);
      expect(totals).toEqual([sumTo(2_400), sumTo(2_400) - sumTo(unsaved.missed)]);
      await node.views.close();
    }));
});
