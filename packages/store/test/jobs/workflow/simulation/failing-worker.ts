// Many short workflows beside a worker whose steps all throw, and the model of what that must not cost.
import { sleep } from "@mosaik/primitives/internal";
import type { Machine, Process, Simulation } from "@mosaik/simulator";
import { z } from "zod";
import { defineQueue, type JobStatus, type JobWorker } from "../../../../src/jobs/index.ts";
import { insist } from "../../simulation/expectations.ts";
import { lossesMax } from "./model.ts";

export const Shipments = defineQueue("shipments", { schema: z.number() });

/** An even share of the jobs is enough to open the circuit of a worker. */
const jobsPerWorker = 24;
const steps = ["pack", "send"] as const;
/** How long the handlers throw, in milliseconds. The attempts of a step outlast that. */
const faultMs = 12_000;
const retry = { attempts: 50, backoffMs: 1_000, maxBackoffMs: 2_000 };

/** Runs the workflows while one machine fails, and checks how they have ended. */
export class FailingWorker {
  readonly #sim: Simulation;
  readonly #workers: number;
  readonly #jobs = new Map<string, JobStatus | undefined>();
  /** The steps that have succeeded, in their order. */
  readonly #successes: { readonly id: string; readonly step: string; readonly at: number }[] = [];
  #mendedAt = 0;

  constructor(sim: Simulation, workers: number) {
    this.#sim = sim;
    this.#workers = workers;
  }

  work({ node, clock, machine }: Process, leaseMs: number): JobWorker {
    const perform = async (id: string, step: string): Promise<void> => {
      machine.throwIfFailing();
      await sleep(clock, 20);
      this.#successes.push({ id, step, at: this.#sim.now });
    };
    return Shipments.createHandle(node.data.client).work(
      async (_, run) => {
        for (const step of steps) await run.step(step, () => perform(run.id, step), { retry });
      },
      { concurrency: 4, leaseMs, steps },
    );
  }

  /** Resolves when all jobs have ended. */
  async act({ data }: Process["node"], victim: Machine, isOver: () => boolean): Promise<void> {
    const sim = this.#sim;
    const queue = Shipments.createHandle(data.client);
    const length = this.#workers * jobsPerWorker;
    const jobs = Array.from({ length }, (_, value) => ({ value, id: `${value}` }));
    this.#mendedAt = sim.now + faultMs;
    await Promise.all([
      sim.inflict("throwing-handlers", { victim, ms: faultMs }),
      insist(sim, () => queue.addMany(jobs)),
    ]);
    const follow = async (id: string): Promise<void> => {
      for (; !isOver(); await sim.sleep(1_000)) {
        const job = await insist(sim, () => queue.get(id));
        this.#jobs.set(id, job);
        if (job?.state === "completed" || job?.state === "failed") return;
      }
    };
    await Promise.all(jobs.map(({ id }) => follow(id)));
  }

  /** All jobs complete. Without other faults, each step succeeds once, and no job waits for the failing worker. */
  *check(hadFaults: boolean): Generator<string> {
    // Beside other workloads, the nemesis may let the other workers fail too.
    const hadHealthyWorker = this.#workers > (this.#sim.counts["fault throwing-handlers"] ?? 0);
    for (const [id, job] of this.#jobs) {
      if (job?.state !== "completed" && (job?.losses ?? 0) < lossesMax)
        yield `the shipment ${id} is ${job?.state} after a worker has failed`;
      if (hadFaults) continue;
      const successes = this.#successes.filter((success) => success.id === id);
      const names = successes.map(({ step }) => step).join();
      if (names !== steps.join()) yield `the shipment ${id} has run the steps [${names}]`;
      if (hadHealthyWorker && successes.some(({ at }) => at > this.#mendedAt))
        yield `the shipment ${id} has waited until the failing worker was mended`;
    }
  }
}
