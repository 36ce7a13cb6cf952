import { isMosaikError } from "@mosaik/primitives";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { queueLimits } from "../../../src/internal.ts";
import { defineQueue, defineSignal, type JobRun, type Queue } from "../../../src/jobs/index.ts";
import { inCluster } from "../../cluster.ts";
import {
  collect,
  entriesOf,
  hang,
  nextDecline,
  numbers,
  recordingLogger,
  withQueue,
} from "../setup.ts";
import { Approval, failOnce, refuse, timeline, untilState } from "./handlers.ts";

const Deposit = defineSignal("deposit", { schema: z.number() });
const Stop = defineSignal("stop", { schema: z.number() });
const Unworked = defineQueue("unworked", { schema: z.number() });

/** The values of the signals that a job has not received. */
async function unreceived(queue: Queue<number>, id: string): Promise<unknown[]> {
  const steps = await queue.steps(id);
  return steps.filter(({ state }) => state === "unreceived").map(({ result }) => result);
}

describe("a wait for a signal", () => {
  type Begin = (run: JobRun<string>) => Promise<unknown>;
  const wait: Begin = (run) => run.waitForSignal(Deposit);
  const others: [string, Begin][] = [
    ["a step", (run) => run.step("other", () => {})],
    ["a sleep", (run) => run.sleep("other", 1_000)],
    ["a sleep in an async function", async (run) => await run.sleep("other", 1_000)],
    ["another wait", (run) => run.waitForSignal(Stop, { name: "other" })],
    ["a race", (run) => run.race("other", { stop: Stop })],
    ["the start of a child", (run) => run.startChild("other", Unworked, 1)],
  ];

  it.each(others)(
    "fails its job beside %s, in either order, and takes no signal",
    { tags: "slow" },
    (_, other) =>
      withQueue({}, async (queue) => {
        const jobs = [await queue.add(0), await queue.add(1)];
        for (const { id } of jobs) await queue.signal(id, Deposit, 7);
        queue.work(
          (isFirst, run) => {
            const order = isFirst ? [wait, other] : [other, wait];
            return Promise.race(order.map((begin) => begin(run))).catch(() => "caught");
          },
          { steps: ["*"] },
        );
        for (const job of jobs) {
          await expect(queue.waitFor(job)).rejects.toThrow(/"other".*run\.race.*signals are kept/);
          expect(await queue.get(job.id)).toMatchObject({ attempt: 1, unreceivedSignals: 1 });
        }
      }),
  );

  it.each<[string, Begin]>([
    [
      "a wait for a child",
      async (run) => {
        const child = await run.startChild("other", Unworked, 1);
        return Promise.all([wait(run), run.waitForChild(child)]);
      },
    ],
    [
      "the loser of an earlier race",
      (run) =>
        Promise.race([run.sleep("other", 1e9), run.step("quick", () => {})]).then(() => wait(run)),
    ],
  ])("fails its job beside %s", { tags: "slow" }, (_, handler) =>
    withQueue({}, async (queue) => {
      queue.work((_, run) => handler(run), { steps: ["*"] });
      await expect(queue.waitFor(await queue.add(1))).rejects.toThrow(/"other".*stand alone/);
    }),
  );

  /** Catches the failure of a step that runs beside something else. */
  const failBeside = (run: JobRun<string>, other: Begin) =>
    Promise.all([other(run), run.step("address", refuse)]).catch((error: unknown) => {
      if (!isMosaikError(error, "STEP_FAILED")) throw error;
    });

  it.each(["quick", "slow", "retried", "nested", "failing"])(
    "lets a %s step end that was open when another step failed, also in a replay",
    { tags: "slow" },
    (kind) =>
      withQueue({ retry: { attempts: 2, backoffMs: 500 } }, async (queue, cluster) => {
        const job = await queue.add(1);
        await queue.signal(job.id, Deposit, 7);
        const seen: string[][] = [];
        queue.work(
          async (_, run) => {
            await failBeside(run, () =>
              run.step("invoice", async (step) => {
                if (kind !== "quick") await cluster.sleep(300);
                if (kind === "retried") failOnce(step);
                if (kind === "nested") await run.step("print", () => {});
                if (kind === "failing") refuse();
              }),
            );
            const outcome = await wait(run);
            seen.push(await timeline(queue, run.id));
            if (run.attempt === 1) throw new Error("replay it");
            return outcome;
          },
          { steps: ["*"] },
        );
        expect(await queue.waitFor(job)).toEqual({ timedOut: false, value: 7 });
        expect(seen[0]).toContain(kind === "failing" ? "invoice failed" : "invoice completed");
      }),
  );

  it.each(others)("is refused beside %s while it lets a step end", (_, other) =>
    withQueue({}, async (queue, cluster) => {
      queue.work(
        async (isFirst, run) => {
          await failBeside(run, () => run.step("invoice", () => cluster.sleep(1_000)));
          await Promise.all((isFirst ? [wait, other] : [other, wait]).map((begin) => begin(run)));
        },
        { steps: ["*"] },
      );
      for (const isFirst of [0, 1]) {
        const job = await queue.add(isFirst);
        await expect(queue.waitFor(job)).rejects.toThrow(/"other".*stand alone/);
      }
    }),
  );

  const crowd: Begin = (run) => Promise.race([wait(run), run.sleep("limit", 1_000)]);
  const charge = (run: JobRun<"charge">, effects: string[]) =>
    run.step("charge", () => effects.push("charged"), {
      compensate: () => effects.push("refunded"),
    });

  it.each<[string, (run: JobRun<string>, locked: Begin) => Promise<unknown>]>([
    ["beside a sleep", crowd],
    ["because the handler returns", (run) => Promise.race([wait(run), Promise.resolve()])],
    ["inside a step", (run) => run.step("outer", () => wait(run))],
    [
      "because a branch begins a step after the failure of another",
      async (run) => {
        await failBeside(run, async () => {
          await run.step("invoice", failOnce);
          await run.step("mail", () => {});
        });
        return wait(run);
      },
    ],
    [
      "because another branch holds a lock",
      (run, locked) => failBeside(run, locked).then(() => wait(run)),
    ],
  ])(
    "that is refused %s undoes nothing, and gets its signal after a retry",
    { tags: "slow" },
    (_, mistake) =>
      withQueue({}, async (queue, cluster) => {
        let waiting = mistake;
        const effects: string[] = [];
        const job = await queue.add(1, { totalTimeoutMs: 20_000 });
        await queue.signal(job.id, Deposit, 7);
        const node = await cluster.client();
        (await node.open(numbers())).work(
          async (_, run) => {
            await charge(run, effects);
            return waiting(run, async () => {
              await using _lock = await node.lock("account");
              await run.step("invoice", () => cluster.sleep(300));
              await cluster.sleep(100);
            });
          },
          { steps: ["*"] },
        );
        await expect(queue.waitFor(job)).rejects.toThrow("No step was undone");
        await cluster.sleep(21_000);
        waiting = wait;
        await queue.retry(job.id);
        expect(await queue.waitFor(job.id)).toEqual({ timedOut: false, value: 7 });
        expect(effects).toEqual(["charged"]);
      }),
  );

  it(
    "that is refused in a child undoes nothing in its ancestors, whose retry continues it",
    { tags: "slow" },
    () =>
      withQueue({}, async (queue) => {
        let waiting = crowd;
        const effects: string[] = [];
        queue.work(
          async (depth, run) => {
            await charge(run, effects);
            if (depth === 0) return waiting(run);
            const child = await run.startChild("child", numbers(), depth - 1);
            return run.waitForChild(child).catch((cause: unknown) => {
              throw depth === 1 ? cause : new Error("wrapped", { cause });
            });
          },
          { steps: ["*"] },
        );
        const job = await queue.add(2);
        await expect(queue.waitFor(job)).rejects.toThrow("wrapped");
        waiting = async () => "done";
        await queue.retry(job.id);
        expect(await queue.waitFor(job.id)).toBe("done");
        expect(effects).toEqual(["charged", "charged", "charged"]);
      }),
  );

  it(
    "that is refused leaves a dead letter that frees its key, cannot restart, and is undone on request",
    { tags: "slow" },
    () =>
      withQueue({}, async (queue, cluster) => {
        const effects: string[] = [];
        queue.work((isWrong, run) => isWrong && charge(run, effects).then(() => crowd(run)), {
          steps: ["*"],
        });
        const { id } = await queue.add(1, { key: "ann" });
        await queue.waitFor(await queue.add(0, { key: "ann" }));
        expect(await queue.signal(id, Deposit, 7)).toBe(false);
        expect(await queue.cancel(id)).toBe(false);
        await expect(queue.restart(id)).rejects.toThrow("call retry()");
        await queue.pause();
        await queue.retry(id);
        await queue.cancel(id);
        await queue.resume();
        await untilState(queue, cluster, id, "cancelled");
        expect(effects).toEqual(["charged", "refunded"]);
      }),
  );

  it("that is refused leaves a dead letter whose expiry is logged", () =>
    inCluster(async (cluster) => {
      const { log, lines } = recordingLogger();
      await cluster.dataNode({ founders: "this-node" }, { log });
      const queue = await (await cluster.client()).open(
        numbers({ retainFailed: { forMs: 1_000 } }),
      );
      queue.work((_, run) => charge(run, []).then(() => crowd(run)), {
        steps: ["*"],
      });
      const { id } = await queue.add(1);
      await cluster.sleep(5_000);
      expect(lines).toContainEqual([
        expect.stringContaining("never undone"),
        expect.objectContaining({ id }),
      ]);
    }));

  it("fails its job if a step begins while the job sleeps in it", () =>
    withQueue({}, async (queue, cluster) => {
      queue.work(
        async (_, run) => {
          await Promise.race([wait(run), cluster.sleep(500)]);
          await run.step("remind", () => {});
        },
        { steps: ["*"] },
      );
      await expect(queue.waitFor(await queue.add(1))).rejects.toThrow("stand alone");
    }));

  it("fails its job if the handler returns while the job sleeps in it", () =>
    withQueue({}, async (queue, cluster) => {
      queue.work((_, run) => Promise.race([wait(run), cluster.sleep(500)]), { steps: ["*"] });
      await expect(queue.waitFor(await queue.add(1))).rejects.toThrow(/has returned.*run\.race/);
    }));

  it(
    "never takes a signal for a job that completes without it, whenever a timer wins",
    { tags: "slow" },
    () =>
      withQueue({}, async (queue, cluster) => {
        let isFixed = false;
        const jobs = [];
        for (let ms = 0; ms < 40; ms += 2) jobs.push(await queue.add(ms));
        for (const { id } of jobs) await queue.signal(id, Deposit, 7);
        queue.work((ms, run) => Promise.race([wait(run), isFixed ? hang() : cluster.sleep(ms)]), {
          steps: ["*"],
        });
        await Promise.allSettled(jobs.map((job) => queue.waitFor(job)));
        isFixed = true;
        for (const { id } of jobs) {
          await queue.retry(id);
          expect(await queue.waitFor(id)).toEqual({ timedOut: false, value: 7 });
        }
      }),
  );

  it("that a deploy puts beside a sleep has its job declined, and a rollback heals it", () =>
    withQueue({}, async (queue, cluster) => {
      let refunds = 0;
      const release = (waiting: Begin) => async (_: number, run: JobRun<string>) => {
        await run.step("charge", () => {}, { compensate: () => refunds++ });
        return waiting(run);
      };
      const old = queue.work(release(wait), { steps: ["*"] });
      const job = await queue.add(1);
      await untilState(queue, cluster, job.id, "sleeping");
      await old.close();
      await queue.signal(job.id, Deposit, 7);
      const bad = queue.work(
        release((run) => Promise.race([wait(run), run.sleep("limit", 1)])),
        { steps: ["*"] },
      );
      expect(await nextDecline(bad)).toContain("run.race()");
      await bad.close();
      queue.work(release(wait), { steps: ["*"] });
      expect([await queue.waitFor(job), refunds]).toEqual([{ timedOut: false, value: 7 }, 0]);
    }));

  it("gets its signal again after a restart, also in another order than they were sent", () =>
    withQueue({}, async (queue, cluster) => {
      let isBroken = true;
      const job = await queue.add(1);
      for (const [at, signal] of [Deposit, Deposit, Stop].entries())
        await queue.signal(job.id, signal, at);
      queue.work(
        async (_, run) => {
          const got = [];
          for (const [at, signal] of [Deposit, Stop, Deposit].entries())
            got.push((await run.waitForSignal(signal, { name: `${at}` })).value);
          return isBroken ? refuse() : got;
        },
        { steps: ["*"] },
      );
      await untilState(queue, cluster, job.id, "failed");
      isBroken = false;
      await queue.restart(job.id);
      expect(await queue.waitFor(job.id)).toEqual([0, 2, 1]);
    }));
});

