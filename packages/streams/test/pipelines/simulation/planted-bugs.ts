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
    seed: 14,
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
    seed: 4,
  },
  {
    name: "close-ignores-progress",
    bug: "a closing producer gives up after 25 seconds although its workers finish items",
    // The wait for required groups and the later wait for subscriptions both go on while items are finished.
    patches: [
      { from: "if (isRenewed || this.isDrained)", to: "if (this.isDrained)" },
      { from: "if (isOverdue && wait.stalledMs >= closeTimeoutMs)", to: "if (isOverdue)" },
    ],
    violation: /reports a loss/,
    seed: 5,
  },
  {
    name: "batch-failure-counts",
    bug: "a failed batch counts as a failure of its items",
    patches: [
      {
        from: "if (retries === undefined) parcel.failWith(count, failedBatch);",
        to: 'parcel.giveBack("failed"); continue;',
      },
    ],
    violation: /has not failed that often alone/,
    needs: ({ batchFailures }) => batchFailures > 0,
    seed: 7,
  },
  {
    name: "slow-batch-is-given-back",
    bug: "the items of a batch that has failed slowly are given back for having waited",
    patches: [{ from: "return this.#waiting.flatMap(", to: "return [this].flatMap(" }],
    violation: /after a failed batch/,
    needs: ({ batchFailures }) => batchFailures > 0,
    seed: 15,
  },
  {
    name: "failed-item-joins-fresh-ones",
    bug: "an item that has failed shares a batch with fresh items",
    patches: [
      { from: 'return this.#failures > 0 ? "failed-alone" : "fresh";', to: 'return "fresh";' },
    ],
    violation: /share a batch with fresh ones/,
    needs: ({ hostility }) => hostility > 0,
    seed: 10,
  },
  {
    name: "permanent-batch-is-set-aside",
    bug: "a PermanentError on several items makes a dead letter of the first",
    patches: [{ from: "const maySetAside = batch.size === 1 &&", to: "const maySetAside =" }],
    violation: /has not thrown that error on it alone/,
    needs: ({ badItems }) => badItems > 0,
    seed: 10,
  },
  {
    name: "failed-dead-letter-is-dropped",
    bug: "an item is acknowledged although onDeadLetter has thrown",
    patches: [
      {
        from: "this.#reporter.failed(batch, error);",
        to: "if (batch.permanentError) { this.#finish(batch, now); return now; }",
      },
    ],
    violation: /has resolved before|before it has handled the previous item/,
    needs: ({ badItems }) => badItems > 0,
    seed: 10,
  },
  {
    name: "postponement-has-no-minimum",
    bug: "a postponed handler waits for less than 100 ms",
    patches: [
      { from: "Math.max(postponement.delayMs, postponedMsMin)", to: "postponement.delayMs" },
    ],
    violation: /before the end of their postponement/,
    needs: postpones,
    seed: 10,
  },
  {
    name: "postponement-splits-batch",
    bug: "a RetryLaterError on several items is an error like any other",
    patches: [
      {
        from: "if (postponement !== undefined && !isLeaving)",
        to: "if (postponement !== undefined && !isLeaving && batch.size === 1)",
      },
    ],
    violation: /but it has postponed/,
    needs: postpones,
    seed: 10,
  },
  {
    name: "postponement-delays-close",
    bug: "a closing worker waits for the end of a postponement",
    patches: [{ from: "for (const run of this.#running.keys()) run.endWait();", to: "" }],
    violation: /although it is closing/,
    needs: postpones,
    seed: 1,
  },
];

function postpones({ postponements }: Plan): boolean {
  return postponements > 0;
}
