import { builtInTypeOf, isPlainObject } from "./codec/codec.ts";
import { fail, ok, type Result, type Schema, validate } from "./error.ts";
import { formatPath, nonsense, outputSatisfies } from "./unknown-fields.ts";
import { containedItems, copyValue, looksTheSame } from "./value-tree.ts";

// A schema may read a field as something other than what is stored. Either it converts the field, as `trim()` or a
// migration does, or it cannot read the field and puts a fallback in its place, as `catch()` does. A writer that has
// not changed such a field gets the stored value put back, in both cases. The difference matters only where that is
// impossible: a converted field may then be written, and a fallback may not. It is found by experiment: a field has a
// fallback if the output stays the same when something else is stored in it.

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
  return all.ok ? all : putBack(unchanged.filter((path) => reading.isFallback(path)));
}

/** A stored value with the output of its schema, on which experiments are made. */
class Reading {
  readonly #schema: Schema;
  readonly #stored: unknown;
  readonly #output: unknown;
  #experiments = 0;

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
        if (!isWhole.has(name)) isWhole.set(name, this.#ignores(outer, nonsense) ?? false);
        return isWhole.get(name);
      });
      const field = depth < 0 ? path : path.slice(0, depth);
      found.set(JSON.stringify(field), field);
    }
    return [...found.values()];
  }

  isFallback(path: Path): boolean {
    const part = partAt(this.#stored, path);
    // The schema has filtered out the items that it cannot read.
    const [items, kept] = [containedItems(part), containedItems(partAt(this.#output, path))];
    if (items !== undefined && kept !== undefined && kept.length < items.length) return true;
    // A fallback that is written by hand may come after a check of the type, which nonsense does not pass.
    const others: unknown[] = [nonsense];
    if (typeof part === "string") others.push(`${part}?`);
    if (typeof part === "number") others.push(part + (part < 0 ? -1 : 1));
    return others.some((other) => this.#ignores(path, other) ?? true);
  }

  /** Whether the output is the same with something else in a field, or `undefined` if no experiment is left. */
  #ignores(path: Path, other: unknown): boolean | undefined {
    if (++this.#experiments > experimentsMax) return undefined;
    const isSame = (output: unknown): boolean => looksTheSame(output, this.#output);
    // A generated fallback makes every output different. It must then be enough that the schema accepts the change.
    const isRepeatable = () => outputSatisfies(this.#schema, copyValue(this.#stored), isSame);
    const probe = setPart(copyValue(this.#stored), path, other);
    return outputSatisfies(this.#schema, probe, (output) => isSame(output) || !isRepeatable());
  }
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
