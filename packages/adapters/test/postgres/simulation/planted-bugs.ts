import type { PlantedBug } from "@mosaik/simulator";

/** Bugs that the model must find. */
export const plantedBugs: readonly PlantedBug[] = [
  { name: "no-receipt", bug: "a new relay adds the rows that the last relay could not delete" },
  {
    name: "high-water-mark",
    bug: "the relay reads only beyond the last position that it has seen",
  },
  { name: "unfenced-relay", bug: "a relay that was paused adds rows after another has taken over" },
  { name: "overtakes-held-row", bug: "a row is added although an earlier row of its key is held" },
  { name: "forgets-locked-row", bug: "a row that could not be deleted is added again" },
  { name: "leaks-receipts", bug: "some receipts are never removed" },
];

/** Bugs that only a move shows. */
export const moveBugs: readonly PlantedBug[] = [
  { name: "receipts-stay-behind", bug: "each space has its own receipts for a target" },
];
