import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

const hasRetention = ({ retain }: Plan): boolean => (retain.forMs ?? retain.bytes) !== undefined;

/** Bugs that the models of event logs must find. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  { name: "duplicate-event", bug: "an event whose id is known is appended again" },
  { name: "silent-gap", bug: "a group is not told what it has missed", needs: hasRetention },
  {
    name: "retention-takes-loans",
    bug: "the retention removes events that are running, of which the group has no copy",
    needs: hasRetention,
  },
  {
    name: "retention-too-early",
    bug: "the retention removes one block too many",
    needs: hasRetention,
  },
  {
    name: "position-unchecked",
    bug: "a reader goes on although a restore has replaced the events that it has read",
    needs: (plan, { faults }) => faults.includes("restore") && !hasRetention(plan),
    seed: 259,
  },
  { name: "view-folds-twice", bug: "a view folds the last event of its checkpoint again" },
  { name: "recorded-twice", bug: "a recorder appends items that another one has appended" },
  { name: "loan-holds-no-key", bug: "the first run of an event does not hold its key" },
  {
    name: "acknowledged-runs-again",
    bug: "an event runs again if its run fails after run.acknowledge",
    needs: ({ behaviours }) => behaviours.some((one) => one.startsWith("acknowledges")),
  },
  {
    name: "no-suspects",
    bug: "an event that crashes its workers keeps running beside the same neighbours",
    needs: ({ behaviours }, { faults }) => faults.length === 0 && behaviours.includes("kills"),
    seed: 132,
  },
  {
    name: "prefetch-hoards",
    bug: "a worker keeps its prefetched events while its handlers hang",
    needs: ({ behaviours }, { faults }) =>
      faults.length === 0 &&
      behaviours.includes("hangs") &&
      !behaviours.some((one) => one.endsWith("kills")),
  },
];
