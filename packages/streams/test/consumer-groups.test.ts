import { rawCodec, superjsonCodec } from "@mosaik/primitives";
import "@mosaik/primitives/system";
import * as v from "valibot";
import { describe, expect, it } from "vitest";
import { warnings } from "../../discovery/test/cluster.ts";
import {
  defineStream,
  type ItemRun,
  type ProduceOptions,
  type StreamWorker,
} from "../src/index.ts";
import { Cluster, inCluster, type Node } from "./cluster.ts";
import { warningsAndErrors } from "./logs.ts";

const hasAsyncContext = !("document" in globalThis);

const Count = defineStream<number>("count");

interface Member {
  readonly node: Node;
  readonly consumer: StreamWorker;
  readonly items: number[];
}

/** Starts nodes whose consumers share a stream. Each item takes a while. */
async function membersOf(
  cluster: Cluster,
  count: number,
  itemMs: (index: number) => number = () => 0,
): Promise<Member[]> {
  const nodes = await Promise.all(Array.from({ length: count }, () => cluster.node()));
  return nodes.map((node, index) => {
    const items: number[] = [];
    const handle = (item: number) => {
      items.push(item);
      return itemMs(index) > 0 ? cluster.sleep(itemMs(index)) : undefined;
    };
    const consumer = node.streams.work(Count, "workers", handle);
    return { node, consumer, items };
  });
}

const numbers = (count: number) => Array.from({ length: count }, (_, index) => index);
const sorted = (members: readonly Member[]) =>
  members.flatMap(({ items }) => items).sort((a, b) => a - b);

