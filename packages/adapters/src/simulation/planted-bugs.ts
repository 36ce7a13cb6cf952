import type { PlantedBug } from "@mosaik/simulator";

/** Bugs that the model must find. */
export const plantedBugs: readonly PlantedBug[] = [
  { name: "gateway-hides-gap", bug: "the gateway skips removed events without a gap event" },
  { name: "lost-in-transit", bug: "events that were sent into a dead connection are not replayed" },
  { name: "own-events-replayed", bug: "a client gets the last events of its former server twice" },
];
