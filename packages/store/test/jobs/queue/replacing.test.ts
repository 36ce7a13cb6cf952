import { PermanentError } from "@mosaik/primitives";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { queueLimits } from "../../../src/internal.ts";
import { defineQueue, defineSignal, type JobRun, type Queue } from "../../../src/jobs/index.ts";
import type { Cluster } from "../../cluster.ts";
import { entriesOf, hang, numbers, withQueue } from "../setup.ts";

const same = { id: "same", replace: true };

async function until(queue: Queue<number>, cluster: Cluster, state: string): Promise<void> {
  while ((await queue.get("same"))?.state !== state) await cluster.sleep(20);
}

/** A workflow that books, sleeps for a second, and then fails if its value is 1. */
function saga(log: string[], undo: () => unknown) {
  return async (value: number, run: JobRun<"book" | "wait">) => {
    const compensate = async () => {
      await undo();
      log.push(`undo ${value}`);
    };
    await run.step("book", () => log.push(`book ${value}`), { compensate });
    await run.sleep("wait", 1_000);
    if (value === 1) throw new PermanentError("sold out");
    return value;
  };
}

describe("a replacement", () => {
  it("waits for the running job, and only the latest value runs after it", () =>
    withQueue({}, async (queue, cluster) => {
      const log: string[] = [];
      const handler = async (value: number, run: JobRun) => {
        log.push(`start ${value}`);
        await cluster.sleep(3_000);
        log.push(`${run.signal.aborted ? "abort" : "end"} ${value}`);
        return value;
      };
      queue.work(handler, { concurrency: 4 });
      const waits: Promise<unknown>[] = [];
      for (const value of [1, 2, 3]) {
        waits.push(queue.waitFor(await queue.add(value, { ...same, delayMs: 100 })));
        await cluster.sleep(500);
      }
      expect(await queue.get("same")).toMatchObject({ value: 1, hasSuccessor: true });
      expect(await Promise.all([...waits, queue.waitFor("same")])).toEqual([1, 3, 3, 3]);
      expect(log).toEqual(["start 1", "end 1", "start 3", "end 3"]);
    }));

  it("keeps its delay when the running job ends first", () =>
    withQueue({}, async (queue, cluster) => {
      queue.work(() => cluster.sleep(1_000));
      const first = await queue.add(1, same);
      await until(queue, cluster, "running");
      const { at } = await queue.add(2, { ...same, delayMs: 5_000 });
      await queue.waitFor(first);
      expect(await queue.get("same")).toMatchObject({ value: 2, state: "delayed", at });
    }));

  it("is postponed by at most maxDelayMs, and then keeps its place in a backlog", () =>
    withQueue({}, async (queue, cluster) => {
      const debounced = { ...same, delayMs: 1_000, maxDelayMs: 2_000 };
      const first = await queue.add(0, debounced);
      for (const value of [1, 2, 3]) {
        await cluster.sleep(600);
        expect((await queue.add(value, debounced)).at.getTime()).toBeLessThanOrEqual(
          first.at.getTime() + 1_000,
        );
      }
      await cluster.sleep(600);
      const later = await queue.add(-1);
      await queue.add(4, debounced);
      const ran: number[] = [];
      queue.work((value) => ran.push(value));
      await queue.waitFor(later);
      expect(ran).toEqual([4, -1]);
      expect(await queue.add(5, debounced)).toMatchObject({ state: "delayed" });
    }));

  it("has its whole totalTimeoutMs, although it keeps the place of a job that has waited for longer", () =>
    withQueue({}, async (queue, cluster) => {
      const debounced = { ...same, delayMs: 100, maxDelayMs: 200 };
      await queue.add(1, debounced);
      await cluster.sleep(5_000);
      await queue.add(2, { ...debounced, totalTimeoutMs: 1_000 });
      await cluster.sleep(900);
      expect(await queue.get("same")).toMatchObject({ value: 2, state: "waiting" });
      await cluster.sleep(200);
      expect(await queue.get("same")).toMatchObject({ value: 2, state: "failed" });
    }));

  it.each([1, 5])(
    "runs instead of the retries of a failing job with %i attempts",
    { tags: "slow" },
    (attempts) =>
      withQueue({ retry: { attempts, backoffMs: 60_000 } }, async (queue, cluster) => {
        queue.work(async (value) => {
          await cluster.sleep(1_000);
          if (value === 1) throw new Error("a bad value");
          return value;
        });
        await queue.add(1, same);
        await until(queue, cluster, "running");
        const result = queue.waitFor(await queue.add(2, same));
        if (attempts > 1) {
          await cluster.sleep(48_000);
          expect(await queue.get("same")).toMatchObject({ value: 2, state: "delayed", attempt: 0 });
        }
        expect(await cluster.within(attempts > 1 ? 15_000 : 3_000, result)).toBe(2);
      }),
  );

  it("starts at once if the job is already in its backoff", () =>
    withQueue({ retry: { backoffMs: 60_000 } }, async (queue, cluster) => {
      queue.work((value) => (value === 1 ? Promise.reject(new Error("a bad value")) : value));
      await queue.add(1, same);
      await until(queue, cluster, "delayed");
      expect(await cluster.within(1_000, queue.waitFor(await queue.add(2, same)))).toBe(2);
    }));

  it("inherits the backoff if it is stored again during the run, but not if that is afterwards", () =>
    withQueue({ retry: { backoffMs: 60_000 } }, async (queue, cluster) => {
      queue.work(async (value) => {
        if (value > 1) return value;
        for (const next of [2, 3]) await queue.add(next, { ...same, delayMs: 1, maxDelayMs: 1 });
        throw new Error("the warehouse is down");
      });
      await queue.add(1, same);
      await cluster.sleep(5_000);
      expect(await queue.get("same")).toMatchObject({ value: 3, state: "delayed" });
      expect(await cluster.within(1_000, queue.waitFor(await queue.add(4, same)))).toBe(4);
    }));

  it("survives the worker of its predecessor", () =>
    withQueue({}, async (queue, cluster) => {
      const node = await cluster.client();
      (await node.open(numbers())).work(hang);
      await queue.add(1, same);
      await until(queue, cluster, "running");
      const successor = await queue.add(2, same);
      cluster.kill(node);
      const ran: number[] = [];
      queue.work((value) => ran.push(value), { concurrency: 2 });
      await queue.waitFor(successor);
      expect(ran).toEqual([1, 2]);
    }));

  it("waits for a sleeping workflow and for its compensations", () =>
    withQueue({}, async (queue, cluster) => {
      const log: string[] = [];
      queue.work(
        saga(log, () => cluster.sleep(1_000)),
        { steps: ["book", "wait"], concurrency: 2 },
      );
      await queue.add(1, same);
      await until(queue, cluster, "sleeping");
      await queue.add(2, same);
      while (!(await queue.get("same"))?.compensating) await cluster.sleep(20);
      expect(await queue.waitFor(await queue.add(3, same))).toBe(3);
      expect(log).toEqual(["book 1", "undo 1", "book 3"]);
    }));

  it("never deletes a dead letter that still has steps to undo", { tags: "slow" }, () =>
    withQueue({}, async (queue, cluster) => {
      const log: string[] = [];
      let isDown = true;
      queue.work(
        saga(log, () => isDown && Promise.reject(new PermanentError("down"))),
        { steps: ["book", "wait"] },
      );
      await queue.add(1, same);
      await until(queue, cluster, "sleeping");
      const successor = await queue.add(2, same);
      await until(queue, cluster, "failed");
      const result = queue.waitFor(successor);
      await expect(queue.add(3, same)).rejects.toMatchObject({ data: { reason: "compensating" } });
      isDown = false;
      await queue.retry("same");
      expect(await result).toBe(2);
      expect(log).toEqual(["book 1", "undo 1", "book 2"]);
    }),
  );

  it("takes over when the retention removes such a dead letter", () =>
    withQueue({ retainFailed: { forMs: 5_000 } }, async (queue, cluster) => {
      queue.work(
        saga([], () => Promise.reject(new PermanentError("down"))),
        { steps: ["book", "wait"] },
      );
      await queue.add(1, same);
      await until(queue, cluster, "sleeping");
      expect(await queue.waitFor(await queue.add(2, same))).toBe(2);
    }));

  it.each([
    ["cancel", "JOB_CANCELLED"],
    ["remove", "NOT_FOUND"],
  ] as const)("goes with its predecessor on %s, and leaves nothing behind", (end, code) =>
    withQueue({}, async (_, cluster) => {
      const node = await cluster.client();
      const texts = await node.open(
        defineQueue("texts", { schema: z.string(), retain: { jobs: 0 }, duplicateWindowMs: 0 }),
      );
      const large = "x".repeat(queueLimits.inlineValueBytes);
      const ran: string[] = [];
      const worker = texts.work((value) => ran.push(value) && cluster.sleep(1_000));
      await texts.add(`${large}1`, same);
      await cluster.until(() => ran.length === 1);
      await texts.add(`${large}2`, same);
      await texts.add(`${large}3`, same);
      await cluster.until(() => ran.length === 2);
      const result = texts.waitFor(await texts.add(`${large}4`, same)).catch((error) => error.code);
      await cluster.sleep(100);
      await texts[end]("same");
      expect(await result).toBe(code);
      await worker.close();
      expect(ran).toEqual([`${large}1`, `${large}3`]);
      expect(await entriesOf(node, "texts")).toBe(2); // the head and the timer
    }),
  );
});

