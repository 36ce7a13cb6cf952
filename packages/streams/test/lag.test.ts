import { rawCodec } from "@mosaik/primitives";
import { describe, expect, it } from "vitest";
import { warnings } from "../../discovery/test/cluster.ts";
import { type Consumer, defineStream, type LagOptions } from "../src/index.ts";
import { Account, itemBytes, numbered, numberOf } from "./account.ts";
import { type Cluster, inCluster, type Node } from "./cluster.ts";
import { warningsAndErrors } from "./logs.ts";

const Bytes = defineStream<Uint8Array>("bytes", { codec: rawCodec });
/** Reads all the time; what it got can be looked at. */
function readAll(consumer: Consumer<Uint8Array>): number[] {
  const got: number[] = [];
  void (async () => {
    for await (const item of consumer) got.push(numberOf(item));
  })();
  return got;
}

/** A producer with a consumer that reads and one that does not. */
async function pair(cluster: Cluster, lag: LagOptions, windowBytes = 10_000) {
  const [n0, n1, n2] = await Promise.all([cluster.node(), cluster.node(), cluster.node()]);
  const producer = n0.streams.produce(Bytes, { lag });
  const reading = n1.streams.consume(Bytes);
  const stuck = n2.streams.consume(Bytes, { tuning: { windowBytes } });
  await cluster.within(3_000, producer.when.subscribed({ atLeast: 2 }));
  return { producer, reading, stuck, n1, n2 };
}

/** Sends items a hundred a millisecond; returns how many were taken. */
async function flood(
  cluster: Cluster,
  producer: ReturnType<Node["streams"]["produce"]>,
  count: number,
): Promise<number> {
  let sent = 0;
  for (let number = 0; number < count; number++) {
    if (producer.trySend(numbered(number)) === "sent") sent++;
    if (number % 100 === 99) await cluster.sleep(1);
  }
  return sent;
}

