import { describe, expect, it, vi } from "vitest";
import { type Consumer, defineStream, type Producer } from "../src/index.ts";
import { type Cluster, inCluster } from "./cluster.ts";

const Text = defineStream<string>("text");

async function pair(
  cluster: Cluster,
): Promise<{ producer: Producer<string>; consumer: Consumer<string> }> {
  const [n0, n1] = await Promise.all([cluster.node(), cluster.node()]);
  const producer = n0.streams.produce(Text);
  const consumer = n1.streams.consume(Text);
  await cluster.within(3_000, producer.when.online());
  return { producer, consumer };
}

describe("reading a stream", () => {
  it("closes the consumer at `break`, after which every further loop throws", () =>
    inCluster(async (cluster) => {
      const { producer, consumer } = await pair(cluster);
      for (const item of ["a", "b", "c", "d"]) await producer.send(item);
      const got: string[] = [];
      for await (const item of consumer) {
        got.push(item);
        if (item === "b") break;
      }
      expect(got).toEqual(["a", "b"]);
      await cluster.within(1_000, producer.when.subscribed().inverse());
      const closed = { code: "CLOSED" };
      for (const loop of [consumer, consumer.deliveries(), consumer.batches()])
        await expect(loop[Symbol.asyncIterator]().next()).rejects.toMatchObject(closed);
      await expect(consumer.readable().getReader().read()).rejects.toMatchObject(closed);
      expect(await consumer.receive({ timeoutMs: 60_000 })).toBe("c");
    }));

  it("gives each item to one of several readers, in the order in which they started to wait", () =>
    inCluster(async (cluster) => {
      const { producer, consumer } = await pair(cluster);
      const readers = [
        consumer.receive({ timeoutMs: 60_000 }),
        consumer.receive({ timeoutMs: 60_000 }),
        consumer.receive({ timeoutMs: 60_000 }),
      ];
      for (const item of ["a", "b", "c"]) await producer.send(item);
      expect(await Promise.all(readers)).toEqual(["a", "b", "c"]);
    }));

  it("loses no item if a receive is aborted", () =>
    inCluster(async (cluster) => {
      const { producer, consumer } = await pair(cluster);
      const stop = new AbortController();
      const aborted = consumer.receive({ signal: stop.signal });
      stop.abort(new Error("enough"));
      await expect(aborted).rejects.toThrow("enough");
      await producer.send("a");
      expect(await consumer.receive({ timeoutMs: 60_000 })).toBe("a");
      await expect(consumer.receive({ signal: stop.signal })).rejects.toThrow("enough");
    }));

  it("refuses a receive that has no limit or a wrong limit, and takes nothing for it", () =>
    inCluster(async (cluster) => {
      const { producer, consumer } = await pair(cluster);
      await producer.send("a");
      await cluster.until(() => consumer.totals.items === 1);
      // @ts-expect-error: The options are required.
      await expect(consumer.receive()).rejects.toThrow(/replace a Promise.race .* timeoutMs/);
      // @ts-expect-error: One of the options is required.
      await expect(consumer.receive({ signal: undefined })).rejects.toThrow(TypeError);
      await expect(consumer.receive({ signal: null as never })).rejects.toThrow(TypeError);
      await expect(consumer.receive({ timeoutMs: "5" as never })).rejects.toThrow(TypeError);
      for (const timeoutMs of [-1, 0.5, Number.NaN, Date.UTC(2030, 0)])
        await expect(consumer.receive({ timeoutMs })).rejects.toThrow(RangeError);
      const signal = AbortSignal.abort(new Error("enough"));
      await expect(consumer.receive({ timeoutMs: 5, signal })).rejects.toThrow("enough");
      expect(await consumer.receive({ timeoutMs: 0 })).toBe("a");
      const timeout = { code: "TIMEOUT", retryable: true };
      await expect(consumer.receive({ timeoutMs: 0 })).rejects.toMatchObject(timeout);
    }));

  it("has a timer only while a receive with a finite timeout waits", () =>
    inCluster(async (cluster) => {
      const node = await cluster.node();
      const [producer, consumer] = [node.streams.produce(Text), node.streams.consume(Text)];
      const timeoutMs = 12_345;
      const timers = { set: 0, cancelled: 0 };
      const after = node.clock.after.bind(node.clock);
      vi.spyOn(node.clock, "after").mockImplementation((ms, run) => {
        const timer = after(ms, run);
        if (ms !== timeoutMs && Number.isFinite(ms)) return timer;
        timers.set++;
        return {
          cancel: () => {
            timers.cancelled++;
            timer.cancel();
          },
        };
      });
      const first = consumer.receive({ timeoutMs });
      await producer.sendMany(["a", "b"]);
      expect([await first, await consumer.receive({ timeoutMs })]).toEqual(["a", "b"]);
      expect(timers).toEqual({ set: 1, cancelled: 1 });

      const endless = consumer.receive({ timeoutMs: Number.POSITIVE_INFINITY });
      const last = consumer.receive({ timeoutMs });
      await consumer.close();
      expect([await endless, await last]).toEqual([undefined, undefined]);
      expect(timers).toEqual({ set: 2, cancelled: 2 });
    }));

  it("can return what has arrived without waiting", () =>
    inCluster(async (cluster) => {
      const { producer, consumer } = await pair(cluster);
      expect(consumer.tryReceive()).toBeUndefined();
      await producer.send("a");
      await cluster.until(() => consumer.totals.items === 1);
      expect([consumer.tryReceive(), consumer.tryReceive()]).toEqual(["a", undefined]);
    }));

  it("works in batches of the items that have arrived, up to a maximum", () =>
    inCluster(async (cluster) => {
      const { producer, consumer } = await pair(cluster);
      for (let number = 0; number < 10; number++) await producer.send(`${number}`);
      await cluster.until(() => consumer.totals.items === 10);
      const batches = consumer.batches({ maxItems: 4 })[Symbol.asyncIterator]();
      const lots = [await batches.next(), await batches.next(), await batches.next()];
      expect(lots.map(({ value }) => value)).toEqual([
        ["0", "1", "2", "3"],
        ["4", "5", "6", "7"],
        ["8", "9"],
      ]);
    }));

  it("tells the producer and the sequence of each item", () =>
    inCluster(async (cluster) => {
      const { producer, consumer } = await pair(cluster);
      const other = await cluster.node();
      await producer.send("a");
      await producer.send("b");
      await cluster.until(() => consumer.totals.items === 2);
      await cluster.within(3_000, other.streams.produce(Text).send("c"));
      const deliveries = consumer.deliveries()[Symbol.asyncIterator]();
      const [a, b, c] = [await deliveries.next(), await deliveries.next(), await deliveries.next()];
      expect([a.value, b.value, c.value]).toMatchObject([
        { kind: "item", item: "a", sequence: 0 },
        { kind: "item", item: "b", sequence: 1 },
        { kind: "item", item: "c", sequence: 0, producer: other.peer },
      ]);
      expect(a.value.producer).toBe(b.value.producer);
    }));
});
