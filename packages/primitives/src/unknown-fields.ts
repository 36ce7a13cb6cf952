import { isPlainObject } from "./codec/codec.ts";
import { fail, ok, type Result, type Schema, validate } from "./error.ts";
import { containedItems, copyValue, isSameValue, looksTheSame } from "./value-tree.ts";

// A stored value may have fields that only another release knows. A Standard Schema does not list its fields, so they
// are found by experiment: a field is unknown if the output lacks it, and is the same whatever the field holds,
// and without it.

type Fields = Record<string, unknown>;

/** A field of a stored value. */
interface Field {
  /** The object that has the field. */
  readonly owner: Fields;
  readonly name: string;
  /** The names and indexes that lead from the value to the owner. */
  readonly path: (string | number)[];
  /** Whether the field lies within another field that a transform has renamed or consumed. */
  readonly isMoved: boolean;
}

/**
 * How many renamed or consumed fields of a value are examined. Each costs runs of the schema, and a transform of a
 * record can have any number of them. Further fields count as known.
 */
const knownFieldsMax = 256;

/** No schema that looks at a field takes this for the stored value. */
export const nonsense: unique symbol = Symbol("not a value");

/**
 * Returns the paths of the fields that a schema strips from a value without looking at them, such as `address.zip`.
 *
 * @param output - what the schema has made of the value.
 * @param known - a memory for calls with one schema, which saves a schema that renames fields its experiments.
 * @example
 * ```ts
 * import { findUnknownFields } from "@mosaik/primitives/internal";
 *
 * const Order = z.object({ cents: z.int() });
 * const stored = { cents: 900, currency: "USD" };
 * console.log(findUnknownFields(Order, stored, Order.parse(stored))); // [ 'currency' ]
 * ```
 */
export function findUnknownFields(
  schema: Schema,
  stored: unknown,
  output: unknown,
  known?: Set<string>,
): string[] {
  if (missingFields(stored, output) === undefined) return [];
  // The output may share objects with the stored value, and must not see the experiments.
  return unknownFields(schema, copyValue(stored), output, known).map(formatField);
}

/**
 * Copies the fields that a schema strips from `stored` into `next`, the value that replaces it. Both are inputs of the
 * schema, and both may be changed. A field stays behind if the object that had it was removed.
 *
 * @returns Whether `next` has gained a field, or else the paths of the fields that have no certain place in it.
 * @example
 * ```ts
 * import { restoreUnknownFields } from "@mosaik/primitives/internal";
 *
 * const next = { cents: 800 };
 * restoreUnknownFields(z.object({ cents: z.int() }), { cents: 900, currency: "USD" }, next);
 * console.log(next); // { cents: 800, currency: 'USD' }
 * ```
 */
export function restoreUnknownFields(
  schema: Schema,
  stored: unknown,
  next: unknown,
): Result<boolean, string[]> {
  const read = validate(schema, copyValue(stored));
  const fields = read.ok ? unknownFields(schema, stored, read.value) : [];
  if (fields.length === 0) return ok(false);
  const intended = validate(schema, copyValue(next));

  const values = fields.map(({ owner, name }) => owner[name]);
  for (const { owner, name } of fields) delete owner[name];
  const keptLists = new Set<unknown>();
  const owners = fields.map((field) => newOwnerOf(field, stored, next, keptLists));
  const homeless = fields.filter((_, at) => owners[at] === "ambiguous");
  if (homeless.length > 0) return fail(homeless.map(formatField));
  for (const [at, { name }] of fields.entries()) {
    const owner = owners[at];
    if (typeof owner === "object" && owner[name] === undefined) owner[name] = values[at];
  }

  // The new value may belong to another alternative of a union, to which one of these names means something.
  const isHarmless = (output: unknown) => intended.ok && looksTheSame(output, intended.value);
  return outputSatisfies(schema, copyValue(next), isHarmless)
    ? ok(true)
    : fail(fields.map(formatField));
}

function unknownFields(
  schema: Schema,
  stored: unknown,
  output: unknown,
  known = new Set<string>(),
): Field[] {
  /** One experiment settles the usual case, in which all fields are unknown. */
  const ignoredAmong = (groups: [pattern: string, fields: Field[]][]): Field[] => {
    const fields = groups.flatMap((group) => group[1]);
    if (fields.length === 0 || ignores(schema, stored, output, fields)) return fields;
    if (known.size >= knownFieldsMax) return [];
    if (groups.length === 1) {
      for (const [pattern] of groups) known.add(pattern);
      return [];
    }
    const half = Math.ceil(groups.length / 2);
    return [...ignoredAmong(groups.slice(0, half)), ...ignoredAmong(groups.slice(half))];
  };

  let unknown: Field[] = [];
  for (let missing = missingFields(stored, output) ?? []; missing.length > 0; ) {
    const groups = [...Map.groupBy(missing, patternOf)];
    unknown = unknown.concat(ignoredAmong(groups.filter(([pattern]) => !known.has(pattern))));
    // A field that a transform has renamed may contain unknown fields in turn.
    missing = groups.flatMap(([pattern, fields]) =>
      known.has(pattern) ? fields.flatMap(innerFields) : [],
    );
  }
  return unknown;
}

