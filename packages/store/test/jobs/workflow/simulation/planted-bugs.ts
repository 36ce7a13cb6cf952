import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

/** Bugs that the models of workflows must find, each with another check. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "unfenced-record",
    bug: "a run that has lost its job can still record a step",
    needs: ({ strikes }) => strikes.some(({ fault }) => fault === "late-record"),
  },
  {
    name: "loser-swallows",
    bug: "a wait that has lost a race does not give its signal back",
    needs: ({ kind }) => kind === "loops",
  },
  {
    name: "loser-overtakes",
    bug: "a wait gets its signal although it is known to have lost its races",
    needs: ({ kind }) => kind === "loops",
  },
  {
    name: "retry-keeps-failure",
    bug: "a retry does not run the failed step again",
    needs: ({ kind }) => kind === "retries",
  },
  {
    name: "restart-keeps-keys",
    bug: "the steps that a restart has discarded run again with their old idempotency keys",
    needs: ({ kind }) => kind === "retries",
  },
  {
    name: "restart-ignores-step",
    bug: "a restart from a step also discards the earlier steps",
    needs: ({ kind }) => kind === "retries",
  },
  {
    name: "removed-child",
    bug: "the parent of a removed child waits for ever",
    needs: ({ workflows }) =>
      workflows.some(
        ({ parent, intervention }) => parent !== undefined && intervention?.kind === "remove",
      ),
  },
  {
    name: "cancel-undoes-nothing",
    bug: "a cancelled job runs no compensations",
    needs: ({ kind, workflows }) => kind === "sweep" && workflows[0]?.ending === "hangs",
  },
  { name: "journal-stays", bug: "the records of a job outlive it" },
];
