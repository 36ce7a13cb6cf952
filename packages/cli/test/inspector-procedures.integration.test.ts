import { createLogger, createNode, defineSignal } from "mosaik";
import * as v from "valibot";
import { afterAll, expect, test } from "vitest";
import { inspectorLimits } from "../src/inspector/config.ts";
import { procedures } from "../src/inspector/procedures/index.ts";
import { defineEventLog, defineMap, defineQueue, servingSpace } from "./other-space.ts";

Object.assign(inspectorLimits, { scannedMax: 1_000 }); // One page, so that the test needs few collections.

const log = createLogger(() => {}); // Each dead letter is a warning.
const node = await createNode({
  network: "procedures",
  log,
  data: "memory",
  ...servingSpace,
  mdns: false,
});
afterAll(() => node.close());
const context = { node, readKey: undefined, signal: new AbortController().signal };

test("failed jobs are removed in several calls, and those that have failed since are kept", async () => {
  const queue = await node.open(
    defineQueue("rows", { schema: v.number(), retry: { attempts: 1 } }),
  );
  await using _worker = queue.work(() => Promise.reject(new Error("no price")), {
    concurrency: 256,
  });
  await Promise.all(Array.from({ length: 1_100 }, (_, row) => queue.add(row)));
  await expect.poll(() => queue.counts(), { timeout: 50_000 }).toMatchObject({ failed: 1_100 });
  const untilMs = Math.max(...(await queue.failures()).map(({ lastAt }) => lastAt.getTime()));
  await queue.add(0, { id: "later", delayMs: 10 });
  await expect.poll(() => queue.counts(), { timeout: 50_000 }).toMatchObject({ failed: 1_101 });

  const input = { queue: "rows", change: "remove", untilMs } as const;
  const first = await procedures["queue.changeFailed"].run(input, context);
  expect(first.cursor).toBeDefined();
  const second = await procedures["queue.changeFailed"].run(
    { ...input, cursor: first.cursor },
    context,
  );
  expect(second).toEqual({ changed: 1_100 - first.changed, leftOut: 0, cursor: undefined });
  expect((await queue.page({ state: "failed" })).jobs).toMatchObject([{ id: "later" }]);
}, 120_000);

test("two users who retry all failed jobs at the same moment run each job once", async () => {
  const queue = await node.open(
    defineQueue("twice", { schema: v.number(), retry: { attempts: 1 } }),
  );
  let runs = 0;
  const fail = (): Promise<void> => Promise.reject(new Error(`run ${++runs}`));
  await using _worker = queue.work(fail, { concurrency: 256 });
  const untilFailed = () =>
    expect.poll(() => queue.counts(), { timeout: 50_000 }).toMatchObject({ failed: 600 });
  await Promise.all(Array.from({ length: 600 }, (_, row) => queue.add(row)));
  await untilFailed();
  const untilMs = Math.max(...(await queue.failures()).map(({ lastAt }) => lastAt.getTime()));
  const input = { queue: "twice", change: "retry", untilMs } as const;
  const retry = () => procedures["queue.changeFailed"].run(input, context);
  // The second user finds nothing left, instead of racing with the first for the same list.
  expect(await Promise.all([retry(), retry()])).toMatchObject([
    { changed: 600, leftOut: 0 },
    { changed: 0, leftOut: 0 },
  ]);
  await untilFailed();
  expect(runs).toBe(1_200);
}, 120_000);

test("the row of a retried job does not show the error from before the retry", async () => {
  const queue = await node.open(
    defineQueue("mended", { schema: v.number(), retry: { attempts: 1 } }),
  );
  const { id } = await queue.add(1);
  {
    await using _worker = queue.work(() => Promise.reject(new Error("broken")));
    await expect.poll(() => queue.counts(), { timeout: 20_000 }).toMatchObject({ failed: 1 });
  }
  const input = { queue: "mended", filter: { idPrefix: id }, start: "" };
  const reasons = async () =>
    (await procedures["queue.jobs"].run(input, context)).jobs.map(({ reason }) => reason);
  expect(await reasons()).toEqual([expect.stringContaining("broken")]);
  await queue.retryMany([id]);
  expect(await reasons()).toEqual([undefined]);
}, 60_000);

test("the row of a sleeping job says what it waits for", async () => {
  const Approval = defineSignal("approval", { schema: v.boolean() });
  const queue = await node.open(defineQueue("asking", { schema: v.number() }));
  await using _worker = queue.work(
    async (_, run) => void (await run.race("manager", { approval: Approval })),
    { steps: ["manager"] },
  );
  await queue.add(1);
  const rows = async () =>
    (
      await procedures["queue.jobs"].run(
        { queue: "asking", filter: { state: "sleeping" }, start: "" },
        context,
      )
    ).jobs;
  await expect
    .poll(rows, { timeout: 20_000 })
    .toMatchObject([{ waiting: { waits: [{ signals: ["approval"] }] } }]);
}, 60_000);

test("a list reads only the beginning of a large catalog, says so, and still finds the queues", async () => {
  const names = Array.from({ length: 1_100 }, (_, at) => `cart-${1_000 + at}`);
  await Promise.all(names.map((name) => node.open(defineMap(name, { schema: v.number() }))));
  await (await node.open(defineQueue("tasks", { schema: v.number() }))).add(1);
  const search = (search: string) => procedures["collection.list"].run({ search }, context);
  expect(await search("cart-1999")).toMatchObject({ collections: [{ name: "cart-1999" }] });
  expect(await search("art-2000")).toEqual({ collections: [], hasMore: true, silentSpaces: [] });
  // The start of a name reaches beyond that.
  expect(await search("cart-2000")).toMatchObject({ collections: [{ name: "cart-2000" }] });
  expect((await search("cart-20")).collections).toHaveLength(100);
  const { largest, isCut } = await procedures["data.largest"].run({}, context);
  expect([isCut, largest.some(({ name }) => name === "tasks")]).toEqual([true, true]);
  expect(await procedures["data.features"].run({}, context)).toMatchObject({
    collections: true,
    queues: true,
    logs: false,
  });
}, 120_000);

test("the dialog that moves a group says what the move would do", async () => {
  const events = await node.open(defineEventLog("payments", { schema: v.number() }));
  await events.appendMany([{ value: 1 }, { value: 2 }]);
  await using _worker = events.work("billing", () => {});
  const billing = events.consumerGroup("billing");
  await expect.poll(() => billing.status(), { timeout: 20_000 }).toMatchObject({ lag: 0 });
  const input = { log: "payments", group: "billing", to: "first" } as const;
  expect(await procedures["log.moveEffect"].run(input, context)).toMatchObject({
    span: { from: 2, to: 0 },
  });
}, 60_000);
