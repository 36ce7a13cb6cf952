// `pnpm sim verdict` checks how soon stopped work is reported, and that other work is not.
import { MetricsSection } from "@mosaik/transport/internal";
import { expect, test } from "vitest";
import { z } from "zod";
import {
  createLogger,
  defineEventLog,
  defineMap,
  defineQueue,
  defineView,
  PermanentError,
  silentLogger,
} from "../../src/index.ts";
import { assessNetwork } from "../../src/operations/health/verdict.ts";
import { formatProblems } from "../../src/operations/prometheus.ts";
import { type NodeReport, readReport } from "../../src/operations/report.ts";
import { createTestNode, type TestNode } from "../../src/testing.ts";

const minute = 60_000;
const Orders = defineEventLog("orders", { schema: z.number() });
const openQueue = (node: TestNode, name: string) =>
  node.open(defineQueue(name, { schema: z.number() }));

function assess(...reports: NodeReport[]) {
  const nodes = reports.map((report) => ({
    ...report,
    tags: [`name=${report.peer}`],
    offers: {},
    access: "open" as const,
  }));
  return assessNetwork({ at: 0, nodes });
}

async function healthOf(node: TestNode) {
  await using tool = await node.diagnostics.inspect(node.peer);
  return assess({ ...(await readReport(tool)), readAt: undefined });
}

async function metricOf(node: TestNode, name: string) {
  await using tool = await node.diagnostics.inspect(node.peer);
  return (await tool.read(MetricsSection))[name]?.numbers;
}

/** Lets a worker check its handlers. A longer step would be skipped as idle time. */
async function untilChecked(node: TestNode): Promise<void> {
  for (let second = 0; second < 6; second++) await node.advance(1_000);
}

test("a failed attempt of a step counts, and its job shows the error until the step succeeds", async () => {
  await using node = await createTestNode();
  const queue = await openQueue(node, "renewals");
  let calls = 0;
  const charge = () => {
    if (++calls <= 2) throw new Error("wrong API key");
  };
  queue.work(
    async (_, run) => {
      await run.step("charge", charge, { retry: { backoffMs: minute }, compensate: () => {} });
      await run.sleep("trial", 60 * minute);
    },
    { steps: ["charge", "trial"] },
  );
  const { id } = await queue.add(1);
  await node.advance(1_000);
  expect((await queue.get(id))?.error).toContain("wrong API key");
  await node.advance(4 * minute);
  expect(await queue.get(id)).toMatchObject({ state: "sleeping", error: undefined });
  expect((await queue.status()).totals.failedAttempts).toBe(2);
  expect(await metricOf(node, "mosaik_queue_failures_total")).toEqual({ renewals: 2 });
});

test("a worker logs once that its hanging handler holds up a backlog, and a pause ends the problem", {
  tags: "slow",
}, async () => {
  const warnings: unknown[] = [];
  const log = createLogger((level, _name, _message, facts) => {
    if (level === "warn") warnings.push(facts);
  });
  await using node = await createTestNode({ log });
  const queue = await openQueue(node, "mails");
  queue.work((_, run) => node.sleep(60 * minute, run.signal));
  await queue.add(0, { id: "first" });
  await untilChecked(node);
  await node.advance(5 * minute);
  await untilChecked(node);
  expect(warnings).toEqual([]);

  await queue.add(1);
  await untilChecked(node);
  await untilChecked(node);
  expect(warnings).toEqual([{ queue: "mails", id: "first" }]);
  expect(await metricOf(node, "mosaik_node_problems")).toEqual({ "worker.stalled": 1 });
  await queue.pause();
  await untilChecked(node);
  expect(await metricOf(node, "mosaik_node_problems")).toEqual({ "worker.stalled": 0 });
});

