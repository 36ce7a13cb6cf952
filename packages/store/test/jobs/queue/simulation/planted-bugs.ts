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
];
