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
];
