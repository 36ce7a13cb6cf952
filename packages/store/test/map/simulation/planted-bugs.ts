import type { PlantedBug } from "@mosaik/simulator";

/** Bugs that the model must find. */
export const updateBugs: readonly PlantedBug[] = [
  {
    name: "update-gives-up-in-commit",
    bug: "an update times out although it is a part of a commit that is under way",
    patches: [{ from: "if (!this.#batch?.outcomes.has(waiting)) this.#end(", to: "this.#end(" }],
    violation: /was applied although it had failed/,
    seed: 1,
  },
];
