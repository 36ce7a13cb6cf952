import { describe, expect, it } from "vitest";
import { z } from "zod";
import { defineSignal, type JobRun, type Queue } from "../../../src/work/jobs/index.ts";
import type { Cluster } from "../../cluster.ts";
import { hang, numbers, recordingLogger, withQueue } from "../setup.ts";
import { Approval, createLimiter, failOnce, refuse, untilState } from "./handlers.ts";

const stateOf = async (queue: Queue<number>, id: string) => (await queue.get(id))?.state;
const loseRace = (run: JobRun) =>
  Promise.race([run.waitForSignal(Approval), run.sleep("limit", 200)]);

describe("parking", () => {
  it(
    "a parked permit holder is not deadlocked by the jobs that took its slot",
    { tags: "slow" },
    () =>
      withQueue({}, async (queue, cluster) => {
        const limit = createLimiter();
        queue.work((_, run) => limit(() => run.step("call", failOnce)), { concurrency: 4 });
        for (let n = 0; n < 5; n++) await queue.add(n);
        await cluster.sleep(200_000);
        expect(await queue.counts()).toMatchObject({ completed: 5, running: 0 });
      }),
  );

  it("a parked permit holder is not deadlocked by the globalConcurrency", () =>
    withQueue({ globalConcurrency: 1 }, async (queue, cluster) => {
      const limit = createLimiter();
      queue.work((_, run) => limit(() => run.step("call", failOnce)), { concurrency: 10 });
      for (let n = 0; n < 2; n++) await queue.add(n);
      await cluster.sleep(200_000);
      expect(await queue.counts()).toMatchObject({ completed: 2, running: 0, waiting: 0 });
    }));

  it("a woken job does not wait for ever behind a stuck handler while another worker is idle", () =>
    withQueue({ timeoutMs: 2_000 }, async (queue, cluster) => {
      const handler = (n: number, run: JobRun) =>
        n === 1 ? run.step("call", failOnce, { retry: { backoffMs: 10_000 } }) : hang();
      queue.work(handler);
      await queue.add(1, { id: "1" });
      await queue.add(2, { retry: { attempts: 1 } });
      await cluster.sleep(5_000);
      queue.work(handler);
      await cluster.sleep(200_000);
      expect(await stateOf(queue, "1")).toBe("completed");
    }));

  it("a woken job of a full worker does not hold up the other workers", () =>
    withQueue({}, async (queue, cluster) => {
      const handler = async (n: number, run: JobRun) => {
        if (n === 1) await run.step("call", failOnce, { retry: { backoffMs: 10_000 } });
        if (n === 2) await cluster.sleep(200_000);
      };
      queue.work(handler, { concurrency: 1_000 });
      await untilState(queue, cluster, (await queue.add(1)).id, "sleeping");
      await queue.addMany(Array.from({ length: 1_000 }, () => ({ value: 2 })));
      await cluster.sleep(15_000);
      queue.work(handler);
      await queue.add(3, { id: "quick" });
      await cluster.sleep(60_000);
      expect(await stateOf(queue, "quick")).toBe("completed");
    }));

  it(
    "a run that fails while it is suspended reports that, and frees its slot",
    { tags: "slow" },
    () =>
      withQueue({}, async (queue, cluster) => {
        const node = await cluster.client();
        const worker = (await node.open(numbers())).work(async (_, run) => {
          const child = await run.startChild("c", numbers(), 0, { delayMs: 1e9 });
          await loseRace(run);
          await cluster.sleep(50); // any call that is not a step
          await using _lock = await node.lock("account");
          await run.waitForChild(child);
        });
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
        const handler = (limit: ReturnType<typeof createLimiter>) => (_: number, run: JobRun) =>
          Promise.all([
            run.waitForSignal(Approval),
            limit(() => run.step("ask", () => queue.signal(run.id, Approval, "ann"))),
          ]);
        const busy = createLimiter();
        void busy(() => cluster.sleep(3_000));
        const node = await cluster.client();
        const old = (await node.open(numbers())).work(handler(busy));
        await queue.add(1, { id: "1" });
        await cluster.sleep(1_000);
        if (how === "close") await old.close();
        else cluster.kill(node);
        queue.work(handler(createLimiter()));
        await cluster.sleep(200_000);
        expect(await stateOf(queue, "1")).toBe("completed");
      }),
  );

  it("a handler that is busy for longer than the lull survives a deploy", { tags: "slow" }, () =>
    withQueue({}, async (queue, cluster) => {
      const handler = async (_: number, run: JobRun) => {
        await loseRace(run);
        await cluster.sleep(15_000);
        await run.step("ship", () => {});
      };
      const old = queue.work(handler);
      await queue.add(1, { id: "1" });
      await cluster.sleep(12_000);
      await old.close();
      queue.work(handler);
      await cluster.sleep(400_000);
      expect(await stateOf(queue, "1")).toBe("completed");
    }),
  );

  it("a step that nobody awaits runs, even if the run was in a lull", () =>
    withQueue({}, async (queue, cluster) => {
      let calls = 0;
      queue.work(async (_, run) => {
        await loseRace(run);
        await cluster.sleep(50);
        void run.step("audit", () => calls++);
      });
      await queue.waitFor(await queue.add(1));
      expect(calls).toBe(1);
    }));
});