describe("a consumer that does not read", () => {
  it("holds no more than its window, however much is sent", () =>
    inCluster(async (cluster) => {
      const { producer, stuck } = await pair(cluster, { policy: "drop-oldest", maxItems: 10 });
      await flood(cluster, producer, 5_000);
      await cluster.sleep(1_000);
      const windowItems = Math.floor(10_000 / (itemBytes + 32));
      expect(stuck.totals.items).toBe(windowItems);
      expect(producer.consumers.find(({ items }) => items === windowItems)).toBeDefined();
    }));

  it("is disconnected as too slow, by default, while the others get everything", () =>
    inCluster(async (cluster) => {
      const { producer, reading, stuck, n1, n2 } = await pair(cluster, { maxItems: 1_000 });
      const got = readAll(reading);
      const lost = cluster.within(3_000, stuck.when.unsubscribed());
      expect(await flood(cluster, producer, 5_000)).toBe(5_000);
      await lost;
      expect(stuck.refusals.size + stuck.producers.length).toBe(1);
      await cluster.until(() => got.length === 5_000);
      expect(got).toEqual(Array.from({ length: 5_000 }, (_, number) => number));
      expect(producer.consumers.some(({ peer }) => peer === n1.peer)).toBe(true);
      expect(n2.peer).not.toBe(n1.peer);
    }));

  it(
    "does not fill its memory by coming back: it waits until it has been read",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const { producer, stuck, n1 } = await pair(cluster, { maxItems: 100 });
        for (let minute = 0; minute < 5; minute++) {
          await flood(cluster, producer, 1_000);
          await cluster.sleep(60_000);
        }
        expect(stuck.totals.items).toBe(Math.floor(10_000 / (itemBytes + 32)));
        expect([...stuck.refusals.values()]).toEqual(["too-slow"]);
        expect(producer.consumers.map(({ peer }) => peer)).toEqual([n1.peer]);
      }),
  );

  it("makes the producer wait if it is the only one, which says so once, and loses nothing", () =>
    inCluster(async (cluster) => {
      const { log, lines } = warnings();
      const [n0, n1] = await Promise.all([cluster.nodeWith({ log }), cluster.node()]);
      const producer = n0.streams.produce(Bytes, { lag: { maxItems: 50 } });
      const consumer = n1.streams.consume(Bytes, { tuning: { windowBytes: 10_000 } });
      await cluster.within(3_000, consumer.when.subscribed());
      const room = Math.floor(10_000 / (itemBytes + 32)) + 25;
      expect(await flood(cluster, producer, 1_000)).toBe(room);
      await cluster.sleep(60_000);
      expect(producer.trySend(numbered(0))).toBe("full");
      expect(lines).toEqual([
        { message: expect.stringContaining("the producer waits"), facts: { consumer: n1.peer } },
      ]);
      const got = readAll(consumer);
      await cluster.until(() => got.length === room);
      expect(consumer.totals.gaps).toBe(0);
    }));

  it("delays a consumer that comes later no more than one that was there", () =>
    inCluster(async (cluster) => {
      const [n0, n1, n2] = await Promise.all([cluster.node(), cluster.node(), cluster.node()]);
      const producer = n0.streams.produce(Bytes, { lag: { maxItems: 50 } });
      const stuck = n1.streams.consume(Bytes, { tuning: { windowBytes: 10_000 } });
      await cluster.within(3_000, stuck.when.subscribed());
      await flood(cluster, producer, 1_000);
      const got = readAll(n2.streams.consume(Bytes));
      await cluster.within(3_000, producer.when.subscribed({ atLeast: 2 }));
      for (let number = 0; number < 1_000; number++) await producer.send(numbered(number));
      await cluster.until(() => got.length === 1_000, 100);
      expect([...stuck.refusals.values()]).toEqual(["too-slow"]);
    }));

  it.each([
    ["at once", 100],
    ["one by one", 1],
  ])("delays a producer that is online without it for a second; items sent %s", (_, together) =>
    inCluster(async (cluster) => {
      const [n0, n1] = await Promise.all([cluster.node(), cluster.node()]);
      const options = { lag: { maxItems: 200 }, onlineWhen: { atLeast: 0 } };
      const producer = n0.streams.produce(Bytes, options);
      const consumer = n1.streams.consume(Bytes, { tuning: { windowBytes: 10_000 } });
      await cluster.within(3_000, consumer.when.subscribed());
      for (let sent = 1; producer.trySend(numbered(0)) === "sent"; sent++) {
        if (sent % together === 0) await cluster.sleep(1);
      }
      await cluster.sleep(900);
      expect(producer.trySend(numbered(0))).toBe("full");
      await cluster.sleep(200);
      expect(await flood(cluster, producer, 100)).toBe(100);
      expect(producer.consumers).toHaveLength(1); // only a full queue ends a subscription
      expect(await flood(cluster, producer, 100)).toBe(100);
      expect(producer.consumers).toEqual([]);
    }),
  );

  it("delays a consumer group for a second", () =>
    inCluster(async (cluster) => {
      const [n0, n1, n2] = await Promise.all([cluster.node(), cluster.node(), cluster.node()]);
      const producer = n0.streams.produce(Bytes, { lag: { maxItems: 50 } });
      n1.streams.consume(Bytes, { tuning: { windowBytes: 10_000 } });
      const got: Uint8Array[] = [];
      n2.streams.work(Bytes, "workers", (item) => got.push(item));
      await cluster.within(3_000, producer.when.subscribed({ atLeast: 2 }));
      for (let number = 0; number < 200; number++) void producer.send(numbered(number));
      await cluster.until(() => got.length === 200, 1_500);
    }));

  it("loses nothing to a producer that waits for a group anyway", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const [n0, n1, n2] = await Promise.all([cluster.node(), cluster.node(), cluster.node()]);
      const producer = n0.streams.produce(Bytes, { lag: { maxItems: 100 } });
      const consumer = n1.streams.consume(Bytes, { tuning: { windowBytes: 10_000 } });
      n2.streams.work(Bytes, "workers", () => new Promise(() => {}));
      await cluster.within(3_000, producer.when.subscribed({ atLeast: 2 }));
      let sent = await flood(cluster, producer, 1_000);
      await cluster.sleep(2_000);
      sent += await flood(cluster, producer, 1_000);
      await cluster.sleep(60_000);
      const got = readAll(consumer);
      await cluster.until(() => got.length === sent);
    }),
  );

  it("does not cut the bursts for a consumer that reads", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const { producer, reading, stuck } = await pair(cluster, {}, 4 * 1024 * 1024);
      const got = readAll(reading);
      const item = numbered(0, 1_024);
      for (let burst = 0; burst < 5; burst++) {
        const outcomes = Array.from({ length: 3_000 }, () => producer.trySend(item));
        expect(new Set(outcomes)).toEqual(new Set(["sent"]));
        await cluster.sleep(1_100);
      }
      expect([got.length, [...stuck.refusals.values()]]).toEqual([15_000, ["too-slow"]]);
    }),
  );

  it("is disconnected also while a limit of the producer delays the items for the others", () =>
    inCluster(async (cluster) => {
      const [n0, n1, n2] = await Promise.all([cluster.node(), cluster.node(), cluster.node()]);
      const options = { egress: { bytesPerSecond: 10_000_000 }, lag: { maxBytes: 100_000 } };
      const producer = n0.streams.produce(Bytes, options);
      readAll(n1.streams.consume(Bytes));
      const stuck = n2.streams.consume(Bytes, { tuning: { windowBytes: 200_000 } });
      await cluster.within(3_000, producer.when.subscribed({ atLeast: 2 }));
      for (let number = 0; number < 20; number++) await producer.send(numbered(number, 100_000));
      expect([...stuck.refusals.values()]).toEqual(["too-slow"]);
    }));

  it(
    "is disconnected also if each item fills the queue of the one that reads",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const [n0, n1, n2] = await Promise.all([cluster.node(), cluster.node(), cluster.node()]);
        const producer = n0.streams.produce(Bytes, { lag: { maxBytes: 100_000 } });
        const reading = n1.streams.consume(Bytes, { tuning: { windowBytes: 200_000 } });
        const stuck = n2.streams.consume(Bytes, { tuning: { windowBytes: 200_000 } });
        await cluster.within(3_000, producer.when.subscribed({ atLeast: 2 }));
        for (let round = 0; round < 20; round++) {
          while (producer.trySend(numbered(0, 100_000)) === "sent") await cluster.sleep(20);
          await cluster.sleep(2_000);
          reading.tryReceive();
          if (round < 3) stuck.tryReceive();
          await cluster.sleep(30);
        }
        expect([reading.refusals.size, ...stuck.refusals.values()]).toEqual([0, "too-slow"]);
      }),
  );

  it("never delays a producer with drop-oldest, whatever it chose", () =>
    inCluster(async (cluster) => {
      const [n0, n1] = await Promise.all([cluster.node(), cluster.node()]);
      const lag = { policy: "drop-oldest", maxItems: 500 } as const;
      const producer = n0.streams.produce(Bytes, { lag });
      const consumer = n1.streams.consume(Bytes, {
        tuning: { windowBytes: 10_000 },
        lag: "disconnect",
      });
      await cluster.within(3_000, consumer.when.subscribed());
      const room = Math.floor(10_000 / (itemBytes + 32)) + 500;
      expect(await flood(cluster, producer, 1_000)).toBeGreaterThan(room);
      expect(producer.trySend(numbered(0))).toBe("offline");
    }));

  it("sets the pace if it is the only one, and loses nothing", () =>
    inCluster(async (cluster) => {
      const [n0, n1] = await Promise.all([cluster.node(), cluster.node()]);
      const producer = n0.streams.produce(Bytes, { lag: { maxItems: 50 } });
      const consumer = n1.streams.consume(Bytes, { tuning: { windowBytes: 10_000 } });
      const sending = (async () => {
        for (let number = 0; number < 500; number++) await producer.send(numbered(number));
      })();
      for (let number = 0; number < 500; number++) {
        expect(numberOf((await consumer.receive({ timeoutMs: 60_000 })) ?? new Uint8Array(4))).toBe(
          number,
        );
        await cluster.sleep(20);
      }
      await sending;
      expect(consumer.totals).toMatchObject({ items: 500, gaps: 0 });
      expect(cluster.world.elapsedMs).toBeGreaterThan(10_000);
    }));

  it("subscribes again after it was too slow, and receives the exact number of missed items", () =>
    inCluster(async (cluster) => {
      const { producer, stuck } = await pair(cluster, { maxItems: 100 });
      await flood(cluster, producer, 2_000);
      expect(stuck.producers).toEqual([]);
      const account = new Account(stuck);
      await cluster.within(30_000, stuck.when.subscribed());
      await producer.send(numbered(2_000));
      await cluster.until(() => account.book.next === 2_001, 30_000);
      const { items, missed } = account.book;
      expect([account.faults, items + missed]).toEqual([[], 2_001]);
      expect(stuck.totals).toMatchObject({ items, gaps: missed });
    }));

  it.each([
    ["shorter", 2_000],
    ["longer", 12_000],
  ])(
    "gets an exact gap after a pause of its process that is %s than a connection's timeout",
    (_, pauseMs) =>
      inCluster(async (cluster) => {
        const { producer, reading, stuck, n2 } = await pair(cluster, { maxItems: 100 });
        const [got, account] = [readAll(reading), new Account(stuck)];
        await producer.send(numbered(0));
        await cluster.until(() => account.book.next === 1);
        cluster.pause(n2);
        for (let number = 1; number < 400; number++) await producer.send(numbered(number));
        await cluster.until(() => got.length === 400, 100);
        await cluster.sleep(pauseMs);
        expect(producer.consumers).toHaveLength(1);

        cluster.resume(n2);
        await cluster.until(() => producer.consumers.length === 2, 30_000);
        await producer.send(numbered(400));
        await cluster.until(() => account.book.next === 401);
        const { items, missed } = account.book;
        expect([account.faults, items + missed]).toEqual([[], 401]);
        expect(missed).toBeGreaterThan(0);
      }),
  );

  it("says once that it was too slow, and counts the items that it has lost", () =>
    inCluster(async (cluster) => {
      const { log, lines } = warnings();
      const [n0, n1, n2] = await Promise.all([
        cluster.node(),
        cluster.node(),
        cluster.nodeWith({ log }),
      ]);
      const producer = n0.streams.produce(Bytes, { lag: { maxItems: 100 } });
      readAll(n1.streams.consume(Bytes));
      const slow = n2.streams.consume(Bytes, { tuning: { windowBytes: 10_000 } });
      for (let round = 0; round < 2; round++) {
        await cluster.within(30_000, producer.when.subscribed({ atLeast: 2 }));
        await flood(cluster, producer, 2_000);
        expect([...slow.refusals.values()]).toEqual(["too-slow"]);
        while (slow.tryReceive() !== undefined);
      }
      expect(lines).toEqual([
        { message: expect.stringContaining("items are lost"), facts: { producer: n0.peer } },
        {
          message: expect.stringContaining("has missed items"),
          facts: { items: slow.totals.gaps },
        },
      ]);
    }));

  it("loses its oldest items with drop-oldest, and receives their number in their place", () =>
    inCluster(async (cluster) => {
      const lag = { policy: "drop-oldest", maxItems: 50 } as const;
      const { producer, reading, stuck, n2 } = await pair(cluster, lag);
      const got = readAll(reading);
      expect(await flood(cluster, producer, 3_000)).toBe(3_000);
      const account = new Account(stuck);
      await cluster.until(() => account.book.next === 3_000);
      expect([account.faults, got.length]).toEqual([[], 3_000]);
      const windowItems = Math.floor(10_000 / (itemBytes + 32));
      expect(account.book.events).toEqual([
        `items 0 to ${windowItems - 1}`,
        `gap ${3_000 - windowItems - 50}`,
        `items ${3_000 - 50} to 2999`,
      ]);
      const { items, missed: dropped } = account.book;
      const [there] = producer.consumers.filter(({ peer }) => peer === n2.peer);
      const [here] = stuck.producers;
      expect(here).toMatchObject({ dropped, items });
      expect(there).toMatchObject({ dropped, items });
      expect(there?.bytes).toBe(here?.bytes);
    }));

  it("makes all consumers wait with the wait policy, and no item is lost", () =>
    inCluster(async (cluster) => {
      const lag = { policy: "wait", maxItems: 50 } as const;
      const { producer, reading, stuck } = await pair(cluster, lag);
      const got = readAll(reading);
      const windowItems = Math.floor(10_000 / (itemBytes + 32));
      const room = windowItems + 50;
      expect(await flood(cluster, producer, 1_000)).toBe(room);
      expect(producer.trySend(numbered(0))).toBe("full");
      let sent = false;
      const waiting = producer.send(numbered(room)).then(() => {
        sent = true;
      });
      await cluster.sleep(5_000);
      expect(sent).toBe(false);
      const rest = readAll(stuck);
      await cluster.within(3_000, waiting);
      for (let number = room + 1; number < 1_000; number++) await producer.send(numbered(number));
      await cluster.until(() => rest.length === 1_000 && got.length === 1_000);
      expect(rest).toEqual(Array.from({ length: 1_000 }, (_, number) => number));
      expect(got).toEqual(rest);
    }));

  it("delays no other consumer once it is gone", () =>
    inCluster(async (cluster) => {
      const { producer, stuck } = await pair(cluster, { policy: "wait", maxItems: 10 });
      await flood(cluster, producer, 1_000);
      const waiting = producer.send(numbered(0));
      await stuck.close();
      await cluster.within(3_000, waiting);
    }));
});

