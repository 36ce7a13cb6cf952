import { createLogger } from "@mosaik/primitives";
import { expect, test } from "vitest";
import { z } from "zod";
import {
  createGroupKey,
  defineCustomMachine,
  defineFunction,
  defineMap,
  defineQueue,
  defineStream,
  PermanentError,
  type Step,
} from "../../src/index.ts";
import { createTestCluster, type TestNode } from "../../src/testing.ts";

const [minute, hour, day] = [60_000, 3_600_000, 86_400_000];
const Counts = defineMap("counts", { schema: z.number() });
const Jobs = defineQueue("jobs", { schema: z.string() });
const exitListeners = process.listeners("exit");

test("a commit takes no time, but only the reads of its own node wait for it", async () => {
  await using cluster = await createTestCluster({ dataNodes: 1 });
  const here = await (await cluster.addNode()).open(Counts);
  const there = await (await cluster.addNode()).open(Counts);
  const startMs = cluster.now();
  const writing = here.set("a", 1);
  const own = here.get("a");
  expect([await there.get("a"), await there.get("a")]).toEqual([undefined, undefined]);
  expect(await own).toBe(1);
  await writing;
  expect(cluster.now()).toBe(startMs);
});

test("time passes while a step or its compensation awaits its transaction", async () => {
  // If the kit took the transaction for real work, it would wait for longer than a test may run.
  const patienceMs = hour;
  await using cluster = await createTestCluster({ dataNodes: 1, latencyMs: [1, 2], patienceMs });
  const jobs = await (await cluster.addNode()).open(Jobs);
  const count = (step: Step) => step.transaction((tx) => tx.open(Counts).increment("steps"));
  jobs.work(
    async (_, run) => {
      await run.step("count", count, { compensate: (_, step) => count(step) });
      throw new PermanentError("refused");
    },
    { steps: ["count"] },
  );
  await expect(jobs.waitFor(await jobs.add("a"))).rejects.toThrow("refused");
  expect(await (await (await cluster.addNode()).open(Counts)).get("steps")).toBe(2);
});

test("nodes call each other and receive items without any help", { tags: "slow" }, async () => {
  const Double = defineFunction("double", { input: z.number(), output: z.number() });
  const Numbers = defineStream("numbers", { schema: z.number() });
  await using cluster = await createTestCluster({ latencyMs: [1, 20] });
  const [one, other] = [await cluster.addNode(), await cluster.addNode()];
  one.functions.serve(Double, (n) => 2 * n);
  const numbers = one.streams.consume(Numbers);
  const producer = other.streams.produce(Numbers);
  await producer.when.subscribed();
  await producer.send(await other.functions.call(Double, 2));
  expect(await numbers.receive({ timeoutMs: 60_000 })).toBe(4);
  await cluster.advance(30 * day);
  await producer.send(await other.functions.call(Double, 3));
  expect(await numbers.receive({ timeoutMs: 60_000 })).toBe(6);
});

test("a week passes without a warning, an election or a missed run", { tags: "slow" }, async () => {
  const warnings: string[] = [];
  const log = createLogger((level, _, message) => {
    if (level === "warn" || level === "error") warnings.push(message);
  });
  await using cluster = await createTestCluster({ log });
  const lateMs: number[] = [];
  const setup = (node: TestNode): void =>
    void node.schedule("nightly", "0 3 * * *", ({ scheduledAt }) =>
      lateMs.push(node.now() - scheduledAt.getTime()),
    );
  const node = await cluster.addNode({ setup });
  await cluster.addNode({ setup });
  const counts = await node.open(Counts);
  const leader = await cluster.leader();
  await counts.set("a", 1, { ttlMs: 7 * day });
  await cluster.advance(7 * day - 1_000);
  expect(await counts.get("a")).toBe(1);
  await cluster.advance(1_000);
  expect(await counts.get("a")).toBeUndefined();
  expect(lateMs).toHaveLength(7);
  for (const ms of lateMs) expect(Math.abs(ms)).toBeLessThan(5);
  expect((await cluster.leader()) === leader).toBe(true);
  expect(warnings).toEqual([]);
});

test("the data survives a crash of all data nodes", { tags: "slow" }, async () => {
  await using cluster = await createTestCluster();
  const counts = await (await cluster.addNode()).open(Counts);
  await counts.set("a", 1);
  for (const node of cluster.dataNodes) cluster.crash(node);
  await expect(counts.get("a")).rejects.toMatchObject({ code: "UNAVAILABLE" });
  await Promise.all(cluster.dataNodes.map((node) => cluster.restart(node)));
  expect(await counts.get("a")).toBe(1);
});

