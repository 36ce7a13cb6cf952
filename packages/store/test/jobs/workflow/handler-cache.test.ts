import { describe, expect, it } from "vitest";
import { z } from "zod";
import { queueLimits } from "../../../src/internal.ts";
import { defineQueue, type JobRun } from "../../../src/jobs/index.ts";
import { inCluster } from "../../cluster.ts";
import { lowerLimits } from "../../lower-limits.ts";
import { numbers, recordingLogger, untilWorkers, withQueue } from "../setup.ts";
import { Approval, failOnce, untilState } from "./handlers.ts";

const retry = { attempts: 2, backoffMs: 5_000 };

describe("a full cache", () => {
  it("hands runs over without costing an attempt or a backoff, and keeps the holder of a lock", () => {
    lowerLimits(queueLimits, { cachedHandlers: 2 });
    return withQueue({ retry }, async (queue, cluster) => {
      const node = await cluster.client();
      const settled: number[] = [];
      (await node.open(numbers({ retry }))).work(
        async (n, run) => {
          await using _lock = n === 1 ? await node.lock("account") : undefined;
          return await run.step("call", failOnce).finally(() => settled.push(n));
        },
        { steps: ["call"] },
      );
      const jobs = await Promise.all([1, 2, 3, 4].map((n) => queue.add(n)));
      await cluster.sleep(3_000);
      expect(await queue.counts()).toMatchObject({ sleeping: 4 });
      expect(settled).toEqual([2, 3]);
      for (const job of jobs) {
        expect(await queue.waitFor(job)).toBe(2);
        expect(await queue.get(job.id)).toMatchObject({ attempt: 1, failures: 0, losses: 0 });
      }
    });
  });

  it("keeps a run that has taken a lock after it was parked", { tags: "slow" }, () => {
    lowerLimits(queueLimits, { cachedHandlers: 2 });
    return withQueue({ retry }, async (queue, cluster) => {
      const node = await cluster.client();
      const parked = Promise.withResolvers<void>();
      const handedOver: number[] = [];
      let isLocked = false;
      (await node.open(numbers({ retry }))).work(
        async (n, run) => {
          run.signal.addEventListener("abort", () => handedOver.push(n));
          const calling = run.step("call", failOnce);
          if (n !== 1) return calling;
          await Promise.race([calling, parked.promise]);
          await using _lock = await node.lock("account");
          isLocked = true;
          return await calling;
        },
        { steps: ["call"] },
      );
      const holder = await queue.add(1);
      await untilState(queue, cluster, holder.id, "sleeping");
      parked.resolve();
      await cluster.until(() => isLocked);
      for (const job of [holder, await queue.add(2), await queue.add(3)]) await queue.waitFor(job);
      expect(handedOver).toEqual([2]);
    });
  });

  it("lets a handler go on whose failing step has lost a race", () => {
    lowerLimits(queueLimits, { cachedHandlers: 1 });
    return withQueue({ retry }, async (queue, cluster) => {
      queue.work(
        async (n, run) => {
          if (n === 1) return run.step("call", failOnce);
          await Promise.race([run.step("call", failOnce), run.step("mirror", () => 1)]);
          await cluster.sleep(200);
          return run.step("ship", () => "shipped");
        },
        { steps: ["call", "mirror", "ship"] },
      );
      await queue.add(1);
      expect(await cluster.within(2_000, queue.waitFor(await queue.add(2)))).toBe("shipped");
    });
  });

  it("is a problem if holders of locks alone fill it", { tags: "slow" }, () => {
    lowerLimits(queueLimits, { cachedHandlers: 2 });
    return withQueue({ retry }, async (queue, cluster) => {
      const { log, lines } = recordingLogger();
      const node = await cluster.client({ log });
      (await node.open(numbers({ retry }))).work(
        async (n, run) => {
          await using _lock = await node.lock(`account-${n}`);
          await run.step("call", failOnce);
        },
        { steps: ["call"] },
      );
      const jobs = await Promise.all([1, 2, 3].map((n) => queue.add(n)));
      await cluster.sleep(3_000);
      expect(await queue.counts()).toMatchObject({ sleeping: 2, waiting: 1 });
      expect(lines.filter(([message]) => message.includes("hold locks"))).toHaveLength(1);
      for (const job of jobs) await queue.waitFor(job);
    });
  });

  it("drops further handlers that sleep", () => {
    lowerLimits(queueLimits, { cachedHandlers: 1 });
    return withQueue({}, async (queue) => {
      const starts: number[] = [];
      queue.work((n, run) => starts.push(n) && run.sleep("nap", 1_000), { steps: ["nap"] });
      for (const job of [await queue.add(1), await queue.add(2)]) await queue.waitFor(job);
      expect(starts).toEqual([1, 2, 2]);
    });
  });

  it("drops runs in short sleeps whose values and results do not fit, until there is room again", {
    tags: "slow",
  }, () => {
    lowerLimits(queueLimits, { retainedRunBytes: 300_000 });
    return inCluster(async (cluster) => {
      await cluster.dataNodes(1);
      const node = await cluster.client();
      const queue = await node.open(defineQueue("texts", { schema: z.string() }));
      const starts: string[] = [];
      queue.work(
        async (text, run) => {
          starts.push(run.id);
          await run.step("copy", () => text);
          await run.sleep("nap", 1_000);
        },
        { steps: ["copy", "nap"] },
      );
      const add = (id: string) => queue.add("x".repeat(100_000), { id });
      for (const job of [await add("a"), await add("b")]) await queue.waitFor(job);
      await queue.waitFor(await add("c"));
      expect(starts).toEqual(["a", "b", "b", "c"]);
    });
  });
});

