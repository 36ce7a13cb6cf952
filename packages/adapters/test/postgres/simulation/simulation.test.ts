/** @module-tag slow */

import { movers, simulate } from "@mosaik/simulator";
import { expect, inject, it } from "vitest";
import { outbox } from "./workload.ts";

it.each([2, 3, 4].slice(0, inject("seedsMax")))(
  "exactly the committed rows arrive, once and in the order of their keys (seed %i)",
  async (seed) => {
    const { violations, errors, counts } = await simulate([outbox], seed);
    expect([...errors, ...violations]).toEqual([]);
    for (const name of [
      "arrivals",
      "outboxSignals",
      "lateSignals",
      "rollbacks",
      "failedCalls",
      "lateCommits",
      "heldRows",
      "lockedDeletions",
      "refusedRows",
      "refusedRelays",
      "copiedRows",
    ]) {
      expect(counts[name], name).toBeGreaterThan(0);
    }
  },
);

// On every change, `postgres/spaces.test.ts` checks that a row is not added again after a move.
it.each([8, 12])(
  "each row is added once while its target moves (seed %i)",
  { tags: "nightly" },
  async (seed) => {
    const { violations, errors, counts } = await simulate([movers(), outbox], seed);
    expect([...errors, ...violations]).toEqual([]);
    for (const name of ["arrivals", "moves"]) expect(counts[name], name).toBeGreaterThan(0);
  },
);