describe("the members of a consumer group", () => {
  it("share the items of a stream, while other consumers get all", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const hub = await cluster.node();
      const producer = hub.streams.produce(Count);
      const members = await membersOf(cluster, 3, () => 10);
      const other = (await cluster.node()).streams.consume(Count);
      await cluster.within(5_000, producer.when.subscribed({ atLeast: 4 }));
      for (const number of numbers(300)) await producer.send(number);
      await cluster.until(() => sorted(members).length >= 300, 20_000);
      expect(sorted(members)).toEqual(numbers(300));
      for (const { items } of members) expect(items.length).toBeGreaterThan(80);
      expect(await other.receive({ timeoutMs: 60_000 })).toBe(0);
      await cluster.until(() => other.totals.items === 300);
    }),
  );

  it("get work as fast as they do it", () =>
    inCluster(async (cluster) => {
      const producer = (await cluster.node()).streams.produce(Count);
      const members = await membersOf(cluster, 2, (index) => (index === 0 ? 200 : 10));
      await cluster.within(5_000, producer.when.subscribed({ atLeast: 2 }));
      for (const number of numbers(200)) await producer.send(number);
      await cluster.until(() => sorted(members).length >= 200, 20_000);
      expect(members[0]?.items.length).toBeLessThan(20);
    }));

  it("take over what a member that dies had not acknowledged", () =>
    inCluster(async (cluster) => {
      const producer = (await cluster.node()).streams.produce(Count);
      const members = await membersOf(cluster, 2, (index) => (index === 0 ? 1e9 : 1));
      const [stuck, other] = members;
      await cluster.within(5_000, producer.when.subscribed({ atLeast: 2 }));
      for (const number of numbers(100)) await producer.send(number);
      await cluster.until(() => other !== undefined && other.items.length === 99, 20_000);
      const held = numbers(100).filter((number) => !other?.items.includes(number));
      expect(held).toEqual(stuck?.items);
      if (stuck) cluster.kill(stuck.node);
      await cluster.until(() => new Set(other?.items).size === 100, 20_000);
      expect(other?.items.toSorted((a, b) => a - b)).toEqual(numbers(100));
    }));

  it(
    "drop what waits for them once they are back after a lost connection: the others have it",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const hub = await cluster.node();
        const producer = hub.streams.produce(Count);
        const [slow, other] = await membersOf(cluster, 2, (index) => (index === 0 ? 120_000 : 1));
        if (slow === undefined || other === undefined) throw new Error("no members");
        await cluster.within(5_000, producer.when.subscribed({ atLeast: 2 }));
        for (const number of numbers(100)) await producer.send(number);
        await cluster.until(() => other.items.length === 99, 20_000);
        const cut = cluster.memory.partition([slow.node.peer]);
        await cluster.until(() => other.items.length === 100, 60_000);
        cut[Symbol.dispose]();
        await cluster.within(30_000, producer.when.subscribed({ atLeast: 2 }));
        await cluster.sleep(150_000);
        expect(slow.items).toHaveLength(1);
      }),
  );

  it("get each item once when one closes, and it processes no more than it began", () =>
    inCluster(async (cluster) => {
      const producer = (await cluster.node()).streams.produce(Count);
      const members = await membersOf(cluster, 2, () => 50);
      await cluster.within(5_000, producer.when.subscribed({ atLeast: 2 }));
      for (const number of numbers(50)) await producer.send(number);
      await cluster.until(() => sorted(members).length >= 10, 20_000);
      const began = members[0]?.items.length;
      await members[0]?.consumer.close();
      expect(members[0]?.items.length).toBe(began);
      await cluster.until(() => sorted(members).length >= 50, 20_000);
      expect(sorted(members)).toEqual(numbers(50));
    }));

  it("finish what a producer sent before it closed, and then it closes at once", () =>
    inCluster(async (cluster) => {
      const hub = await cluster.node();
      const producer = hub.streams.produce(Count);
      const members = await membersOf(cluster, 2, () => 20);
      await cluster.within(5_000, producer.when.subscribed({ atLeast: 2 }));
      for (const number of numbers(50)) await producer.send(number);
      await cluster.within(1_000, producer.close());
      expect(sorted(members)).toEqual(numbers(50));
    }));

  it("close at once when they have nothing to do", () =>
    inCluster(async (cluster) => {
      const producer = (await cluster.node()).streams.produce(Count);
      const [member] = await membersOf(cluster, 1);
      await cluster.within(5_000, producer.when.subscribed());
      await producer.send(0);
      await cluster.until(() => member?.items.length === 1);
      await cluster.within(20, member?.consumer.close() ?? Promise.reject());
      expect(member?.consumer.producers).toEqual([]);
    }));

  it("get together no more bytes per second than the producer may send", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const hub = await cluster.node();
      const nodes = await Promise.all([cluster.node(), cluster.node()]);
      const Bytes = defineStream<Uint8Array>("bytes", { codec: rawCodec });
      const producer = hub.streams.produce(Bytes, { egress: { bytesPerSecond: 100_000 } });
      const members = nodes.map(({ streams }) => streams.work(Bytes, "workers", () => {}));
      await cluster.within(5_000, producer.when.subscribed({ atLeast: 2 }));
      const sending = (async () => {
        for (let count = 0; count < 2_000; count++) await producer.send(new Uint8Array(996));
      })();
      await cluster.sleep(10_000);
      const items = members.map(({ totals }) => totals.items);
      const sum = items.reduce((all, one) => all + one, 0);
      expect(Math.abs(sum - 1_000)).toBeLessThan(50); // of 1,000 bytes with framing
      expect(Math.min(...items)).toBeGreaterThan(400);
      await sending;
    }),
  );

  it("get items in spite of a key that cannot be read", () =>
    inCluster(async (cluster) => {
      const [hub, node] = await Promise.all([cluster.node(), cluster.node()]);
      const Orders = defineStream<{ customer?: { id: number } }>("orders", {
        partitionBy: ({ customer }) => {
          if (customer === undefined) throw new Error("an order without a customer");
          return customer.id;
        },
      });
      const producer = hub.streams.produce(Orders);
      const handled: unknown[] = [];
      node.streams.work(Orders, "workers", (order) => handled.push(order));
      const orders = [{}, { customer: { id: 1 } }];
      for (const order of orders) await cluster.within(5_000, producer.send(order));
      await cluster.within(1_000, producer.flush());
      expect(handled).toEqual(orders);
    }));

  it("find what was left when all were away for a while", () =>
    inCluster(async (cluster) => {
      const producer = (await cluster.node()).streams.produce(Count, {
        onlineWhen: { atLeast: 0 },
      });
      const before = await membersOf(cluster, 1, () => 1e9);
      await cluster.within(5_000, producer.when.subscribed());
      await producer.send(0);
      await cluster.until(() => before[0]?.items.length === 1);
      if (before[0]) cluster.kill(before[0].node);
      await cluster.within(60_000, producer.when.unsubscribed());
      await producer.send(1);
      const after = await membersOf(cluster, 1);
      await cluster.until(() => after[0]?.items.length === 2, 20_000);
      expect(after[0]?.items).toEqual([0, 1]);
    }));
});