it.each([1, 3])("short sleeps cause no replay among %i workers, but a long sleep does", (workers) =>
  withQueue({}, async (queue, cluster) => {
    let starts = 0;
    for (let at = 0; at < workers; at++) {
      queue.work(
        async (_, run) => {
          starts++;
          for (const ms of [0, 10, 70, 500, 2_000, 11_000]) await run.sleep(`${ms}`, ms);
        },
        { steps: ["*"] },
      );
    }
    await untilWorkers(queue, cluster, workers);
    await queue.waitFor(await queue.add(1));
    expect(starts).toBe(2);
  }),
);

it("replayEveryStep replays after every sleep, even one that is over at once or follows a signal", () =>
  withQueue({}, async (queue) => {
    let starts = 0;
    const job = await queue.add(1);
    await queue.signal(job.id, Approval, "ann");
    const handler = async (_: number, run: JobRun<string>) => {
      starts++;
      for (const ms of [0, 100]) await run.sleep(`${ms}`, ms);
      await run.waitForSignal(Approval);
      await run.sleep("last", 100);
    };
    queue.work(handler, { steps: ["*"], replayEveryStep: true });
    await queue.waitFor(job);
    expect(starts).toBe(4);
  }));

describe.each([false, true])("a short sleep (replayEveryStep: %s)", (replayEveryStep) => {
  it("frees its slot, keeps its key, stops the timeout, and ends behind urgent jobs", () =>
    withQueue({ timeoutMs: 1_500 }, async (queue, cluster) => {
      const ends: number[] = [];
      const handler = async (n: number, run: JobRun<"nap">) => {
        await (n === 1 ? run.sleep("nap", 500) : cluster.sleep(1_000));
        ends.push(n);
      };
      queue.work(handler, { steps: ["nap"], replayEveryStep });
      const job = await queue.add(1, { key: "ann" });
      await untilState(queue, cluster, job.id, "sleeping");
      const last = await queue.add(2, { key: "ann" });
      for (const n of [3, 4]) await queue.add(n, { priority: 1 });
      await queue.waitFor(last);
      expect(ends).toEqual([3, 4, 1, 2]);
      expect(await queue.get(job.id)).toMatchObject({ attempt: 1, failures: 0 });
    }));

  it("outlasts a promotion, and does not continue after a cancellation and a restart", () =>
    withQueue({}, async (queue, cluster) => {
      const log: string[] = [];
      const handler = async (_: number, run: JobRun<"charge" | "nap">) => {
        await run.step("charge", () => log.push("charge"), {
          compensate: () => log.push("refund"),
        });
        await run.sleep("nap", 3_000);
        log.push("woken");
      };
      queue.work(handler, { steps: ["charge", "nap"], replayEveryStep });
      const { id } = await queue.add(1);
      await untilState(queue, cluster, id, "sleeping");
      await queue.promote(id);
      await untilState(queue, cluster, id, "sleeping");
      await queue.cancel(id);
      await untilState(queue, cluster, id, "cancelled");
      await queue.restart(id);
      await queue.waitFor(id);
      expect(log).toEqual(["charge", "refund", "charge", "woken"]);
    }));

  it.each(["close", "kill"])("ends in time on another worker after a %s", (how) =>
    withQueue({}, async (queue, cluster) => {
      const signals: AbortSignal[] = [];
      const handler = (_: number, run: JobRun<"nap">) =>
        signals.push(run.signal) && run.sleep("nap", 1_000);
      const node = await cluster.client();
      const old = (await node.open(numbers())).work(handler, { steps: ["nap"], replayEveryStep });
      const job = await queue.add(1);
      await untilState(queue, cluster, job.id, "sleeping");
      queue.work(handler, { steps: ["nap"] });
      if (how === "close") await old.close();
      else cluster.kill(node);
      await cluster.within(1_200, queue.waitFor(job));
      expect(await queue.get(job.id)).toMatchObject({ attempt: 1, losses: 0 });
      expect(signals.map(({ aborted }) => aborted)).toEqual([false, false]);
    }),
  );
});
