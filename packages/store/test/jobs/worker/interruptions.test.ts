import { expect, it } from "vitest";
import { z } from "zod";
import { defineQueue, failureNoticeSchema, type JobRun } from "../../../src/jobs/index.ts";
import { append, numbers as events, range, untilDone, withLog } from "../../event-log/setup.ts";
import {
  collect,
  entriesOf,
  hang,
  nextDecline,
  numbers,
  untilWorkers,
  withQueue,
} from "../setup.ts";

const once = { interrupted: "fail" } as const;

it.each(["job", "producer", "worker", "earlier worker"])(
  "a crash makes a dead letter if only the %s asks for that",
  (place) =>
    withQueue(place === "producer" ? once : {}, async (queue, cluster) => {
      if (place === "earlier worker") {
        await using _ = (await (await cluster.client()).open(numbers(once))).work(hang);
        await untilWorkers(queue, cluster, 1);
      }
      const node = await cluster.client();
      const worker = (await node.open(numbers(place === "worker" ? once : {}))).work(hang);
      const job = await queue.add(1, place === "job" ? once : {});
      await cluster.until(() => worker.running === 1);
      queue.work(() => "second");
      cluster.kill(node);
      await expect(queue.waitFor(job)).rejects.toThrow(/interrupted, because .*crash/);
      expect(await queue.attempts(job.id)).toMatchObject([{ outcome: "lost" }]);
      await queue.retry(job.id);
      expect(await queue.waitFor(job.id)).toBe("second");
    }),
);

it("a shutdown shows in the attempts, and the option of a job comes first", () =>
  withQueue(once, async (queue, cluster) => {
    const worker = queue.work(hang, { concurrency: 2 });
    const failing = await queue.add(1);
    const repeated = await queue.add(2, { interrupted: "retry" });
    await cluster.until(() => worker.running === 2);
    await worker.close({ timeoutMs: 0 });
    queue.work(() => "second");
    await expect(queue.waitFor(failing)).rejects.toThrow("its worker was shut down");
    await queue.waitFor(repeated);
    expect(await queue.attempts(failing.id)).toMatchObject([{ outcome: "aborted" }]);
    expect(await queue.attempts(repeated.id)).toMatchObject([
      { attempt: 1, outcome: "aborted" },
      { attempt: 1, outcome: "completed" },
    ]);
  }));

it("a job that is on its way to a closing worker is not interrupted", () =>
  withQueue({}, async (queue, cluster) => {
    const worker = queue.work(hang);
    await untilWorkers(queue, cluster, 1);
    const [job] = await Promise.all([queue.add(1, once), worker.close()]);
    expect(await queue.get(job.id)).toMatchObject({ state: "waiting", attempt: 0 });
    expect(await queue.attempts(job.id)).toEqual([]);
  }));

it.each(["sleeping", "delayed"])(
  "a job that is %s survives its worker",
  { tags: "slow" },
  (state) =>
    withQueue({ ...once, retry: { backoffMs: 30_000 } }, async (queue, cluster) => {
      const handler = async (_: number, run: JobRun<"pause">) => {
        if (state === "sleeping") await run.sleep("pause", 30_000);
        else if (run.attempt === 1) throw new Error("not yet");
        return "done";
      };
      const node = await cluster.client();
      (await node.open(numbers(once))).work(handler, { steps: ["pause"] });
      const job = await queue.add(1);
      while ((await queue.get(job.id))?.state !== state) await cluster.sleep(20);
      cluster.kill(node);
      queue.work(handler, { steps: ["pause"] });
      expect(await queue.waitFor(job)).toBe("done");
    }),
);

it("an interrupted step is not repeated for the sake of its compensation", { tags: "slow" }, () =>
  withQueue(once, async (queue, cluster) => {
    let starts = 0;
    const handler = (_: number, run: JobRun<"pay">) =>
      run.step("pay", async () => (++starts === 1 ? hang() : "paid"), { compensate: () => {} });
    const worker = queue.work(handler, { steps: ["pay"] });
    const job = await queue.add(1);
    await cluster.until(() => starts === 1);
    await worker.close({ timeoutMs: 0 });
    queue.work(handler, { steps: ["pay"] });
    await expect(queue.waitFor(job)).rejects.toThrow("its worker was shut down");
    expect(starts).toBe(1);
    await queue.retry(job.id);
    expect(await queue.waitFor(job.id)).toBe("paid");
  }),
);

