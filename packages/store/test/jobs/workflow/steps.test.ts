import { isMosaikError } from "@mosaik/primitives";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { defineMap } from "../../../src/index.ts";
import { defineSignal, type JobRun, type Step } from "../../../src/jobs/index.ts";
import {
  collect,
  entriesOf,
  hang,
  nextDecline,
  numbers,
  recordingLogger,
  withQueue,
} from "../setup.ts";
import { refuse, timeline, untilState } from "./handlers.ts";

const Vote = defineSignal("vote", { schema: z.number() });
const Stop = defineSignal("stop", { schema: z.number() });
const Booked = numbers();

describe("a step", () => {
  it(
    "whose increment is refused at the commit has failed its attempt, and has written nothing",
    { tags: "slow" },
    () =>
      withQueue({}, async (queue, cluster) => {
        const Stock = defineMap("stock", { schema: z.number().min(0) });
        const stock = await (await cluster.client()).open(Stock);
        await stock.set("tea", 1);
        const reserve = (step: Step) =>
          step.transaction((tx) => tx.open(Stock).incrementAtCommit("tea", -1));
        queue.work(
          async (_, run) => {
            await run.step("first", reserve);
            return run
              .step("second", reserve, { retry: { attempts: 2 } })
              .catch(({ data, cause }) => [data.attempts, cause.code]);
          },
          { steps: ["first", "second"] },
        );
        expect(await queue.waitFor(await queue.add(1))).toEqual([2, "REJECTED"]);
        expect(await stock.get("tea")).toBe(0);
      }),
  );

  it("runs once, gives every run a copy of its result, and resumes use up no attempt", () =>
    withQueue({ retry: { attempts: 1 } }, async (queue) => {
      const original = { at: new Date(5) };
      const seen: unknown[] = [];
      let calls = 0;
      queue.work(
        async (_, run) => {
          const result = await run.step("first", () => (calls++ === 0 ? original : undefined));
          seen.push([result, result === original, run.attempt]);
          await run.sleep("a", 11_000);
          await run.sleep("b", 11_000);
          return run.step("nothing", () => {});
        },
        { steps: ["first", "a", "b", "nothing"] },
      );
      const job = await queue.add(1);
      expect(await queue.waitFor(job)).toBeUndefined();
      expect(seen).toEqual(Array(3).fill([original, false, 1]));
      expect(await queue.steps(job.id)).toMatchObject([
        { name: "first", kind: "step", state: "completed", attempts: 1, result: original },
        { name: "a", kind: "sleep", state: "completed" },
        { name: "b", kind: "sleep", state: "completed" },
        { name: "nothing", result: undefined },
      ]);
    }));

  it(
    "keeps its idempotency key through a crash, and the steps before it do not run again",
    { tags: "slow" },
    () =>
      withQueue({}, async (queue, cluster) => {
        const keys: string[] = [];
        const handler =
          (second: () => unknown) => async (_: number, run: JobRun<"first" | "second">) => {
            await run.step("first", (step) => void keys.push(step.idempotencyKey));
            await run.step("second", (step) => keys.push(step.idempotencyKey) && second());
          };
        const node = await cluster.client();
        (await node.open(numbers())).work(handler(hang), { steps: ["first", "second"] });
        const job = await queue.add(1, { id: "a" });
        await cluster.until(() => keys.length === 2);
        cluster.kill(node);
        queue.work(
          handler(() => 1),
          { steps: ["first", "second"] },
        );
        await queue.waitFor(job);
        expect(await queue.get("a")).toMatchObject({ attempt: 2, losses: 0 });
        await queue.waitFor(await queue.add(1, { id: "a", replace: true }));
        expect(keys.map((key) => keys.indexOf(key))).toEqual([0, 1, 1, 3, 4]);
      }),
  );

  it("has its own attempts, between which the job sleeps", { tags: "slow" }, () =>
    withQueue({ retry: { attempts: 1 } }, async (queue, cluster) => {
      const flaky = ({ attempt }: Step) => {
        if (attempt < 3) throw new Error(`down ${attempt}`);
        return attempt;
      };
      queue.work((_, run) => run.step("call", flaky, { retry: { attempts: 3 } }), {
        steps: ["call"],
      });
      const job = await queue.add(1);
      await untilState(queue, cluster, job.id, "sleeping");
      expect(await queue.steps(job.id)).toMatchObject([
        { state: "waiting", attempts: 1, error: expect.stringContaining("down 1") },
      ]);
      expect(await queue.waitFor(job)).toBe(3);
      expect(await queue.get(job.id)).toMatchObject({ attempt: 1, failures: 0 });
    }),
  );

  it("is retried at once if its job is promoted, which does not end a sleep", () =>
    withQueue({ retry: { backoffMs: 1e6, maxBackoffMs: 1e6 } }, async (queue, cluster) => {
      queue.work(
        async (_, run) => {
          await run.step("call", ({ attempt }) => (attempt < 2 ? Promise.reject("down") : attempt));
          await run.sleep("long", 1e6);
        },
        { steps: ["call", "long"] },
      );
      const job = await queue.add(1);
      await untilState(queue, cluster, job.id, "sleeping");
      await queue.promote(job.id);
      await cluster.sleep(1_000);
      await queue.promote(job.id);
      await cluster.sleep(1_000);
      expect(await timeline(queue, job.id)).toEqual(["call completed", "long waiting"]);
    }));

  it("is retried at once if its job is promoted, even among hundreds", { tags: "slow" }, () =>
    withQueue({ retry: { backoffMs: 1e6, maxBackoffMs: 1e6 } }, async (queue, cluster) => {
      const flaky = ({ attempt }: Step) => (attempt < 2 ? Promise.reject("down") : attempt);
      queue.work(
        (length, run) => Promise.all(Array.from({ length }, (_, at) => run.step(`${at}`, flaky))),
        { steps: ["*"] },
      );
      const job = await queue.add(300);
      await untilState(queue, cluster, job.id, "sleeping");
      await queue.promote(job.id);
      await cluster.sleep(1_000);
      expect(await queue.get(job.id)).toMatchObject({ state: "completed" });
    }),
  );

  it("is retried while a parallel step keeps the run going", { tags: "slow" }, () =>
    withQueue({}, async (queue) => {
      const { promise, resolve } = Promise.withResolvers<void>();
      queue.work(
        (_, run) =>
          Promise.all([
            run.step("slow", () => promise.then(() => "slow")),
            run.step("flaky", ({ attempt }) => (attempt < 3 ? Promise.reject("down") : resolve())),
          ]),
        { steps: ["slow", "flaky"] },
      );
      expect(await queue.waitFor(await queue.add(1))).toEqual(["slow", undefined]);
    }),
  );

  it(
    "that has ended its job runs again after a retry, but one whose failure was handled does not",
    { tags: "slow" },
    () =>
      withQueue({}, async (queue, cluster) => {
        const calls: string[] = [];
        let isDown = true;
        queue.work(
          async (_, run) => {
            const step = (name: string, work: () => unknown) =>
              run.step(name, () => calls.push(name) && work());
            const card = await step("card", refuse).catch(
              (error) => isMosaikError(error) && error.code,
            );
            await step("invoice", () => 1);
            await Promise.all([
              step("ship", () => isDown && refuse()),
              step("label", () => cluster.sleep(100).then(() => isDown && refuse())),
              step("mail", () => cluster.sleep(200)),
            ]);
            return card;
          },
          { steps: ["*"] },
        );
        const job = await queue.add(1);
        await expect(queue.waitFor(job)).rejects.toThrow(
          'the step "ship" has failed: PermanentError: refused',
        );
        expect(await queue.get(job.id)).toMatchObject({ failures: 1 });
        isDown = false;
        await queue.retry(job.id);
        expect(await queue.waitFor(job.id)).toBe("STEP_FAILED");
        expect(calls.sort()).toEqual(["card", "invoice", "label", "label", "mail", "ship", "ship"]);
      }),
  );

  it(
    "cannot be recorded, or commit its transaction, by a run that has lost its job",
    { tags: "slow" },
    () =>
      withQueue({}, async (queue, cluster) => {
        const node = await cluster.client();
        const { promise, resolve } = Promise.withResolvers<void>();
        const handler =
          (who: number, wait: unknown) => (_: number, run: JobRun<"plain" | "book">) =>
            Promise.all([
              run.step("plain", async () => {
                await wait;
                return who;
              }),
              run.step("book", (step) =>
                step.transaction(async (tx) => {
                  await wait;
                  await tx.open(Booked).add(who, { id: `by ${who}`, delayMs: 500_000 });
                  return who;
                }),
              ),
            ]);
        const stale = (await node.open(numbers())).work(handler(1, promise), {
          steps: ["plain", "book"],
          leaseMs: 600_000,
        });
        await queue.add(1, { id: "a" });
        await cluster.until(() => stale.running === 1);
        cluster.memory.freeze(node.peer);
        await queue.remove("a");
        const job = await queue.add(1, { id: "a" });
        resolve();
        await cluster.sleep(100);
        queue.work(handler(2, cluster.sleep(1_000)), { steps: ["plain", "book"] });
        await cluster.sleep(100);
        cluster.memory.thaw(node.peer);
        expect(await queue.waitFor(job)).toEqual([2, 2]);
        expect((await collect(queue.jobs("delayed"))).map(({ id }) => id)).toEqual(["by 2"]);
      }),
  );

  it(
    "commits its transaction together with its record, even if the worker dies before the step returns",
    { tags: "slow" },
    () =>
      withQueue({}, async (queue, cluster) => {
        const handler = (after: () => unknown) => (_: number, run: JobRun<"book">) =>
          run.step("book", async (step) => {
            await step.transaction((tx) =>
              tx
                .open(Booked)
                .add(2, { delayMs: 500_000 })
                .then(() => "booked"),
            );
            await after();
          });
        const node = await cluster.client();
        (await node.open(numbers())).work(
          handler(() => {
            cluster.kill(node);
            return hang();
          }),
          { steps: ["book"] },
        );
        const job = await queue.add(1);
        while ((await queue.counts()).delayed === 0) await cluster.sleep(20);
        queue.work(
          handler(() => {}),
          { steps: ["book"] },
        );
        expect(await queue.waitFor(job)).toBe("booked");
        expect((await queue.counts()).delayed).toBe(1);
      }),
  );

  it("that has lost a race is waited for and recorded, but gets no further attempt", () =>
    withQueue({}, async (queue, cluster) => {
      queue.work(
        (_, run) =>
          Promise.race([
            run.step("slow", () => cluster.sleep(5_000)),
            run.step("flaky", () => cluster.sleep(2_000).then(() => Promise.reject("down"))),
            run.sleep("limit", 1_000).then(() => "too slow"),
          ]),
        { steps: ["slow", "flaky", "limit"] },
      );
      const job = await queue.add(1);
      expect(await queue.waitFor(job)).toBe("too slow");
      expect(await queue.steps(job.id)).toMatchObject([
        { name: "limit", state: "completed" },
        { name: "flaky", state: "abandoned", attempts: 1 },
        { name: "slow", state: "completed" },
      ]);
    }));

  it("of the largest size shares a worker with results of the largest size", { tags: "slow" }, () =>
    withQueue({}, async (queue) => {
      const large = "x".repeat(256 * 1_024 - 100);
      queue.work(
        async (steps, run) => {
          for (let at = 0; at < steps; at++) await run.step(`${at}`, () => large);
          if (steps > 0) await run.sleep("pause", 11_000);
          return large;
        },
        { steps: ["*"], concurrency: 2 },
      );
      const jobs = await Promise.all([queue.add(3), queue.add(0)]);
      for (const job of jobs) expect(await queue.waitFor(job)).toHaveLength(large.length);
      expect(await queue.steps(jobs[0].id)).toHaveLength(4);
    }),
  );
});