describe("a producer that closes before a consumer has read", () => {
  it.each([
    ["disconnect", { maxItems: 1_000 }, undefined, 1],
    ["wait", { policy: "wait" }, undefined, 1],
    ["drop-oldest", { policy: "drop-oldest", maxItems: 50 }, undefined, 0],
    ["latest", {}, "latest", 0],
  ] as const)("leaves it a gap of all that it has not sent: %s", (_, lag, choice, errors) =>
    inCluster(async (cluster) => {
      const { log, lines } = warningsAndErrors();
      const [n0, n1] = await Promise.all([cluster.nodeWith({ log }), cluster.node()]);
      const producer = n0.streams.produce(Bytes, { lag });
      const options = { tuning: { windowBytes: 10_000 }, ...(choice && { lag: choice }) };
      const consumer = n1.streams.consume(Bytes, options);
      await cluster.within(3_000, consumer.when.subscribed());
      expect(await flood(cluster, producer, 200)).toBe(200);
      await cluster.sleep(100);
      for (let count = 0; count < 30; count++) {
        consumer.tryReceive(); // so it is told of some dropped items
        await cluster.sleep(10);
      }
      expect(await flood(cluster, producer, 200)).toBe(200);
      await cluster.within(2_100, producer.close());
      await cluster.within(100, consumer.when.unsubscribed());
      const { items, gaps } = consumer.totals;
      expect([items + gaps, items < 200]).toEqual([400, true]);
      const error = { level: "error", facts: { consumer: n1.peer, items: gaps } };
      expect(lines).toMatchObject(Array(errors).fill(error));
    }),
  );

  it("warns also for items that are still on a slow link when it stops", () =>
    inCluster(
      async (cluster) => {
        const { log, lines } = warnings();
        const [n0, n1] = await Promise.all([cluster.nodeWith({ log }), cluster.node()]);
        const producer = n0.streams.produce(Bytes);
        const consumer = n1.streams.consume(Bytes);
        await cluster.within(5_000, consumer.when.subscribed());
        await flood(cluster, producer, 1_000);
        cluster.memory.stall(n0.peer, n1.peer);
        await cluster.within(2_100, producer.close());
        expect(consumer.totals.items).toBeLessThan(1_000);
        expect(lines).toMatchObject([{ facts: { consumers: [n1.peer] } }]);
      },
      { bytesPerSecond: 20_000 },
    ));

  it("loses nothing if it was flushed first", () =>
    inCluster(async (cluster) => {
      const [n0, n1] = await Promise.all([cluster.node(), cluster.node()]);
      const producer = n0.streams.produce(Bytes);
      const consumer = n1.streams.consume(Bytes, { tuning: { windowBytes: 10_000 } });
      await cluster.within(3_000, consumer.when.subscribed());
      await flood(cluster, producer, 400);
      const closed = producer.flush().then(() => producer.close());
      await cluster.sleep(60_000);
      const got = readAll(consumer);
      await cluster.within(3_000, closed);
      await cluster.until(() => got.length === 400);
    }));
});

