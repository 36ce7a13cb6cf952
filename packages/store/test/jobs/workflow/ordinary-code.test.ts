import { isMosaikError, type MosaikError, RetryLaterError } from "@mosaik/primitives";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { defineSignal, type JobRun, type Step } from "../../../src/jobs/index.ts";
import { hang, nextDecline, numbers, recordingLogger, withQueue } from "../setup.ts";
import { Approval, createLimiter, failOnce, refuse, timeline, untilState } from "./handlers.ts";

const Cancel = defineSignal("cancel", { schema: z.number() });

describe("code around a step", () => {
  it("keeps a lock while the step is retried, and then releases it", { tags: "slow" }, () =>
    withQueue({}, async (queue, cluster) => {
      const node = await cluster.client();
      const log: string[] = [];
      (await node.open(numbers())).work(
        async (n, run) => {
          await using _lock = await node.lock("account");
          log.push(`enter ${n}`);
          await run.step("charge", failOnce);
          log.push(`leave ${n}`);
        },
        { steps: ["charge"] },
      );
      for (const job of [await queue.add(1), await queue.add(2, { id: "2" })])
        await queue.waitFor(job);
      expect(log).toEqual(["enter 1", "leave 1", "enter 2", "leave 2"]);
      expect(await queue.get("2")).toMatchObject({ failures: 0 });
      await node.lock("account", { waitMs: 0 });
    }),
  );

  it(
    "shares a limiter among jobs whose steps are retried, fail or are cancelled",
    { tags: "slow" },
    () =>
      withQueue({}, async (queue, cluster) => {
        const limit = createLimiter();
        const perform = (n: number) => (n === 2 ? refuse : failOnce);
        queue.work(
          (n, run) =>
            Promise.all(["a", "b"].map((name) => limit(() => run.step(name, perform(n))))),
          { steps: ["*"], concurrency: 4 },
        );
        await untilState(queue, cluster, (await queue.add(1, { id: "1" })).id, "sleeping");
        await queue.cancel("1");
        await expect(queue.waitFor(await queue.add(2))).rejects.toThrow("refused");
        expect(await queue.waitFor(await queue.add(3))).toEqual([2, 2]);
      }),
  );

  it(
    "has released its lock and its permit before the compensations need them",
    { tags: "slow" },
    () =>
      withQueue({}, async (queue, cluster) => {
        const node = await cluster.client();
        const limit = createLimiter();
        const log: string[] = [];
        const guarded = <Value>(task: () => Promise<Value>) =>
          limit(async () => {
            await using _lock = await node.lock("account");
            return await task();
          });
        (await node.open(numbers())).work(
          async (_, run) => {
            const compensate = () => guarded(async () => log.push("refund"));
            await guarded(() => run.step("charge", () => log.push("charge"), { compensate }));
            refuse();
          },
          { steps: ["charge"] },
        );
        await expect(cluster.within(5_000, queue.waitFor(await queue.add(1)))).rejects.toThrow(
          "refused",
        );
        expect(log).toEqual(["charge", "refund"]);
      }),
  );

  it.each([5_000, 600_000])(
    "is undone in reverse order although its replay has to wait for a lock (waitMs %i)",
    { tags: "slow" },
    (waitMs) =>
      withQueue({}, async (queue, cluster) => {
        const node = await cluster.client();
        const log: string[] = [];
        const book = (run: JobRun<string>, name: string) =>
          run.step(name, () => {}, { compensate: () => log.push(name) });
        (await node.open(numbers())).work(
          async (_, run) => {
            await book(run, "charge");
            {
              await using _lock = await node.lock("dock", { waitMs });
              await book(run, "ship");
            }
            await run.waitForSignal(Approval);
          },
          { steps: ["*"] },
        );
        const job = await queue.add(1);
        await untilState(queue, cluster, job.id, "sleeping");
        const lock = await node.lock("dock");
        await queue.cancel(job.id);
        await cluster.sleep(60_000);
        await lock.release();
        await cluster.within(60_000, untilState(queue, cluster, job.id, "cancelled"));
        expect(log).toEqual(["ship", "charge"]);
      }),
  );

  it.each<[string, (run: JobRun<string>) => Promise<unknown>]>([
    ["a sleep", (run) => run.sleep("nap", 1)],
    ["a signal that has arrived", (run) => run.waitForSignal(Approval)],
    ["a child", async (run) => run.waitForChild(await run.startChild("c", numbers(), 0))],
  ])("may not wait for %s under a lock, which is then free", { tags: "slow" }, (_, wait) =>
    withQueue({}, async (queue, cluster) => {
      const job = await queue.add(1);
      await queue.signal(job.id, Approval, "ann");
      const node = await cluster.client();
      (await node.open(numbers())).work(
        async (isParent, run) => {
          if (!isParent) return;
          await using _lock = await node.lock("account");
          await wait(run);
        },
        { steps: ["*"] },
      );
      await expect(queue.waitFor(job)).rejects.toThrow(/holds the lock "account".*key/);
      await node.lock("account", { waitMs: 1_000 });
    }),
  );

  it(
    "may wait after it has released its lock, and beside a step that holds one",
    { tags: "slow" },
    () =>
      withQueue({}, async (queue, cluster) => {
        const node = await cluster.client();
        (await node.open(numbers())).work(
          async (_, run) => {
            await (await node.lock("account")).release();
            const locked = run.step("locked", async () => {
              await using _lock = await node.lock("account");
              await cluster.sleep(500);
            });
            await Promise.all([locked, run.sleep("nap", 100)]);
            return "done";
          },
          { steps: ["locked", "nap"] },
        );
        expect(await queue.waitFor(await queue.add(1))).toBe("done");
      }),
  );
});

