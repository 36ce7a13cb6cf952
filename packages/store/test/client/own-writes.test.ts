import { describe, expect, test } from "vitest";
import { z } from "zod";
import { requestTimeoutMs } from "../../src/config.ts";
import { createCollection } from "../../src/engine/common-operations.ts";
import {
  defineCell,
  defineList,
  defineMap,
  defineOnce,
  definePriorityQueue,
  defineSet,
} from "../../src/index.ts";
import { call } from "../../src/internal.ts";
import { defineQueue } from "../../src/jobs/index.ts";
import { defineEventLog } from "../../src/replay/event-log/index.ts";
import { all, withClients } from "../clients.ts";
import { type Client, inCluster } from "../cluster.ts";

const schema = z.number();
const Stock = defineMap("stock", { schema });
const Other = defineMap("other", { schema });

/** Keeps all writes of a node from being sent, as a very slow disk would, until the returned function is called. */
function holdWrites({ data }: Client): () => Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  // A write waits for the steps on its collection, and all later writes wait behind it.
  const Gate = defineMap("gate", { schema });
  const steps = data.client.runSteps("start", Gate, undefined, () => promise);
  const held = Gate.createHandle(data.client).set("held", 1);
  return async () => {
    resolve();
    await Promise.all([steps, held]);
  };
}

async function openAll(node: Client) {
  const stock = await node.open(Stock);
  await stock.set("old", 1);
  return {
    node,
    stock,
    again: await node.open(defineMap("stock", { schema })),
    other: await node.open(Other),
    set: await node.open(defineSet("set", { schema })),
    cell: await node.open(defineCell("cell", { schema })),
    once: await node.open(defineOnce("once", { schema })),
    list: await node.open(defineList("list", { schema })),
    ranks: await node.open(definePriorityQueue("ranks", { schema })),
    jobs: await node.open(defineQueue("jobs", { schema })),
    log: await node.open(defineEventLog("log", { schema })),
  };
}

type Call = (handles: Awaited<ReturnType<typeof openAll>>) => Promise<unknown>;
type Case = readonly [write: Call, read: Call, expected: unknown];

const setA: Call = ({ stock }) => stock.set("a", 5);
const many = Array.from({ length: 1_001 }, (_, value) => ({ value }));
const setMany: Call = ({ stock }) => stock.setMany(many.map(({ value }) => [`${value}`, value]));
const rankA: Call = ({ ranks }) => ranks.set("a", 5, { priority: 1 });
const addA: Call = ({ jobs }) => jobs.add(5, { id: "a" });
const readTwice =
  (first: string, second: string): Call =>
  ({ node }) =>
    node.transaction(async (tx) => [
      await tx.open(Stock).get(first),
      await tx.open(Stock).get(second),
    ]);