test("a workflow that is stalled outside its steps is reported without a backlog, and a long step is not", async () => {
  const warnings: unknown[] = [];
  const log = createLogger((level, _name, message, facts) => {
    if (level === "warn") warnings.push({ message, ...facts });
  });
  await using node = await createTestNode({ log });
  const [exports, imports] = [await openQueue(node, "exports"), await openQueue(node, "imports")];
  const Counts = defineMap("counts", { schema: z.number() });
  await node.open(Counts);
  // This stands for a limiter whose permit a sleeping job has taken along.
  exports.work(
    async (_, run) => {
      await run.step("start", () => {});
      await node.sleep(7 * minute);
      await run.sleep("ready", 60 * minute);
    },
    { steps: ["start", "ready"] },
  );
  imports.work(
    async (rounds, run) => {
      if (rounds === 0) await run.step("load", () => node.sleep(60 * minute));
      for (let round = 0; round < rounds; round++) {
        await run.step(`count:${round}`, (step) =>
          step.transaction((tx) => tx.open(Counts).set("round", round)),
        );
        await node.sleep(minute);
      }
    },
    { steps: ["load", "count:*"], concurrency: 2 },
  );
  await exports.add(0, { id: "stalled" });
  await imports.addMany([{ value: 0 }, { value: 10 }]);
  const problemsAfter = async (minutes: number) => {
    for (let check = 0; check < 12 * minutes; check++) await node.advance(5_000);
    return node.status.value.problems.map(({ name }) => name);
  };
  expect(await problemsAfter(4.5)).toEqual([]);
  expect(await problemsAfter(1)).toEqual(["worker.stalled"]);
  expect(await problemsAfter(2)).toEqual([]);
  expect(warnings).toEqual([
    { message: expect.stringContaining("limiter around a wait"), queue: "exports", id: "stalled" },
  ]);
});

test("a handler that holds up its key is found behind hundreds that hold up nothing", {
  tags: "slow",
}, async () => {
  await using node = await createTestNode({ log: silentLogger });
  const queue = await openQueue(node, "mails");
  queue.work((_, run) => node.sleep(60 * minute, run.signal), { concurrency: 300 });
  await queue.addMany(Array.from({ length: 256 }, (_, value) => ({ value })));
  await untilChecked(node);
  for (const value of [1, 2]) await queue.add(value, { key: "ann" });
  await untilChecked(node);
  await node.advance(5 * minute);
  await untilChecked(node);
  expect(await metricOf(node, "mosaik_node_problems")).toEqual({ "worker.stalled": 1 });
});

test("attempts that each take ten minutes to time out are reported", { tags: "slow" }, async () => {
  await using node = await createTestNode();
  const queue = await openQueue(node, "mails");
  queue.work((_, run) => node.sleep(60 * minute, run.signal));
  await queue.add(0, { timeoutMs: 10 * minute });
  await node.advance(28 * minute);
  expect((await healthOf(node)).problems).toMatchObject([
    { title: "The queue mails keeps failing" },
  ]);
});

test("a queue that keeps failing stays reported while its only worker is replaced", {
  tags: "slow",
}, async () => {
  await using node = await createTestNode({ log: silentLogger });
  const queue = await openQueue(node, "mails");
  const titles = async () => (await healthOf(node)).problems.map(({ title }) => title);
  const worker = queue.work(() => {
    throw new Error("wrong API key");
  });
  const job = await queue.add(0);
  await node.advance(8 * minute);
  expect(await titles()).toEqual(["The queue mails keeps failing"]);

  await worker.close();
  await untilChecked(node);
  expect(await titles()).toEqual(["The queue mails keeps failing"]);

  queue.work(() => {});
  await node.advanceUntil(queue.waitFor(job));
  await untilChecked(node);
  expect(await titles()).toEqual([]);
});

