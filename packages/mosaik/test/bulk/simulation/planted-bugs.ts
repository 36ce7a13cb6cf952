import type { PlantedBug } from "@mosaik/simulator";
import { hasTransfer, type Plan } from "./plan.ts";

/** Parts overlap only at a distance, and only a small one fits after one that was refused. */
function hasMixedItemsInFullSpace(plan: Plan, ...kinds: readonly string[]): boolean {
  const transfers = plan.episodes.flatMap(({ transfers }) => transfers);
  const hasMixed = transfers.some(({ kind, shape }) => shape === "mixed" && kinds.includes(kind));
  return plan.story === "full" && plan.roundTripMs >= 20 && hasMixed;
}

/** Bugs that the models of bulk transfers must find. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "part-after-refusal",
    bug: "a data node applies a part of a series although the part before it was refused",
    patches: [
      {
        from: "first.isChained = known?.sequence !== first.rest.sequence - 1;",
        to: "first.isChained = false;",
      },
    ],
    violation: /has left item \d+ without item \d+ before it/,
    needs: (plan) => hasMixedItemsInFullSpace(plan, "addMany", "appendMany", "setMany"),
    seed: 6,
  },
  {
    name: "skip-after-failed-round",
    bug: "a round ahead lets the log skip the items of a round that has failed",
    patches: [
      {
        from: "number: ++this.#number, runs, series };",
        to: "number: ++this.#number, others: [], runs, series };",
      },
    ],
    violation: /the recording has item \d+ in place of item/,
    needs: (plan) => hasMixedItemsInFullSpace(plan, "record"),
    seed: 6,
  },
  {
    name: "stale-early-page",
    bug: "a write of a node does not discard the pages that it has read early",
    patches: [{ from: "if (calls.some(changes)) space.#drop(run);", to: "" }],
    violation: /missed its own write/,
    needs: (plan) => hasTransfer(plan, "writing-scan"),
    seed: 15,
  },
];