describe("a step that waits for its next attempt", () => {
  it("lends its slot to other jobs, and never runs beyond the concurrency", { tags: "slow" }, () =>
    withQueue({}, async (queue, cluster) => {
      const log: string[] = [];
      let handlers = 0;
      queue.work(
        async (n, run) => {
          handlers++;
          await run.step("call", async (step) => {
            log.push(`start ${n}`);
            await cluster.sleep(n === 1 ? 1 : 3_000);
            log.push(`end ${n}`);
            if (n === 1) failOnce(step);
          });
        },
        { steps: ["call"] },
      );
      const jobs = await Promise.all([1, 2, 3].map((n) => queue.add(n)));
      for (const job of jobs) await queue.waitFor(job);
      expect(log).toEqual([1, 2, 1, 3].flatMap((n) => [`start ${n}`, `end ${n}`]));
      expect(handlers).toBe(3);
    }),
  );

  it(
    "is not held up by an earlier job with its key, while the slot waits for its lock",
    { tags: "slow" },
    () =>
      withQueue({ perKey: { concurrency: 2 } }, async (queue, cluster) => {
        const node = await cluster.client();
        (await node.open(numbers({ perKey: { concurrency: 2 } }))).work(
          async (n, run) => {
            if (n === 1) return run.sleep("nap", 500);
            await using _lock = await node.lock("account");
            await run.step("call", failOnce);
          },
          { steps: ["nap", "call"] },
        );
        const earlier = await queue.add(1, { key: "ann" });
        const parked = await queue.add(2, { key: "ann" });
        await untilState(queue, cluster, parked.id, "sleeping");
        const jobs = [earlier, parked, await queue.add(3)];
        await cluster.within(20_000, Promise.all(jobs.map((job) => queue.waitFor(job))));
      }),
  );

  it(
    "obeys a pause of the queue, which does not count towards the job's timeoutMs",
    { tags: "slow" },
    () =>
      withQueue({ timeoutMs: 2_000, retry: { attempts: 2 } }, async (queue, cluster) => {
        queue.work((_, run) => run.step("call", failOnce), { steps: ["call"] });
        const job = await queue.add(1);
        await untilState(queue, cluster, job.id, "sleeping");
        await queue.pause();
        await cluster.sleep(60_000);
        expect(await queue.steps(job.id)).toMatchObject([{ attempts: 1 }]);
        await queue.resume();
        expect(await queue.waitFor(job)).toBe(2);
        expect(await queue.get(job.id)).toMatchObject({ failures: 0 });
      }),
  );

  it(
    "continues on another worker, with its attempts, if its worker crashes",
    { tags: "slow" },
    () =>
      withQueue({ retry: { backoffMs: 30_000 } }, async (queue, cluster) => {
        const node = await cluster.client();
        (await node.open(numbers())).work((_, run) => run.step("call", failOnce), {
          steps: ["call"],
        });
        const job = await queue.add(1);
        await untilState(queue, cluster, job.id, "sleeping");
        cluster.kill(node);
        queue.work((_, run) => run.step("call", failOnce), { steps: ["call"] });
        expect(await queue.waitFor(job)).toBe(2);
        expect(await queue.get(job.id)).toMatchObject({ losses: 0 });
      }),
  );

  it("pays no attempt for being told to wait, and can pause its queue", { tags: "slow" }, () =>
    withQueue({ retry: { attempts: 1 } }, async (queue, cluster) => {
      let calls = 0;
      queue.work(
        (_, run) =>
          run.step("call", ({ attempt }) => {
            if (++calls > 3) return attempt;
            throw new RetryLaterError("429", { delayMs: 10_000, pauseQueue: true });
          }),
        { steps: ["call"] },
      );
      const job = await queue.add(1);
      await untilState(queue, cluster, job.id, "sleeping");
      expect((await queue.status()).pausedUntil).toBeDefined();
      expect(await queue.waitFor(job)).toBe(1);
    }),
  );
});

