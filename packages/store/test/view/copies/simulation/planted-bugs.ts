import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

/** Bugs that the model must find. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "view-folds-every-copy",
    bug: "a view folds the producers that it has not chosen",
    patches: [
      {
        from: "return pass.sources?.admit(producer, kind) !== false;",
        to: "pass.sources?.admit(producer, kind); return true;",
      },
    ],
    violation: /counts the runs/,
    needs: ({ hasStates }) => hasStates,
    seed: 1,
  },
  {
    name: "view-stays-with-a-silent-copy",
    bug: "a view never leaves a producer that is connected",
    patches: [{ from: "nowMs - choice.heardAtMs >= producerSwitch.silentMs", to: "false" }],
    violation: /ends with tick/,
    needs: ({ episodes }) =>
      episodes.some(({ action, hitsStandby }) => action === "hang" && !hitsStandby),
    seed: 1,
  },
];
