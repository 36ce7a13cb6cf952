import { createLogger } from "@mosaik/primitives";
import { describe, expect, test } from "vitest";
import { z } from "zod";
import {
  defineCell,
  defineEventLog,
  defineList,
  defineMap,
  defineOnce,
  definePriorityQueue,
  defineQueue,
  defineSet,
} from "../src/index.ts";
import { createTestNode } from "../src/testing.ts";

const schema = z.number();
const Counts = defineMap("counts", { schema });
const Refined = defineMap("refined", { schema: schema.refine((count) => count >= 0) });
const Mails = defineQueue("mails", { schema });
const Lines = defineEventLog("lines", { schema });
const Cache = defineMap("cache", { schema, limit: { entries: 10, whenFull: "evict" } });

async function startNode() {
  const warnings: string[] = [];
  const log = createLogger((level, _name, text) => void (level === "warn" && warnings.push(text)));
  const node = await createTestNode({ log });
  return {
    node,
    warnings,
    counts: await node.open(Counts),
    refined: await node.open(Refined),
    mails: await node.open(Mails),
    lines: await node.open(Lines),
    cache: await node.open(Cache),
    cell: await node.open(defineCell("cell", { schema })),
    once: await node.open(defineOnce("once", { schema })),
    set: await node.open(defineSet("set", { schema })),
    list: await node.open(defineList("list", { schema })),
    heap: await node.open(definePriorityQueue("heap", { schema })),
    /** The number of stored entries of each collection. */
    sizes: async () => (await node.data.list()).map(({ name, entries }) => [name, entries]),
    [Symbol.asyncDispose]: () => node[Symbol.asyncDispose](),
  };
}

type Started = Awaited<ReturnType<typeof startNode>>;
type Write = (started: Started) => Promise<unknown>;

const refusal = { name: "TypeError", message: expect.stringMatching(/tx\.open.*node\.outside/) };
const many = Array.from({ length: 2_500 }, (_, at) => at);
const { signal } = new AbortController();
const ttlMs = 60_000;
const addOne = (count: number): number => count + 1;

