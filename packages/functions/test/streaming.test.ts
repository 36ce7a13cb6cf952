import { createLogger } from "@mosaik/primitives";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { abandonedMax } from "../src/config.ts";
import { defineFunction, itemsOf } from "../src/index.ts";
import { type Cluster, inCluster, type Node } from "./cluster.ts";

const hasAsyncContext = !("document" in globalThis);

const Count = defineFunction("count", {
  input: z.number(),
  output: itemsOf(z.number()),
  errors: { TooFar: z.object({ limit: z.number() }) },
});
const Sum = defineFunction("sum", { input: itemsOf(z.number()), output: z.number() });
const Double = defineFunction("double", {
  input: itemsOf(z.number()),
  output: itemsOf(z.number()),
});
const Texts = defineFunction("texts", { output: itemsOf(z.string()) });

async function start(cluster: Cluster): Promise<{ readonly caller: Node; readonly server: Node }> {
  return { caller: await cluster.node(), server: await cluster.node() };
}

async function* numbers(count: number): AsyncGenerator<number> {
  for (let number = 0; number < count; number++) yield number;
}

async function collect<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const all: Item[] = [];
  for await (const item of items) all.push(item);
  return all;
}

describe("streamed values", () => {
  it("arrive in order in both directions, however many", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const { caller, server } = await start(cluster);
      server.functions.serve(Count, numbers);
      server.functions.serve(Sum, async (items) => {
        let sum = 0;
        for await (const item of items) sum += item;
        return sum;
      });
      server.functions.serve(Double, async function* (items) {
        for await (const item of items) yield item * 2;
      });
      const counted = await collect(await caller.functions.call(Count, 50_000));
      expect(counted).toHaveLength(50_000);
      expect(counted.every((number, index) => number === index)).toBe(true);
      expect(await caller.functions.call(Sum, numbers(1_000))).toBe(499_500);
      expect(await collect(await caller.functions.call(Double, numbers(4)))).toEqual([0, 2, 4, 6]);
    }),
  );

  it("are produced no faster than they are read", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const { caller, server } = await start(cluster);
      let produced = 0;
      server.functions.serve(Texts, async function* () {
        for (; produced < 200; produced++) yield "x".repeat(64 * 1024);
      });
      const texts = await caller.functions.call(Texts);
      await cluster.sleep(5_000);
      expect(produced).toBeLessThan(20); // a window of 1 MiB
      expect(await collect(texts)).toHaveLength(200);
    }),
  );

  it("fill a distant link, and wait at a window of 4 MiB when their reader stops", () =>
    inCluster(
      async (cluster) => {
        const { caller, server } = await start(cluster);
        let produced = 0;
        server.functions.serve(Texts, async function* () {
          for (; produced < 400; produced++) yield "x".repeat(64 * 1024);
        });
        const texts = (await caller.functions.call(Texts))[Symbol.asyncIterator]();
        // The windows of the connection and of the call grow meanwhile.
        for (let read = 0; read < 160; read++) await texts.next();
        const startMs = cluster.world.elapsedMs;
        for (let read = 0; read < 160; read++) await texts.next();
        // A window of 1 MiB would need ten round trips.
        expect(cluster.world.elapsedMs - startMs).toBeLessThan(5 * 150);
        await cluster.sleep(5_000);
        expect(produced - 320).toBeGreaterThan(48);
        expect(produced - 320).toBeLessThanOrEqual(64);
        expect(await collect({ [Symbol.asyncIterator]: () => texts })).toHaveLength(80);
      },
      { latencyMs: [75, 75] },
    ));

  it("keep a window of 1 MiB on a slow link, where other answers wait behind them", () =>
    inCluster(
      async (cluster) => {
        const { caller, server } = await start(cluster);
        let [produced, read, mostAhead] = [0, 0, 0];
        server.functions.serve(Texts, async function* () {
          for (; produced < 100; produced++) yield "x".repeat(64 * 1024);
        });
        for await (const _ of await caller.functions.call(Texts))
          mostAhead = Math.max(mostAhead, produced - read++);
        expect([read, mostAhead]).toEqual([100, 15]);
      },
      { latencyMs: [10, 10], bytesPerSecond: 1_250_000 },
    ));

  it("end with the error of their handler, after the items before it", () =>
    inCluster(async (cluster) => {
      const { caller, server } = await start(cluster);
      server.functions.serve(Count, async function* (count) {
        yield* numbers(2);
        throw Count.error("TooFar", { limit: count });
      });
      const items = await caller.functions.call(Count, 7);
      const seen: number[] = [];
      const reading = (async () => {
        for await (const item of items) seen.push(item);
      })();
      await expect(reading).rejects.toMatchObject({ code: "TooFar", data: { limit: 7 } });
      expect(seen).toEqual([0, 1]);
    }));

  it("stop at the handler when the caller stops reading, and fail when the handler dies", () =>
    inCluster(async (cluster) => {
      const { caller, server } = await start(cluster);
      let isStopped = false;
      const served = server.functions.serve(Count, async function* (_, { signal }) {
        try {
          for (let number = 0; ; number++) {
            yield number;
            await cluster.sleep(10);
          }
        } finally {
          isStopped = signal.aborted;
        }
      });
      for await (const item of await caller.functions.call(Count, 1)) if (item === 3) break;
      await cluster.until(() => isStopped && served.running === 0, 200);
      const items = await caller.functions.call(Count, 1);
      await cluster.sleep(100);
      cluster.kill(server);
      const code = "UNKNOWN_OUTCOME";
      await expect(cluster.within(10_000, collect(items))).rejects.toMatchObject({ code });
    }));

  it("have no deadline in a nested call either, unless the outer call has one", () =>
    inCluster(async (cluster) => {
      const { caller, server } = await start(cluster);
      const inner = await cluster.node();
      inner.functions.serve(Count, async function* (count) {
        for await (const number of numbers(count)) {
          yield number;
          await cluster.sleep(5_000);
        }
      });
      server.functions.serve(Texts, async function* (_, { call }) {
        for await (const number of await call(Count, 4)) yield String(number);
      });
      expect(await collect(await caller.functions.call(Texts))).toEqual(["0", "1", "2", "3"]);
    }));

  it.runIf(hasAsyncContext)(
    "are read from an input in the asynchronous context of their own call",
    () =>
      inCluster(async (cluster) => {
        const { caller, server } = await start(cluster);
        server.functions.serve(Sum, async (items) => (await collect(items))[0] ?? 0);
        const { AsyncLocalStorage } = process.getBuiltinModule("node:async_hooks");
        const tenant = new AsyncLocalStorage<number>();
        async function* ownTenant(): AsyncGenerator<number> {
          yield tenant.getStore() ?? 0;
        }
        const sums = [1, 2, 3].map((id) =>
          tenant.run(id, () => caller.functions.call(Sum, ownTenant())),
        );
        expect(await Promise.all(sums)).toEqual([1, 2, 3]);
      }),
  );

  it("end with an error, not as if they were complete, when their handler closes before the last", () =>
    inCluster(async (cluster) => {
      const { caller, server } = await start(cluster);
      const served = server.functions.serve(Texts, async function* () {
        for (;;) yield "x".repeat(64 * 1024);
      });
      const texts = await caller.functions.call(Texts);
      await served.close();
      await expect(collect(texts)).rejects.toMatchObject({
        code: "UNKNOWN_OUTCOME",
        data: { reason: "closed" },
      });
    }));

  it("close their source when one does not fit the schema", () =>
    inCluster(async (cluster) => {
      const { caller, server } = await start(cluster);
      let isClosed = false;
      server.functions.serve(Count, async function* () {
        try {
          yield "one" as unknown as number; // what the schema refuses
        } finally {
          isClosed = true;
        }
      });
      const items = collect(await caller.functions.call(Count, 1));
      await expect(items).rejects.toMatchObject({ code: "HANDLER_FAILED" });
      expect(isClosed).toBe(true);
    }));

  it("of a refused call are not touched: the next handler gets all of them", () =>
    inCluster(async (cluster) => {
      const { caller, server } = await start(cluster);
      const other = await cluster.node();
      const sum = async (items: AsyncIterable<number>) => (await collect(items)).length;
      server.functions.serve(Sum, sum, { allow: () => false });
      other.functions.serve(Sum, sum);
      await caller.functions.when.available(Sum, { atLeast: 2 });
      const counts = Array.from({ length: 20 }, () => caller.functions.call(Sum, numbers(10)));
      expect(new Set(await Promise.all(counts))).toEqual(new Set([10]));
      async function* broken(): AsyncGenerator<number> {
        yield 1;
        throw new Error("the file ended");
      }
      await expect(caller.functions.call(Sum, broken())).rejects.toThrow("the file ended");
    }));
});

