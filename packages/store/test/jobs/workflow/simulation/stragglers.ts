// Workflows whose steps go on after their timeouts, and the model of what that must not cost.
import { sleep } from "@mosaik/primitives/internal";
import type { Dice, Process, Simulation } from "@mosaik/simulator";
import { z } from "zod";
import {
  defineQueue,
  type JobStatus,
  type JobStep,
  type JobWorker,
  type Step,
} from "../../../../src/work/jobs/index.ts";
import { insist } from "../../simulation/expectations.ts";
import type { Journal } from "./journal.ts";
import { lossesMax } from "./model.ts";

/** What a job does about a step whose first attempt ignores its timeout. It is `nested` if another step begins it. */
const Kind = z.enum(["caught", "retried", "nested"]);
type Kind = z.infer<typeof Kind>;

/** All its jobs have the same key. */
export const Stragglers = defineQueue("stragglers", {
  schema: Kind,
  retry: { attempts: 2, backoffMs: 20 },
});

const timeoutMs = 50;

/** How a job has ended. */
interface End {
  readonly kind: Kind;
  job: JobStatus | undefined;
  timeline: JobStep[];
}

/** Runs a few such jobs, and checks how they have ended. */
export class StragglerJobs {
  readonly #sim: Simulation;
  readonly #dice: Dice;
  readonly #journal: Journal;
  readonly #ends: End[] = [];
  /** The ids of the jobs whose functions are running. */
  readonly #running = new Set<string>();
  readonly #overlaps: string[] = [];

  constructor(sim: Simulation, dice: Dice, journal: Journal) {
    this.#sim = sim;
    this.#dice = dice;
    this.#journal = journal;
  }

  /** Starts a worker. No function runs for as long as its lease. */
  work({ node, clock }: Process, leaseMs: number): JobWorker {
    const perform = async (id: string, { attempt }: Step): Promise<void> => {
      // After a fault, a function may be paused for longer than any lease, or have died with its process.
      if (this.#running.size > 0 && !this.#journal.hasFaults)
        this.#overlaps.push(`a step of ${id} has started beside that of ${[...this.#running]}`);
      this.#running.add(id);
      await sleep(clock, attempt > 1 ? 5 : this.#dice.between(2 * timeoutMs, 300));
      this.#running.delete(id);
    };
    return Stragglers.createHandle(node.data.client).work(
      async (kind, run) => {
        // While another step is running, only the backoff keeps two attempts apart.
        const backoffMs = kind === "nested" ? 1_000 : 20;
        const options = { timeoutMs, retry: { attempts: kind === "caught" ? 1 : 2, backoffMs } };
        const work = () => run.step("work", (step) => perform(run.id, step), options);
        if (kind !== "nested") return kind === "caught" ? work().catch(() => {}) : work();
        await run.step("outer", () => void work());
        // The next run skips the outer step.
        if (run.attempt === 1) throw new Error("planned");
      },
      { concurrency: 2, leaseMs },
    );
  }

  /** Resolves when all jobs have ended. */
  async act({ data }: Process["node"], isOver: () => boolean): Promise<void> {
    const sim = this.#sim;
    const queue = Stragglers.createHandle(data.client);
    const kinds = this.#dice.sample(Kind.options, 2);
    for (const kind of kinds) await insist(sim, () => queue.add(kind, { id: kind, key: "ann" }));
    for (const kind of kinds) {
      const end: End = { kind, job: undefined, timeline: [] };
      this.#ends.push(end);
      while (!isOver() && end.job?.state !== "completed" && end.job?.state !== "failed") {
        await sim.sleep(250);
        end.job = await insist(sim, () => queue.get(kind));
      }
      end.timeline = await insist(sim, () => queue.steps(kind));
    }
  }

  /** The functions of a key never overlap, and each job ends as its step has. */
  *check(): Generator<string> {
    yield* this.#overlaps;
    for (const { kind, job, timeline } of this.#ends) {
      const step = timeline.find(({ name }) => name === "work")?.state;
      const isSound =
        job?.state === "completed"
          ? step === "completed" || (kind === "caught" && step === "failed")
          : job?.state === "failed" &&
            ((kind !== "caught" && step === "failed") || job.losses >= lossesMax);
      if (!isSound) yield `the job with a ${kind} step is ${job?.state}, and that step is ${step}`;
    }
  }
}
