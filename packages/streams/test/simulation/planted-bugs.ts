import type { PlantedBug } from "@mosaik/simulator";
import type { GroupPlan } from "./group-plan.ts";
import { ample, type Plan } from "./plan.ts";

/** Bugs that the model must find. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "throw-acknowledges",
    bug: "a handler that throws acknowledges its item",
    patches: [
      {
        from: 'return firstParcel.giveBack("failed");',
        to: "return this.#finish({ size, parts, startedAtMs: 0 }, 0);",
      },
    ],
    violation: /of its key has only failed/,
    needs: ({ processes }) => processes.some(({ concurrency }) => concurrency > 0),
    seed: 2,
  },
  {
    name: "passive-counts",
    bug: "a producer counts its passive consumers, and waits for them",
    patches: [
      { from: "const isPassive = message.passive === true;", to: "const isPassive = false;" },
    ],
    violation: /cannot send its last items/,
    needs: ({ hasPassiveConsumers, processes }) =>
      hasPassiveConsumers &&
      processes.some(
        ({ producer }) => producer?.lag.policy === "wait" && producer.lag.maxItems < ample,
      ),
    seed: 18,
  },
  {
    name: "backlog-stays-packed",
    bug: "a consumer without the packed form gets only the first pack of its backlog converted",
    patches: [{ from: "this.#isHeadConverted = false;", to: "" }],
    violation: /cannot read an item/,
    needs: ({ hasPackedItems }) => hasPackedItems,
    seed: 1,
  },
  {
    name: "clean-deploy-is-a-gap",
    bug: "a consumer forgets that it has received the end of a run",
    patches: [{ from: "this.#tracker.finishRun();", to: "" }],
    violation: /after the end of run/,
    seed: 4,
  },
  {
    name: "crash-is-no-gap",
    bug: "a consumer takes every run for finished when the next begins",
    patches: [
      { from: "const { isRunFinished } = this.#tracker;", to: "const isRunFinished = true;" },
    ],
    violation: /which its gaps do not say/,
    needs: ({ faults }) => faults.includes("kill-client"),
    seed: 2,
  },
];

/** Bugs that the models of consumer groups must find. */
export const groupBugs: readonly PlantedBug<GroupPlan>[] = [
  {
    name: "last-served-goes-first",
    bug: "a worker gives its room to the producer that has just had a turn",
    patches: [{ from: "one.servedAt - other.servedAt", to: "other.servedAt - one.servedAt" }],
    violation: /has had no turn/,
    needs: ({ producers, workers }) => producers.length > 2 && workers.length === 1,
    seed: 17,
  },
  {
    name: "nearest-refills-first",
    bug: "items that have gone back may wait no longer the next time",
    patches: [{ from: "return count > 0 && now < arrivedAtMs + waitMs;", to: "return false;" }],
    violation: /has had no turn/,
    needs: ({ workers, bytesPerSecond }) => workers.length === 1 && bytesPerSecond !== undefined,
    seed: 30,
  },
  {
    name: "frozen-producer-keeps-room",
    bug: "a worker grants no more credit until a frozen producer has used its own",
    patches: [
      { from: "return credit > 0 && now >= dueAtMs;", to: "return false;" },
      { from: "left -= Math.min(credit, share);", to: "if (credit > 0) return;" },
    ],
    violation: /has been idle/,
    needs: ({ producers, producerFaults }) =>
      producers.length > 3 && producerFaults.some((name) => name === "pause" || name === "isolate"),
    seed: 23,
  },
  {
    name: "closing-ends-no-pause",
    bug: "a closing producer leaves the items paused that seem fatal after a crash loop",
    patches: [{ from: "return this.#hasOnlyPausedItems();", to: "return false;" }],
    violation: /by closing after a crash loop/,
    needs: ({ releaseCrashes }) => releaseCrashes >= 10,
    seed: 22,
  },
  {
    name: "suspicion-never-ends",
    bug: "the limits on suspects stay, however many of them are finished",
    patches: [{ from: "if (isSuspect(item)) this.#relaxLimits(item);", to: "" }],
    violation: /has been idle/,
    needs: ({ releaseCrashes, isPartitioned }) => releaseCrashes >= 10 && !isPartitioned,
    seed: 61,
  },
  {
    name: "permanent-error-drops-item",
    bug: "a worker without onDeadLetter acknowledges an item on which a PermanentError was thrown",
    patches: [
      {
        from: "this.#reporter.failed(batch, error);",
        to: "if (maySetAside && isPermanent(error)) { this.#finish(batch, now); return now; }",
      },
    ],
    violation: /has been idle/,
    needs: ({ hostility }) => hostility > 0,
    seed: 15,
  },
  {
    name: "aborted-batch-is-given-back",
    bug: "the items that are left of an aborted batch go back to their producers",
    patches: [
      {
        from: "if (this.#onIdle !== undefined) parcel.giveBack(",
        to: "if (true) parcel.giveBack(",
      },
    ],
    violation: /an aborted batch has left/,
    needs: (plan) =>
      hasBatches(plan) && plan.producers.length > 2 && plan.producerFaults.length > 0,
    seed: 23,
  },
  {
    name: "retries-have-no-ceiling",
    bug: "the retries of a failed batch grow to the size that has failed",
    patches: [{ from: "Math.min(2 * size, this.#sizeMax)", to: "2 * size" }],
    violation: /more than half/,
    needs: refusesBatches,
    seed: 8,
  },
  {
    name: "retries-stay-single",
    bug: "all items of a failed batch are tried alone",
    patches: [{ from: "Math.min(2 * size, this.#sizeMax)", to: "1" }],
    violation: /although it could try/,
    needs: refusesBatches,
    seed: 5,
  },
  {
    name: "retries-begin-large",
    bug: "the first retry of a failed batch has several items",
    patches: [
      {
        from: "recordFailure(size: number): void {\n    this.#size = 1;",
        to: "recordFailure(size: number): void { this.#size = Math.max(1, Math.floor(size / 2));",
      },
    ],
    violation: /although a batch of 1 is next/,
    needs: refusesBatches,
    seed: 8,
  },
];

function hasBatches({ workers }: GroupPlan): boolean {
  return workers.some(({ size }) => size !== "single");
}

function refusesBatches({ workers, acceptedSizeMax }: GroupPlan): boolean {
  return workers.some(({ size }) => size !== "single" && size > acceptedSizeMax);
}