describe("a race with a child", () => {
  /** A job with the value 0 is the child. */
  const parentOf =
    (child: () => unknown) =>
    async (value: number, run: JobRun<"work" | "pause" | "first" | "replay">) => {
      if (value === 0) return child();
      const work = await run.startChild("work", numbers(), 0, { id: "child" });
      await run.sleep("pause", value);
      const first = await run.race("first", { work, stop: Stop }, { timeoutMs: 5_000 });
      await run.sleep("replay", 60_000);
      return [first.winner, first.value, await run.waitForChild(work)];
    };

  it.each([
    ["the child", 1_000, 2_000, 1, ["work", "done", "done"]],
    ["the signal", 2_000, 1_000, 1, ["stop", 7, "done"]],
    ["the timeout", 7_000, 8_000, 1, ["timeout", undefined, "done"]],
    ["the child, if both came before the race", 1_000, 2_000, 3_000, ["work", "done", "done"]],
    ["the signal, if both came before the race", 2_000, 1_000, 3_000, ["stop", 7, "done"]],
  ])(
    "is won in every run by what came first: %s",
    { tags: "slow" },
    (_, childMs, signalMs, pauseMs, outcome) =>
      withQueue({}, async (queue, cluster) => {
        queue.work(
          parentOf(() => cluster.sleep(childMs).then(() => "done")),
          { steps: ["work", "pause", "first", "replay"], concurrency: 2 },
        );
        const job = await queue.add(pauseMs);
        await cluster.sleep(signalMs);
        await queue.signal(job.id, Stop, 7);
        expect(await queue.waitFor(job)).toEqual(outcome);
        expect(await unreceived(queue, job.id)).toEqual(outcome[0] === "stop" ? [] : [7]);
      }),
  );

  it("rejects if the child fails, and begins anew when the job is retried", { tags: "slow" }, () =>
    withQueue({}, async (queue, cluster) => {
      let isBroken = true;
      const child = () => (isBroken ? refuse() : cluster.sleep(2_000).then(() => "done"));
      queue.work(parentOf(child), { steps: ["work", "pause", "first", "replay"], concurrency: 2 });
      const job = await queue.add(1);
      await expect(queue.waitFor(job)).rejects.toThrow('the child "work"');
      await cluster.sleep(60_000);
      isBroken = false;
      await queue.retry(job.id);
      await cluster.sleep(1_000);
      await queue.signal(job.id, Stop, 7);
      expect(await queue.waitFor(job.id)).toEqual(["stop", 7, "done"]);
    }),
  );

  it("leads the run that compensates to the steps behind it", () =>
    withQueue({}, async (queue) => {
      const undone: unknown[] = [];
      queue.work(
        async (value, run) => {
          if (value === 0) return "done";
          const work = await run.startChild("work", numbers(), 0);
          const first = await run.race("first", { work, stop: Stop });
          await run.step("book", () => {}, { compensate: () => undone.push(first) });
          return refuse();
        },
        { steps: ["work", "first", "book"] },
      );
      await expect(queue.waitFor(await queue.add(1))).rejects.toThrow("refused");
      expect(undone).toEqual([{ winner: "work", value: "done" }]);
    }));

  it("says what to do about a member that is neither a signal nor a child", () =>
    withQueue({ retry: { attempts: 1 } }, async (queue) => {
      queue.work((_, run) => run.race("first", { slow: hang() as never }), { steps: ["first"] });
      await expect(queue.waitFor(await queue.add(1))).rejects.toThrow("make it a child");
    }));
});

