import { asynchronousApply } from "../machine/state-machine.ts";

/** The result of a command: the same on every member. */
export type Outcome<Result> =
  | { readonly kind: "result"; readonly result: Result }
  /** The command was refused, by a `Rejection` or before its handler ran. */
  | { readonly kind: "rejected"; readonly reason: string }
  /** The handler threw something else or returned a promise, and may have changed the state before. */
  | { readonly kind: "failed"; readonly reason: string }
  /** The command was applied, but the codec cannot carry its result. */
  | { readonly kind: "lost-result" };

/**
 * The reason of a command whose handler threw. Hashes and snapshots count a failure as a rejection, and only its stored
 * reason tells it apart. So this text must never change, and neither must that of {@link asynchronousApply}.
 */
export const thrownReason = "the machine threw";

/** The outcome that a reason in a snapshot stands for. */
export function outcomeOfStoredReason(machine: string, reason: string): Outcome<never> {
  return { kind: isReasonOfFailure(machine, reason) ? "failed" : "rejected", reason };
}

/** The outcome of a `Rejection`. If it has the very words of a failure, a full stop keeps a snapshot from confusing them. */
export function outcomeOfRejection(machine: string, reason: string): Outcome<never> {
  return { kind: "rejected", reason: isReasonOfFailure(machine, reason) ? `${reason}.` : reason };
}

function isReasonOfFailure(machine: string, reason: string): boolean {
  return reason === thrownReason || reason === asynchronousApply(machine);
}
