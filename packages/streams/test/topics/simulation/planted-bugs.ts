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
  {
    name: "forgets-last-publish",
    bug: "a topic that is used again does not know when it was last published",
    patches: [{ from: "this.#init.unused(this.#publishedAt)", to: "this.#init.unused(undefined)" }],
    violation: /lost \d+ messages/,
    seed: 2,
  },
];
