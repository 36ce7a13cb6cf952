import type { PlantedBug } from "@mosaik/simulator";

/** Bugs that the model must find. Each trips another check. */
export const updateBugs: readonly PlantedBug[] = [
  {
    name: "update-fails-unvalidated",
    bug: "the error of an update reaches its caller although its batch has lost a conflict",
    seed: 1,
  },
  {
    name: "update-gives-up-in-commit",
    bug: "an update times out although it is a part of a commit that is under way",
    seed: 1,
  },
];
