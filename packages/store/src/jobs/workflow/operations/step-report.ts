import { type Layout, layout } from "@mosaik/primitives/internal";
import type { Key } from "../../../engine/table.ts";
import { counterLayout } from "../../../items/fields.ts";
import { queueLimits } from "../../queue/operations/limits.ts";
import {
  durationLayout,
  errorTextLayout,
  outputLayout,
  stepNameLayout,
} from "../../queue/operations/records/fields.ts";
import { type StepKind, stepKinds } from "./step-layout.ts";

/** What a run says about one of its steps or waits. What does not apply is left out. */
export interface StepChange {
  readonly name: Key;
  readonly kind: StepKind;
  /** `waiting` begins a wait, the pause after a failed attempt, or an attempt of a step with a compensation. */
  readonly state: "waiting" | "completed" | "failed";
  /** The number of the attempt that has ended, and how long it took. */
  readonly attempts?: number | undefined;
  readonly tookMs?: number | undefined;
  readonly postponements?: number | undefined;
  readonly dueInMs?: number | undefined;
  /** It is set if a failed attempt will be retried, and says whether that retry will be the last attempt. */
  readonly isRetryLast?: boolean | undefined;
  /** Whether the worker has failed so often in a row that the retry should run elsewhere. */
  readonly isWorkerFailing?: boolean | undefined;
  /** How long the whole queue has to wait. */
  readonly pauseMs?: number | undefined;
  readonly output?: Uint8Array | undefined;
  readonly error?: string | undefined;
  readonly signals?: readonly string[] | undefined;
  readonly hasCompensation?: boolean | undefined;
  readonly isInDoubt?: boolean | undefined;
  /** The sequence of the latest outcome that the handler had got when it began this step. */
  readonly after?: number | undefined;
}

/** A change of a record that exists. */
export type Amendment =
  /** Gives a signal to a wait. */
  | {
      readonly action: "receive";
      readonly name: Key;
      readonly arrival: number;
      /** As in a {@link StepChange}. */
      readonly after: number;
    }
  /** Makes a child that has ended the winner of a race. */
  | { readonly action: "win"; readonly name: Key; readonly child: Key; readonly after: number }
  /** Drops a signal that fits no schema. */
  | { readonly action: "drop"; readonly arrival: number; readonly error: string }
  /** Notes that the job is about to end with the failure of a step or a child. */
  | { readonly action: "throw"; readonly name: Key }
  /** Gives a failed step or child all of its attempts again, or forgets a race that such a child has won. */
  | { readonly action: "reset"; readonly name: Key };

/** What a run can store in the step log of its job. */
export type StepLogChange = StepChange | Amendment;

/** A change with the run that makes it. Without a change, the run only asks to end the waits that are due. */
export interface StepReport {
  readonly id: Key;
  readonly token: number;
  readonly change?: StepLogChange | undefined;
}

/**
 * What has become of a {@link StepReport}. If it was stored as it was sent, and nothing else has happened to the step log,
 * the run need not read anything.
 */
export type StepReceipt =
  | { readonly outcome: "stored" | "ignored"; readonly sequence: number }
  /** `stale`: the run no longer holds its job. `full`: the step log has reached a limit. */
  | { readonly outcome: "stale" | "full" };

/**
 * The layout of a {@link StepChange}. A run can begin a sleep or a wait for a signal, but cannot end it. For a child, it
 * can only record a refusal, because any other record of a child names a job.
 */
export const stepChangeLayout: Layout<StepChange> = layout.checked<StepChange>(
  layout.struct({
    name: stepNameLayout,
    kind: layout.oneOf(stepKinds),
    state: layout.oneOf(["waiting", "completed", "failed"]),
    attempts: layout.optional(counterLayout),
    tookMs: layout.optional(durationLayout),
    postponements: layout.optional(counterLayout),
    dueInMs: layout.optional(durationLayout),
    isRetryLast: layout.optional(layout.flag),
    isWorkerFailing: layout.optional(layout.flag),
    pauseMs: layout.optional(durationLayout),
    output: layout.optional(outputLayout),
    error: layout.optional(errorTextLayout),
    signals: layout.optional(
      layout.list(layout.text(queueLimits.stepNameLength), queueLimits.raceMembers),
    ),
    hasCompensation: layout.optional(layout.flag),
    isInDoubt: layout.optional(layout.flag),
    after: layout.optional(counterLayout),
  }),
  ({ kind, state, output }) => {
    if (kind === "child") return state === "failed" && output !== undefined;
    return state === "waiting" || (kind !== "sleep" && kind !== "signal");
  },
);

const named = { name: stepNameLayout };

const amendmentLayout: Layout<Amendment> = layout.variant("action", {
  receive: { ...named, arrival: counterLayout, after: counterLayout },
  win: { ...named, child: stepNameLayout, after: counterLayout },
  drop: { arrival: counterLayout, error: errorTextLayout },
  throw: named,
  reset: named,
});

/** The layout of a {@link StepLogChange}. */
export const stepLogChangeLayout: Layout<StepLogChange> = layout.either(
  amendmentLayout,
  stepChangeLayout,
  (change) => "action" in change,
);

/** The layout of a {@link StepReceipt}. */
export const stepReceiptLayout: Layout<StepReceipt> = layout.either(
  layout.struct({ outcome: layout.oneOf(["stored", "ignored"]), sequence: counterLayout }),
  layout.struct({ outcome: layout.oneOf(["stale", "full"]) }),
  (receipt) => "sequence" in receipt,
);
