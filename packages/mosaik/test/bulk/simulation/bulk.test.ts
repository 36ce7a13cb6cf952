/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, it } from "vitest";
import { bulk } from "./workload.ts";

it.each([
  {
    seed: 9,
    title: "bulk transfers lose and repeat nothing under faults",
    reached: ["troublesInMidTransfer", "overlappedSeries", "writesAheadOfScans"],
  },
  {
    seed: 6,
    title: "in a full space, a bulk write leaves a beginning and a recording has no gap",
    reached: ["refusalsInMidSeries", "recordedItems"],
  },
  {
    seed: 80,
    title: "a fall from 100 Mbit/s to 1 fails no request and ends no lease",
    reached: ["fallsInMidTransfer", "smallRequests"],
  },
  {
    seed: 20,
    title: "the same fall fails no request of a node whose window no lease narrows",
    reached: ["fallsInMidTransfer", "smallRequests"],
  },
])("$title (seed $seed)", async ({ seed, reached }) => {
  const { violations, errors, counts } = await simulate([bulk], seed);
  expect([...errors, ...violations]).toEqual([]);
  for (const count of reached) expect(counts[count], count).toBeGreaterThan(0);
});
