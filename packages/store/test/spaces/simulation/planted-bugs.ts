import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";
import type { Role } from "./program.ts";

/** Chooses the seeds with one of some roles. */
function seedsWith(...roles: readonly Role[]) {
  return (plan: Plan): boolean => plan.roles.some((role) => roles.includes(role));
}

/** Bugs that the model of moves must find. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "target-keeps-version",
    bug: "the target does not raise its version above that of the source",
    seed: 24,
  },
  {
    name: "overtakes-rerouter",
    bug: "a client sends new writes while earlier ones are waiting for the move",
    needs: seedsWith("line", "log"),
    seed: 24,
  },
];

/** Bugs that let the trouble of one space reach another. */
export const isolationBugs: readonly PlantedBug[] = [
  {
    name: "asks-every-space",
    bug: "a client waits for all spaces before it opens a collection that is where its definition says",
    seed: 1,
  },
];

/** Bugs that give a name two owners. */
export const nameBugs: readonly PlantedBug[] = [
  {
    name: "note-is-overlooked",
    bug: "a record counts as unused while its space is still creating the name",
    seed: 14,
  },
  {
    name: "trusts-restored-records",
    bug: "a restored default space gives names away before it has read those of the other spaces",
    seed: 1,
  },
];

/** Bugs that only show if a client hears nothing at the right moment of a move. */
export const raceBugs: readonly PlantedBug[] = [
  {
    name: "repeated-write-referred",
    bug: "the source does not answer a repeated write from its session, so the client forwards a write that was applied",
    seed: 1,
  },
  {
    name: "stale-frame-passes",
    bug: "after a call-off, the source accepts a write that was sent behind one that it has refused",
    seed: 1,
  },
  {
    name: "gap-of-move-hidden",
    bug: "a watch that has missed changes at the source goes on at the target without a resync",
    seed: 1,
  },
];

/** Bugs that make a move cost the application more than it may. */
export const promiseBugs: readonly PlantedBug[] = [
  {
    name: "writes-ignore-progress",
    bug: "a write gives up after ten seconds, although the copy is getting further",
    seed: 1,
  },
  {
    name: "abandoned-move-stays",
    bug: "the leader leaves a move alone whose mover has gone",
    seed: 1,
  },
  {
    name: "committed-move-stays",
    bug: "the leader calls an abandoned move off before its commit, but does not finish it afterwards",
    seed: 1,
  },
  {
    name: "move-interrupts",
    bug: "a move ends the leases of running jobs and held locks without being forced",
    seed: 1,
  },
];
