import type { Conditions, FaultName, PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";
import type { Role } from "./program.ts";

/** Chooses the seeds with one of some roles, and with one of some faults. */
function seedsWith(roles: readonly Role[], faults: readonly FaultName[]) {
  return (plan: Plan, conditions: Conditions): boolean =>
    plan.clients.flat().some((role) => roles.includes(role)) &&
    faults.some((fault) => conditions.faults.includes(fault));
}

/** Bugs that the model must find. Each trips another check. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "stale-read",
    bug: "a data node answers a read from its own state, without asking a majority",
    patches: [{ from: "await this.#server.member.group.readBarrier();", to: "" }],
    violation: /no state .* explains/,
    needs: seedsWith(["registers"], ["isolate-leader-with-client", "pause-leader", "partition"]),
    seed: 48,
  },
  {
    name: "unsynced-journal",
    bug: "a data node confirms the records of its journal without syncing them",
    patches: [
      {
        from: 'name.startsWith("log-") || name === "probe" ? "through" : "buffered"',
        to: '"buffered"',
      },
    ],
    violation: /no state .* explains|its former data was set aside/,
    needs: (plan, conditions) =>
      conditions.isDurable &&
      seedsWith(["registers", "counter"], ["crash-data-nodes", "crash-everything"])(
        plan,
        conditions,
      ),
    seed: 34,
  },
];
