import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

/** Bugs that the model of queues must find. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "key-concurrency",
    bug: "the concurrency of a key is off by one",
    patches: [
      {
        from: "line.holders + line.holds < keyConcurrency",
        to: "line.holders + line.holds <= keyConcurrency",
      },
    ],
    violation: /has started while .* had the key/,
    needs: ({ keys }) => keys !== undefined,
    seed: 3,
  },
  {
    name: "shared-default",
    bug: "a handler gets the schema's own default instead of a copy",
    patches: [{ from: ": copyWithBytes(output)", to: ": output" }],
    violation: /the default of job .* has the data of job/,
    seed: 1,
  },
];

/** Bugs that the model of interruptions must find. */
export const interruptionBugs: readonly PlantedBug[] = [
  {
    name: "shutdown-repeats",
    bug: "a run that a shutdown has aborted does not count as interrupted",
    patches: [
      {
        from: "queue.workers.failsIfInterrupted(number, job)",
        to: 'lease.reason !== "released" && queue.workers.failsIfInterrupted(number, job)',
      },
    ],
    violation: /has started again/,
    seed: 1,
  },
];
