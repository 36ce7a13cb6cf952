import { MemoryDisk } from "@mosaik/primitives/storage/memory";
import { defineStream } from "@mosaik/streams";
import { describe, expect, it } from "vitest";
import type { RetainOptions } from "../../index.ts";
import { Account, Bytes, numbered } from "./account.ts";
import { type Cluster, inCluster, type Node } from "./cluster.ts";
import { on } from "./on-disk.ts";

const Text = defineStream<string>("text");
const secretKey = new Uint8Array(32).fill(9);
const tenFrom = (first: number) => Array.from({ length: 10 }, (_, at) => `item ${first + at}`);

/** Starts the node that produces a stream and retains it on a disk. */
async function shop(cluster: Cluster, disk: MemoryDisk, limits: RetainOptions = {}) {
  const node = await cluster.node({ secretKey });
  const history = await node.history.retain(Text, { storage: on(disk), ...limits });
  const producer = node.streams.produce(Text);
  const send = async (items: readonly string[]): Promise<void> => {
    for (const item of items) await producer.send(item);
    await history.when.reaches(new Map([[node.peer, producer.position]]));
  };
  return { node, history, producer, send };
}

/** The items that a replay delivers within ten seconds. */
async function replayed(cluster: Cluster, node: Node): Promise<string[]> {
  const replay = node.history.consume(Text, { own: true });
  const items: string[] = [];
  void (async () => {
    for await (const item of replay) items.push(item);
  })();
  await cluster.sleep(10_000);
  await replay.close();
  return items;
}

describe("a history that restarts", () => {
  it("has all items of a fast and a slow producer", () =>
    inCluster(async (cluster) => {
      const disk = new MemoryDisk();
      const sources = [await cluster.node(), await cluster.node()] as const;
      const keeper = await cluster.node({ secretKey });
      const history = await keeper.history.retain(Bytes, { storage: on(disk) });
      const [slow, fast] = [sources[0].streams.produce(Bytes), sources[1].streams.produce(Bytes)];
      for (let round = 0; round < 3; round++) {
        await slow.send(numbered(round));
        await cluster.until(() => history.status.value.items === round * 10 + 1);
        for (let n = 0; n < 9; n++) await fast.send(numbered(round * 9 + n, 1024 * 1024));
        await cluster.sleep(2_500);
      }
      await keeper.close();
      const again = await cluster.node({ secretKey });
      const { status } = await again.history.retain(Bytes, { storage: on(disk) });
      expect(status.value).toMatchObject({ items: 30, durableItems: 30, damagedBlocks: 0 });
      const account = new Account(again.history.consume(Bytes));
      await cluster.until(() => account.items === 30);
      expect([account.faults, account.missed]).toEqual([[], 0]);
    }));

  it("never serves other items in place of damaged ones, however often it restarts", () =>
    inCluster(async (cluster) => {
      const disk = new MemoryDisk();
      const first = await shop(cluster, disk);
      for (const from of [100, 110]) {
        await first.send(tenFrom(from));
        await first.history.flush();
      }
      await first.node.close();
      const { name = "", bytes = 0 } =
        disk.files(Text.id).find((file) => file.name === "segment-0") ?? {};
      disk.flip(Text.id, name, bytes - 3);
      for (const items of [tenFrom(120), []]) {
        const { node, send } = await shop(cluster, disk);
        await send(items);
        expect(await replayed(cluster, node)).toEqual([...tenFrom(100), ...tenFrom(120)]);
        await node.close();
      }
    }));

  it.each([{ ageMs: 1_000 }, { items: 1 }])(
    "has deleted the items beyond %j from the disk, and does not bring them back with higher limits",
    (limits) =>
      inCluster(async (cluster) => {
        const disk = new MemoryDisk();
        const { node, history, send } = await shop(cluster, disk, limits);
        await send([...tenFrom(100), "the last"]);
        await cluster.until(() => history.status.value.items <= 1);
        await cluster.sleep(1_100);
        const kept = history.status.value.items === 0 ? [] : ["the last"];
        cluster.kill(node);
        disk.crash("dropped");
        const directory = disk.fork().open(Text.id);
        for (const name of await directory.list()) {
          const bytes = await (await directory.open(name, "buffered")).read(0, Infinity);
          expect(Buffer.from(bytes).includes("item 1")).toBe(false);
        }
        expect(await replayed(cluster, (await shop(cluster, disk)).node)).toEqual(kept);
      }),
  );

  it("counts items as durable a tenth of a second after they came, and has those after a power failure", () =>
    inCluster(async (cluster) => {
      const disk = new MemoryDisk();
      const { node, history, send } = await shop(cluster, disk);
      await send([...tenFrom(100), ...tenFrom(110)]);
      await cluster.sleep(1);
      expect(history.status.value).toMatchObject({ items: 20, durableItems: 0 });
      await cluster.sleep(110);
      expect(history.status.value).toMatchObject({ items: 20, durableItems: 20 });
      cluster.kill(node);
      disk.crash("dropped");
      expect((await shop(cluster, disk)).history.status.value.items).toBe(20);
    }));

  it.each([0, 5_000])(
    "has what its own node sent just before it was closed, %i ms after the first item",
    (ms) =>
      inCluster(async (cluster) => {
        const disk = new MemoryDisk();
        const { node, producer } = await shop(cluster, disk);
        await producer.send("the first");
        if (ms > 0) await cluster.sleep(ms);
        for (const item of tenFrom(100)) await producer.send(item);
        await node.close();
        const again = await shop(cluster, disk);
        expect(await replayed(cluster, again.node)).toEqual(["the first", ...tenFrom(100)]);
      }),
  );

  it("serves items after a read of the disk has failed once", () =>
    inCluster(async (cluster) => {
      let failures = 0;
      const disk = new MemoryDisk({
        onCall: ({ kind }) => (kind === "read" && failures-- > 0 ? "failed" : "done"),
      });
      const { node, history, send } = await shop(cluster, disk);
      await send(tenFrom(100));
      await cluster.sleep(3_000);
      failures = 1;
      expect(await replayed(cluster, node)).toEqual(tenFrom(100));
      expect([failures < 0, history.status.value.damagedBlocks]).toEqual([true, 0]);
    }));
});

it("a node that is closed while it opens a history leaves the folder unlocked", () =>
  inCluster(async (cluster) => {
    const disk = new MemoryDisk({ onCall: () => cluster.sleep(100).then(() => "done") });
    const node = await cluster.node();
    const refused = node.history.retain(Text, { storage: on(disk) }).catch((error) => error);
    await node.close();
    await disk.open(Text.id).close();
    expect(await refused).toMatchObject({ code: "CLOSED" });
  }));
