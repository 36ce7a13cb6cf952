import type { Conditions, PlantedBug } from "@mosaik/simulator";

const isCalm = (_plan: unknown, { faults }: Conditions): boolean => faults.length === 0;

/** Bugs that the model must find. Each trips another check. */
export const contentionBugs: readonly PlantedBug[] = [
  {
    name: "reservation-is-ignored",
    bug: "writes do not wait for a reservation",
    needs: isCalm,
    seed: 3,
  },
  {
    name: "reservations-never-rest",
    bug: "the next reservation begins before the writes that the last one has held up",
    needs: isCalm,
    seed: 3,
  },
  {
    name: "increment-is-not-seen",
    bug: "a read does not see an earlier incrementAtCommit of its transaction",
    seed: 3,
  },
];