describe("a step", () => {
  it(
    "that hangs uses up its attempts by its timeoutMs, so the handler can fall back",
    { tags: "slow" },
    () =>
      withQueue({}, async (queue) => {
        const signals: AbortSignal[] = [];
        queue.work(
          async (_, run) => {
            const options = { timeoutMs: 500, retry: { attempts: 2 } };
            const first = run.step("first", (step) => signals.push(step.signal) && hang(), options);
            return first.catch((error) => run.step("second", () => error.cause.code));
          },
          { steps: ["first", "second"] },
        );
        expect(await queue.waitFor(await queue.add(1))).toBe("TIMEOUT");
        expect(signals.map(({ reason }) => reason.code)).toEqual(["TIMEOUT", "TIMEOUT"]);
      }),
  );

  it("with a compensation has no fallback while it may have had an effect", { tags: "slow" }, () =>
    withQueue({}, async (queue, cluster) => {
      const log: string[] = [];
      let charge: () => unknown = hang;
      queue.work(
        async (_, run) => {
          const options = {
            timeoutMs: 500,
            retry: { attempts: 2 },
            compensate: () => log.push("refund"),
          };
          await run
            .step("charge", () => charge(), options)
            .catch(() => run.step("other", () => log.push("other")));
        },
        { steps: ["charge", "other"] },
      );
      const job = await queue.add(1);
      await expect(queue.waitFor(job)).rejects.toThrow(/"charge".*may have had an effect/);
      charge = () => "paid";
      await queue.retry(job.id);
      await untilState(queue, cluster, job.id, "failed");
      expect(log).toEqual(["refund"]);
    }),
  );

  it(
    "gives every run the same copy of its error, with its fields and its cause",
    { tags: "slow" },
    () =>
      withQueue({}, async (queue) => {
        const seen: unknown[] = [];
        const socket = new (class Socket {})();
        const fields = { code: "card_declined", status: 402, raw: { codes: [51] }, socket };
        const cause = new RangeError("too poor");
        const thrown = Object.assign(new TypeError("declined", { cause }), fields, {
          body: "x".repeat(9_000),
        });
        queue.work(
          async (_, run) => {
            const charging = run.step("charge", () => Promise.reject(thrown), {
              retry: { attempts: 1 },
            });
            await charging.catch((error: MosaikError) => seen.push(error.cause));
            await run.sleep("pause", 11_000);
          },
          { steps: ["charge", "pause"] },
        );
        await queue.waitFor(await queue.add(1));
        expect(seen).toHaveLength(2);
        for (const error of seen as Error[]) {
          expect({ ...error }).toEqual({
            code: "card_declined",
            status: 402,
            raw: { codes: [51] },
          });
          expect([error.name, error.message, error.stack]).toEqual([
            "TypeError",
            "declined",
            thrown.stack,
          ]);
          expect(String(error.cause)).toBe("RangeError: too poor");
        }
      }),
  );

  it("has an idempotency key that fits into a header, whatever its name and its job's id are", () =>
    withQueue({}, async (queue) => {
      queue.work((_, run) => run.step("Łukasz".repeat(30), (step) => step.idempotencyKey), {
        steps: ["*"],
      });
      const job = await queue.add(1, { id: "y".repeat(256) });
      expect(await queue.waitFor(job)).toMatch(/^[0-9a-f]{32}$/);
    }));

  it("that nobody awaits gets all its attempts, and fails its job if it fails", () =>
    withQueue({}, async (queue) => {
      queue.work(
        async (n, run) => {
          void run.step("charge", n === 1 ? failOnce : refuse);
          return run.step("ship", () => "shipped");
        },
        { steps: ["charge", "ship"] },
      );
      const job = await queue.add(1);
      expect(await queue.waitFor(job)).toBe("shipped");
      expect(await timeline(queue, job.id)).toEqual(["charge completed", "ship completed"]);
      await expect(queue.waitFor(await queue.add(2))).rejects.toThrow('"charge" has failed');
    }));

  it("that has lost a race is undone if the job then fails", { tags: "slow" }, () =>
    withQueue({}, async (queue, cluster) => {
      const log: string[] = [];
      queue.work(
        async (_, run) => {
          const charge = () => cluster.sleep(60_000).then(() => log.push("charge"));
          await Promise.race([
            run.step("charge", charge, { compensate: () => log.push("refund") }),
            run.sleep("limit", 200),
          ]);
          refuse();
        },
        { steps: ["charge", "limit"] },
      );
      await expect(queue.waitFor(await queue.add(1))).rejects.toThrow("refused");
      expect(log).toEqual(["charge", "refund"]);
    }),
  );
});