describe("signalOrAdd", () => {
  const Item = defineSignal("item", { schema: z.number() });

  it("starts one job for concurrent calls, and a new job once that has ended", () =>
    withQueue({ retain: { jobs: 0 }, duplicateWindowMs: 3_600_000 }, async (queue) => {
      queue.work(
        async (value, run) => [
          value,
          (await run.waitForSignal(Item, { name: "first" })).value,
          (await run.waitForSignal(Item, { name: "second" })).value,
        ],
        { steps: ["first", "second"] },
      );
      for (const value of [1, 2]) {
        const send = (item: number) => queue.signalOrAdd("cart", Item, item, { value });
        const [first, second] = await Promise.all([send(10), send(20)]);
        expect([first.isNew, second.isNew]).toEqual([true, false]);
        expect(await queue.waitFor(second)).toEqual([value, 10, 20]);
      }
    }));

  it("replaces a completed job, and refuses a job that is compensating or a dead letter", () =>
    withQueue({}, async (queue, cluster) => {
      queue.work(
        saga([], () => cluster.sleep(1_000)),
        { steps: ["book", "wait"] },
      );
      const send = () => queue.signalOrAdd("same", Item, 1, { value: 1 });
      await queue.waitFor(await queue.add(2, same));
      expect(await send()).toMatchObject({ isNew: true });
      while (!(await queue.get("same"))?.compensating) await cluster.sleep(20);
      await expect(send()).rejects.toMatchObject({
        code: "REJECTED",
        data: { reason: "compensating" },
      });
      await until(queue, cluster, "failed");
      await expect(send()).rejects.toMatchObject({ code: "REJECTED", data: { reason: "failed" } });
    }));
});
