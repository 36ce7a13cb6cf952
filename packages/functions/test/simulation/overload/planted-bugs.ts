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
    violation: /a pool after a spike has lost/,
    seed: 2,
  },
  {
    name: "only-bursts-start",
    bug: "a limited function starts only a burst at a time, even if more calls could end in time",
    patches: [{ from: "const hasRoom = isInBurst || isInTime;", to: "const hasRoom = isInBurst;" }],
    violation: /a (pool|batch) after a spike has lost/,
    needs: ({ poolShare }) => poolShare > 0.5,
    seed: 2,
  },
  {
    name: "limit-never-ends",
    bug: "a function keeps its limit, however long its queue stays short",
    patches: [{ from: "if (limit.calmRounds < overload.calmRounds) return;", to: "return;" }],
    violation: /a batch after a calm has lost/,
    seed: 1,
  },
];
