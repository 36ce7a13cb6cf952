import type { PlantedBug } from "@mosaik/simulator";

/** Bugs that the model of the quota must find. */
export const plantedBugs: readonly PlantedBug[] = [
  {
    name: "largest-capacity",
    bug: "the largest capacity is the quota",
    seed: 1,
  },
  {
    name: "endless-locks",
    bug: "locks are granted without limit",
    seed: 1,
  },
  {
    name: "ticket-limits-one-write",
    bug: "the quota of a ticket ignores earlier writes",
    seed: 1,
  },
];

/** Bugs that the workload with small budgets must find. */
export const plantedBudgetBugs: readonly PlantedBug[] = [
  {
    name: "overtakes-deferred",
    bug: "a frame is applied before the deferred writes of its client",
    seed: 1,
  },
];
