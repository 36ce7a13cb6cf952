import type { Schema } from "@mosaik/primitives";
import { withoutStacks } from "../error-stack.ts";

/**
 * Says that a job has become a dead letter. {@link Queue.sendFailuresTo} adds it to another queue.
 * It does not contain the job's value, which `get(id)` returns for as long as the job is kept.
 */
export interface FailureNotice {
  /** The name of the job's queue. */
  readonly queue: string;
  /** The id of the job. */
  readonly id: string;
  /** The `key` of the job, if it has one. */
  readonly key?: string;
  /** Its last error, with the causes. The stacks are only in the `errorStack` of the job. */
  readonly error: string;
  /** When it failed. This is the job's `at` until it is retried or replaced. */
  readonly failedAt: Date;
}

/**
 * The schema of a queue whose jobs are {@link FailureNotice}s.
 *
 * @example
 * ```ts
 * const Failures = defineQueue("failures", { schema: failureNoticeSchema });
 * await mails.sendFailuresTo(Failures);
 * ```
 */
export const failureNoticeSchema: Schema<FailureNotice, FailureNotice> = {
  "~standard": {
    version: 1,
    vendor: "mosaik",
    validate: (value) =>
      isFailureNotice(value)
        ? { value: { ...value, error: withoutStacks(value.error) } }
        : { issues: [{ message: "expected { queue, id, key?, error, failedAt }" }] },
  },
};

function isFailureNotice(value: unknown): value is FailureNotice {
  const { queue, id, key = "", error, failedAt } = Object(value);
  const texts = [queue, id, key, error];
  return texts.every((text) => typeof text === "string") && failedAt instanceof Date;
}
