import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

/** Bugs that the model must find. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "progress-ignored",
    bug: "a timeout expires although its link is making progress",
    patches: [{ from: "stalledMs = Math.min(stalledMs, one.stalledMs);", to: ";" }],
    violation: /the producer closed|hardly reads|data loss|too slow/,
    seed: 1,
  },
  {
    name: "unlimited-bytes-in-flight",
    bug: "a connection sends without regard to its congestion window",
    patches: [{ from: "#isLimited = true;", to: "#isLimited = false;" }],
    violation: /a small call/,
    needs: ({ slowAfterMs }) => slowAfterMs === undefined,
    seed: 1,
  },
];
