import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

/** Bugs that the model of state machines must find. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "unchecked-replay",
    bug: "a member starts although its stored commands now give other results",
    patches: [{ from: "results.hash !== this.#results.hash &&", to: "false &&" }],
    violation: /runs although it has rewritten/,
    needs: ({ deploys }) => deploys === "careless",
    seed: 3,
  },
  {
    name: "hashed-rejection",
    bug: "the text of a rejection counts as a result, so a release that rewords it is stopped",
    patches: [
      { from: "this.#hash.number(this.versions?.switchedTo ?? 0);", to: "this.#hash.bytes(body);" },
    ],
    violation: /a false alarm/,
    needs: ({ deploys }) => deploys === "correct",
    seed: 4,
  },
];
