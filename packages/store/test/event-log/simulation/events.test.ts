/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, inject, it } from "vitest";
import { groupOutput } from "./group-output.ts";
import { events } from "./workload.ts";

// On every change, the scripted tests in ../groups.test.ts check gaps and retries.
it.each(
  (
    [
      [3, "acknowledgedTransactions"],
      [7, "rolledBackReaders"],
      [2, "gapsOfGroups"],
      [33, "retriedEvents"],
    ] as const
  ).slice(0, inject("casesMax")),
)("an event log and its groups keep their promises (seed %i, with %s)", async (seed, count) => {
  const { violations, errors, counts } = await simulate([events], seed);
  expect([...errors, ...violations]).toEqual([]);
  expect(counts[count]).toBeGreaterThan(0);
});

it.each([1, 6].slice(0, inject("seedsMax")))(
  "the results of a group reach a log once and in order (seed %i)",
  async (seed) => {
    const { violations, errors, counts } = await simulate([groupOutput], seed);
    expect([...errors, ...violations]).toEqual([]);
    expect(counts["blocks"]).toBeGreaterThan(0);
  },
);
