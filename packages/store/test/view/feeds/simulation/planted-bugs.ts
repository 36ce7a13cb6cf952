import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

/** Bugs that the model must find. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "pass-waits-for-ever",
    bug: "a pass of a view waits for a refusing producer without a limit",
    patches: [
      { from: "|| hasAnswered || this.#isOverdue(known)) return", to: "|| hasAnswered) return" },
    ],
    violation: /whose state is|is not ready|still shows run/,
    seed: 1,
  },
  {
    name: "pass-takes-a-successor",
    bug: "a pass of a view takes the state of a producer that has started after another had left",
    patches: [{ from: "if (this.#isOutdated && !known?.isAdmitted) return false;", to: "" }],
    violation: /counts the runs/,
    needs: ({ isCalm }) => isCalm,
    seed: 1,
  },
];
