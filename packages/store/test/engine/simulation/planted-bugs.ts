import type { PlantedBug } from "@mosaik/simulator";

/** Bugs that the model of the quota must find. */
export const plantedBugs: readonly PlantedBug[] = [
  { name: "largest-capacity", bug: "the largest capacity is the quota" },
  { name: "refuses-shrinking", bug: "a key space above its quota refuses deletes", seed: 20 },
  { name: "silent-eviction", bug: "watchers take an eviction for a deletion" },
  { name: "endless-locks", bug: "locks are granted without limit" },
  { name: "locks-stop", bug: "locks share the reserve that results have spent" },
  { name: "ticket-limits-one-write", bug: "the quota of a ticket ignores earlier writes" },
  { name: "garbage-stays-charged", bug: "clearing a collection gives its writers no room" },
];

/** Bugs that the workload with small budgets must find. */
export const plantedBudgetBugs: readonly PlantedBug[] = [
  {
    name: "overtakes-deferred",
    bug: "a frame is applied before the deferred writes of its client",
  },
];
