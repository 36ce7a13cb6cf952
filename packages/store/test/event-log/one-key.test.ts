// What an operator sees of one key of a consumer group, and how its events are removed.
import { PermanentError } from "@mosaik/primitives";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { readPage } from "../../src/engine/common-operations.ts";
import { encodeKey } from "../../src/engine/encoding/key-format.ts";
import { call } from "../../src/engine/operation.ts";
import { Registry } from "../../src/engine/registry.ts";
import { prefixRange } from "../../src/engine/table.ts";
import { queueKeys } from "../../src/jobs/queue/operations/records/queue-keys.ts";
import {
  removeKey,
  type UnfinishedRemoval,
} from "../../src/replay/consumer-groups/operations/key-removal.ts";
import { groupRef } from "../../src/replay/event-log/group-names.ts";
import { defineEventLog, type EventLog } from "../../src/replay/event-log/index.ts";
import { logLimits } from "../../src/replay/event-log/operations/limits.ts";
import { builtInKinds } from "../../src/server/kinds.ts";
import { describeCollection } from "../../src/server/tools/collections.ts";
import { type NamedQueue, openQueueByName } from "../../src/server/tools/open.ts";
import { type Client, type Cluster, inCluster } from "../cluster.ts";
import { collect } from "../jobs/setup.ts";
import { append, numbers, range, untilDone, withLog } from "./setup.ts";

const dead = { key: "dead" };
const isEven = (value: number) => value % 2 === 0;
const evenIsDead = (value: number) => (isEven(value) ? "dead" : "well");
const patiently = { retry: { attempts: 1_000, backoffMs: 60_000, maxBackoffMs: 60_000 } };

/** Starts a worker at which the events fail whose keys begin with `dead`, until `isDown` is reset. */
function work(log: EventLog<number>) {
  const state = { isDown: true, started: [] as number[], handled: [] as number[] };
  const worker = log.work(
    "g",
    (value, { key }) => {
      state.started.push(value);
      if (state.isDown && key?.startsWith("dead")) throw new Error("the customer answered 500");
      state.handled.push(value);
    },
    { ...patiently, concurrency: 4, onGap: () => {} },
  );
  return Object.assign(state, { worker });
}

/** Creates the group, and leaves it without a worker. */
async function createGroup(log: EventLog<number>, cluster: Cluster): Promise<void> {
  const { worker } = work(log);
  await cluster.sleep(500);
  await worker.close();
}

const jobsOf = (node: Client) => openQueueByName(node.data, "events#g");
const offsetsOf = (jobs: readonly { readonly id: string }[]) => jobs.map(({ id }) => Number(id));

async function pagesOf(queue: NamedQueue, limit: number, reverse: boolean): Promise<number[][]> {
  const pages: number[][] = [];
  let cursor: string | undefined;
  do {
    const page = await queue.page(dead, { limit, reverse, cursor });
    pages.push(offsetsOf(page.jobs));
    cursor = page.cursor;
  } while (cursor !== undefined);
  return pages;
}

/** Makes one write of a removal. */
function removeSome(node: Client, unfinished?: UnfinishedRemoval) {
  const request = { key: encodeKey("dead"), sparesDeadLetters: false, unfinished };
  return node.data.client.run(call(groupRef(numbers(), "g"), removeKey, request));
}

it("the status names the ten keys with the most waiting events, and the report names none", () =>
  withLog({}, async (log, cluster, node) => {
    work(log);
    for (const n of range(1, 13)) await append(log, range(0, 3 * n + 1), () => `dead-${n}`);
    await cluster.sleep(1_000);
    const waitingKeys = range(3, 13)
      .reverse()
      .map((n) => ({ key: `dead-${n}`, waiting: 3 * n }));
    expect((await log.consumerGroup("g").status())?.waitingKeys).toEqual(waitingKeys);
    expect((await log.status()).groups[0]?.waitingKeys).toEqual(waitingKeys);
    const report = await describeCollection(node.data, "events#g");
    expect(report?.group?.pending).toBe(246);
    expect(JSON.stringify(report)).not.toContain("dead-");
  }));

