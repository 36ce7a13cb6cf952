import { createLogger } from "@mosaik/primitives";
import { outside } from "@mosaik/primitives/internal";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { defineList, defineMap, definePriorityQueue, defineSet } from "../../src/index.ts";
import { defineQueue } from "../../src/jobs/index.ts";
import { defineEventLog } from "../../src/replay/event-log/index.ts";
import { openByName, openQueueByName } from "../../src/server/tools/open.ts";
import { readSettings } from "../../src/server/tools/settings.ts";
import { type Cluster, inCluster } from "../cluster.ts";
import { collect } from "../jobs/setup.ts";

const schema = z.number();
const none = Number.POSITIVE_INFINITY;

async function start(cluster: Cluster) {
  const warnings: string[] = [];
  const log = createLogger((level, _name, text) => void (level === "warn" && warnings.push(text)));
  const node = await cluster.dataNode({ founders: "this-node" }, { log });
  const settingsOf = async (name: string) => {
    const settings = await readSettings(await openByName(node.data, name));
    return Object.fromEntries(settings.map(({ name, value }) => [name, value]));
  };
  return { cluster, node, warnings, settingsOf };
}

function withNode(test: (scene: Awaited<ReturnType<typeof start>>) => Promise<void>) {
  return inCluster(async (cluster) => test(await start(cluster)));
}