describe("with default options and a producer that is faster than all consumers", () => {
  const total = 40_000;

  interface Reader {
    /** Items of 1 KiB that it reads in a second. Default: all that arrive. */
    readonly perSecond?: number;
    readonly afterMs?: number;
    readonly lag?: "drop-oldest";
  }

  /** Sends all items. Returns the items that each reader missed, and the time that sending took. */
  async function run(cluster: Cluster, readers: readonly Reader[]) {
    const producer = (await cluster.node()).streams.produce(Bytes);
    const consumers = readers.map(async ({ perSecond, afterMs = 0, lag }) => {
      const node = await cluster.node();
      await cluster.sleep(afterMs);
      const consumer = node.streams.consume(Bytes, lag && { lag });
      void (async () => {
        let count = 0;
        for await (const _ of consumer) {
          if (perSecond !== undefined && ++count % 20 === 0)
            await cluster.sleep(20_000 / perSecond);
        }
      })();
      return consumer;
    });
    const atLeast = readers.filter(({ afterMs }) => afterMs === undefined).length;
    await cluster.within(3_000, producer.when.subscribed({ atLeast }));
    const startMs = cluster.world.elapsedMs;
    for (let number = 0; number < total; number++) await producer.send(numbered(number, 1_024));
    const sendingMs = cluster.world.elapsedMs - startMs;
    await cluster.sleep(120_000); // those that were disconnected come back, and learn what they missed
    return { missed: (await Promise.all(consumers)).map(({ totals }) => totals.gaps), sendingMs };
  }

  it.each<[string, Reader[]]>([
    ["one that reads slowly", [{ perSecond: 200 }]],
    ["four that read all that arrives", [{}, {}, {}, {}]],
    ["three that read at the same rate", Array(3).fill({ perSecond: 500 })],
    [
      "one of the same rate that comes later",
      [{ perSecond: 500 }, { perSecond: 500, afterMs: 30_000 }],
    ],
  ])("no item is lost for %s", { tags: "slow" }, (_, readers) =>
    inCluster(async (cluster) => {
      expect((await run(cluster, readers)).missed).toEqual(readers.map(() => 0));
    }),
  );

  it.each([undefined, "drop-oldest"] as const)(
    "slower ones (lag: %s) cost the fastest neither items nor time",
    { tags: "slow" },
    (lag) =>
      inCluster(async (cluster) => {
        const slower = [200, 300, 400].map((perSecond) => ({ perSecond, ...(lag && { lag }) }));
        const { missed, sendingMs } = await run(cluster, [{ perSecond: 1_000 }, ...slower]);
        expect(missed.map((items) => items > 0)).toEqual([false, true, true, true]);
        expect(sendingMs).toBeLessThan(total); // it reads an item in a millisecond
      }),
  );
});

