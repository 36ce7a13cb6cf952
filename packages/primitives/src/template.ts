// What the tags `subject`, `pattern` and `grant` have in common. The literal text of a template is the programmer's,
// whereas an inserted value may come from a user, and so must not change what the rest of the text means.
import { checkType } from "./error.ts";

/** The source of a regular expression, with the flag `u`, for one token of a subject. */
export const tokenSource: string = String.raw`[^\s.*>\p{Cc}\p{Cs}]+`;

const tokenForm = /* @__PURE__ */ new RegExp(`^${tokenSource}$`, "u");

/** An error shows at most this many characters of a text, which may be a user's and of any length. */
const shownLengthMax = 80;

/** Quotes a text for an error message. */
export function quoteText(text: string): string {
  return JSON.stringify(text.length > shownLengthMax ? `${text.slice(0, shownLengthMax)}…` : text);
}

/**
 * Joins the arguments of a template tag, and checks that each inserted value is one token.
 *
 * @param tag - The name of the tag, for errors.
 * @param separatorsAfter - The characters that end a token which follows a given text. Default: the dot.
 * @throws `TypeError` if the tag was called as a function, or a value is neither a string nor a number. `RangeError` if a
 * value is not one token, or the template does not separate it from the next value or wildcard.
 */
export function fillTemplate(
  tag: string,
  literals: TemplateStringsArray,
  values: readonly unknown[],
  separatorsAfter: (text: string) => readonly string[] = () => ["."],
): string {
  checkTagged(tag, literals, values);
  let text = literals[0] ?? "";
  for (const [index, value] of values.entries()) {
    const separators = separatorsAfter(text);
    const token = tokenOf(tag, value, separators);
    const next = literals[index + 1] ?? "";
    // Otherwise `${a}-${b}` would be the same for different values, and `${id}*` would cover longer ids.
    const needsSeparator = index < values.length - 1 || next.includes("*");
    if (needsSeparator && !separators.some((each) => next.includes(each))) {
      throw new RangeError(
        `${tag}\`${literals.join("…")}\` does not say where an inserted value ends: put a dot between it and the next value or "*"`,
      );
    }
    text += token + next;
  }
  return text;
}

function checkTagged(
  tag: string,
  literals: TemplateStringsArray,
  values: readonly unknown[],
): void {
  // Parsed JSON can be a list of strings, but it cannot give that list the property `raw`.
  const isTagged = Array.isArray(literals) && Array.isArray(literals.raw);
  if (!isTagged || literals.length !== values.length + 1) {
    throw new TypeError(
      `${tag} is a template tag, and cannot check a text that is already joined: write ${tag}\`…\` without parentheses`,
    );
  }
  // A tagged template may have an invalid escape, such as `\u`, and gets `undefined` for that part.
  if (literals.some((literal) => typeof literal !== "string"))
    throw new TypeError(`${tag}\`${literals.raw.join("…")}\` has an invalid escape sequence`);
}

function tokenOf(tag: string, value: unknown, separators: readonly string[]): string {
  const name = `a value in ${tag}\`…\``;
  const isPrintable = ["string", "number", "bigint"].includes(typeof value);
  checkType(name, "a string or an integer", value, isPrintable);
  // Ids that failed to parse would all share the token "NaN", and larger integers are rounded to each other.
  if (typeof value === "number" && !Number.isSafeInteger(value))
    throw new RangeError(`${name} must be a string or a safe integer, got ${value}`);
  const token = String(value);
  if (tokenForm.test(token) && !separators.some((each) => token.includes(each))) return token;
  const refused = [...separators, "*", ">"].map((each) => `"${each}"`).join(", ");
  throw new RangeError(
    `${name} must be one token, got ${quoteText(token)}: expected at least one character, and no ${refused}, whitespace or control characters. Insert an id, or encode the text, for example in base64url`,
  );
}
