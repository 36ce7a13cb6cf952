import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

/** Bugs that the model must find. Each trips another check. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  { name: "hasty-subscribe", bug: "subscribe resolves before the publishers know the pattern" },
  { name: "once-per-pattern", bug: "a message is sent once for each pattern that it matches" },
  {
    name: "silent-latecomer",
    bug: "a subscription that resolved without a publisher is not told what it missed",
    needs: ({ faults }) => faults.includes("pause-client") || faults.includes("isolate-client"),
  },
  {
    name: "drops-burst",
    bug: "a burst that overflows the queue for a healthy node is dropped",
    needs: ({ hasFloods }) => hasFloods,
  },
  {
    name: "drops-own-burst",
    bug: "a burst overflows the buffer of a loop on its own node before the loop can run",
    needs: ({ hasFloods }) => hasFloods,
  },
  {
    name: "ghost-of-crash",
    bug: "the entries of a node outlast its crash",
    needs: ({ endings }) => endings.includes("kill-client"),
  },
  { name: "stale-list", bug: "a list does not ask the owners if its pattern is being watched" },
];
