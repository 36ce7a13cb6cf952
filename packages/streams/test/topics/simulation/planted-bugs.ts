import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

/** Bugs that the model must find. Each trips another check. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "once-per-pattern",
    bug: "a message is sent once for each pattern that it matches",
    seed: 1,
  },
  {
    name: "silent-latecomer",
    bug: "a subscription that resolved without a publisher is not told what it missed",
    needs: ({ faults }) => faults.includes("pause-client") || faults.includes("isolate-client"),
    seed: 6,
  },
  {
    name: "ghost-of-crash",
    bug: "the entries of a node outlast its crash",
    needs: ({ endings }) => endings.includes("kill-client"),
    seed: 9,
  },
];
