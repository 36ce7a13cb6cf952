// More failing steps than the workers can cache, and the model of what that must not cost.
import { RetryLaterError } from "@mosaik/primitives";
import type { Process, Simulation } from "@mosaik/simulator";
import { z } from "zod";
import { defineQueue, type JobStatus, type JobWorker } from "../../../../src/jobs/index.ts";
import { insist } from "../../simulation/expectations.ts";
import { lossesMax } from "./model.ts";

/** The step of a job whose partner is `down` waits for a day. The other jobs sleep in a loop. */
export const Calls = defineQueue("outage-calls", { schema: z.enum(["down", "up"]) });

/** Runs a healthy workflow behind the failing ones. */
export class Outage {
  readonly #sim: Simulation;
  readonly #workers: number;
  readonly #cacheSize: number;
  readonly #jobs = new Map<string, JobStatus | undefined>();
  #calls = 0;
  #healthyRuns = 0;
  #mostInMemory = 0;

  constructor(sim: Simulation, workers: number, cacheSize: number) {
    this.#sim = sim;
    this.#workers = workers;
    this.#cacheSize = cacheSize;
  }

  /** Starts a worker with one slot. */
  work({ node }: Process, leaseMs: number): JobWorker {
    let inMemory = 0;
    const call = (): never => {
      this.#calls++;
      throw new RetryLaterError("503", { delayMs: 86_400_000 });
    };
    return Calls.createHandle(node.data.client).work(
      async (partner, run) => {
        this.#mostInMemory = Math.max(this.#mostInMemory, inMemory);
        if (partner === "down") {
          inMemory++;
          await run.step("call", call).finally(() => inMemory--);
        }
        this.#healthyRuns++;
        for (const name of ["a", "b"] as const) await run.sleep(name, 200);
      },
      { leaseMs, steps: ["call", "a", "b"] },
    );
  }

  /** Resolves when the healthy job has ended. */
  async act({ data }: Process["node"], isOver: () => boolean): Promise<void> {
    const sim = this.#sim;
    const queue = Calls.createHandle(data.client);
    const read = async (id: string) => this.#jobs.set(id, await insist(sim, () => queue.get(id)));
    const ids = Array.from({ length: this.#workers * this.#cacheSize + 2 }, (_, at) => `${at}`);
    await insist(sim, () => queue.addMany(ids.map((id) => ({ value: "down" as const, id }))));
    await insist(sim, () => queue.add("up", { id: "healthy" }));
    while (!isOver() && !this.#hasHealthyEnded) {
      await sim.sleep(250);
      await read("healthy");
    }
    await Promise.all(ids.map(read));
  }

  get #hasHealthyEnded(): boolean {
    const job = this.#jobs.get("healthy");
    return job !== undefined && (job.state === "completed" || job.losses >= lossesMax);
  }

  /** The cache is bounded and stops no work. Only a fault repeats a step, or replays a lone worker's short sleep. */
  *check(hadFaults: boolean): Generator<string> {
    if (!this.#hasHealthyEnded) yield "failing steps have stopped a healthy workflow";
    if (this.#mostInMemory > this.#cacheSize)
      yield `a cache of ${this.#cacheSize} has held ${this.#mostInMemory} handlers`;
    for (const [id, job] of this.#jobs) {
      if (job?.failures !== 0 || (!hadFaults && job.attempt > 1))
        yield `the job ${id} has lost an attempt in an outage`;
    }
    if (hadFaults) return;
    if (this.#calls >= this.#jobs.size) yield "a step was repeated before the end of its backoff";
    if (this.#workers === 1 && this.#healthyRuns > 1) yield "a short sleep has caused a replay";
  }
}
