import { MosaikError } from "@mosaik/primitives";
import { expect, it } from "vitest";
import { defineStream } from "../../src/index.ts";
import { type Cluster, inCluster } from "../cluster.ts";

const Numbers = defineStream<number>("numbers");
const count = 300;

/**
 * Several readers share a consumer, and keep giving up their calls. All times are a few whole milliseconds, so items
 * often arrive at the very moment at which a call ends. The calls that resolve must return each item once and in order.
 */
async function story(cluster: Cluster): Promise<void> {
  const random = cluster.world.random("story");
  const upTo = (max: number): number => Math.floor(random.next() * (max + 1));
  const [feed, shop] = [await cluster.node(), await cluster.node()];
  const producer = feed.streams.produce(Numbers);
  const consumer = shop.streams.consume(Numbers);
  await producer.when.online();

  const received: { readonly item: number; readonly atMs: number }[] = [];
  const timedOutAtMs = new Set<number>();
  let aborts = 0;
  const read = async (): Promise<void> => {
    for (;;) {
      const [timeoutMs, beganMs] = [upTo(4), cluster.world.elapsedMs];
      const stop = new AbortController();
      const { signal } = stop;
      const options = [{ timeoutMs }, { signal }, { timeoutMs, signal }][upTo(2)] ?? { timeoutMs };
      if (upTo(9) === 0) stop.abort();
      else shop.clock.after(upTo(4), () => stop.abort());
      try {
        const item = await consumer.receive(options);
        if (item === undefined) return;
        received.push({ item, atMs: cluster.world.elapsedMs });
      } catch (error) {
        if (error instanceof MosaikError && error.code === "TIMEOUT") {
          expect(cluster.world.elapsedMs - beganMs).toBeCloseTo(Math.max(1, timeoutMs));
          timedOutAtMs.add(cluster.world.elapsedMs);
        } else {
          expect(error).toBe(signal.reason);
          aborts++;
        }
      }
      if (upTo(3) === 0) await cluster.sleep(upTo(6));
    }
  };
  const readers = Array.from({ length: 2 + upTo(2) }, read);
  for (let item = 0; item < count; item++) {
    await producer.send(item);
    if (upTo(3) > 0) await cluster.sleep(upTo(6));
  }
  await cluster.until(() => consumer.totals.items === count);
  await consumer.close();
  await Promise.all(readers);

  expect(received.map(({ item }) => item)).toEqual(Array.from({ length: count }, (_, n) => n));
  expect(received.filter(({ atMs }) => timedOutAtMs.has(atMs)).length).toBeGreaterThan(5);
  expect(aborts).toBeGreaterThan(5);
}

it.each([1, 2, 3, 4])("a receive() that times out or is aborted takes nothing (seed %i)", (seed) =>
  inCluster(story, { seed, latencyMs: [2, 2] }),
);
