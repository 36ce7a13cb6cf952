import { RetryLaterError } from "@mosaik/primitives";
import { expect, it } from "vitest";
import { z } from "zod";
import { defineMap } from "../../../src/index.ts";
import { queueLimits } from "../../../src/internal.ts";
import { defineQueue, type JobRun } from "../../../src/jobs/index.ts";
import { collect, hang, numbers, untilWorkers, withQueue } from "../setup.ts";

it("a job fails at its deadline without a worker, counted from when it is due", () =>
  withQueue({ totalTimeoutMs: 5_000 }, async (queue) => {
    const jobs = [
      [await queue.add(1, { totalTimeoutMs: 1_000 }), 1_000],
      [await queue.add(2), 5_000],
      [await queue.add(3, { delayMs: 60_000, key: "ann" }), 5_000],
    ] as const;
    const endless = await queue.add(4, { totalTimeoutMs: Number.POSITIVE_INFINITY });
    for (const [job, ms] of jobs) {
      await expect(queue.waitFor(job)).rejects.toThrow(
        `did not end within its totalTimeoutMs of ${ms} ms, and was waiting`,
      );
      expect(((await queue.get(job.id))?.at.getTime() ?? 0) - job.at.getTime() - ms).toBeCloseTo(
        25,
        -2,
      );
    }
    expect(await queue.get(endless.id)).toMatchObject({ state: "waiting" });
    expect(() => numbers({ totalTimeoutMs: 0 })).toThrow("totalTimeoutMs must be");
    await expect(queue.add(1, { totalTimeoutMs: Number.NaN })).rejects.toThrow(
      "totalTimeoutMs must be",
    );
  }));

it.each<[string, (run: JobRun<string>) => unknown]>([
  ["delayed", () => Promise.reject(new Error("down"))],
  ["sleeping", (run) => run.sleep("nap", 60_000)],
])("the deadline also ends a job that is %s", (state, handler) =>
  withQueue({ totalTimeoutMs: 5_000 }, async (queue, cluster) => {
    queue.work((_, run) => handler(run), { steps: ["*"] });
    const waiting = queue.waitFor(await queue.add(1));
    await expect(cluster.within(5_100, waiting)).rejects.toThrow(`and was ${state}`);
  }),
);

it("a running handler is aborted with TIMEOUT at the deadline, and its slot is used again", () =>
  withQueue({}, async (queue) => {
    const reasons: unknown[] = [];
    queue.work(async (value, { signal }) => {
      if (value === 1) await new Promise((resolve) => signal.addEventListener("abort", resolve));
      reasons.push(signal.reason);
    });
    await queue.add(1, { id: "slow", totalTimeoutMs: 1_000 });
    await queue.waitFor(await queue.add(2));
    expect(reasons).toMatchObject([{ code: "TIMEOUT" }, undefined]);
    expect(await queue.get("slow")).toMatchObject({ state: "failed", attempt: 1 });
  }));

it("at its deadline a workflow cancels its children, and undoes its steps however long that takes", () =>
  withQueue({ totalTimeoutMs: 1_000 }, async (queue, cluster) => {
    const Labels = defineQueue("labels", { schema: z.string() });
    const labels = await (await cluster.client()).open(Labels);
    let isRefunded = false;
    const compensate = async () => {
      await cluster.sleep(10_000);
      isRefunded = true;
    };
    queue.work(
      async (_, run) => {
        await run.step("charge", () => 1, { compensate });
        await run.waitForChild(await run.startChild("label", Labels, "lamp", { id: "label" }));
      },
      { steps: ["charge", "label"] },
    );
    await expect(queue.waitFor(await queue.add(1))).rejects.toThrow("totalTimeoutMs of 1000 ms");
    expect([isRefunded, (await labels.get("label"))?.state]).toEqual([true, "cancelled"]);
  }));

it("a child and a scheduled job get the deadline of their definition", { tags: "slow" }, () =>
  withQueue({}, async (queue, cluster) => {
    const Labels = defineQueue("labels", { schema: z.string(), totalTimeoutMs: 1_000 });
    queue.work(async (_, run) => run.waitForChild(await run.startChild("label", Labels, "lamp")), {
      steps: ["label"],
    });
    await expect(queue.waitFor(await queue.add(1))).rejects.toThrow("totalTimeoutMs of 1000 ms");
    const labels = await (await cluster.client()).open(Labels);
    await labels.schedule("often", { everyMs: 60_000 }, "desk");
    await cluster.sleep(62_000);
    expect(await collect(labels.jobs("failed"))).toMatchObject([
      { value: "lamp" },
      { value: "desk" },
    ]);
  }),
);

