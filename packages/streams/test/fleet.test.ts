import { describe, expect, it } from "vitest";
import { warnings } from "../../discovery/test/cluster.ts";
import { type ConsumeOptions, defineStream, type ProduceOptions } from "../src/index.ts";
import { type Cluster, inCluster } from "./cluster.ts";

const range = (length: number) => Array.from({ length }, (_, n) => n);

describe("a consumer of several producers with backlogs", { tags: "slow" }, () => {
  const Lines = defineStream<string>("lines");
  const each = 40;

  /** The consumer reads a quarter of a window in 400 ms, and the windows of all other producers in eight seconds. */
  async function fanIn(
    cluster: Cluster,
    produce: ProduceOptions<string>,
    consume: ConsumeOptions<string> = {},
  ) {
    const { log, lines } = warnings();
    const sink = await cluster.node();
    const consumer = sink.streams.consume(Lines, { ...consume, tuning: { windowBytes: 4_096 } });
    const nodes = [];
    for (const _ of range(6)) nodes.push(await cluster.nodeWith({ log }));
    const producers = nodes.map(({ streams }) => streams.produce(Lines, produce));
    await consumer.when.subscribed({ atLeast: producers.length });
    await cluster.sleep(1_000);
    const seen = { items: 0, missed: 0, isReading: true };
    void (async () => {
      for await (const delivery of consumer.deliveries()) {
        if (delivery.kind === "gap") seen.missed += delivery.count ?? 1;
        else seen.items++;
        do await cluster.sleep(200);
        while (!seen.isReading);
      }
    })();
    const sent = producers.map(async (producer) => {
      for (const _ of range(each)) await producer.send("x".repeat(480));
      return producer;
    });
    const isDone = () => seen.items + seen.missed === each * producers.length;
    return { seen, sent, lines, isDone };
  }

  it("is not left behind by producers with recent items", () =>
    inCluster(async (cluster) => {
      const { seen, isDone } = await fanIn(cluster, { recent: { items: 1 }, lag: { maxItems: 8 } });
      while (!isDone()) await cluster.sleep(1_000);
      expect(seen.missed).toBe(0);
    }));

  it.each(["wait", "disconnect"] as const)("gets all items of closing producers (%s)", (policy) =>
    inCluster(async (cluster) => {
      const { seen, sent, lines, isDone } = await fanIn(cluster, { lag: { policy } });
      await Promise.all(sent.map(async (producer) => (await producer).close()));
      while (!isDone()) await cluster.sleep(1_000);
      expect([seen.missed, lines]).toEqual([0, []]);
    }),
  );

  it("holds up its closing producers for only 25 seconds once its loop hangs", () =>
    inCluster(async (cluster) => {
      const { seen, sent } = await fanIn(cluster, {});
      const closed = Promise.all(sent.map(async (producer) => (await producer).close()));
      await cluster.sleep(5_000);
      seen.isReading = false;
      await cluster.within(25_800, closed);
    }));

  it("holds up no closing producer with the items of others if it has chosen to lose items", () =>
    inCluster(async (cluster) => {
      const { sent } = await fanIn(cluster, {}, { lag: "drop-oldest" });
      const closed = Promise.all(sent.map(async (producer) => (await producer).close()));
      await cluster.within(8_000, closed);
    }));
});

