import { expect, it } from "vitest";
import { z } from "zod";
import { call } from "../../../src/engine/operation.ts";
import { defineQueue } from "../../../src/jobs/index.ts";
import { queueFormats } from "../../../src/jobs/queue/job-format.ts";
import { addSingleJobs } from "../../../src/jobs/queue/operations/transitions/adding.ts";
import { collect, hang, untilWorkers, withQueue } from "../setup.ts";

const Texts = defineQueue("texts", { schema: z.string() });

it("jobs with ids and unique names share a write with their duplicates, in the order of the calls", () =>
  withQueue({}, async (queue) => {
    const old = await queue.add(0, { id: "old" });
    const jobs = await Promise.all([
      queue.add(1, { id: "ann@example.com" }),
      queue.add(2, { id: "old" }),
      queue.add(3, { id: "ann@example.com" }),
      queue.add(4, { unique: "name" }),
      queue.add(5, { unique: "name" }),
      queue.add(6),
    ]);
    const { version } = jobs[0];
    expect(jobs).toMatchObject([
      { value: 1, isNew: true },
      { ...old, isNew: false },
      { value: 1, isNew: false, version },
      { value: 4, isNew: true, version },
      { value: 4, isNew: false, version },
      { value: 6, isNew: true, version },
    ]);
    expect((await collect(queue.jobs("waiting"))).map(({ value }) => value)).toEqual([0, 1, 4, 6]);
  }));

it("a duplicate is not added behind a later removal of its original", () =>
  withQueue({}, async (queue) => {
    await queue.add(1, { id: "a" });
    const [duplicate] = await Promise.all([queue.add(2, { id: "a" }), queue.removeMany(["a"])]);
    expect(duplicate).toMatchObject({ value: 1, isNew: false });
    expect(await queue.get("a")).toBeUndefined();
  }));

it("a draining queue recognizes a duplicate beside a new job, and adds neither after a later resume", () =>
  withQueue({}, async (queue) => {
    await queue.add(1, { id: "a" });
    await queue.drain();
    const calls = [queue.add(2, { id: "b" }), queue.add(3, { id: "a" }), queue.resume()];
    expect(await Promise.allSettled(calls)).toMatchObject([
      { reason: { code: "REJECTED", data: { reason: "draining" } } },
      { value: { value: 1, isNew: false } },
      { status: "fulfilled" },
    ]);
    expect(await queue.counts()).toMatchObject({ waiting: 1 });
  }));

it("a job that was refused is not the duplicate of a later one", () =>
  withQueue({}, async (queue) => {
    await queue.drain();
    const calls = [queue.add(1, { id: "a" }), queue.resume(), queue.add(2, { id: "a" })];
    expect(await Promise.allSettled(calls)).toMatchObject([
      { reason: { code: "REJECTED", data: { reason: "draining" } } },
      { status: "fulfilled" },
      { value: { value: 2, isNew: true } },
    ]);
  }));

it("an id that belongs to a schedule fails alone", () =>
  withQueue({}, async (queue) => {
    await queue.schedule("daily", "0 0 * * *", 0);
    const calls = ["a", "daily@2030-01-01T00:00:00.000Z"].map((id) => queue.add(1, { id }));
    expect(await Promise.allSettled(calls)).toMatchObject([
      { value: { isNew: true } },
      { reason: { code: "INVALID_VALUE" } },
    ]);
  }));

it(
  "an original that the retention removes in the same write is still an original",
  { tags: "slow" },
  () =>
    withQueue({ duplicateWindowMs: 0, retain: { jobs: 1_000 } }, async (queue, cluster) => {
      await queue.pause();
      queue.work(hang);
      await untilWorkers(queue, cluster, 1);
      const ids = Array.from({ length: 1_000 }, (_, at) => `${at}`);
      await queue.addMany(ids.map((id) => ({ value: 1, id })));
      await queue.cancelMany(ids);
      // Each write removes only one batch of jobs.
      const configuring = queue.configure({ retain: { jobs: 0 }, duplicateWindowMs: 3_600_000 });
      const repeated = ids.filter((_, at) => at % 100 === 0);
      const jobs = await Promise.all(repeated.map((id) => queue.add(2, { id })));
      await configuring;
      expect(jobs).toContainEqual(
        expect.objectContaining({ value: 2, state: "cancelled", isNew: false }),
      );
      const added = jobs.filter(({ isNew }) => isNew).map(({ id }) => id);
      expect((await collect(queue.jobs("waiting"))).map(({ id }) => id)).toEqual(added);
    }),
);

it(
  "duplicates get their originals, even if those do not fit into one answer",
  { tags: "slow" },
  () =>
    withQueue({}, async (_, cluster) => {
      const texts = await (await cluster.client()).open(Texts);
      const jobs = [..."abcdefgh"].map((id) => ({ id, value: id.repeat(300_000) }));
      await texts.addMany(jobs);
      const duplicates = await Promise.all(jobs.map(({ id }) => texts.add("small", { id })));
      expect(duplicates.map(({ value }, at) => value === jobs[at]?.value)).not.toContain(false);
    }),
);

it("the answer to a repeated add has the value only if that differs", { tags: "slow" }, () =>
  withQueue({}, async (_, cluster) => {
    const node = await cluster.client();
    const texts = await node.open(Texts);
    const value = "x".repeat(200_000);
    const first = await texts.add(value, { id: "a" });
    const { client } = node.data;
    const format = queueFormats.get(Texts) ?? expect.unreachable();
    const answeredBytes = async (sent: string) => {
      expect(await texts.add(sent, { id: "a" })).toEqual({ ...first, isNew: false });
      const job = format.newJob(sent, { id: "a" }, client.context);
      const [output] = await client.run(call(Texts, addSingleJobs, [job]));
      return output && "existing" in output && output.existing.value.length;
    };
    expect(await answeredBytes(value)).toBe(0);
    expect(await answeredBytes(`${value.slice(1)}y`)).toBeGreaterThan(200_000);
  }),
);
