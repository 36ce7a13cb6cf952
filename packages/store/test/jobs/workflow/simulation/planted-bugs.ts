import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

/** Bugs that the models of workflows must find. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "signal-id-forgotten",
    bug: "a signal that is repeated with its id is sent again",
    patches: [{ from: "table.get(sentSignalKey(number, signal, signalId))", to: "undefined" }],
    violation: /has accepted the signals .* but has booked/,
    seed: 1,
  },
  {
    name: "refused-wait-undoes",
    bug: "a job whose wait is refused undoes its steps",
    patches: [{ from: "stepLog.failWithoutCompensation(message)", to: "stepLog.fail(message)" }],
    violation: /has undone a step because its wait was refused/,
    needs: ({ workflows }) => workflows.some(({ ending }) => ending === "crowds"),
    seed: 11,
  },
  {
    name: "unawaited-steps-vanish",
    bug: "a job completes without the steps of a function that its handler has not awaited",
    patches: [{ from: "lateErrors.find(({ watch }) => watch.isUnhandled)", to: "undefined" }],
    violation: /a job with a forgotten function is completed/,
    needs: ({ hasUnawaitedSteps }) => hasUnawaitedSteps === true,
    seed: 3,
  },
];
