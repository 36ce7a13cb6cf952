import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

/** Bugs that the model must find. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "arrived-counts-as-appended",
    bug: "a recorder confirms the items that have arrived, as other consumers do",
    patches: [{ from: "isRecorder ? this.#tracker.appended : this.position", to: "this.position" }],
    violation: /reports a gap|was due|has only/,
    needs: ({ restarts }) =>
      restarts.some(({ how, outageMs }) => how === "killed" && outageMs > 4_000),
    seed: 3,
  },
  {
    name: "closed-recorder-is-not-awaited",
    bug: "a producer keeps nothing for a recorder that has closed",
    patches: [
      {
        from: 'isRecorder ? reason.name !== "not-allowed" : isLinkLost(reason)',
        to: "isLinkLost(reason)",
      },
    ],
    violation: /reports a gap|was due|has only/,
    needs: ({ waits, restarts }) => !waits && restarts.some(({ how }) => how === "close"),
    seed: 2,
  },
];
