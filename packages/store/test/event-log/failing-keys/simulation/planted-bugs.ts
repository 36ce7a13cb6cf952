import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

/** Bugs that the model of failing keys must find. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "lossy-conversion",
    bug: "the conversion of a cursor drops the first event of its overflow range",
    patches: [
      {
        from: "const offset = --cursor.overflow.to;",
        to: `const offset = --cursor.overflow.to;
          if (cursor.overflow.count === 1 && this.#events.at(offset).event.key === key) {
            if (this.#leaveOverflow(cursor, cursor.overflow, offset)) this.#counts.events--;
            break;
          }`,
      },
    ],
    violation: /was not handled, is no dead letter, lies in no gap|discarding .* has left/,
    needs: ({ hasLowLimits, retention }) => hasLowLimits && retention === undefined,
    seed: 6,
  },
  {
    name: "reversed-page",
    bug: "the events in a page of a cursor are dispatched from its end",
    patches: [
      { from: "? paged?.head[0]?.from : undefined", to: "? paged?.head.at(-1)?.from : undefined" },
      { from: ".remove(startOf(cursor));", to: ".remove(cursor.paged.head.at(-1).from);" },
      // The rest of a reversed batch would break an invariant when it returns to its cursor.
      { from: "workers.get(worker).keyBatchSize ?? 1", to: "1" },
    ],
    violation: /has started after \d+, which has the same key/,
    needs: ({ hasLowLimits, retention }) => hasLowLimits && retention === undefined,
    seed: 6,
  },
];
