/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, it } from "vitest";
import { sequencer } from "./workload.ts";

it.each([1, 2])(
  "a chain keeps its order through aborts and changes of leader (seed %i)",
  async (seed) => {
    const { violations, errors, counts } = await simulate([sequencer], seed);
    expect([...errors, ...violations]).toEqual([]);
    expect(counts["aborted"]).toBeGreaterThan(0);
    expect(counts["abortedByLead"]).toBeGreaterThan(0);
    expect("OVERLOADED" in counts).toBe(seed === 2); // Only this seed overloads the group.
  },
);
