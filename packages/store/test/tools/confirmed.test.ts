import { discovery } from "@mosaik/discovery";
import { downloadSnapshot, groups, uploadSnapshot } from "@mosaik/groups";
import { PermanentError } from "@mosaik/primitives";
import { diagnostics } from "@mosaik/transport";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { defineList, defineMap } from "../../src/index.ts";
import {
  changeJobAsSeen,
  describeWithExtent,
  dropAsSeen,
  moveAsSeen,
  moveData,
  previewSeek,
  revisionOfJob,
  wiredDataNode,
} from "../../src/internal.ts";
import { defineQueue } from "../../src/jobs/index.ts";
import type { EventLog } from "../../src/replay/event-log/index.ts";
import { type Client, type Cluster, inCluster } from "../cluster.ts";
import { append, numbers, range, untilDone } from "../event-log/setup.ts";
import { space, startDataNode } from "./other-space.ts";

const Jobs = defineQueue("jobs", { schema: z.number(), space });
const Events = numbers({ space });

/** Runs a test with a client that has opened a log of numbers. */
function withLog(test: (log: EventLog<number>, cluster: Cluster, node: Client) => Promise<void>) {
  return inCluster(async (cluster) => {
    await startDataNode(cluster);
    const node = await cluster.client();
    await test(await node.open(Events), cluster, node);
  });
}

/** Looks at what a move of the group `g` would do, and returns the function that confirms it. */
async function askToMove({ data }: Client, to: "first" | "latest" | number) {
  const revived = (await describeWithExtent(data, "events#g"))?.extent.revived ?? 0;
  const preview = await previewSeek(data.client, Events, "g", to);
  if (preview === undefined) throw new Error("there is no group");
  return () => moveAsSeen(data, { log: "events", group: "g", to }, { ...preview, revived });
}

/** Looks at a collection, and returns the function that drops it. */
async function askToDrop({ data }: Client, name: string) {
  const seen = await describeWithExtent(data, name);
  return () => dropAsSeen(data, name, seen?.extent ?? {});
}

/** Keeps calling `write`, and returns the function that stops it. */
function keepWriting(write: () => Promise<unknown>): () => Promise<void> {
  let isOn = true;
  const writing = (async () => {
    while (isOn) await write();
  })();
  return () => {
    isOn = false;
    return writing;
  };
}

async function until(cluster: Cluster, holds: () => Promise<boolean>): Promise<void> {
  while (!(await holds())) await cluster.sleep(20);
}

