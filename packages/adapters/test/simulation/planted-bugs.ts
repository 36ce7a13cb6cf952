import type { PlantedBug } from "@mosaik/simulator";

/** Bugs that the model must find. */
export const plantedBugs: readonly PlantedBug[] = [
  {
    name: "gateway-hides-gap",
    bug: "the gateway skips removed events without a gap event",
    seed: 1,
  },
  {
    name: "lost-in-transit",
    bug: "events that were sent into a dead connection are not replayed",
    seed: 1,
  },
];

/** Bugs that the models of sessions and of the cache must find. */
export const storeBugs: readonly PlantedBug[] = [
  {
    name: "revives-session",
    bug: "a late save stores a session that was destroyed",
    seed: 1,
  },
  {
    name: "keeps-replaced-value",
    bug: "a failed write leaves the earlier value in the cache",
    seed: 1,
  },
];
