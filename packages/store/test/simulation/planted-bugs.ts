import type { Conditions, FaultName, PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";
import type { Role } from "./program.ts";

/** Chooses the seeds with one of some roles, and with one of some faults if any are named. */
function seedsWith(roles: readonly Role[], faults?: readonly FaultName[]) {
  return (plan: Plan, conditions: Conditions): boolean =>
    plan.clients.flat().some((role) => roles.includes(role)) &&
    (faults?.some((fault) => conditions.faults.includes(fault)) ?? true);
}

const cuts: readonly FaultName[] = ["isolate", "isolate-client", "partition", "swizzle"];

/** Bugs that the model must find. Each trips another check. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "stale-read",
    bug: "a data node answers a read from its own state, without asking a majority",
    needs: seedsWith(["registers"], ["isolate-leader-with-client", "pause-leader", "partition"]),
  },
  {
    name: "unsynced-journal",
    bug: "a data node confirms the records of its journal without syncing them",
    needs: (plan, conditions) =>
      conditions.isDurable &&
      seedsWith(["registers", "counter"], ["crash-data-nodes", "crash-everything"])(
        plan,
        conditions,
      ),
  },
  {
    name: "schedule-piles-up",
    bug: "a schedule adds a job although its previous job has not ended",
    needs: seedsWith(["queue-schedule"]),
  },
  {
    name: "lost-update",
    bug: "a commit does not check what its transaction has read",
    needs: seedsWith(["transfers"]),
  },
  {
    name: "short-lease",
    bug: "data nodes end a lease before its holder does",
    needs: seedsWith(["elect", "lock"], cuts),
    seed: 126,
  },
  {
    name: "revoked-at-once",
    bug: "a lease that an operator ends without force passes on before its holder has been told",
    needs: (plan, conditions) => plan.endsLeases && seedsWith(["elect"])(plan, conditions),
    seed: 14,
  },
  {
    name: "resume-skips",
    bug: "a watch that changes its data node continues at the present version",
    needs: seedsWith(["watch", "replica"], [...cuts, "lossy"]),
  },
  {
    name: "catch-up-unfiltered",
    bug: "a watch of a key or a prefix gets the changes of all keys while it catches up",
    needs: seedsWith(["watch"], [...cuts, "lossy"]),
  },
  {
    name: "popped-twice",
    bug: "a pop returns the last value of a list without removing it",
    needs: seedsWith(["list"]),
  },
];
