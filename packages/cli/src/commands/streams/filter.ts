import { isSameValue } from "@mosaik/primitives/internal";
import { parseValue } from "@mosaik/store/internal";
import { CliError } from "../../errors.ts";

/** A predicate on items. */
export type Where = (item: unknown) => boolean;

const form = /^\s*(\.|[\w$-]+(?:\.[\w$-]+)*)\s*(==|!=|>=|<=|>|<)\s*(.+?)\s*$/s;

/**
 * Parses a condition on items, such as `celsius >= 21`, `sensor.id == "a"` or `. != 3`: the path of
 * a field or `.` for the item itself, a comparison, and a value as JSON, superjson or plain text.
 * Numbers, bigints, strings and dates are ordered, each only with their own type.
 *
 * @throws `USAGE` if the text is not a condition.
 */
export function parseFilter(text: string): Where {
  const [, path, comparison, value] = form.exec(text) ?? [];
  if (path === undefined || comparison === undefined || value === undefined) {
    const hint = "--filter 'celsius >= 21'";
    throw new CliError("USAGE", `'${text}' is not a condition: expected PATH COMPARISON VALUE`, {
      hint,
    });
  }
  const names = path === "." ? [] : path.split(".");
  const expected = parseOperand(value);
  return (item) => holds(fieldOf(item, names), comparison, expected);
}

function parseOperand(text: string): unknown {
  try {
    return parseValue(text);
  } catch (cause) {
    // Taken as a text, a number that is too large would silently match no number.
    if (cause instanceof RangeError) throw new CliError("USAGE", cause.message, { cause });
    return text;
  }
}

function fieldOf(item: unknown, names: readonly string[]): unknown {
  let field = item;
  for (const name of names) {
    if (typeof field !== "object" || field === null || !Object.hasOwn(field, name))
      return undefined;
    field = (field as Record<string, unknown>)[name]; // the field exists
  }
  return field;
}

function isOrdered(value: unknown): value is number | bigint | string | Date {
  return value instanceof Date || ["number", "bigint", "string"].includes(typeof value);
}

function holds(field: unknown, comparison: string, expected: unknown): boolean {
  if (comparison === "==") return field === expected || isSameValue(field, expected);
  if (comparison === "!=") return !holds(field, "==", expected);
  if (!isOrdered(field) || !isOrdered(expected) || typeof field !== typeof expected) return false;
  if (comparison === ">=") return field >= expected;
  if (comparison === "<=") return field <= expected;
  return comparison === ">" ? field > expected : field < expected;
}
