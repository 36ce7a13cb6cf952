import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

/** Bugs that the model must find. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "progress-unreported",
    bug: "a consumer does not tell its producers that it reads the items of others",
    patches: [{ from: 'this.#send({ kind: "credit", bytes: 0 });', to: "" }],
    violation: /keeps reading has lost/,
    seed: 1,
  },
  {
    name: "worker-progress-unreported",
    bug: "a worker does not tell its producers that it finishes the items of others",
    patches: [{ from: "if (now >= this.#nextReportMs) this.#reportProgress(now);", to: "" }],
    violation: /keeps reading has lost/,
    needs: ({ rounds }) => rounds.some((round) => "reader" in round && round.reader === "worker"),
    seed: 6,
  },
  {
    name: "progress-for-ever",
    bug: "a consumer keeps reporting progress after it has stopped reading",
    patches: [{ from: "if (this.#isDue) this.#report();", to: "this.#report();" }],
    violation: /has given up a consumer that has stopped/,
    needs: ({ rounds }) => rounds.some((round) => "mishap" in round && round.mishap === "stop"),
    seed: 3,
  },
  {
    name: "shared-state-is-stale",
    bug: "a consumer gets a shared state although an item was sent since it was taken",
    patches: [
      {
        from: "lateJoiners.sharedState(sequence, joiner)",
        to: "lateJoiners.sharedState(0, joiner)",
      },
      {
        from: "lateJoiners.share(sequence, joiner, state)",
        to: "lateJoiners.share(0, joiner, state)",
      },
    ],
    violation: /has got a wrong state/,
    seed: 1,
  },
];
