// What a queue tells those who want to know why something has failed.

import { PermanentError } from "@mosaik/primitives";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { defineMap } from "../../../src/collections/map/map.ts";
import { queueLimits, signalsOf } from "../../../src/internal.ts";
import { defineSignal, type JobFilter, type Queue } from "../../../src/jobs/index.ts";
import { inCluster } from "../../cluster.ts";
import { lowerLimits } from "../../lower-limits.ts";
import { collect, hang, numbers, withQueue } from "../setup.ts";

const once = { retry: { attempts: 1 } };
const range = (length: number): number[] => Array.from({ length }, (_, at) => at);

async function pagedIds(queue: Queue<number>, filter: JobFilter, limit: number, reverse: boolean) {
  const ids: string[] = [];
  let cursor: string | undefined;
  do {
    const page = await queue.page(filter, { limit, reverse, cursor });
    expect(page.jobs).not.toEqual([]);
    ids.push(...page.jobs.map(({ id }) => id));
    cursor = page.cursor;
  } while (cursor !== undefined);
  return ids;
}

it("a job keeps the time at which it was added", () =>
  withQueue({}, async (queue) => {
    const job = await queue.add(1, { delayMs: 60_000 });
    expect(job.addedAt.getTime()).toBe(job.at.getTime() - 60_000);
    queue.work(() => {});
    await queue.waitFor(job);
    expect(await queue.get(job.id)).toMatchObject({ addedAt: job.addedAt });
  }));

describe("attempts", () => {
  it("name their workers, also after those have gone", () =>
    withQueue({}, async (queue, cluster) => {
      const [first, second] = [await cluster.client(), await cluster.client()];
      const job = await queue.add(1);
      const failing = (await first.open(numbers())).work(
        () => cluster.sleep(300).then(() => Promise.reject(new Error("no"))),
        { concurrency: 3 },
      );
      await cluster.until(() => failing.running === 1);
      const firstName = first.data.client.context.names.of(first.peer);
      expect(await queue.workers()).toEqual([
        {
          name: firstName,
          peer: first.peer,
          concurrency: 3,
          running: 1,
          stuck: 0,
          since: expect.any(Date),
        },
      ]);
      expect(await queue.attempts(job.id)).toEqual([
        { attempt: 1, outcome: "unfinished", worker: firstName, startedAt: expect.any(Date) },
      ]);
      await failing.close();
      const working = (await second.open(numbers())).work(() => cluster.sleep(700));
      await queue.waitFor(job);
      await working.close();
      expect(await queue.workers()).toEqual([]);
      const attempts = await queue.attempts(job.id);
      expect(attempts).toMatchObject([
        { outcome: "failed", worker: firstName, error: expect.stringContaining("Error: no") },
        { outcome: "completed", worker: second.data.client.context.names.of(second.peer) },
      ]);
      const tookMs = attempts.map(({ startedAt, endedAt }) => Number(endedAt) - Number(startedAt));
      expect(tookMs.map((ms) => Math.floor(ms / 100))).toEqual([3, 7]);
    }));

  it("include one that was cancelled, and a deadline that passed without a run", () =>
    withQueue({}, async (queue, cluster) => {
      await queue.waitFor(await queue.add(0, { id: "late", totalTimeoutMs: 100 })).catch(String);
      expect(await queue.attempts("late")).toEqual([
        { attempt: 0, outcome: "failed", endedAt: expect.any(Date), error: expect.any(String) },
      ]);
      const worker = queue.work((_, { attempt }) => (attempt === 1 ? hang() : 1), {
        concurrency: 2,
      });
      await queue.add(1, { id: "a" });
      await cluster.until(() => worker.running === 1);
      await queue.cancel("a");
      const cancelled = await queue.attempts("a");
      expect(cancelled).toMatchObject([{ outcome: "cancelled" }]);
      await queue.retry("a");
      await queue.waitFor("a");
      expect(await queue.attempts("a")).toMatchObject([...cancelled, { outcome: "completed" }]);
    }));
});