describe("steps", () => {
  it("a step with a step inside it can be retried", () =>
    withQueue({}, async (queue) => {
      queue.work((_, run) =>
        run.step("outer", async (step) => {
          await run.step("inner", () => 1);
          return failOnce(step);
        }),
      );
      expect(await queue.waitFor(await queue.add(1))).toBe(2);
    }));

  it("the idempotency key stays the same after the restart of a job without records", () =>
    withQueue({}, async (queue) => {
      const keys: string[] = [];
      const job = await queue.add(1);
      await queue.cancel(job.id);
      await queue.restart(job.id);
      queue.work((_, run) =>
        run.step("charge", (step) => keys.push(step.idempotencyKey) && failOnce(step)),
      );
      await queue.waitFor(job.id);
      expect(keys[1]).toBe(keys[0]);
    }));

  it("a loop that catches the errors of its steps does not spin when its worker closes", () =>
    withQueue({}, async (queue, cluster) => {
      let rounds = 0;
      const worker = queue.work(async (_, run) => {
        // Without the bound, this would block the event loop for ever.
        for (; rounds < 50_000; rounds++) {
          try {
            await run.step(`poll:${rounds}`, failOnce);
            await run.sleep(`pause:${rounds}`, 60_000);
          } catch {}
        }
      });
      await untilState(queue, cluster, (await queue.add(1)).id, "sleeping");
      await worker.close();
      expect(rounds).toBeLessThan(1_000);
    }));
});

describe("retry", () => {
  it("does not run a step after its fallback, which was a wait for a signal", () =>
    withQueue({}, async (queue, cluster) => {
      const log: string[] = [];
      let isBroken = true;
      queue.work(async (_, run) => {
        await run
          .step("card", () => (isBroken ? refuse() : log.push("card")))
          .catch(() => run.waitForSignal(Approval));
        await run.step("ship", () => isBroken && refuse());
      });
      const job = await queue.add(1);
      await untilState(queue, cluster, job.id, "sleeping");
      await queue.signal(job.id, Approval, "paid by transfer");
      await untilState(queue, cluster, job.id, "failed");
      isBroken = false;
      await queue.retry(job.id);
      await queue.waitFor(job.id);
      expect(log).toEqual([]);
    }));

  it("does not run a step after its fallback, if another branch had failed earlier", () =>
    withQueue({}, async (queue, cluster) => {
      const log: string[] = [];
      let isBroken = true;
      queue.work(async (_, run) => {
        const results = await Promise.allSettled([
          run.step("mail", () => isBroken && refuse()),
          run
            .step("card", () =>
              cluster.sleep(100).then(() => (isBroken ? refuse() : log.push("card"))),
            )
            .catch(() => run.step("invoice", () => log.push("invoice"))),
        ]);
        for (const result of results) if (result.status === "rejected") throw result.reason;
      });
      const job = await queue.add(1);
      await untilState(queue, cluster, job.id, "failed");
      isBroken = false;
      await queue.retry(job.id);
      await queue.waitFor(job.id);
      expect(log).toEqual(["invoice"]);
    }));

  it("restarts a job with large results", { tags: "slow" }, () =>
    withQueue({}, async (queue, cluster) => {
      let runs = 0;
      queue.work(async (_, run) => {
        for (let at = 0; at < 60; at++) await run.step(`s${at}`, () => "x".repeat(250_000));
        if (++runs === 1) refuse();
      });
      const job = await queue.add(1);
      await untilState(queue, cluster, job.id, "failed");
      expect((await queue.restart(job.id))?.discarded).toHaveLength(60);
    }),
  );
});

