import { rawCodec } from "@mosaik/primitives";
import "@mosaik/primitives/system";
import { describe, expect, it } from "vitest";
import { defineStream, type ProduceOptions, type Producer } from "../src/index.ts";
import { type Cluster, inCluster } from "./cluster.ts";
import { warningsAndErrors } from "./logs.ts";

const Raw = defineStream<number>("raw");
/** All of its items have one key. */
const Entries = defineStream<number>("entries", { partitionBy: () => "account" });

const numbers = (count: number) => Array.from({ length: count }, (_, index) => index);
const forever = () => new Promise<never>(() => {});
const fail = () => Promise.reject(new Error("the database is down"));

async function rig(cluster: Cluster, options: ProduceOptions<number> = {}) {
  await cluster.node(); // a seed that outlives the others
  const { log, lines } = warningsAndErrors();
  const hub = await cluster.nodeWith({ log });
  const producer = hub.streams.produce(Entries, { requiredGroups: ["ledger"], ...options });
  const startWorker = async (handle: (item: number) => unknown = () => {}, group = "ledger") => {
    const [node, items] = [await cluster.node(), [] as number[]];
    const worker = node.streams.work(Entries, group, (item) => {
      items.push(item);
      return handle(item);
    });
    await worker.when.subscribed();
    return { node, worker, items };
  };
  const losses = () =>
    lines.filter(({ message }) => message.startsWith("data loss")).map(({ facts }) => facts);
  const timeOf = async (work: Promise<unknown>) => {
    const startMs = hub.clock.monotonic();
    await work;
    return Math.round(hub.clock.monotonic() - startMs);
  };
  return { hub, producer, startWorker, losses, timeOf };
}

/** Sends an item until it is handled, and records how the call ends. */
function sendHandled(producer: Producer<number>, item: number, stop = new AbortController()) {
  const call = { outcome: "pending" as unknown, abort: () => stop.abort("aborted") };
  producer.send(item, { until: "handled", signal: stop.signal }).then(
    () => Object.assign(call, { outcome: "handled" }),
    (outcome: unknown) => Object.assign(call, { outcome }),
  );
  return call;
}

async function sendAll(producer: Producer<number>, count: number): Promise<void> {
  for (const number of numbers(count)) await producer.send(number, { until: "queued" });
}

describe("a required group", () => {
  it("makes every send name `until`, except those of `trySend()` and `writable()`", () =>
    inCluster(async (cluster) => {
      const { streams } = await cluster.node();
      const producer = streams.produce(Entries, { requiredGroups: ["ledger"] });
      await cluster.until(() => producer.online);
      const { signal } = new AbortController();
      for (const options of [undefined, {}, { signal }]) {
        for (const send of [
          () => producer.send(0, options),
          () => producer.sendMany([0], options),
          () => producer.sendMany([], options),
        ]) {
          await expect(send()).rejects.toThrow(TypeError);
          await expect(send()).rejects.toThrow(/until: "handled".*until: "queued"/);
        }
      }
      expect(producer.position.sequence).toBe(0);
      await producer.send(0, { until: "queued" });
      expect(producer.trySend(1)).toBe("sent");
      await producer.writable().getWriter().write(2);
      expect(producer.position.sequence).toBe(3);
    }));

  it.each(["disconnect", "drop-oldest", "wait"] as const)(
    "makes its producer wait while it is full and has no worker, under the policy %s",
    (policy) =>
      inCluster(async (cluster) => {
        const { hub, producer, startWorker } = await rig(cluster, {
          lag: { policy, maxItems: 10 },
        });
        hub.streams.work(Entries, "other", () => {});
        void sendAll(producer, 50);
        await cluster.sleep(5_000);
        expect(producer.position.sequence).toBe(10);
        const { worker, items } = await startWorker();
        await cluster.until(() => items.length === 50);
        expect(items).toEqual(numbers(50));
        expect(worker.totals.gaps).toBe(0);
      }),
  );

  it("does not make a waiting consumer miss the first items", () =>
    inCluster(async (cluster) => {
      const consumer = (await cluster.node()).streams.consume(Entries);
      const { producer } = await rig(cluster);
      await sendAll(producer, 3);
      expect(await consumer.receive({ timeoutMs: 60_000 })).toBe(0);
    }));

  it("leaves an explicit `onlineWhen` in force", () =>
    inCluster(async (cluster) => {
      const { producer, startWorker } = await rig(cluster, { onlineWhen: { atLeast: 1 } });
      await cluster.sleep(3_000);
      expect(producer.trySend(0)).toBe("offline");
      await startWorker();
      expect(producer.trySend(0)).toBe("sent");
    }));

  it("grants no right to work", () =>
    inCluster(async (cluster) => {
      const Closed = defineStream<number>("raw", { allow: { work: () => false } });
      const hub = await cluster.node();
      hub.streams.produce(Closed, { requiredGroups: ["ledger"] });
      const worker = (await cluster.node()).streams.work(Raw, "ledger", () => {});
      await cluster.until(() => worker.refusals.get(hub.peer) === "not-allowed");
    }));

  it("needs a name that a worker could have", () =>
    inCluster(async (cluster) => {
      const { streams } = await cluster.node();
      // @ts-expect-error A single name is not a list.
      expect(() => streams.produce(Raw, { requiredGroups: "ledger" })).toThrow(TypeError);
      for (const requiredGroups of [[""], ["x".repeat(129)], numbers(129).map(String)])
        expect(() => streams.produce(Raw, { requiredGroups })).toThrow(RangeError);
    }));
});

