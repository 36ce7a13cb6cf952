import type { PlantedBug } from "@mosaik/simulator";
import type { ConsumerPlan, Plan } from "./plan.ts";

/** Chooses the seeds with such a consumer. */
function seedsWith(isWanted: (consumer: ConsumerPlan) => boolean) {
  return ({ processes }: Plan): boolean =>
    processes.some(({ consumers }) => consumers.some(isWanted));
}

/** Bugs that the model must find. Each trips another check. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "first-items-no-gap",
    bug: "a waiting consumer misses the first items without a gap",
    needs: seedsWith(({ start, afterMs }) => start === "latest" && afterMs === 0),
    seed: 11,
  },
  {
    name: "recent-out-of-order",
    bug: "recent items are sent in the wrong order",
    needs: seedsWith(({ start }) => start === "first"),
    seed: 1,
  },
  {
    name: "throw-acknowledges",
    bug: "a handler that throws acknowledges its item",
    needs: ({ processes }) => processes.some(({ concurrency }) => concurrency > 0),
    seed: 2,
  },
  {
    name: "lost-keys-not-held",
    bug: "the keys of a lost member pass on while its aborted handlers still run",
    needs: ({ processes, faults }) =>
      processes.some(({ concurrency }) => concurrency > 0) && !faults.includes("pause-client"),
    seed: 14,
  },
];