it.each([
  ["sleep", 60],
  ["sleep", 3_000],
  ["backoff", 60],
  ["backoff", 3_000],
])("a workflow survives a worker that dies in a %s of %i ms", { tags: "slow" }, (pause, ms) =>
  withQueue(once, async (queue, cluster) => {
    let calls = 0;
    const call = () => {
      if (++calls === 1) throw new Error("not yet");
    };
    const handler = async (_: number, run: JobRun<"pause" | "call" | "another pause">) => {
      if (pause === "sleep") await run.sleep("pause", ms);
      else await run.step("call", call, { retry: { backoffMs: ms } });
      // The next worker keeps its handler during this sleep.
      await run.sleep("another pause", 100);
    };
    const node = await cluster.client();
    (await node.open(numbers(once))).work(handler, { steps: ["pause", "call", "another pause"] });
    const job = await queue.add(1);
    while ((await queue.get(job.id))?.state !== "sleeping") await cluster.sleep(1);
    cluster.kill(node);
    await untilWorkers(queue, cluster, 0);
    queue.work(handler, { steps: ["pause", "call", "another pause"] });
    await queue.waitFor(job);
    expect(await queue.attempts(job.id)).toMatchObject([{ attempt: 1, outcome: "completed" }]);
  }),
);

it("a workflow that has continued after a sleep can be interrupted", () =>
  withQueue(once, async (queue, cluster) => {
    let hasWoken = false;
    const worker = queue.work(
      async (_, run) => {
        await run.sleep("pause", 100);
        hasWoken = true;
        await hang();
      },
      { steps: ["pause"] },
    );
    const { id } = await queue.add(1);
    await cluster.until(() => hasWoken);
    await worker.close({ timeoutMs: 0 });
    expect(await queue.get(id)).toMatchObject({ state: "failed" });
  }));

it("a decline and a hand-over are no interruptions", () =>
  withQueue(once, async (queue, cluster) => {
    const older = await (await cluster.client()).open(numbers({ schema: z.number().max(0) }));
    const declining = older.work(hang);
    const [, job] = await Promise.all([nextDecline(declining), queue.add(1)]);
    await declining.close({ timeoutMs: 0 });
    const steps: string[] = [];
    const handler = async (_: number, run: JobRun<string>) => {
      for (const name of ["first", "second"])
        await run.step(name, async () => {
          steps.push(name);
          await cluster.sleep(1_000);
        });
    };
    const worker = queue.work(handler, { steps: ["*"] });
    await cluster.until(() => steps.length === 1);
    await worker.close();
    expect(steps).toEqual(["first"]);
    queue.work(handler, { steps: ["*"] });
    await queue.waitFor(job);
    expect(steps).toEqual(["first", "second"]);
    expect(await queue.attempts(job.id)).toMatchObject([{ outcome: "completed" }]);
  }));

it("a replacement waits until an interrupted job was retried", () =>
  withQueue(once, async (queue, cluster) => {
    const options = { id: "a", replace: true };
    const worker = queue.work(hang);
    await queue.add(1, options);
    await cluster.until(() => worker.running === 1);
    const successor = await queue.add(2, options);
    await worker.close({ timeoutMs: 0 });
    expect(await queue.get("a")).toMatchObject({ state: "failed", value: 1, hasSuccessor: true });
    await expect(queue.add(3, options)).rejects.toMatchObject({ data: { reason: "interrupted" } });
    const values: number[] = [];
    queue.work((value) => values.push(value));
    await queue.retry("a");
    await queue.waitFor(successor);
    expect(values).toEqual([1, 2]);
  }));

it("a cancellation repeats an interrupted step only after a retry", () =>
  withQueue(once, async (queue, cluster) => {
    const calls: string[] = [];
    const handler = (_: number, run: JobRun<"pay">) =>
      run.step("pay", async () => (calls.push("pay") === 1 ? hang() : "paid"), {
        compensate: () => void calls.push("refund"),
      });
    const node = await cluster.client();
    (await node.open(numbers(once))).work(handler, { steps: ["pay"] });
    const { id } = await queue.add(1);
    await cluster.until(() => calls.length === 1);
    cluster.kill(node);
    await queue.cancel(id);
    queue.work(handler, { steps: ["pay"] });
    await expect(queue.waitFor(id)).rejects.toThrow("it was interrupted");
    expect(calls).toEqual(["pay"]);
    await queue.retry(id);
    await expect(queue.waitFor(id)).rejects.toMatchObject({ code: "JOB_CANCELLED" });
    expect(calls).toEqual(["pay", "pay", "refund"]);
  }));

