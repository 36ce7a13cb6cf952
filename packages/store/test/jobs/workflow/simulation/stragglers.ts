// Workflows whose steps go on after their timeouts, and the model of what that must not cost.
import { sleep } from "@mosaik/primitives/internal";
import { type Dice, isCalm, type Process, type Simulation } from "@mosaik/simulator";
import { z } from "zod";
import {
  defineQueue,
  type JobStatus,
  type JobStep,
  type JobWorker,
  type Step,
} from "../../../../src/jobs/index.ts";
import { insist } from "../../simulation/expectations.ts";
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
  readonly #ends: End[] = [];
  /** The functions that have not returned, with the ids of their jobs. */
  readonly #running = new Set<{ id: string; process: Process; startedAt: number }>();
  readonly #overlaps: string[] = [];

  constructor(sim: Simulation, dice: Dice) {
    this.#sim = sim;
    this.#dice = dice;
  }

  /** Starts a worker. No function runs for as long as its lease. */
  work(process: Process, leaseMs: number): JobWorker {
    const { node, clock } = process;
    const perform = async (id: string, { attempt }: Step): Promise<void> => {
      const { now } = this.#sim;
      for (const other of this.#running) {
        // A process that is paused can outlast its lease, and learns of that only after it has woken up.
        const pauses = [...process.pauses, ...other.process.pauses];
        if (
          process.isAlive &&
          other.process.isAlive &&
          isCalm(pauses, other.startedAt, now, leaseMs)
        )
          this.#overlaps.push(`a step of ${id} has started beside that of ${other.id}`);
      }
      const call = { id, process, startedAt: now };
      this.#running.add(call);
      await sleep(clock, attempt > 1 ? 5 : this.#dice.between(2 * timeoutMs, 300));
      this.#running.delete(call);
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
      { concurrency: 2, leaseMs, steps: ["work", "outer"] },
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
