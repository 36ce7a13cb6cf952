import type { PlantedBug } from "@mosaik/simulator";

/** Bugs that the model must find. */
export const plantedBugs: readonly PlantedBug[] = [
  {
    name: "problem-stays-on-its-node",
    bug: "the verdict ignores what the nodes report about themselves",
    seed: 1,
  },
  {
    name: "uncounted-step-failure",
    bug: "a failed attempt of a step does not count",
    seed: 1,
  },
  {
    name: "pause-raises-alarm",
    bug: "the backlog of a paused queue is reported",
    seed: 1,
  },
];
