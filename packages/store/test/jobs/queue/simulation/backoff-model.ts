import type { Dice } from "@mosaik/simulator";
import { z } from "zod";
import { defineQueue, type Queue } from "../../../../src/jobs/index.ts";

/** A queue that leaves the retries to its jobs. */
export const Retried = defineQueue("retried", { schema: z.enum(["original", "successor"]) });

/**
 * Lets a job fail several times, with backoffs that are too long for the other jobs of a seed, and
 * skips each but the last. The last run also replaces its job. Returns the violations.
 */
export async function checkBackoffs(
  queue: Queue<"original" | "successor">,
  dice: Dice,
): Promise<string[]> {
  const retry = {
    attempts: dice.chance(0.7) ? dice.pick([20, Number.POSITIVE_INFINITY]) : undefined,
    backoffMs: dice.between(80_000, 120_000),
    maxBackoffMs: dice.chance(0.2) ? dice.between(100_000, 300_000) : undefined,
  };
  const longestMs = retry.maxBackoffMs ?? (retry.attempts ? Number.POSITIVE_INFINITY : 120_000);
  const failuresMax = dice.between(2, 4);
  const violations: string[] = [];
  let failures = 0;
  const worker = queue.work(async (value, { id }) => {
    if (value === "successor") return;
    if (++failures === failuresMax) await queue.add("successor", { id, replace: true });
    throw new Error("the warehouse is down");
  });
  const events = worker.events();
  await queue.add("original", { retry });
  for await (const event of events) {
    if (event.kind === "started") continue;
    if (event.kind !== "failed") {
      violations.push(`a run that has thrown without any fault has ended as ${event.kind}`);
      break;
    }
    const { id, retryInMs = 0 } = event;
    const expectedMs = Math.min(retry.backoffMs * 2 ** (failures - 1), longestMs);
    if (retryInMs < 0.8 * expectedMs || retryInMs > expectedMs)
      violations.push(
        `backoff ${failures} lasts ${retryInMs} ms instead of about ${expectedMs} ms`,
      );
    const job = await queue.get(id);
    if (job?.state !== "delayed" || job.at.getTime() < job.addedAt.getTime() + retryInMs)
      violations.push(`the ${job?.value} does not wait for the backoff of failure ${failures}`);
    if (failures >= failuresMax) break;
    await queue.promote(id);
  }
  await worker.close();
  return violations;
}
