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
  {
    name: "nothing-inherited",
    bug: "a new object does not get the unknown fields of the object that it replaces",
    patches: [
      { from: "const before = origin ?? place;", to: "const before = origin ?? noReading;" },
    ],
    violation: /with the invoice/,
    seed: 2,
  },
  {
    name: "plain-set-drops-fields",
    bug: "a plain set ignores the fields that its value carries",
    patches: [
      { from: "carried?.collection === collection ? carried : undefined", to: "undefined" },
    ],
    violation: /has the copy/,
    seed: 2,
  },
];
