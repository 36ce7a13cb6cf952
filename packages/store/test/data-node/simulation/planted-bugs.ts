import type { PlantedBug } from "@mosaik/simulator";

/** The bugs that the workload `first-node` must find. */
export const firstNodeBugs: readonly PlantedBug<{ readonly endsApart: boolean }>[] = [
  {
    name: "seed-serves-at-once",
    bug: "A restarted first node serves an empty key space before the others have dialled it.",
    seed: 4,
  },
  {
    name: "younger-key-space-is-dropped",
    bug: "The younger of two key spaces is discarded, although it has confirmed writes.",
    needs: ({ endsApart }) => endsApart,
    seed: 4,
  },
];

/** The bugs that the workload `greedy` must find. */
export const greedyBugs: readonly PlantedBug[] = [
  {
    name: "no-turns",
    bug: "The writes of all clients enter the log in the order in which they arrive.",
    needs: (_, conditions) => conditions.faults.length === 0,
    seed: 1,
  },
  {
    name: "rest-keeps-number",
    bug: "The rest of a frame that was cut counts as a copy of its beginning.",
    seed: 1,
  },
];