const group = "workers";
const forever = () => new Promise<void>(() => {});
/** Items with the same last digit have the same key. */
const ByDigit = defineStream<number>("by digit", { partitionBy: (number) => number % 10 });

describe("a handler that throws", () => {
  it("gets only that item again, each time after a second, and later items of its key wait", () =>
    inCluster(async (cluster) => {
      const producer = (await cluster.node()).streams.produce(ByDigit);
      const done: number[] = [];
      const attempts: { attempt: number; atMs: number }[] = [];
      const handle = async (item: number, { attempt }: { attempt: number }) => {
        if (item === 9) attempts.push({ attempt, atMs: cluster.world.elapsedMs });
        if (item === 9 && attempt < 6) throw new Error("not yet");
        done.push(item);
      };
      const workers = [await cluster.node(), await cluster.node()].map(({ streams }) =>
        streams.work(ByDigit, group, handle),
      );
      for (const number of numbers(200)) await producer.send(number);
      await cluster.within(8_000, producer.flush());
      expect(done.slice(180)).toEqual(numbers(200).filter((number) => number % 10 === 9));
      expect(new Set(done).size).toBe(200);
      expect(attempts.map(({ attempt }) => attempt)).toEqual([1, 2, 3, 4, 5, 6]);
      for (const [index, { atMs }] of attempts.slice(1).entries()) {
        const pauseMs = atMs - (attempts[index]?.atMs ?? 0);
        expect(pauseMs).toBeGreaterThanOrEqual(1_000);
        expect(pauseMs).toBeLessThan(1_050);
      }
      const sum = (name: "completed" | "failed") =>
        workers.reduce((all, { totals }) => all + totals[name], 0);
      expect([sum("completed"), sum("failed")]).toEqual([200, 5]);
    }));

  it("gets the item again as it was sent, although it has changed it", () =>
    inCluster(async (cluster) => {
      const Lines = defineStream<number[]>("lines");
      const node = await cluster.node();
      const firstLines: unknown[] = [];
      const handle = (lines: number[]) => {
        if (firstLines.push(lines.shift()) === 1) throw new Error("not yet");
      };
      node.streams.work(Lines, group, handle);
      await node.streams.produce(Lines).send([1, 2]);
      await cluster.until(() => firstLines.length === 2);
      expect(firstLines).toEqual([1, 1]);
    }));

  it.each([superjsonCodec, rawCodec])("gets bytes again as they were sent, with $id", (codec) =>
    inCluster(async (cluster) => {
      const Bytes = defineStream<Uint8Array>("bytes", { codec });
      const node = await cluster.node();
      const seen: number[][] = [];
      node.streams.work(Bytes, group, (bytes, { attempt }) => {
        seen.push([...bytes]);
        bytes.fill(0);
        if (attempt === 1) throw new Error("not yet");
      });
      await node.streams.produce(Bytes).send(Uint8Array.of(7));
      await cluster.until(() => seen.length === 2);
      expect(seen).toEqual([[7], [7]]);
    }),
  );

  it("does not slow down the other items", () =>
    inCluster(async (cluster) => {
      const [hub, node] = await Promise.all([cluster.node(), cluster.node()]);
      const producer = hub.streams.produce(Count);
      const done: number[] = [];
      const handle = (item: number, { attempt }: { attempt: number }) => {
        if (item % 20 === 19 && attempt === 1) throw new Error("try again");
        done.push(item);
      };
      node.streams.work(Count, group, handle);
      for (const number of numbers(1_000)) await producer.send(number);
      await cluster.until(() => done.length === 950, 500);
      await cluster.within(1_100, producer.flush());
      expect(done.sort((a, b) => a - b)).toEqual(numbers(1_000));
    }));

  it("leaves time for the other items, even if its failures take longer than the pause", () =>
    inCluster(async (cluster) => {
      const node = await cluster.node();
      const producer = node.streams.produce(Count);
      const handle = async (item: number) => {
        if (item >= 10) return;
        await cluster.sleep(400);
        throw new Error("timed out");
      };
      const worker = node.streams.work(Count, group, handle);
      for (const number of numbers(50)) await producer.send(number);
      await cluster.until(() => worker.totals.completed === 40, 5_000);
    }));
});

