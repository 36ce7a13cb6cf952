import { PermanentError } from "@mosaik/primitives";
import { expect, it } from "vitest";
import { call } from "../../../src/engine/operation.ts";
import { queueLimits } from "../../../src/internal.ts";
import { itemLimits } from "../../../src/items/limits.ts";
import type { JobFilter, Queue } from "../../../src/jobs/index.ts";
import { sourceOf } from "../../../src/jobs/queue/job-filter.ts";
import { readJobIds } from "../../../src/jobs/queue/operations/reads/listing.ts";
import { lowerLimits } from "../../lower-limits.ts";
import { collect, entriesOf, numbers, withQueue } from "../setup.ts";

const valuesOf = async (queue: Queue<number>, filter: JobFilter) =>
  (await collect(queue.jobs(filter))).map(({ value }) => value);

/** Makes a dead letter for each key and status, and stops the worker again. */
async function fail(queue: Queue<number>, ...jobs: [key: string, status: number][]) {
  await using _worker = queue.work((status) => {
    throw new PermanentError(`https://example.com/v1/hooks answered ${status}`);
  });
  for (const [key, status] of jobs)
    await queue.waitFor(await queue.add(status, { key })).catch(String);
}

it("the dead letters of one key are retried alone, also those with one status", () =>
  withQueue({}, async (queue) => {
    await fail(queue, ["ann", 401], ["bob", 500], ["ann", 500], ["ann", 404]);
    const groups = await queue.failures();
    expect(groups.map(({ jobs }) => jobs)).toEqual([2, 1, 1]);
    expect(await queue.retryMany({ key: "ann", failure: groups[0]?.id ?? "" })).toBe(1);
    expect(await valuesOf(queue, { key: "ann" })).toEqual([500, 401, 404]);
    expect(await queue.retryMany({ key: "ann", state: "failed" })).toBe(2);
    expect(await collect(queue.jobs("failed"))).toMatchObject([{ key: "bob" }]);
  }));

it(
  "a key selects no job of a key that begins like it, and leaves nothing behind",
  { tags: "slow" },
  () =>
    withQueue({}, async (queue, cluster) => {
      const keys = ["ann", "ann0", "ann\0", "ann\u00000", "€".repeat(itemLimits.keyLength)];
      await queue.addMany(keys.map((key, value) => ({ id: key, key, value })));
      for (const key of keys) expect(await queue.removeMany({ key })).toMatchObject([{ id: key }]);
      expect(await entriesOf(await cluster.client(), "jobs")).toBe(1); // the head
    }),
);

it("a job that gets another key after it was listed is left alone", () =>
  withQueue({}, async (queue) => {
    await queue.add(1, { id: "a", key: "ann" });
    const removing = queue.removeMany({ key: "ann" });
    await queue.add(2, { id: "a", key: "bob", replace: true });
    expect(await removing).toEqual([]);
    expect(await valuesOf(queue, { key: "bob" })).toEqual([2]);
  }));

it("ending the jobs of a key never discards a waiting replacement that has another key", () =>
  withQueue({}, async (queue, cluster) => {
    queue.work((value) => cluster.sleep(5_000).then(() => value));
    await queue.add(1, { id: "a", key: "ann" });
    await cluster.sleep(1_000);
    const replacement = await queue.add(2, { id: "a", key: "bob", replace: true });
    await expect(queue.removeMany({ key: "ann" })).rejects.toMatchObject({ code: "REJECTED" });
    expect(await queue.cancelMany({ key: "ann" })).toBe(1);
    expect(await queue.waitFor(replacement)).toBe(2);
  }));

it("one read examines a bounded number of jobs, and none of another key", () => {
  lowerLimits(queueLimits, { examinedJobs: 4 });
  return withQueue({}, async (queue, cluster) => {
    await fail(queue, ["ann", 500]);
    await queue.addMany(Array.from({ length: 20 }, (_, value) => ({ key: "ann", value })));
    for (const key of ["ann", "bob"]) await queue.add(20, { key, delayMs: 60_000 });
    const { data } = await cluster.client();
    const readOnce = async (filter: JobFilter) => {
      const query = { source: sourceOf("a test", filter), limit: 100 };
      const { items, next } = await data.client.run(call(numbers(), readJobIds, query));
      return { found: items.length, isDone: next === undefined };
    };
    expect(await readOnce({ key: "bob", state: "delayed" })).toEqual({ found: 1, isDone: true });
    expect(await readOnce({ key: "ann", state: "failed" })).toEqual({ found: 1, isDone: true });
    expect(await readOnce({ key: "ann", state: "delayed" })).toEqual({ found: 0, isDone: false });
    expect((await queue.page({ key: "ann", state: "delayed" })).jobs).toHaveLength(1);
    const { cursor } = await queue.page({ key: "ann" }, { limit: 2, reverse: true });
    const { jobs } = await queue.page({ key: "ann" }, { limit: 2, reverse: true, cursor });
    expect(jobs).toMatchObject([{ value: 19 }, { value: 18 }]);
    expect(await queue.cancelMany({ key: "ann" })).toBe(21);
  });
});
