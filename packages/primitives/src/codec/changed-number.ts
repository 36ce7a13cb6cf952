/** A number in a JSON text that JavaScript cannot hold. */
interface ChangedNumber {
  /** The keys and indexes that lead to it. */
  readonly path: readonly string[];
  /** The number as the text has it. */
  readonly source: string;
}

/**
 * Finds the first number in valid JSON that parsing would change. An integer has changed if it would be written with
 * other digits, so all that `JSON.stringify` writes passes. Other numbers are approximate in every language, so they
 * only have to be finite.
 */
export function findChangedNumber(json: string): ChangedNumber | undefined {
  // Parsing with a reviver is slow, so it is only done if the text may have such a number.
  return /\d{16}|\d[eE]\+?\d{3}/.test(json) ? JSON.parse(json, firstChanged) : undefined;
}

/**
 * Refuses valid JSON from a person if parsing would change one of its numbers, such as a 64-bit id.
 *
 * @throws `RangeError`, which names the number.
 */
export function checkJsonNumbers(json: string): void {
  const changed = findChangedNumber(json);
  if (changed === undefined) return;
  throw new RangeError(
    `the number ${changed.source.slice(0, 64)} is too large for JavaScript to keep exactly: write it as a string, in double quotes`,
  );
}

/** A reviver that replaces each value with its first changed number, or with `undefined`. */
function firstChanged(
  _key: string,
  value: unknown,
  context?: { source?: string },
): ChangedNumber | undefined {
  if (typeof value === "number") {
    const source = context?.source ?? "";
    const isRounded = /^-?\d{16,}$/.test(source) && String(value) !== source;
    return isRounded || !Number.isFinite(value) ? { path: [], source } : undefined;
  }
  if (typeof value !== "object" || value === null) return undefined;
  // The members have been revived already, and those that became `undefined` are gone.
  const [found] = Object.entries(value as Record<string, ChangedNumber>);
  return found && { ...found[1], path: [found[0], ...found[1].path] };
}
