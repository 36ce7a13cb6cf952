import type { PlantedBug } from "@mosaik/simulator";

/** The bugs that the workload `first-node` must find. */
export const firstNodeBugs: readonly PlantedBug<{ readonly endsApart: boolean }>[] = [
  {
    name: "younger-key-space-is-dropped",
    bug: "The younger of two key spaces is discarded, although it has confirmed writes.",
    patches: [
      {
        from: "this.hasBegun && !this.machine.hasBeenWritten && this.#others.mayGiveWay(isOtherOlder)",
        to: "isOtherOlder",
      },
    ],
    violation: /not true that all data nodes report the split/,
    needs: ({ endsApart }) => endsApart,
    seed: 4,
  },
];

/** The bugs that the workload `greedy` must find. */
export const greedyBugs: readonly PlantedBug[] = [
  {
    name: "no-turns",
    bug: "The writes of all clients enter the log in the order in which they arrive.",
    patches: [{ from: "if (cost <= fairnessLimits.politeCost) return;", to: "return;" }],
    violation: /has waited behind \d+ bulk writes/,
    needs: (_, conditions) => conditions.faults.length === 0,
    seed: 1,
  },
];

/** The bugs that the workload `liveness` must find. */
export const livenessBugs: readonly PlantedBug<{ readonly faults: readonly string[] }>[] = [
  {
    name: "timeouts-never-adapt",
    bug: "A candidate gives up before a slow disk can have stored a vote for it.",
    patches: [{ from: "if (needed <= this.factor) return;", to: "return;" }],
    violation: /could not write for/,
    needs: ({ faults }) => faults.includes("slow-disks") && faults.includes("kill-leader"),
    seed: 7,
  },
];

/** The bugs that the workload `rollout` must find. */
export const rolloutBugs: readonly PlantedBug[] = [
  {
    name: "idle-disk-is-not-probed",
    bug: "A data node without writes stays ready although its disk hangs.",
    patches: [{ from: "storage.probe === undefined || !this.#isIdle()", to: "true" }],
    violation: /is still ready/,
    seed: 4,
  },
  {
    name: "closing-holder-counts-as-present",
    bug: "A new machine is ready while the machine that it replaces is still closing.",
    patches: [{ from: "!cluster.nodes.get(peer)?.isClosing", to: "true" }],
    violation: /is ready before/,
    seed: 10,
  },
];

/** The bugs that the workload `restores` must find. */
export const restoreBugs: readonly PlantedBug[] = [
  {
    name: "restored-files-are-not-synced",
    bug: "The log names the files of a restore before they are durable.",
    patches: [
      { from: "await files.use(() => this.#sync(files, loaded.state, stage.meta));", to: "" },
    ],
    violation: /has found damage/,
    seed: 1,
  },
];

/** The bugs that the workload `levels` must find. */
export const levelBugs: readonly PlantedBug<{ readonly isDurable: boolean }>[] = [
  {
    name: "new-operation-ignores-level",
    bug: "A data node carries out every operation that its release knows.",
    patches: [
      { from: "since <= (this.#head?.level ?? this.latestLevel)", to: "since <= this.latestLevel" },
    ],
    violation: /has worked before all data nodes knew it/,
    seed: 1,
  },
  {
    name: "level-forgets-absent-member",
    bug: "The level rises while a data node of the previous release is away.",
    patches: [{ from: "id !== core.id && !core.machineLevels.has(id)", to: "false" }],
    violation: /has worked before all data nodes knew it/,
    needs: ({ isDurable }) => isDurable,
    seed: 1,
  },
];
