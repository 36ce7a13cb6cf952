import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

/** Bugs that the model must find. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "missed-offers-unnoticed",
    bug: "a node that has missed more changes than an entry names asks only about those that it names",
    patches: [
      {
        from: "if (missed < 0 || start < 0) return undefined;",
        to: "if (missed < 0) return undefined;",
      },
    ],
    violation: /instead of|handlers of|still waits|has missed/,
    seed: 1,
  },
  {
    name: "restart-keeps-answers",
    bug: "a node compares the revisions of offers across a restart of their peer",
    patches: [
      {
        from: "const seen = isSameRun ? before.more?.get(kind) : undefined;",
        to: "const seen = before.more?.get(kind);",
      },
    ],
    violation: /instead of|handlers of|still waits|has missed/,
    needs: ({ machines }) => machines.every(({ keepsIdentity }) => keepsIdentity),
    seed: 2,
  },
  {
    name: "stale-condition",
    bug: "the predicate of a consumer's condition is not asked again when offers of other names change",
    patches: [
      {
        from: "this.#best !== undefined || this.#connected.hasPredicate",
        to: "this.#best !== undefined",
      },
    ],
    violation: /the consumer of .* peers with the flag/,
    seed: 1,
  },
];
