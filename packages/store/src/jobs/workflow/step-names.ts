import { superjsonCodec } from "@mosaik/primitives";
import { checkType } from "@mosaik/primitives/internal";
import { queueLimits } from "../queue/operations/limits.ts";
import { checkStepName } from "./define-signal.ts";

/** The entries of the option `steps`, and the names that they stand for. */
export class StepNames {
  readonly entries: readonly string[];
  readonly #entries: ReadonlySet<string>;
  /** For each entry with a `*`, the texts around its stars. */
  readonly #patterns: readonly (readonly string[])[];
  #encoded: Uint8Array | undefined;

  constructor(entries: readonly string[]) {
    this.entries = entries;
    this.#entries = new Set(entries);
    this.#patterns = entries.filter((entry) => entry.includes("*")).map((one) => one.split("*"));
  }

  /** Returns `undefined` for bytes that are no list of names. */
  static decode(bytes: Uint8Array): StepNames | undefined {
    const decoded = superjsonCodec.decode(bytes);
    if (!decoded.ok || !Array.isArray(decoded.value)) return undefined;
    const isText = decoded.value.every((entry) => typeof entry === "string");
    return isText ? new StepNames(decoded.value) : undefined;
  }

  /** The list as a job stores it. All jobs of a worker share these bytes. */
  get encoded(): Uint8Array {
    this.#encoded ??= superjsonCodec.encode(this.entries);
    return this.#encoded;
  }

  /**
   * Whether an entry stands for a name. For an entry of another list, it tells whether this list has all the names that
   * the entry stands for, because only a `*` matches a `*`.
   */
  has(name: string): boolean {
    return this.#entries.has(name) || this.#patterns.some((texts) => matches(texts, name));
  }
}

/** Checks the option `steps`. An empty list counts as none. @throws `TypeError` or `RangeError`. */
export function readStepNames(steps: readonly string[] | undefined): StepNames | undefined {
  if (steps === undefined) return undefined;
  const expected = 'an array of names, such as ["charge", "remind:*"]';
  checkType("steps of work()", expected, steps, Array.isArray(steps));
  const entries = new Set<string>();
  let length = 0;
  for (const entry of steps) {
    const text =
      'a string, such as "charge", "remind:*" with a * for any text, or the name of a signal';
    checkType(`steps[${entries.size}] of work()`, text, entry, typeof entry === "string");
    checkStepName(`steps[${entries.size}]`, entry);
    if (entries.has(entry)) throw new RangeError(`steps of work() has "${entry}" twice`);
    entries.add(entry);
    length += entry.length;
  }
  if (length > queueLimits.stepListLength) {
    throw new RangeError(
      `the names in steps of work() have ${length} characters together, but at most ${queueLimits.stepListLength} ` +
        'are allowed, because every job stores them; list similar names with a *, as in "remind:*"',
    );
  }
  return entries.size === 0 ? undefined : new StepNames([...entries]);
}

/** Whether a name consists of some texts with anything between them. Taking the first place of each never needs a second try. */
function matches(texts: readonly string[], name: string): boolean {
  const [first = "", last = ""] = [texts[0], texts.at(-1)];
  if (!name.startsWith(first) || !name.endsWith(last)) return false;
  let end = first.length;
  for (const text of texts.slice(1, -1)) {
    const at = name.indexOf(text, end);
    if (at < 0) return false;
    end = at + text.length;
  }
  return end + last.length <= name.length;
}
