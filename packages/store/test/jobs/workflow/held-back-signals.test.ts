import { expect, it } from "vitest";
import { z } from "zod";
import { defineSignal, type JobRun, type Queue } from "../../../src/work/jobs/index.ts";
import { withQueue } from "../setup.ts";
import { Approval, refuse, untilState } from "./handlers.ts";

const Payment = defineSignal("payment", { schema: z.string() });

/** The value of a signal, or `undefined` if it does not come within 100 seconds. */
async function raceSleep(run: JobRun, signal: typeof Approval, name: string) {
  const racers = [run.waitForSignal(signal, { name }), run.sleep(`${name}:limit`, 100_000)];
  return (await Promise.race(racers))?.value;
}

async function approveTwiceAndPay(queue: Queue<number>, id: string) {
  for (const name of ["ann", "bob"]) await queue.signal(id, Approval, name);
  await queue.signal(id, Payment, "paid");
}

it("a dropped signal does not hold back the next one", () =>
  withQueue({}, async (queue, cluster) => {
    queue.work((_, run) => raceSleep(run, Approval, "approval"));
    const job = await queue.add(1);
    await queue.signal(job.id, "approval", 5);
    await cluster.sleep(60_000);
    await queue.signal(job.id, Approval, "ann");
    expect(await queue.waitFor(job)).toBe("ann");
  }));

it("the signal of a wait that a release has removed does not hold back the next one", () =>
  withQueue({}, async (queue, cluster) => {
    const old = queue.work(async (_, run) => {
      await run.waitForSignal(Approval, { name: "first" });
      return raceSleep(run, Approval, "second");
    });
    const job = await queue.add(1);
    await queue.signal(job.id, Approval, "ann");
    await cluster.sleep(60_000);
    await old.close();
    await queue.signal(job.id, Approval, "bob");
    queue.work((_, run) => raceSleep(run, Approval, "second"));
    expect(await queue.waitFor(job)).toBe("bob");
  }));

it("a restarted job gets its signals again, although it takes them in another order than they were sent", () =>
  withQueue({}, async (queue, cluster) => {
    let isBroken = true;
    const job = await queue.add(1);
    await approveTwiceAndPay(queue, job.id);
    queue.work(async (_, run) => {
      const first = await raceSleep(run, Approval, "first");
      const payment = await raceSleep(run, Payment, "payment");
      const second = await raceSleep(run, Approval, "second");
      return isBroken ? refuse() : [first, payment, second];
    });
    await untilState(queue, cluster, job.id, "failed");
    isBroken = false;
    await queue.restart(job.id);
    expect(await queue.waitFor(job.id)).toEqual(["ann", "paid", "bob"]);
  }));

it("a surplus signal does not let a wait in Promise.all time out whose signal came in time", () =>
  withQueue({}, async (queue, cluster) => {
    queue.work((_, run) =>
      Promise.all([run.waitForSignal(Approval), run.waitForSignal(Payment, { timeoutMs: 5_000 })]),
    );
    const job = await queue.add(1);
    await untilState(queue, cluster, job.id, "sleeping");
    await queue.pause();
    await approveTwiceAndPay(queue, job.id);
    await cluster.sleep(60_000);
    await queue.resume();
    expect(await queue.waitFor(job)).toMatchObject([{ value: "ann" }, { value: "paid" }]);
  }));

it("signals that keep arriving do not put off a signal that is held back", () =>
  withQueue({}, async (queue, cluster) => {
    const job = await queue.add(1);
    await approveTwiceAndPay(queue, job.id);
    queue.work((_, run) => Promise.all([run.waitForSignal(Approval), run.waitForSignal(Payment)]));
    for (let at = 0; at < 10; at++) {
      await queue.signal(job.id, Approval, "cyd");
      await cluster.sleep(5_000);
    }
    expect((await queue.get(job.id))?.state).toBe("completed");
  }));

it("signals that keep arriving do not put off the end of a probe", () =>
  withQueue({}, async (queue, cluster) => {
    queue.work(async (_, run) => {
      const ask = async (name: string) => (await run.waitForSignal(Approval, { name })).value;
      const first = ask("first");
      for (const name of ["a", "b", "c"]) await run.step(name, () => cluster.sleep(1_000));
      return [await first, await ask("second")];
    });
    const job = await queue.add(1);
    await cluster.sleep(1_500);
    for (let at = 0; at < 10; at++) {
      await queue.signal(job.id, Approval, `${at}`);
      await cluster.sleep(5_000);
    }
    expect((await queue.get(job.id))?.result).toEqual(["0", "1"]);
  }));

it.each([undefined, 3_000])(
  "the loser of a race leaves a signal to its recorded successor while a replay is busy, timeoutMs %s",
  (timeoutMs) =>
    withQueue({}, async (queue, cluster) => {
      const handler = async (_: number, run: JobRun) => {
        await Promise.race([run.waitForSignal(Approval), run.sleep("limit", 1_000)]);
        await cluster.sleep(100); // any call that is not a step
        return (await run.waitForSignal(Approval, { name: "second", timeoutMs })).value;
      };
      const old = queue.work(handler);
      const job = await queue.add(1);
      await cluster.sleep(2_000);
      await old.close();
      await queue.signal(job.id, Approval, "ann");
      await cluster.sleep(5_000);
      queue.work(handler);
      expect(await queue.waitFor(job)).toBe("ann");
    }),
);

it("three waits in Promise.all get their signals before the sleep that they race", () =>
  withQueue({}, async (queue) => {
    const job = await queue.add(1);
    const names = ["ann", "bob", "cyd"];
    for (const name of names) await queue.signal(job.id, Approval, name);
    queue.work((_, run) => {
      const all = Promise.all(names.map((name) => run.waitForSignal(Approval, { name })));
      return Promise.race([all, run.sleep("limit", 5_000)]);
    });
    expect(await queue.waitFor(job)).toHaveLength(3);
  }));
