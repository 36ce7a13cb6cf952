import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

/** Bugs that the model of releases must find. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "unlisted-record-ignored",
    bug: "an old worker continues a job that has run or asked for a new step",
    patches: [{ from: "if (unlisted === undefined) return;", to: "return;" }],
    violation: /has run or asked for .* but has ended on release/,
    needs: ({ releases }) => releases.some(({ change }) => change.startsWith("add")),
    seed: 6,
  },
  {
    name: "renamed-step-repeats",
    bug: "a step that the job's list lacks runs, although it may be another name for one in that list",
    patches: [{ from: "const dropped = this.#findDropped();", to: "const dropped = undefined;" }],
    violation: /has the effect .* twice/,
    needs: ({ releases }) => releases.some(({ change }) => change === "careless-rename"),
    seed: 15,
  },
];
