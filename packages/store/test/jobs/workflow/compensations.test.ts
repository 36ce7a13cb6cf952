import { PermanentError } from "@mosaik/primitives";
import { expect, it } from "vitest";
import { z } from "zod";
import { defineQueue, defineSignal, type JobRun, type Queue } from "../../../src/jobs/index.ts";
import type { Cluster } from "../../cluster.ts";
import { hang, type NumberOptions, nextDecline, numbers, withQueue } from "../setup.ts";

/** Runs a step that notes in a log when it runs, and when it is undone. */
function book(run: JobRun<string>, log: string[], name: string, undo: () => unknown = () => {}) {
  const perform = () => {
    log.push(name);
    return `${name} 7`;
  };
  return run.step(name, perform, {
    compensate: async (booking) => {
      await undo();
      log.push(`undo ${booking}`);
    },
  });
}

function refuse(): never {
  throw new PermanentError("no cars left");
}

async function until(queue: Queue<number>, cluster: Cluster, id: string, state: string) {
  while ((await queue.get(id))?.state !== state) await cluster.sleep(20);
}

const undone = ["flight", "hotel", "undo hotel 7", "undo flight 7"];

it.each<[string, NumberOptions, (run: JobRun<string>) => unknown, RegExp]>([
  ["a step fails for good", {}, (run) => run.step("car", refuse), /no cars left/],
  ["the handler throws a PermanentError", {}, refuse, /no cars left/],
  [
    "the attempts are used up",
    { retry: { attempts: 5 } },
    () => Promise.reject(new Error("no luck")),
    /no luck/,
  ],
  ["every run times out", { timeoutMs: 500, retry: { attempts: 2 } }, hang, /timeoutMs/],
  ["the result cannot be stored", { result: z.string() }, () => 7, /cannot be stored/],
])("steps are undone in reverse order when %s", (_, options, end, error) =>
  withQueue(options, async (queue) => {
    const log: string[] = [];
    const handler = async (_: number, run: JobRun<string>) => {
      await book(run, log, "flight");
      await run.step("plain", () => 1);
      await book(run, log, "hotel");
      return end(run);
    };
    queue.work(handler, { steps: ["*"], concurrency: 4 });
    const job = await queue.add(1);
    await expect(queue.waitFor(job)).rejects.toThrow(error);
    expect(log).toEqual(undone);
    expect(await queue.get(job.id)).toMatchObject({ state: "failed", compensating: false });
    expect((await queue.steps(job.id)).slice(-2)).toMatchObject([
      { name: "undo:hotel", kind: "compensation", state: "completed" },
      { name: "undo:flight", kind: "compensation", state: "completed" },
    ]);
  }),
);

it("a job that cancels itself in a step goes no further, is undone, and leaves no dead letter", () =>
  withQueue({}, async (queue) => {
    const log: string[] = [];
    const handler = async (_: number, run: JobRun<string>) => {
      await book(run, log, "flight");
      await book(run, log, "hotel");
      await run.step("cancel", () => queue.cancel(run.id));
      await book(run, log, "car");
      await run.step("mail", () => log.push("mail"));
    };
    queue.work(handler, { steps: ["*"], concurrency: 4 });
    await expect(queue.waitFor(await queue.add(1))).rejects.toMatchObject({
      code: "JOB_CANCELLED",
    });
    expect(log).toEqual(undone);
    expect(await queue.counts()).toMatchObject({ cancelled: 1, failed: 0 });
  }));

it("steps are undone when the job has lost too many workers", { tags: "slow" }, () =>
  withQueue({}, async (queue, cluster) => {
    const log: string[] = [];
    let crashes = 0;
    const job = await queue.add(1);
    const startWorker = async () => {
      const node = await cluster.client();
      (await node.open(numbers())).work(
        async (_, run) => {
          await book(run, log, "flight");
          await book(run, log, "hotel");
          await run.step("poison", () => {
            cluster.kill(node);
            crashes++;
            return hang();
          });
        },
        { steps: ["*"] },
      );
    };
    for (let lost = 1; lost <= 5; lost++) {
      await startWorker();
      await cluster.until(() => crashes === lost);
    }
    await startWorker();
    await expect(queue.waitFor(job)).rejects.toThrow(/lost its worker 5 times/);
    expect([log, crashes]).toEqual([undone, 5]);
    expect(await queue.get(job.id)).toMatchObject({ losses: 5 });
  }),
);