describe("a later definition", () => {
  it("deletes no event with a smaller retention, and is told once how to do that", () =>
    withNode(async ({ cluster, node, warnings }) => {
      const payments = await node.open(defineEventLog("payments", { schema }));
      for (let n = 0; n < 20; n++) await payments.append(n);
      const Older = defineEventLog("payments", { schema, retain: { bytes: 20 } });
      await node.open(Older);
      await (await node.open(Older)).append(20);
      await cluster.sleep(2_000);
      expect(await payments.status()).toMatchObject({ firstOffset: 0, nextOffset: 21 });
      expect(warnings).toEqual([
        'the definition of "payments" has retain.bytes 20, but the stored value Infinity stays in force, because a ' +
          "definition cannot make an existing collection keep less. To follow the definition, call " +
          "configure({ retain: { bytes: 20 } }) on the handle, or run `mosaik collections configure payments retain.bytes=20`",
      ]);
    }));

  it("does not switch a retention off, whether it omits the option or states Infinity", () =>
    withNode(async ({ cluster, node, warnings }) => {
      const clicks = await node.open(
        defineEventLog("clicks", { schema, retain: { forMs: 1_000 } }),
      );
      await node.open(defineEventLog("clicks", { schema: z.unknown() }));
      expect(warnings.splice(0)).toEqual([expect.stringContaining("omits retain.forMs")]);
      await node.open(defineEventLog("clicks", { schema, retain: { forMs: none } }));
      expect(warnings).toEqual([expect.stringContaining("cannot remove a bound")]);
      await clicks.append(1);
      await cluster.sleep(3_000);
      expect(await clicks.status()).toMatchObject({ firstOffset: 1, bytes: 0 });
    }));

  it("is told once of each omitted bound that deletes data, unless it was configured", () =>
    withNode(async ({ node, warnings }) => {
      await node.open(defineEventLog("log", { schema, retain: { bytes: 9 } }));
      await node.open(defineQueue("jobs", { schema, retainFailed: { jobs: 9 } }));
      await node.open(defineMap("cache", { schema, limit: { entries: 9, whenFull: "evict" } }));
      await node.open(defineSet("seen", { schema, limit: { bytes: 9, whenFull: "evict" } }));
      await node.open(definePriorityQueue("top", { schema, keepHighest: 9 }));
      await node.open(defineList("refusing", { schema, limit: { entries: 9 } }));
      const chosen = await node.open(defineEventLog("chosen", { schema }));
      await chosen.configure({ retain: { bytes: 9 } });
      for (let round = 0; round < 2; round++) {
        await node.open(defineEventLog("log", { schema }));
        await node.open(defineQueue("jobs", { schema }));
        await node.open(defineMap("cache", { schema }));
        await node.open(defineSet("seen", { schema }));
        await node.open(definePriorityQueue("top", { schema }));
        await node.open(defineList("refusing", { schema }));
        await node.open(defineEventLog("chosen", { schema }));
      }
      expect(warnings).toEqual([
        'the definition of "log" omits retain.bytes, but the stored value 9 stays in force and deletes data. To ' +
          "follow the definition, call configure({ retain: { bytes: Infinity } }) on the handle, or run " +
          "`mosaik collections configure log retain.bytes=Infinity`",
        expect.stringContaining("jobs retainFailed.jobs=100000"),
        expect.stringContaining("cache limit.entries=Infinity"),
        expect.stringContaining("seen limit.bytes=Infinity"),
        expect.stringContaining("top keepHighest=Infinity"),
      ]);
    }));

  it("raises one bound and leaves another, and logs both", () =>
    withNode(async ({ cluster, node, warnings }) => {
      const define = (forMs: number, bytes: number) =>
        defineEventLog("clicks", { schema, retain: { forMs, bytes } });
      const clicks = await node.open(define(1_000, 500));
      await clicks.append(1);
      await node.open(define(60_000, 1));
      await cluster.sleep(30_000);
      expect((await clicks.status()).firstOffset).toBe(0);
      await cluster.sleep(32_000);
      expect((await clicks.status()).firstOffset).toBe(1);
      expect(warnings).toEqual([
        'a definition has raised retain.forMs of "clicks" from 1000 to 60000',
        expect.stringContaining("the stored value 500 stays in force"),
      ]);
    }));

  it("names a call that is accepted, if it keeps no jobs", () =>
    withNode(async ({ node, warnings }) => {
      await node.open(defineQueue("jobs", { schema, duplicateWindowMs: 5 }));
      await node.open(defineQueue("jobs", { schema, retain: { jobs: 0 }, duplicateWindowMs: 5 }));
      expect(warnings[0]).toContain("configure({ retain: { jobs: 0 }, duplicateWindowMs: 5 })");
      expect(warnings[0]).toContain("jobs retain.jobs=0 duplicateWindowMs=5`");
    }));

  it("does not shorten the duplicate window of a queue or a log", () =>
    withNode(async ({ cluster, node }) => {
      const first = await node.open(defineQueue("jobs", { schema }));
      await first.configure({ retain: { forMs: 1 } });
      await node.open(defineEventLog("events", { schema }));
      const jobs = await node.open(defineQueue("jobs", { schema, duplicateWindowMs: 0 }));
      const events = await node.open(defineEventLog("events", { schema, duplicateWindowMs: 0 }));
      await jobs.add(1, { id: "a" });
      await jobs.cancel("a");
      await events.append(1, { id: "a" });
      await cluster.sleep(60_000);
      expect(await jobs.get("a")).toBeUndefined();
      expect((await jobs.add(1, { id: "a" })).isNew).toBe(false);
      expect((await events.append(1, { id: "a" })).isNew).toBe(false);
    }));

  it("neither turns a map into a cache, nor a cache into a map", () =>
    withNode(async ({ node, warnings }) => {
      const define = (name: string, whenFull?: "evict") =>
        defineMap(name, { schema, limit: { entries: 1, whenFull } });
      await (await node.open(define("map"))).set("a", 1);
      await (await node.open(define("cache", "evict"))).set("a", 1);
      const map = await node.open(define("map", "evict"));
      await expect(map.set("b", 2)).rejects.toMatchObject({ code: "QUOTA_EXCEEDED" });
      const cache = await node.open(define("cache"));
      await cache.set("b", 2);
      expect([await collect(map.keys()), await collect(cache.keys())]).toEqual([["a"], ["b"]]);
      expect(warnings).toEqual([
        expect.stringContaining('configure({ limit: { whenFull: "evict" } })'),
        expect.stringContaining('configure({ limit: { whenFull: "refuse" } })'),
      ]);
    }));

  it("is compared with the collection even if only a transaction uses it", () =>
    withNode(async ({ node, warnings, settingsOf }) => {
      const define = (keepHighest: number) => definePriorityQueue("top", { schema, keepHighest });
      const top = await node.open(define(2));
      await top.set("a", 0, { priority: 1 });
      await node.transaction((tx) => tx.open(define(1)).set("b", 0, { priority: 2 }));
      expect([await top.size(), warnings.length]).toEqual([2, 1]);
      await node.transaction((tx) => tx.open(define(3)).set("c", 0, { priority: 3 }));
      expect([await top.size(), await settingsOf("top")]).toEqual([3, { keepHighest: "3" }]);
    }));

  it("is compared with the queue even if only a parent uses it, to start a child", () =>
    withNode(async ({ cluster, node, warnings, settingsOf }) => {
      const define = (jobs: number) => defineQueue("children", { schema, retain: { jobs } });
      await node.open(define(5));
      const parents = await node.open(defineQueue("parents", { schema }));
      parents.work(async (jobs, run) => void (await run.startChild("child", define(jobs), 1)), {
        steps: ["child"],
      });
      for (const jobs of [1, 9]) await parents.waitFor(await parents.add(jobs));
      await cluster.sleep(1_000);
      expect(await settingsOf("children")).toMatchObject({ "retain.jobs": "9" });
      expect(warnings).toEqual([
        expect.stringContaining("configure({ retain: { jobs: 1 } })"),
        'a definition has raised retain.jobs of "children" from 5 to 9',
      ]);
    }));
});

