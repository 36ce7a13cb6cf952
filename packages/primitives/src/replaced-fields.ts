import { builtInTypeOf, isPlainObject } from "./codec/codec.ts";
import { fail, ok, type Result, type Schema, validate } from "./error.ts";
import { formatPath, nonsense, outputSatisfies } from "./unknown-fields.ts";
import { containedItems, copyValue, looksTheSame } from "./value-tree.ts";

// A schema may read a field as something other than what is stored. Either it converts the field, as `trim()` or a
// migration does, or it cannot read the field and puts a fallback in its place, as `catch()` does. A writer that has
// not changed such a field gets the stored value put back, in both cases. The difference matters only where that is
// impossible: a converted field may then be written, and a fallback may not. A field counts as having a fallback unless
// experiments show a conversion. Refusing every replaced field would be simpler, but would stop all migrations.

/** The names and indexes that lead from a value to one of its parts. */
type Path = readonly (string | number)[];

/**
 * How many experiments one value gets. Each costs a run of the schema, and a list can have any number of replaced
 * fields. Further fields count as fallbacks, which can only cause a refusal.
 */
const experimentsMax = 256;

/** Whether the output of a schema differs from a stored value by more than added and missing fields. */
export function hasReplacedFields(stored: unknown, output: unknown): boolean {
  return replacedFields(stored, output).length > 0;
}

/**
 * Returns the paths of the fields that a schema cannot read, and for which it returns a fallback. The path of the whole
 * value is the empty string.
 *
 * @example
 * ```ts
 * import { findFallbacks } from "@mosaik/primitives/internal";
 *
 * const Order = z.object({ status: z.enum(["open", "paid"]).catch("open") });
 * console.log(findFallbacks(Order, { status: "refunded" })); // [ 'status' ]
 * ```
 */
export function findFallbacks(schema: Schema, stored: unknown): string[] {
  const read = validate(schema, copyValue(stored));
  if (!read.ok) return [];
  const reading = new Reading(schema, stored, read.value);
  return reading
    .fields()
    .filter((path) => reading.isFallback(path))
    .map(formatPath);
}

/**
 * Puts the stored values back into the fields of `next` that the schema has replaced and the writer has not changed.
 * `stored` and `next` are inputs of the schema, and are not changed.
 *
 * @param seen - the outputs that the writer has got for `stored`. A generated fallback, such as the present date, cannot
 * be recognised without them.
 * @returns The value to store, which is `next` itself if nothing was put back, or else the paths of the fields in which
 * a fallback would replace stored data.
 * @example
 * ```ts
 * import { restoreReplacedFields } from "@mosaik/primitives/internal";
 *
 * const Order = z.object({ status: z.enum(["open", "paid"]).catch("open"), note: z.string() });
 * const stored = { status: "refunded", note: "" };
 * console.log(restoreReplacedFields(Order, stored, { status: "open", note: "called" }));
 * // { ok: true, value: { status: 'refunded', note: 'called' } }
 * ```
 */
export function restoreReplacedFields(
  schema: Schema,
  stored: unknown,
  next: unknown,
  seen: readonly unknown[] = [],
): Result<unknown, string[]> {
  const read = validate(schema, copyValue(stored));
  if (!read.ok) return ok(next);
  const reading = new Reading(schema, stored, read.value);
  const fields = reading.fields();
  if (fields.length === 0) return ok(next);
  const intended = validate(schema, copyValue(next));
  if (!intended.ok) return ok(next);

  const outputs = [...seen, read.value];
  const grownLists = new Map<unknown, boolean>();
  const fates = Map.groupBy(fields, (path) => fateOf(path, outputs, intended.value, grownLists));
  const endangered = (fates.get("in-doubt") ?? []).filter((path) => reading.isFallback(path));
  if (endangered.length > 0) return fail(endangered.map(formatPath));

  /** Fails if the writer's own schema would read the result as something else than the writer has meant. */
  const putBack = (paths: readonly Path[]): Result<unknown, string[]> => {
    if (paths.length === 0) return ok(next);
    const restored = withParts(next, paths, stored);
    const isIntended = (output: unknown): boolean => {
      if (looksTheSame(output, intended.value)) return true;
      const again = validate(schema, copyValue(stored));
      const generated = paths.filter(
        (path) =>
          again.ok && !looksTheSame(partAt(again.value, path), partAt(intended.value, path)),
      );
      return looksTheSame(withParts(output, generated, intended.value), intended.value);
    };
    return outputSatisfies(schema, copyValue(restored), isIntended)
      ? ok(restored)
      : fail(paths.map(formatPath));
  };
  const unchanged = fates.get("unchanged") ?? [];
  const all = putBack(unchanged);
  // The converted fields of a migration belong together: an old version number would not fit the new fields.
  if (all.ok) return all;
  return putBack(unchanged.filter((path) => reading.isFallback(path, () => putBack([path]).ok)));
}