it("a job that is cancelled in its sleep is undone, goes no further, and ends once", () =>
  withQueue({}, async (queue, cluster) => {
    const log: string[] = [];
    const gate = Promise.withResolvers<void>();
    queue.work(
      async (_, run) => {
        await book(run, log, "flight");
        await book(run, log, "hotel", () => gate.promise);
        await run.sleep("wait", 2_000);
        log.push("awake");
        await book(run, log, "car");
      },
      { steps: ["*"] },
    );
    const job = await queue.add(1);
    await until(queue, cluster, job.id, "sleeping");
    expect(await queue.cancel(job.id)).toBe(true);
    await cluster.sleep(5_000);
    expect(await queue.get(job.id)).toMatchObject({ state: "running", compensating: true });
    expect(await queue.cancel(job.id)).toBe(false);
    gate.resolve();
    await expect(queue.waitFor(job)).rejects.toMatchObject({ code: "JOB_CANCELLED" });
    expect(log).toEqual(undone);
    expect(await queue.get(job.id)).toMatchObject({ attempt: 1, error: undefined });
  }));

it("a step that a cancellation interrupts is finished with the same key, and then undone", () =>
  withQueue({}, async (queue, cluster) => {
    const charges: string[] = [];
    const refunds: string[] = [];
    queue.work(
      async (_, run) => {
        await run.step(
          "charge",
          async ({ idempotencyKey, signal }) => {
            if (charges.push(idempotencyKey) > 1) return idempotencyKey;
            await new Promise((resolve) => signal.addEventListener("abort", resolve));
            throw signal.reason;
          },
          { compensate: (key) => refunds.push(key) },
        );
        await run.step("ship", () => charges.push("shipped"));
      },
      { steps: ["charge", "ship"] },
    );
    const job = await queue.add(1);
    await cluster.until(() => charges.length === 1);
    await queue.cancel(job.id);
    await until(queue, cluster, job.id, "cancelled");
    expect(charges).toEqual([refunds[0], refunds[0]]);
    expect(refunds).toHaveLength(1);
  }));

it.each<[string, () => unknown, RegExp, string[]]>([
  [
    "an ordinary error",
    () => Promise.reject(new Error("503")),
    /"pay".*may have had an effect.*503/,
    ["refund"],
  ],
  ["a permanent error", refuse, /was cancelled$/, []],
])("an interrupted step whose further attempts end in %s", (_, answer, error, afterRetry) =>
  withQueue({ retry: { attempts: 2 } }, async (queue, cluster) => {
    const log: string[] = [];
    let calls = 0;
    let respond = answer;
    const pay = () => (++calls === 1 ? hang() : respond());
    queue.work((_, run) => run.step("pay", pay, { compensate: () => log.push("refund") }), {
      steps: ["pay"],
      concurrency: 2,
    });
    const job = await queue.add(1);
    await cluster.until(() => calls === 1);
    await queue.cancel(job.id);
    await expect(queue.waitFor(job)).rejects.toThrow(error);
    expect(calls).toBe(answer === refuse ? 2 : 3);

    respond = () => "paid";
    await queue.retry(job.id);
    await queue.waitFor(job.id).catch(() => {});
    expect(log).toEqual(afterRetry);
  }),
);