describe("waits", () => {
  const twoApprovals = (cluster: Cluster) => async (_: number, run: JobRun) => {
    const ask = async (name: string) => (await run.waitForSignal(Approval, { name })).value;
    const first = ask("first");
    for (const name of ["a", "b", "c"]) await run.step(name, () => cluster.sleep(1_000));
    return [await first, await ask("second")];
  };

  it.each([undefined, 8_000])(
    "a helper that is awaited later gets its signal, timeoutMs %s",
    { tags: "slow" },
    (timeoutMs) =>
      withQueue({ timeoutMs }, async (queue, cluster) => {
        const worker = queue.work(twoApprovals(cluster));
        await queue.add(1, { id: "1" });
        await cluster.sleep(1_500);
        await queue.signal("1", Approval, "ann");
        await cluster.sleep(3_000);
        await queue.signal("1", Approval, "bob");
        await cluster.sleep(200_000);
        expect([await stateOf(queue, "1"), worker.stuck]).toEqual(["completed", 0]);
      }),
  );

  it("cancelling a job during a probe leaves no stuck handler", { tags: "slow" }, () =>
    withQueue({}, async (queue, cluster) => {
      const worker = queue.work(twoApprovals(cluster));
      await queue.add(1, { id: "1" });
      await cluster.sleep(1_500);
      await queue.signal("1", Approval, "ann");
      await cluster.sleep(5_000);
      await queue.cancel("1");
      await cluster.sleep(200_000);
      expect(worker.stuck).toBe(0);
    }),
  );

  it("a signal that only the loser of a race has taken is reported", () =>
    withQueue({}, async (queue, cluster) => {
      const { log, lines } = recordingLogger();
      (await (await cluster.client({ log })).open(numbers())).work(async (_, run) => {
        await loseRace(run);
        await run.step("expire", () =>
          queue.signal(run.id, Approval, "bob").then(() => cluster.sleep(100)),
        );
      });
      await queue.waitFor(await queue.add(1));
      expect(lines).toMatchObject([
        [expect.stringContaining("without reacting"), { names: ["approval"] }],
      ]);
    }));

  it("a parent that awaits its children in a loop is not replayed for each", { tags: "slow" }, () =>
    withQueue({ globalConcurrency: 1 }, async (queue, cluster) => {
      let runs = 0;
      queue.work(async (count, run) => {
        if (count === 0) return cluster.sleep(100);
        runs++;
        const starts = Array.from({ length: count }, (_, at) =>
          run.startChild(`${at}`, numbers(), 0),
        );
        for (const child of await Promise.all(starts)) await run.waitForChild(child);
      });
      await queue.waitFor(await queue.add(100));
      expect(runs).toBeLessThan(10);
    }),
  );

  it("a signal that came in time is not overtaken by its timeout while the worker closes", () =>
    withQueue({}, async (queue, cluster) => {
      const handler = async (_: number, run: JobRun) => {
        const long = run.step("long", () => cluster.sleep(10_000));
        const chain = run.step("a", () => cluster.sleep(1_000)).then(() => run.step("b", () => {}));
        Promise.all([long, chain]).catch(() => {});
        return run.waitForSignal(Approval, { timeoutMs: 5_000 });
      };
      const old = queue.work(handler);
      const job = await queue.add(1);
      await cluster.sleep(500);
      const closing = old.close();
      await cluster.sleep(2_000);
      await queue.signal(job.id, Approval, "ann");
      await closing;
      queue.work(handler);
      expect(await queue.waitFor(job)).toMatchObject({ value: "ann" });
    }));

  it("a step that a helper function has left in its backoff is reported", () =>
    withQueue({}, async (queue, cluster) => {
      const { log, lines } = recordingLogger();
      (await (await cluster.client({ log })).open(numbers())).work(async (_, run) => {
        const charge = async () => await run.step("charge", failOnce);
        charge().catch(() => {});
        await run.step("ship", () => {});
      });
      await queue.waitFor(await queue.add(1));
      expect(lines.at(-1)).toMatchObject([
        expect.stringContaining("another attempt"),
        { names: ["charge"] },
      ]);
    }));
});

