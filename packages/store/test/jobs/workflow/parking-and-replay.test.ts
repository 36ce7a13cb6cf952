import { describe, expect, it } from "vitest";
import { z } from "zod";
import { defineQueue, type JobRun, type Queue } from "../../../src/jobs/index.ts";
import { hang, numbers, recordingLogger, withQueue } from "../setup.ts";
import { Approval, createLimiter, failOnce, refuse, untilState } from "./handlers.ts";

const Unworked = defineQueue("unworked", { schema: z.number() });
const stateOf = async (queue: Queue<number>, id: string) => (await queue.get(id))?.state;
const loseRace = (run: JobRun<"long" | "limit">) =>
  Promise.race([run.sleep("long", 86_400_000), run.sleep("limit", 200)]);

describe("parking", () => {
  it(
    "a parked permit holder is not deadlocked by the jobs that took its slot",
    { tags: "slow" },
    () =>
      withQueue({}, async (queue, cluster) => {
        const limit = createLimiter();
        queue.work((_, run) => limit(() => run.step("call", failOnce)), {
          steps: ["call"],
          concurrency: 4,
        });
        for (let n = 0; n < 5; n++) await queue.add(n);
        await cluster.sleep(200_000);
        expect(await queue.counts()).toMatchObject({ completed: 5, running: 0 });
      }),
  );

  it("a parked permit holder is not deadlocked by the globalConcurrency", { tags: "slow" }, () =>
    withQueue({ globalConcurrency: 1 }, async (queue, cluster) => {
      const limit = createLimiter();
      queue.work((_, run) => limit(() => run.step("call", failOnce)), {
        steps: ["call"],
        concurrency: 10,
      });
      for (let n = 0; n < 2; n++) await queue.add(n);
      await cluster.sleep(200_000);
      expect(await queue.counts()).toMatchObject({ completed: 2, running: 0, waiting: 0 });
    }),
  );

  it(
    "a woken job does not wait for ever behind a stuck handler while another worker is idle",
    { tags: "slow" },
    () =>
      withQueue({ timeoutMs: 2_000 }, async (queue, cluster) => {
        const handler = (n: number, run: JobRun<"call">) =>
          n === 1 ? run.step("call", failOnce, { retry: { backoffMs: 10_000 } }) : hang();
        queue.work(handler, { steps: ["call"] });
        await queue.add(1, { id: "1" });
        await queue.add(2, { retry: { attempts: 1 } });
        await cluster.sleep(5_000);
        queue.work(handler, { steps: ["call"] });
        await cluster.sleep(200_000);
        expect(await stateOf(queue, "1")).toBe("completed");
      }),
  );

  it("a woken job of a full worker does not hold up the other workers", { tags: "slow" }, () =>
    withQueue({}, async (queue, cluster) => {
      const handler = async (n: number, run: JobRun<"call">) => {
        if (n === 1) await run.step("call", failOnce, { retry: { backoffMs: 10_000 } });
        if (n === 2) await cluster.sleep(200_000);
      };
      queue.work(handler, { steps: ["call"], concurrency: 1_000 });
      await untilState(queue, cluster, (await queue.add(1)).id, "sleeping");
      await queue.addMany(Array.from({ length: 1_000 }, () => ({ value: 2 })));
      await cluster.sleep(15_000);
      queue.work(handler, { steps: ["call"] });
      await queue.add(3, { id: "quick" });
      await cluster.sleep(60_000);
      expect(await stateOf(queue, "quick")).toBe("completed");
    }),
  );

  it(
    "a run that fails while it is suspended reports that, and frees its slot",
    { tags: "slow" },
    () =>
      withQueue({}, async (queue, cluster) => {
        const node = await cluster.client();
        const worker = (await node.open(numbers())).work(
          async (_, run) => {
            const child = await run.startChild("c", numbers(), 0, { delayMs: 1e9 });
            await loseRace(run);
            await cluster.sleep(50); // any call that is not a step
            await using _lock = await node.lock("account");
            await run.waitForChild(child);
          },
          { steps: ["c", "long", "limit"] },
        );
        await queue.add(1, { id: "1" });
        await cluster.sleep(200_000);
        expect([await stateOf(queue, "1"), worker.running]).toEqual(["failed", 0]);
      }),
  );

  it.each(["close", "kill"])(
    "a step that waits for a permit beside a wait survives a %s",
    { tags: "slow" },
    (how) =>
      withQueue({}, async (queue, cluster) => {
        const handler =
          (limit: ReturnType<typeof createLimiter>) => (_: number, run: JobRun<"never" | "ask">) =>
            Promise.race([
              run.startChild("never", Unworked, 1).then((child) => run.waitForChild(child)),
              limit(() => run.step("ask", () => {})),
            ]);
        const busy = createLimiter();
        void busy(() => cluster.sleep(3_000));
        const node = await cluster.client();
        const old = (await node.open(numbers())).work(handler(busy), { steps: ["never", "ask"] });
        await queue.add(1, { id: "1" });
        await cluster.sleep(1_000);
        if (how === "close") await old.close();
        else cluster.kill(node);
        queue.work(handler(createLimiter()), { steps: ["never", "ask"] });
        await cluster.sleep(200_000);
        expect(await stateOf(queue, "1")).toBe("completed");
      }),
  );

  it(
    "a handler that is busy for longer than its run stays parked survives a deploy",
    { tags: "slow" },
    () =>
      withQueue({}, async (queue, cluster) => {
        const handler = async (_: number, run: JobRun<"long" | "limit" | "ship">) => {
          await loseRace(run);
          await cluster.sleep(15_000);
          await run.step("ship", () => {});
        };
        const old = queue.work(handler, { steps: ["long", "limit", "ship"] });
        await queue.add(1, { id: "1" });
        await cluster.sleep(12_000);
        await old.close();
        queue.work(handler, { steps: ["long", "limit", "ship"] });
        await cluster.sleep(400_000);
        expect(await stateOf(queue, "1")).toBe("completed");
      }),
  );

  it("a step that nobody awaits runs, even if the run was parked", { tags: "slow" }, () =>
    withQueue({}, async (queue, cluster) => {
      let calls = 0;
      queue.work(
        async (_, run) => {
          await loseRace(run);
          await cluster.sleep(50);
          void run.step("audit", () => calls++);
        },
        { steps: ["long", "limit", "audit"] },
      );
      await queue.waitFor(await queue.add(1));
      expect(calls).toBe(1);
    }),
  );
});

