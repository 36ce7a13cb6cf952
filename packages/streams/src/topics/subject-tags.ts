// How applications build subjects and patterns. A string may contain the text of a user, so it never has wildcards.
import { fillTemplate, quoteText } from "@mosaik/primitives/internal";
import { checkPattern, checkSubject, firstWildcard } from "./subjects.ts";

/** A registered symbol, so that a second copy of mosaik recognises a pattern after a hot reload. JSON cannot have it. */
const patternText: unique symbol = /* @__PURE__ */ Symbol.for("mosaik.pattern-text");

/** A subject that may have wildcards, for `subscribe`, `list` and `watch`. The tag {@link pattern} makes it. */
export interface SubjectPattern {
  /** Tells a pattern from data that a user has sent. */
  readonly [patternText]: string;
  /** Returns the pattern as text, such as `room.*`. */
  toString(): string;
}

/**
 * A template tag that builds a subject, and checks that each inserted value is one token. A value
 * that comes from a user then cannot name somebody else's subject, as `ann.private` would in
 * `user.${name}`.
 *
 * Encode other text, such as an email address, with `Buffer.from(text).toString("base64url")`.
 *
 * @param values - Integers, or strings that are not empty and have no dots, `*`, `>`, whitespace or
 * control characters. A dot must stand between any two values.
 * @throws `RangeError` if a value is not one token, or the result is not a subject. `TypeError` if a
 * value has another type, or the tag is called as a function.
 * @example
 * ```ts
 * const roomId = 42;
 * await node.topics.publish(Chat, subject`room.${roomId}`, { text: "hello" });
 * ```
 */
export function subject(
  literals: TemplateStringsArray,
  ...values: readonly (string | number | bigint)[]
): string {
  const text = fillTemplate("subject", literals, values);
  checkSubject(text);
  return text;
}

/**
 * A template tag that builds a pattern, in which `*` matches one token, and a final `>` matches one
 * or more tokens. Only the template itself can have wildcards: each inserted value must be one
 * token, as in {@link subject}.
 *
 * @throws `RangeError` if a value is not one token, or the result is not a pattern. `TypeError` if a
 * value is neither a string nor a number, or the tag is called as a function.
 * @example
 * ```ts
 * const roomId = 42;
 * await node.topics.subscribe(Chat, pattern`room.${roomId}.*`, {
 *   onMessage: ({ value }) => console.log(value.text),
 * });
 * ```
 */
export function pattern(
  literals: TemplateStringsArray,
  ...values: readonly (string | number | bigint)[]
): SubjectPattern {
  return parseTrustedPattern(fillTemplate("pattern", literals, values));
}

/**
 * Makes a pattern from text that you trust, such as your configuration or an operator's command.
 * **Whoever writes any part of the text can match every subject**, so insert values from users with
 * {@link pattern} instead.
 *
 * @throws `TypeError` if the text is not a string. `RangeError` if it is not a pattern.
 * @example
 * ```ts
 * const audited = parseTrustedPattern(process.env["AUDITED_SUBJECTS"] ?? "room.>");
 * await node.topics.subscribe(Chat, audited, { onMessage: (message) => console.log(message) });
 * ```
 */
export function parseTrustedPattern(text: string): SubjectPattern {
  checkPattern(text);
  return { [patternText]: text, toString: () => text };
}

/**
 * The text of the subject or the pattern that a caller wants to read.
 *
 * @throws `TypeError` if it is neither a string nor a pattern. `RangeError` if a string is not a subject.
 */
export function textOfSubjects(subjects: string | SubjectPattern): string {
  if (typeof subjects === "object" && subjects !== null && patternText in subjects)
    return subjects[patternText];
  if (typeof subjects === "string" && firstWildcard(subjects) >= 0) {
    throw new RangeError(
      `invalid subject ${quoteText(subjects)}: a string is a literal subject, and cannot have "*" or ">". For wildcards, use the tag pattern, as in pattern\`room.\${id}.*\`, or parseTrustedPattern() for text that no user can influence`,
    );
  }
  // Any other object is refused here too.
  checkSubject(subjects);
  return subjects;
}
