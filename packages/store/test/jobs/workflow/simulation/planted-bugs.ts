import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

/** Bugs that the models of workflows must find, each with another check. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "unfenced-record",
    bug: "a run that has lost its job can still record a step",
    needs: ({ strikes }) => strikes.some(({ fault }) => fault === "late-record"),
    seed: 9,
  },
  {
    name: "retry-keeps-failure",
    bug: "a retry does not run the failed step again",
    needs: ({ kind }) => kind === "retries",
    seed: 7,
  },
  {
    name: "cancel-undoes-nothing",
    bug: "a cancelled job runs no compensations",
    needs: ({ kind, workflows }) => kind === "sweep" && workflows[0]?.ending === "hangs",
    seed: 640,
  },
  {
    name: "progress-replayed",
    bug: "a replay sets the progress of its job back",
    seed: 1,
  },
  {
    name: "round-loses-signals",
    bug: "the next round of a workflow does not get the signals that are left",
    seed: 1,
  },
  {
    name: "signal-id-forgotten",
    bug: "a signal that is repeated with its id is sent again",
    seed: 1,
  },
  {
    name: "step-timeout-frees-key",
    bug: "the next job of a key starts beside a step that has timed out",
    seed: 1,
  },
  {
    name: "inner-step-outlives-outer",
    bug: "a step is recorded while a step inside it waits for its next attempt",
    seed: 1,
  },
];
