import { expect, it } from "vitest";
import { z } from "zod";
import { queueLimits } from "../../../src/internal.ts";
import { defineSignal } from "../../../src/work/jobs/index.ts";
import { withQueue } from "../setup.ts";
import { Approval, refuse } from "./handlers.ts";

const Payment = defineSignal("payment", { schema: z.string() });
const Stop = defineSignal("stop", { schema: z.string() });

/** The ways in which a wait can enter a race. Nothing is known of the last. */
const entries = {
  itself: (wait) => wait,
  "then()": (wait) => wait.then((outcome) => outcome),
  "catch() and finally()": (wait) => wait.catch(() => wait).finally(() => {}),
  "an async function": async (wait) => await wait,
} satisfies Record<string, <Value>(wait: Promise<Value>) => Promise<Value>>;
type Entry = keyof typeof entries;

it("a duplicate approval does not keep a cancellation from a wait in the background", () =>
  withQueue({}, async (queue, cluster) => {
    queue.work((_, run) => {
      const main = async () => {
        await run.waitForSignal(Approval);
        await run.sleep("cooling off", 200_000);
        return run.step("ship", () => "shipped");
      };
      return Promise.race([main(), run.waitForSignal(Stop).then(() => "cancelled")]);
    });
    const job = await queue.add(1);
    for (const signal of [Approval, Approval, Stop]) {
      await cluster.sleep(30_000);
      await queue.signal(job.id, signal, "ann");
    }
    expect(await queue.waitFor(job)).toBe("cancelled");
  }));

it.each(Object.keys(entries) as Entry[])(
  "a replay that is busy between its races takes the same path, if a reused sleep enters them through %s",
  { tags: "slow" },
  (entry) =>
    withQueue({}, async (queue, cluster) => {
      const rounds: number[] = [];
      queue.work(async (_, run) => {
        const limit = entries[entry](run.sleep("limit", 5_000));
        let round = 0;
        const work = () => cluster.sleep(1_000).then(() => "worked");
        for (; await Promise.race([limit, run.step(`${round}`, work)]); round++)
          await cluster.sleep(100); // any call that is not a step
        rounds.push(round);
        await run.step("book", () => {}, { compensate: () => {} });
        await run.sleep("replay", 100_000);
        refuse();
      });
      await expect(queue.waitFor(await queue.add(1))).rejects.toThrow("refused");
      expect(rounds).toEqual([4, 4, 4]);
    }),
);

it.each(Object.keys(entries) as Entry[])(
  "the limit of an earlier round does not make a loop get a signal twice, if its waits enter through %s",
  (entry) =>
    withQueue({}, async (queue, cluster) => {
      queue.work(async (_, run) => {
        const got: unknown[] = [];
        for (let round = 0; round < 4; round++) {
          const wait = entries[entry](run.waitForSignal(Approval, { name: `wait:${round}` }));
          got.push((await Promise.race([wait, run.sleep(`limit:${round}`, 5_000)]))?.value);
          await cluster.sleep(100); // any call that is not a step
        }
        return got;
      });
      const job = await queue.add(1);
      for (const name of ["ann", "bob", "cat", "dan"]) {
        await cluster.sleep(3_000);
        await queue.signal(job.id, Approval, name);
      }
      expect(await queue.waitFor(job)).toEqual(["ann", "bob", "cat", "dan"]);
    }),
);

it("a signal is not lost to a wait that the promise of an earlier race has beaten", () =>
  withQueue({}, async (queue, cluster) => {
    queue.work(async (_, run) => {
      const stop = Promise.race([run.sleep("deadline", 5_000), run.waitForSignal(Stop)]);
      await run.step("ask", () => {});
      await Promise.race([run.waitForSignal(Approval, { name: "first" }), stop]);
      await run.step("escalate", () => cluster.sleep(3_000));
      return (await run.waitForSignal(Approval, { name: "second" })).value;
    });
    const job = await queue.add(1);
    await cluster.sleep(6_500);
    await queue.signal(job.id, Approval, "ann");
    expect(await cluster.within(60_000, queue.waitFor(job))).toBe("ann");
  }));

it.each<Entry>(["itself", "then()", "catch() and finally()"])(
  "a loop that is busy between its races gets its signals in order in every run, if its waits enter through %s",
  (entry) =>
    withQueue({}, async (queue, cluster) => {
      const runs: unknown[][] = [];
      const job = await queue.add(1);
      for (const [at, signal] of [Approval, Payment, Payment, Approval, Stop].entries())
        await queue.signal(job.id, signal, `${at}`);
      queue.work(async (_, run) => {
        const enter = (signal: typeof Stop, round: number) =>
          entries[entry](run.waitForSignal(signal, { name: `${signal.name}:${round}` }));
        const stop = enter(Stop, 0);
        const got: unknown[] = [];
        while (!got.includes("4")) {
          const racers = [stop, enter(Approval, got.length), enter(Payment, got.length)];
          got.push((await Promise.race(racers)).value);
          await cluster.sleep(100);
        }
        runs.push(got);
        await run.sleep("replay", 100_000);
      });
      await queue.waitFor(job);
      expect(runs.map(String)).toEqual(["0,1,2,3,4", "0,1,2,3,4"]);
    }),
);