it(
  "a step whose second attempt was lost is undone, even if it is cancelled during a later backoff",
  { tags: "slow" },
  () =>
    withQueue({}, async (queue, cluster) => {
      const log: string[] = [];
      let calls = 0;
      const node = await cluster.client();
      const pay = () => {
        if (++calls === 2) cluster.kill(node);
        if (calls === 4) return "paid";
        return calls === 2 ? hang() : Promise.reject(new Error("503"));
      };
      const handler = (_: number, run: JobRun<"pay">) =>
        run.step("pay", pay, { compensate: () => log.push("refund") });
      (await node.open(numbers())).work(handler, { steps: ["pay"] });
      const job = await queue.add(1);
      await cluster.until(() => calls === 2);
      queue.work(handler, { steps: ["pay"] });
      await cluster.until(() => calls === 3);
      await until(queue, cluster, job.id, "sleeping");
      await queue.cancel(job.id);
      await until(queue, cluster, job.id, "cancelled");
      expect(log).toEqual(["refund"]);
    }),
);

it("a step whose result is too large runs once, is reported as not undone, and is undone after a fix", () =>
  withQueue({}, async (queue) => {
    const log: string[] = [];
    let length = 300_000;
    queue.work(
      async (_, run) => {
        await book(run, log, "flight");
        await run.step("hotel", () => log.push("hotel") && "x".repeat(length), {
          compensate: () => log.push("undo hotel"),
        });
      },
      { steps: ["*"] },
    );
    const job = await queue.add(1);
    await expect(queue.waitFor(job)).rejects.toThrow(
      /could not be undone: "hotel".*at most 256 KiB.*fix the cause.*repeats any step that has no result/,
    );
    expect(log.splice(0)).toEqual(["flight", "hotel", "undo flight 7"]);

    length = 1;
    await queue.retry(job.id);
    await expect(queue.waitFor(job.id)).rejects.toThrow(/cannot be stored/);
    expect(log).toEqual(["hotel", "undo hotel"]);
  }));

it(
  "a job whose compensations keep timing out says that its steps were not undone",
  { tags: "slow" },
  () =>
    withQueue({ timeoutMs: 500, retry: { attempts: 5 } }, async (queue) => {
      queue.work((_, run) => book(run, [], "flight", hang).then(refuse), {
        steps: ["*"],
        concurrency: 8,
      });
      await expect(queue.waitFor(await queue.add(1))).rejects.toThrow(/not all steps.*were undone/);
    }),
);

it("an interrupted step that never returns does not keep the other steps from being undone", () =>
  withQueue({ timeoutMs: 500, retry: { attempts: 1 } }, async (queue) => {
    const log: string[] = [];
    const handler = async (_: number, run: JobRun<string>) => {
      await book(run, log, "flight");
      await run.step("hotel", hang, { compensate: () => log.push("undo hotel") });
    };
    queue.work(handler, { steps: ["*"], concurrency: 4 });
    await expect(queue.waitFor(await queue.add(1))).rejects.toThrow(/"hotel"/);
    expect(log).toEqual(["flight", "undo flight 7"]);
  }));

it("a step that is cancelled between two attempts is neither tried again nor undone", () =>
  withQueue({}, async (queue, cluster) => {
    const log: string[] = [];
    queue.work(
      async (_, run) => {
        await book(run, log, "flight");
        const fail = () => Promise.reject(new Error(`hotel ${log.push("hotel")}`));
        await run.step("hotel", fail, { compensate: () => log.push("undo hotel") });
      },
      { steps: ["*"] },
    );
    const job = await queue.add(1);
    await until(queue, cluster, job.id, "sleeping");
    await queue.cancel(job.id);
    await until(queue, cluster, job.id, "cancelled");
    expect(log).toEqual(["flight", "hotel", "undo flight 7"]);
  }));

it(
  "compensations continue after a crash, and one that was recorded does not run again",
  { tags: "slow" },
  () =>
    withQueue({}, async (queue, cluster) => {
      const log: string[] = [];
      const handler = (undoFlight: () => unknown) => async (_: number, run: JobRun<string>) => {
        await book(run, log, "flight", undoFlight);
        await book(run, log, "hotel");
        refuse();
      };
      const node = await cluster.client();
      const crashed = Promise.withResolvers<void>();
      (await node.open(numbers())).work(
        handler(() => {
          cluster.kill(node);
          crashed.resolve();
          return hang();
        }),
        { steps: ["*"] },
      );
      const job = await queue.add(1);
      await crashed.promise;
      queue.work(
        handler(() => {}),
        { steps: ["*"] },
      );
      await expect(queue.waitFor(job)).rejects.toThrow(/no cars left/);
      expect(log).toEqual(undone);
    }),
);

