import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

/** Bugs that the model must find. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "once-per-pattern",
    bug: "a message is sent once for each pattern that it matches",
    patches: [{ from: "if (link.lastMessage === number) continue;", to: "" }],
    violation: /got message \d+ twice/,
    seed: 1,
  },
];
