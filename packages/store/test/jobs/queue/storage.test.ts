import { expect, it, vi } from "vitest";
import { z } from "zod";
import { readPage } from "../../../src/engine/common-operations.ts";
import { call } from "../../../src/engine/operation.ts";
import { prefixRange } from "../../../src/engine/table.ts";
import { queueLimits } from "../../../src/internal.ts";
import { defineQueue, defineSignal } from "../../../src/jobs/index.ts";
import { encodeJobId } from "../../../src/jobs/queue/job-format.ts";
import { decodeMail } from "../../../src/jobs/queue/operations/records/mailbox.ts";
import { outputKey, queueKeys } from "../../../src/jobs/queue/operations/records/queue-keys.ts";
import { removeJobs } from "../../../src/jobs/queue/operations/transitions/managing.ts";
import { reportRuns } from "../../../src/jobs/worker/operations.ts";
import type { Client } from "../../cluster.ts";
import { collect, entriesOf, numbers, withQueue } from "../setup.ts";

async function kindsOfMail({ data }: Client): Promise<string[]> {
  const { entries } = await data.client.run(
    call(numbers(), readPage, prefixRange(queueKeys.mailbox)),
  );
  return entries.map(([, { value }]) => decodeMail(value).kind);
}

it(
  "jobs that are added, run and completed together take little more than one entry each",
  { tags: "slow" },
  () =>
    withQueue({}, async (queue, cluster) => {
      const node = await cluster.client();
      await queue.addMany(Array.from({ length: 500 }, (_, value) => ({ value })));
      expect(await entriesOf(node, "jobs")).toBeLessThan(560);
      const finish = Promise.withResolvers<void>();
      const worker = queue.work(() => finish.promise, { concurrency: 500 });
      await cluster.until(() => worker.running === 500);
      expect(await entriesOf(node, "jobs")).toBeLessThan(560);
      finish.resolve();
      await worker.close();
      expect(await queue.counts()).toMatchObject({ completed: 500 });
      expect(await entriesOf(node, "jobs")).toBeLessThan(560);
    }),
);

it("generated ids sort in the order of adding, even within a millisecond", () =>
  withQueue({}, async (queue) => {
    const jobs = await Promise.all(Array.from({ length: 100 }, (_, value) => queue.add(value)));
    const ids = jobs.map(({ id }) => id);
    expect(ids.toSorted()).toEqual(ids);
  }));

it("small and large values replace each other, and leave nothing behind", () =>
  withQueue({}, async (_, cluster) => {
    const node = await cluster.client();
    const texts = await node.open(defineQueue("texts", { schema: z.string() }));
    const large = "x".repeat(queueLimits.inlineValueBytes);
    for (const value of ["small", large, `${large}r`, "small again"]) {
      await texts.add(value, { id: "a", replace: true });
      expect(await texts.get("a")).toMatchObject({ value });
    }
    await texts.add(large, { id: "b" });
    await texts.removeMany(["a", "b"]);
    expect(await entriesOf(node, "texts")).toBe(1); // the head
  }));

const largeOutput = "x".repeat(queueLimits.inlineOutputBytes);

it("large outputs reach watchers and waiters, even if the job is removed at once, and leave nothing behind", () =>
  withQueue({ retain: { jobs: 0 }, duplicateWindowMs: 3_600_000 }, async (queue, cluster) => {
    const watch = queue.watch();
    const job = await queue.add(1);
    const worker = queue.work(
      async (_, run) => {
        for (const progress of [largeOutput, "small"]) {
          run.progress(progress);
          await run.step(`${progress.length}`, () => cluster.sleep(100));
          expect(await queue.get(job.id)).toMatchObject({ progress });
        }
        return largeOutput;
      },
      { steps: ["*"] },
    );
    expect(await queue.waitFor(job)).toBe(largeOutput);
    const outputs = [undefined, undefined, largeOutput, largeOutput, "small", "small"];
    for (const progress of outputs)
      expect((await watch.next()).value.changes).toMatchObject([{ job: { progress } }]);
    expect((await watch.next()).value.changes).toMatchObject([
      { job: { result: largeOutput } },
      { kind: "removed" },
    ]);
    await worker.close();
    expect(await entriesOf(await cluster.client(), "jobs")).toBe(2); // the head and the timer
  }));