it("a compensation that fails is retried, lets the others run, and is all that a retry repeats", () =>
  withQueue({ retry: { attempts: 3 } }, async (queue, cluster) => {
    const log: string[] = [];
    let tries = 0;
    queue.work(
      async (_, run) => {
        await book(run, log, "flight");
        await book(run, log, "hotel", () => {
          if (++tries <= 3) throw new Error("the hotel does not answer");
        });
        await run.sleep("wait", 1e9);
      },
      { steps: ["*"] },
    );
    const job = await queue.add(1);
    await until(queue, cluster, job.id, "sleeping");
    await queue.cancel(job.id);
    await expect(queue.waitFor(job)).rejects.toThrow(/cancelled.*"hotel".*does not answer/);
    expect([log, tries]).toEqual([["flight", "hotel", "undo flight 7"], 3]);

    await queue.retry(job.id);
    await expect(queue.waitFor(job.id)).rejects.toMatchObject({ code: "JOB_CANCELLED" });
    expect(log).toEqual(["flight", "hotel", "undo flight 7", "undo hotel 7"]);
  }));

it("a job that was undone refuses a retry, and restarts with new idempotency keys and new children", () =>
  withQueue({}, async (queue, cluster) => {
    const Labels = defineQueue("labels", { schema: z.number() });
    (await (await cluster.client()).open(Labels)).work((n) => n);
    const keys: string[] = [];
    queue.work(
      async (_, run) => {
        const count = await run.step("charge", (step) => keys.push(step.idempotencyKey), {
          compensate: () => {},
        });
        const label = await run.waitForChild(
          await run.startChild("label", Labels, count, { id: "l" }),
        );
        return count === 1 ? refuse() : label;
      },
      { steps: ["charge", "label"] },
    );
    const job = await queue.add(1);
    await until(queue, cluster, job.id, "failed");
    await expect(queue.retry(job.id)).rejects.toThrow(/steps were undone.*restart\(\)/);
    expect(await queue.retryMany([job.id])).toBe(0);
    await expect(queue.restart(job.id, { fromStep: "label" })).rejects.toThrow(/without fromStep/);
    expect(await queue.restart(job.id)).toEqual({ discarded: ["charge", "label", "undo:charge"] });
    expect(await queue.waitFor(job.id)).toBe(2);
    expect(new Set(keys).size).toBe(2);
  }));

it("parallel steps are undone in the reverse order of their ends", () =>
  withQueue({}, async (queue, cluster) => {
    const log: number[] = [];
    queue.work(
      async (_, run) => {
        const slowly = (ms: number) =>
          run.step(`${ms}`, () => cluster.sleep(ms), { compensate: () => log.push(ms) });
        await Promise.all([200, 300, 100].map(slowly));
        refuse();
      },
      { steps: ["*"] },
    );
    await until(queue, cluster, (await queue.add(1)).id, "failed");
    expect(log).toEqual([300, 200, 100]);
  }));

it("nothing is undone for a job that catches its failure, or is removed", () =>
  withQueue({}, async (queue, cluster) => {
    const log: string[] = [];
    queue.work(
      async (ms, run) => {
        await book(run, log, "flight");
        await run.step("car", refuse).catch(() => {});
        await run.sleep("wait", ms);
      },
      { steps: ["*"] },
    );
    await queue.waitFor(await queue.add(1));
    const job = await queue.add(1e9);
    await until(queue, cluster, job.id, "sleeping");
    await queue.remove(job.id);
    await cluster.sleep(1_000);
    expect(log).toEqual(["flight", "flight"]);
  }));

it.each([
  ["the data nodes have refused", 1],
  ["has an invalid value", Number.NaN],
])("steps are undone behind a child that %s", (_, value) =>
  withQueue({}, async (queue) => {
    const log: string[] = [];
    queue.work(
      async (_, run) => {
        await run
          .startChild("twin", numbers(), value, { id: run.id })
          .catch(() => book(run, log, "flight"));
        await book(run, log, "hotel");
        refuse();
      },
      { steps: ["*"] },
    );
    await expect(queue.waitFor(await queue.add(1))).rejects.toThrow(/no cars left/);
    expect(log).toEqual(undone);
  }),
);

