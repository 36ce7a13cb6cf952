// Reads the text that `describeFailure` writes. Data nodes group dead letters by the result, so it must be deterministic,
// and take linear time for any text.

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

/** Takes apart the stored text of an error. Any other text becomes the title of a single error. */
export function parseErrorChain(text: string): ErrorChain {
  const [thrown = "", ...rest] = text.split(/\n(?=Caused by: |Including: )/);
  const first = parseError("thrown", thrown);
  const inner = rest.map((part) =>
    parseError(part.startsWith("Caused by") ? "cause" : "member", part.replace(/^.*?: /, "")),
  );
  const errors = [first, ...inner];
  const cause = inner.findLast(({ relation }) => relation === "cause") ?? first;
  // A refused connection and `Promise.any` throw an `AggregateError`, of which only the members say what has happened.
  const isSilent = /^AggregateError(?: \[\w+\])?:?(?: All promises were rejected)?$/.test(
    cause.title,
  );
  const root = (isSilent && errors[errors.indexOf(cause) + 1]) || cause;
  return { root, others: errors.filter((error) => error !== root).reverse() };
}

/** The titles of the error that was thrown and of its root cause. `cause` is missing if the two are the same error. */
export function errorTitles(text: string): { readonly error: string; readonly cause?: string } {
  const { root, others } = parseErrorChain(text);
  const thrown = others.find(({ relation }) => relation === "thrown");
  return thrown ? { error: thrown.title, cause: root.title } : { error: root.title };
}

function parseError(relation: ChainedError["relation"], text: string): ChainedError {
  // V8 writes a frame as `at run (a.js:1:2)`, and other engines as `run@a.js:1:2`.
  const [title = "", ...frames] = text.split(/\n +at |\n(?=[^\s@]*@\S*:\d)/);
  return { relation, title: title.trimEnd(), frames };
}
