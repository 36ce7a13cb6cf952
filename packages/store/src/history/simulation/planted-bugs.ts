import type { PlantedBug } from "@mosaik/simulator";
import type { Plan, Role } from "./plan.ts";

/** Chooses the seeds with such a role. */
function seedsWith(isWanted: (role: Role) => boolean) {
  return ({ processes }: Plan): boolean => processes.some(({ roles }) => roles.some(isWanted));
}

/** Bugs that the model must find. Each trips another check. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "confirmed-early",
    bug: "a keeper confirms an item before the sync",
    needs: seedsWith((role) => role.is === "producer" && role.confirm > 0),
  },
  {
    name: "closed-producer",
    bug: "a replay misses the items of a producer that came and went",
    seed: 37,
  },
  {
    name: "throw-acknowledges",
    bug: "a handler that throws acknowledges its item",
    needs: seedsWith((role) => role.is === "member"),
  },
  {
    name: "view-folds-twice",
    bug: "a view forgets what its checkpoint contains",
    needs: seedsWith((role) => role.is === "view" && role.how === "fold-saved"),
  },
  {
    name: "first-items-no-gap",
    bug: "a waiting consumer misses the first items without a gap",
    needs: seedsWith((role) => role.is === "consumer" && role.afterMs === 0),
  },
];