test("the job of a crashed worker runs again after its restart", { tags: "slow" }, async () => {
  await using cluster = await createTestCluster({ dataNodes: 1 });
  const attempts: number[] = [];
  const worker = await cluster.addNode({
    name: "worker",
    setup: async (node) =>
      (await node.open(Jobs)).work(async (_, { attempt }) => {
        attempts.push(attempt);
        await node.sleep(minute);
      }),
  });
  const stale = await worker.open(Counts);
  const jobs = await (await cluster.addNode()).open(Jobs);
  const job = await jobs.add("a");
  await cluster.advanceUntil(() => attempts.length === 1);
  cluster.crash(worker);
  expect(() => stale.get("a")).toThrow("on worker, which has crashed");
  await cluster.restart(worker);
  await jobs.waitFor(job);
  expect(attempts).toEqual([1, 2]);
  expect(await (await worker.open(Counts)).get("a")).toBeUndefined();
});

test.each([4_000, 5 * minute])(
  "a paused node loses a lease of %d ms",
  { tags: "slow" },
  async (leaseMs) => {
    await using cluster = await createTestCluster({ dataNodes: 1 });
    const [one, other] = [await cluster.addNode(), await cluster.addNode()];
    const lost = await one.lock("a", { leaseMs });
    cluster.pause(one);
    await cluster.advance(hour);
    await using lock = await other.lock("a", { waitMs: 0 });
    cluster.resume(one);
    expect(lost.lease.isHeld).toBe(false);
    expect(lock.token).toBeGreaterThan(lost.token);
  },
);

test("the minority of a partition cannot write until it heals", { tags: "slow" }, async () => {
  await using cluster = await createTestCluster();
  const [lonely, other] = [await cluster.addNode(), await cluster.addNode()];
  const [here, there] = [await lonely.open(Counts), await other.open(Counts)];
  cluster.partition([lonely, await cluster.leader()]);
  await there.set("a", 1);
  await expect(here.get("a")).rejects.toMatchObject({ retryable: true });
  cluster.heal();
  expect(await here.get("a")).toBe(1);
});

test("a seed repeats its faults and everything that follows from them", {
  tags: "slow",
}, async () => {
  const play = async (seed: number) => {
    await using cluster = await createTestCluster({ seed, latencyMs: [1, 10] });
    const done: string[] = [];
    const setup = async (node: TestNode) =>
      (await node.open(Jobs)).work(async (name) => {
        await node.sleep(3_000);
        done.push(`${name} at ${node.now()}`);
      });
    await cluster.addNode({ setup });
    const jobs = await (await cluster.addNode()).open(Jobs);
    const added = await Promise.all(["a", "b", "c", "d"].map((name) => jobs.add(name)));
    const faults = await cluster.disturb({ forMs: 10_000 });
    for (const job of added) await jobs.waitFor(job);
    return { faults, done };
  };
  const first = await play(1);
  expect(first.faults[0]).toMatch(/^2026-01-01T\S+ \S+ is (crashed|paused|isolated) for \d+ ms$/);
  expect(await play(1)).toEqual(first);
  expect((await play(2)).faults).not.toEqual(first.faults);
});

test("only a node with a disk joins groups as a durable member", async () => {
  await using cluster = await createTestCluster({ dataNodes: 1 });
  const [plain, durable] = [await cluster.addNode(), await cluster.addNode({ hasDisk: true })];
  const machine = defineCustomMachine("idle", {
    create: () => ({ snapshot: () => [], restore: () => {} }),
    apply: {},
  });
  await plain.groups.join(machine, { key: createGroupKey() });
  await expect(durable.groups.join(machine, { key: createGroupKey() })).rejects.toThrow(
    "durable storage",
  );
});

test("misuse is refused", async () => {
  await using cluster = await createTestCluster({ dataNodes: 1 });
  const node = await cluster.addNode();
  expect(() => cluster.resume(node)).toThrow("needs a node that is paused, but node-1 is running");
  expect(() => cluster.crash(cluster.leader() as never)).toThrow("is an await missing?");
  expect(() => cluster.partition(node as never)).toThrow("a list of nodes");
  const setup = () => Promise.reject(new Error("no configuration"));
  await expect(cluster.addNode({ setup })).rejects.toThrow("no configuration");
  cluster.crash(await cluster.leader());
  await expect(cluster.leader()).rejects.toThrow("no data node was elected within 2 minutes");
});

test("a crashed node leaves no listener on the process that would keep it in memory", async () => {
  const cluster = await createTestCluster({ dataNodes: 1 });
  cluster.crash(await cluster.addNode());
  await cluster.close();
  expect(process.listeners("exit")).toEqual(exitListeners);
});