describe("a worker of several producers with backlogs", { tags: "slow" }, () => {
  const Tasks = defineStream<number | "fails" | "hangs">("tasks");

  /** A task takes 600 ms, so a producer waits for three seconds between its turns. */
  async function fanIn(
    cluster: Cluster,
    options: ProduceOptions<number | "fails" | "hangs">,
    concurrency = 1,
  ) {
    const { streams } = await cluster.nodeWith({ log: warnings().log });
    const handler = async (task: unknown): Promise<void> => {
      await cluster.sleep(task === "hangs" ? 100_000 : 600);
      if (task === "fails") throw new Error("a bad task");
    };
    const worker = streams.work(Tasks, "workers", handler, { concurrency });
    const producers = [];
    for (const _ of range(6))
      producers.push(
        (await cluster.nodeWith({ log: warnings().log })).streams.produce(Tasks, options),
      );
    for (const producer of producers) await producer.when.subscribed();
    await cluster.sleep(1_000);
    return { worker, producers };
  }

  it.each([{}, { recent: {}, lag: { maxItems: 2 } }])(
    "gets all items of producers with %j",
    (options) =>
      inCluster(async (cluster) => {
        const { worker, producers } = await fanIn(cluster, options);
        await Promise.all(
          producers.map(async (producer) => {
            for (const n of range(8)) await producer.send(n);
            await producer.close();
          }),
        );
        expect(worker.totals.completed).toBe(48);
      }),
  );

  it.each([
    ["fails", 20_000],
    ["hangs", 40_000],
  ] as const)("does not keep a closing producer open whose item %s", (task, withinMs) =>
    inCluster(async (cluster) => {
      const { producers } = await fanIn(cluster, {}, 2);
      const [unlucky, ...others] = producers;
      for (const producer of others) await producer.sendMany(range(60));
      await unlucky?.send(task);
      await cluster.within(withinMs, Promise.resolve(unlucky?.close()));
    }),
  );

  it("holds up no closing producer that has chosen to lose items", () =>
    inCluster(async (cluster) => {
      const { producers } = await fanIn(cluster, { lag: { policy: "drop-oldest" } });
      for (const producer of producers) await producer.sendMany(range(60));
      await cluster.within(10_000, Promise.race(producers.map((producer) => producer.close())));
    }));
});

describe("consumers that ask for a state together", () => {
  const Ticks = defineStream<{ n: number }>("ticks");

  /** The consumers are on the producer's node, so their requests arrive in one turn. */
  async function ask(
    cluster: Cluster,
    state: () => { n: number }[],
    filters: readonly ({ n: number } | undefined)[],
  ) {
    const { streams } = await cluster.nodeWith({ log: warnings().log });
    const calls = { count: 0 };
    const initialState = () => {
      calls.count++;
      return state();
    };
    streams.produce(Ticks, { initialState });
    const consumers = filters.map((filter) =>
      streams.consume(Ticks, { start: "initial-state", merge: true, ...(filter && { filter }) }),
    );
    await cluster.sleep(100);
    return { streams, calls, consumers };
  }

  it("share one encoding for each filter", () =>
    inCluster(async (cluster) => {
      const filters = [undefined, { n: 1 }, undefined, { n: 2 }, { n: 1 }, undefined];
      const { calls, consumers } = await ask(cluster, () => [{ n: 1 }, { n: 2 }], filters);
      expect(consumers.map(({ totals }) => totals.items)).toEqual([2, 1, 2, 1, 1, 2]);
      expect(await consumers[3]?.receive({ timeoutMs: 60_000 })).toEqual({ n: 2 });
      expect(calls.count).toBe(3);
    }));

  it("share a failure", () =>
    inCluster(async (cluster) => {
      const fail = () => {
        throw new Error("no state");
      };
      const { calls, consumers } = await ask(cluster, fail, [undefined, undefined, undefined]);
      for (const { refusals } of consumers)
        expect([...refusals.values()]).toEqual(["state-failed"]);
      expect(calls.count).toBe(1);
    }));

  it("share nothing with a later consumer, even if no item was sent in between", () =>
    inCluster(async (cluster) => {
      let n = 0;
      const { streams } = await ask(cluster, () => [{ n: n++ }], [undefined, undefined]);
      expect(
        await streams
          .consume(Ticks, { start: "initial-state", merge: true })
          .receive({ timeoutMs: 60_000 }),
      ).toEqual({ n: 1 });
    }));

  it("are not told to raise maxConsumers if the producer is busy", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const { log, lines } = warnings();
      const [feed, board] = [await cluster.node(), await cluster.nodeWith({ log })];
      const state = range(4).map(() => "x".repeat(2_500_000));
      for (const name of ["a", "b", "c"]) {
        const Stream = defineStream<string>(name);
        feed.streams.produce(Stream, { initialState: () => state });
        board.streams.consume(Stream, { start: "initial-state" });
      }
      await cluster.until(() => lines.length > 0);
      expect(lines.map(({ message }) => message)).toEqual([expect.stringContaining("is busy")]);
    }),
  );
});
