import { createNode, defineStream } from "mosaik";
import { libp2pTransport } from "mosaik/advanced";
import { expect, test } from "vitest";
import { Partition } from "./partition.ts";
import { cutBy } from "./partitioned-transport.ts";

const Count = defineStream<number>("count");

function start(partition: Partition, seeds: readonly string[] = []) {
  return createNode({
    network: "partition",
    seeds,
    transport: cutBy(partition, libp2pTransport({ listen: ["127.0.0.1:0"] })),
  });
}

test("data in flight is held during a cut and arrives in order if the cut heals in time", async () => {
  const partition = new Partition();
  const producer = await start(new Partition());
  const near = await start(new Partition(), producer.addresses);
  const far = await start(partition, producer.addresses);
  const out = producer.streams.produce(Count);
  const here = near.streams.consume(Count);
  const there = far.streams.consume(Count);
  await out.when.subscribed({ atLeast: 2 });
  await out.send(0);
  expect([
    await here.receive({ timeoutMs: 60_000 }),
    await there.receive({ timeoutMs: 60_000 }),
  ]).toEqual([0, 0]);

  partition.cut();
  for (const count of [1, 2, 3]) await out.send(count);
  for (const count of [1, 2, 3]) expect(await here.receive({ timeoutMs: 60_000 })).toBe(count);
  expect(there.tryReceive()).toBeUndefined();
  partition.heal();
  for (const count of [1, 2, 3]) expect(await there.receive({ timeoutMs: 60_000 })).toBe(count);
  expect(there.totals).toMatchObject({ items: 4, gaps: 0 });
  for (const network of [far, near, producer]) await network.close();
});

test("a node that is cut off cannot dial", async () => {
  const partition = new Partition();
  partition.cut();
  const other = await start(new Partition());
  const alone = await start(partition, other.addresses);
  expect(alone.connections.value.size).toBe(0);
  partition.heal();
  await alone.discovery.when.discovered();
  expect(alone.connections.value.has(other.peer)).toBe(true);
  await alone.close();
  await other.close();
});

test("who waits for a healing can give up", async () => {
  const partition = new Partition();
  partition.cut();
  await expect(partition.whole(AbortSignal.abort("enough"))).rejects.toBe("enough");
  const waiting = partition.whole(new AbortController().signal);
  partition.heal();
  await waiting;
});