describe("a confirmed move", () => {
  it(
    "goes through under busy workers and producers, and skips no event that came later",
    { tags: "slow" },
    () =>
      withLog(async (log, cluster) => {
        const operator = await cluster.client();
        await append(log, range(0, 150));
        const handled: number[] = [];
        log.work("g", (value) => cluster.sleep(8).then(() => handled.push(value)), {
          concurrency: 1,
        });
        await until(cluster, async () => handled.length > 0);
        const confirm = await askToMove(operator, "latest");
        let next = 150;
        const stop = keepWriting(() => log.append(next++));
        await cluster.sleep(30);
        expect(await confirm()).toBeGreaterThan(0);
        await stop();
        await untilDone(log, cluster);
        expect(handled).not.toContain(149);
        expect(handled.filter((value) => value >= 150).sort((a, b) => a - b)).toEqual(
          range(150, next),
        );
      }),
  );

  it("to the end discards the stuck events that were seen, even if the workers have passed that end", () =>
    withLog(async (log, cluster, node) => {
      await append(log, range(0, 3), () => "stuck");
      const handled: number[] = [];
      const handle = (value: number): void => {
        if (value < 3 || value === 4) throw new Error("down");
        handled.push(value);
      };
      log.work("g", handle, { retry: { attempts: 100, backoffMs: 60_000, maxBackoffMs: 60_000 } });
      await cluster.sleep(500);
      const confirm = await askToMove(node, "latest");
      await append(log, [3, 4]);
      await cluster.sleep(500);
      expect(await confirm()).toBe(3);
      await cluster.sleep(500);
      expect(handled).toEqual([3]);
      expect(await log.consumerGroup("g").status()).toMatchObject({ lag: 1, deadLetters: 0 });
    }));

  it("does not discard a dead letter that was retried meanwhile", () =>
    withLog(async (log, cluster, node) => {
      await append(log, [0]);
      const worker = log.work("g", () => Promise.reject(new PermanentError("no")));
      await untilDone(log, cluster);
      await worker.close();
      await append(log, range(1, 5));
      const confirm = await askToMove(node, "latest");
      await log.consumerGroup("g").retry([0]);
      await expect(confirm()).rejects.toThrow("has had dead letters retried or removed");
      expect(await log.consumerGroup("g").status()).toMatchObject({ lag: 5 });
    }));

  it("never discards more than was seen, whenever a seek comes between", { tags: "slow" }, () =>
    withLog(async (log, cluster) => {
      const operator = await cluster.client();
      const group = log.consumerGroup("g");
      await append(log, range(0, 120));
      const worker = log.work("g", () => {});
      await untilDone(log, cluster);
      await worker.close();
      const outcomes = new Set<unknown>();
      for (let delayMs = 0; delayMs < 40; delayMs++) {
        await group.seek("latest");
        const confirm = await askToMove(operator, 100);
        const seeking = cluster.sleep(delayMs).then(() => group.seek("first"));
        outcomes.add(await confirm().catch(({ code }) => code));
        await seeking;
      }
      expect(outcomes).toEqual(new Set(["REJECTED", 0]));
    }),
  );
});