describe("a handler that has to be changed", () => {
  const twice = (step: Step) => step.transaction(() => 1).then(() => step.transaction(() => 1));
  it.each<[string, (run: JobRun<string>) => Promise<unknown>]>([
    [
      'the name "a" is used for two steps',
      (run) => run.step("a", () => 1).then(() => run.sleep("a", 1)),
    ],
    ['the result of the step "a" cannot be stored', (run) => run.step("a", () => () => {})],
    ["store it elsewhere", (run) => run.step("a", () => "x".repeat(300_000))],
    [
      "another value than its transaction",
      (run) => run.step("a", (step) => step.transaction(() => 1).then(() => 2)),
    ],
    ["has thrown after its transaction", (run) => run.step("a", twice)],
    ['run.sleep() was called inside the step "a"', (run) => run.step("a", () => run.sleep("b", 1))],
    [
      'run.waitForSignal() was called inside the step "a"',
      (run) => run.step("a", () => run.waitForSignal(Vote, { timeoutMs: 1 })),
    ],
    [
      'run.waitForChild() was called inside the step "a"',
      (run) => run.step("a", async () => run.waitForChild(await run.startChild("b", Booked, 2))),
    ],
    [
      "more than 25000 steps",
      async (run) => {
        for (let at = 0; at <= 25_000; at++) void run.step(`${at}`, hang);
      },
    ],
  ])("fails its job alone, whatever it catches: %s", { tags: "slow" }, (message, misuse) =>
    withQueue({}, async (queue) => {
      queue.work((value, run) => (value === 1 ? misuse(run).catch(() => "caught") : "fine"), {
        steps: ["*"],
        concurrency: 2,
      });
      const job = await queue.add(1);
      await expect(queue.waitFor(job)).rejects.toMatchObject({
        code: "JOB_FAILED",
        data: { error: expect.stringContaining(message) },
      });
      expect(await queue.get(job.id)).toMatchObject({ attempt: 1 });
      expect(await queue.waitFor(await queue.add(2))).toBe("fine");
    }),
  );

  it("is told what is wrong with a name that was cut within a character", { tags: "slow" }, () =>
    withQueue({ retry: { attempts: 1 } }, async (queue) => {
      queue.work((_, run) => run.step("😀".slice(0, 1), () => {}), { steps: ["*"] });
      await expect(queue.waitFor(await queue.add(1))).rejects.toThrow("half of a surrogate pair");
    }),
  );

  it("is told to use step.transaction inside a step", { tags: "slow" }, () =>
    withQueue({ retry: { attempts: 1 } }, async (queue) => {
      queue.work((_, run) => run.step("a", () => run.transaction(() => {})), { steps: ["a"] });
      await expect(queue.waitFor(await queue.add(1))).rejects.toThrow("step.transaction(");
    }),
  );
});

