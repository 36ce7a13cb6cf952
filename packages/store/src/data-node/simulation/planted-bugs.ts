import type { PlantedBug } from "@mosaik/simulator";

/** The bugs that the workload `first-node` must find. */
export const firstNodeBugs: readonly PlantedBug<{ readonly endsApart: boolean }>[] = [
  {
    name: "seed-serves-at-once",
    bug: "A restarted first node serves an empty key space before the others have dialled it.",
  },
  {
    name: "younger-key-space-is-dropped",
    bug: "The younger of two key spaces is discarded, although it has confirmed writes.",
    needs: ({ endsApart }) => endsApart,
  },
];
