// Jobs that must not start again after an interruption, and the model of that promise.
import { sleep } from "@mosaik/primitives/internal";
import type { Workload } from "@mosaik/simulator";
import { z } from "zod";
import { defineQueue, type JobRun } from "../../../../src/jobs/index.ts";
import { insist } from "../../simulation/expectations.ts";
import { interruptionBugs } from "./planted-bugs.ts";

interface Plan {
  readonly dataNodes: 1 | 3;
  /** The only place that has the option. */
  readonly statedBy: "job" | "producer" | "workers" | "earlier worker";
}

const name = "payouts";
const ids = Array.from({ length: 16 }, (_, at) => `${at}`);

/** Each start of a job but the first needs a thrown error or a retry by hand. */
export const interruptions: Workload<Plan> = {
  name: "interruptions",
  plantedBugs: interruptionBugs,
  plan: (dice) => ({
    dataNodes: dice.chance(0.5) ? 3 : 1,
    statedBy: dice.pick(["job", "producer", "workers", "earlier worker"] as const),
  }),
  conditions: ({ dataNodes }) => ({
    dataNodes,
    faults: ["kill-client", "restart-client", "pause-client", "isolate-client", "kill-leader"],
    faultEveryMs: 700,
    stormMs: 4_000,
  }),
  // These forget that a job has started.
  excludedFaults: ["restore", "recover"],
  create: (sim, plan, dice) => {
    const violations: string[] = [];
    const mayStart = new Set(ids);
    const shutDown = new Set<string>();
    const optionOf = (place: Plan["statedBy"]) => (place === plan.statedBy ? "fail" : undefined);
    const definitionOf = (place: Plan["statedBy"]) =>
      defineQueue(name, {
        schema: z.number(),
        retry: { attempts: 2, backoffMs: 100 },
        interrupted: optionOf(place),
      });
    sim.sets.push({ collections: [name] });
    const application = sim.addMachine({
      name: "payout application",
      isSpared: true,
      program: () => ({}),
    });
    const open = (place: Plan["statedBy"]) => {
      if (application.process === undefined) throw new Error("the application does not run");
      return definitionOf(place).createHandle(application.process.node.data.client);
    };
    const workers = [0, 1].map((slot) =>
      sim.addMachine({
        name: `payout worker ${slot}`,
        keepsIdentity: false,
        program: (process) => {
          const handle = async (ms: number, { id, signal }: JobRun): Promise<void> => {
            // In a simulation, the microtasks of a process still run after it was killed.
            if (!process.isAlive) return;
            if (!mayStart.delete(id)) violations.push(`the job ${id} has started again`);
            signal.addEventListener("abort", () => {
              if (String(signal.reason).includes("the worker was closed")) shutDown.add(id);
            });
            await sleep(process.clock, ms, signal);
            if (signal.aborted || dice.chance(0.8)) return;
            mayStart.add(id);
            throw new Error("the bank has refused");
          };
          const queue = definitionOf("workers").createHandle(process.node.data.client);
          const worker = queue.work(handle, { concurrency: 3, leaseMs: 1_500 });
          return { close: () => worker.close({ timeoutMs: 200 }) };
        },
      }),
    );
    const untilEnded = async (id: string) => {
      for (const endMs = sim.now + 120_000; sim.now < endMs; await sim.sleep(250)) {
        const job = await insist(sim, () => open("producer").get(id));
        if (job?.state === "completed" || job?.state === "failed") return job;
      }
      violations.push(`the job ${id} has not ended`);
      return undefined;
    };
    /** The workers give up their leases meanwhile, but the data nodes come back with them. */
    const fallDueInOutage = async (id: string) => {
      mayStart.add(id);
      await insist(sim, () =>
        open("producer").add(0, { id, delayMs: 3_000, interrupted: optionOf("job") }),
      );
      const stopped = sim.dataNodes.filter(({ process }) => process !== undefined);
      for (const machine of stopped) machine.crash();
      await sim.sleep(20_000);
      await Promise.all(stopped.map((machine) => machine.start()));
      if ((await untilEnded(id))?.error?.includes("interrupted"))
        violations.push("a job that fell due in an outage counts as interrupted");
    };
    return {
      start: async () => {
        await sim.untilSettled();
        await application.start();
        const queue = open("earlier worker");
        const earlier = queue.work(() => {});
        while ((await queue.status()).workers === 0) await sim.sleep(50);
        await earlier.close();
        await Promise.all(workers.map((machine) => machine.start()));
      },
      act: async () => {
        for (const id of ids) {
          const ms = dice.between(0, 2_000);
          await insist(sim, () => open("producer").add(ms, { id, interrupted: optionOf("job") }));
          await sim.sleep(dice.between(0, 400));
        }
      },
      settle: async () => {
        const retried: string[] = [];
        for (const id of ids) {
          const job = await untilEnded(id);
          const last = (await insist(sim, () => open("producer").attempts(id))).at(-1);
          // A shutdown looks like a loss if the data nodes do not hear of it.
          const expected = job?.error?.includes("was shut down") ? "aborted" : "lost";
          const isInterrupted = shutDown.has(id) || job?.error?.includes("interrupted");
          if (isInterrupted && last?.outcome !== expected)
            violations.push(`the last attempt of ${id} is ${last?.outcome}, not ${expected}`);
          if (last?.outcome === "aborted") sim.count("abortedRuns", 1);
          if (job?.state !== "failed" || job.failures === 2) continue;
          if (!job.error?.includes("interrupted, because its worker"))
            violations.push(`the dead letter ${id} does not name its cause`);
          retried.push(id);
        }
        sim.count("interruptedJobs", retried.length);
        for (const id of retried) mayStart.add(id);
        if (retried.length > 0) await insist(sim, () => open("producer").retryMany(retried));
        for (const id of retried) await untilEnded(id);
        await fallDueInOutage("late");
      },
      check: () => violations,
    };
  },
};
