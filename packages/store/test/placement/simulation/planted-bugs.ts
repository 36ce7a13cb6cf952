import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

/** The bugs that the workload `placement` must find. */
export const placementBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "forgets-the-default-space",
    bug: "Machines without a copy of the default space help to found it again.",
    needs: ({ trial }) => trial === "outsiders",
    seed: 3,
  },
  {
    name: "missing-space-is-founded-again",
    bug: "A named space whose holders are all dead is founded on other machines.",
    needs: ({ trial }) => trial === "lost-space",
    seed: 4,
  },
  {
    name: "dismissed-before-successor-votes",
    bug: "A voter is removed while its successor is still a learner.",
    seed: 1,
  },
  {
    name: "files-are-deleted-early",
    bug: "A former holder deletes its files while the space lacks a replica.",
    needs: ({ trial }) => trial === "return",
    seed: 2,
  },
  {
    name: "room-is-not-checked",
    bug: "A machine is given a space that is too large for it.",
    needs: ({ steps: [first] }) => first?.kind === "grow" && first.machines.includes("small"),
    seed: 2,
  },
  {
    name: "many-copies-to-one-target",
    bug: "Several spaces are copied to one machine at once.",
    seed: 1,
  },
  {
    name: "restarting-holder-is-replaced",
    bug: "A holder is replaced as soon as it is away.",
    needs: ({ trial }) => trial === "rollout",
    seed: 1,
  },
  {
    name: "balances-without-a-margin",
    bug: "Replicas move back and forth between machines with the same load.",
    seed: 1,
  },
];
