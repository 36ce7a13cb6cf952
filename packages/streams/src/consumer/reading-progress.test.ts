import { World } from "@mosaik/testing";
import { expect, test } from "vitest";
import { progressIntervalMs } from "../config.ts";
import { ReadingProgress } from "./reading-progress.ts";

const windowBytes = 1_024;

test("reports that follow each other closely are merged into one, which is sent although reading has stopped", async () => {
  const world = new World({ seed: 1 });
  const clock = world.clock();
  const startMs = clock.monotonic();
  const reportedAtMs: number[] = [];
  const producer = { reportProgress: () => reportedAtMs.push(clock.monotonic() - startMs) > 0 };
  const progress = new ReadingProgress(clock, windowBytes, () => [producer]);
  for (let windows = 0; windows < 3; windows++) progress.count(windowBytes);
  await world.run(10 * progressIntervalMs);
  expect(reportedAtMs).toEqual([0, progressIntervalMs]);
});