describe("a wait", () => {
  it(
    "holds no slot, runs no catch or finally, and counts against the capacity",
    { tags: "slow" },
    () =>
      withQueue({ capacity: 3 }, async (queue, cluster) => {
        let finallyCalls = 0;
        const worker = queue.work(
          (_, run) => run.sleep("long", 60_000).finally(() => finallyCalls++),
          { steps: ["long"] },
        );
        await queue.addMany([1, 2, 3].map((value) => ({ value, id: `${value}` })));
        await untilState(queue, cluster, "3", "sleeping");
        expect([worker.running, worker.stuck, finallyCalls]).toEqual([0, 0, 0]);
        expect(await collect(queue.jobs("sleeping"))).toHaveLength(3);
        await expect(queue.add(4)).rejects.toMatchObject({ code: "REJECTED" });
        await queue.cancel("2");
        expect(await timeline(queue, "2")).toEqual(["long abandoned"]);
        await queue.waitFor("3");
        const [sleep] = await queue.steps("3");
        expect(Number(sleep?.endedAt) - Number(sleep?.startedAt)).toBeGreaterThanOrEqual(60_000);
        expect(await queue.counts()).toMatchObject({ sleeping: 0, completed: 2, cancelled: 1 });
      }),
  );

  it("that is not awaited yet lets the handler go on with other work", () =>
    withQueue({}, async (queue, cluster) => {
      queue.work(
        async (_, run) => {
          const vote = run.waitForSignal(Vote);
          await cluster.sleep(500);
          await queue.signal(run.id, Vote, 7);
          return vote;
        },
        { steps: ["vote"] },
      );
      expect(await queue.waitFor(await queue.add(1))).toEqual({ timedOut: false, value: 7 });
    }));

  it("gets the signals that came early in their order, and drops one that does not fit", () =>
    withQueue({}, async (queue, cluster) => {
      const job = await queue.add(1);
      for (const value of [1, "two", 3]) await queue.signal(job.id, "vote", value);
      const { log, lines } = recordingLogger();
      (await (await cluster.client({ log })).open(numbers())).work(
        async (_, run) => {
          const votes = [];
          for (const name of ["a", "b", "c"])
            votes.push((await run.waitForSignal(Vote, { name })).value);
          return votes;
        },
        { steps: ["*"] },
      );
      await untilState(queue, cluster, job.id, "sleeping");
      await expect(queue.signal(job.id, Vote, "four" as never)).rejects.toMatchObject({
        code: "INVALID_VALUE",
      });
      expect(await queue.signal(job.id, Vote, 4)).toBe(true);
      expect(await queue.waitFor(job)).toEqual([1, 3, 4]);
      expect(lines.map(([message]) => message)).toEqual([
        "a signal does not fit its schema, and was dropped",
      ]);
      expect(await queue.signal(job.id, Vote, 5)).toBe(false);
      const missing = { code: "NOT_FOUND", message: expect.stringContaining("outbox") };
      await expect(queue.signal("none", Vote, 5)).rejects.toMatchObject(missing);
      await expect(queue.waitFor("none")).rejects.toMatchObject(missing);
    }));

  it("misses no signal, whenever it arrives", { tags: "slow" }, () =>
    withQueue({}, async (queue, cluster) => {
      const sender = await (await cluster.client()).open(numbers());
      await sender.counts();
      queue.work(async (_, run) => (await run.waitForSignal(Vote)).value, { steps: ["vote"] });
      for (let afterMs = 0; afterMs < 20; afterMs++) {
        const job = await queue.add(1);
        await cluster.sleep(afterMs);
        await sender.signal(job.id, Vote, afterMs);
        expect(await cluster.within(1_000, queue.waitFor(job))).toBe(afterMs);
      }
    }),
  );

  it("has timed out although no worker has looked, and the late signal is kept", () =>
    withQueue({}, async (queue, cluster) => {
      queue.work(
        async (_, run) => [
          await run.waitForSignal(Vote, { timeoutMs: 1_000 }),
          await run.waitForSignal(Vote, { name: "again" }),
        ],
        { steps: ["vote", "again"] },
      );
      const job = await queue.add(1);
      await untilState(queue, cluster, job.id, "sleeping");
      await queue.pause();
      await cluster.sleep(1_000);
      await queue.signal(job.id, Vote, 1);
      await queue.resume();
      expect(await queue.waitFor(job)).toEqual([{ timedOut: true }, { timedOut: false, value: 1 }]);
    }));

  it.each([
    ["before the job starts", -1],
    ["while the steps run", 10],
    ["while the job sleeps", 2_000],
  ])(
    "for the first of two signals in a loop gets, in order, all that are sent %s",
    { tags: "slow" },
    (_, gapMs) =>
      withQueue({}, async (queue, cluster) => {
        const runs: unknown[][] = [];
        const handler = async (
          _: number,
          run: JobRun<`race:${string}` | `work:${string}` | "replay">,
        ) => {
          const got: unknown[] = [];
          runs.push(got);
          for (let round = 0; round < 6; round++) {
            const winner = await run.race(`race:${round}`, { vote: Vote, stop: Stop });
            got.push(winner.value);
            await run.step(`work:${round}`, () => cluster.sleep(300));
          }
          await run.sleep("replay", 11_000);
        };
        const job = await queue.add(1);
        if (gapMs >= 0) {
          queue.work(handler, { steps: ["race:*", "work:*", "replay"] });
          await untilState(queue, cluster, job.id, "sleeping");
        }
        for (const [at, signal] of [Stop, Vote, Vote, Stop, Stop, Vote].entries()) {
          await queue.signal(job.id, signal, at);
          await cluster.sleep(Math.max(0, gapMs));
        }
        if (gapMs < 0) queue.work(handler, { steps: ["race:*", "work:*", "replay"] });
        await cluster.within(20_000, queue.waitFor(job));
        expect(runs.at(-1)).toEqual([0, 1, 2, 3, 4, 5]);
        for (const got of runs) expect(got).toEqual([0, 1, 2, 3, 4, 5].slice(0, got.length));
      }),
  );

  it("that has lost a race does not hold up a handler that does other work", () =>
    withQueue({}, async (queue, cluster) => {
      queue.work(
        async (_, run) => {
          const limit = run.sleep("limit", 86_400_000);
          const winner = await Promise.race([run.step("quick", () => "done"), limit]);
          await cluster.sleep(500);
          return winner;
        },
        { steps: ["limit", "quick"] },
      );
      expect(await cluster.within(2_000, queue.waitFor(await queue.add(1)))).toBe("done");
    }));

  it.each([500, 60_000])(
    "lets a handler go on that was busy with something else for %i ms",
    { tags: "slow" },
    (ms) =>
      withQueue({}, async (queue, cluster) => {
        let runs = 0;
        queue.work(
          async (_, run) => {
            runs++;
            await Promise.race([cluster.sleep(ms), run.sleep("limit", 86_400_000)]);
            return run.step("after", () => "done");
          },
          { steps: ["limit", "after"] },
        );
        expect([await queue.waitFor(await queue.add(1)), runs]).toEqual(["done", 1]);
      }),
  );

  it("wins a race in every run if it has won it once", { tags: "slow" }, () =>
    withQueue({}, async (queue, cluster) => {
      const winners: unknown[] = [];
      queue.work(
        async (_, run) => {
          const slow = run.sleep("slow", 2_000).then(() => "slow");
          const step = run.step("step", () => cluster.sleep(1_000)).then(() => "step");
          const quick = async () => {
            await run.sleep("quick", 100);
            return run.step("then", () => "quick");
          };
          winners.push(await Promise.race([slow, step, quick()]));
          await run.sleep("afterwards", 60_000);
          await run.sleep("once more", 60_000);
        },
        { steps: ["slow", "step", "quick", "then", "afterwards", "once more"] },
      );
      await queue.waitFor(await queue.add(1));
      expect(winners).toEqual(["quick", "quick", "quick"]);
    }),
  );
});

