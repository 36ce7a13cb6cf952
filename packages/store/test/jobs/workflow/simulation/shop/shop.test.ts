/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, it } from "vitest";
import { shop } from "./workload.ts";

// The even seeds have only deploys, and the odd seeds have faults too. Seed 1 rolls back, and 3 and 4 have bad releases.
it.each([1, 3, 4])(
  "through deploys and rollbacks, every order ends shipped or refunded (seed %i)",
  async (seed) => {
    const { violations, errors, counts } = await simulate([shop], seed);
    expect([...errors, ...violations]).toEqual([]);
    expect(counts["shippedOrders"]).toBeGreaterThan(0);
  },
);