describe("pages", () => {
  it.each([1, 7, 256])(
    "of %i jobs list every job once, in both directions",
    { tags: "slow" },
    (limit) =>
      withQueue({}, async (queue) => {
        await queue.addMany(
          range(120).map((value) => ({
            value,
            id: `${value % 2 === 0 ? "even" : "odd"}:${value}`,
            priority: value % 3,
            key: value < 100 ? undefined : `key ${value % 4}`,
          })),
        );
        const check = async (filter: JobFilter, expected: readonly string[]) => {
          expect(await pagedIds(queue, filter, limit, false)).toEqual(expected);
          expect(await pagedIds(queue, filter, limit, true)).toEqual(expected.toReversed());
        };
        const waiting = (await collect(queue.jobs("waiting"))).map(({ id }) => id);
        expect(waiting).toHaveLength(120);
        await check({ state: "waiting" }, waiting);
        // Large results lie between the records.
        queue.work(() => "x".repeat(queueLimits.inlineOutputBytes), { concurrency: 40 });
        await Promise.all(waiting.map((id) => queue.waitFor(id)));
        await check({ idPrefix: "odd:" }, waiting.filter((id) => id.startsWith("odd")).sort());
        await check(
          { state: "completed" },
          (await collect(queue.jobs("completed"))).map(({ id }) => id),
        );
      }),
  );

  it("refuse a bad filter or cursor, and take a cursor of another listing without harm", () =>
    withQueue({}, async (queue) => {
      await queue.addMany(range(3).map((value) => ({ value })));
      await expect(queue.page({ state: "waiting", idPrefix: "a" })).rejects.toThrow(TypeError);
      await expect(queue.page({ failure: "no such id" })).rejects.toThrow(RangeError);
      await expect(queue.page({ state: "waiting" }, { cursor: "?" })).rejects.toThrow(RangeError);
      const { cursor } = await queue.page({ idPrefix: "" }, { limit: 1 });
      for (const reverse of [false, true])
        for (const other of [cursor, "c", `c${"ff".repeat(20)}`])
          await queue.page({ state: "waiting" }, { cursor: other, reverse });
    }));
});

describe("a change of many jobs", () => {
  it.each([
    {},
    { idPrefix: "" },
    { idPrefix: undefined },
    { state: undefined },
    { failure: undefined },
    { failure: "" },
    { key: "" },
    { state: "waiting", key: undefined },
    { key: "ann", state: undefined },
    { key: "ann", idPrefix: "a" },
    { state: "waiting", idPrefix: undefined },
  ])("refuses the filter %o", (filter) =>
    withQueue({}, async (queue) => {
      await queue.add(1);
      await expect(queue.cancelMany(filter as JobFilter)).rejects.toThrow(/must/);
      await expect(queue.removeMany(filter as JobFilter)).rejects.toThrow(/must/);
      expect(await queue.counts()).toMatchObject({ waiting: 1 });
    }),
  );

  it("does not retry a job that was cancelled after it was listed in another state", () =>
    withQueue({}, async (queue) => {
      await queue.add(1, { id: "a" });
      const retrying = queue.retryMany({ state: "waiting" });
      await queue.cancel("a");
      expect(await retrying).toBe(0);
    }));

  it("removes ids only in the state that ifState names", () =>
    withQueue({}, async (queue) => {
      for (const id of ["a", "b"]) await queue.add(1, { id });
      await queue.cancel("a");
      const misspelt = { ifState: "canceled" as "cancelled" };
      await expect(queue.removeMany(["a", "b"], misspelt)).rejects.toThrow(RangeError);
      expect(await queue.removeMany(["a", "b"], { ifState: "cancelled" })).toHaveLength(1);
      expect(await queue.counts()).toMatchObject({ waiting: 1, cancelled: 0 });
    }));
});

