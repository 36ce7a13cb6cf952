import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

/** Bugs that the model must find. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "filter-before-defaults",
    bug: "a producer filters by a field that only the consumer's schema fills in",
    patches: [{ from: 'hasForm || hasSchema === false ? "same" : "other-schema"', to: '"same"' }],
    violation: /does not match its filter|has missed \d+ matches/,
    needs: ({ consumers }) =>
      consumers.flat().some(({ release, filter }) => release === "defaulted" && filter === "main"),
    seed: 1,
  },
  {
    name: "newer-item-keeps-old-place",
    bug: "a consumer that conflates by itself passes an item on in the place of the item that it has replaced",
    patches: [{ from: "this.#held.delete(key); // the newer item goes to the end", to: "" }],
    violation: /reads differently|got #\d+ after/,
    seed: 2,
  },
  {
    name: "other-version-reads-backlog",
    bug: "a consumer does not conflate the items that its producer could not conflate",
    patches: [
      {
        from: "return keyOf === undefined ? this.#seen.items : keyOf(item);",
        to: "return this.#seen.items;",
      },
    ],
    violation: /is behind/,
    seed: 1,
  },
  {
    name: "own-sample-without-interval",
    bug: "a consumer that samples by itself ignores its interval",
    patches: [{ from: "if (held.length > 0) this.#beginInterval();", to: "" }],
    violation: /samples in/,
    seed: 9,
  },
  {
    name: "producer-waits-for-board",
    bug: "a producer waits for room in the queue of a consumer that conflates",
    patches: [
      {
        from: 'if (policy === "wait" || (isPaced && policy === "disconnect"))',
        to: 'if (policy === "wait" || policy === "latest" || (isPaced && policy === "disconnect"))',
      },
    ],
    violation: /was held up/,
    needs: ({ hasShortQueues }) => hasShortQueues,
    seed: 7,
  },
  {
    name: "board-not-kept",
    bug: "a producer keeps nothing for a board whose connection is lost",
    patches: [
      {
        from: "if (!place) return this.end(board.claimant);",
        to: "return this.end(board.claimant);",
      },
    ],
    violation: /lacks #\d+, .*outage: short/,
    seed: 1,
  },
  {
    name: "stale-board-not-told",
    bug: "a board is not told that its queue was given up",
    patches: [{ from: "this.#expectStaleKeys();", to: ";" }],
    violation: /in silence/,
    needs: ({ rounds }) => rounds.some(({ outage }) => (outage?.ms ?? 0) > 45_000),
    seed: 9,
  },
  {
    name: "kept-board-reports-loss",
    bug: "a board reports a loss whenever it subscribes again",
    patches: [{ from: "if (hasMissed && !isFirst &&", to: "if (!isFirst &&" }],
    violation: /without a cause/,
    seed: 1,
  },
];
