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
  {
    name: "postponing-counts",
    bug: "a RetryLaterError costs an attempt",
    needs: ({ behaviours }) => behaviours.includes("later"),
  },
  {
    name: "pause-ignored",
    bug: "jobs start while a RetryLaterError has paused their queue",
    needs: ({ behaviours }) => behaviours.includes("pauses"),
  },
  {
    name: "stale-run-completes",
    bug: "a worker emits completed for a result that was refused",
    needs: ({ changes }, { faults }) =>
      changes.includes("cancel") &&
      (faults.includes("deafen") || faults.includes("isolate-client")),
  },
  {
    name: "deadline-spares-runs",
    bug: "a job that is running outlives its deadline",
    needs: ({ hasDeadlines, behaviours }) => hasDeadlines && behaviours.includes("slow"),
  },
  {
    name: "no-window",
    bug: "an id is free as soon as the retention has removed its job",
    needs: ({ changes, retainJobs, duplicateWindowMs }) =>
      changes.includes("duplicate") && retainJobs <= 1 && duplicateWindowMs > 0,
  },
  {
    name: "running-not-unique",
    bug: "a running job does not keep its unique name",
    needs: ({ changes, behaviours }) => changes.includes("unique") && behaviours.includes("slow"),
  },
  {
    name: "replace-overlaps",
    bug: "a replacement does not wait for the running job",
    needs: ({ changes, behaviours }) => changes.includes("debounce") && behaviours.includes("slow"),
  },
  {
    name: "successor-lost",
    bug: "the value that waits for a running job never runs",
    needs: ({ changes, behaviours }) => changes.includes("debounce") && behaviours.includes("slow"),
  },
  {
    name: "endless-debounce",
    bug: "each call of a debounce starts its maxDelayMs again",
    needs: ({ changes, keys }) => changes.includes("debounce") && keys === undefined,
  },
  {
    name: "declining-counts",
    bug: "a declined run counts as an attempt",
    needs: ({ deploy }) => deploy === "rollback",
  },
  {
    name: "older-workers-skipped",
    bug: "a job that a newer worker has declined is not offered to the older workers",
    needs: ({ deploy, workers }) => deploy === "mixed" && workers > 1,
  },
  {
    name: "offered-again",
    bug: "a job is offered again to a worker that has declined it",
    needs: ({ deploy, workers }) => deploy === "rollback" && workers > 1,
  },
  {
    name: "log-overtaken",
    bug: "the outcome of a run overtakes its last lines",
    needs: ({ retainJobs }) => retainJobs > 1,
  },
  {
    name: "log-unfenced",
    bug: "a run that has lost its job still adds lines to its log",
    needs: ({ retainJobs }, { faults }) => retainJobs > 1 && faults.includes("isolate-client"),
  },
  {
    name: "same-lease",
    bug: "a run that was lost to silence earns no longer lease",
    needs: ({ behaviours }, { faults }) => behaviours.includes("stalls") && faults.length === 0,
  },
];