/** A stored value with the output of its schema, on which experiments are made. */
class Reading {
  readonly #schema: Schema;
  readonly #stored: unknown;
  readonly #output: unknown;
  #experiments = 0;
  #isRepeatable: boolean | undefined;

  constructor(schema: Schema, stored: unknown, output: unknown) {
    this.#schema = schema;
    this.#stored = stored;
    this.#output = output;
  }

  /** The replaced fields. An object or a list that has one fallback as a whole is a single field. */
  fields(): Path[] {
    const found = new Map<string, Path>();
    const isWhole = new Map<string, boolean>();
    for (const path of replacedFields(this.#stored, this.#output)) {
      const depth = path.findIndex((_, length) => {
        const outer = path.slice(0, length);
        const name = JSON.stringify(outer);
        if (!isWhole.has(name)) isWhole.set(name, this.#try(outer, nonsense) === "ignored");
        return isWhole.get(name);
      });
      const field = depth < 0 ? path : path.slice(0, depth);
      found.set(JSON.stringify(field), field);
    }
    return [...found.values()];
  }

  /**
   * @param standsAlone - whether the stored and the read form of the field can take each other's place. That is not so
   * for the version number of a migration, which belongs with the other fields.
   */
  isFallback(path: Path, standsAlone?: () => boolean): boolean {
    const [part, result] = [partAt(this.#stored, path), partAt(this.#output, path)];
    // The schema has filtered the items, and those that are left cannot be compared.
    if (containedItems(part) !== undefined && containedItems(result) !== undefined) return true;
    if (this.#ignores(path, nonsense)) return true;
    // A fallback that is written by hand may come after a check, which only a similar value passes.
    const isCompound = sizeOf(part) > 0;
    let isConverted = false;
    for (const other of similarTo(part)) {
      if (looksTheSame(other, result)) continue;
      const effect = this.#try(path, other);
      // A conversion of an object need not use all of it, so one part that matters is enough.
      if (effect === "converted" && isCompound) return false;
      if (effect === "untried" || (effect === "ignored" && !isCompound)) return true;
      isConverted ||= effect === "converted";
    }
    if (isConverted) return false;
    if (part === null || part === "") return false; // there is nothing to lose
    return standsAlone?.() ?? this.#ignores(path, result);
  }

  /** Whether the output is, or may be, the same with something else in a field. */
  #ignores(path: Path, other: unknown): boolean {
    const effect = this.#try(path, other);
    return effect === "ignored" || effect === "untried";
  }

  /** Finds out what the schema does with something else in a field. */
  #try(path: Path, other: unknown): "ignored" | "converted" | "unclear" | "untried" {
    if (++this.#experiments > experimentsMax) return "untried";
    let output: unknown;
    const probe = setPart(copyValue(this.#stored), path, copyValue(other));
    const isAccepted = outputSatisfies(this.#schema, probe, (found) => {
      output = found;
      return true;
    });
    if (!isAccepted) return "unclear";
    const isSame = (found: unknown): boolean => looksTheSame(found, this.#output);
    // A generated fallback makes every output different. It must then be enough that the schema accepts the change.
    this.#isRepeatable ??= outputSatisfies(this.#schema, copyValue(this.#stored), isSame);
    if (isSame(output) || !this.#isRepeatable) return "ignored";
    return looksTheSame(partAt(output, path), other) ? "unclear" : "converted";
  }
}

/** Values of the same form that differ in one place. */
function* similarTo(value: unknown): Generator<unknown> {
  if (typeof value === "boolean") yield !value;
  for (const step of [1, 7]) {
    if (typeof value === "number") yield value + (value < 0 ? -step : step);
    else if (typeof value === "string") yield shifted(value, step);
    else if (value instanceof Date) yield new Date(value.getTime() + step * 86_400_000);
  }
  const parts = isPlainObject(value) ? Object.entries(value) : containedItems(value)?.entries();
  for (const [name, part] of parts ?? []) {
    for (const similar of similarTo(part)) yield setPart(copyValue(value), [name], similar);
    if (isPlainObject(value))
      yield Object.fromEntries(Object.entries(value).filter(([other]) => other !== name));
  }
}

/** Replaces the first letter or digit of a text by a later one, so that its length and pattern stay. */
function shifted(text: string, step: number): string {
  const result = text.replace(/[0-9a-z]/i, (old) => {
    const [first, count] = old <= "9" ? [48, 10] : [old <= "Z" ? 65 : 97, 26];
    return String.fromCharCode(first + ((old.charCodeAt(0) - first + step) % count));
  });
  return result === text ? text + step : result;
}

/** The innermost parts of a stored value that have a counterpart in the output, and differ from it. */
function replacedFields(
  stored: unknown,
  output: unknown,
  path: (string | number)[] = [],
  found: Path[] = [],
): Path[] {
  if (stored === output || stored === undefined) return found;
  const visit = (step: string | number, part: unknown, counterpart: unknown): void => {
    path.push(step);
    replacedFields(part, counterpart, path, found);
    path.pop();
  };
  if (isPlainObject(stored) && isPlainObject(output)) {
    for (const name in stored)
      if (Object.hasOwn(output, name)) visit(name, stored[name], output[name]);
    return found;
  }
  const [items, results] = [containedItems(stored), containedItems(output)];
  if (items !== undefined && items.length === results?.length)
    for (const [index, item] of items.entries()) visit(index, item, results[index]);
  else if (!looksTheSame(stored, output)) found.push([...path]);
  return found;
}

/**
 * What the writer has done to a field. It is in doubt if it has lost its place in a list, or if it is an object or a
 * list that the writer may have built on what it has read.
 *
 * @param grownLists - remembers for each list of the new value whether it begins with the items that were read.
 */
function fateOf(
  path: Path,
  outputs: readonly unknown[],
  intended: unknown,
  grownLists: Map<unknown, boolean>,
): "unchanged" | "changed" | "in-doubt" {
  let [before, after] = [outputs, intended];
  for (const step of path) {
    // The writer has removed what was around the field.
    if (sizeOf(after) === 0) return "changed";
    if (typeof step === "number") {
      // Items have no identity, so an index means the same item only if the list has just grown.
      if (!grownLists.has(after))
        grownLists.set(
          after,
          before.some((list) => beginsWith(after, list)),
        );
      if (!grownLists.get(after)) return "in-doubt";
    }
    [before, after] = [before.map((one) => partAt(one, [step])), partAt(after, [step])];
  }
  if (before.some((one) => looksTheSame(one, after))) return "unchanged";
  const isContainer = (one: unknown) => isPlainObject(one) || containedItems(one) !== undefined;
  return before.some(isContainer) && sizeOf(after) > 0 ? "in-doubt" : "changed";
}

/** The number of fields of an object, or of items of a list. Anything else has none. */
function sizeOf(value: unknown): number {
  return (isPlainObject(value) ? Object.keys(value) : containedItems(value))?.length ?? 0;
}

function beginsWith(list: unknown, start: unknown): boolean {
  const items = containedItems(list) ?? [];
  return containedItems(start)?.every((item, index) => looksTheSame(item, items[index])) ?? false;
}

function partAt(value: unknown, path: Path): unknown {
  let part = value;
  for (const step of path) {
    if (typeof step === "number") part = containedItems(part)?.[step];
    else part = isPlainObject(part) ? part[step] : undefined;
  }
  return part;
}

/** A copy of a value that has some parts of another value. */
function withParts(value: unknown, paths: readonly Path[], source: unknown): unknown {
  let result = copyValue(value);
  for (const path of paths) result = setPart(result, path, copyValue(partAt(source, path)));
  return result;
}

/** Returns a value with one part replaced. It changes objects and arrays in place. */
function setPart(value: unknown, [step, ...rest]: Path, part: unknown): unknown {
  if (step === undefined) return part;
  if (typeof step === "string") {
    if (isPlainObject(value)) value[step] = setPart(value[step], rest, part);
    return value;
  }
  const items = containedItems(value) as unknown[] | undefined; // the array itself, or a new one
  if (items === undefined) return value;
  items[step] = setPart(items[step], rest, part);
  if (Array.isArray(value)) return value;
  if (builtInTypeOf(value) === "Set") return new Set(items);
  // An experiment may have put nonsense in the place of a whole entry.
  return new Map(
    items.map((entry) => (Array.isArray(entry) ? [entry[0], entry[1]] : [entry, entry])),
  );
}
