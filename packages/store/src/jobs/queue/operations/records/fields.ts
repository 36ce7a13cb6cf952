// The layouts of the fields that several records and operations of a queue share.

import { type Layout, layout } from "@mosaik/primitives/internal";
import { keyLayout } from "../../../../engine/operation.ts";
import type { Key } from "../../../../engine/table.ts";
import { encodedText } from "../../../../items/fields.ts";
import { itemLimits } from "../../../../items/limits.ts";
import { queueLimits } from "../limits.ts";

/** A time span in milliseconds. */
export const durationLayout: Layout<number> = layout.uint(0, queueLimits.durationMs);
/** The `deadlineMs` of a job. */
export const deadlineMsLayout: Layout<number> = layout.uint(1, queueLimits.durationMs);
/** An encoded result. */
export const outputLayout: Layout<Uint8Array> = layout.bytes(queueLimits.outputBytes);
/** The description of an error. */
export const errorTextLayout: Layout<string> = layout.text(queueLimits.errorLength);
/** Why a worker has declined a job. */
export const reasonLayout: Layout<string> = layout.text(queueLimits.reasonLength);
/** The priority of a job. */
export const priorityLayout: Layout<number> = signedUpTo(queueLimits.priority);
/** The encoded name of a step, with room for a prefix such as `undo:`. */
export const stepNameLayout: Layout<Key> = encodedText(queueLimits.stepNameLength);

/** The fields that name a run. */
export const runFields: { readonly id: Layout<Key>; readonly token: Layout<number> } = {
  id: keyLayout,
  token: layout.uint(1),
};

/** A signal as its sender has encoded it. An empty value stands for `undefined`. */
export interface SentSignal {
  readonly signal: string;
  readonly value: Uint8Array;
  /** Whether the sender has checked the value against a schema. */
  readonly isValidated: boolean;
  /** The id that the sender has given it, which is remembered for the duplicate window. */
  readonly signalId: Key | null;
}

/** The fields of a {@link SentSignal}. */
export const signalFields: { readonly [Name in keyof SentSignal]: Layout<SentSignal[Name]> } = {
  signal: layout.checked(layout.text(queueLimits.stepNameLength), (name) => name !== ""),
  value: outputLayout,
  isValidated: layout.flag,
  signalId: layout.nullable(encodedText(itemLimits.idLength)),
};

/** As many items as one operation handles. */
export function batchOf<Item>(item: Layout<Item>): Layout<readonly Item[]> {
  return layout.list(item, queueLimits.batchJobs);
}

/** A whole number from `-max` to `max`. */
export function signedUpTo(max: number): Layout<number> {
  const negative = layout.checked(
    layout.float,
    (value) => Number.isInteger(value) && value < 0 && value >= -max,
  );
  return layout.either(layout.uint(0, max), negative, (value) => value >= 0);
}
