import { type ErrorCode, isMosaikError } from "@mosaik/primitives";

/**
 * The errors whose messages can quote a value of the application, with the text that a span gets instead. Schema
 * libraries and parsers quote what they refuse, and a failed job repeats the error of its last attempt.
 */
const withheldMessages: Partial<Record<ErrorCode, string>> = {
  INVALID_VALUE: "a value does not fit its schema or codec",
  UNREADABLE_VALUE: "a result or a stored value does not fit its schema or codec",
  STEP_FAILED: "a step has failed; see the span of its last attempt",
  JOB_FAILED: "the job has failed; see the span of its last attempt",
};

/** How many errors of a chain of causes are examined. Chains can be circular. */
const causesMax = 8;

/** What a span may record of an error: the error itself, or a copy without the values that mosaik has quoted in it. */
export function exceptionOf(error: Error): Error {
  let cause: unknown = error;
  for (let depth = 0; depth < causesMax && cause instanceof Error; depth++) {
    const withheld = isMosaikError(cause) ? withheldMessages[cause.code] : undefined;
    if (withheld !== undefined) {
      // An application's error keeps its own message. A mosaik error may have shortened the text
      // that it quotes.
      const message = isMosaikError(error)
        ? withheld
        : String(error.message).replaceAll(cause.message, withheld);
      return copyWithMessage(error, message);
    }
    cause = cause.cause;
  }
  return error;
}

/** The copy has no cause, because an SDK may record that too. */
function copyWithMessage(error: Error, message: string): Error {
  // A stack begins with the message, which can have lines that look like frames.
  const lines = String(error.stack).replace(error.message, "").split("\n");
  const frames = lines.filter((line) => /^\s+at /.test(line));
  const stack = [`${error.name}: ${message}`, ...frames].join("\n");
  return { name: error.name, message, stack, ...(isMosaikError(error) && { code: error.code }) };
}
