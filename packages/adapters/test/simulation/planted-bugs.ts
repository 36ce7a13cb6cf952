import type { PlantedBug } from "@mosaik/simulator";

/** Bugs that the model must find. */
export const plantedBugs: readonly PlantedBug[] = [
  { name: "gateway-hides-gap", bug: "the gateway skips removed events without a gap event" },
  { name: "lost-in-transit", bug: "events that were sent into a dead connection are not replayed" },
  { name: "own-events-replayed", bug: "a client gets the last events of its former server twice" },
];

/** Bugs that only a move shows. */
export const moveBugs: readonly PlantedBug[] = [
  { name: "keys-stay-behind", bug: "each space has its own idempotency keys for a log" },
];

/** Bugs that the models of sessions and of the cache must find. */
export const storeBugs: readonly PlantedBug[] = [
  { name: "revives-session", bug: "a late save stores a session that was destroyed" },
  { name: "saves-whole-session", bug: "a late save restores a field that a logout has removed" },
  { name: "keeps-replaced-value", bug: "a failed write leaves the earlier value in the cache" },
  { name: "serves-stale-key", bug: "a writer reads the earlier value until it is deleted" },
  { name: "gives-up-deleting", bug: "an earlier value stays if its first deletion fails" },
];