describe('a send until "handled"', () => {
  it("resolves when all required groups have handled its item, whatever other groups do", () =>
    inCluster(async (cluster) => {
      const { producer, startWorker } = await rig(cluster, { requiredGroups: ["ledger", "audit"] });
      await startWorker(forever, "other");
      const ledger = await startWorker();
      const call = sendHandled(producer, 0);
      await cluster.sleep(3_000);
      expect([ledger.items, call.outcome]).toEqual([[0], "pending"]);
      await startWorker(() => {}, "audit");
      await cluster.until(() => call.outcome === "handled");
    }));

  it("is refused without required groups or a signal, and so is a misspelt one", () =>
    inCluster(async (cluster) => {
      const { hub, producer } = await rig(cluster);
      const { signal } = new AbortController();
      const plain = hub.streams.produce(Raw);
      await expect(plain.send(0, { until: "handled", signal })).rejects.toThrow("requiredGroups");
      // @ts-expect-error The type demands the signal too.
      await expect(producer.send(0, { until: "handled" })).rejects.toThrow("needs a signal");
      // @ts-expect-error There is no such value.
      await expect(producer.send(0, { until: "done", signal })).rejects.toThrow(TypeError);
      expect(producer.position.sequence).toBe(0);
    }));

  it("withdraws its item from the pack, the queue or the wait for room when it aborts", () =>
    inCluster(async (cluster) => {
      const { producer, startWorker, losses } = await rig(cluster, { lag: { maxItems: 4 } });
      await producer.when.online();
      const calls = numbers(2).map((item) => sendHandled(producer, item));
      calls[1]?.abort();
      calls.push(...[2, 3, 4, 5, 6, 7].map((item) => sendHandled(producer, item)));
      await cluster.sleep(100);
      for (const item of [0, 3, 6]) calls[item]?.abort();
      const { worker, items } = await startWorker();
      await cluster.until(() => calls[7]?.outcome === "handled");
      await producer.close();
      expect(items).toEqual([2, 4, 5, 7]);
      expect([losses(), worker.totals.gaps]).toEqual([[], 0]);
    }));

  it.each([
    ["during its handler", 50],
    ["during its pause", 150],
  ])("frees the key of a failing item at once if it aborts %s", (_, afterMs) =>
    inCluster(async (cluster) => {
      const { producer, startWorker } = await rig(cluster);
      const { items } = await startWorker((item) => item === 0 && cluster.sleep(100).then(fail));
      const [bad, good] = [sendHandled(producer, 0), sendHandled(producer, 1)];
      await cluster.sleep(afterMs);
      bad.abort();
      await cluster.until(() => good.outcome === "handled", 200);
      await cluster.sleep(3_000);
      expect([items, bad.outcome]).toEqual([[0, 1], "aborted"]);
    }),
  );

  it("lets no later item of its key through if one signal withdraws both", () =>
    inCluster(async (cluster) => {
      const { producer, startWorker } = await rig(cluster);
      const { items } = await startWorker(fail);
      const stop = new AbortController();
      for (const item of [0, 1]) sendHandled(producer, item, stop);
      await cluster.sleep(500);
      stop.abort();
      await cluster.sleep(3_000);
      expect(items).toEqual([0]);
    }));

  it("is withdrawn if its handler throws, so that the retries do not pile up copies", () =>
    inCluster(async (cluster) => {
      const { hub, producer, startWorker } = await rig(cluster);
      hub.streams.work(Raw, "decoders", (item, { attempt, signal }) =>
        Promise.all([producer.send(item, { until: "handled", signal }), attempt < 4 && fail()]),
      );
      const source = hub.streams.produce(Raw);
      await source.send(7);
      await cluster.sleep(10_000);
      const { items } = await startWorker();
      await source.flush();
      expect(items).toEqual([7]);
    }));

  it("waits for room however large the waiting items are", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const { streams } = await cluster.node();
      const Blobs = defineStream<Uint8Array>("blobs", { codec: rawCodec });
      const producer = streams.produce(Blobs, { requiredGroups: ["ledger"] });
      const worker = streams.work(Blobs, "ledger", () => {});
      const [blob, { signal }] = [new Uint8Array(4_000_000), new AbortController()];
      await Promise.all(numbers(20).map(() => producer.send(blob, { until: "handled", signal })));
      expect(worker.totals.completed).toBe(20);
    }),
  );

  it(
    "does not make its stage look stuck while a slow next stage keeps moving",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const { hub, producer, startWorker } = await rig(cluster);
        await startWorker(() => cluster.sleep(2_000));
        hub.streams.work(
          Raw,
          "decoders",
          (item, { signal }) => producer.send(item, { until: "handled", signal }),
          { concurrency: 32 },
        );
        const { log, lines } = warningsAndErrors();
        const source = (await cluster.nodeWith({ log })).streams.produce(Raw);
        await sendAll(source, 60);
        await source.flush();
        expect(lines).toEqual([]);
      }),
  );

  it("keeps no flush waiting and is no loss once it has aborted, even if its handler hangs", () =>
    inCluster(async (cluster) => {
      const { producer, startWorker, losses } = await rig(cluster);
      const { items } = await startWorker(forever);
      const call = sendHandled(producer, 0);
      await cluster.until(() => items.length === 1);
      const flushed = producer.flush();
      call.abort();
      await cluster.within(100, flushed);
      await cluster.within(3_000, producer.close());
      expect(losses()).toEqual([]);
    }));
});