describe("a streaming call that its caller abandons", () => {
  /** Serves a generator that yields one item and then waits, ignoring its signal, until `wake` is called. */
  async function serveWaiting(cluster: Cluster, maxConcurrent: number) {
    const logged: string[] = [];
    const log = createLogger((level, _, message) => {
      if (message.includes("`signal`")) logged.push(level);
    });
    const node = await cluster.node({ log });
    const woken = Promise.withResolvers<void>();
    async function* search(): AsyncGenerator<string> {
      yield "first";
      await woken.promise;
      yield "second";
    }
    const served = node.functions.serve(Texts, search, {
      maxConcurrent,
      maxConcurrentPerPeer: maxConcurrent,
    });
    const readFirst = async (): Promise<void> => {
      for await (const _ of await node.functions.call(Texts)) break;
    };
    return { served, logged, readFirst, wake: woken.resolve };
  }

  it("frees its slot although its generator waits, which is reported after a while", () =>
    inCluster(async (cluster) => {
      const { served, logged, readFirst, wake } = await serveWaiting(cluster, 1);
      for (let call = 0; call < 6; call++) await readFirst();
      await cluster.sleep(1_000);
      expect([served.running, served.abandoned, logged]).toEqual([0, 6, []]);
      await cluster.sleep(10_000);
      expect(logged).toEqual(Array(6).fill("warn"));
      wake();
      await cluster.until(() => served.abandoned === 0);
    }));

  it("counts against a limit for as long as its generator waits", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const { served, logged, readFirst, wake } = await serveWaiting(cluster, abandonedMax / 2);
      await Promise.all(Array.from({ length: abandonedMax / 2 }, readFirst));
      await expect(readFirst()).rejects.toThrow("no-capacity");
      expect(logged).toEqual(["error"]);
      wake();
      await cluster.until(() => served.abandoned === 0);
      await readFirst();
    }),
  );

  it("closes the items that its handler returns too late", () =>
    inCluster(async (cluster) => {
      const { caller, server } = await start(cluster);
      const items = numbers(3);
      const served = server.functions.serve(Count, () => cluster.sleep(2_000).then(() => items));
      await caller.functions.when.available(Count);
      await expect(caller.functions.call(Count, 3, { timeoutMs: 1_000 })).rejects.toThrow(
        "no answer",
      );
      await cluster.until(() => served.running === 0);
      expect(await items.next()).toEqual({ done: true, value: undefined });
    }));
});