describe("an item that always fails", () => {
  const error = new Error("poison");

  /** Sends an item that fails, an item with the same key, and an item with another key. */
  async function startFailing(cluster: Cluster) {
    const [atHub, atMember] = [warningsAndErrors(), warnings()];
    const hub = await cluster.nodeWith({ log: atHub.log });
    const node = await cluster.nodeWith({ log: atMember.log });
    const producer = hub.streams.produce(ByDigit);
    const handle = (item: number) => (item === 0 ? Promise.reject(error) : undefined);
    const worker = node.streams.work(ByDigit, group, handle);
    for (const item of [0, 10, 1]) await producer.send(item);
    await cluster.until(() => worker.totals.failed === 15, 20_000);
    return { hub, node, producer, worker, atHub, atMember };
  }

  it("is logged by its member every ten seconds, and is a problem of its producer", () =>
    inCluster(async (cluster) => {
      const { hub, worker, atMember } = await startFailing(cluster);
      expect(atMember.lines).toMatchObject([
        { facts: { group, producer: hub.peer, sequence: 0, attempt: 1, error } },
        { facts: { attempt: 11 } },
      ]);
      expect(hub.status.value.problems).toMatchObject([
        { name: "stream.item-failing", facts: { stream: "by digit", group, sequence: 0 } },
      ]);
      expect(worker.totals.completed).toBe(1);
    }));

  it.each(["worker", "node"])("lets its %s close at once, and goes to the next member", (closed) =>
    inCluster(async (cluster) => {
      const { hub, node, producer, worker } = await startFailing(cluster);
      await cluster.within(100, (closed === "node" ? node : worker).close());
      const done: number[] = [];
      await hub.streams.work(ByDigit, group, (item) => done.push(item)).when.subscribed();
      await cluster.within(1_100, producer.flush());
      expect(done).toEqual([0, 10]);
      await cluster.until(() => hub.status.value.problems.length === 0, 6_000);
    }),
  );

  it("keeps flush() waiting while its only worker is replaced", () =>
    inCluster(async (cluster) => {
      const { hub, producer, worker } = await startFailing(cluster);
      const events: unknown[] = [];
      const flushing = producer.flush().then(() => events.push("flushed"));
      await worker.close();
      await cluster.sleep(5_000);
      hub.streams.work(ByDigit, group, (item) => events.push(item));
      await flushing;
      expect(events).toEqual([0, 10, "flushed"]);
    }));

  it("ends flush() with an error in the log if the producer closes while the group has no members", () =>
    inCluster(async (cluster) => {
      const { producer, worker, atHub } = await startFailing(cluster);
      await worker.close();
      await producer.when.unsubscribed();
      await cluster.within(2_100, Promise.all([producer.flush(), producer.close()]));
      expect(atHub.lines.at(-1)).toMatchObject({ facts: { group, items: 2 } });
    }));

  it("keeps flush() waiting only until a group without members is given up", {
    tags: "slow",
  }, async () => {
    const cluster = new Cluster();
    const { producer, worker, atHub } = await cluster.world.settle(startFailing(cluster));
    await cluster.world.settle(Promise.all([worker.close(), producer.flush()]), {
      withinMs: 601_000,
    });
    expect(atHub.lines.at(-1)).toMatchObject({ facts: { group, items: 2 } });
  });

  it.each(["producer", "node"])("is reported as lost when the sending %s closes", (closed) =>
    inCluster(async (cluster) => {
      const { hub, producer, worker, atHub } = await startFailing(cluster);
      const flushing = producer.flush();
      await cluster.within(
        2_100,
        Promise.all([flushing, (closed === "node" ? hub : producer).close()]),
      );
      await cluster.until(() => worker.totals.gaps === 2);
      expect(atHub.lines.at(-1)).toMatchObject({
        message: expect.stringContaining("data loss"),
        facts: { group, items: 2 },
      });
      expect(hub.status.value.problems).toEqual([]);
    }),
  );
});

