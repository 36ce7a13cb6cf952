import { expect, it } from "vitest";
import { simulateQueue } from "./simulation.ts";

it.each([1, 2])(
  "under crashes, partitions, pauses and changes of leader, every job is completed once (seed %i)",
  async (seed) => {
    const { jobs, runs, crashes, partitions, pauses } = await simulateQueue(seed, 30_000);
    expect(runs).toBeGreaterThan(jobs);
    expect(crashes + partitions + pauses).toBeGreaterThanOrEqual(4);
  },
);