describe("a signal", () => {
  it("wins run.race if it was sent first, and leaves the others to later waits", () =>
    withQueue({}, async (queue) => {
      const job = await queue.add(1);
      await queue.signal(job.id, Cancel, 7);
      await queue.signal(job.id, Approval, "ann");
      queue.work(
        async (_, run) => {
          const signals = { approval: Approval, cancel: Cancel };
          const outcomes = [];
          for (const name of ["a", "b", "c"])
            outcomes.push(await run.race(name, signals, { timeoutMs: 1_000 }));
          return outcomes;
        },
        { steps: ["*"] },
      );
      expect(await queue.waitFor(job)).toEqual([
        { winner: "cancel", value: 7 },
        { winner: "approval", value: "ann" },
        { winner: "timeout", value: undefined },
      ]);
    }));

  it("that its job never receives is logged, counted and listed", () =>
    withQueue({}, async (queue, cluster) => {
      const { log, lines } = recordingLogger();
      (await (await cluster.client({ log })).open(numbers())).work(
        (_, run) =>
          run.step("mail", () =>
            queue.signal(run.id, Approval, "late").then(() => cluster.sleep(100)),
          ),
        { steps: ["mail"] },
      );
      const job = await queue.add(1);
      await queue.waitFor(job);
      await cluster.until(() => lines.length > 0);
      expect(lines).toMatchObject([
        [expect.stringContaining("not received"), { names: ["approval"] }],
      ]);
      expect(await queue.get(job.id)).toMatchObject({ unreceivedSignals: 1 });
      expect((await queue.steps(job.id))[0]).toMatchObject({
        name: "approval",
        state: "unreceived",
        result: "late",
      });
    }));

  it("that a release cannot read waits for one that can", () =>
    withQueue({}, async (queue) => {
      const Stricter = defineSignal("approval", { schema: z.email() });
      const bad = queue.work((_, run) => run.waitForSignal(Stricter, { timeoutMs: 5_000 }), {
        steps: ["approval"],
      });
      const declined = nextDecline(bad);
      const job = await queue.add(1);
      await queue.signal(job.id, Approval, "ann");
      expect(await declined).toContain('cannot read the signal "approval"');
      await bad.close();
      queue.work(
        async (_, run) => (await run.waitForSignal(Approval, { timeoutMs: 5_000 })).value,
        { steps: ["approval"] },
      );
      expect(await queue.waitFor(job)).toBe("ann");
    }));
});

describe("a closing worker", () => {
  it("hands a workflow over between two steps, and lets its finally block run", () =>
    withQueue({ retry: { attempts: 1 } }, async (queue, cluster) => {
      const log: string[] = [];
      const handler = (who: string) => async (_: number, run: JobRun<string>) => {
        try {
          for (const name of ["a", "b", "c"])
            await run.step(name, () => cluster.sleep(1_000).then(() => log.push(`${who} ${name}`)));
        } finally {
          log.push(`${who} is done`);
        }
      };
      const node = await cluster.client();
      const old = (await node.open(numbers())).work(handler("old"), { steps: ["*"] });
      const job = await queue.add(1);
      await cluster.until(() => old.running === 1);
      queue.work(handler("new"), { steps: ["*"] });
      await cluster.within(2_000, node.close());
      await queue.waitFor(job);
      expect(log).toEqual(["old a", "old is done", "new b", "new c", "new is done"]);
      expect(await queue.get(job.id)).toMatchObject({ attempt: 1 });
    }));

  it("hands over during a backoff, and takes no fallback for that", { tags: "slow" }, () =>
    withQueue({ retry: { backoffMs: 60_000 } }, async (queue, cluster) => {
      const handler = (_: number, run: JobRun<"call" | "fallback">) =>
        run.step("call", failOnce).catch(() => run.step("fallback", () => "fallback"));
      const old = queue.work(handler, { steps: ["call", "fallback"] });
      const job = await queue.add(1);
      await untilState(queue, cluster, job.id, "sleeping");
      await cluster.within(1_000, old.close());
      queue.work(handler, { steps: ["call", "fallback"] });
      expect(await queue.waitFor(job)).toBe(2);
    }),
  );

  it.each<[string, (run: JobRun<string>) => Promise<unknown>]>([
    ["looks for a step to undo", (run) => run.waitForSignal(Approval)],
    [
      "waits for the next attempt of an interrupted step",
      (run) => run.step("charge", failOnce, { compensate: () => {} }),
    ],
  ])("hands over at once while it %s", (_, handler) =>
    withQueue({ retry: { backoffMs: 30_000 } }, async (queue, cluster) => {
      const old = queue.work((_, run) => run.step("charge", hang, { compensate: () => {} }), {
        steps: ["charge"],
      });
      const job = await queue.add(1);
      await cluster.sleep(500);
      await old.close({ timeoutMs: 0 });
      await queue.cancel(job.id);
      const worker = queue.work((_, run) => handler(run), { steps: ["*"] });
      await cluster.sleep(500);
      expect(worker.running).toBe(1);
      await cluster.within(1_000, worker.close());
      expect(await queue.get(job.id)).toMatchObject({ state: "waiting", failures: 0 });
    }),
  );

  it("hands over a handler that is busy between two steps, after it has won a race", () =>
    withQueue({}, async (queue, cluster) => {
      const handler = async (_: number, run: JobRun<"limit" | "a" | "b">) => {
        await Promise.race([
          run.sleep("limit", 86_400_000),
          run.step("a", () => cluster.sleep(1_000)),
        ]);
        await cluster.sleep(500);
        return run.step("b", () => "done");
      };
      const old = queue.work(handler, { steps: ["limit", "a", "b"] });
      const job = await queue.add(1);
      await cluster.until(() => old.running === 1);
      await old.close();
      queue.work(handler, { steps: ["limit", "a", "b"] });
      expect(await cluster.within(2_000, queue.waitFor(job))).toBe("done");
    }));

  it("finishes the steps under a lock before it hands over", { tags: "slow" }, () =>
    withQueue({}, async (queue, cluster) => {
      const node = await cluster.client();
      const worker = (await node.open(numbers())).work(
        async (_, run) => {
          {
            await using _lock = await node.lock("account");
            for (const name of ["read", "write"]) await run.step(name, () => cluster.sleep(1_000));
          }
          await run.step("mail", () => {});
        },
        { steps: ["*"] },
      );
      const job = await queue.add(1);
      await cluster.sleep(500);
      await worker.close();
      expect(await timeline(queue, job.id)).toEqual(["read completed", "write completed"]);
    }),
  );

  it.each(["node", "worker"])(
    "completes the job whose handler awaits the close() of its %s",
    (what) =>
      withQueue({}, async (queue, cluster) => {
        const node = await cluster.client();
        const worker = (await node.open(numbers())).work(async (): Promise<string> => {
          await (what === "node" ? node : worker).close();
          return "done";
        });
        expect(await cluster.within(2_000, queue.waitFor(await queue.add(1)))).toBe("done");
      }),
  );
});