describe("a worker", () => {
  it("handles as many items at a time as its concurrency, and those of a key in order", () =>
    inCluster(async (cluster) => {
      const [hub, node] = await Promise.all([cluster.node(), cluster.node()]);
      const Bookings = defineStream<number>("bookings", {
        partitionBy: (number) => Math.floor(number / 2) % 5,
      });
      const producer = hub.streams.produce(Bookings);
      const accounts: number[][] = [[], [], [], [], []];
      let [running, most] = [0, 0];
      const book = async (number: number) => {
        const account = Math.floor(number / 2) % 5;
        const before = accounts[account] ?? [];
        most = Math.max(most, ++running);
        await cluster.sleep(5 + ((number * 7) % 11));
        accounts[account] = [...before, number];
        running--;
      };
      node.streams.work(Bookings, group, book, { concurrency: 4 });
      for (const number of numbers(200)) await producer.send(number);
      await cluster.within(1_000, producer.flush());
      expect(most).toBe(4);
      expect(accounts).toEqual(
        numbers(5).map((account) => numbers(200).filter((n) => Math.floor(n / 2) % 5 === account)),
      );
    }));

  it("needs no round trip for each item of a single key", () =>
    inCluster(async (cluster) => {
      const [hub, node] = await Promise.all([cluster.node(), cluster.node()]);
      const producer = hub.streams.produce(ByDigit);
      const done: number[] = [];
      node.streams.work(ByDigit, group, (item) => done.push(item / 10), { concurrency: 8 });
      for (const number of numbers(5_000)) await producer.send(number * 10);
      await cluster.within(500, producer.flush());
      expect(done).toEqual(numbers(5_000));
    }));

  it.each(["worker", "node"])("finishes its item before the %s has closed", (closed) =>
    inCluster(async (cluster) => {
      const [hub, oldNode, newNode] = [
        await cluster.node(),
        await cluster.node(),
        await cluster.node(),
      ];
      const producer = hub.streams.produce(ByDigit);
      const events: string[] = [];
      const taking = (name: string, ms: number) => async (item: number) => {
        events.push(`${name} begins ${item}`);
        await cluster.sleep(ms);
        events.push(`${name} ends ${item}`);
      };
      const old = oldNode.streams.work(ByDigit, group, taking("old", 5_000));
      for (const item of [0, 10]) await producer.send(item);
      await cluster.until(() => events.length > 0);
      await newNode.streams.work(ByDigit, group, taking("new", 10)).when.subscribed();
      await (closed === "node" ? oldNode : old).close();
      await producer.flush();
      expect(events).toEqual(["old begins 0", "old ends 0", "new begins 10", "new ends 10"]);
    }),
  );

  it("aborts a handler that outlasts the time for closing, which does not count as a failure", () =>
    inCluster(async (cluster) => {
      const node = await cluster.node();
      const producer = node.streams.produce(Count);
      const events: string[] = [];
      const old = node.streams.work(
        Count,
        group,
        (_, { signal }) =>
          new Promise((_, reject) => {
            events.push("begun");
            signal.onabort = () => reject(events.push("aborted"));
          }),
      );
      await producer.send(0);
      await cluster.until(() => events.length > 0);
      node.streams.work(Count, group, () => events.push("completed"));
      await cluster.within(30_001, old.close());
      await producer.flush();
      expect(events).toEqual(["begun", "aborted", "completed"]);
      expect(old.totals.failed).toBe(0);
    }));

  it("leaves items that it cannot read to a member that can, even to one that comes later", () =>
    inCluster(async (cluster) => {
      const orderOf = (ways: string[]) =>
        defineStream("order", {
          schema: v.object({ id: v.number(), way: v.picklist(ways) }),
          partitionBy: ({ id }) => id % 10,
        });
      const [Old, New] = [orderOf(["post"]), orderOf(["post", "courier"])];
      const [hub, oldNode, newNode] = [
        await cluster.node(),
        await cluster.node(),
        await cluster.node(),
      ];
      const producer = hub.streams.produce(New);
      const done: number[] = [];
      const old = oldNode.streams.work(Old, group, ({ id }) => done.push(id));
      for (const id of numbers(200)) {
        await producer.send({ id, way: id % 20 < 5 ? "courier" : "post" });
      }
      await cluster.sleep(10_000);
      expect(done.toSorted((a, b) => a - b)).toEqual(numbers(200).filter((id) => id % 10 >= 5));
      expect(hub.status.value.problems).toMatchObject([{ name: "stream.unreadable" }]);
      newNode.streams.work(New, group, ({ id }) => done.push(id));
      await cluster.within(5_000, producer.flush());
      for (const key of numbers(10)) {
        const isOfKey = (id: number) => id % 10 === key;
        expect(done.filter(isOfKey)).toEqual(numbers(200).filter(isOfKey));
      }
      expect(old.totals.gaps).toBe(0);
      await cluster.until(() => hub.status.value.problems.length === 0, 6_000);
    }));

  it("that is stuck holds back only the key that it works on, and the producer reports it", () =>
    inCluster(async (cluster) => {
      const { log, lines } = warnings();
      const [hub, stuck] = [await cluster.nodeWith({ log }), await cluster.node()];
      const producer = hub.streams.produce(ByDigit);
      const done: number[] = [];
      const work = (item: number) => done.push(item);
      // It is fast at first, so it has many items when it gets stuck.
      stuck.streams.work(ByDigit, group, (item) => (item === 503 ? forever() : work(item)));
      for (const number of numbers(1_000)) await producer.send(number);
      await cluster.sleep(500);
      (await cluster.node()).streams.work(ByDigit, group, work);
      await cluster.sleep(40_000);
      const expected = numbers(1_000).filter((number) => number < 503 || number % 10 !== 3);
      expect(done.toSorted((a, b) => a - b)).toEqual(expected);
      expect(lines).toMatchObject([{ facts: { group, member: stuck.peer, sequence: 503 } }]);
      expect(hub.status.value.problems).toMatchObject([{ name: "stream.member-stuck" }]);
    }));

  it.runIf(hasAsyncContext)(
    "runs each handler outside of the asynchronous context of its caller",
    () =>
      inCluster(async (cluster) => {
        const { AsyncLocalStorage } = process.getBuiltinModule("node:async_hooks");
        const tenant = new AsyncLocalStorage<string>();
        const node = await cluster.node();
        const producer = node.streams.produce(Count);
        const seen: unknown[] = [];
        const handle = () => {
          seen.push(tenant.getStore());
          tenant.enterWith("blue");
        };
        await tenant.run("red", async () => {
          node.streams.work(Count, group, handle);
          for (const number of numbers(20)) await producer.send(number);
        });
        await producer.flush();
        expect(seen).toEqual(numbers(20).map(() => undefined));
      }),
  );

  it.each([
    [0, 0],
    [1_000, 0],
    [Number.POSITIVE_INFINITY, 1],
  ])("lets a handler run for the %d ms that close() allows", (timeoutMs, done) =>
    inCluster(async (cluster) => {
      const { streams } = await cluster.node();
      const worker = streams.work(Count, group, () => cluster.sleep(40_000));
      await expect(worker.close({ timeoutMs: -1 })).rejects.toThrow(RangeError);
      await streams.produce(Count).send(0);
      await cluster.sleep(100);
      await cluster.within(Math.min(timeoutMs + 1, 40_000), worker.close({ timeoutMs }));
      expect(worker.totals).toMatchObject({ items: 1, completed: done });
    }),
  );

  it.each([
    [24_000, 1],
    [26_000, 0],
  ])("gives a handler of %d ms 25 seconds by default", (handlerMs, done) =>
    inCluster(async (cluster) => {
      const { streams } = await cluster.node();
      const worker = streams.work(Count, group, () => cluster.sleep(handlerMs));
      await streams.produce(Count).send(0);
      await cluster.sleep(100);
      await cluster.within(25_001, worker.close());
      expect(worker.totals).toMatchObject({ items: 1, completed: done });
    }),
  );

  it.runIf(hasAsyncContext).each(["worker", "node"] as const)(
    "completes the item of a handler that closes its own %s",
    (what) =>
      inCluster(async (cluster) => {
        const node = await cluster.node();
        const worker = node.streams.work(Count, group, async (): Promise<void> => {
          await cluster.sleep(10);
          await (what === "worker" ? worker : node).close();
        });
        await node.streams.produce(Count).send(0);
        await cluster.sleep(1_000);
        expect(worker.totals).toMatchObject({ items: 1, completed: 1 });
      }),
  );

  it("refuses options that would lose items", () =>
    inCluster(async (cluster) => {
      const { streams } = await cluster.node();
      const work = (options: object) => () => streams.work(Count, group, () => {}, options);
      // @ts-expect-error the group is the second argument
      expect(() => streams.work(Count, () => {}, { group })).toThrow("as its second argument");
      expect(work({ filter: {} })).toThrow('no option "filter"');
      expect(work({ concurrency: 0 })).toThrow(RangeError);
      expect(() => streams.consume(Count, { group } as never)).toThrow("needs a handler");
    }));
});

