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

/** The bugs that the workload `liveness` must find. */
export const livenessBugs: readonly PlantedBug<{ readonly faults: readonly string[] }>[] = [
  {
    name: "late-leader-earns-patience",
    bug: "Followers extend their election timeouts whenever their leader is late.",
    needs: ({ faults }) => faults.includes("starve-leader"),
    seed: 11,
  },
  {
    name: "starved-leader-stays",
    bug: "A leader that hardly runs between its pauses leads until a single pause causes an election.",
    needs: ({ faults }) => faults.includes("starve-leader"),
    seed: 429,
  },
  {
    name: "timeouts-never-adapt",
    bug: "A candidate gives up before a slow disk can have stored a vote for it.",
    needs: ({ faults }) => faults.includes("slow-disks") && faults.includes("kill-leader"),
    seed: 7,
  },
  {
    name: "short-default-lease",
    bug: "A default lease ends before slow disks have stored its renewal.",
    needs: ({ faults }) => faults.includes("slow-disks"),
    seed: 6,
  },
];

/** The bugs that the workload `rollout` must find. */
export const rolloutBugs: readonly PlantedBug[] = [
  {
    name: "idle-disk-is-not-probed",
    bug: "A data node without writes stays ready although its disk hangs.",
    seed: 4,
  },
  {
    name: "stop-trusts-readiness",
    bug: "A healthy data node may be stopped in the first seconds in which the disk of another hangs.",
    seed: 4,
  },
  {
    name: "stalls-blame-the-disk",
    bug: "The time for which a process stood still counts as time of its disk.",
    seed: 2,
  },
];
