import { describe, expect, it } from "vitest";
import { type ConsumeOptions, defineStream } from "../src/index.ts";
import { type Cluster, inCluster, type Node } from "./cluster.ts";
import { warningsAndErrors } from "./logs.ts";

const Orders = defineStream<string>("orders");
/** Four orders fill a consumer's window, so that the rest waits at the producer. */
const order = "x".repeat(950);
const tuning = { windowBytes: 4_096 };
const never = new Promise<void>(() => {});

/** Runs a function for each order on a node. */
type Sink = (node: Node, handle: () => Promise<unknown>) => void;

const worker: Sink = ({ streams }, handle) => void streams.work(Orders, "invoices", handle);
const loopWith =
  (options: ConsumeOptions<string>): Sink =>
  async ({ streams }, handle) => {
    for await (const _ of streams.consume(Orders, options)) await handle();
  };
const sinks = { worker, loop: loopWith({ tuning }) };
const kinds = ["worker", "loop"] as const;

/** Sends 40 orders to a sink. */
async function sendTo(cluster: Cluster, sink: Sink, handle: () => Promise<unknown>) {
  const { log, lines } = warningsAndErrors("data loss");
  const [source, target] = [await cluster.nodeWith({ log }), await cluster.node()];
  sink(target, handle);
  const producer = source.streams.produce(Orders);
  await producer.sendMany(Array(40).fill(order));
  await cluster.sleep(100);
  const timeOf = async (closing: Promise<void>): Promise<number> => {
    const startMs = source.clock.monotonic();
    await closing;
    return source.clock.monotonic() - startMs;
  };
  return { source, target, producer, lines, timeOf };
}

describe("a closing producer", () => {
  it.each(kinds)("waits for a %s that needs three seconds for each item", (kind) =>
    inCluster(async (cluster) => {
      let handled = 0;
      const handle = () => cluster.sleep(3_000).then(() => handled++);
      const { producer, lines } = await sendTo(cluster, sinks[kind], handle);
      await producer.close();
      await cluster.until(() => handled === 40, 15_000); // a loop still has its window to read
      expect(lines).toEqual([]);
    }),
  );

  it("waits for a worker whose handler blocks its process", () =>
    inCluster(async (cluster) => {
      const { target, producer, lines } = await sendTo(cluster, worker, () => cluster.sleep(200));
      await Promise.all([cluster.block(target, 3_000), producer.close()]);
      expect(lines).toEqual([]);
    }));

  it("waits for a worker that is busy with the items of another producer", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const { producer, lines } = await sendTo(cluster, worker, () => cluster.sleep(3_000));
      const other = (await cluster.node()).streams.produce(Orders);
      await other.sendMany(Array(40).fill(order));
      await producer.close();
      expect(lines).toEqual([]);
    }),
  );

  it.each([
    ["worker", 40],
    ["loop", 36],
  ] as const)("gives up a %s that hangs after 25 seconds, and logs the count", (kind, items) =>
    inCluster(async (cluster) => {
      const { target, producer, lines, timeOf } = await sendTo(cluster, sinks[kind], () => never);
      expect(await timeOf(producer.close())).toBeCloseTo(25_000, -2);
      expect(lines).toMatchObject([{ level: "error", facts: { items } }]);
      cluster.kill(target);
    }),
  );

  it.each(kinds)("leaves its closing node the time to log what a slow %s loses", (kind) =>
    inCluster(async (cluster) => {
      const { source, lines, timeOf } = await sendTo(cluster, sinks[kind], () =>
        cluster.sleep(9_000),
      );
      expect(await timeOf(source.close())).toBeLessThan(25_000);
      expect(lines).toMatchObject([{ level: "error" }]);
    }),
  );

  it.each<[string, Sink, number]>([
    ["a consumer that nobody reads", ({ streams }) => void streams.consume(Orders, { tuning }), 1],
    ["a worker that always throws", (node) => worker(node, () => Promise.reject(new Error())), 1],
    ["a loop that drops items, without an error", loopWith({ tuning, lag: "drop-oldest" }), 0],
  ])("waits two seconds for %s", (_, sink, errors) =>
    inCluster(async (cluster) => {
      const { producer, lines, timeOf } = await sendTo(cluster, sink, () => never);
      expect(await timeOf(producer.close())).toBeLessThan(2_500);
      expect(lines.filter(({ level }) => level === "error")).toHaveLength(errors);
    }),
  );

  it("does not wait for a loop whose process is frozen", () =>
    inCluster(async (cluster) => {
      const { target, producer, timeOf } = await sendTo(cluster, sinks.loop, () => never);
      const closing = timeOf(producer.close());
      await cluster.sleep(1_000);
      cluster.pause(target);
      expect(await closing).toBeLessThan(4_000);
      cluster.resume(target);
    }));
});
