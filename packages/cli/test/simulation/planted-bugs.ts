import type { PlantedBug } from "@mosaik/simulator";

/** Bugs that the model must find. */
export const plantedBugs: readonly PlantedBug[] = [
  {
    name: "pause-raises-alarm",
    bug: "the backlog of a paused queue is reported",
    patches: [
      {
        from: 'return pausedUntil > now || decodeMode(table.get(queueKeys.mode)?.value) === "paused";',
        to: "return false;",
      },
    ],
    violation: /false alarm: .*paused/,
    seed: 1,
  },
  {
    name: "restarts-stay-missing",
    bug: "only a node that still runs replaces one that has disappeared",
    patches: [{ from: "(isRunning || wasFoundAfter(peer, one.peer))", to: "isRunning" }],
    violation: /after the .* worker, the verdict has: .* disappeared/,
    seed: 3,
  },
  {
    name: "leaves-are-forgotten",
    bug: "a crash counts again once the node that replaced it has left",
    patches: [{ from: "const runs = [...gone, ...left]", to: "const runs = [...gone]" }],
    violation: /during a deploy|after a (deploy|scale-down)/,
    seed: 12,
  },
  {
    name: "no-problems-in-grace",
    bug: "the summary gives an all-clear while the loss of the data node is in its grace period",
    patches: [{ from: 'isUnsure ? "checking" : "no problems"', to: '"no problems"' }],
    violation: /a node is missing, but the verdict says/,
    seed: 3,
  },
  {
    name: "unserved-calls-stay-green",
    bug: "a caller does not report a function that has no handler",
    patches: [
      { from: "this.#problems.set(NoHandler, facts, message, undefined, whileRecent);", to: "" },
    ],
    violation: /after the end of the handler, the verdict has/,
    seed: 3,
  },
];