describe("the key of an aborted handler", () => {
  /** Gives item 0 to a member whose handler returns `lingerMs` after its abort, and adds a second member. */
  async function startLingering(
    cluster: Cluster,
    lingerMs: number,
    options: ProduceOptions<number> = {},
  ) {
    const { log, lines } = warnings();
    const [hub, node] = [await cluster.node(), await cluster.nodeWith({ log })];
    const producer = hub.streams.produce(ByDigit, options);
    const events: unknown[] = [];
    const linger = async (_: number, { signal }: ItemRun) => {
      events.push("begun");
      await new Promise((resolve) => signal.addEventListener("abort", resolve));
      await cluster.sleep(lingerMs);
      events.push("returned");
    };
    const worker = node.streams.work(ByDigit, group, linger);
    await producer.send(0);
    await cluster.until(() => events.length > 0);
    await hub.streams.work(ByDigit, group, (item) => events.push(item)).when.subscribed();
    const lost = () => cluster.until(() => producer.consumers.length === 1, 10_000);
    const reports = () => lines.filter(({ message }) => message.includes("after it was aborted"));
    return { node, producer, worker, events, lost, reports };
  }

  it.each(["is cut off", "closes"])("waits if its member %s, while other keys go on", (how) =>
    inCluster(async (cluster) => {
      const { node, producer, worker, events, lost, reports } = await startLingering(
        cluster,
        3_900,
      );
      if (how === "closes") await worker.close({ timeoutMs: 100 });
      else cluster.memory.partition([node.peer]);
      await lost();
      for (const item of [10, 1]) await producer.send(item);
      await cluster.sleep(10_500);
      expect(events).toEqual(["begun", 1, "returned"]);
      await cluster.within(600, producer.flush());
      expect(events).toEqual(["begun", 1, "returned", 0, 10]);
      expect(reports()).toEqual([]);
    }),
  );

  it("waits even if all of its items are dropped meanwhile", () =>
    inCluster(async (cluster) => {
      const lag = { policy: "drop-oldest", maxItems: 1 } as const;
      const { producer, worker, events, lost } = await startLingering(cluster, 3_900, { lag });
      await worker.close({ timeoutMs: 100 });
      await lost();
      for (const item of [1, 10]) {
        await producer.send(item);
        await cluster.sleep(100);
      }
      await cluster.within(11_000, producer.flush());
      expect(events).toEqual(["begun", 1, "returned", 10]);
    }));

  it("passes on at once if its producer closes, so that no item is lost", () =>
    inCluster(async (cluster) => {
      const { producer, worker, events, lost } = await startLingering(cluster, 3_900);
      await worker.close({ timeoutMs: 100 });
      await lost();
      await producer.send(10);
      await cluster.within(500, producer.close());
      expect(events).toEqual(["begun", 0, 10]);
    }));

  it("passes on in the end, and a handler that has not returned is reported", () =>
    inCluster(async (cluster) => {
      const { node, producer, events, reports } = await startLingering(cluster, 1e9);
      cluster.memory.partition([node.peer]);
      await cluster.within(18_000, producer.flush());
      expect(events).toEqual(["begun", 0]);
      expect(reports()).toMatchObject([{ facts: { group, sequence: 0 } }]);
    }));

  it("is not confused with a key that was on its way to a member that closed in order", () =>
    inCluster(async (cluster) => {
      const [hub, node] = [await cluster.node(), await cluster.node()];
      const producer = hub.streams.produce(ByDigit);
      const worker = node.streams.work(ByDigit, group, forever);
      await producer.when.subscribed();
      await cluster.sleep(2_000);
      await producer.send(0);
      await worker.close();
      const next = hub.streams.work(ByDigit, group, () => {});
      await cluster.within(500, producer.flush());
      expect([worker.totals.items, next.totals.completed]).toEqual([0, 1]);
    }));
});

