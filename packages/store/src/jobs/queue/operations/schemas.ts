// The schemas that several operations of a queue share.
import { traceBytesMax } from "@mosaik/primitives";
import * as v from "valibot";
import { decodeKey } from "../../../encoding/key-format.ts";
import { bytesSchema, counterSchema, keySchema } from "../../../engine/operation.ts";
import type { Key } from "../../../engine/table.ts";
import type { StepChange } from "../../workflow/operations/journals.ts";
import { stepKinds } from "../../workflow/operations/step-layout.ts";
import { queueLimits } from "./limits.ts";
import type { NewJob } from "./queue-write.ts";

type Schema<Output> = v.GenericSchema<unknown, Output>;

/** A counter with a limit. */
export const upTo = (max: number): Schema<number> => v.pipe(counterSchema, v.maxValue(max));
/** Bytes with a limit. */
const bytesUpTo = (max: number): Schema<Uint8Array> =>
  v.pipe(
    bytesSchema,
    v.check((bytes) => bytes.byteLength <= max),
  );

/** A time span in milliseconds. */
export const durationSchema: Schema<number> = upTo(queueLimits.durationMs);
/** A counter above 0. */
export const positiveSchema: Schema<number> = v.pipe(counterSchema, v.minValue(1));
/** An encoded result. */
export const outputSchema: Schema<Uint8Array> = bytesUpTo(queueLimits.outputBytes);
/** The description of an error. */
export const errorSchema: Schema<string> = v.pipe(v.string(), v.maxLength(queueLimits.errorLength));
/** The fields that name a run. */
export const runEntries: { readonly id: Schema<Key>; readonly token: Schema<number> } = {
  id: keySchema,
  token: positiveSchema,
};

// A character of an id takes up to three bytes.
const idSchema = v.pipe(keySchema, v.maxLength(4 * queueLimits.idLength), v.check(isEncodedText));
const jobKeySchema = v.pipe(
  keySchema,
  v.maxLength(4 * queueLimits.keyLength),
  v.check(isEncodedText),
);
/** The encoded value of a job. */
export const valueSchema: Schema<Uint8Array> = bytesUpTo(queueLimits.valueBytes);
/** The priority of a job. */
export const prioritySchema: Schema<number> = v.pipe(
  v.number(),
  v.integer(),
  v.minValue(-queueLimits.priority),
  v.maxValue(queueLimits.priority),
);
/** The range of a `Date`. */
export const timeSchema: Schema<number> = v.pipe(
  v.number(),
  v.integer(),
  v.minValue(-8.64e15),
  v.maxValue(8.64e15),
);
/** A job to add. */
export const newJobSchema: Schema<NewJob> = v.object({
  id: idSchema,
  value: valueSchema,
  key: v.optional(jobKeySchema),
  priority: v.optional(prioritySchema),
  delayMs: v.optional(durationSchema),
  atMs: v.optional(timeSchema),
  settings: v.optional(
    v.object({
      attempts: v.optional(positiveSchema),
      backoffMs: v.optional(durationSchema),
      backoffMaxMs: v.optional(durationSchema),
      timeoutMs: v.optional(v.pipe(positiveSchema, v.maxValue(queueLimits.timeoutMs))),
    }),
  ),
  trace: v.optional(bytesUpTo(traceBytesMax)),
  replace: v.optional(v.boolean()),
  capacity: v.optional(counterSchema),
});

/** The encoded name of a step. A character takes up to three bytes, which leaves room for a prefix such as `undo:`. */
export const stepNameSchema: Schema<Key> = v.pipe(
  keySchema,
  v.maxLength(4 * queueLimits.stepNameLength),
  v.check(isEncodedText),
);

/** What a run says about a step. Of a child it can only record a refusal, because any other record names a job. */
export const stepChangeSchema: Schema<StepChange> = v.pipe(
  v.object({
    name: stepNameSchema,
    kind: v.picklist(stepKinds),
    state: v.picklist(["waiting", "completed", "failed", "abandoned"]),
    attempts: v.optional(counterSchema),
    tookMs: v.optional(durationSchema),
    dueInMs: v.optional(durationSchema),
    output: v.optional(outputSchema),
    error: v.optional(errorSchema),
    target: v.optional(bytesUpTo(3 * queueLimits.stepNameLength)),
    hasCompensation: v.optional(v.boolean()),
    isInDoubt: v.optional(v.boolean()),
    rejects: v.optional(counterSchema),
  }),
  v.check(
    ({ kind, state, output, target }) =>
      kind !== "child" || (state === "failed" && output !== undefined && target === undefined),
  ),
);

/** An id or a name that no client could decode would break every worker and every listing that meets it. */
function isEncodedText(key: Key): boolean {
  try {
    return typeof decodeKey(key) === "string";
  } catch {
    return false;
  }
}
