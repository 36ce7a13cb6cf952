/** @module-tag slow */

import { expect, inject, test } from "vitest";
import { playTrial } from "./plant/trial.ts";

test.each([1, 2, 3].slice(0, inject("seedsMax")))(
  "orders are not processed: the first screen says why and what to do, trial %i",
  async (seed) => {
    // `pnpm sim false-alarms --trials 20` plays more
    const { screen, done, rates } = await playTrial(seed);
    const [before = [0, 0], during = [0, 0], after = [0, 0]] = rates;
    const share = Math.min(during[0] / before[0], during[1] / before[1]);
    expect(share, screen).toBeLessThan(0.9); // the complaint is true
    expect(done, screen).not.toEqual([]);
    expect(after[0] / before[0], screen).toBeGreaterThan(0.9);
    expect(after[1] / before[1], screen).toBeGreaterThan(0.9);
  },
);
