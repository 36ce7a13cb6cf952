import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

/** Bugs that the model of the shop must find. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "key-per-attempt",
    bug: "each attempt of a step has its own idempotency key",
    patches: [
      {
        from: "generation, attempt.step.name]",
        to: "generation, attempt.step.name, attempt.number]",
      },
    ],
    violation: /with [2-9] of charge/,
    seed: 2,
  },
];