describe("steps", () => {
  it("a step with a step inside it can be retried", () =>
    withQueue({}, async (queue) => {
      queue.work(
        (_, run) =>
          run.step("outer", async (step) => {
            await run.step("inner", () => 1);
            return failOnce(step);
          }),
        { steps: ["outer", "inner"] },
      );
      expect(await queue.waitFor(await queue.add(1))).toBe(2);
    }));

  it(
    "the idempotency key stays the same after the restart of a job without records",
    { tags: "slow" },
    () =>
      withQueue({}, async (queue) => {
        const keys: string[] = [];
        const job = await queue.add(1);
        await queue.cancel(job.id);
        await queue.restart(job.id);
        queue.work(
          (_, run) =>
            run.step("charge", (step) => keys.push(step.idempotencyKey) && failOnce(step)),
          { steps: ["charge"] },
        );
        await queue.waitFor(job.id);
        expect(keys[1]).toBe(keys[0]);
      }),
  );

  it(
    "a loop that catches the errors of its steps does not spin when its worker closes",
    { tags: "slow" },
    () =>
      withQueue({}, async (queue, cluster) => {
        let rounds = 0;
        const worker = queue.work(
          async (_, run) => {
            // Without the bound, this would block the event loop for ever.
            for (; rounds < 50_000; rounds++) {
              try {
                await run.step(`poll:${rounds}`, failOnce);
                await run.sleep(`pause:${rounds}`, 60_000);
              } catch {}
            }
          },
          { steps: ["poll:*", "pause:*"] },
        );
        await untilState(queue, cluster, (await queue.add(1)).id, "sleeping");
        await worker.close();
        expect(rounds).toBeLessThan(1_000);
      }),
  );
});

