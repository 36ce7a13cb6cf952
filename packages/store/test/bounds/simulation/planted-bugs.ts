import type { PlantedBug } from "@mosaik/simulator";

/** Bugs that the model of definitions must find. */
export const plantedBugs: readonly PlantedBug[] = [
  {
    name: "definition-keeps-less",
    bug: "opening a collection lowers its bounds to those of the definition",
    seed: 3,
  },
  {
    name: "definition-undoes-configure",
    bug: "a definition raises a bound that was configured",
    seed: 3,
  },
  {
    name: "omitted-bound-unreported",
    bug: "a definition is not told of a bound that it omits and that deletes data",
    seed: 3,
  },
];