describe("a closing producer", () => {
  it.each(["producer", "hub"] as const)("accepts a new worker while the %s closes", (closed) =>
    inCluster(async (cluster) => {
      const made = await rig(cluster);
      await sendAll(made.producer, 20);
      const closing = made[closed].close();
      await cluster.sleep(10_000);
      const { items } = await made.startWorker((item) => item === 5 && cluster.sleep(4_000));
      await cluster.within(5_000, closing);
      expect([items, made.losses()]).toEqual([numbers(20), []]);
    }),
  );

  it("serves a required group before its successor on the same node does", () =>
    inCluster(async (cluster) => {
      const { hub, producer, startWorker } = await rig(cluster);
      await sendAll(producer, 2);
      void producer.close();
      await hub.streams
        .produce(Entries, { requiredGroups: ["ledger"] })
        .send(2, { until: "queued" });
      const { items, worker } = await startWorker();
      await cluster.until(() => items.length === 3);
      expect([items, worker.totals.gaps]).toEqual([[0, 1, 2], 0]);
    }));

  it("holds the keys of a required group's lost worker", () =>
    inCluster(async (cluster) => {
      const { producer, startWorker } = await rig(cluster);
      const first = await startWorker(forever);
      await sendAll(producer, 3);
      const second = await startWorker();
      const closing = producer.close();
      cluster.kill(first.node);
      await cluster.sleep(10_000);
      expect(second.items).toEqual([]);
      await closing;
      expect(second.items).toEqual([0, 1, 2]);
    }));

  it.each([false, true])("gives up after 25 seconds (with a failing worker: %s)", (hasWorker) =>
    inCluster(async (cluster) => {
      const { producer, startWorker, losses, timeOf } = await rig(cluster);
      if (hasWorker) await startWorker(fail);
      await sendAll(producer, 3);
      const call = sendHandled(producer, 3);
      const flushed = producer.flush().catch((error: unknown) => error);
      expect(await timeOf(producer.close())).toBe(25_000);
      expect(await flushed).toMatchObject({ code: "CLOSED" });
      await expect(producer.flush()).rejects.toMatchObject({ code: "CLOSED" });
      expect(losses()).toEqual([{ group: "ledger", items: 3 }]);
      expect(call.outcome).toMatchObject({ code: "CLOSED", data: { item: 3 } });
    }),
  );

  it("gives up 25 seconds after the last item that a slow worker has finished", () =>
    inCluster(async (cluster) => {
      const { producer, startWorker, losses, timeOf } = await rig(cluster);
      await startWorker((item) => (item < 3 ? cluster.sleep(20_000) : forever()));
      await sendAll(producer, 4);
      expect(await timeOf(producer.close())).toBeCloseTo(85_000, -3);
      expect(losses()).toEqual([{ group: "ledger", items: 1 }]);
    }));

  it("does not take a withdrawn item for progress", () =>
    inCluster(async (cluster) => {
      const { producer, timeOf } = await rig(cluster);
      await sendAll(producer, 1);
      void cluster.sleep(10_000).then(sendHandled(producer, 1).abort);
      expect(await timeOf(producer.close())).toBe(25_000);
    }));

  it("goes on beyond 25 seconds while items move, and still accepts workers", () =>
    inCluster(async (cluster) => {
      const { producer, startWorker, losses } = await rig(cluster);
      const first = await startWorker(() => cluster.sleep(500));
      await sendAll(producer, 80);
      const closing = producer.close();
      await cluster.sleep(30_000);
      const second = await cluster.within(
        2_000,
        startWorker(() => cluster.sleep(500)),
      );
      await first.worker.close();
      await closing;
      const items = [...first.items, ...second.items].sort((a, b) => a - b);
      expect([items, losses()]).toEqual([numbers(80), []]);
    }));

  it("does not take a group that has finished for one whose workers are away", () =>
    inCluster(async (cluster) => {
      const made = await rig(cluster, { requiredGroups: ["ledger", "audit"] });
      await made.startWorker();
      await made.startWorker(() => cluster.sleep(3_000), "audit");
      const call = sendHandled(made.producer, 0);
      await made.hub.close();
      expect(call.outcome).toBe("handled");
    }));

  it("tells a worker what was lost if items still move at the deadline of its node", () =>
    inCluster(async (cluster) => {
      const { hub, producer, losses } = await rig(cluster);
      const gaps: unknown[] = [];
      const worker = (await cluster.node()).streams.work(
        Entries,
        "ledger",
        () => cluster.sleep(500),
        {
          onGap: ({ count }) => void gaps.push(count),
        },
      );
      await worker.when.subscribed();
      await sendAll(producer, 80);
      await hub.close();
      await cluster.sleep(30_000);
      expect(gaps).toEqual([expect.any(Number)]);
      expect(losses()).toEqual([{ group: "ledger", items: gaps[0] }]);
    }));

  it.each([4_000, 60_000])("takes over the deadline of %i ms when its node closes", (timeoutMs) =>
    inCluster(async (cluster) => {
      const { hub, producer, losses, timeOf } = await rig(cluster);
      await sendAll(producer, 3);
      const closing = producer.close();
      await cluster.sleep(1_000);
      void hub.close({ timeoutMs });
      expect(await timeOf(closing)).toBeCloseTo(0.9025 * timeoutMs, -1);
      expect(losses()).toEqual([{ group: "ledger", items: 3 }]);
    }),
  );

  it("gives its handlers' items back at once if its node closes and the next stage is away", () =>
    inCluster(async (cluster) => {
      const { hub, producer, losses } = await rig(cluster, { lag: { maxItems: 2 } });
      const stage = hub.streams.work(
        Raw,
        "decoders",
        (item, { signal }) => producer.send(item, { until: "handled", signal }),
        { concurrency: 5 },
      );
      const source = await cluster.node();
      await sendAll(source.streams.produce(Raw, { requiredGroups: ["decoders"] }), 5);
      await cluster.until(() => stage.totals.items === 5);
      await cluster.within(500, hub.close());
      expect([stage.totals.failed, losses()]).toEqual([0, []]);
      const attempts: number[] = [];
      source.streams.work(Raw, "decoders", (_, { attempt }) => attempts.push(attempt));
      await cluster.until(() => attempts.length === 5, 500);
      expect(attempts).toEqual([1, 1, 1, 1, 1]);
    }));
});

describe('a producer with the policy "wait"', () => {
  it("needs a consumer even with `recent`, but not with `initialState`", () =>
    inCluster(async (cluster) => {
      const { streams } = await cluster.node();
      const options = { lag: { policy: "wait" }, recent: { items: 5 } } as const;
      const withRecent = streams.produce(Raw, options);
      const withState = streams.produce(Entries, { ...options, initialState: () => [] });
      await cluster.sleep(3_000);
      expect([withRecent.trySend(0), withState.trySend(0)]).toEqual(["offline", "sent"]);
    }));
});