describe("failures", () => {
  const refused = (value: number) =>
    new TypeError("fetch failed", { cause: new Error(`connect ECONNREFUSED 10.0.0.${value}:25`) });

  it("are grouped by their error and root cause, whatever their ids and numbers are", () =>
    withQueue(once, async (queue) => {
      const errors = [
        ...[1, 2, 3].map(refused),
        new TypeError("fetch failed", {
          cause: new AggregateError([new Error("connect ETIMEDOUT ::1:25")]),
        }),
        new Error("order 17: no user ann@example.com (0b9e7c1a-abcd-4def)"),
        new Error("order 8: no user bob@example.org (ffffffff-0000-4000)"),
      ];
      queue.work((value) => Promise.reject(errors[value]));
      const jobs = await queue.addMany(errors.map((_, value) => ({ value, id: `${value}` })));
      await Promise.allSettled(jobs.map(({ id }) => queue.waitFor(id)));
      const groups = await queue.failures();
      expect(groups).toMatchObject([
        { jobs: 3, error: "TypeError: fetch failed", cause: "Error: connect ECONNREFUSED #" },
        { jobs: 2, error: "Error: order #: no user # (#)" },
        { jobs: 1, error: "TypeError: fetch failed", cause: "Error: connect ETIMEDOUT #" },
      ]);
      const failure = groups[0]?.id ?? "";
      expect(await pagedIds(queue, { failure }, 2, true)).toEqual(["2", "1", "0"]);
      expect(await queue.removeMany({ failure })).toHaveLength(3);
      await queue.add(0, { id: "3", replace: true, delayMs: 60_000 });
      expect(await queue.failures()).toEqual([groups[1]]);
    }));

  it.each([
    ["Request failed with status code 404", "Request failed with status code 404"],
    ["https://example.com/v1/hooks answered 401", "# answered 401"],
    ["hook 404 responded with a 500.", "hook # responded with a 500."],
    [
      "status_code: 400, a status of 401, API 404: /x",
      "status_code: 400, a status of 401, API 404: /x",
    ],
    ["ApiError: 429 slow down", "ApiError: 429 slow down"],
    ["request failed (502) and returned 404 rows", "request failed (502) and returned # rows"],
    ["HTTP 503: order 503 is late", "HTTP 503: order # is late"],
    ['got {"statusCode":429,"id":429}', 'got {"statusCode":429,"id"#}'],
    ["no user with the code 4041, or code 404-17", "no user with the code #, or code #"],
    ["GET http://127.0.0.1/users/404 failed", "GET # failed"],
    ["S3: oauth2 token a1b2c3 of user17 is not utf8.", "S3: oauth2 token # of # is not utf8."],
  ])("keep statuses and names, but no ids: %s", (message, error) =>
    withQueue(once, async (queue) => {
      queue.work(() => Promise.reject(message));
      await queue.waitFor(await queue.add(1)).catch(String);
      expect(await queue.failures()).toMatchObject([{ error }]);
    }),
  );

  it("of a group are retried once each, even if they fail again at once", { tags: "slow" }, () => {
    lowerLimits(queueLimits, { listedIds: 300 });
    return withQueue(once, async (queue, cluster) => {
      const count = queueLimits.listedIds + 100;
      let runs = 0;
      const handle = (value: number) => Promise.reject(runs++ > 0 ? refused(value) : "other");
      queue.work(handle, { concurrency: 256 });
      await queue.addMany(range(count + 1).map((value) => ({ value })));
      const allFailed = async () => {
        while ((await queue.counts()).failed <= count) await cluster.sleep(100);
      };
      await allFailed();
      const [group] = await queue.failures();
      expect(await queue.retryMany({ failure: group?.id ?? "" })).toBe(count);
      await allFailed();
      expect(runs).toBe(2 * count + 1);
      expect(await queue.failures()).toMatchObject([{ id: group?.id, jobs: count }, { jobs: 1 }]);
    });
  });

  it("are retried past the jobs whose steps were undone", () =>
    withQueue(once, async (queue) => {
      const worker = queue.work(
        async (value, run) => {
          if (value === 1) await run.step("pay", () => {}, { compensate: () => {} });
          throw new PermanentError("no");
        },
        { steps: ["pay"] },
      );
      for (const [id, value] of Object.entries({ a: 1, b: 1, c: 0 }))
        await queue.waitFor(await queue.add(value, { id })).catch(String);
      await worker.close();
      expect(await queue.failures()).toMatchObject([{ error: "PermanentError: no", jobs: 3 }]);
      expect(await queue.retryMany({ state: "failed" })).toBe(1);
      expect((await queue.page({ state: "failed" })).jobs).toMatchObject([
        { id: "a", mustRestart: true },
        { id: "b", mustRestart: true },
      ]);
    }));

  it("beyond the limit of groups share one group, and follow the retention", { tags: "slow" }, () =>
    withQueue({ ...once, retainFailed: { jobs: 300 } }, async (queue, cluster) => {
      const word = (value: number) =>
        `${value}`.replaceAll(/\d/g, (digit) => "abcdefghij".charAt(+digit));
      const worker = queue.work((value) => Promise.reject(word(value)), { concurrency: 50 });
      const fail = async (values: number[]) => {
        const jobs = await queue.addMany(values.map((value) => ({ value })));
        await Promise.allSettled(jobs.map(({ id }) => queue.waitFor(id)));
      };
      await fail(range(300));
      const groups = await queue.failures();
      expect([groups.length, groups[0]]).toMatchObject([257, { id: "other", jobs: 44 }]);
      await fail(range(300).fill(299));
      await cluster.until(() => worker.running === 0);
      const left = await queue.failures();
      expect(left.reduce((sum, { jobs }) => sum + jobs, 0)).toBe(300);
      expect(left[0]).toMatchObject({ error: word(299) });
    }),
  );
});

