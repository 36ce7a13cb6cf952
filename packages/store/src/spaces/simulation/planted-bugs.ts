import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

/** Bugs that the model of moves must find. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "target-keeps-version",
    bug: "the target of a move does not raise its version above that of the source",
  },
];

/** Bugs that let the trouble of one space reach another. */
export const isolationBugs: readonly PlantedBug[] = [];
