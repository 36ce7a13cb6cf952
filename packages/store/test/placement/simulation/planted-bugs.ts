import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

/** The bugs that the workload `placement` must find. */
export const placementBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "dismissed-before-successor-votes",
    bug: "A voter is removed while its successor is still a learner.",
    patches: [{ from: "return staying.length >= core.limits.maxVoters;", to: "return true;" }],
    violation: /has lost its vote/,
    seed: 1,
  },
];
