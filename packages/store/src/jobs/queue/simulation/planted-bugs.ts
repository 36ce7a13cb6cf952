import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

/** Bugs that the model of queues must find, each with another check. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "permanent-retried",
    bug: "a PermanentError is retried",
    needs: ({ behaviours }) => behaviours.includes("permanent"),
  },
  {
    name: "no-timeout",
    bug: "a run that hangs is not aborted",
    needs: ({ behaviours }) => behaviours.includes("deaf"),
  },
  {
    name: "crash-waits",
    bug: "the jobs of a killed worker wait for its lease",
    needs: ({ behaviours }, { faults }) =>
      behaviours.includes("kills") && faults.every((fault) => fault === "kill-client"),
  },
  {
    name: "closing-counts",
    bug: "a run that a closing worker gives back counts as an attempt",
    needs: ({ behaviours }, { faults }) =>
      behaviours.includes("hangs") && faults.includes("restart-client"),
  },
  {
    name: "no-capacity",
    bug: "delayed jobs do not count against the capacity",
    needs: ({ capacity }) => capacity !== undefined,
  },
  {
    name: "unfenced-transaction",
    bug: "run.transaction commits after its run has lost the job",
    needs: ({ behaviours }, { faults }) =>
      behaviours.includes("writes") && faults.includes("isolate-client"),
  },
  {
    name: "key-concurrency",
    bug: "the concurrency of a key is off by one",
    needs: ({ keys }) => keys !== undefined,
  },
];
