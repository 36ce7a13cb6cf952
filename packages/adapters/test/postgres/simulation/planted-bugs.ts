import type { PlantedBug } from "@mosaik/simulator";

/** Bugs that the model must find. */
export const plantedBugs: readonly PlantedBug[] = [
  {
    name: "no-receipt",
    bug: "a new relay adds the rows that the last relay could not delete",
    patches: [{ from: "return { receipts, added };", to: "return { receipts, added: [] };" }],
    violation: /got \[.*\], and \[.*\] were reported/,
    seed: 1,
  },
];