it("a retry, a replacement and an early start each give a job its whole time from then on", () =>
  withQueue({ totalTimeoutMs: 5_000 }, async (queue, cluster) => {
    await queue.add(1, { id: "retried", totalTimeoutMs: 5_000 });
    await queue.add(2, { id: "promoted", delayMs: 60_000 });
    await cluster.sleep(3_000);
    await queue.add(3, { id: "replaced" });
    await cluster.sleep(3_000);
    await queue.retry("retried");
    await queue.promote("promoted");
    await queue.add(4, { id: "replaced", replace: true });
    await cluster.sleep(4_900);
    expect(await queue.counts()).toMatchObject({ waiting: 3 });
    await cluster.sleep(200);
    expect(await queue.counts()).toMatchObject({ failed: 3 });
  }));

it("a job that has ended or was removed leaves no deadline behind", () =>
  withQueue({ totalTimeoutMs: 5_000 }, async (queue, cluster) => {
    await queue.addMany(["done", "cancelled", "removed"].map((id) => ({ value: 1, id })));
    await queue.cancel("cancelled");
    await queue.remove("removed");
    await queue.add(2, { id: "removed", delayMs: 60_000 });
    queue.work(() => {});
    await cluster.sleep(6_000);
    expect(await queue.counts()).toMatchObject({ completed: 1, cancelled: 1, delayed: 1 });
  }));

it(
  "no job starts after its deadline, even if more jobs reach it together than one write can fail",
  { tags: "slow" },
  () =>
    withQueue({ totalTimeoutMs: 5_000 }, async (queue, cluster) => {
      const started: number[] = [];
      queue.work((value) => started.push(value) && hang(), { concurrency: 2 });
      await untilWorkers(queue, cluster, 1);
      // The first job holds the only share of the key until it fails, in the first of those writes.
      const at = new Date(cluster.world.clock().now() + 1_000);
      const jobs = 3 * queueLimits.batchJobs;
      await queue.addMany(
        Array.from({ length: jobs }, (_, value) => ({
          value,
          at,
          key: "ann",
          id: `${1_000 + value}`,
        })),
      );
      await cluster.sleep(7_000);
      const failed = await collect(queue.jobs("failed"));
      expect([failed.length, failed.filter(({ attempt }) => attempt > 0).length]).toEqual([
        jobs,
        1,
      ]);
      expect(started).toEqual([0]);
    }),
);

it("the deadline of a replacement counts from when its predecessor lets it start", () =>
  withQueue({}, async (queue, cluster) => {
    const worker = queue.work((ms) => cluster.sleep(ms).then(() => ms));
    await queue.add(10_000, { id: "a" });
    await cluster.until(() => worker.running === 1);
    const job = await queue.add(1, { id: "a", replace: true, totalTimeoutMs: 1_000 });
    expect(await queue.waitFor(job)).toBe(1);
  }));

it("a point in time is refused as a duration, with a way to say never", () =>
  withQueue({}, async (queue, cluster) => {
    const node = await cluster.client();
    const codes = await node.open(defineMap("codes", { schema: z.number() }));
    const time = Date.parse("2027-01-01") + 600_000;
    const calls = [
      (totalTimeoutMs: number) => queue.add(1, { totalTimeoutMs }),
      async (totalTimeoutMs: number) => numbers({ totalTimeoutMs }),
      (delayMs: number) => queue.add(1, { delayMs }),
      async (delayMs: number) => new RetryLaterError("busy", { delayMs }),
      (ttlMs: number) => codes.set("ann", 1, { ttlMs }),
      (ttlMs: number) => codes.expire("ann", ttlMs),
      (ttlMs: number) => codes.increment("ann", 1, { ttlMs }),
    ];
    for (const call of calls) {
      await expect(call(time)).rejects.toThrow(/at most 30 years.*never/);
      await call(30 * 365.25 * 86_400_000);
    }
    const parked = await queue.add(1, { at: new Date("9999-06-01") });
    expect([parked.state, parked.at.getUTCFullYear()]).toEqual(["delayed", 9999]);
  }));
