import { type Consumer, defineStream } from "@mosaik/streams";
import { describe, expect, it } from "vitest";
import { type Cluster, inCluster, type Node } from "./cluster.ts";

const lag = { itemsMax: 200 };
const total = 5_000;
const numbers = (from: number, to: number) =>
  Array.from({ length: to - from }, (_, index) => from + index);

/** Reads a member of a group, also into an array of several members. */
function read(consumer: Consumer<number>, items: number[] = []): number[] {
  void (async () => {
    for await (const item of consumer) items.push(item);
  })();
  return items;
}

async function talk(cluster: Cluster, node: Node, stream: typeof Count): Promise<void> {
  const producer = node.streams.produce(stream, { lag, onlineWhen: { atLeast: 0 } });
  const before = (await cluster.node()).streams.consume(stream, { group: "workers" });
  await cluster.until(() => producer.consumers.length >= 2); // the history, too
  const first = read(before);
  for (const number of numbers(0, 10)) await producer.send(number);
  await cluster.until(() => first.length === 10);
  await before.close();
  for (const number of numbers(10, total)) {
    await producer.send(number);
    if (number % 50 === 0) await cluster.sleep(5);
  }
}

const Count = defineStream<number>("count");
const CountByKey = defineStream<number>("count by key", { partitionBy: (number) => number % 7 });

describe("a consumer group whose members were all away", () => {
  for (const [where, isOwn] of [
    ["the producer's node", true],
    ["another node", false],
  ] as const) {
    it(`continues where it was, with the history of ${where}`, () =>
      inCluster(async (cluster) => {
        const [hub, keeper] = [await cluster.node(), await cluster.node()];
        await (isOwn ? hub : keeper).history.retain(Count);
        await talk(cluster, hub, Count);
        const after = (await cluster.node()).streams.consume(Count, { group: "workers" });
        const items = read(after);
        await cluster.until(() => items.length === total - 10, 60_000);
        expect(items).toEqual(numbers(10, total));
        expect(after.stats.gaps).toBe(0);
      }));
  }

  it("gets the items of each key in order, also those from history", () =>
    inCluster(async (cluster) => {
      const hub = await cluster.node();
      await hub.history.retain(CountByKey);
      await talk(cluster, hub, CountByKey);
      const nodes = [await cluster.node(), await cluster.node()];
      const items: number[] = [];
      for (const { streams } of nodes)
        read(streams.consume(CountByKey, { group: "workers" }), items);
      await cluster.until(() => items.length === total - 10, 60_000);
      for (const key of numbers(0, 7)) {
        const expected = numbers(10, total).filter((item) => item % 7 === key);
        expect(items.filter((item) => item % 7 === key)).toEqual(expected);
      }
    }));
});