describe("a write through node.open in the callback of a transaction", () => {
  test("is refused, and writes nothing, if the callback waits for it", async () => {
    await using started = await startNode();
    const { node, counts, refined, mails, lines, cell, set, list, heap } = started;
    await Promise.all([counts.set("old", 1), list.push(1), mails.add(1, { id: "old" })]);
    const before = await started.sizes();
    const writes: (() => Promise<unknown>)[] = [
      () => counts.set("a", 1),
      () => counts.set("a", 1, { signal, keepTtl: true }),
      () => counts.setMany(many.map((at) => [`${at}`, at])),
      () => counts.increment("a"),
      () => counts.update("a", addOne, { initial: 0 }),
      () => counts.update("a", addOne, { initial: 0, signal }),
      () => counts.compareAndSet("old", 1, 2),
      () => counts.delete("old"),
      () => counts.deleteMany(["old"]),
      () => counts.expire("old", undefined),
      () => counts.clear(),
      () => refined.increment("a"),
      () => refined.increment("a", 1, { signal }),
      () => cell.set(1),
      () => set.add(1),
      () => list.push(2),
      () => list.shift(),
      () => list.clear(),
      () => heap.set("a", 1, { priority: 1 }),
      () => heap.deleteRange({ below: 10 }),
      () => mails.removeMany({ state: "waiting" }),
      () => mails.add(1),
      () => mails.add(1, { signal }),
      () => mails.add(1, { id: "new" }),
      () => mails.addMany(many.map((value) => ({ value }))),
      () => mails.cancel("old"),
      () => mails.restart("old"),
      () => mails.pause(),
      () => lines.append(1),
      () => lines.appendMany([{ value: 1 }]),
      () => node.data.drop("counts"),
      () => Promise.all([counts.get("a"), counts.set("a", 1)]),
      () => counts.get("a").then(() => counts.set("a", 1).finally(() => {})),
      async () => {
        const [outcome] = await Promise.allSettled([counts.set("a", 1)]);
        if (outcome.status === "rejected") throw outcome.reason;
      },
    ];
    for (const write of writes) {
      const paying = node.transaction(async (tx) => {
        await tx.open(Cache).increment("paid");
        await write();
      });
      await expect(paying, String(write)).rejects.toMatchObject(refusal);
      await expect(node.transaction(write), String(write)).rejects.toMatchObject(refusal);
    }
    await node.sleep(1_000);
    expect(await started.sizes()).toEqual(before);
    expect(await counts.get("old")).toBe(1);
    expect(started.warnings).toEqual([]);
  });

  test("is refused in the transactions of jobs, steps and events", async () => {
    await using started = await startNode();
    const { node, counts, mails, lines } = started;
    const errors: unknown[] = [];
    const write = () => counts.set("a", 1).catch((error: unknown) => void errors.push(error));
    mails.work(async (_value, run) => {
      await run.step("pay", (step) => step.transaction(write));
      await run.transaction(write);
    });
    lines.work("billing", (_event, run) => run.acknowledge(write), { start: "first" });
    await Promise.all([mails.add(1), lines.append(1)]);
    await node.advanceUntil(() => errors.length === 3);
    expect(errors).toMatchObject([refusal, refusal, refusal]);
  });

  test("is refused whatever the application does to its stacks, and they stay as they are", async () => {
    await using started = await startNode();
    const { node, counts } = started;
    const { stackTraceLimit, prepareStackTrace } = Error;
    const format = (): string => "no frames";
    const nested = async (depth: number): Promise<void> =>
      await (depth === 0 ? counts.set("a", 1) : nested(depth - 1));
    Object.assign(Error, { stackTraceLimit: 0, prepareStackTrace: format });
    try {
      await expect(node.transaction(() => nested(200))).rejects.toMatchObject(refusal);
      expect([Error.stackTraceLimit, Error.prepareStackTrace]).toEqual([0, format]);
    } finally {
      Object.assign(Error, { stackTraceLimit, prepareStackTrace });
    }
  });

  test("is carried out without a warning in node.outside()", async () => {
    await using started = await startNode();
    const { node, counts, refined, mails } = started;
    const write = async () => {
      await mails.add(await counts.update("a", addOne, { initial: 0 }));
      return refined.increment("a");
    };
    expect(await node.transaction(() => node.outside(write))).toBe(1);
    expect(started.warnings).toEqual([]);
  });

  test("is carried out if it may fill a cache, and only the first gets a warning", {
    tags: "slow",
  }, async () => {
    await using started = await startNode();
    const { node, counts, refined, cache, once, set, list, heap } = started;
    await node.transaction(async () => {
      await counts.setIfAbsent("a", 1);
      await counts.set("b", 1, { ttlMs });
      await counts.setMany(
        many.map((at) => [`${at}`, at]),
        { ttlMs },
      );
      await counts.increment("c", 1, { ttlMs });
      await counts.update("d", addOne, { initial: 0, ttlMs });
      await counts.compareAndSet("d", 1, 2, { ttlMs });
      await refined.increment("a", 1, { ttlMs });
      await once.setIfAbsent(1);
      await heap.setIfAbsent("a", 1, { priority: 1 });
      await heap.set("b", 1, { priority: 1, ttlMs });
      await set.add(1, { ttlMs });
      await list.push(1, { ttlMs });
      await Promise.all([counts.expire("b", ttlMs), heap.expire("b", ttlMs)]);
      await list.expire(0, ttlMs);
      await cache.set("a", 1);
      await cache.update("a", addOne);
    });
    expect([await counts.size(), await cache.get("a")]).toEqual([many.length + 4, 2]);
    expect(started.warnings).toEqual([expect.stringMatching(/^"counts" was written .* Use tx/)]);
  });

  test.each<[string, Write]>([
    ["counts", ({ counts }) => counts.update("a", addOne, { initial: 0 })],
    ["refined", ({ refined }) => refined.increment("a")],
    ["mails", ({ mails }) => mails.add(1)],
  ])("is carried out with a warning that names %s if nobody waits for it", async (name, write) => {
    await using started = await startNode();
    const { node, warnings } = started;
    const { writing } = await node.transaction(async (tx) => {
      const writing = write(started);
      await tx.open(Cache).increment("paid");
      return { writing };
    });
    await writing;
    expect(warnings).toEqual([expect.stringMatching(`^"${name}" was written .* Use tx.open`)]);
    expect(Object.fromEntries(await started.sizes())[name]).toBeGreaterThan(0);
  });

  test("keeps its place among the writes and reads of its node", async () => {
    await using started = await startNode();
    const { node, counts, refined, lines } = started;
    const calls: Promise<unknown>[] = [];
    await node.transaction(() => {
      // This write makes the client send before the checks of the later writes have ended.
      void counts.set("first", 1, { ttlMs });
      for (const call of [
        () => lines.append(1).then(({ offset }) => offset),
        () => refined.increment("a"),
        () => refined.update("b", addOne, { initial: 0 }),
      ])
        calls.push(call(), node.outside(call));
      void refined.set("a", 100, { ttlMs });
      void counts.set("b", 1);
      void counts.set("b", 2, { ttlMs });
      calls.push(refined.get("a"), counts.get("b"));
    });
    expect(await node.advanceUntil(Promise.all(calls))).toEqual([0, 1, 1, 2, 1, 2, 100, 2]);
  });

  test("is refused alone, although it shares a batch with other writes", async () => {
    await using started = await startNode();
    const { node, counts, refined, lines } = started;
    for (const write of [
      () => refined.increment("a"),
      () => counts.update("a", addOne, { initial: 0 }),
      () => lines.append(1).then(({ offset }) => offset + 1),
    ]) {
      const others: Promise<number>[] = [];
      const paying = node.transaction(() => {
        others.push(write());
        const awaited = write();
        others.push(node.outside(write));
        return awaited;
      });
      await expect(paying).rejects.toMatchObject(refusal);
      expect(await node.advanceUntil(Promise.all(others))).toEqual([1, 2]);
    }
  });

  test("obeys its own signal while it is checked", async () => {
    await using started = await startNode();
    const { node, counts } = started;
    const controller = new AbortController();
    const { writing } = await node.transaction(() => {
      const writing = counts.set("a", 1, { signal: controller.signal }).catch((reason) => reason);
      controller.abort("stopped");
      return { writing };
    });
    expect([await writing, await counts.get("a")]).toEqual(["stopped", undefined]);
  });

  test("is not confused with reads, locks, or the writes of the transaction, of others or after it", async () => {
    await using started = await startNode();
    const { node, warnings, counts, mails } = started;
    const [running, ended] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const unrelated = running.promise.then(() => Promise.all([counts.set("b", 1), mails.add(2)]));
    let later: Promise<void> | undefined;
    await node.transaction(async (tx) => {
      running.resolve();
      await running.promise;
      await Promise.all([
        mails.counts(),
        counts.get("a"),
        node.open(defineCell("new", { schema })),
        unrelated,
      ]);
      await using _lock = await node.lock("report");
      await tx.open(Refined).increment("a");
      await tx.open(Counts).update("a", (count) => count + 1, { initial: 0 });
      await tx.open(Mails).add(1);
      await tx.open(Lines).append(1);
      later = ended.promise.then(() => counts.set("c", 1));
    });
    ended.resolve();
    await later;
    expect(warnings).toEqual([]);
  });
});
