import type { PlantedBug } from "@mosaik/simulator";

/** Bugs that the model of definitions must find. */
export const plantedBugs: readonly PlantedBug[] = [
  {
    name: "definition-undoes-configure",
    bug: "a definition raises a bound that was configured",
    patches: [{ from: "!stored.configured.includes(name) &&", to: "" }],
    violation: /but its bound is at most/,
    seed: 3,
  },
];
