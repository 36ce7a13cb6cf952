import { PermanentError } from "@mosaik/primitives";
import { expect, it } from "vitest";
import { z } from "zod";
import { queueLimits } from "../../../src/internal.ts";
import { defineSignal, type JobRun } from "../../../src/jobs/index.ts";
import { collect, withQueue } from "../setup.ts";

const Card = defineSignal("card", { schema: z.string() });

it(
  "a job is followed from before it exists to its end, even if the retention removes it at once",
  { tags: "slow" },
  () =>
    withQueue({ retain: { jobs: 0 }, duplicateWindowMs: 3_600_000 }, async (queue, cluster) => {
      const result = "x".repeat(200_000);
      const seen = collect(queue.follow("a"));
      await cluster.sleep(1_000);
      await queue.addMany(["a", "ab"].map((id) => ({ id, value: 1 })));
      queue.work(async (_, run) => {
        run.progress("half");
        await cluster.sleep(100);
        run.progress("all");
        return result;
      });
      expect(await seen).toMatchObject([
        undefined,
        { id: "a", state: "waiting" },
        { state: "running", progress: undefined },
        { state: "running", progress: "half" },
        { state: "completed", progress: "all", result },
      ]);
      await expect(collect(queue.follow("a"))).rejects.toMatchObject({ code: "NOT_FOUND" });
    }),
);

it("following a job that add() has returned fails if the job is gone, although its id has left no trace", () =>
  withQueue({ retain: { jobs: 0 }, duplicateWindowMs: 3_600_000 }, async (queue) => {
    queue.work(() => {});
    const job = await queue.add(1, { delayMs: 1_000 });
    expect((await collect(queue.follow(job))).at(-1)).toMatchObject({ state: "completed" });
    await expect(collect(queue.follow(job))).rejects.toMatchObject({ code: "NOT_FOUND" });
  }));

it("a slow follower skips to the end of its job, although the id has been used again", () =>
  withQueue({}, async (queue) => {
    const statuses = queue.follow("a");
    await statuses.next();
    queue.work((value) => value);
    for (const value of [1, 2])
      await queue.waitFor(await queue.add(value, { id: "a", replace: true }));
    expect(await collect(statuses)).toMatchObject([{ result: 1 }]);
    expect(await collect(queue.follow("a"))).toMatchObject([{ result: 2 }]);
  }));

it("following goes on with a replacement that has waited for the job", () =>
  withQueue({}, async (queue, cluster) => {
    queue.work((value) => cluster.sleep(1_000).then(() => value));
    const seen = collect(queue.follow("a"));
    await queue.add(1, { id: "a" });
    await cluster.sleep(500);
    await queue.add(2, { id: "a", replace: true });
    expect((await seen).at(-1)).toMatchObject({ result: 2 });
  }));

it("following ends with its signal or with return(), and fails if the job is removed", () =>
  withQueue({}, async (queue) => {
    await queue.add(1, { id: "a" });
    const stop = new AbortController();
    const all = [queue.follow("a", { signal: stop.signal }), queue.follow("a"), queue.follow("a")];
    await Promise.all(all.map((statuses) => statuses.next()));
    const ends = Promise.all(all.map((statuses) => statuses.next().catch(({ code }) => code)));
    stop.abort();
    await all[1]?.return?.();
    await queue.remove("a");
    expect(await ends).toMatchObject([{ done: true }, { done: true }, "NOT_FOUND"]);
    expect(await collect(queue.follow("a", { signal: stop.signal }))).toEqual([]);
    expect(() => queue.follow("")).toThrow(RangeError);
  }));

it.each<[string, (run: JobRun<string>) => unknown]>([
  ["sleeping", (run) => run.waitForSignal(Card)],
  ["completed", () => "result"],
  ["delayed", () => Promise.reject(new Error("again"))],
  ["failed", () => Promise.reject(new PermanentError("never"))],
])(
  "a job that is %s has the progress that it reported at the last moment",
  { tags: "slow" },
  (state, end) =>
    withQueue({ retry: { backoffMs: 600_000 } }, async (queue, cluster) => {
      queue.work(
        (_, run) => {
          run.progress("please update your card");
          return end(run);
        },
        { steps: ["*"] },
      );
      const { id } = await queue.add(1);
      await cluster.sleep(60_000);
      expect(await queue.get(id)).toMatchObject({ state, progress: "please update your card" });
    }),
);

it(
  "a replay does not set the progress back, whether it was reported in a step or outside",
  { tags: "slow" },
  () =>
    withQueue({}, async (queue, cluster) => {
      queue.work(
        async (_, run) => {
          for (const day of [1, 3, 5]) {
            run.progress(day);
            await cluster.sleep(100);
            await run.step(`remind:${day}`, () => run.progress(day + 1));
            await run.sleep(`pause:${day}`, 60_000);
          }
        },
        { steps: ["remind:*", "pause:*"] },
      );
      const seen = await collect(queue.follow((await queue.add(1)).id));
      const values = seen.map((job) => job?.progress);
      expect(values.filter((value, at) => value !== values[at - 1])).toEqual([1, 2, 3, 4, 5, 6]);
    }),
);

it("a replay that takes another course stores its progress", { tags: "slow" }, () =>
  withQueue({}, async (queue) => {
    let isPaid = false;
    queue.work(
      async (_, run) => {
        if (isPaid) return run.progress("paid");
        await run.step("remind", () => {});
        run.progress("reminded");
        isPaid = true;
        await run.sleep("pause", 60_000);
      },
      { steps: ["remind", "pause"] },
    );
    const seen = await collect(queue.follow((await queue.add(1)).id));
    expect(seen.at(-1)).toMatchObject({ state: "completed", progress: "paid" });
  }),
);

it("cancelling and retrying keep the progress, and a restart clears it", () =>
  withQueue({}, async (queue, cluster) => {
    queue.work(
      async (_, run) => {
        run.progress("begun");
        await run.waitForSignal(Card);
      },
      { steps: ["card"] },
    );
    const { id } = await queue.add(1);
    await cluster.sleep(1_000);
    await queue.pause();
    await queue.cancel(id);
    await queue.retry(id);
    expect(await queue.get(id)).toMatchObject({ progress: "begun" });
    await queue.cancel(id);
    await queue.restart(id);
    expect(await queue.get(id)).toMatchObject({ progress: undefined });
  }));

it(
  "a whole batch of jobs with the largest progress and error can be retried",
  { tags: "slow" },
  () =>
    withQueue({}, async (queue, cluster) => {
      const { batchJobs, progressBytes, errorLength } = queueLimits;
      await queue.addMany(Array.from({ length: batchJobs }, (_, value) => ({ value })));
      queue.work(
        (_, run) => {
          run.progress("x".repeat(progressBytes - 16));
          throw new PermanentError("€".repeat(errorLength));
        },
        { concurrency: batchJobs },
      );
      await cluster.sleep(10_000);
      expect(await queue.retryMany({ state: "failed" })).toBe(batchJobs);
    }),
);
