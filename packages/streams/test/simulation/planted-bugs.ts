import type { PlantedBug } from "@mosaik/simulator";
import type { GroupPlan } from "./group-plan.ts";
import { ample, type Plan } from "./plan.ts";

/** Bugs that the model must find. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "throw-acknowledges",
    bug: "a handler that throws acknowledges its item",
    patches: [{ from: "else parcel.giveBack(outcome);", to: "else parcel.finish(count);" }],
    violation: /of its key has only failed/,
    needs: ({ processes }) => processes.some(({ concurrency }) => concurrency > 0),
    seed: 2,
  },
  {
    name: "passive-counts",
    bug: "a producer counts its passive consumers, and waits for them",
    patches: [
      { from: "const isPassive = message.passive === true;", to: "const isPassive = false;" },
    ],
    violation: /cannot send its last items/,
    needs: ({ hasPassiveConsumers, processes }) =>
      hasPassiveConsumers &&
      processes.some(
        ({ producer }) => producer?.lag.policy === "wait" && producer.lag.maxItems < ample,
      ),
    seed: 18,
  },
];

/** Bugs that the models of consumer groups must find. */
export const groupBugs: readonly PlantedBug<GroupPlan>[] = [];
