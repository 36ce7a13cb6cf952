import { DataNodeSection, listCollections } from "@mosaik/store/internal";
import type { DiagnosticsClient } from "@mosaik/transport";
import { MetricsSection } from "@mosaik/transport/internal";
import { expect, test } from "vitest";
import { z } from "zod";
import { logLimits } from "../../../store/src/replay/event-log/operations/limits.ts";
import { lowerLimits } from "../../../store/test/lower-limits.ts";
import { defineEventLog, type EventLog, PermanentError, RetryLaterError } from "../../src/index.ts";
import { assessNetwork } from "../../src/operations/health/verdict.ts";
import { createTestNode, type TestNode } from "../../src/testing.ts";

const minute = 60_000;
const title = (what: string) => `The consumer group billing of orders ${what}`;

/** Opens a log with the group `billing`, whose worker has left. */
async function openLog(node: TestNode, retain: { forMs?: number; bytes?: number } = {}) {
  const orders = await node.open(defineEventLog("orders", { schema: z.string(), retain }));
  const worker = orders.work("billing", () => {});
  await node.advance(1_000);
  await worker.close();
  return orders;
}

function appendMany(orders: EventLog<string>, count: number, value = "lamp") {
  return orders.appendMany(Array.from({ length: count }, () => ({ value })));
}

async function problemsOf(tool: DiagnosticsClient) {
  const dataNode = await tool.read(DataNodeSection);
  const observed = {
    peer: "db",
    tags: [],
    offers: {},
    access: "open",
    groups: {},
    dataNode,
  } as const;
  return assessNetwork({ at: dataNode[0]?.now ?? 0, nodes: [observed] }).problems;
}

/** Gauges are updated every five seconds. A longer step would be skipped as idle time. */
async function untilMeasured(node: TestNode): Promise<void> {
  for (let second = 0; second < 6; second++) await node.advance(1_000);
}

/** The gauges of logs and queues, without the prefix `mosaik_`. */
async function gaugesOf(tool: DiagnosticsClient) {
  const gauges = Object.entries(await tool.read(MetricsSection)).filter(
    ([name, { kind }]) => kind === "gauge" && /^mosaik_(log|queue)_/.test(name),
  );
  return Object.fromEntries(gauges.map(([name, { numbers }]) => [name.slice(7), numbers]));
}

test("a group without a worker is reported, then warned of the retention by age, and then reported as overtaken", async () => {
  await using node = await createTestNode();
  await using tool = await node.diagnostics.inspect(node.peer);
  const orders = await openLog(node, { forMs: 20 * minute });
  await node.advance(60 * minute);
  await appendMany(orders, 3);
  await node.advance(4 * minute);
  expect(await problemsOf(tool)).toEqual([]);
  await node.advance(2 * minute);
  expect(await problemsOf(tool)).toMatchObject([
    {
      title: title("has events but no worker"),
      evidence: "it is 3 events behind, and the oldest was appended 6 min 0 s ago",
      command: "mosaik event-logs delete-group orders billing",
    },
  ]);
  await node.advance(5 * minute);
  expect(await problemsOf(tool)).toMatchObject([
    {
      severity: "warning",
      title: title("will soon miss events"),
      evidence: expect.stringContaining("55 %"),
    },
  ]);
  await node.advance(10 * minute);
  const loss = expect.stringContaining("the retention has removed 3 events");
  expect(await problemsOf(tool)).toMatchObject([
    { severity: "error", title: title("has missed events"), evidence: loss },
  ]);

  orders.work("billing", () => {});
  await node.advance(1_000);
  expect(await problemsOf(tool)).toMatchObject([
    { title: title("has dead letters"), evidence: loss },
  ]);
  await orders.consumerGroup("billing").discard([0]);
  await node.advance(1_000);
  expect(await problemsOf(tool)).toEqual([]);
});

test("a slow group is warned of the retention by bytes before it misses an event", {
  tags: "slow",
}, async () => {
  await using node = await createTestNode();
  await using tool = await node.diagnostics.inspect(node.peer);
  const orders = await openLog(node, { bytes: 100_000 });
  const value = "x".repeat(1_000);
  orders.work("billing", (_, { offset }) => offset >= 200 && node.sleep(minute));
  for (let at = 0; at < 6; at++) {
    await appendMany(orders, 40, value);
    await node.advance(1_000);
  }
  expect(await problemsOf(tool)).toEqual([]);
  await appendMany(orders, 50, value);
  await node.advance(1_000);
  expect(await problemsOf(tool)).toMatchObject([
    { title: title("will soon miss events"), remedy: expect.stringContaining("add workers") },
  ]);
  expect(await orders.consumerGroup("billing").status()).toMatchObject({ missed: 0 });
});

test("a group whose failing events have used up its reserve in a full key space is reported", {
  tags: "slow",
}, async () => {
  await using node = await createTestNode({ quotaBytes: 200_000 });
  await using tool = await node.diagnostics.inspect(node.peer);
  const orders = await openLog(node);
  while (await orders.append("x".repeat(2_000)).catch(() => false));
  let isDown = true;
  const handle = (_: string, { offset }: { offset: number }) => {
    if (offset >= 5 && isDown) throw new Error("not yet");
  };
  orders.work("billing", handle, { retry: { attempts: 2, backoffMs: 10 * minute } });
  await untilMeasured(node);
  const stopped = expect.objectContaining({ severity: "error", title: title("waits for room") });
  expect(await problemsOf(tool)).toContainEqual(stopped);

  isDown = false;
  await node.advance(20 * minute);
  expect(await orders.consumerGroup("billing").status()).toMatchObject({ lag: 0 });
  expect(await problemsOf(tool)).not.toContainEqual(stopped);
});

