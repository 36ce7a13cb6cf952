import { rawCodec } from "@mosaik/primitives";
import { expect } from "vitest";
import { egressBurstMs } from "../../src/config.ts";
import { defineStream } from "../../src/index.ts";
import type { Cluster } from "../cluster.ts";

const Bytes = defineStream<Uint8Array>("bytes", { codec: rawCodec });

/** The items of one story. Their first byte is their number. */
const numbers = Array.from({ length: 40 }, (_, number) => number);

/**
 * A producer sends large items as fast as its bandwidth limits allow, while its links stall briefly
 * and one consumer crashes. Its average since the start must keep the limits, give or take an item,
 * and every healthy consumer must get all items, however long it waits for each.
 */
export async function egressStory(cluster: Cluster): Promise<void> {
  const { world, memory } = cluster;
  const random = world.random("story");
  const between = (min: number, max: number) => Math.floor(min + random.next() * (max - min + 1));
  const limits = between(0, 2);
  const egress = {
    ...(limits !== 0 && { bytesPerSecond: between(300_000, 900_000) }),
    ...(limits !== 1 && { bytesPerSecondEach: between(100_000, 400_000) }),
  };
  const itemBytesMax = between(200_000, 900_000);
  const home = await cluster.node();
  // With recent items, a producer may go on without its consumers.
  const options = { egress, ...(between(0, 2) > 0 && { recent: { items: 1 } }) };
  const producer = home.streams.produce(Bytes, options);

  const violations: string[] = [];
  const meter = (name: string, perSecond = Number.POSITIVE_INFINITY) => {
    let total = 0;
    return (bytes: number): void => {
      total += bytes;
      const allowed = (perSecond * (world.elapsedMs - startMs + egressBurstMs)) / 1_000;
      if (total > allowed + itemBytesMax) violations.push(`${name} is exceeded at ${total} bytes`);
    };
  };
  const countForAll = meter("bytesPerSecond", egress.bytesPerSecond);
  const startReader = async () => {
    const node = await cluster.node();
    const count = meter("bytesPerSecondEach", egress.bytesPerSecondEach);
    const received: unknown[] = [];
    void (async () => {
      for await (const item of node.streams.consume(Bytes)) {
        received.push(item[0]);
        count(item.byteLength);
        countForAll(item.byteLength);
      }
    })();
    return { peer: node.peer, received };
  };
  const victim = await startReader();
  const healthy = await Promise.all(Array.from({ length: between(1, 3) }, startReader));
  await cluster.within(5_000, producer.when.subscribed({ atLeast: healthy.length + 1 }));

  const startMs = world.elapsedMs;
  const crashAt = between(0, numbers.length - 1);
  for (const number of numbers) {
    if (number === crashAt) memory.kill(victim.peer);
    await producer.send(new Uint8Array(between(1, itemBytesMax)).fill(number));
    for (const { peer } of healthy) {
      if (between(0, 9) > 0) continue;
      const stall = memory.stall(home.peer, peer);
      world.clock().after(between(10, 200), () => stall[Symbol.dispose]());
    }
  }
  await producer.flush();
  await cluster.sleep(5_000);
  expect(violations).toEqual([]);
  for (const { received } of healthy) expect(received).toEqual(numbers);
}
