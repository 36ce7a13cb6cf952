import { simulate } from "@mosaik/simulator";
import { expect, inject, test } from "vitest";
import { calls } from "./workload.ts";

// Each seed has every episode. More seeds: pnpm sim calls --seeds 200
test.each([1, 2].slice(0, inject("seedsMax")))(
  "long and fatal calls are safe through crashes, resets and deploys (seed %i)",
  { tags: "slow" },
  async (seed) => {
    const { violations, errors, counts } = await simulate([calls], seed);
    expect([...errors, ...violations]).toEqual([]);
    for (const what of [
      "answers",
      "longAnswers",
      "lateFailures",
      "sourceResets",
      "subscriptionsEnded",
    ])
      expect(counts[what], what).toBeGreaterThan(0);
  },
);