describe("a read sees a write that its node has not awaited", () => {
  const cases: Record<string, Case> = {
    get: [setA, ({ stock }) => stock.get("a"), 5],
    "another handle": [setA, ({ again }) => again.get("a"), 5],
    has: [setA, ({ stock }) => stock.has("a"), true],
    ttl: [setA, ({ stock }) => stock.ttl("a"), Number.POSITIVE_INFINITY],
    getMany: [setA, ({ stock }) => stock.getMany(["old", "a"]), [1, 5]],
    size: [setA, ({ stock }) => stock.size(), 2],
    "a range": [setA, ({ stock }) => all(stock.values({ prefix: "a" })), [5]],
    "a new replica": [setA, async ({ stock }) => (await stock.replica()).get("a"), 5],
    update: [setA, ({ stock }) => stock.update("a", (count) => count + 1), 6],
    "a transaction's first read": [setA, readTwice("a", "old"), [5, 1]],
    "a transaction's later read": [setA, readTwice("old", "a"), [1, 5]],
    clear: [({ stock }) => stock.clear(), ({ stock }) => stock.has("old"), false],
    delete: [({ stock }) => stock.delete("old"), ({ stock }) => stock.has("old"), false],
    increment: [({ stock }) => stock.increment("old"), ({ stock }) => stock.get("old"), 2],
    "the last part of setMany": [setMany, ({ stock }) => stock.get("1000"), 1_000],
    "a set": [({ set }) => set.add(5), ({ set }) => set.has(5), true],
    "a cell": [({ cell }) => cell.set(5), ({ cell }) => cell.get(), 5],
    "a write-once value": [({ once }) => once.setIfAbsent(5), ({ once }) => once.get(), 5],
    "a list": [({ list }) => list.push(5), ({ list }) => list.at(0), 5],
    "a ranked item": [rankA, ({ ranks }) => ranks.has("a"), true],
    "the lowest rank": [rankA, async ({ ranks }) => (await ranks.min())?.value, 5],
    "a job": [addA, async ({ jobs }) => (await jobs.get("a"))?.value, 5],
    "a gathered job": [
      ({ jobs }) => jobs.add(5),
      async ({ jobs }) => (await jobs.counts()).waiting,
      1,
    ],
    "the last batch of jobs": [
      ({ jobs }) => jobs.addMany(many),
      async ({ jobs }) => (await jobs.counts()).waiting,
      1_001,
    ],
    "an event": [
      ({ log }) => log.append(5),
      async ({ log }) => (await all(log.read({ start: "first", follow: false }))).length,
      1,
    ],
  };
  test.each(Object.entries(cases))("%s", (_, [write, read, expected]) =>
    withClients(async (node, _other, cluster) => {
      const handles = await openAll(node);
      const release = holdWrites(node);
      const [writing, reading] = [write(handles), read(handles)];
      await cluster.sleep(500);
      await Promise.all([release(), writing]);
      expect(await reading).toEqual(expected);
    }),
  );

  test("a compareAndSet that needs a second try", () =>
    withClients(async (node) => {
      const raw = await node.open(defineCell("point", { schema: z.unknown() }));
      const point = await node.open(
        defineCell("point", { schema: z.object({ x: schema, y: schema }) }),
      );
      await raw.set({ y: 2, x: 1 });
      const swapping = point.compareAndSet({ x: 1, y: 2 }, { x: 3, y: 4 });
      expect(await point.get()).toEqual({ x: 3, y: 4 });
      expect(await swapping).toBe(true);
    }));
});

