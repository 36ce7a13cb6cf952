import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

/** Bugs that the model must find. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "handled-by-one-group",
    bug: "a send resolves when the first of two required groups has handled its item",
    patches: [
      {
        from: "const copies = count * this.all.length;",
        to: "const copies = count;",
      },
    ],
    violation: /has resolved before/,
    seed: 1,
  },
  {
    name: "rejected-item-stays",
    bug: "the item of a rejected send stays in the queues of the required groups",
    patches: [{ from: "for (const withdraw of this.#queued.values()) withdraw();", to: "" }],
    violation: /its send had rejected/,
    seed: 2,
  },
  {
    name: "abort-ends-the-stage",
    bug: "the abort of a handler ends the process if the handler has not awaited its send yet",
    patches: [
      {
        from: 'interrupt(this.#controller, new MosaikError("CLOSED", message));',
        to: 'this.#controller.abort(new MosaikError("CLOSED", message));',
      },
    ],
    violation: /would end the process/,
    seed: 2,
  },
  {
    name: "close-ignores-progress",
    bug: "a closing producer gives up after 25 seconds although its workers finish items",
    patches: [{ from: "if (isRenewed || this.isDrained)", to: "if (this.isDrained)" }],
    violation: /reports a loss/,
    seed: 5,
  },
];