describe("a confirmed drop", () => {
  it("spares a collection with an entry that was not seen, even at the same size", () =>
    withLog(async (_log, _cluster, node) => {
      const map = await node.open(defineMap("map", { schema: z.number(), space }));
      await map.set("a", 1);
      const confirm = await askToDrop(node, "map");
      await map.set("b", 2);
      await expect(confirm()).rejects.toThrow("has got more entries");
      await map.delete("a");
      await expect(confirm()).rejects.toThrow("has been written to");
      expect(await map.get("b")).toBe(2);
    }));

  it("goes through while a list is consumed, and while a queue is worked on", () =>
    withLog(async (_log, cluster, node) => {
      const operator = await cluster.client();
      const list = await node.open(defineList("list", { schema: z.number(), space }));
      await Promise.all(range(0, 100).map((value) => list.push(value)));
      const dropList = await askToDrop(operator, "list");
      const stop = keepWriting(() => list.shift());
      expect(await dropList()).toBe(true);
      await stop();

      const queue = await node.open(Jobs);
      await queue.addMany(range(0, 100).map((value) => ({ value })));
      let runs = 0;
      queue.work(() => cluster.sleep(8).then(() => void runs++), { concurrency: 1 });
      const dropQueue = await askToDrop(operator, "jobs");
      await until(cluster, async () => runs > 5);
      expect(await dropQueue()).toBe(true);
      expect(runs).toBeLessThan(100);
    }));

  it("spares a queue with a job that was not seen, even at the same size", () =>
    withLog(async (_log, _cluster, node) => {
      const queue = await node.open(Jobs);
      await queue.add(1, { id: "a" });
      const afterRemoval = await askToDrop(node, "jobs");
      await queue.remove("a");
      await queue.add(2, { id: "b" });
      await expect(afterRemoval()).rejects.toThrow("has got more jobs");
      const afterReplacement = await askToDrop(node, "jobs");
      await queue.add(3, { id: "b", replace: true });
      await expect(afterReplacement()).rejects.toThrow("has got more jobs");
      expect(await (await askToDrop(node, "jobs"))()).toBe(true);
    }));

  it("spares the copy in another space, which the client has followed", () =>
    inCluster(async (cluster) => {
      const server = await cluster.start({
        discovery: discovery(),
        diagnostics: diagnostics(),
        groups: groups(),
        dataNode: wiredDataNode({ founders: 1, space: "default", storage: cluster.newStorage() }),
      });
      await cluster.dataNode({ founders: 1, space: "other" });
      const node = await cluster.client();
      await cluster.until(() => node.data.client.spaces().served.includes("other"), 60_000);
      const map = await node.open(defineMap("map", { schema: z.number() }));
      await map.set("a", 1);
      const tool = await server.diagnostics.inspect(server.peer);
      const backup: Uint8Array[] = [];
      for await (const part of downloadSnapshot(tool, server.dataNode.group.id)) backup.push(part);
      await moveData(node.data.client, { collections: ["map"], to: "other" }, { drainMs: 0 });
      await map.get("a");
      await uploadSnapshot(tool, server.dataNode.group.id, backup);
      const seen = (await describeWithExtent(node.data, "map"))?.extent ?? {};
      const dropIn = (from: string) => dropAsSeen(node.data, "map", seen, { space: from });
      const outcome = await dropIn("default").catch(({ message }) => message);
      expect(await map.get("a")).toBe(1);
      expect(outcome).toContain("mosaik collections drop --space default map");
      expect(await dropIn("other")).toBe(true);
    }));

  it("spares a queue with a schedule that was not seen", () =>
    withLog(async (_log, _cluster, node) => {
      const queue = await node.open(Jobs);
      await queue.schedule("yearly", "0 0 29 2 *", 1);
      const seen = (await describeWithExtent(node.data, "jobs"))?.extent;
      const dropWith = (schedules: number) => dropAsSeen(node.data, "jobs", { ...seen, schedules });
      await expect(dropWith(0)).rejects.toThrow("has got another schedule");
      expect(await dropWith(1)).toBe(true);
    }));

  it("spares a queue with a new job, and a log with a new event, but not a group that merely lags more", () =>
    withLog(async (log, cluster, node) => {
      const queue = await node.open(Jobs);
      const worker = log.work("g", () => {});
      await untilDone(log, cluster);
      await worker.close();
      const dropQueue = await askToDrop(node, "jobs");
      const dropLog = await askToDrop(node, "events");
      const dropGroup = await askToDrop(node, "events#g");
      await queue.add(1);
      await log.append(1);
      await expect(dropQueue()).rejects.toThrow("has got more jobs");
      await expect(dropLog()).rejects.toThrow("has got more events");
      expect(await dropGroup()).toBe(true);
      expect(await (await node.open(Events)).status()).toMatchObject({
        nextOffset: 1,
        groups: [],
      });
    }));
});

it("a confirmed change of a job spares a later job with its id, and a job that was retried", () =>
  withLog(async (_log, cluster, node) => {
    const queue = await node.open(Jobs);
    const ask = async (change: "cancel" | "remove" | "restart") => {
      const job = await queue.get("a");
      const revision = job === undefined ? "" : revisionOfJob(job);
      return () => changeJobAsSeen(node.data, { queue: "jobs", id: "a", revision, change });
    };
    await queue.add(1, { id: "a", delayMs: 60_000 });
    const cancelFirst = await ask("cancel");
    await cluster.sleep(50);
    await queue.add(2, { id: "a", delayMs: 60_000, replace: true });
    expect(await cancelFirst()).toBe(false);
    const cancelSecond = await ask("cancel");
    await queue.promote("a");
    expect(await cancelSecond()).toBe(true);

    const [remove, restart] = [await ask("remove"), await ask("restart")];
    await queue.retry("a");
    expect(await remove()).toBe(false);
    await cluster.sleep(50);
    await queue.cancel("a");
    expect([await remove(), await restart()]).toEqual([false, false]);
    expect(await (await ask("restart"))()).toBe(true);
    expect(await queue.get("a")).toMatchObject({ state: "waiting", value: 2 });
  }));