it("the status names a key that was cut in the middle of a character", () =>
  withLog({}, async (log, cluster) => {
    const key = "dead-😀".slice(0, -1);
    work(log);
    await append(log, range(0, 3), () => key);
    await cluster.sleep(1_000);
    expect((await log.status()).groups[0]?.waitingKeys).toEqual([{ key, waiting: 2 }]);
  }));

describe("the listing of a key", () => {
  it("has its job, its waiting events and those ahead of the group, in both directions", () =>
    withLog({}, async (log, cluster, node) => {
      const { worker } = work(log);
      await append(log, range(0, 800), evenIsDead);
      await cluster.sleep(1_000);
      await worker.close();
      await append(log, range(800, 900), evenIsDead);
      const queue = await jobsOf(node);
      const all = range(0, 900).filter(isEven);
      const jobs = await collect(queue.jobs(dead));
      expect(jobs.map(({ id, state, value, key }) => [id, state, value, key])).toEqual(
        all.map((n) => [String(n), n === 0 ? "delayed" : "waiting", n, "dead"]),
      );
      for (const limit of [1, 25, 256]) {
        expect((await pagesOf(queue, limit, false)).flat()).toEqual(all);
        expect((await pagesOf(queue, limit, true)).flat()).toEqual(all.toReversed());
      }
      const states = ["waiting", "failed", "delayed"] as const;
      const byState = await collect(queue.jobs({ ...dead, state: states }));
      expect(offsetsOf(byState)).toEqual([...all.slice(1), 0]);
      const found = await Promise.all(["2", "3", "801", "900", "02"].map((id) => queue.get(id)));
      expect(found.map((job) => job?.value)).toEqual([2, undefined, 801, undefined, undefined]);
    }));

  it("finds a few events among many large ones", () =>
    withLog({}, async (_, cluster, node) => {
      const log = await node.open(defineEventLog("texts", { schema: z.string() }));
      const worker = log.work("g", () => {});
      await cluster.sleep(500);
      await worker.close();
      const value = "x".repeat(40_000);
      await log.appendMany(range(0, 100).map((n) => ({ value, key: n % 45 ? "well" : "dead" })));
      const queue = await openQueueByName(node.data, "texts#g");
      expect(offsetsOf(await collect(queue.jobs(dead)))).toEqual([0, 45, 90]);
      expect(await log.consumerGroup("g").discardKey("dead")).toEqual([0, 45, 90]);
    }));
});

