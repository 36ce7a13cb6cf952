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
  },
  {
    name: "writes-while-frozen",
    bug: "the source accepts writes to a frozen set",
    needs: seedsWith("registers", "count"),
  },
  {
    name: "timers-while-frozen",
    bug: "entries expire and schedules fire in a frozen set",
    needs: seedsWith("cache"),
  },
  {
    name: "overtakes-detour",
    bug: "a client sends new writes while earlier ones are waiting for the move",
    needs: seedsWith("line", "log"),
  },
  {
    name: "holders-ignored",
    bug: "a move does not wait for the holders of locks",
    needs: seedsWith("lock"),
  },
  { name: "schedules-left-behind", bug: "the schedules of a queue are not copied" },
  {
    name: "trusts-definition",
    bug: "a client creates a collection in the space of its definition without asking the others",
    needs: seedsWith("registers"),
  },
  {
    name: "whole-space-frozen",
    bug: "a freeze also holds up the collections outside its set",
    needs: (_, conditions) => conditions.faults.length === 0,
  },
  { name: "source-keeps-copy", bug: "the source does not drop a set that has arrived" },
];

/** Bugs that let the trouble of one space reach another. */
export const isolationBugs: readonly PlantedBug[] = [
  {
    name: "asks-every-space",
    bug: "a client waits for all spaces before it opens a collection that is where its definition says",
  },
];

/** Bugs that only show if a client hears nothing at the right moment of a move. */
export const raceBugs: readonly PlantedBug[] = [
  {
    name: "repeated-write-referred",
    bug: "the source does not answer a repeated write from its session, so the client forwards a write that was applied",
  },
  {
    name: "stale-frame-passes",
    bug: "after a call-off, the source accepts a write that was sent behind one that it has refused",
  },
  {
    name: "gap-of-move-hidden",
    bug: "a watch that has missed changes at the source goes on at the target without a resync",
  },
];
