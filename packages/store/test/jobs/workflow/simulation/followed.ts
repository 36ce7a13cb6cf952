// A workflow that reports progress, and the model of what its follower sees.
import { sleep } from "@mosaik/primitives/internal";
import type { Process, Simulation } from "@mosaik/simulator";
import { z } from "zod";
import { defineQueue, type JobStatus, type JobWorker } from "../../../../src/jobs/index.ts";
import { insist } from "../../simulation/expectations.ts";
import { lossesMax } from "./model.ts";

export const Followed = defineQueue("followed", { schema: z.null() });
const rounds = 3;

/** Starts a worker whose progress counts the rounds. */
export function workOnFollowed({ node, clock }: Process, leaseMs: number): JobWorker {
  return Followed.createHandle(node.data.client).work(
    async (_, run) => {
      for (let round = 0; round < rounds; round++) {
        run.progress(round);
        // A replay takes long enough for each of its reports to be sent.
        await sleep(clock, 50);
        await run.sleep(`pause:${round}`, 300);
      }
      run.progress(rounds);
    },
    { leaseMs, steps: ["pause:*"], replayEveryStep: true },
  );
}

/** Follows a job from before it is added. */
export class Follower {
  readonly #seen: JobStatus[] = [];

  /** Resolves when the job has ended. */
  async act(sim: Simulation, { data }: Process["node"]): Promise<void> {
    const queue = Followed.createHandle(data.client);
    for await (const job of queue.follow("job")) {
      if (job === undefined) await insist(sim, () => queue.add(null, { id: "job" }));
      else this.#seen.push(job);
    }
  }

  /** The progress neither vanishes nor goes back, and the follower sees the end. */
  *check(): Generator<string> {
    let reached = -1;
    for (const { state, progress = -1 } of this.#seen) {
      if (Number(progress) < reached || (state === "sleeping" && progress === -1))
        yield `a ${state} job has the progress ${progress} after ${reached}`;
      reached = Number(progress);
    }
    const last = this.#seen.at(-1);
    const isLost = last?.state === "failed" && last.losses >= lossesMax;
    if (!isLost && (last?.state !== "completed" || reached !== rounds))
      yield `a follower has last seen its job ${last?.state}, with the progress ${reached}`;
  }
}
