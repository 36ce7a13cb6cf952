// An error is stored as one text with its stacks. Applications pass jobs on to their users, so they get it in two fields.

/** A line that V8 writes as `at run (a.js:1:2)`, possibly cut by the limit of the text, or another engine as `run@a.js:1:2`. */
const frame = /^ +(?:at |at?$|$)|^[^@]*@(?:\S+:\d+:\d+|\[native code\])$|^[^\s@]*@\w+:\/\//;

/** The stored text of an error without the frames of its stacks. Names, messages and causes remain. */
export function withoutStacks(stored: string): string {
  const lines = stored.split("\n").filter((line, at) => at === 0 || !frame.test(line));
  return lines.join("\n").trimEnd();
}

/**
 * Moves the stored text of a snapshot's `error` to `errorStack`, and leaves the text without stacks. Call it last:
 * `errorStack` is not enumerable, so that JSON leaves it out, and a spread loses it too.
 */
export function hideStack<Snapshot extends { readonly error?: string | undefined }>(
  snapshot: Snapshot,
): Snapshot {
  const { error } = snapshot;
  if (error === undefined) return snapshot;
  const shown = { ...snapshot, error: withoutStacks(error) };
  return Object.defineProperty(shown, "errorStack", { value: error });
}