describe("a write does not overtake a call that takes several requests", () => {
  const numbers = many.map(({ value }) => value);
  const rankMany: Call = ({ ranks }) =>
    ranks.setMany(numbers.map((value) => ({ priority: value, key: `${value}`, value })));
  const pushMany: Call = ({ list }) => list.pushMany(numbers);
  const addMany: Call = ({ set }) => set.addMany(numbers);
  const getLast: Call = ({ stock }) => stock.get("1000");
  const lastItem: Call = ({ list }) => list.at(-1);
  const hasMember: Call = ({ set }) => set.has(1_000);
  const rankLast: Call = ({ ranks }) => ranks.set("1000", 7, { priority: 1_000 });
  const lastRank: Call = async ({ ranks }) => (await ranks.get("1000"))?.value;
  // The writes are made in one turn, and then the read gives the expected result.
  const cases: Record<string, readonly [writes: Call[], read: Call, expected: unknown]> = {
    "setMany of a map": [[setMany, ({ stock }) => stock.delete("1000")], getLast, undefined],
    "deleteMany of a map": [
      [({ stock }) => stock.deleteMany(numbers.map(String)), ({ stock }) => stock.set("1000", 7)],
      getLast,
      7,
    ],
    "compareAndSet of a map": [
      [({ stock }) => stock.compareAndSet("1000", 7, 8), ({ stock }) => stock.set("1000", 7)],
      getLast,
      7,
    ],
    "compareAndSet between two batches": [
      [setMany, ({ stock }) => stock.compareAndSet("1000", 1_000, 8), setMany],
      getLast,
      1_000,
    ],
    "addMany of a set": [[addMany, ({ set }) => set.delete(1_000)], hasMember, false],
    "deleteMany of a set": [
      [({ set }) => set.deleteMany(numbers), ({ set }) => set.add(1_000)],
      hasMember,
      true,
    ],
    pushMany: [[pushMany, ({ list }) => list.push(7)], lastItem, 7],
    truncate: [[pushMany, ({ list }) => list.truncate(0), ({ list }) => list.push(7)], lastItem, 7],
    "compareAndSet of a list": [
      [
        ({ list }) => list.push(1),
        ({ list }) => list.compareAndSet(0, 7, 8),
        ({ list }) => list.set(0, 7),
      ],
      lastItem,
      7,
    ],
    "setMany of a priority queue": [[rankMany, rankLast], lastRank, 7],
    "deleteMany of a priority queue": [
      [({ ranks }) => ranks.deleteMany(numbers.map(String)), rankLast],
      lastRank,
      7,
    ],
    deleteRange: [
      [rankMany, ({ ranks }) => ranks.deleteRange({ below: 2_000 }), rankLast],
      lastRank,
      7,
    ],
    "compareAndSet of a priority queue": [
      [({ ranks }) => ranks.compareAndSet("1000", 7, 8), rankLast],
      lastRank,
      7,
    ],
    "addMany of a queue": [
      [
        ({ jobs }) => jobs.addMany(many.map(({ value }) => ({ value, id: `${value}` }))),
        ({ jobs }) => jobs.remove("1000"),
      ],
      ({ jobs }) => jobs.get("1000"),
      undefined,
    ],
    appendMany: [
      [({ log }) => log.appendMany(many), ({ log }) => log.append(7)],
      async ({ log }) => (await all(log.read({ follow: false }))).at(-1)?.value,
      7,
    ],
  };
  test.each(Object.entries(cases))("%s", (_, [writes, read, expected]) =>
    withClients(async (node) => {
      const handles = await openAll(node);
      await Promise.all(writes.map((write) => write(handles)));
      expect(await read(handles)).toEqual(expected);
    }),
  );

  const inTransaction = Object.entries(cases).filter(([name]) => !/of a queue|append/.test(name));
  test.each(inTransaction)(
    "%s, in a transaction",
    { tags: "slow" },
    (_, [writes, read, expected]) =>
      withClients(async (node) => {
        const handles = await openAll(node);
        await node.transaction(async (tx) => {
          // These cases use only the methods that both kinds of handles have.
          const drafts = {
            stock: tx.open(Stock),
            set: tx.open(defineSet("set", { schema })),
            list: tx.open(defineList("list", { schema })),
            ranks: tx.open(definePriorityQueue("ranks", { schema })),
          } as unknown as typeof handles;
          for (const write of writes) void write(drafts);
          expect(await read(drafts)).toEqual(expected);
        });
        expect(await read(handles)).toEqual(expected);
      }),
  );

  test("a write that was given up does not keep the writes behind it waiting", () =>
    withClients(async (node) => {
      const { stock, other } = await openAll(node);
      const { promise, resolve } = Promise.withResolvers<void>();
      const steps = node.data.client.runSteps("start", Stock, undefined, () => promise);
      const haste = new AbortController();
      const held = stock.set("a", 1, { signal: haste.signal });
      haste.abort(new Error("given up"));
      await expect(held).rejects.toThrow("given up");
      await other.set("b", 2);
      resolve();
      await steps;
      expect([await stock.get("a"), await other.get("b")]).toEqual([undefined, 2]);
    }));

  test(
    "a write times out on time behind a later request of an earlier call",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const [server] = await cluster.dataNodes(1);
        const node = await cluster.client();
        const { stock } = await openAll(node);
        const { client } = node.data;
        if (server !== undefined) cluster.kill(server);
        await cluster.sleep(5_000);
        const steps = client.runSteps("start", Stock, undefined, async (order) => {
          await cluster.sleep(requestTimeoutMs - 1_000);
          await client.run(call(Stock, createCollection, null), { order }).catch(() => {});
        });
        let failure: unknown;
        stock.set("a", 1).catch((error: unknown) => {
          failure = error;
        });
        await cluster.sleep(requestTimeoutMs + 2_000);
        expect(failure).toMatchObject({ retryable: true });
        await steps;
      }),
  );

  test("a write to another collection follows all parts of a batch", () =>
    withClients(async (node) => {
      const handles = await openAll(node);
      const ended: string[] = [];
      await Promise.all([
        setMany(handles).then(() => ended.push("batch")),
        handles.other.set("done", 1).then(() => ended.push("later")),
      ]);
      expect(ended).toEqual(["batch", "later"]);
    }));

  test("calls of compareAndSet for different indexes do not wait for each other", () =>
    withClients(async (node) => {
      const { list } = await openAll(node);
      const { clock } = node.data.client.context;
      const indexes = numbers.slice(0, 50);
      const startMs = clock.monotonic();
      await list.pushMany(indexes);
      const pushedMs = clock.monotonic();
      await Promise.all(indexes.map((index) => list.compareAndSet(index, index, -1)));
      expect(clock.monotonic() - pushedMs).toBeLessThan(5 * (pushedMs - startMs));
      expect(await all(list)).toEqual(indexes.map(() => -1));
    }));

  test(
    "the second try of a compareAndSet passes a later batch that has begun",
    { tags: "slow" },
    () =>
      withClients(async (node) => {
        const raw = await node.open(defineCell("point", { schema: z.unknown() }));
        const point = await node.open(
          defineCell("point", { schema: z.object({ x: schema, y: schema }) }),
        );
        const list = await node.open(defineList("list", { schema }));
        await raw.set({ y: 2, x: 1 });
        const swapping = point.compareAndSet({ x: 1, y: 2 }, { x: 3, y: 4 });
        await Promise.all([
          list.pushMany([...numbers, ...numbers, ...numbers]),
          point.set({ x: 5, y: 6 }),
        ]);
        expect([await swapping, await point.get()]).toEqual([true, { x: 5, y: 6 }]);
      }),
  );
});

