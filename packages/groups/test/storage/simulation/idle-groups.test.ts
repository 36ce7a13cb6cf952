/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, it } from "vitest";
import { idleGroups } from "./workload.ts";

it.each([1, 2])("idle groups share their probes, but not their faults (seed %i)", async (seed) => {
  const { violations, errors, counts } = await simulate([idleGroups], seed);
  expect([...errors, ...violations]).toEqual([]);
  expect(counts).toHaveProperty("alarms");
});
