import type { Conditions, FaultName, PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";
import type { Role } from "./program.ts";

/** Chooses the seeds with one of some roles, and with one of some faults if any are named. */
function seedsWith(roles: readonly Role[], faults?: readonly FaultName[]) {
  return (plan: Plan, conditions: Conditions): boolean =>
    plan.clients.flat().some((role) => roles.includes(role)) &&
    (faults?.some((fault) => conditions.faults.includes(fault)) ?? true);
}

/** Bugs that the model must find. Each trips another check. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "stale-read",
    bug: "a data node answers a read from its own state, without asking a majority",
    needs: seedsWith(["registers"], ["isolate-leader-with-client", "pause-leader", "partition"]),
    seed: 48,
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
    seed: 34,
  },
  {
    name: "lost-update",
    bug: "a commit does not check what its transaction has read",
    needs: seedsWith(["transfers"]),
    seed: 1,
  },
  {
    name: "read-overtakes-write",
    bug: "a read does not wait for the earlier writes of its node to its key",
    needs: seedsWith(["registers"]),
    seed: 2,
  },
  {
    name: "write-overtakes-batch",
    bug: "a write does not wait for the later parts of an earlier batch of its node",
    needs: seedsWith(["registers"]),
    seed: 2,
  },
  {
    name: "timeouts-are-retryable",
    bug: "every timeout is retryable, even if it ends a write that is under way",
    needs: seedsWith(["registers"]),
    seed: 3,
  },
  {
    name: "revoked-at-once",
    bug: "a lease that an operator ends without force passes on before its holder has been told",
    needs: (plan, conditions) => plan.endsLeases && seedsWith(["elect"])(plan, conditions),
    seed: 41,
  },
  {
    name: "key-per-schedule",
    bug: "all times of a schedule have the same idempotency key",
    needs: seedsWith(["schedule"]),
    seed: 48,
  },
];
