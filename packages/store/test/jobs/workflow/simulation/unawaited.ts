// Workflows that return while their steps are open, and the model of which of them may complete.
import { PermanentError } from "@mosaik/primitives";
import { isIgnoredRejection, isWatchedRejection, sleep } from "@mosaik/primitives/internal";
import type { Dice, Process, Simulation } from "@mosaik/simulator";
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

/** What a handler does with the function that handles an item, and how the first step of that function ends. */
const Order = z.object({
  use: z.enum(["forgotten", "caught", "raced"]),
  charge: z.enum(["succeeds", "is retried", "fails"]),
  ships: z.boolean(),
});
type Order = z.infer<typeof Order>;

export const Unawaited = defineQueue("unawaited", { schema: Order, retry: { backoffMs: 200 } });

const items = ["tea", "mug"];

/** A real process ignores the rejections at the end of a run, such as a hand-over, but the simulator would report them. */
function throwUnlessRunHasEnded(error: unknown): void {
  if (isWatchedRejection(error) || !isIgnoredRejection(error)) throw error;
}

/** How a job has ended. */
interface End {
  readonly order: Order;
  job: JobStatus | undefined;
  timeline: JobStep[];
}

/** Runs a few such jobs, and checks how they have ended. */
export class UnawaitedJobs {
  readonly #sim: Simulation;
  readonly #dice: Dice;
  readonly #ends: End[] = [];

  constructor(sim: Simulation, dice: Dice) {
    this.#sim = sim;
    this.#dice = dice;
  }

  work({ node, clock }: Process, leaseMs: number): JobWorker {
    return Unawaited.createHandle(node.data.client).work(
      async ({ use, charge, ships }, run) => {
        const pay = async ({ attempt }: Step): Promise<void> => {
          await sleep(clock, this.#dice.between(10, 300));
          if (charge === "fails") throw new PermanentError("planned");
          if (charge === "is retried" && attempt === 1) throw new Error("planned");
        };
        const handle = async (item: string): Promise<void> => {
          await run.step(`charge:${item}`, pay);
          if (ships) await run.step(`ship:${item}`, () => {});
        };
        await run.step("reserve", () => {}, { compensate: () => {} });
        for (const handling of items.map(handle)) {
          if (use === "forgotten") handling.catch(throwUnlessRunHasEnded);
          if (use === "caught") handling.catch(() => {});
          if (use === "raced") await Promise.race([handling, "cached"]);
        }
      },
      {
        concurrency: 2,
        leaseMs,
        steps: ["reserve", "charge:*", "ship:*"],
        replayEveryStep: this.#dice.chance(0.5),
      },
    );
  }

  /** Resolves when all jobs have ended. */
  async act({ data }: Process["node"], isOver: () => boolean): Promise<void> {
    const sim = this.#sim;
    const queue = Unawaited.createHandle(data.client);
    for (const use of Order.shape.use.options) {
      const charge = this.#dice.pick(Order.shape.charge.options);
      const end: End = {
        order: { use, charge, ships: this.#dice.chance(0.5) },
        job: undefined,
        timeline: [],
      };
      await insist(sim, () => queue.add(end.order, { id: use }));
      this.#ends.push(end);
      while (!isOver() && end.job?.state !== "completed" && end.job?.state !== "failed") {
        await sim.sleep(250);
        end.job = await insist(sim, () => queue.get(use));
      }
      end.timeline = await insist(sim, () => queue.steps(use));
    }
  }

  /** A job with a forgotten function has all its steps, or is a dead letter that has undone nothing. The others complete. */
  *check(): Generator<string> {
    for (const { order, job, timeline } of this.#ends) {
      if (job?.state === "failed" && job.losses >= lossesMax) continue;
      const done = timeline.filter(({ state }) => state === "completed").map(({ name }) => name);
      const isWhole = items.every((item) =>
        done.includes(`${order.ships ? "ship" : "charge"}:${item}`),
      );
      const isRefused =
        job?.state === "failed" &&
        /runs the step "(charge|ship):/.test(job.error ?? "") &&
        timeline.every(({ kind }) => kind !== "compensation");
      const mayComplete = order.use !== "forgotten" || isWhole;
      const mayBeRefused = order.use === "forgotten";
      if (job?.state === "completed" ? !mayComplete : !(mayBeRefused && isRefused))
        yield `a job with a ${order.use} function is ${job?.state}, with the steps ${done.join(", ")}`;
    }
  }
}
