import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

/** Bugs that the model must find. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "answer-does-not-wait",
    bug: "a producer with recent items closes without waiting for the known consumers",
    patches: [
      { from: "if (this.#flushes.arrival !== undefined) await this.#flushes.arrival;", to: "" },
    ],
    violation: /in a calm cluster/,
    seed: 1,
  },
  {
    name: "late-consumer-unreported",
    bug: "a producer does not warn of a late consumer if another consumer has come",
    patches: [{ from: "this.#hasAccepted && consumers.length === 0", to: "this.#hasAccepted" }],
    violation: /has missed .* without a warning/,
    seed: 3,
  },
  {
    name: "peer-limit-stays",
    bug: "the limit for one node is still reported when it no longer refuses a consumer",
    patches: [{ from: "this.#problems.clear(TooManyConsumers, { producer });", to: "" }],
    violation: /does not report stream.too-many-consumers/,
    seed: 1,
  },
  {
    name: "full-connection-unreported",
    bug: "a connection without free channels is not reported",
    patches: [
      {
        from: 'if (isMosaikError(error, "OVERLOADED") && !isFreeing) this.#isFull = true;',
        to: "",
      },
    ],
    violation: /reports connection.full/,
    needs: ({ rounds }) => rounds.some(({ kind }) => kind === "channels"),
    seed: 3,
  },
  {
    name: "closed-is-incompatible",
    bug: "a closing node stops serving the protocol of streams while it still has connections",
    patches: [
      { from: "context.serve(StreamProtocol,", to: "this.server = context.serve(StreamProtocol," },
      {
        from: "this.#missedItems[Symbol.dispose]();",
        to: "this.#missedItems[Symbol.dispose](); this.server[Symbol.dispose]();",
      },
    ],
    violation: /for incompatible/,
    seed: 1,
  },
];