it("a worker with replayEveryStep replays its handler before each further step", () =>
  withQueue({}, async (queue) => {
    const log: string[] = [];
    const handler = async (_: number, run: JobRun<string>) => {
      log.push("start");
      for (const name of ["a", "b", "c"]) await run.step(name, () => log.push(name));
    };
    queue.work(handler, { steps: ["*"], replayEveryStep: true });
    await queue.waitFor(await queue.add(1));
    expect(log).toEqual(["start", "a", "start", "b", "start", "c"]);
  }));

describe("a dead letter", () => {
  it.each<[string, (steps: Promise<unknown>[], run: JobRun<string>) => Promise<unknown>]>([
    ["Promise.all", (steps) => Promise.all(steps)],
    [
      "a finally block with a step",
      (steps, run) => Promise.all(steps).finally(() => run.step("tidy", () => {})),
    ],
    [
      "an error of its own",
      async (steps) =>
        (await Promise.allSettled(steps)).some(({ status }) => status === "rejected") && refuse(),
    ],
  ])("needs one retry for a hundred failed steps behind %s", { tags: "slow" }, (_, gather) =>
    withQueue({}, async (queue, cluster) => {
      let hasExpired = true;
      const send = () => hasExpired && refuse();
      queue.work(
        async (count, run) => {
          await gather(
            Array.from({ length: count }, (_, at) => run.step(`mail:${at}`, send)),
            run,
          );
        },
        { steps: ["*"] },
      );
      const job = await queue.add(100);
      await untilState(queue, cluster, job.id, "failed");
      hasExpired = false;
      await queue.retry(job.id);
      await queue.waitFor(job.id);
      expect((await timeline(queue, job.id)).filter((line) => !line.endsWith("completed"))).toEqual(
        [],
      );
    }),
  );

  it("keeps the failures that its handler has moved on from, unless the retry includes them", () =>
    withQueue({}, async (queue, cluster) => {
      let isDown = true;
      queue.work(
        async (_, run) => {
          let failures = 0;
          for (const name of ["a", "b"])
            await run.step(name, () => isDown && name === "a" && refuse()).catch(() => failures++);
          if (failures > 0) refuse();
        },
        { steps: ["*"] },
      );
      const job = await queue.add(1);
      await untilState(queue, cluster, job.id, "failed");
      isDown = false;
      await queue.retry(job.id);
      await expect(queue.waitFor(job.id)).rejects.toThrow("refused");
      expect((await queue.get(job.id))?.error).toMatch(/caught the failure of "a".*includeCaught/);
      await queue.retry(job.id, { includeCaught: true });
      await queue.waitFor(job.id);
    }));

  it("restarts from a step, keeps the earlier timeline, and gets its signal again", () =>
    withQueue({}, async (queue, cluster) => {
      const keys: string[] = [];
      const note = (step: Step) => keys.push(step.idempotencyKey);
      queue.work(
        async (_, run) => {
          await run.step("charge", note);
          await run.step("label", note);
          const { value } = await run.waitForSignal(Approval);
          return run.step("ship", () => (keys.length === 2 ? refuse() : value));
        },
        { steps: ["charge", "label", "approval", "ship"] },
      );
      const job = await queue.add(1);
      await untilState(queue, cluster, job.id, "sleeping");
      expect(await queue.restart(job.id)).toBeUndefined();
      await queue.signal(job.id, Approval, "ann");
      await untilState(queue, cluster, job.id, "failed");
      const misspelt = await queue.restart(job.id, { fromStep: "lable" }).catch((error) => error);
      expect(isMosaikError(misspelt, "NOT_FOUND")).toBe(true);
      const discarded = ["label", "approval", "ship"];
      expect(await queue.restart(job.id, { fromStep: "label" })).toEqual({ discarded });
      expect(await queue.waitFor(job.id)).toBe("ann");
      expect([keys.length, new Set(keys).size]).toEqual([3, 3]);
      expect(await timeline(queue, job.id, true)).toEqual([
        "label completed",
        "approval completed",
        "ship failed",
      ]);
    }));

  it("restarts with more steps and children than one write handles", { tags: "slow" }, () =>
    withQueue({}, async (queue, cluster) => {
      let calls = 0;
      queue.work(
        async (count, run) => {
          const all = Array.from({ length: count }, (_, at) => [
            run.step(`step:${at}`, () => calls++),
            run.startChild(`child:${at}`, numbers(), 0, { id: `child:${at}`, delayMs: 1e9 }),
          ]);
          await Promise.all(all.flat());
          return calls > count ? "done" : refuse();
        },
        { steps: ["step:*", "child:*"] },
      );
      const job = await queue.add(600);
      await untilState(queue, cluster, job.id, "failed");
      expect((await queue.restart(job.id))?.discarded).toHaveLength(1_200);
      expect([await queue.waitFor(job.id), calls]).toEqual(["done", 1_200]);
      expect(await queue.counts()).toMatchObject({ delayed: 600, cancelled: 0 });
    }),
  );
});

