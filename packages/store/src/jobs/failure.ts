import { isError, redactCause, redactError, summarizeValue } from "@mosaik/primitives/internal";
import { queueLimits } from "./queue/operations/limits.ts";

/** The thread of a handler has ended in the middle of a run. */
export class ThreadCrash extends Error {}

/** Whether a thrown value is a {@link ThreadCrash}. */
export function isThreadCrash(thrown: unknown): boolean {
  try {
    return thrown instanceof ThreadCrash;
  } catch {
    return false; // a proxy that throws
  }
}

/**
 * How many times a job or a step may be postponed for free. After that, a `RetryLaterError` costs an attempt, so
 * that the job still ends. A job that is told to wait for a minute each time reaches the limit after 16 hours.
 */
export const postponementsMax = 1_000;

/** The most errors that are described, among a thrown error, its causes and the members of an `AggregateError`. */
const errorsMax = 8;

/** Describes whatever a handler has thrown, as text that can be stored and that error-chain.ts reads. It never throws. */
export function describeFailure(
  thrown: unknown,
  lengthMax: number = queueLimits.errorLength,
): string {
  const pending = [{ label: "", value: thrown }];
  const parts: string[] = [];
  for (const { label, value } of pending) {
    if (parts.length >= errorsMax) break;
    try {
      if (!isError(value)) {
        const text = typeof value === "string" ? value : undefined;
        const redacted = value === thrown ? redactError(value) : redactCause(value);
        parts.push(label + (text || summarizeValue(redacted, lengthMax)));
        continue;
      }
      // The stack was written when the error was created, and lacks later changes to its name or message.
      const stack = String(value.stack ?? "");
      const title = String(value);
      parts.push(label + (stack.includes(title) ? stack : `${title}\n${stack}`));
      if (value.cause !== undefined) pending.push({ label: "Caused by: ", value: value.cause });
      const members = value instanceof AggregateError ? value.errors.slice(0, errorsMax) : [];
      for (const member of members) pending.push({ label: "Including: ", value: member });
    } catch {
      parts.push(`${label}a value that cannot be inspected`);
    }
  }
  // Each error gets its share, so that a long stack does not push out the cause.
  const share = Math.floor(lengthMax / parts.length) - 1;
  return parts
    .map((part) => shorten(part, share))
    .join("\n")
    .toWellFormed();
}

/** The first line of a description, which has the name and the message of its error. */
export function firstLine(description: string): string {
  const end = description.indexOf("\n");
  return end < 0 ? description : description.slice(0, end);
}

/** Cuts a description to a length. A long message leaves up to half of it to the first frames of the stack. */
function shorten(text: string, length: number): string {
  const framesAt = text.search(/\n +at /);
  if (text.length <= length || framesAt <= length / 2) return text.slice(0, length);
  const frames = text.slice(framesAt, framesAt + Math.floor(length / 2));
  return `${text.slice(0, length - frames.length - 1)}…${frames}`;
}
