/** Digits, in groups of three or not, and decimals. `1,5` does not match, as it may mean one and a half. */
const numberPattern = /^[-+]?(?:\d+|[1-9]\d{0,2}(?:[,_\s]\d{3})+)(?:\.\d+)?$/;

/**
 * Reads a number that a person has typed or pasted, also as the page prints it: `1,000`. Returns `undefined` for
 * any other text, and for a whole number that would lose digits.
 */
export function parseNumber(text: string): number | undefined {
  const trimmed = text.trim();
  if (!numberPattern.test(trimmed)) return undefined;
  const number = Number(trimmed.replace(/[,_\s]/g, ""));
  return Math.abs(number) <= Number.MAX_SAFE_INTEGER ? number : undefined;
}

/** Like {@link parseNumber}, for a whole number from 0 on, such as an offset or an index. */
export function parseCount(text: string): number | undefined {
  return /[-.]/.test(text) ? undefined : parseNumber(text);
}

/** What to say beside a field that {@link parseCount} cannot read. An empty field has no problem. */
export function countProblem(text: string): string | undefined {
  if (text.trim() === "" || parseCount(text) !== undefined) return undefined;
  return "Type a whole number from 0 on, such as 1,000.";
}