describe("the signals that a job has not received", () => {
  /** Takes as many deposits as the value of its job says. */
  const take =
    (booked: unknown[]) =>
    async (count: number, run: JobRun<`deposit:${string}` | `book:${string}`>) => {
      for (let at = 0; at < count; at++) {
        const { value } = await run.waitForSignal(Deposit, { name: `deposit:${at}` });
        await run.step(`book:${at}`, () => booked.push(value));
      }
    };

  it("go to its next round in order, and so does the memory of their ids", { tags: "slow" }, () =>
    withQueue({}, async (queue, cluster) => {
      const booked: unknown[] = [];
      const values = Array.from({ length: 25 }, (_, value) => value);
      await queue.add(3, { id: "ann" });
      for (const value of values) await queue.signal("ann", Deposit, value, { id: `${value}` });
      queue.work(
        async (count, run) => {
          await take(booked)(count, run);
          await run.step("next round", (step) =>
            step.transaction((tx) => tx.open(numbers()).add(count, { id: run.id, replace: true })),
          );
        },
        { steps: ["*"] },
      );
      await cluster.until(() => booked.length === values.length);
      await queue.signal("ann", Deposit, 0, { id: "0" });
      await queue.signal("ann", Deposit, 25);
      await cluster.sleep(1_000);
      expect(booked).toEqual([...values, 25]);
    }),
  );

  it("go to a replacement that takes its place before it has started", () =>
    withQueue({}, async (queue, cluster) => {
      await queue.add(1, { id: "ann" });
      await queue.signal("ann", Deposit, 7);
      await queue.add(2, { id: "ann", replace: true });
      expect(await unreceived(queue, "ann")).toEqual([7]);
      await queue.remove("ann");
      expect(await entriesOf(await cluster.client(), "jobs")).toBe(1); // the head
    }));

  it("go to its successor if it fails", () =>
    withQueue({}, async (queue, cluster) => {
      const booked: unknown[] = [];
      queue.work(
        (count, run) =>
          count === 0 ? run.sleep("pause", 1_000).then(refuse) : take(booked)(count, run),
        { steps: ["*"] },
      );
      await queue.add(0, { id: "ann" });
      await untilState(queue, cluster, "ann", "sleeping");
      const next = await queue.add(2, { id: "ann", replace: true });
      await queue.signal("ann", Deposit, 7);
      await queue.signalOrAdd("ann", Deposit, 8, { value: 0 });
      await queue.waitFor(next);
      expect(booked).toEqual([7, 8]);
    }));

  it("start a successor with the latest value if they came from signalOrAdd, even in a draining queue", () =>
    withQueue({}, async (queue, cluster) => {
      const booked: unknown[] = [];
      const first = await queue.signalOrAdd("ann", Deposit, 1, { value: 1 });
      for (const value of [2, 3, 4, 5])
        await queue.signalOrAdd("ann", Deposit, value, { value: 2 });
      const draining = queue.drain();
      queue.work((count, run) => take(booked)(count, run).then(() => count), { steps: ["*"] });
      expect(await queue.waitFor(first)).toBe(1);
      await draining;
      await untilState(queue, cluster, "ann", "completed");
      expect(booked).toEqual([1, 2, 3, 4, 5]);
    }));

  it(
    "make that successor a dead letter if it takes none, which undoes nothing and can be retried",
    { tags: "slow" },
    () =>
      withQueue({}, async (queue, cluster) => {
        const { log, lines } = recordingLogger();
        const calls: string[] = [];
        const deaf = (await (await cluster.client({ log })).open(numbers())).work(
          (_, run) =>
            run.step("mail", () => calls.push("mail"), { compensate: () => calls.push("undo") }),
          { steps: ["mail"] },
        );
        const events = collect(deaf.events());
        await queue.signalOrAdd("ann", Deposit, 7, { value: 1 });
        await cluster.sleep(60_000);
        expect(calls).toEqual(["mail", "mail"]);
        expect(await queue.get("ann")).toMatchObject({
          state: "failed",
          error: expect.stringContaining("without receiving any"),
        });
        expect(lines).toMatchObject([
          [expect.stringContaining("dead letter"), { count: 1, names: ["deposit"] }],
        ]);
        await deaf.close();
        expect((await events).filter(({ kind }) => kind !== "started")).toMatchObject([
          { kind: "completed" },
          { kind: "failed", error: { message: (await queue.get("ann"))?.error } },
        ]);
        const booked: unknown[] = [];
        queue.work(
          async (count, run) => {
            await run.step("mail", () => calls.push("mail"));
            await take(booked)(count, run);
          },
          { steps: ["mail", "deposit:*", "book:*"] },
        );
        await queue.retry("ann");
        await queue.waitFor("ann");
        expect(booked).toEqual([7]);
      }),
  );

  it(
    "are logged even if the job has no steps, and do not reach a later job with its id",
    { tags: "slow" },
    () =>
      withQueue({}, async (queue, cluster) => {
        const { log, lines } = recordingLogger();
        const worker = (await (await cluster.client({ log })).open(numbers())).work((_, run) =>
          queue.signal(run.id, Approval, "late"),
        );
        await queue.waitFor(await queue.add(1, { id: "ann" }));
        await worker.close();
        expect(lines).toMatchObject([
          [expect.stringContaining("not received"), { id: "ann", count: 1, names: ["approval"] }],
        ]);
        await queue.signalOrAdd("ann", Deposit, 7, { value: 1 });
        expect(await timeline(queue, "ann")).toEqual(["deposit unreceived"]);
      }),
  );

  const cancel = (queue: Queue<number>) => queue.cancel("ann");
  const fail = (queue: Queue<number>) => {
    const worker = queue.work(refuse);
    return queue.waitFor("ann").catch(() => worker.close());
  };

  it.each<[string, string, typeof fail | typeof cancel, (queue: Queue<number>) => unknown]>([
    [
      "cancelled",
      "signalOrAdd",
      cancel,
      (queue) => queue.signalOrAdd("ann", Stop, 8, { value: 1 }),
    ],
    ["failed", "a replacement", fail, (queue) => queue.add(1, { id: "ann", replace: true })],
    ["failed", "the retention", fail, () => {}],
  ])(
    "are logged once when it ends as %s, and when %s deletes them",
    { tags: "slow" },
    (state, _, end, replace) =>
      inCluster(async (cluster) => {
        const { log, lines } = recordingLogger();
        for (let started = 0; started < 3; started++) await cluster.dataNode({}, { log });
        const queue = await (await cluster.client()).open(
          numbers({ retainFailed: { forMs: 5_000 } }),
        );
        const logged = () => lines.filter(([message]) => message.includes("signals"));
        const facts = { collection: "jobs", id: "ann", state, count: 1 };
        await queue.signalOrAdd("ann", Deposit, 7, { value: 1 });
        await end(queue);
        expect(logged()).toEqual([[expect.stringContaining("keeps them"), facts]]);
        await replace(queue);
        await cluster.sleep(6_000);
        expect(logged().slice(1)).toEqual([[expect.stringContaining("deleted"), facts]]);
      }),
  );

  it("have their own share of bytes, so a backlog cannot fail the job", { tags: "slow" }, () =>
    withQueue({}, async (queue) => {
      const text = "x".repeat(250_000);
      const send = () => queue.signal("ann", Approval, text);
      await queue.add(1, { id: "ann" });
      for (let sent = 0; sent < 33; sent++) await send();
      await expect(send()).rejects.toMatchObject({ code: "REJECTED", data: { reason: "full" } });
      queue.work(
        async (_, run) => {
          await run.waitForSignal(Approval);
          for (let at = 0; at < 67; at++) await run.step(`step ${at}`, () => text);
          return "done";
        },
        { steps: ["approval", "step *"] },
      );
      expect(await queue.waitFor("ann")).toBe("done");
    }),
  );

  it("are carried over however many there are", { tags: "slow" }, () =>
    withQueue({}, async (queue) => {
      const values = Array.from({ length: queueLimits.keptSignals }, (_, value) => value);
      await queue.add(1, { id: "ann" });
      const text = "x".repeat(4_000);
      await Promise.all(values.map((value) => queue.signal("ann", Approval, text + value)));
      await queue.add(2, { id: "ann", replace: true });
      expect(await unreceived(queue, "ann")).toEqual(values.map((value) => text + value));
      await expect(queue.signal("ann", Deposit, 0)).rejects.toMatchObject({ code: "REJECTED" });
    }),
  );
});