it("many consumers that do not read share the memory that a node has for queues", () =>
  inCluster(async (cluster) => {
    const maxQueuedBytes = 1024 * 1024;
    const node = await cluster.nodeWith({ options: { tuning: { maxQueuedBytes } } });
    const other = await cluster.node();
    const item = new Uint8Array(10_000);
    const producers = Array.from({ length: 8 }, (_, index) => {
      const definition = defineStream<Uint8Array>(`stuck-${index}`, { codec: rawCodec });
      other.streams.consume(definition, { tuning: { windowBytes: 10_000 } });
      return node.streams.produce(definition, { lag: { policy: "wait" } });
    });
    for (const producer of producers) await cluster.within(3_000, producer.when.subscribed());
    let queuedBytes = 0;
    for (let turn = 0; turn < 100; turn++) {
      for (const producer of producers) {
        if (producer.trySend(item) === "sent") queuedBytes += item.byteLength;
      }
      await cluster.sleep(10);
    }
    expect(queuedBytes).toBeGreaterThan(0.7 * maxQueuedBytes);
    expect(queuedBytes).toBeLessThan(1.2 * maxQueuedBytes);
  }));

describe("a producer that never yields", () => {
  it("is full before it makes its consumers look slow", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const [n0, n1] = await Promise.all([cluster.node(), cluster.node()]);
      const producer = n0.streams.produce(Bytes);
      const consumer = n1.streams.consume(Bytes);
      const got = readAll(consumer);
      await cluster.within(3_000, producer.when.online());
      let sent = 0;
      while (producer.trySend(numbered(sent)) === "sent") sent++;
      expect(sent).toBe(32_768);
      const total = 100_000;
      for (; sent < total; sent++) await producer.send(numbered(sent));
      await cluster.until(() => got.length === total, 10_000);
      expect(consumer.totals.gaps).toBe(0);
    }),
  );
});