it("a parent hears of its cancelled child only after the child's compensations", () =>
  withQueue({}, async (queue, cluster) => {
    const log: string[] = [];
    queue.work(
      async (n, run) => {
        if (n === 0) {
          await book(run, log, "flight", () => cluster.sleep(1_000));
          return run.sleep("wait", 1e9);
        }
        const child = await run.startChild("trip", numbers(), 0, { id: "child" });
        return run.waitForChild(child).catch((error) => [error.code, ...log]);
      },
      { steps: ["*"] },
    );
    const job = await queue.add(1);
    await until(queue, cluster, "child", "sleeping");
    await queue.cancel("child");
    expect(await queue.waitFor(job)).toEqual(["JOB_CANCELLED", "flight", "undo flight 7"]);
  }));

/** Lets one release book a flight and a hotel, and cancels the job under another release. */
async function cancelAfterDeploy(
  queue: Queue<number>,
  cluster: Cluster,
  log: string[],
  release: (run: JobRun<string>) => Promise<unknown>,
) {
  const old = queue.work(
    async (_, run) => {
      await book(run, log, "flight");
      await book(run, log, "hotel");
      await run.sleep("wait", 1e9);
    },
    { steps: ["*"] },
  );
  const job = await queue.add(1);
  await until(queue, cluster, job.id, "sleeping");
  await old.close();
  const worker = queue.work((_, run) => release(run).then(() => run.sleep("wait", 1e9)), {
    steps: ["*"],
  });
  const declined = nextDecline(worker);
  declined.catch(() => {});
  await queue.cancel(job.id);
  return { job, worker, declined };
}

it("steps that a later release has added are skipped on the way to a compensation", () =>
  withQueue({}, async (queue, cluster) => {
    const log: string[] = [];
    const { job } = await cancelAfterDeploy(queue, cluster, log, async (run) => {
      await book(run, log, "flight");
      await book(run, log, "insurance");
      await run.sleep("pause", 1_000);
      await book(run, log, "hotel");
      await book(run, log, "car");
    });
    await expect(queue.waitFor(job)).rejects.toMatchObject({ code: "JOB_CANCELLED" });
    expect(log).toEqual(undone);
  }));

it("a step that a later release has added and not finished does not hide the steps after it", () =>
  withQueue({}, async (queue, cluster) => {
    const log: string[] = [];
    const release = (isNew: boolean) => async (_: number, run: JobRun<string>) => {
      await book(run, log, "flight");
      const compensate = () => log.push("undo insurance");
      if (isNew) await run.step("insurance", () => cluster.sleep(1_000), { compensate });
      await book(run, log, "hotel");
      await run.sleep("wait", 1e9);
    };
    const old = queue.work(release(false), { steps: ["*"] });
    const job = await queue.add(1);
    await until(queue, cluster, job.id, "sleeping");
    await old.close();
    queue.work(release(true), { steps: ["*"] });
    await queue.promote(job.id);
    await cluster.sleep(500);
    await queue.cancel(job.id);
    await cluster.within(5_000, until(queue, cluster, job.id, "cancelled"));
    expect(log).toEqual(["flight", "hotel", "undo insurance", "undo hotel 7", "undo flight 7"]);
  }));

it.each<[string, (run: JobRun<string>) => Promise<unknown>, RegExp]>([
  [
    "uses the result of a new step",
    async (run) => (await run.step("lookup", () => ({ rate: 1 }))).rate,
    /"hotel".*got undefined from "lookup".*threw TypeError.*rate/,
  ],
  [
    "starts a new child",
    (run) => run.startChild("label", numbers(), 1),
    /"hotel".*stopped at the child "label"/,
  ],
  [
    "waits for a new signal",
    (run) => run.waitForSignal(defineSignal("go", { schema: z.number() })),
    /"hotel".*stopped at "go"/,
  ],
])("a release that %s before a step to undo declines the job, and says why", (_, added, error) =>
  withQueue({}, async (queue, cluster) => {
    const log: string[] = [];
    const { declined } = await cancelAfterDeploy(queue, cluster, log, async (run) => {
      await book(run, log, "flight");
      await added(run);
      await book(run, log, "hotel");
    });
    expect(await declined).toMatch(error);
    expect(log).toEqual(["flight", "hotel"]);
  }),
);

