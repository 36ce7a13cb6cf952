import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

/** Whether all machines close for longer than their last periodic checkpoint is sure to last. */
function hasLongClose({ steps, machines, retainMs }: Plan): boolean {
  return steps.some(
    (step) =>
      step.kind === "stop" &&
      step.how === "close" &&
      step.machines.length === machines &&
      step.downMs > 0.8 * retainMs,
  );
}

function skipsSecondVersion({ steps }: Plan): boolean {
  return !steps.some((step) => step.kind === "deploy" && step.version === 2);
}

/** Bugs that the model of views under a retention must find. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "unsaved-close",
    bug: "a view does not save when it closes",
    patches: [{ from: "if (await this.#saveLast()) break;", to: "break;" }],
    violation: /has failed: .* which the retention of .* has removed/,
    needs: hasLongClose,
    seed: 11,
  },
  {
    name: "refolded-event",
    bug: "a checkpoint says that it lacks its last event, so a view that loads it folds that event twice",
    patches: [
      {
        from: "const head = { nextOffset, version, missed, id, ...size };",
        to: "const head = { nextOffset: Math.max(1, nextOffset - 1), version, missed, id, ...size };",
      },
    ],
    violation: /differs from a plain fold/,
    seed: 1,
  },
  {
    name: "older-version-wins",
    bug: "a view converts the checkpoint of an earlier version although its own lacks nothing",
    patches: [
      {
        from: "if (best !== undefined && eventsLacked(best.head, first) === 0) break;",
        to: "if (best?.link !== undefined) break;",
      },
      {
        from: "eventsLacked(head, first) < eventsLacked(rival, first)",
        to: "eventsLacked(head, first) <= eventsLacked(rival, first)",
      },
    ],
    violation: /disagrees with|but its version had done so at/,
    needs: ({ machines }) => machines > 1,
    seed: 3,
  },
  {
    name: "half-migration",
    bug: "a checkpoint that is two versions old is converted only to the version in between",
    patches: [
      {
        from: "return convertFurther(result, key);",
        to: "return step === view.migration ? convertFurther(result, key) : result;",
      },
    ],
    violation: /has been migrated 1 times instead of 2/,
    needs: skipsSecondVersion,
    seed: 7,
  },
];
