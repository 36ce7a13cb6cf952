import type { PlantedBug } from "@mosaik/simulator";

/** Bugs that the model of a sequencer must find. */
export const plantedBugs: readonly PlantedBug<unknown>[] = [
  {
    name: "resent-past-fence",
    bug: "a former leader sends the commands of its run to its successor",
    patches: [{ from: "if (!calls.some(isFencedOff)) return commands;", to: "return commands;" }],
    violation: /has entered the log in term/,
    seed: 1,
  },
  {
    name: "refused-in-flight",
    bug: "a command that times out in the log is reported as not applied",
    patches: [
      {
        from: "oldestInFlight.sequence), unknownOutcome)",
        to: "oldestInFlight.sequence), notSentInTime)",
      },
    ],
    violation: /the refused command/,
    seed: 2,
  },
  {
    name: "shared-result",
    bug: "all calls of a shared log entry get the result of the first",
    patches: [{ from: "start += commands.length;", to: "" }],
    violation: /is not at the height/,
    seed: 1,
  },
  {
    name: "lagging-source",
    bug: "a member that is catching up names its leader to observers",
    patches: [{ from: "logLag.isBehind ? undefined : leader", to: "leader" }],
    violation: /is online at the height/,
    seed: 1,
  },
];
