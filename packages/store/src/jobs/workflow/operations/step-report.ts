import { type Layout, layout } from "@mosaik/primitives/binary";
import type { Key } from "../../../engine/table.ts";
import {
  counterLayout,
  durationLayout,
  errorTextLayout,
  outputLayout,
  stepNameLayout,
} from "../../queue/operations/fields.ts";
import { queueLimits } from "../../queue/operations/limits.ts";
import { type StepKind, stepKinds } from "./step-layout.ts";

/** What a run says about one of its steps or waits. What does not apply is left out. */
export interface StepChange {
  readonly name: Key;
  readonly kind: StepKind;
  /**
   * `waiting` begins a wait, the pause after a failed attempt, or an attempt of a step with a compensation. For a
   * signal, `completed` accepts its value, and `abandoned` gives it back.
   */
  readonly state: "waiting" | "completed" | "failed" | "abandoned";
  /** The number of the attempt that has ended, and how long it took. */
  readonly attempts?: number | undefined;
  readonly tookMs?: number | undefined;
  readonly dueInMs?: number | undefined;
  readonly output?: Uint8Array | undefined;
  readonly error?: string | undefined;
  readonly target?: Uint8Array | undefined;
  readonly hasCompensation?: boolean | undefined;
  readonly isInDoubt?: boolean | undefined;
  /** The sequence of a signal whose value the run cannot read. The value is dropped, and the wait goes on. */
  readonly rejects?: number | undefined;
}

/** A change with the run that makes it. Without a change, the run only asks to end the waits that are due. */
export interface StepReport {
  readonly id: Key;
  readonly token: number;
  readonly change?: StepChange | undefined;
}

/**
 * What has become of a {@link StepReport}. If it was stored as it was sent, and nothing else has happened to the journal,
 * the run need not read anything.
 */
export type StepReceipt =
  | readonly [outcome: "stored" | "ignored", sequence: number]
  /** `stale`: the run no longer holds its job. `full`: the journal has reached a limit. */
  | readonly [outcome: "stale" | "full"];

/** The layout of a {@link StepChange}. Of a child, a run can only record a refusal, because any other record names a job. */
export const stepChangeLayout: Layout<StepChange> = layout.checked<StepChange>(
  layout.struct({
    name: stepNameLayout,
    kind: layout.oneOf(stepKinds),
    state: layout.oneOf(["waiting", "completed", "failed", "abandoned"]),
    attempts: layout.optional(counterLayout),
    tookMs: layout.optional(durationLayout),
    dueInMs: layout.optional(durationLayout),
    output: layout.optional(outputLayout),
    error: layout.optional(errorTextLayout),
    target: layout.optional(layout.bytes(3 * queueLimits.stepNameLength)),
    hasCompensation: layout.optional(layout.flag),
    isInDoubt: layout.optional(layout.flag),
    rejects: layout.optional(counterLayout),
  }),
  ({ kind, state, output, target }) =>
    kind !== "child" || (state === "failed" && output !== undefined && target === undefined),
);

/** The layout of a {@link StepReceipt}. */
export const stepReceiptLayout: Layout<StepReceipt> = layout.either(
  layout.tuple(layout.oneOf(["stored", "ignored"]), counterLayout),
  layout.tuple(layout.oneOf(["stale", "full"])),
  (receipt) => receipt.length === 2,
);