it("a parent is not replayed for each child that ends", { tags: "slow" }, () =>
  withQueue({ globalConcurrency: 1 }, async (queue, cluster) => {
    let runs = 0;
    queue.work(
      async (count, run) => {
        if (count === 0) return cluster.sleep(100);
        runs++;
        const starts = Array.from({ length: count }, (_, at) =>
          run.startChild(`${at}`, numbers(), 0),
        );
        return (
          await Promise.all((await Promise.all(starts)).map((child) => run.waitForChild(child)))
        ).length;
      },
      { steps: ["*"] },
    );
    expect([await queue.waitFor(await queue.add(200)), runs]).toEqual([200, 1]);
  }),
);

it("a job that completes without the step of a function that it has not awaited says how that step has failed", () =>
  withQueue({}, async (_, cluster) => {
    const { log, lines } = recordingLogger();
    const queue = await (await cluster.client({ log })).open(numbers());
    queue.work(
      (_, run) => {
        const send = async (ms: number) => {
          await run.step(`after ${ms}`, () => cluster.sleep(ms).then(refuse));
        };
        // The test runner would report the rejections that nobody handles.
        for (const ms of [0, 1_000]) send(ms).catch(() => {});
      },
      { steps: ["after *"] },
    );
    await queue.waitFor(await queue.add(1, { id: "ann" }));
    expect(lines.filter(([message]) => message.includes("has completed"))).toEqual([
      [
        expect.stringContaining("have failed for good"),
        { queue: "jobs", id: "ann", names: ["after 0", "after 1000"] },
      ],
    ]);
  }));

