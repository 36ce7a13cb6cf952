import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

/** Bugs that the model must find. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "starts-never-limited",
    bug: "a function starts all calls, however many miss their deadlines",
    patches: [{ from: "if (missed.share <= 1 / 2) return;", to: "if (missed.share <= 1) return;" }],
    violation: /a spike has left a goodput/,
    seed: 1,
  },
  {
    name: "calls-never-wait",
    bug: "a call that does not fit into its round is refused",
    patches: [{ from: "round.waiting++;", to: 'return refuse(round, "no-capacity");' }],
    violation: /a pool after a spike has lost calls/,
    seed: 1,
  },
];
