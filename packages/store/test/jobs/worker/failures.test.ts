import { expect, it } from "vitest";
import { queueLimits } from "../../../src/internal.ts";
import { collect, hang, numbers, withQueue } from "../setup.ts";

const error = new Error("the warehouse is down");

it.each([
  [{ attempts: 3, backoffMs: 200_000 }, 400_000],
  [{ attempts: 3, backoffMs: 200_000, maxBackoffMs: 250_000 }, 250_000],
  [{ backoffMs: 100_000 }, 120_000],
])("the second backoff of %j is %i ms, less its jitter", (retry, expectedMs) =>
  withQueue({ retry }, async (queue) => {
    const events = queue.work(() => Promise.reject(error)).events();
    await queue.add(1);
    const delays: (number | undefined)[] = [];
    for await (const event of events) {
      if (event.kind !== "failed") continue;
      if (delays.push(event.retryInMs) === 2) break;
      await queue.promote(event.id);
    }
    expect(delays[1]).toBeGreaterThanOrEqual(0.8 * expectedMs);
    expect(delays[1]).toBeLessThanOrEqual(expectedMs);
  }),
);

it("a run knows when its job was added, and which attempt is the last, also after a crash", () =>
  withQueue({ retry: { attempts: 2 } }, async (queue, cluster) => {
    const node = await cluster.client();
    const lost = (await node.open(numbers())).work(hang);
    const job = await queue.add(1);
    await cluster.until(() => lost.running === 1);
    cluster.kill(node);
    const seen: unknown[][] = [];
    queue.work((_, { attempt, maxAttempts, addedAt }) => {
      seen.push([attempt, maxAttempts, addedAt]);
      throw error;
    });
    await expect(queue.waitFor(job)).rejects.toThrow();
    expect(seen).toEqual([2, 3].map((attempt) => [attempt, 3, job.addedAt]));
  }));

it.each([
  [false, { kind: "failed", error }],
  [true, { kind: "aborted", reason: { code: "LEASE_LOST", cause: error } }],
])("a worker says failed only if the failure is stored (cancelled: %s)", (isCancelled, last) =>
  withQueue({ retry: { attempts: 1 } }, async (queue, cluster) => {
    const node = await cluster.client();
    const result = Promise.withResolvers<void>();
    const worker = (await node.open(numbers())).work(() => result.promise);
    const events = collect(worker.events());
    await queue.add(7, { id: "a" });
    await cluster.until(() => worker.running === 1);
    cluster.memory.change({ latencyMs: (_from, to) => (to === node.peer ? 200 : 2) });
    if (isCancelled) await queue.cancel("a");
    result.reject(error);
    await worker.close();
    expect(await events).toMatchObject([
      { kind: "started", value: 7 },
      { ...last, value: 7 },
    ]);
  }),
);

it(
  "endless attempts double their backoff up to the longest delay that a job can have",
  { tags: "slow" },
  () =>
    withQueue(
      { retry: { attempts: Number.POSITIVE_INFINITY, backoffMs: 60_000 } },
      async (queue) => {
        const events = queue.work((_, run) => Promise.reject(run.maxAttempts)).events();
        await queue.add(1);
        for await (const event of events) {
          if (event.kind !== "failed") continue;
          expect(event.error).toBe(Number.POSITIVE_INFINITY);
          const expectedMs = Math.min(60_000 * 2 ** (event.attempt - 1), queueLimits.durationMs);
          expect(event.retryInMs).toBeGreaterThanOrEqual(0.8 * expectedMs);
          expect(event.retryInMs).toBeLessThanOrEqual(expectedMs);
          if (event.attempt === 50) break;
          await queue.promote(event.id);
        }
        expect(await queue.counts()).toMatchObject({ delayed: 1 });
      },
    ),
);
