import type { Conditions, PlantedBug } from "@mosaik/simulator";

const isCalm = (_plan: unknown, { faults }: Conditions): boolean => faults.length === 0;

/** Bugs that the model must find. */
export const contentionBugs: readonly PlantedBug[] = [
  {
    name: "reservation-is-ignored",
    bug: "writes do not wait for a reservation",
    patches: [{ from: "until > now && changed.overlaps(keys)", to: "false" }],
    violation: /has needed \d+ attempts/,
    needs: isCalm,
    seed: 3,
  },
];