it("a wait in an async function gives back a signal that it is just storing when its successor begins", () =>
  withQueue({}, async (queue, cluster) => {
    queue.work(async (busyMs, run) => {
      const ask = async (name: string) => (await run.waitForSignal(Approval, { name })).value;
      await Promise.race([ask("first"), run.sleep("limit", 100)]);
      void queue.signal(run.id, Approval, "ann");
      await cluster.sleep(busyMs);
      return ask("second");
    });
    for (let busyMs = 0; busyMs < 40; busyMs += 2)
      expect(await cluster.within(5_000, queue.waitFor(await queue.add(busyMs)))).toBe("ann");
  }));

it("a reused wait whose time has run out between two races gets its signal, but not ahead of earlier ones", () =>
  withQueue({}, async (queue, cluster) => {
    const job = await queue.add(1);
    for (const name of ["ann", "bob", "cyd"]) await queue.signal(job.id, Approval, name);
    await queue.signal(job.id, Stop, "stop");
    queue.work(async (_, run) => {
      const stop = run.waitForSignal(Stop, { timeoutMs: 500 });
      const got: unknown[] = [];
      while (got.length < 4) {
        const name = `${got.length}`;
        got.push((await Promise.race([stop, run.waitForSignal(Approval, { name })])).value);
        await run.step(`note:${name}`, () => cluster.sleep(1_000));
      }
      await run.sleep("replay", 100_000);
      return got;
    });
    expect(await queue.waitFor(job)).toEqual(["ann", "bob", "cyd", "stop"]);
  }));

it("a reused sleep that has ended between two races wins the next, whose loser takes no signal", () =>
  withQueue({}, async (queue, cluster) => {
    queue.work(async (_, run) => {
      const limit = run.sleep("limit", 500);
      await Promise.race([limit, run.step("quick", () => {})]);
      await run.step("slow", () =>
        queue.signal(run.id, Approval, "ann").then(() => cluster.sleep(1_000)),
      );
      return (await Promise.race([limit, run.waitForSignal(Approval)])) ?? "too late";
    });
    const job = await queue.add(1);
    expect(await queue.waitFor(job)).toBe("too late");
    expect(await queue.get(job.id)).toMatchObject({ unreceivedSignals: 1 });
  }));

it("a handler stays awake while its only wait has lost a race at once", () =>
  withQueue({}, async (queue, cluster) => {
    queue.work(async (_, run) => {
      const done = run.step("quick", () => "done");
      await done;
      const winner = await Promise.race([done, run.sleep("limit", 86_400_000)]);
      await cluster.sleep(500);
      return winner;
    });
    expect(await cluster.within(2_000, queue.waitFor(await queue.add(1)))).toBe("done");
  }));

const [pass, rethrow] = [(value: unknown) => value, (error: unknown) => Promise.reject(error)];

it.each<[string, (step: Promise<unknown>, wait: Promise<unknown>) => Promise<unknown>]>([
  ["Promise.allSettled", (step, wait) => Promise.allSettled([step, wait])],
  [
    "two callbacks without names",
    (step, wait) => Promise.all([step.then(pass, rethrow), wait.then(pass, rethrow)]),
  ],
  [
    "a race, but is also awaited",
    (step, wait) => Promise.all([(async () => await wait)(), Promise.race([step, wait])]),
  ],
  [
    "a race, but also has a callback",
    (step, wait) =>
      new Promise((resolve) => {
        void wait.then((outcome) => resolve(outcome));
        void Promise.race([step, wait]);
      }),
  ],
])("a wait gets its signal if it shares with an earlier step %s", (_, join) =>
  withQueue({}, async (queue, cluster) => {
    queue.work(async (_, run) => {
      await join(
        run.step("quick", () => {}),
        run.waitForSignal(Approval),
      );
      return "done";
    });
    const job = await queue.add(1);
    await cluster.sleep(1_000);
    await queue.signal(job.id, Approval, "ann");
    expect(await cluster.within(2_000, queue.waitFor(job))).toBe("done");
  }),
);

it.each([
  ["as many signals", queueLimits.keptSignals, 0],
  ["as many bytes", 64, queueLimits.stepLogBytes / 64 - 1_024],
])(
  "signalOrAdd succeeds after a job has left %s unreceived as it can keep",
  { tags: "slow" },
  (_, count, bytes) =>
    withQueue({}, async (queue) => {
      const { id } = await queue.add(1, { id: "digest" });
      const value = "x".repeat(bytes);
      await Promise.all(Array.from({ length: count }, () => queue.signal(id, Approval, value)));
      const worker = queue.work(() => {});
      await queue.waitFor(id);
      await worker.close();
      await queue.signalOrAdd(id, Payment, value, { value: 1 });
      const names = (await queue.steps(id)).map(({ name }) => name);
      expect([names.length, names.at(-1)]).toEqual([count, "payment"]);
    }),
);