describe("a step log", () => {
  it("lets a new release add, remove and reorder steps, but not change their kind", () =>
    withQueue({}, async (queue, cluster) => {
      const old = queue.work(
        async (_, run) => {
          for (const name of ["a", "b", "c"]) await run.step(name, () => `old ${name}`);
          await run.sleep("pause", 2_000);
        },
        { steps: ["*"] },
      );
      const [first, second] = [await queue.add(1), await queue.add(2)];
      await untilState(queue, cluster, second.id, "sleeping");
      await old.close();
      const worker = queue.work(
        async (value, run) => {
          if (value === 2) return run.sleep("a", 1);
          const results = [];
          for (const name of ["c", "d", "a"])
            results.push(await run.step(name, () => `new ${name}`));
          return results;
        },
        { steps: ["*"] },
      );
      expect(await nextDecline(worker)).toContain('"a" was recorded as a step');
      expect(await queue.waitFor(first)).toEqual(["old c", "new d", "old a"]);
      expect(await queue.get(second.id)).toMatchObject({ attempt: 1, failures: 0 });
    }));

  it("is removed with its job, even if that takes several writes", { tags: "slow" }, () =>
    withQueue({}, async (queue, cluster) => {
      const node = await cluster.client();
      queue.work(
        (count, run) =>
          Promise.all(Array.from({ length: count }, (_, at) => run.sleep(`${at}`, 500_000))),
        { steps: ["*"] },
      );
      await queue.remove((await queue.add(0)).id);
      await cluster.sleep(100);
      const job = await queue.add(2_500);
      await untilState(queue, cluster, job.id, "sleeping");
      expect(await queue.steps(job.id)).toHaveLength(2_500);
      await queue.remove(job.id);
      await cluster.sleep(2_000);
      // The head, the timer, and the five entries of the worker.
      expect(await entriesOf(node, "jobs")).toBeLessThanOrEqual(7);
    }),
  );
});

it("a job that sleeps in a wait which a later release has removed goes on when it is promoted", () =>
  withQueue({}, async (queue, cluster) => {
    const old = queue.work((_, run) => run.sleep("long", 1e9), { steps: ["long"] });
    const job = await queue.add(1);
    await untilState(queue, cluster, job.id, "sleeping");
    await old.close();
    queue.work(() => "done", { steps: ["long"] });
    expect(await queue.promote(job.id)).toBe(true);
    await cluster.sleep(1_000);
    expect(await queue.get(job.id)).toMatchObject({ state: "completed", attempt: 1 });
  }));
