import { expect, it } from "vitest";
import { z } from "zod";
import { pageBytesMax } from "../../../src/config.ts";
import { defineQueue } from "../../../src/jobs/define-queue.ts";
import { inCluster } from "../../cluster.ts";
import { collect, withQueue } from "../setup.ts";

it("lists and pages the jobs of several states, one state after the other", () =>
  withQueue({}, async (queue) => {
    for (const value of [3, 4]) await queue.add(value);
    for (const value of [1, 2]) await queue.add(value, { delayMs: value * 60_000 });
    await queue.cancel((await queue.add(5)).id);
    const filter = { state: ["delayed", "failed", "waiting", "delayed"] } as const;
    for (const limit of [1, 2, 3, 9]) {
      const listed = await collect(queue.jobs(filter, { limit }));
      expect(listed.map(({ value }) => value)).toEqual([1, 2, 3, 4].slice(0, limit));
      expect(await collect(queue.jobs(filter.state, { limit }))).toEqual(listed);
      for (const reverse of [false, true]) {
        let page = await queue.page(filter, { limit, reverse });
        const jobs = [...page.jobs];
        expect(jobs).toHaveLength(Math.min(limit, 4));
        while (page.cursor !== undefined) {
          page = await queue.page(filter, { limit, reverse, cursor: page.cursor });
          jobs.push(...page.jobs);
        }
        expect(jobs.map(({ value }) => value)).toEqual(reverse ? [4, 3, 2, 1] : [1, 2, 3, 4]);
      }
    }
    expect(() => queue.jobs({ state: [] })).toThrow("at least one state");
  }));

it("has each job once on a page while jobs fall due", { tags: "slow" }, () =>
  withQueue({}, async (queue) => {
    const values = Array.from({ length: 40 }, (_, value) => value);
    await queue.addMany(values.map((value) => ({ value, delayMs: 20 + 3 * value })));
    do {
      const [listed, page] = await Promise.all([
        collect(queue.jobs(["waiting", "delayed"])),
        queue.page({ state: ["delayed", "waiting"] }),
      ]);
      expect([listed.length, page.jobs.length]).toEqual([40, 40]);
    } while ((await queue.counts()).delayed > 0);
  }),
);

it("limits the bytes of a page across its states", () =>
  inCluster(async (cluster) => {
    await cluster.dataNodes(1);
    const queue = await (await cluster.client()).open(defineQueue("texts", { schema: z.string() }));
    const text = "x".repeat(0.4 * pageBytesMax);
    for (const delayMs of [0, 0, 60_000, 60_000]) await queue.add(text, { delayMs });
    expect((await queue.page({ state: ["waiting", "delayed"] })).jobs.length).toBe(3);
    expect((await collect(queue.jobs(["waiting", "delayed"]))).length).toBe(4);
  }));
