/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, inject, it } from "vitest";
import { groupOutput } from "./group-output.ts";
import { splitViews } from "./split-views.ts";
import { events } from "./workload.ts";

it.each([
  [3, "acknowledgedTransactions"],
  [2, "gapsOfGroups"],
  [7, "rolledBackReaders"],
  [33, "retriedEvents"],
])("an event log and its groups keep their promises (seed %i, with %s)", async (seed, count) => {
  const { violations, errors, counts } = await simulate([events], seed);
  expect([...errors, ...violations]).toEqual([]);
  expect(counts[count]).toBeGreaterThan(0);
});

it.each([1, 6])("the results of a group reach a log once and in order (seed %i)", async (seed) => {
  const { violations, errors, counts } = await simulate([groupOutput], seed);
  expect([...errors, ...violations]).toEqual([]);
  expect(counts["blocks"]).toBeGreaterThan(0);
});

it.each([1, 2].slice(0, inject("seedsMax")))(
  "views that split their events equal their model (seed %i)",
  async (seed) => {
    const { violations, errors, counts } = await simulate([splitViews], seed);
    expect([...errors, ...violations]).toEqual([]);
    for (const count of ["viewsFromCheckpoints", "stoppedViews", "missedItems"])
      expect(counts[count], count).toBeGreaterThan(0);
  },
);
