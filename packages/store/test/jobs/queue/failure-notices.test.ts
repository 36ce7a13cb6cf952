import { jsonCodec, PermanentError } from "@mosaik/primitives";
import { expect, test } from "vitest";
import { z } from "zod";
import { defineQueue, failureNoticeSchema } from "../../../src/jobs/index.ts";
import { type Client, inCluster } from "../../cluster.ts";
import { collect, numbers, withQueue } from "../setup.ts";

const schema = failureNoticeSchema;
const Failures = defineQueue("failures", { schema, capacity: 1 });
const Others = defineQueue("others", { schema });
const refusal = { code: "REJECTED", data: { reason: "failure-notices" } };

function fail(): never {
  throw new PermanentError("the card was declined");
}

async function noticesOf(node: Client, target = Failures) {
  return (await collect((await node.open(target)).jobs("waiting"))).map(({ value }) => value);
}

test("the write that makes a dead letter adds its notice, and each further failure adds another", () =>
  withQueue({}, async (queue, cluster) => {
    const failures = await (await cluster.client()).open(Failures);
    await queue.sendFailuresTo(Failures);
    await failures.drain();
    queue.work(fail);
    await queue.add(1, { id: "a", key: "ann" });
    const expected = [];
    for (const next of ["retry", "remove"] as const) {
      await expect(queue.waitFor("a")).rejects.toThrow("declined");
      const { error, at, version } = (await queue.get("a")) ?? expect.unreachable();
      expected.push({
        version,
        value: { queue: "jobs", id: "a", key: "ann", error, failedAt: at },
      });
      await queue[next]("a");
    }
    expect(await collect(failures.jobs("waiting"))).toMatchObject(expected);
  }));

test("a workflow has one notice, which is handled after its compensations", () =>
  withQueue({}, async (queue, cluster) => {
    const effects: string[] = [];
    await queue.sendFailuresTo(Failures);
    (await (await cluster.client()).open(Failures)).work(() => effects.push("notice"));
    const compensate = () => cluster.sleep(1_000).then(() => void effects.push("refund"));
    queue.work((_, run) => run.step("charge", () => 1, { compensate }).then(fail), {
      steps: ["charge"],
    });
    await queue.add(1);
    await cluster.sleep(5_000);
    expect(effects).toEqual(["refund", "notice"]);
  }));

test(
  "no notice is lost in a full key space, without a worker, and without any retention",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      await cluster.dataNode({ founders: 1, quotaBytes: 100_000 });
      const node = await cluster.client();
      const queue = await node.open(
        numbers({
          totalTimeoutMs: 30_000,
          retainFailed: { jobs: 0 },
          duplicateWindowMs: 3_600_000,
        }),
      );
      let added = 0;
      await expect(async () => {
        for (; ; added += 10) await queue.addMany(Array(10).fill({ value: 1 }));
      }).rejects.toMatchObject({ code: "QUOTA_EXCEEDED" });
      await queue.sendFailuresTo(Failures);
      await cluster.sleep(31_000);
      const handled = new Set<string>();
      (await node.open(Failures)).work(({ id }) => void handled.add(id), { concurrency: 100 });
      await cluster.sleep(5_000);
      expect(handled.size).toBe(added);
    }),
);

test("another target is refused until the first is removed", () =>
  withQueue({}, async (queue) => {
    await queue.sendFailuresTo(Failures);
    await queue.sendFailuresTo(Failures);
    await expect(queue.sendFailuresTo(Others)).rejects.toMatchObject(refusal);
    expect((await queue.status()).sendsFailuresTo).toBe("failures");
    await queue.sendFailuresTo(null);
    await queue.sendFailuresTo(Others);
    expect((await queue.status()).sendsFailuresTo).toBe("others");
  }));

test.for([
  { totalTimeoutMs: undefined, failed: 1 },
  { totalTimeoutMs: Number.POSITIVE_INFINITY, failed: 0 },
])(
  "after a call whose target has the deadline $totalTimeoutMs, $failed notices miss the earlier deadline",
  ({ totalTimeoutMs, failed }) =>
    withQueue({ totalTimeoutMs: 1 }, async (queue, cluster) => {
      await queue.sendFailuresTo(defineQueue("others", { schema, totalTimeoutMs: 1_000 }));
      await queue.sendFailuresTo(defineQueue("others", { schema, totalTimeoutMs }));
      await queue.add(1);
      await cluster.sleep(5_000);
      const others = await (await cluster.client()).open(Others);
      expect(await others.counts()).toMatchObject({ failed, waiting: 1 - failed });
    }),
);

test("a target cannot be dropped until its source has removed it or is dropped", () =>
  withQueue({}, async (queue, cluster) => {
    const { data } = await cluster.client();
    for (const release of [() => queue.sendFailuresTo(null), () => data.drop("jobs")]) {
      await queue.sendFailuresTo(Failures);
      expect((await queue.status()).sendsFailuresTo).toBe("failures");
      await expect(data.drop("failures")).rejects.toMatchObject(refusal);
      await release();
      expect((await queue.status()).sendsFailuresTo).not.toBe("failures");
      expect(await data.drop("failures")).toBeDefined();
    }
  }));

test("chains, circles and queues of other values are refused, and the earlier target stays", () =>
  withQueue({ totalTimeoutMs: 1 }, async (queue, cluster) => {
    const node = await cluster.client();
    const [failures, others] = [await node.open(Failures), await node.open(Others)];
    await expect(others.sendFailuresTo(Others)).rejects.toMatchObject(refusal);
    await others.sendFailuresTo(Failures);
    await expect(failures.sendFailuresTo(defineQueue("third", { schema }))).rejects.toMatchObject(
      refusal,
    );
    await expect(queue.sendFailuresTo(Others)).rejects.toMatchObject(refusal);
    await queue.sendFailuresTo(Failures);
    const Texts = defineQueue("texts", { schema: z.string() });
    // @ts-expect-error: its values are not notices
    await expect(queue.sendFailuresTo(Texts)).rejects.toThrow("failureNoticeSchema");
    const Json = defineQueue("json", { schema, codec: jsonCodec });
    await expect(queue.sendFailuresTo(Json)).rejects.toThrow("default codec");
    await expect(queue.waitFor(await queue.add(1, { id: "a" }))).rejects.toThrow("totalTimeoutMs");
    expect(await noticesOf(node)).toMatchObject([{ id: "a" }]);
  }));
