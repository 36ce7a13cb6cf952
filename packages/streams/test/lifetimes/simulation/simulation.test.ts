/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, inject, it } from "vitest";
import { lifetimes } from "./workload.ts";

// Seed 3 fills a connection. More seeds: pnpm sim lifetimes --seeds 200
it.each([1, 3, 2].slice(0, inject("casesMax")))(
  "short answers arrive, and problems are reported while they last (seed %i)",
  async (seed) => {
    const { violations, errors, counts } = await simulate([lifetimes], seed);
    expect([...errors, ...violations]).toEqual([]);
    expect(counts["arrived"]).toBeGreaterThan(0);
  },
);
