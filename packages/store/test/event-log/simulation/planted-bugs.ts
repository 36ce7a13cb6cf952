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
    name: "batch-passes-failure",
    bug: "a worker goes on with a batch after one of its events has failed",
    needs: ({ burstShare }) => burstShare > 0,
    seed: 3,
  },
  {
    name: "batch-repeats-together",
    bug: "the events of an interrupted batch all start again at once",
    needs: ({ burstShare }) => burstShare > 0,
    seed: 1,
  },
  {
    name: "batch-is-blamed",
    bug: "the crash of a batch counts against its events",
    needs: ({ burstShare, behaviours }) => burstShare > 0 && behaviours.includes("kills"),
    seed: 1,
  },
  {
    name: "prefix-not-acknowledged",
    bug: "a transaction acknowledges its event without the earlier events of its batch",
    needs: ({ burstShare, behaviours }) =>
      burstShare > 0 && behaviours.includes("acknowledges-and-kills"),
    seed: 15,
  },
  {
    name: "key-gap-too-short",
    bug: "the gap of a key names only the first event that it has missed",
    needs: (plan) => hasRetention(plan) && plan.hasLowLimits,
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

/** Bugs that the model of a group's output must find. */
export const groupOutputBugs: readonly PlantedBug[] = [
  {
    name: "lost-update",
    bug: "a member appends a block although another has moved the tip since it was read",
    seed: 2,
  },
];
