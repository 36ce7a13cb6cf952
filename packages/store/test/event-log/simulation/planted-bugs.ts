import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

const hasRetention = ({ retain }: Plan): boolean => (retain.forMs ?? retain.bytes) !== undefined;

/** Bugs that the models of event logs must find. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "duplicate-event",
    bug: "an event whose id is known is appended again",
    seed: 2,
  },
  {
    name: "silent-gap",
    bug: "a group is not told what it has missed",
    needs: hasRetention,
    seed: 2,
  },
  {
    name: "position-unchecked",
    bug: "a reader goes on although a restore has replaced the events that it has read",
    needs: (plan, { faults }) => faults.includes("restore") && !hasRetention(plan),
    seed: 7,
  },
  {
    name: "loan-holds-no-key",
    bug: "the first run of an event does not hold its key",
    seed: 2,
  },
];
