import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as realSleep } from "node:timers/promises";
import { fileStorage } from "@mosaik/groups/node";
import { sleep } from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import { expect, onTestFinished, test } from "vitest";
import { z } from "zod";
import {
  createGroupKey,
  defineCustomMachine,
  defineMachine,
  defineQueue,
  silentLogger,
} from "../../src/index.ts";
import { createTestCluster, createTestNode } from "../../src/testing.ts";

/** With this, a test hangs if time waits for something that needs virtual time. */
const patienceMs = 86_400_000;

test("time waits for the real work of an added service, but not for its virtual timers", async () => {
  const passedMs: number[] = [];
  const create = async ({ clock }: ServiceContext) => {
    const work = async () => {
      const before = clock.now();
      await realSleep(20);
      passedMs.push(clock.now() - before);
    };
    await work();
    return { work, close: work, nap: () => sleep(clock, 1_000) };
  };
  const node = await createTestNode({
    patienceMs,
    services: { own: { dependencies: [], create } },
  });
  await node.own.work();
  await node.own.nap();
  await node.close();
  expect(passedMs).toEqual([0, 0, 0]);
});

test("time waits for a group's storage on the real disk", { tags: "slow" }, async () => {
  const folder = await mkdtemp(join(tmpdir(), "mosaik-kit-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  await using node = await createTestNode({ patienceMs });
  const Counter = defineMachine("counter", {
    initial: () => ({ count: 0 }),
    apply: { add: (state) => ++state.count },
  });
  const options = { key: createGroupKey(), founders: [node.peer], storage: fileStorage(folder) };
  const group = await node.groups.join(Counter, options);
  await group.execute("add");
  const before = node.now();
  for (let count = 0; count < 5; count++) await group.execute("add");
  expect(node.now()).toBe(before);
});

test("time waits while a machine opens its files", async () => {
  await using cluster = await createTestCluster({ dataNodes: 1, log: silentLogger });
  const node = await cluster.addNode({ hasDisk: true });
  const Unreadable = defineCustomMachine("unreadable", {
    create: () => ({ snapshot: () => [], restore: () => {} }),
    open: () => realSleep(20).then(() => Promise.reject(new Error("unreadable"))),
    apply: { touch: () => {} },
  });
  const before = node.now();
  const joining = node.groups.join(Unreadable, { key: createGroupKey(), founders: [node.peer] });
  await expect(joining).rejects.toMatchObject({ code: "STORAGE_FAILED" });
  expect(node.now()).toBe(before);
});

test("time waits while a worker thread loads and runs a job", { tags: "slow" }, async () => {
  await using node = await createTestNode({ patienceMs });
  const queue = await node.open(defineQueue("renders", { schema: z.string() }));
  const before = node.now();
  queue.workInThreads(
    new URL(
      "data:text/javascript,export default () => new Promise((done) => setTimeout(done, 20))",
    ),
  );
  await queue.waitFor(await queue.add("report"));
  expect(node.now()).toBe(before);
});