it("signalOrAdd passes a signal that came during the last step on to the next job", () =>
  withQueue({}, async (queue, cluster) => {
    const got: unknown[] = [];
    queue.work(async (_, run) => {
      for (let at = 0; ; at++) {
        const notice = await run.waitForSignal(Approval, { name: `${at}`, timeoutMs: 100 });
        if (notice.timedOut) return run.step("mail", () => cluster.sleep(1_000));
        await run.step(`note:${at}`, () => got.push(notice.value));
      }
    });
    for (const [name, afterMs] of [
      ["ann", 500],
      ["bob", 2_000],
      ["cyd", 2_000],
    ] as const) {
      await queue.signalOrAdd("digest", Approval, name, { value: 1 });
      await cluster.sleep(afterMs);
    }
    expect(got).toEqual(["ann", "bob", "cyd"]);
  }));

it("waits that were begun together get their signals in their own order", () =>
  withQueue({}, async (queue) => {
    const job = await queue.add(1);
    for (const name of ["ann", "bob", "cyd"]) await queue.signal(job.id, Approval, name);
    queue.work((_, run) =>
      Promise.all(
        ["a", "b", "c"].map(async (name) => (await run.waitForSignal(Approval, { name })).value),
      ),
    );
    expect(await queue.waitFor(job)).toEqual(["ann", "bob", "cyd"]);
  }));

it.each<[string, (run: JobRun, round: number, cluster: Cluster) => Promise<unknown>]>([
  ["sleeps", (run, round) => run.sleep(`pause:${round}`, 60_000)],
  ["does other work", (_, __, cluster) => cluster.sleep(2_000)],
])(
  "a wait that is used in every race overtakes no signal if the handler %s in between",
  { tags: "slow" },
  (_, pause) =>
    withQueue({}, async (queue, cluster) => {
      const Stop = defineSignal("stop", { schema: z.string() });
      const job = await queue.add(1);
      for (const name of ["ann", "bob", "cyd"]) await queue.signal(job.id, Approval, name);
      await queue.signal(job.id, Stop, "stop");
      queue.work(async (_, run) => {
        const stop = run.waitForSignal(Stop);
        const got: unknown[] = [];
        while (!got.includes("stop")) {
          const approval = run.waitForSignal(Approval, { name: `${got.length}` });
          got.push((await Promise.race([stop, approval])).value);
          await pause(run, got.length, cluster);
        }
        return got;
      });
      expect(await queue.waitFor(job)).toEqual(["ann", "bob", "cyd", "stop"]);
    }),
);

it("one retry runs all children again that had failed before their parent got to them", () =>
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
      { concurrency: 3 },
    );
    const job = await queue.add(1);
    await untilState(queue, cluster, job.id, "failed");
    isBroken = false;
    await queue.retry(job.id);
    expect(await queue.waitFor(job.id)).toBe("done");
  }));

it("the token rises when a compensation continues after a backoff", () =>
  withQueue({}, async (queue, cluster) => {
    const tokens: number[] = [];
    queue.work(async (_, run) => {
      await run.step("charge", () => {}, {
        compensate: (_, step) => tokens.push(run.token) && failOnce(step),
      });
      refuse();
    });
    await untilState(queue, cluster, (await queue.add(1)).id, "failed");
    expect(tokens[1]).toBeGreaterThan(tokens[0] ?? Number.NaN);
  }));