/** The outermost fields that the output lacks in the same place. It runs for every read, so it allocates only for those. */
function missingFields(stored: unknown, output: unknown): Field[] | undefined {
  if (stored === output || typeof stored !== "object" || stored === null) return undefined;
  let missing: Field[] | undefined;
  if (isPlainObject(stored)) {
    const results: Fields = Object(output);
    for (const name in stored) {
      const item = stored[name];
      if (Object.hasOwn(results, name)) {
        if (typeof item === "object")
          missing = addInner(missing, name, missingFields(item, results[name]));
      } else if (item !== undefined) {
        missing ??= [];
        missing.push({ owner: stored, name, path: [], isMoved: false });
      }
    }
    return missing;
  }
  const items = containedItems(stored) ?? [];
  const results = containedItems(output);
  for (let index = 0; index < items.length; index++) {
    missing = addInner(missing, index, missingFields(items[index], results?.[index]));
  }
  return missing;
}

function addInner(found: Field[] | undefined, step: string | number, inner: Field[] | undefined) {
  if (inner === undefined) return found;
  for (const field of inner) {
    field.path.unshift(step);
    found?.push(field);
  }
  return found ?? inner;
}

function innerFields({ owner, name, path }: Field): Field[] {
  return (missingFields(owner[name], undefined) ?? []).map((inner) => ({
    ...inner,
    path: [...path, name, ...inner.path],
    isMoved: true,
  }));
}

/**
 * True if the schema arrives at the same output with nonsense in these fields, and without them. Nonsense alone is not
 * enough, because a schema that coerces or catches may make the stored value of it, such as `true`.
 */
function ignores(schema: Schema, stored: unknown, output: unknown, fields: Field[]): boolean {
  const originals = new Map<Fields, Fields>();
  for (const { owner } of fields) if (!originals.has(owner)) originals.set(owner, { ...owner });
  for (const { owner, name } of fields) owner[name] = nonsense;
  const withNonsense = copyValue(stored);
  for (const { owner, name } of fields) delete owner[name];
  const without = copyValue(stored);
  // The order of the fields is restored too, because a transform may depend on it.
  for (const [owner, original] of originals) {
    for (const name in owner) delete owner[name];
    Object.assign(owner, original);
  }
  const isSame = (other: unknown): boolean => looksTheSame(other, output);
  // A generated default makes every output different. It must then be enough that the schema accepts the changes.
  const isRepeatable = (): boolean => outputSatisfies(schema, copyValue(stored), isSame);
  return [withNonsense, without].every((probe) =>
    outputSatisfies(schema, probe, (other) => isSame(other) || !isRepeatable()),
  );
}

/** True if the schema accepts the input and its output passes the test. Avoids `validate`, whose errors are costly. */
export function outputSatisfies(
  schema: Schema,
  input: unknown,
  test: (output: unknown) => boolean,
): boolean {
  try {
    const outcome = schema["~standard"].validate(input);
    if (!("then" in outcome)) return outcome.issues === undefined && test(outcome.value);
    outcome.then(undefined, () => {}); // zod reports a check that threw as a rejected promise
    return false;
  } catch {
    return false;
  }
}

/**
 * The object of the new value that corresponds to the owner of a field.
 *
 * @param stored - without its unknown fields.
 * @param keptLists - the stored lists that have already been found again in the new value.
 */
function newOwnerOf(
  { path, isMoved }: Field,
  stored: unknown,
  next: unknown,
  keptLists: Set<unknown>,
): Fields | "removed" | "ambiguous" {
  // What a transform has moved may live on under another name.
  const gone = isMoved ? "ambiguous" : "removed";
  let [before, after] = [stored, next];
  for (const step of path) {
    if (typeof step === "string") {
      if (!isPlainObject(after)) return gone;
      [before, after] = [Object(before)[step], after[step]];
      continue;
    }
    const items = containedItems(after) ?? [];
    if (items.length === 0) return gone;
    // Items have no identity, so an index means the same item only if the list has just grown.
    if (!keptLists.has(before) && !includes(after, before)) return "ambiguous";
    keptLists.add(before);
    [before, after] = [containedItems(before)?.[step], items[step]];
  }
  return isPlainObject(after) ? after : gone;
}

/** True if a value differs from another only by further fields, such as defaults, and by items at the end of lists. */
function includes(whole: unknown, part: unknown): boolean {
  if (isPlainObject(part)) {
    const isIncluded = ([name, item]: [string, unknown]) =>
      item === undefined || includes(Object(whole)[name], item);
    return isPlainObject(whole) && Object.entries(part).every(isIncluded);
  }
  const [items, partItems] = [containedItems(whole), containedItems(part)];
  if (items === undefined || partItems === undefined) return isSameValue(whole, part);
  return partItems.every((item, index) => includes(items[index], item));
}

/** The same field in all items of a list has one pattern, and is examined once. */
function patternOf({ path, name }: Field): string {
  return path.reduceRight<string>(
    (rest, step) => (typeof step === "number" ? `[].${rest}` : `${step}.${rest}`),
    name,
  );
}

function formatField({ path, name }: Field): string {
  return formatPath([...path, name]);
}

/** Formats the names and indexes that lead to a field, as in `lines[0].sku`. */
export function formatPath(path: readonly (string | number)[]): string {
  const steps = path.map((step) => (typeof step === "number" ? `[${step}]` : `.${step}`));
  return steps.join("").replace(/^\./, "");
}