describe("a signal with an id", () => {
  it("is sent once for each job and name within the duplicate window", () =>
    withQueue({ duplicateWindowMs: 10_000 }, async (queue, cluster) => {
      const id = "payment-1";
      for (const job of ["ann", "bob"]) await queue.add(1, { id: job });
      await queue.signal("ann", Deposit, 1, { id });
      expect(await queue.signal("ann", Deposit, 2, { id })).toBe(true);
      await queue.signal("ann", Stop, 3, { id });
      await queue.signal("bob", Deposit, 4, { id });
      await cluster.sleep(6_000);
      await queue.signal("ann", Deposit, 5, { id: "payment-2" });
      await cluster.sleep(6_000);
      await queue.signal("ann", Deposit, 6, { id });
      await queue.signal("ann", Deposit, 7, { id: "payment-2" });
      await queue.signal("bob", Deposit, 8, { id });
      await queue.signal("bob", Deposit, 9, { id: "payment-2" });
      expect(await unreceived(queue, "ann")).toEqual([1, 3, 5, 6]);
      expect(await unreceived(queue, "bob")).toEqual([4, 8, 9]);
    }));

  it("keeps its whole window when a later signal gets a shorter window", () =>
    withQueue({ duplicateWindowMs: 10_000 }, async (queue, cluster) => {
      await queue.add(1, { id: "ann" });
      await queue.signal("ann", Deposit, 1, { id: "payment-1" });
      await queue.configure({ duplicateWindowMs: 1_000 });
      await queue.signal("ann", Deposit, 2, { id: "payment-2" });
      await cluster.sleep(2_000);
      await queue.signal("ann", Deposit, 1, { id: "payment-1" });
      expect(await unreceived(queue, "ann")).toEqual([1, 2]);
    }));

  it("starts no second job with signalOrAdd, even if the first is gone, until the id is removed", () =>
    withQueue({ retain: { jobs: 0 }, duplicateWindowMs: 3_600_000 }, async (queue) => {
      queue.work(async (_, run) => (await run.waitForSignal(Deposit)).value, {
        steps: ["deposit"],
      });
      const send = () => queue.signalOrAdd("ann", Deposit, 7, { value: 1 }, { id: "payment-1" });
      const first = await send();
      expect(await queue.waitFor(first)).toBe(7);
      expect(await send()).toEqual({ ...first, isNew: false });
      expect(await queue.signal("ann", Deposit, 7, { id: "payment-1" })).toBe(true);
      expect(await queue.get("ann")).toBeUndefined();
      await queue.remove("ann");
      expect(await send()).toMatchObject({ isNew: true });
    }));

  it("causes a warning if it is repeated with another value", () =>
    withQueue({}, async (_, cluster) => {
      const { log, lines } = recordingLogger();
      const queue = await (await cluster.client({ log })).open(numbers());
      for (const value of [7, 7, 8]) {
        await queue.signalOrAdd("ann", Deposit, value, { value: 1 }, { id: "payment-1" });
        await queue.signal("ann", Deposit, value, { id: "payment-1" });
      }
      const facts = { collection: "jobs", id: "ann", signal: "deposit", signalId: "payment-1" };
      const warning = [expect.stringContaining("differs"), facts];
      expect(lines).toEqual([warning, warning]);
      expect(await unreceived(queue, "ann")).toEqual([7]);
    }));

  it.each<[string, (queue: Queue<number>) => Promise<unknown>]>([
    ["restarted", (queue) => queue.restart("ann")],
    ["replaced", (queue) => queue.add(1, { id: "ann", replace: true })],
  ])(
    "is refused if it is repeated after its job was undone and %s",
    { tags: "slow" },
    (_, startOver) =>
      withQueue({}, async (queue, cluster) => {
        queue.work(
          async (_, run) => {
            await run.step("reserve", () => {}, { compensate: () => {} });
            return (await run.waitForSignal(Deposit)).value || refuse();
          },
          { steps: ["reserve", "deposit"] },
        );
        await queue.add(1, { id: "ann" });
        await queue.signal("ann", Deposit, 0, { id: "payment-1" });
        await untilState(queue, cluster, "ann", "failed");
        await startOver(queue);
        await expect(queue.signal("ann", Deposit, 0, { id: "payment-1" })).rejects.toMatchObject({
          code: "REJECTED",
          message: expect.stringContaining("a new id"),
        });
        for (const _ of ["first", "repeated"])
          expect(await queue.signal("ann", Deposit, 7, { id: "payment-2" })).toBe(true);
        expect(await queue.waitFor("ann")).toBe(7);
      }),
  );

  it("is not remembered if it was refused", () =>
    withQueue({}, async (queue) => {
      const send = () => queue.signal("ann", Deposit, 7, { id: "payment-1" });
      await expect(send()).rejects.toMatchObject({ code: "NOT_FOUND" });
      await queue.add(1, { id: "ann" });
      await send();
      expect(await unreceived(queue, "ann")).toEqual([7]);
      await expect(queue.signal("ann", Deposit, 7, { id: "" })).rejects.toThrow(RangeError);
    }));
});

