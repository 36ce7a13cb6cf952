import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

/** Bugs that the model must find. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "sent-counts-as-confirmed",
    bug: "a producer keeps only the items that it sends after it has noticed a lost connection",
    patches: [
      {
        from: 'claim.phase = { state: "absent", expiry, place };',
        to: 'claim.phase = { state: "absent", expiry, place }; claim.from = this.#packs.firstWithin(0);',
      },
    ],
    violation: /has missed items|was due/,
    seed: 1,
  },
];
