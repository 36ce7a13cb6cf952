import type { PlantedBug } from "@mosaik/simulator";
import { hasRetention, type Plan } from "./plan.ts";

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
  {
    name: "view-ignores-gap",
    bug: "a view that accepts no partial answers goes on after it has missed events",
    needs: hasRetention,
    seed: 3,
  },
  {
    name: "view-shares-values",
    bug: "a view hands out the values that it cannot freeze, instead of copies",
    seed: 1,
  },
  {
    name: "view-keeps-constant",
    bug: "the keys of a view share a constant that reduce has assigned",
    seed: 1,
  },
  {
    name: "rewind-drops-pending",
    bug: "moving a group back forgets its unfinished events",
    seed: 2,
  },
  {
    name: "write-not-awaited",
    bug: "an event completes without the acknowledgement that its handler has not awaited",
    needs: ({ behaviours }) => behaviours.includes("acknowledges-and-returns"),
    seed: 3,
  },
];
