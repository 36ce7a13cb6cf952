import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

/** Bugs that the model of moves must find. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "target-keeps-version",
    bug: "the target does not raise its version above that of the source",
    patches: [{ from: "head.version = Math.max(head.version, version);", to: "" }],
    violation: /gets version \d+ after/,
    seed: 26,
  },
];

/** Bugs that let the trouble of one space reach another. */
export const isolationBugs: readonly PlantedBug[] = [
  {
    name: "asks-every-space",
    bug: "a client waits for all spaces before it opens a collection that is where its definition says",
    patches: [
      {
        from: "if (declared === defaultSpace) return (await",
        to: "await Promise.all(this.#served.map((space) => this.#ask(space, subject))); if (declared === defaultSpace) return (await",
      },
    ],
    violation: /open of .* takes more than/,
    seed: 1,
  },
];

/** Bugs that give a name two owners. */
export const nameBugs: readonly PlantedBug[] = [
  {
    name: "trusts-restored-records",
    bug: "a restored default space gives names away before it has read those of the other spaces",
    patches: [{ from: "isNamedSpace ? [] : spaces", to: "[]" }],
    violation: /exists in \S+ and/,
    seed: 1,
  },
];

/** Bugs that only show if a client hears nothing at the right moment of a move. */
export const raceBugs: readonly PlantedBug[] = [
  {
    name: "stale-frame-passes",
    bug: "after a call-off, the source accepts a write that was sent behind one that it has refused",
    patches: [{ from: "placedAfter < thawedAt ?", to: "false ?" }],
    violation: /pushes have left the list/,
    seed: 1,
  },
];

/** Bugs that make a move cost the application more than it may. */
export const promiseBugs: readonly PlantedBug[] = [
  {
    name: "move-interrupts",
    bug: "a move ends the leases of running jobs and held locks without being forced",
    patches: [{ from: "if (force) return true;", to: "return true;" }],
    violation: /a move beside .* has ended with \{/,
    seed: 1,
  },
];
