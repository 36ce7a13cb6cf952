// Subjects such as `room.42.typing`, and patterns in which `*` stands for one token and a final `>` for one or more.
import { checkType, quoteText, tokenSource as token } from "@mosaik/primitives/internal";
import { subjectLengthMax, subjectTokensMax } from "./config.ts";

const leadingTokens = `{0,${subjectTokensMax - 1}}`;
const subjectForm = new RegExp(String.raw`^${token}(?:\.${token})${leadingTokens}$`, "u");
const patternForm = new RegExp(
  String.raw`^(?:(?:${token}|\*)\.)${leadingTokens}(?:${token}|\*|>)$`,
  "u",
);

/** True if a text is a valid subject. */
export function isSubject(text: string): boolean {
  return text.length <= subjectLengthMax && subjectForm.test(text);
}

/** True if a text is a valid pattern. Every subject is also a pattern. */
export function isPattern(text: string): boolean {
  return text.length <= subjectLengthMax && patternForm.test(text);
}

/**
 * Checks a subject that a caller gave.
 *
 * @throws `TypeError` if it is not a string; `RangeError` if it is not a subject.
 */
export function checkSubject(subject: unknown): asserts subject is string {
  if (typeof subject === "string" && isSubject(subject)) return;
  refuse("subject", subject, '"*" and ">" are wildcards, which only patterns may have');
}

/**
 * Checks a pattern that a caller gave.
 *
 * @throws `TypeError` if it is not a string; `RangeError` if it is not a pattern.
 */
export function checkPattern(pattern: string): void {
  if (typeof pattern === "string" && isPattern(pattern)) return;
  refuse("pattern", pattern, '"*" must be a whole token, and ">" the whole last token');
}

function refuse(what: string, text: unknown, wildcardRule: string): never {
  checkType(`the ${what}`, 'a string such as "room.42"', text, typeof text === "string");
  throw new RangeError(
    `invalid ${what} ${quoteText(String(text))}: expected 1 to ${subjectTokensMax} non-empty tokens separated by dots, such as "room.42", with at most ${subjectLengthMax} characters and no whitespace or control characters; ${wildcardRule}`,
  );
}

/** The index of the first wildcard in a pattern, or -1 if it has none. */
export function firstWildcard(pattern: string): number {
  const star = pattern.indexOf("*");
  return star >= 0 ? star : pattern.indexOf(">");
}

/** True if a pattern matches a subject. */
export function matches(pattern: string, subject: string): boolean {
  const wanted = pattern.split(".");
  const tokens = subject.split(".");
  const fits = pattern.endsWith(">")
    ? tokens.length >= wanted.length
    : tokens.length === wanted.length;
  return fits && wanted.every((each, at) => each === "*" || each === ">" || each === tokens[at]);
}

interface TrieNode<Value> {
  value: Value | undefined;
  children: Map<string, TrieNode<Value>> | undefined;
}

/**
 * A map from valid patterns to values, which finds the patterns that match a subject. The cost of that does not depend
 * on the number of patterns: those without wildcards take one lookup, and the others are in a trie of their tokens.
 */
export class PatternMap<Value extends object> {
  readonly #all = new Map<string, Value>();
  readonly #wildcards: TrieNode<Value> = { value: undefined, children: undefined };

  get size(): number {
    return this.#all.size;
  }

  get(pattern: string): Value | undefined {
    return this.#all.get(pattern);
  }

  keys(): MapIterator<string> {
    return this.#all.keys();
  }

  values(): MapIterator<Value> {
    return this.#all.values();
  }

  set(pattern: string, value: Value): void {
    this.#all.set(pattern, value);
    if (firstWildcard(pattern) < 0) return;
    let node = this.#wildcards;
    for (const each of pattern.split(".")) {
      node.children ??= new Map();
      const child = node.children.get(each) ?? { value: undefined, children: undefined };
      node.children.set(each, child);
      node = child;
    }
    node.value = value;
  }

  delete(pattern: string): void {
    if (!this.#all.delete(pattern) || firstWildcard(pattern) < 0) return;
    prune(this.#wildcards, pattern.split("."), 0);
  }

  /** The values of all patterns that match a valid subject. */
  match(subject: string): Value[] {
    const literal = this.#all.get(subject);
    // A literal allocates one slot, whereas the first `push` to an empty array allocates seventeen.
    const found = literal === undefined ? [] : [literal];
    if (this.#wildcards.children !== undefined) collect(this.#wildcards, subject, 0, found);
    return found;
  }
}

/** Collects the values below a node that match the tokens of a subject from the index `from` on. */
function collect<Value>(
  node: TrieNode<Value> | undefined,
  subject: string,
  from: number,
  into: Value[],
): void {
  if (node === undefined) return;
  if (from > subject.length) {
    if (node.value !== undefined) into.push(node.value);
    return;
  }
  const { children } = node;
  if (children === undefined) return;
  const rest = children.get(">")?.value;
  if (rest !== undefined) into.push(rest);
  const dot = subject.indexOf(".", from);
  const end = dot < 0 ? subject.length : dot;
  collect(children.get(subject.slice(from, end)), subject, end + 1, into);
  collect(children.get("*"), subject, end + 1, into);
}

/** Removes the value at a path, and the nodes that have become empty. Returns true if `node` is empty now. */
function prune<Value>(node: TrieNode<Value>, tokens: readonly string[], depth: number): boolean {
  const next = tokens[depth];
  if (next === undefined) node.value = undefined;
  else {
    const child = node.children?.get(next);
    if (child !== undefined && prune(child, tokens, depth + 1)) node.children?.delete(next);
    if (node.children?.size === 0) node.children = undefined;
  }
  return node.value === undefined && node.children === undefined;
}