test("the failures of a queue without workers are reported for five minutes, however long its attempts took", {
  tags: "slow",
}, async () => {
  await using node = await createTestNode({ log: silentLogger });
  const queue = await openQueue(node, "mails");
  const titles = async () => (await healthOf(node)).problems.map(({ title }) => title);
  const worker = queue.work((_, run) => node.sleep(60 * minute, run.signal));
  await queue.add(0, { timeoutMs: 10 * minute });
  await node.advance(28 * minute);
  await worker.close({ timeoutMs: 0 });
  await node.advance(4 * minute);
  await untilChecked(node);
  expect(await titles()).toContain("The queue mails keeps failing");

  await node.advance(2 * minute);
  await untilChecked(node);
  expect(await titles()).toEqual(["The queue mails has jobs but no worker"]);
});

test("a queue whose idle worker gets no jobs is reported, and once in that worker's log", {
  tags: "slow",
}, async () => {
  const logged: unknown[] = [];
  const log = createLogger((level, _name, message, facts) => {
    if (level === "warn" && message.includes("has started nothing")) logged.push(facts);
  });
  await using node = await createTestNode({ quotaBytes: 200_000, log });
  // These workers are idle on purpose.
  const [paused, delayed] = [await openQueue(node, "paused"), await openQueue(node, "delayed")];
  await paused.pause();
  await paused.add(0);
  await delayed.add(0, { delayMs: 60 * minute });
  for (const waiting of [paused, delayed, await openQueue(node, "empty")]) waiting.work(() => {});
  const queue = await node.open(defineQueue("scans", { schema: z.number(), result: z.string() }));
  await queue.addMany(Array.from({ length: 40 }, (_, value) => ({ value })));
  queue.work(() => "x".repeat(100_000));
  await node.advance(6 * minute);
  const titles = (await healthOf(node)).problems.map(({ title }) => title);
  expect(titles).toContain("The queue scans starts nothing");
  for (let check = 0; check < 20; check++) await untilChecked(node);
  expect(logged).toEqual([{ queue: "scans" }]);
});

test("dead letters leave a network healthy, and do not crowd out a queue that has stopped", {
  tags: "slow",
}, async () => {
  await using node = await createTestNode();
  for (let number = 0; number < 16; number++) {
    const queue = await openQueue(node, `mails-${number}`);
    queue.work(() => Promise.reject(new PermanentError("no such address")));
    await queue.add(0);
  }
  await (await openQueue(node, "orders")).add(0);
  await node.advance(1_000);
  const health = await healthOf(node);
  expect(health).toMatchObject({
    state: "healthy",
    summary: expect.stringContaining("16 notices"),
  });
  expect(formatProblems(health)).toContain('mosaik_problems{severity="warning"} 0');
  await node.advance(6 * minute);
  expect((await healthOf(node)).problems[0]?.title).toBe("The queue orders has jobs but no worker");
});

test("a view that has stopped is reported without the text of its error", async () => {
  await using node = await createTestNode({ log: silentLogger });
  const reduce = (): number => {
    throw new Error("ann@example.com");
  };
  node.views.fold(defineView("sum", { from: Orders, initial: () => 0, reduce }));
  await (await node.open(Orders)).append(1);
  await node.advance(1_000);
  const { problems } = await healthOf(node);
  expect(problems).toMatchObject([{ severity: "error", title: "The view sum has stopped" }]);
  expect(JSON.stringify(problems)).not.toContain("ann@");
});

const sent = {
  severity: "warning",
  title: "It is shut",
  remedy: "open it",
  facts: {},
  since: 0,
} as const;

test.each(["shop.closed", "group.offline"])("%s is shown if nothing else explains it", (name) => {
  const problems = { listed: [{ ...sent, name, message: "it is down" }] };
  expect(assess({ peer: "a", problems }).problems).toMatchObject([
    { title: "It is shut", remedy: "open it", evidence: "on a, it is down" },
  ]);
});

test("the same report of two nodes is one problem", () => {
  const problems = { listed: [{ ...sent, name: "outbox.held", message: "rows wait" }] };
  expect(assess({ peer: "a", problems }, { peer: "b", problems }).problems).toMatchObject([
    { evidence: "on a and b, rows wait" },
  ]);
});