it(
  "waits that are reported together take their large signals in several writes",
  { tags: "slow" },
  () =>
    withQueue({}, async (queue) => {
      const Text = defineSignal("text", { schema: z.string() });
      const jobs = await Promise.all(Array.from({ length: 8 }, (_, value) => queue.add(value)));
      for (const { id } of jobs) await queue.signal(id, Text, "x".repeat(250_000));
      const watch = queue.watch();
      queue.work(async (_, run) => (await run.waitForSignal(Text)).value?.length, {
        steps: ["text"],
        concurrency: 8,
      });
      const [assigned, signalled] = [await watch.next(), await watch.next()];
      expect(assigned.value.changes).toHaveLength(8);
      expect(signalled.value.changes.length).toBeLessThan(8);
      for (const job of jobs) expect(await queue.waitFor(job)).toBe(250_000);
    }),
);

it("a large output cannot be addressed as if it were a job", { tags: "slow" }, () =>
  withQueue({}, async (queue, cluster) => {
    queue.work(() => largeOutput);
    await queue.waitFor(await queue.add(1, { id: "a" }));
    const ids = [outputKey(encodeJobId("a")).slice(queueKeys.job.length)];
    const { client } = (await cluster.client()).data;
    expect(await client.run(call(numbers(), removeJobs, { ids }))).toEqual([]);
    expect(await queue.waitFor("a")).toBe(largeOutput);
  }),
);

it(
  "a listing continues within a page of the index, and within the jobs with keys",
  { tags: "slow" },
  () =>
    withQueue({}, async (queue) => {
      const values = Array.from({ length: 700 }, (_, value) => value);
      await queue.add(-1);
      await queue.addMany(values.map((value) => ({ value, key: value < 300 ? undefined : "ann" })));
      const listed = await collect(queue.jobs("waiting"));
      expect(listed.map(({ value }) => value)).toEqual([-1, ...values]);
    }),
);

it("a mailbox keeps neither deliveries nor notices once their runs have ended", () =>
  withQueue({}, async (queue, cluster) => {
    const node = await cluster.client();
    const Go = defineSignal("go", { schema: z.boolean() });
    const finish = Promise.withResolvers<void>();
    await queue.addMany(["cancelled", "signalled"].map((id) => ({ id, value: 0 })));
    queue.work(
      (_, run) => Promise.all([run.sleep("pause", 1), run.step("busy", () => finish.promise)]),
      { steps: ["pause", "busy"], concurrency: 2 },
    );
    while ((await queue.steps("signalled")).length === 0) await cluster.sleep(20);
    await queue.signal("signalled", Go, true);
    expect(await kindsOfMail(node)).toEqual(["registered", "delivery", "touched"]);
    await queue.cancel("cancelled");
    finish.resolve();
    await queue.waitFor("signalled");
    expect(await kindsOfMail(node)).toEqual(["registered"]);
  }));

it("a repeated report frees no second slot", { tags: "slow" }, () =>
  withQueue({}, async (queue, cluster) => {
    const node = await cluster.client();
    const { client } = node.data;
    const run = vi.spyOn(client, "run");
    await queue.addMany([0, 1, 2, 3, 4].map((value) => ({ id: `${value}`, value })));
    const started: number[] = [];
    (await node.open(numbers())).work((value, { signal }) => {
      started.push(value);
      if (value === 0) return;
      return new Promise((resolve) => signal.addEventListener("abort", resolve));
    });
    await cluster.until(() => started.includes(1));
    await queue.cancel("1");
    await cluster.until(() => started.includes(2));
    const waiting = await queue.get("3");
    const reports = run.mock.calls.filter(([{ operation }]) => operation === reportRuns);
    expect(reports).toHaveLength(2);
    for (const [report] of reports) await client.run(report);
    expect(await queue.get("3")).toEqual(waiting);
    await queue.cancelMany(["2", "3", "4"]);
  }),
);