describe("the next round of a workflow", () => {
  it.each([
    ["nothing", []],
    ["a replacement", [expect.stringContaining("has discarded a replacement")]],
    ["a dead letter", [expect.stringContaining("a dead letter was deleted")]],
  ])("logs what it takes the place of: %s", (what, warnings) =>
    inCluster(async (cluster) => {
      const { log, lines } = recordingLogger();
      await cluster.dataNode({ founders: "this-node" }, { log });
      const queue = await (await cluster.client()).open(numbers());
      const same = { id: "ann", replace: true };
      queue.work(
        async (round, run) => {
          if (round > 0) return;
          if (what === "a replacement") await queue.add(7, same);
          await run.step("next", (step) =>
            step.transaction((tx) => tx.open(numbers()).add(1, same)),
          );
          if (what === "a dead letter") refuse();
        },
        { steps: ["next"] },
      );
      await queue.add(0, same);
      await untilState(queue, cluster, "ann", "completed");
      expect(lines.map(([message]) => message)).toEqual(warnings);
    }),
  );
});

it.each<[string, (run: JobRun<string>, ms: number) => Promise<unknown>]>([
  ["a sleep", (run, ms) => run.sleep("pause", ms)],
  ["a wait", (run, timeoutMs) => run.waitForSignal(Stop, { timeoutMs })],
  ["a race", (run, timeoutMs) => run.race("first", { stop: Stop }, { timeoutMs })],
])("%s refuses a point in time in place of a duration", (_, begin) =>
  withQueue({ retry: { attempts: 1 } }, async (queue) => {
    queue.work((ms, run) => begin(run, ms), { steps: ["*"] });
    const job = await queue.add(Date.UTC(2030, 0, 31));
    await expect(queue.waitFor(job)).rejects.toThrow("at most 30 years, not a point in time");
  }),
);