describe("a producer", () => {
  it("that gives up a group logs an error, and tells the group how many items it has not finished", () =>
    inCluster(async (cluster) => {
      const { log, lines } = warningsAndErrors();
      const [hub, node] = [await cluster.nodeWith({ log }), await cluster.node()];
      const producer = hub.streams.produce(Count);
      const gaps: unknown[] = [];
      const onGap = (gap: unknown) => gaps.push(gap);
      node.streams.work(Count, group, (item) => (item < 3 ? undefined : forever()), { onGap });
      for (const number of numbers(10)) await producer.send(number);
      await cluster.within(25_100, producer.close());
      await cluster.sleep(100);
      expect(gaps).toEqual([{ producer: hub.peer, count: 7 }]);
      expect(lines).toMatchObject([{ level: "error", facts: { group, items: 7 } }]);
    }));

  it("that drops the oldest items keeps the order of the others, and reports the exact number", () =>
    inCluster(async (cluster) => {
      const [hub, node] = await Promise.all([cluster.node(), cluster.node()]);
      const producer = hub.streams.produce(ByDigit, {
        lag: { policy: "drop-oldest", maxItems: 20 },
      });
      const done: number[] = [];
      const handle = async (item: number, { attempt }: { attempt: number }) => {
        await cluster.sleep(10);
        if (item % 7 === 0 && attempt === 1) throw new Error("try again");
        done.push(item);
      };
      const worker = node.streams.work(ByDigit, group, handle, { concurrency: 2 });
      for (const number of numbers(500)) {
        await producer.send(number);
        await cluster.sleep(1);
      }
      await cluster.within(5_000, producer.flush());
      expect(done.length).toBeLessThan(200);
      expect(done.length + worker.totals.gaps).toBe(500);
      for (const key of numbers(10)) {
        const ofKey = done.filter((item) => item % 10 === key);
        expect(ofKey).toEqual(ofKey.toSorted((a, b) => a - b));
      }
    }));

  it("gives a group no gap when it restarts after the group has finished everything", () =>
    inCluster(async (cluster) => {
      const [hub, node] = [await cluster.node(), await cluster.node()];
      const events: unknown[] = [];
      node.streams.work(Count, group, (item) => events.push(item), {
        onGap: (gap) => events.push(gap),
      });
      for (const item of [0, 1]) {
        const producer = hub.streams.produce(Count);
        await producer.send(item);
        await producer.close();
        await cluster.sleep(100);
      }
      expect(events).toEqual([0, 1]);
    }));

  it("tells only one member of the items that are unfinished when it closes", () =>
    inCluster(async (cluster) => {
      const producer = (await cluster.node()).streams.produce(Count);
      const members = await membersOf(cluster, 3, () => 30_000);
      await producer.when.subscribed({ atLeast: 3 });
      for (const number of numbers(3)) await producer.send(number);
      await producer.close();
      await cluster.sleep(1_000);
      expect(members.map(({ consumer }) => consumer.totals.gaps).sort()).toEqual([0, 0, 3]);
    }));

  it("tells another member of a gap that was lost with its connection", () =>
    inCluster(async (cluster) => {
      const [hub, first, second] = [
        await cluster.node(),
        await cluster.node(),
        await cluster.node(),
      ];
      const producer = hub.streams.produce(Count, { lag: { policy: "drop-oldest", maxItems: 4 } });
      first.streams.work(Count, group, () => {});
      await producer.when.subscribed();
      cluster.memory.stall(hub.peer, first.peer);
      for (const number of numbers(10)) await producer.send(number);
      await producer.when.unsubscribed();
      const worker = second.streams.work(Count, group, () => {}, { onGap: () => {} });
      await cluster.sleep(2_000);
      expect(worker.totals.completed + worker.totals.gaps).toBe(10);
    }));

  it(
    "keeps all groups without members, and refuses a peer that has started 32",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const [hub, node, other] = [
          await cluster.node(),
          await cluster.node(),
          await cluster.node(),
        ];
        const producer = hub.streams.produce(Count, { onlineWhen: { atLeast: 0 } });
        const visit = async ({ streams }: Node, group: string) => {
          const worker = streams.work(Count, group, () => {});
          await cluster.until(() => worker.producers.length + worker.refusals.size > 0);
          const refusal = worker.refusals.get(hub.peer);
          await worker.close();
          await producer.when.unsubscribed();
          return refusal;
        };
        for (const number of numbers(32)) await visit(other, `group ${number}`);
        expect(await visit(other, "one too many")).toBe("no-capacity");
        expect(await visit(node, group)).toBeUndefined();
        await producer.send(7);
        // Joining and leaving a group does not make it one's own.
        for (const number of numbers(32)) await visit(node, `group ${number}`);
        const done: number[] = [];
        node.streams.work(Count, group, (item) => done.push(item));
        await cluster.sleep(1_000);
        expect(done).toEqual([7]);
      }),
  );
});
