import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

/** Bugs that the model must find. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "throw-acknowledges",
    bug: "a handler that throws acknowledges its item",
    patches: [{ from: 'if (outcome !== "done") return this.#giveBack(parcel, outcome);', to: "" }],
    violation: /of its key has only failed/,
    needs: ({ processes }) => processes.some(({ concurrency }) => concurrency > 0),
    seed: 2,
  },
];