describe("retry", () => {
  it(
    "does not run a step after its fallback, which was a wait for a signal",
    { tags: "slow" },
    () =>
      withQueue({}, async (queue, cluster) => {
        const log: string[] = [];
        let isBroken = true;
        queue.work(
          async (_, run) => {
            await run
              .step("card", () => (isBroken ? refuse() : log.push("card")))
              .catch(() => run.waitForSignal(Approval));
            await run.step("ship", () => isBroken && refuse());
          },
          { steps: ["card", "approval", "ship"] },
        );
        const job = await queue.add(1);
        await untilState(queue, cluster, job.id, "sleeping");
        await queue.signal(job.id, Approval, "paid by transfer");
        await untilState(queue, cluster, job.id, "failed");
        isBroken = false;
        await queue.retry(job.id);
        await queue.waitFor(job.id);
        expect(log).toEqual([]);
      }),
  );

  it(
    "does not run a step after its fallback, if another branch had failed earlier",
    { tags: "slow" },
    () =>
      withQueue({}, async (queue, cluster) => {
        const log: string[] = [];
        let isBroken = true;
        queue.work(
          async (_, run) => {
            const results = await Promise.allSettled([
              run.step("mail", () => isBroken && refuse()),
              run
                .step("card", () =>
                  cluster.sleep(100).then(() => (isBroken ? refuse() : log.push("card"))),
                )
                .catch(() => run.step("invoice", () => log.push("invoice"))),
            ]);
            for (const result of results) if (result.status === "rejected") throw result.reason;
          },
          { steps: ["mail", "card", "invoice"] },
        );
        const job = await queue.add(1);
        await untilState(queue, cluster, job.id, "failed");
        isBroken = false;
        await queue.retry(job.id);
        await queue.waitFor(job.id);
        expect(log).toEqual(["invoice"]);
      }),
  );

  it("restarts a job with large results", { tags: "slow" }, () =>
    withQueue({}, async (queue, cluster) => {
      let runs = 0;
      queue.work(
        async (_, run) => {
          for (let at = 0; at < 60; at++) await run.step(`s${at}`, () => "x".repeat(250_000));
          if (++runs === 1) refuse();
        },
        { steps: ["s*"] },
      );
      const job = await queue.add(1);
      await untilState(queue, cluster, job.id, "failed");
      expect((await queue.restart(job.id))?.discarded).toHaveLength(60);
    }),
  );
});

describe("waits", () => {
  it("a parent that awaits its children in a loop is not replayed for each", { tags: "slow" }, () =>
    withQueue({ globalConcurrency: 1 }, async (queue, cluster) => {
      let runs = 0;
      queue.work(
        async (count, run) => {
          if (count === 0) return cluster.sleep(100);
          runs++;
          const starts = Array.from({ length: count }, (_, at) =>
            run.startChild(`${at}`, numbers(), 0),
          );
          for (const child of await Promise.all(starts)) await run.waitForChild(child);
        },
        { steps: ["*"] },
      );
      await queue.waitFor(await queue.add(100));
      expect(runs).toBeLessThan(10);
    }),
  );

  it("a step that a helper function has left in its backoff is reported", { tags: "slow" }, () =>
    withQueue({}, async (queue, cluster) => {
      const { log, lines } = recordingLogger();
      (await (await cluster.client({ log })).open(numbers())).work(
        async (_, run) => {
          const charge = async () => await run.step("charge", failOnce);
          charge().catch(() => {});
          await run.step("ship", () => {});
        },
        { steps: ["charge", "ship"] },
      );
      await queue.waitFor(await queue.add(1));
      expect(lines.at(-1)).toMatchObject([
        expect.stringContaining("another attempt"),
        { names: ["charge"] },
      ]);
    }),
  );
});

it(
  "one retry runs all children again that had failed before their parent got to them",
  { tags: "slow" },
  () =>
    withQueue({}, async (queue, cluster) => {
      let isBroken = true;
      queue.work(
        async (n, run) => {
          if (n === 0) return isBroken && refuse();
          const children = await Promise.all(
            ["a", "b"].map((name) => run.startChild(name, numbers(), 0)),
          );
          for (const name of ["slow", "later"]) await run.step(name, () => cluster.sleep(500));
          for (const child of children) await run.waitForChild(child);
          return "done";
        },
        { steps: ["*"], concurrency: 3 },
      );
      const job = await queue.add(1);
      await untilState(queue, cluster, job.id, "failed");
      isBroken = false;
      await queue.retry(job.id);
      expect(await queue.waitFor(job.id)).toBe("done");
    }),
);

it("the token rises when a compensation continues after a backoff", () =>
  withQueue({}, async (queue, cluster) => {
    const tokens: number[] = [];
    queue.work(
      async (_, run) => {
        await run.step("charge", () => {}, {
          compensate: (_, step) => tokens.push(run.token) && failOnce(step),
        });
        refuse();
      },
      { steps: ["charge"] },
    );
    await untilState(queue, cluster, (await queue.add(1)).id, "failed");
    expect(tokens[1]).toBeGreaterThan(tokens[0] ?? Number.NaN);
  }));