describe("a consumer whose node closes", () => {
  it.each([
    { policy: "wait", sent: 500, read: 3, warned: [425, 72] },
    { policy: "wait", sent: 10, read: 3, warned: [7] },
    { policy: "wait", sent: 10, read: 10, inFlight: 2, warned: [2] },
    { policy: "wait", sent: 10, read: 10, warned: [] },
    { policy: "drop-oldest", sent: 500, read: 3, warned: [] },
  ] as const)(
    "causes warnings of $warned items under $policy, having read $read of $sent",
    (story) =>
      inCluster(async (cluster) => {
        const { policy, sent, read, inFlight = 0, warned } = story;
        const [atProducer, atConsumer] = [warnings(), warnings()];
        const n0 = await cluster.nodeWith({ log: atProducer.log });
        const n1 = await cluster.nodeWith({ log: atConsumer.log });
        const producer = n0.streams.produce(Bytes, { lag: { policy } });
        const windowBytes = 75 * (itemBytes + 32);
        const consumer = n1.streams.consume(Bytes, { tuning: { windowBytes } });
        await cluster.within(3_000, producer.when.online());
        await flood(cluster, producer, sent);
        for (let count = 0; count < read; count++) await consumer.receive({ timeoutMs: 60_000 });
        await cluster.sleep(1_000);
        await flood(cluster, producer, inFlight);
        await n1.close();
        await cluster.sleep(1_000);
        const message = expect.stringContaining("data loss");
        expect([...atProducer.lines, ...atConsumer.lines]).toMatchObject(
          warned.map((items) => ({ message, facts: { items } })),
        );
      }),
  );
});
