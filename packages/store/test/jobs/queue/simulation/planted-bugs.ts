import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

/** Bugs that the model of queues must find, each with another check. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "unfenced-transaction",
    bug: "run.transaction commits after its run has lost the job",
    needs: ({ behaviours }, { faults }) =>
      behaviours.includes("writes") && faults.includes("isolate-client"),
    seed: 100,
  },
  {
    name: "key-concurrency",
    bug: "the concurrency of a key is off by one",
    needs: ({ keys }) => keys !== undefined,
    seed: 3,
  },
  {
    name: "key-index-forgets",
    bug: "a job that has failed or was replaced cannot be selected by its key",
    needs: ({ keys }) => keys !== undefined,
    seed: 31,
  },
  {
    name: "successor-lost",
    bug: "the value that waits for a running job never runs",
    needs: ({ changes, behaviours }) => changes.includes("debounce") && behaviours.includes("slow"),
    seed: 4,
  },
  {
    name: "abort-frees-key",
    bug: "the next job of a key starts beside a handler that was aborted",
    needs: ({ keys, behaviours }) =>
      keys?.concurrency === 1 && (behaviours.includes("deaf") || behaviours.includes("hangs")),
    seed: 31,
  },
  {
    name: "silent-removal",
    bug: "a removal does not report the waiting jobs that it discards",
    needs: ({ hasOperator }) => hasOperator,
    seed: 100,
  },
  {
    name: "notice-needs-throw",
    bug: "a job that fails at its deadline or with its workers has no notice",
    needs: ({ hasDeadlines }) => hasDeadlines,
    seed: 4,
  },
  {
    name: "key-per-id",
    bug: "a replacement has the idempotency key of the job that it replaces",
    needs: ({ changes }) => changes.includes("replace"),
    seed: 1,
  },
];