it("aborted runs are bounded, displace no failure, and go with their job", { tags: "slow" }, () =>
  withQueue({}, async (queue, cluster) => {
    const { id } = await queue.add(1);
    for (let deploys = 0; deploys < 21; deploys++) {
      let isHanging = false;
      const worker = queue.work((_, { attempt }) => {
        if (attempt === 1) throw new Error("not yet");
        isHanging = true;
        return hang();
      });
      await cluster.until(() => isHanging);
      await worker.close({ timeoutMs: 0 });
    }
    const outcomes = (await queue.attempts(id)).map(({ outcome }) => outcome);
    expect(outcomes).toEqual(["failed", ...new Array(5).fill("aborted")]);
    await queue.remove(id);
    expect(await entriesOf(await cluster.client(), "jobs")).toBe(1);
  }),
);

it("a consumer group fails only the event that was being handled", { tags: "slow" }, () =>
  withLog({}, async (log, cluster) => {
    const seen: number[] = [];
    const handler = (value: number) => (seen.push(value) === 50 ? hang() : undefined);
    const node = await cluster.client();
    (await node.open(events())).work("g", handler, once);
    await append(log, range(0, 60), () => "key");
    await cluster.until(() => seen.length === 50);
    cluster.kill(node);
    log.work("g", handler);
    await untilDone(log, cluster);
    expect(seen).toEqual(range(0, 60));
    expect(await collect(log.consumerGroup("g").deadLetters())).toMatchObject([{ value: 49 }]);
  }),
);

it.each([{}, { rate: { jobs: 1, perMs: 1_000 } }])(
  "a job that is assigned to a dead worker is not interrupted (%j)",
  (limits) =>
    withQueue({ ...once, ...limits }, async (queue, cluster) => {
      const node = await cluster.client();
      (await node.open(numbers(limits))).work(hang);
      await untilWorkers(queue, cluster, 1);
      cluster.kill(node);
      const job = await queue.add(1);
      expect(job.state).toBe("running");
      queue.work(() => {});
      await queue.waitFor(job);
      expect(await queue.attempts(job.id)).toMatchObject([{ attempt: 1, outcome: "completed" }]);
    }),
);

it.each(["key", undefined])("nor is an event, with the key %s", (key) =>
  withLog({}, async (log, cluster) => {
    const seen: number[] = [];
    const handler = (value: number) => void seen.push(value);
    const node = await cluster.client();
    (await node.open(events())).work("g", handler, once);
    await log.append(0);
    await cluster.until(() => seen.length === 1);
    await untilDone(log, cluster);
    cluster.kill(node);
    await append(log, range(1, 5), key === undefined ? undefined : () => key);
    log.work("g", handler);
    await untilDone(log, cluster);
    expect(key === undefined ? seen.toSorted() : seen).toEqual(range(0, 5));
  }),
);

it("a schedule takes the option along", () =>
  withQueue(once, async (queue, cluster) => {
    const worker = (await (await cluster.client()).open(numbers())).work(hang);
    await queue.schedule("often", { everyMs: 5_000 }, 1);
    await cluster.until(() => worker.running === 1);
    await worker.close({ timeoutMs: 0 });
    expect(await queue.counts()).toMatchObject({ failed: 1 });
  }));

it("a route for failures takes the option of its target along", () =>
  withQueue({ retry: { attempts: 1 } }, async (queue, cluster) => {
    const schema = failureNoticeSchema;
    const notices = await (await cluster.client()).open(defineQueue("notices", { schema }));
    const worker = notices.work(hang);
    await queue.sendFailuresTo(defineQueue("notices", { schema, ...once }));
    queue.work(() => Promise.reject(new Error("refused")));
    await queue.add(1);
    await cluster.until(() => worker.running === 1);
    await worker.close({ timeoutMs: 0 });
    expect(await notices.counts()).toMatchObject({ failed: 1 });
  }));

it(
  "a worker that took events in advance confirms only those that it can start",
  { tags: "slow" },
  () =>
    withLog({}, async (log, cluster) => {
      const seen: number[] = [];
      const node = await cluster.client();
      (await node.open(events())).work("g", (value) => {
        seen.push(value);
        if (value < 100) return;
        cluster.kill(node);
        return hang();
      });
      await append(log, range(0, 100));
      await cluster.until(() => seen.length === 100);
      const newer = log.work("g", hang, once);
      while ((await log.consumerGroup("g").status())?.workers !== 2) await cluster.sleep(20);
      await newer.close();
      await append(log, range(100, 150));
      await cluster.until(() => seen.length > 100);
      log.work("g", () => {});
      await untilDone(log, cluster);
      expect(await collect(log.consumerGroup("g").deadLetters())).toHaveLength(1);
    }),
);