describe("the history", () => {
  it("has every minute, including those in which nothing was written", { tags: "slow" }, () =>
    withQueue({ retry: { attempts: 2, backoffMs: 0 } }, async (queue, cluster) => {
      const { client } = (await cluster.client()).data;
      await cluster.sleep(70_000 - (client.inSpace().time().now % 60_000));
      await queue.addMany([0, 1, 2].map((value) => ({ value })));
      await cluster.sleep(120_000);
      queue.work((value) => (value === 0 ? Promise.reject("no") : value));
      await cluster.sleep(60_000);
      const history = await queue.history({ minutes: 5 });
      const quiet = { completed: 0, failedAttempts: 0, failed: 0 };
      const totals = { completed: 2, failedAttempts: 2, failed: 1 };
      expect(history).toMatchObject([
        { ...quiet, waiting: 0 },
        { ...quiet, waiting: 3 },
        { ...quiet, waiting: 3 },
        { ...totals, waiting: 0 },
        { ...quiet, waiting: 0 },
      ]);
      expect(history.map((each) => Math.round(each.oldestWaitingMs / 1_000))).toEqual([
        0, 50, 110, 0, 0,
      ]);
      await queue.removeMany({ state: "completed" });
      expect((await queue.status()).totals).toEqual(totals);
      expect(await queue.history({ minutes: 5 })).toEqual(history);
    }),
  );

  it("does not keep a full key space from recognizing a duplicate", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      await cluster.dataNode({ founders: 1, quotaBytes: 200_000 });
      const node = await cluster.client();
      const queue = await node.open(numbers());
      const filler = await node.open(defineMap("filler", { schema: z.string() }));
      await queue.add(1, { id: "a" });
      for (let length = 2 ** 17; length >= 1; length /= 2)
        await filler.set(`${length}`, "x".repeat(length)).catch(String);
      await expect(queue.add(2)).rejects.toMatchObject({ code: "QUOTA_EXCEEDED" });
      await cluster.sleep(60_000);
      expect(await queue.add(1, { id: "a" })).toMatchObject({ isNew: false });
      expect(await Promise.allSettled(["b", "a"].map((id) => queue.add(1, { id })))).toMatchObject([
        { reason: { code: "QUOTA_EXCEEDED" } },
        { value: { isNew: false } },
      ]);
    }),
  );
});

it("a job tells its parent, its restarts, its signals, and how it will end", () =>
  withQueue({}, async (queue, cluster) => {
    const Approval = defineSignal("approval", { schema: z.boolean() });
    const worker = queue.work(
      async (value, run) => {
        if (value === 2) return 20;
        if (run.attempt === 1) throw new PermanentError("no");
        await run.step("pay", () => {}, { compensate: () => {} });
        await run.waitForChild(await run.startChild("part", numbers(), 2, { id: "child" }));
        await run.waitForSignal(Approval, { name: "first", timeoutMs: 100 });
        await run.waitForSignal(Approval, { name: "second" });
        await run.waitForSignal(Approval, { name: "third" });
        return 0;
      },
      { steps: ["pay", "part", "first", "second", "third"] },
    );
    await queue.waitFor(await queue.add(1, { id: "parent" })).catch(String);
    await queue.restart("parent");
    await cluster.sleep(5_000);
    await queue.signal("parent", "aproval", 1);
    await queue.signal("parent", "approval", true);
    await cluster.sleep(5_000);
    expect(await queue.get("child")).toMatchObject({ parent: { queue: "jobs", id: "parent" } });
    expect(signalsOf(await queue.steps("parent"))).toMatchObject([
      { name: "approval", state: "missed" },
      { name: "approval", state: "received" },
      { name: "aproval", state: "kept", value: 1 },
      { name: "approval", state: "awaited" },
    ]);
    await worker.close();
    await queue.cancel("parent");
    expect(await queue.get("parent")).toMatchObject({ endingAs: "cancelled", restarts: 1 });
  }));
