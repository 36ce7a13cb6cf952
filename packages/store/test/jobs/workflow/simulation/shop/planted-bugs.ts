import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

/** Bugs that the model of the shop must find, each with another check. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "declining-fails",
    bug: "a job fails if a release cannot continue it",
    seed: 2,
  },
  {
    name: "key-per-attempt",
    bug: "each attempt of a step has its own idempotency key",
    seed: 2,
  },
  {
    name: "moved-without-unknown-fields",
    bug: "an old release removes a value and writes back only the fields that it knows",
    seed: 1,
  },
  {
    name: "fallback-written-back",
    bug: "an old release overwrites a value that it does not know with a change of its fallback",
    seed: 2,
  },
];