describe("a step that the handler has left behind", () => {
  it.each([
    [
      "a caught Promise.all",
      refuse,
      (steps: Promise<unknown>[]) => Promise.all(steps).catch(() => {}),
    ],
    ["Promise.any", () => {}, (steps: Promise<unknown>[]) => Promise.any(steps)],
  ])("neither fails the job nor undoes anything if it fails after %s", (_, mail, combine) =>
    withQueue({}, async (queue, cluster) => {
      let refunds = 0;
      queue.work(
        async (_, run) => {
          await run.step("charge", () => {}, { compensate: () => void refunds++ });
          await combine([
            run.step("mail", mail),
            run.step("text", () => cluster.sleep(1_000).then(refuse)),
          ]);
          return "shipped";
        },
        { steps: ["charge", "mail", "text"] },
      );
      const job = await queue.add(1);
      expect(await queue.waitFor(job)).toBe("shipped");
      expect(await timeline(queue, job.id)).toEqual([
        "charge completed",
        mail === refuse ? "mail failed" : "mail completed",
        "text failed",
      ]);
      expect(refunds).toBe(0);
    }),
  );

  it.each(["an awaited step", "a step that was left behind", "no step"])(
    "is refused with a warning if it begins after the handler has returned, and after %s",
    (before) =>
      withQueue({}, async (_, cluster) => {
        const { log, lines } = recordingLogger();
        const queue = await (await cluster.client({ log })).open(numbers());
        let hasRun = false;
        queue.work(
          async (_, run) => {
            if (before === "an awaited step") await run.step("first", () => {});
            const pause = () => cluster.sleep(100);
            const forgotten = async () => {
              await (before === "a step that was left behind" ? run.step("first", pause) : pause());
              await run.step("next", () => (hasRun = true));
            };
            forgotten().catch(() => {});
          },
          { steps: ["first", "next"] },
        );
        await queue.waitFor(await queue.add(1));
        await cluster.sleep(100);
        expect(hasRun).toBe(false);
        expect(lines).toContainEqual([
          expect.stringContaining("not started"),
          expect.objectContaining({ name: "next" }),
        ]);
      }),
  );
});

describe("a step that ignores its timeout", () => {
  it.each([
    ["is retried", 2, ["+1", "-1", "+1", "-1", "+2", "-2"]],
    ["is caught", 1, ["+1", "-1", "+2", "-2"]],
  ])("keeps the key until it returns, if it %s", (_, attempts, expected) =>
    withQueue({}, async (queue, cluster) => {
      const seen: string[] = [];
      const write = async (n: number) => {
        await cluster.sleep(seen.push(`+${n}`) === 1 ? 4_000 : 10);
        seen.push(`-${n}`);
      };
      const options = { timeoutMs: 100, retry: { attempts } };
      queue.work((n, run) => run.step("write", () => write(n), options).catch(() => {}), {
        steps: ["write"],
        concurrency: 2,
      });
      await queue.add(1, { key: "ann" });
      await cluster.within(5_000, queue.waitFor(await queue.add(2, { key: "ann" })));
      expect(seen).toEqual(expected);
    }),
  );

  it.each([
    ["is running", 1],
    ["waits for its next attempt", 2],
  ])(
    "does not stall the job if its next attempt takes over a step inside it that %s",
    (_, needed) =>
      withQueue({}, async (queue, cluster) => {
        let calls = 0;
        const inner = async (step: Step) => {
          if (needed === 2) failOnce(step);
          else if (++calls === 1) await cluster.sleep(500);
        };
        const slowly = { retry: { backoffMs: 150 } };
        const quickly = { timeoutMs: 50, retry: { attempts: 20, backoffMs: 1 } };
        queue.work((_, run) => run.step("outer", () => run.step("inner", inner, slowly), quickly), {
          steps: ["outer", "inner"],
        });
        const job = await queue.add(1);
        await cluster.within(5_000, queue.waitFor(job));
        expect((await timeline(queue, job.id)).sort()).toEqual([
          "inner completed",
          "outer completed",
        ]);
      }),
  );

  it(
    "keeps the key for a whole lease period, although the job has reported progress after an earlier timeout",
    { tags: "slow" },
    () =>
      withQueue({ retry: { attempts: 1 } }, async (queue, cluster) => {
        const seen: string[] = [];
        const handler = async (n: number, run: JobRun<"hang" | "write">) => {
          if (n === 2) return void seen.push("next job");
          await run.step("hang", hang, { timeoutMs: 100 }).catch(() => {});
          run.progress(1);
          await cluster.sleep(4_000);
          const write = () => cluster.sleep(3_000).then(() => seen.push("written"));
          await run.step("write", write, { timeoutMs: 100 }).catch(() => {});
        };
        queue.work(handler, { steps: ["hang", "write"], leaseMs: 5_000 });
        await queue.add(1, { key: "ann" });
        await queue.waitFor(await queue.add(2, { key: "ann" }));
        expect(seen).toEqual(["written", "next job"]);
      }),
  );

  it("loses the key after a lease period, and is reported", () =>
    withQueue({ retry: { attempts: 1 } }, async (_, cluster) => {
      const { log, lines } = recordingLogger();
      const queue = await (await cluster.client({ log })).open(numbers({ retry: { attempts: 1 } }));
      queue.work((n, run) => run.step("write", () => (n === 1 ? hang() : n), { timeoutMs: 100 }), {
        steps: ["write"],
        leaseMs: 5_000,
      });
      await queue.add(1, { key: "ann" });
      const next = await queue.add(2, { key: "ann" });
      await cluster.sleep(4_900);
      expect(await queue.get(next.id)).toMatchObject({ state: "waiting" });
      await cluster.within(1_000, queue.waitFor(next));
      expect(lines.at(-1)).toMatchObject([
        expect.stringContaining("has not returned"),
        { step: "write" },
      ]);
    }));
});

