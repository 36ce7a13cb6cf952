import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

/** Bugs that the models of event logs must find. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "duplicate-event",
    bug: "an event whose id is known is appended again",
    patches: [
      { from: "const entry = table.get(logKeys.id + id);", to: "const entry = undefined;" },
    ],
    violation: /has the offsets \d+ and \d+/,
    seed: 2,
  },
  {
    name: "shared-event-value",
    bug: "the readers that share a request get the same object as an event's value",
    patches: [
      {
        from: "const value = this.#format.values.decode(encoded, offset);",
        to: "const value = (blocks[offset] ??= this.#format.values.decode(encoded, offset));",
      },
    ],
    violation: /event \d+ has changed/,
    seed: 7,
  },
];

/** Bugs that the model of a group's output must find. */
export const groupOutputBugs: readonly PlantedBug[] = [
  {
    name: "lost-update",
    bug: "a member appends a block although another has moved the tip since it was read",
    patches: [
      {
        from: 'for (const key of present) if (!isOld(key)) throw conflict("an entry", key);',
        to: "return;",
      },
    ],
    violation: /the block \d+ is at offset/,
    seed: 2,
  },
];

/** Bugs that the model of views with `flatMap` must find. */
export const splitViewBugs: readonly PlantedBug[] = [
  {
    name: "shared-view-part",
    bug: "the parts of an event are folded without being copied",
    patches: [{ from: "const part = copyEvent(original);", to: "const part = original;" }],
    violation: /view.* differs from its model/,
    seed: 1,
  },
  {
    name: "early-view-part",
    bug: "a part is folded before the keys of the later parts are known",
    patches: [
      { from: "parts.push({ key, part, info });", to: "this.#foldPart({ key, part, info });" },
    ],
    violation: /view.* differs from its model/,
    seed: 1,
  },
];
