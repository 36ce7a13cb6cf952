import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

/** Bugs that the model of the shop must find, each with another check. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [
  {
    name: "closing-interrupts",
    bug: "a closing worker does not wait for its running steps",
    needs: ({ faults }) => faults.length === 0,
  },
  {
    name: "closing-goes-on",
    bug: "a closing worker does not hand over a job that compensates",
    needs: ({ faults }) => faults.length === 0,
  },
  { name: "declining-fails", bug: "a job fails if a release cannot continue it" },
  { name: "unreadable-signal-dropped", bug: "a release drops the signals that it cannot read" },
  { name: "unreceived-unlisted", bug: "a signal that no wait has received leaves no trace" },
  { name: "loser-swallows", bug: "a wait that has lost a race does not give its signal back" },
  { name: "no-unwinding", bug: "a handler whose run has ended keeps its locks and permits" },
  {
    name: "parked-starves",
    bug: "a step never gets a slot from the jobs that wait for its permit",
  },
  {
    name: "timeout-is-certain",
    bug: "a step that has timed out counts as having had no effect",
    needs: ({ orders }) =>
      orders.some(({ bank, cancelledIn }) => bank === "slow" && cancelledIn === "charge"),
  },
  { name: "key-per-attempt", bug: "each attempt of a step has its own idempotency key" },
  { name: "unawaited-step-dropped", bug: "a job ends although a step of it is under way" },
  { name: "error-without-fields", bug: "the error of a step loses its fields" },
  {
    name: "unknown-fields-erased",
    bug: "an old release writes back only the fields that it knows",
  },
  { name: "set-erases", bug: "a set after a get is not refused although it erases unknown fields" },
];