describe("a new collection gets its bounds", () => {
  it("from the parent that starts its first job, and from its first schedule", () =>
    withNode(async ({ node, settingsOf }) => {
      const define = (name: string) => defineQueue(name, { schema, retain: { jobs: 7 } });
      const parents = await node.open(defineQueue("parents", { schema }));
      parents.work(async (_, run) => void (await run.startChild("child", define("children"), 1)), {
        steps: ["child"],
      });
      await parents.waitFor(await parents.add(1));
      await define("ticks").createHandle(node.data.client).schedule("tick", "0 0 * * *", 1);
      expect(await settingsOf("children")).toMatchObject({ "retain.jobs": "7" });
      expect(await settingsOf("ticks")).toMatchObject({ "retain.jobs": "7" });
    }));

  it("from the first definition, even if a consumer group was there before", () =>
    withNode(async ({ cluster, node, settingsOf }) => {
      const log = defineEventLog("events", { schema }).createHandle(node.data.client);
      log.work("audit", () => {});
      while ((await log.status()).groups.length === 0) await cluster.sleep(50);
      await node.open(defineEventLog("events", { schema, retain: { forMs: 5_000 } }));
      expect(await settingsOf("events")).toMatchObject({ "retain.forMs": "5000" });
    }));
});

describe("configure", () => {
  it("deletes at once, leaves other settings, and is not overridden by a definition", () =>
    withNode(async ({ node, warnings, settingsOf }) => {
      const Clicks = defineEventLog("clicks", { schema, retain: { forMs: 60_000, bytes: 9_000 } });
      const clicks = await node.open(Clicks);
      for (const n of [1, 2, 3]) await clicks.append(n);
      await clicks.configure({ retain: { bytes: 1 } });
      expect((await clicks.status()).firstOffset).toBe(2);
      await node.open(Clicks);
      expect(await settingsOf("clicks")).toMatchObject({
        "retain.forMs": "60000",
        "retain.bytes": "1",
      });
      expect(warnings).toEqual([expect.stringContaining("it was set with configure()")]);
    }));

  it("removes old jobs, and keeps dead letters for ever", () =>
    withNode(async ({ cluster, node }) => {
      const brief = { retry: { attempts: 1 }, retainFailed: { forMs: 5_000 } };
      const jobs = await node.open(defineQueue("jobs", { schema, ...brief }));
      jobs.work((value) => (value === 0 ? Promise.reject(new Error("zero")) : value));
      await jobs.add(0);
      await jobs.waitFor(await jobs.add(1));
      await cluster.sleep(2_000);
      await jobs.configure({ retain: { forMs: 1_000 }, retainFailed: { forMs: none } });
      await cluster.sleep(10_000);
      expect((await jobs.status()).counts).toMatchObject({ completed: 0, failed: 1 });
    }));

  it("outlasts clear() by a handle with another limit", () =>
    withNode(async ({ node, settingsOf }) => {
      const Seen = defineSet("seen", { schema, limit: { entries: 9 } });
      const seen = await node.open(Seen);
      await seen.configure({ limit: { entries: 2 } });
      await seen.add(1);
      await seen.clear();
      await node.open(Seen);
      expect(await settingsOf("seen")).toMatchObject({ "limit.entries": "2" });
    }));

  it("makes a transaction run again that has evicted by the former keepHighest", () =>
    withNode(async ({ node }) => {
      const Top = definePriorityQueue("top", { schema, keepHighest: 1 });
      const top = await node.open(Top);
      await top.set("a", 0, { priority: 1 });
      await node.transaction(async (tx) => {
        await tx.open(Top).set("b", 0, { priority: 2 });
        await outside(() => top.configure({ keepHighest: 2 }));
      });
      expect(await top.size()).toBe(2);
    }));

  it("refuses bad settings, a collection that was dropped, and a consumer group", () =>
    withNode(async ({ cluster, node }) => {
      const list = await node.open(defineList("list", { schema }));
      await expect(list.configure({ limit: {} })).rejects.toThrow("set it to Infinity");
      await expect(list.configure({ limit: { entries: 0 } })).rejects.toThrow(RangeError);
      await expect(list.configure({ retain: {} } as never)).rejects.toThrow('no option "retain"');
      await node.data.drop("list");
      await expect(list.configure({ limit: { entries: 1 } })).rejects.toMatchObject({
        code: "NOT_FOUND",
      });
      const log = await node.open(defineEventLog("events", { schema }));
      log.work("audit", () => {});
      while ((await log.status()).groups.length === 0) await cluster.sleep(50);
      const group = await openQueueByName(node.data, "events#audit");
      await expect(group.configure({ retainFailed: { jobs: 1 } })).rejects.toMatchObject({
        code: "REJECTED",
      });
    }));
});
