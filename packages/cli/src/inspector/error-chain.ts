/** One of the errors that a job has stored as text. */
interface ChainedError {
  /** Whether it was thrown, is the cause of an earlier error, or is a member of an `AggregateError`. */
  readonly relation: "thrown" | "cause" | "member";
  /** Its name and its message, which may have several lines. */
  readonly title: string;
  /** The lines of its stack, without the word `at`. */
  readonly frames: readonly string[];
}

/** A thrown error with its causes. */
export interface ErrorChain {
  /** The error with which the failure began. */
  readonly root: ChainedError;
  /** The other errors, from the innermost to the one that was thrown. */
  readonly others: readonly ChainedError[];
}

/** The most characters of a root cause in a table. */
const summaryLengthMax = 300;

/** Takes apart the stored text of an error. Any other text becomes the title of a single error. */
export function parseErrorChain(text: string): ErrorChain {
  const [thrown = "", ...rest] = text.split(/\n(?=Caused by: |Including: )/);
  const first = parseError("thrown", thrown);
  const inner = rest.map((part) =>
    parseError(part.startsWith("Caused by") ? "cause" : "member", part.replace(/^.*?: /, "")),
  );
  const errors = [first, ...inner];
  const cause = inner.findLast(({ relation }) => relation === "cause") ?? first;
  // A refused connection is an `AggregateError` without a message, and only its members say what has happened.
  const isSilent = /^AggregateError:?\s*$/.test(cause.title);
  const root = (isSilent && errors[errors.indexOf(cause) + 1]) || cause;
  return { root, others: errors.filter((error) => error !== root).reverse() };
}

/** The first line of the root cause of a stored error. */
export function summarizeError(text: string): string {
  const [line = ""] = parseErrorChain(text).root.title.split("\n", 1);
  return line.slice(0, summaryLengthMax).toWellFormed();
}

function parseError(relation: ChainedError["relation"], text: string): ChainedError {
  const [title = "", ...frames] = text.split(/\n +at /);
  return { relation, title: title.trimEnd(), frames };
}