test("a key with more waiting events than its group can save is warned of the retention, and reported as overtaken", async () => {
  lowerLimits(logLimits, { savedBytes: 10_000 });
  await using node = await createTestNode();
  await using tool = await node.diagnostics.inspect(node.peer);
  const orders = await openLog(node, { forMs: 20 * minute });
  const retry = { attempts: 2, backoffMs: 100 * minute };
  orders.work("billing", () => Promise.reject(new Error("down")), { retry });
  await orders.appendMany(Array.from({ length: 10 }, () => ({ value: "lamp", key: "ada" })));
  await node.advance(11 * minute);
  expect(await problemsOf(tool)).toMatchObject([{ title: title("will soon miss events") }]);
  await node.advance(10 * minute);
  expect(await problemsOf(tool)).toMatchObject([
    { title: title("has missed events"), evidence: expect.stringContaining("removed 6 events") },
  ]);
});

test("a group whose postponed keys hold up all others is reported", async () => {
  lowerLimits(logLimits, { cursors: 2 });
  await using node = await createTestNode();
  await using tool = await node.diagnostics.inspect(node.peer);
  const orders = await openLog(node);
  orders.work("billing", (_, { key }) => {
    if (key !== "eve") throw new RetryLaterError("not yet", { delayMs: 20 * minute });
  });
  const keys = ["ada", "ada", "bob", "bob", "eve"];
  await orders.appendMany(keys.map((key) => ({ value: "lamp", key })));
  await node.advance(11 * minute);
  expect(await problemsOf(tool)).toMatchObject([
    {
      title: title("is held up by waiting events"),
      evidence: expect.stringContaining("the limit of 2 keys with waiting events"),
      remedy: expect.stringContaining("queues remove NAME --key KEY"),
    },
  ]);
  await orders.consumerGroup("billing").discard([0, 1]);
  await node.advance(minute);
  expect(await problemsOf(tool)).toEqual([]);
});

test("a group at the limit of its started events is reported, also while one of them runs", async () => {
  lowerLimits(logLimits, { heldBytes: 4 * logLimits.overheadBytes });
  await using node = await createTestNode();
  await using tool = await node.diagnostics.inspect(node.peer);
  const orders = await openLog(node);
  orders.work(
    "billing",
    async (_, { offset }) => {
      if (offset === 0) await node.sleep(minute);
      throw new RetryLaterError("not yet", { delayMs: offset === 0 ? 1 : 20 * minute });
    },
    { concurrency: 4 },
  );
  await appendMany(orders, 5);
  await node.advance(6.5 * minute);
  expect(await orders.consumerGroup("billing").status()).toMatchObject({ running: 1, pending: 3 });
  expect(await problemsOf(tool)).toMatchObject([
    {
      title: title("is held up by waiting events"),
      evidence: expect.stringContaining("not finished have reached the limit of 16"),
      remedy: expect.stringContaining("retry.attempts"),
    },
  ]);
  await orders.consumerGroup("billing").discard([1, 2, 3]);
  await node.advance(minute);
  expect(await problemsOf(tool)).toEqual([]);
});

test("a handler that hangs while events wait for its key is reported", {
  tags: "slow",
}, async () => {
  await using node = await createTestNode();
  const orders = await openLog(node);

  orders.work("billing", () => node.sleep(60 * minute), { concurrency: 2 });
  await orders.appendMany([
    { value: "lamp", key: "ada" },
    { value: "desk", key: "ada" },
  ]);
  for (let step = 0; step < 70; step++) await node.advance(5_000);
  expect(JSON.stringify(node.status.value)).toContain("worker.stalled");
  await node.advance(120 * minute);
});

test("the gauges count events, and a group is not counted as a queue too", async () => {
  await using node = await createTestNode();
  await using tool = await node.diagnostics.inspect(node.peer);
  const orders = await openLog(node);
  const handle = (event: string) => {
    if (event === "lost") throw new PermanentError("no card");
    if (event === "slow") throw new Error("not yet");
  };
  orders.work("billing", handle, { retry: { attempts: 2, backoffMs: 100 * minute } });
  await orders.appendMany([{ value: "lost" }, { value: "slow" }]);
  await appendMany(orders, 98);
  await untilMeasured(node);
  const ofGroup = (value: unknown) => ({ "orders#billing": value });
  expect(await gaugesOf(tool)).toEqual({
    log_events: { orders: 100 },
    log_bytes: { orders: expect.toSatisfy((bytes) => bytes > 400) },
    log_next_offset: { orders: 100 },
    log_missing_items: { orders: 0 },
    log_group_lag: ofGroup(1),
    log_group_oldest_seconds: ofGroup(expect.toSatisfy((age) => age >= 1 && age <= 7)),
    log_group_missed: ofGroup(0),
    log_group_dead_letters: ofGroup(1),
    log_group_workers: ofGroup(1),
  });
  expect((await listCollections(node.data).next()).value).toMatchObject([
    { name: "orders", kind: "event-log", size: 100 },
    { name: "orders#billing", kind: "consumer-group", size: 2 },
  ]);
});

test("the gauges of a log disappear when it is dropped", async () => {
  await using node = await createTestNode();
  await using tool = await node.diagnostics.inspect(node.peer);
  await appendMany(await openLog(node), 3);
  await untilMeasured(node);
  expect(await gaugesOf(tool)).toMatchObject({ log_group_lag: { "orders#billing": 3 } });
  await node.data.drop("orders");
  await untilMeasured(node);
  expect(Object.values(await gaugesOf(tool)).flatMap(Object.keys)).toEqual([]);
});