describe("a read does not wait for a write to another key", () => {
  const cases: Record<string, Case> = {
    get: [setA, ({ stock }) => stock.get("old"), 1],
    "another collection": [setA, ({ other }) => other.get("a"), undefined],
    "a range": [setA, ({ stock }) => all(stock.values({ prefix: "o" })), [1]],
    "a transaction": [setA, readTwice("old", "b"), [1, undefined]],
    setMany: [setMany, ({ stock }) => stock.get("old"), 1],
    "opening a handle": [setA, async ({ node }) => (await node.open(Stock)).name, "stock"],
    "a ranked item": [rankA, ({ ranks }) => ranks.has("b"), false],
    "a job": [addA, ({ jobs }) => jobs.get("b"), undefined],
  };
  test.each(Object.entries(cases))("%s", (_, [write, read, expected]) =>
    withClients(async (node, _other, cluster) => {
      const handles = await openAll(node);
      const release = holdWrites(node);
      const writing = write(handles);
      expect(await cluster.within(500, read(handles))).toEqual(expected);
      await Promise.all([release(), writing]);
    }),
  );
});

test("a read that waits can be aborted, and goes on if the write is aborted", () =>
  withClients(async (node, _other, cluster) => {
    const stock = await node.open(Stock);
    const release = holdWrites(node);
    const [write, read] = [new AbortController(), new AbortController()];
    const writing = stock.set("a", 5, { signal: write.signal });
    const [aborted, patient] = [stock.get("a", { signal: read.signal }), stock.get("a")];
    read.abort(new Error("read"));
    await expect(aborted).rejects.toThrow("read");
    write.abort(new Error("write"));
    await expect(writing).rejects.toThrow("write");
    expect(await cluster.within(500, patient)).toBeUndefined();
    await release();
  }));

test("in an outage, a read behind a write does not wait twice as long", () =>
  inCluster(async (cluster) => {
    const dataNodes = await cluster.dataNodes(1);
    const stock = await (await cluster.client()).open(Stock);
    for (const dataNode of dataNodes) cluster.kill(dataNode);
    const outcomes = Promise.allSettled([stock.set("a", 5), stock.get("a")]);
    expect(await cluster.within(requestTimeoutMs + 2_000, outcomes)).toMatchObject([
      { status: "rejected" },
      { reason: { retryable: true } },
    ]);
  }));