describe("the removal of a key", () => {
  it("takes its dead letters, its job and its waiting events, and nothing else", () =>
    withLog({}, async (log, cluster, node) => {
      const first = log.work("g", () => Promise.reject(new PermanentError("gone")));
      await append(log, [0, 1], evenIsDead);
      await untilDone(log, cluster);
      await first.close();
      const state = work(log);
      await append(log, range(2, 400), evenIsDead);
      await cluster.sleep(1_000);
      const removed = await (await jobsOf(node)).removeMany(dead);
      expect(offsetsOf(removed)).toEqual(range(0, 400).filter(isEven));
      expect(removed.slice(0, 3).map((job) => job.state)).toEqual(["failed", "delayed", "waiting"]);
      const status = await log.consumerGroup("g").status();
      expect(status).toMatchObject({ lag: 0, deadLetters: 1, waitingKeys: [] });
      state.isDown = false;
      await append(log, [400, 402], evenIsDead);
      await untilDone(log, cluster);
      expect(state.started.filter(isEven)).toEqual([2, 400, 402]);
    }));

  it("spares the dead letters if it is a cancellation, and refuses to take only one state", () =>
    withLog({}, async (log, cluster, node) => {
      const fail = (value: number) =>
        Promise.reject(value === 0 ? new PermanentError("gone") : new Error("500"));
      log.work("g", fail, patiently);
      await append(log, range(0, 10), () => "dead");
      await cluster.sleep(1_000);
      const queue = await jobsOf(node);
      await expect(queue.removeMany({ ...dead, state: "waiting" })).rejects.toThrow(RangeError);
      await expect(log.consumerGroup("g").discardKey(7 as never)).rejects.toThrow(TypeError);
      expect(await queue.cancelMany(dead)).toBe(9);
      expect(await log.consumerGroup("g").status()).toMatchObject({ lag: 0, deadLetters: 1 });
    }));

  it("aborts the running event, and the rest of its batch never starts", () =>
    withLog({}, async (log, cluster, node) => {
      await append(log, range(0, 600), () => "dead");
      const seen: unknown[] = [];
      log.work("g", async (value, { signal }) => {
        if (value >= 50) seen.push(value);
        if (value !== 50) return;
        await new Promise((resolve) => signal.addEventListener("abort", resolve));
        await cluster.sleep(2_000);
        seen.push(signal.reason.code);
      });
      while (seen.length === 0) await cluster.sleep(5);
      const listed = await collect((await jobsOf(node)).jobs(dead));
      expect(offsetsOf(listed).filter((n) => n >= 50)).toEqual(range(50, 600));
      expect(listed.find(({ id }) => id === "50")?.state).toBe("running");
      const removed = await log.consumerGroup("g").discardKey("dead");
      expect(removed.filter((n) => n >= 50)).toEqual(range(50, 600));
      await append(log, [600], () => "dead");
      await untilDone(log, cluster);
      expect(seen).toEqual([50, "JOB_CANCELLED", 600]);
    }));

  it("covers the events that the group has not come to, and leaves nothing behind", () =>
    withLog({}, async (log, cluster, node) => {
      await createGroup(log, cluster);
      await append(log, range(0, 200), evenIsDead);
      const group = log.consumerGroup("g");
      expect(await group.discardKey("dead")).toEqual(range(0, 200).filter(isEven));
      await append(log, [200, 201], evenIsDead);
      expect(await group.discardKey("dead")).toEqual([200]);
      await append(log, [202], evenIsDead);
      expect((await group.status())?.lag).toBe(102);
      expect((await describeCollection(node.data, "events#g"))?.group?.lag).toBe(102);
      expect(offsetsOf(await collect((await jobsOf(node)).jobs(dead)))).toEqual([202]);
      const state = Object.assign(work(log), { isDown: false });
      await untilDone(log, cluster);
      expect(state.started.filter(isEven)).toEqual([202]);
      expect(state.handled).toHaveLength(102);
      const notes = await node.data.client.run(
        call(groupRef(numbers(), "g"), readPage, {
          ...prefixRange(queueKeys.removedKey),
          limit: 9,
        }),
      );
      expect(notes.entries).toEqual([]);
    }));

  it("is undone by a seek", () =>
    withLog({}, async (log, cluster) => {
      await createGroup(log, cluster);
      await append(log, range(0, 10), evenIsDead);
      const group = log.consumerGroup("g");
      await group.discardKey("dead");
      await group.seek("first");
      await group.discardKey("well");
      expect((await group.status())?.lag).toBe(5);
      const state = Object.assign(work(log), { isDown: false });
      await untilDone(log, cluster);
      expect(state.started).toEqual([0, 2, 4, 6, 8]);
    }));

  it("holds if the retention overtakes the group", () =>
    withLog({ retain: { forMs: 10_000 } }, async (log, cluster) => {
      await createGroup(log, cluster);
      await append(log, range(0, 10), () => "dead");
      await cluster.sleep(8_000);
      await append(log, range(10, 20), evenIsDead);
      await log.consumerGroup("g").discardKey("dead");
      await cluster.sleep(4_000);
      expect((await log.consumerGroup("g").status())?.lag).toBeGreaterThanOrEqual(6);
      const state = Object.assign(work(log), { isDown: false });
      await untilDone(log, cluster);
      expect(state.started).toEqual([11, 13, 15, 17, 19]);
    }));

  it("lets only other keys start between its writes, and spares later events", () =>
    withLog({}, async (log, cluster, node) => {
      const state = work(log);
      const count = 2 * logLimits.scannedEvents + 100;
      await append(log, range(0, count), () => "dead");
      await cluster.sleep(1_000);
      state.isDown = false;
      let step = await removeSome(node);
      const removed = [...step.jobs.map(({ offset }) => offset), ...step.waiting];
      expect(step.unfinished).toBeDefined();
      await append(log, [-2, -1, -4], evenIsDead);
      while (step.unfinished !== undefined) {
        await cluster.sleep(logLimits.removalHoldMs - 1_000);
        expect(state.handled).toEqual([-1]);
        step = await removeSome(node, step.unfinished);
        removed.push(...step.waiting);
      }
      await cluster.sleep(500);
      expect(removed).toEqual(range(0, count));
      expect(state.handled).toEqual([-1, -2, -4]);
    }));

  it("frees the key if its client goes away, and the rest runs in order", () =>
    withLog({}, async (log, cluster, node) => {
      const state = work(log);
      const count = logLimits.scannedEvents + 100;
      await append(log, range(0, count), () => "dead");
      await cluster.sleep(1_000);
      state.isDown = false;
      const { waiting } = await removeSome(node);
      await cluster.sleep(logLimits.removalHoldMs + 2_000);
      expect(state.handled.length).toBeGreaterThan(0);
      expect([0, ...waiting, ...state.handled]).toEqual(range(0, count));
    }));

  it("takes a few dozen writes for 100,000 events", { tags: "slow" }, () =>
    withLog({}, async (log, cluster, node) => {
      const { worker } = work(log);
      await append(log, range(0, 50_000), () => "dead");
      await cluster.sleep(2_000);
      await worker.close();
      await append(log, range(50_000, 100_000), () => "dead");
      const sizes: number[] = [];
      let unfinished: UnfinishedRemoval | undefined;
      do {
        const step = await removeSome(node, unfinished);
        sizes.push(step.jobs.length + step.waiting.length);
        unfinished = step.unfinished;
      } while (unfinished !== undefined);
      expect(sizes.reduce((a, b) => a + b)).toBe(100_000);
      expect(sizes.length).toBeLessThanOrEqual(26);
      expect(Math.max(...sizes)).toBeLessThanOrEqual(2 * logLimits.scannedEvents);
      expect((await log.consumerGroup("g").status())?.lag).toBe(0);
    }),
  );

  it("is refused at level 2, and covers the cursors of that level after the rise", () =>
    inCluster(async (cluster) => {
      const registry = new Registry(builtInKinds, 2);
      const server = await cluster.dataNode({ founders: 1, registry });
      const node = await cluster.client();
      const log = await node.open(numbers());
      const { worker } = work(log);
      await append(log, range(0, 1_200), evenIsDead);
      await cluster.sleep(2_000);
      await worker.close();
      const [group, queue] = [log.consumerGroup("g"), await jobsOf(node)];
      const before = await group.status();
      expect(before).toMatchObject({ lag: 600 });
      expect(before).not.toHaveProperty("waitingKeys");
      await expect(queue.removeMany(dead)).rejects.toMatchObject({
        code: "UNSUPPORTED",
        message: expect.stringContaining("nothing was removed"),
      });
      expect(await group.status()).toEqual(before);
      expect(offsetsOf(await collect(queue.jobs(dead)))).toEqual([0]);
      expect(await queue.get("2")).toBeUndefined();
      await group.discard([1_100]);

      await server.close();
      await cluster.restart(server, {}, { registry: new Registry(builtInKinds, 3) });
      await cluster.sleep(15_000);
      const left = range(0, 1_200).filter((n) => isEven(n) && n !== 1_100);
      expect((await pagesOf(queue, 256, true)).flat()).toEqual(left.toReversed());
      expect(await group.discardKey("dead")).toEqual(left);
      expect((await group.status())?.lag).toBe(0);
    }));
});
