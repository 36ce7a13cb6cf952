/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, it } from "vitest";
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
