import type { PlantedBug } from "@mosaik/simulator";

/** Bugs that the model of the quota must find. */
export const plantedBugs: readonly PlantedBug[] = [
  {
    name: "largest-capacity",
    bug: "the largest capacity is the quota",
    patches: [
      {
        from: "a.bytes - b.bytes || compareKeys(a.peer, b.peer)",
        to: "b.bytes - a.bytes || compareKeys(a.peer, b.peer)",
      },
    ],
    violation: /\d+ !== \d+/,
    seed: 1,
  },
];

/** Bugs that the workload with small budgets must find. */
export const plantedBudgetBugs: readonly PlantedBug[] = [
  {
    name: "overtakes-deferred",
    bug: "a frame is applied before the deferred writes of its client",
    patches: [
      {
        from: 'if (verdict === "gap") return "refused";',
        to: 'if (verdict === "gap") return { outcomes: this.#applyOwnWrites(splitParts(frame.writes)) };',
      },
    ],
    violation: /has \d+ after \d+/,
    seed: 1,
  },
];