it("a step that a release has removed is undone after its rollback, without a command", () =>
  withQueue({}, async (queue, cluster) => {
    const log: string[] = [];
    const release = (run: JobRun<string>) => book(run, log, "flight");
    const { job, worker, declined } = await cancelAfterDeploy(queue, cluster, log, release);
    expect(await declined).toMatch(/"hotel".*did not reach/);
    await worker.close();
    queue.work((_, run) => release(run).then(() => book(run, log, "hotel")), { steps: ["*"] });
    await expect(queue.waitFor(job)).rejects.toMatchObject({ code: "JOB_CANCELLED" });
    expect(log).toEqual(undone);
  }));

it(
  "a restart after the compensations does not bring back the signal that the job had received",
  { tags: "slow" },
  () =>
    withQueue({}, async (queue, cluster) => {
      const Verdict = defineSignal("verdict", { schema: z.boolean() });
      queue.work(
        async (_, run) => {
          await book(run, [], "flight");
          return (await run.waitForSignal(Verdict)).value ? "approved" : refuse();
        },
        { steps: ["*"] },
      );
      const job = await queue.add(1);
      await queue.signal(job.id, Verdict, false);
      await until(queue, cluster, job.id, "failed");
      expect(await queue.get(job.id)).toMatchObject({ mustRestart: true });
      await queue.restart(job.id);
      await queue.signal(job.id, Verdict, true);
      expect(await queue.waitFor(job.id)).toBe("approved");
    }),
);

it("a cancelled job is undone, even if its assignments come too late before and after that", () =>
  withQueue({}, async (queue, cluster) => {
    const log: string[] = [];
    const node = await cluster.client();
    (await node.open(numbers())).work(
      async (_, run) => {
        await book(run, log, "hotel");
        await run.sleep("nap", 1_000);
      },
      { steps: ["*"] },
    );
    const { id } = await queue.add(1);
    await until(queue, cluster, id, "sleeping");
    await queue.pause();
    await until(queue, cluster, id, "waiting");
    const assignTooLate = async () => {
      cluster.pause(node);
      await queue.resume();
      await queue.pause();
      await cluster.sleep(2_500);
      cluster.resume(node);
      await cluster.within(5_000, until(queue, cluster, id, "waiting"));
    };
    await assignTooLate();
    await queue.cancel(id);
    await assignTooLate();
    await queue.resume();
    await until(queue, cluster, id, "cancelled");
    expect(log).toEqual(["hotel", "undo hotel 7"]);
    expect(await queue.get(id)).toMatchObject({ attempt: 1, losses: 0 });
  }));

it(
  "a cancelled job ends although its interrupted step hangs again, and has no timeoutMs",
  { tags: "slow" },
  () =>
    withQueue({}, async (queue, cluster) => {
      const log: string[] = [];
      const signals: AbortSignal[] = [];
      const hotel = ({ signal }: { signal: AbortSignal }) =>
        new Promise(
          (_, reject) => signals.push(signal) && signal.addEventListener("abort", reject),
        );
      queue.work(
        async (_, run) => {
          await book(run, log, "flight");
          await run.step("hotel", hotel, { compensate: () => log.push("undo hotel") });
        },
        { steps: ["*"] },
      );
      const job = await queue.add(1);
      await cluster.until(() => signals.length === 1);
      await queue.cancel(job.id);
      await expect(queue.waitFor(job)).rejects.toThrow(/"hotel".*may have had an effect/);
      expect(log).toEqual(["flight", "undo flight 7"]);
      expect(signals.filter(({ aborted }) => !aborted)).toEqual([]);
    }),
);