it("a wait that has lost against a timer lists the signal that it takes before the next step", () =>
  withQueue({}, async (queue, cluster) => {
    queue.work(
      async (_, run) => {
        await Promise.race([run.waitForSignal(Approval), cluster.sleep(10)]);
        await queue.signal(run.id, Approval, "ann");
        await cluster.sleep(500);
      },
      { steps: ["approval"] },
    );
    const job = await queue.add(1);
    await queue.waitFor(job);
    expect(await queue.steps(job.id)).toMatchObject([
      { name: "approval", state: "completed", result: "ann" },
    ]);
  }));

it("the next round keeps the key of its job, and waits for the jobs before it", () =>
  withQueue({}, async (queue, cluster) => {
    const seen: string[] = [];
    await queue.add(1, { id: "rounds", key: "ann" });
    await queue.add(2, { key: "ann" });
    queue.work(
      async (n, run) => {
        await run.step("work", async () => {
          seen.push(`+${n}`);
          await cluster.sleep(1_000);
          seen.push(`-${n}`);
        });
        if (n !== 1) return;
        await run.step("next", (step) =>
          step.transaction((tx) => tx.open(numbers()).add(3, { id: run.id, replace: true })),
        );
      },
      { steps: ["work", "next"], concurrency: 4 },
    );
    await cluster.sleep(5_000);
    expect(seen.join(" ")).toBe("+1 -1 +2 -2 +3 -3");
  }));

describe("a step that is not awaited inside another step", () => {
  it(
    "ends before the outer step is recorded, so that a hand-over cannot lose it",
    { tags: "slow" },
    () =>
      withQueue({}, async (queue, cluster) => {
        const handler = async (_: number, run: JobRun<"outer" | "inner" | "pause">) => {
          await run.step("outer", () => void run.step("inner", failOnce));
          await run.sleep("pause", 60_000);
        };
        const first = queue.work(handler, { steps: ["outer", "inner", "pause"] });
        const job = await queue.add(1);
        await untilState(queue, cluster, job.id, "sleeping");
        await first.close();
        queue.work(handler, { steps: ["outer", "inner", "pause"] });
        await queue.waitFor(job);
        expect(await timeline(queue, job.id)).toContain("inner completed");
      }),
  );

  it("fails the outer step, where the handler can catch it", () =>
    withQueue({ retry: { attempts: 2 } }, async (queue) => {
      queue.work(
        (_, run) => run.step("outer", () => void run.step("inner", refuse)).catch(String),
        { steps: ["outer", "inner"] },
      );
      expect(await queue.waitFor(await queue.add(1))).toMatch(/"outer" has failed.*"inner"/);
    }));

  it.each([failOnce, refuse])(
    "is left behind with a warning if it may have lost a race: %o",
    (fail) =>
      withQueue({}, async (_, cluster) => {
        const { log, lines } = recordingLogger();
        const queue = await (await cluster.client({ log })).open(numbers());
        queue.work(
          (_, run) => {
            const helper = async () =>
              await run.step("inner", fail, { retry: { backoffMs: 60_000 } });
            return run.step("outer", () => Promise.race([helper(), "cached"]));
          },
          { steps: ["inner", "outer"] },
        );
        await cluster.within(1_000, queue.waitFor(await queue.add(1)));
        expect(
          lines.filter(([message]) => message.startsWith("a step ends without")),
        ).toMatchObject([[expect.any(String), { step: "outer", name: "inner" }]]);
      }),
  );

  it("cannot begin once a transaction has recorded the outer step", () =>
    withQueue({}, async (queue) => {
      queue.work(
        (_, run) =>
          run.step("outer", async (step) => {
            await step.transaction(() => {});
            void run.step("inner", () => {});
          }),
        { steps: ["outer", "inner"] },
      );
      await expect(queue.waitFor(await queue.add(1))).rejects.toThrow("after its transaction");
    }));

  it("keeps a transaction from recording the outer step", () =>
    withQueue({}, async (queue) => {
      queue.work(
        (_, run) =>
          run.step("outer", (step) => {
            void run.step("inner", failOnce);
            return step.transaction(() => {});
          }),
        { steps: ["outer", "inner"] },
      );
      const job = await queue.add(1);
      await expect(queue.waitFor(job)).rejects.toThrow('await "inner" before');
    }));
});
