// Filters in a subset of MongoDB's query language. `test/mongodb/` has MongoDB's own answers, which
// are the specification.
//
// No library gave those answers. Of 2,000 generated queries on documents full of nulls, missing fields and arrays, `mingo`
// 7.2 differed from MongoDB 8.3 in 383, `sift` 17.1 in 637, `@ucast/mongo2js` 2.0 in 1,630, and this code in none. The
// libraries walk a path through an array differently, which replacing an operator does not fix. With any of them we
// would also have to check the form and the size of a filter, and that is half of this file.
import { superjsonCodec } from "@mosaik/primitives";
import { filterLimits } from "../config.ts";
import { parsePath, readField } from "./field-path.ts";

/** A value that a filter can compare a field with. */
export type FilterValue = string | number | bigint | boolean | Date | null;

/**
 * The conditions on one field of an item, such as `{ $gte: 10, $lt: 20 }`. All of them must hold.
 */
export interface FieldFilter<Value = FilterValue> {
  /** Matches if the field equals this value. */
  readonly $eq?: Value;
  /** Matches if the field does not equal this value. */
  readonly $ne?: Value;
  /** Matches if the field is greater than this value. */
  readonly $gt?: Value;
  /** Matches if the field is greater than or equal to this value. */
  readonly $gte?: Value;
  /** Matches if the field is less than this value. */
  readonly $lt?: Value;
  /** Matches if the field is less than or equal to this value. */
  readonly $lte?: Value;
  /** Matches if the field equals one of these values. */
  readonly $in?: readonly Value[];
  /** Matches if the field equals none of these values. */
  readonly $nin?: readonly Value[];
  /** `true` matches if the item has the field, and `false` matches if it does not. */
  readonly $exists?: boolean;
  /** Matches if these conditions do not hold. */
  readonly $not?: FieldFilter<Value>;
}

/** The type of a field's value, or the type of its elements if the field is an array. */
type FieldElement<Field> = Extract<
  Field extends readonly (infer Element)[] ? Element : Field,
  FilterValue
>;

/** Conditions on the fields of an item. An item of unknown type may have any field. */
type FieldsOf<Item> = unknown extends Item
  ? { readonly [field: string]: FilterValue | FieldFilter }
  : Item extends object
    ? {
        readonly [Field in keyof Item]?:
          | FieldElement<Item[Field]>
          | FieldFilter<FieldElement<Item[Field]>>;
      }
    : never;

/**
 * A filter for the items of a stream, in a subset of MongoDB's query language. An item must meet
 * all conditions.
 *
 * - Dots reach into nested objects, as in `"venue.name"`.
 * - A condition on an array matches if any element matches.
 * - Numbers and bigints compare by value. Otherwise, values of different types are never equal,
 *   greater or less.
 * - `null` also matches a missing field. So do `$ne`, `$nin` and `$not` with any other value.
 *
 * A filter cannot use regular expressions or compare whole objects. The items that it leaves out are not gaps.
 *
 * A filter can have up to 256 fields, operators and values, up to 8 levels of nesting, and up to 8
 * KiB.
 *
 * @example
 * ```ts
 * const selected = node.streams.consume(Orders, {
 *   filter: { $or: [{ customer: { $in: ["ann", "bob"] } }, { id: { $gte: 1_000 } }] },
 * });
 * ```
 */
export type StreamFilter<Item = unknown> =
  | (FieldsOf<Item> & { readonly [path: `${string}.${string}`]: FilterValue | FieldFilter })
  | { readonly $and: readonly StreamFilter<Item>[] }
  | { readonly $or: readonly StreamFilter<Item>[] }
  | { readonly $nor: readonly StreamFilter<Item>[] };

/** A test of an item, or of a value in it. A missing value is `undefined`. */
type Test = (value: unknown) => boolean;

/**
 * Compiles a filter, which may come from a peer: it contains data only, no code and no regular expressions. The
 * result never throws, and its cost is at most proportional to the size of the filter times the size of the item.
 *
 * @throws `RangeError` if it is not a {@link StreamFilter} or has too many values.
 */
export function compileFilter(filter: unknown): (item: unknown) => boolean {
  return new FilterCompiler().filter(filter, 0);
}

/**
 * Encodes a filter for producers.
 *
 * @throws `RangeError` if it has too many bytes.
 */
export function encodeFilter(filter: unknown): Uint8Array {
  const bytes = superjsonCodec.encode(filter);
  if (bytes.byteLength <= filterLimits.bytesMax) return bytes;
  const { bytesMax } = filterLimits;
  throw new RangeError(`the filter has ${bytes.byteLength} bytes; at most ${bytesMax} are allowed`);
}

/** A filter that a consumer sent. */
interface ReceivedFilter {
  readonly matches: (item: unknown) => boolean;
  /** Decides only by the fields that the item has, because another schema may fill in a missing field. */
  readonly judge: (item: unknown) => "matches" | "fails" | "unknown";
  /** The number of its fields, operators and values. */
  readonly parts: number;
}

/** One of the conditions at the top of a filter, all of which must hold. */
interface Clause {
  readonly holds: Test;
  /** True if an item has all fields that the condition names. */
  readonly isKnown: Test;
}

/**
 * Reads a filter that a consumer sent. Returns `undefined` if this release cannot evaluate the
 * filter, in which case the consumer applies it.
 */
export function readFilter(bytes: Uint8Array): ReceivedFilter | undefined {
  const decoded = superjsonCodec.decode(bytes);
  if (!decoded.ok) return undefined;
  try {
    const compiler = new FilterCompiler();
    const matches = compiler.filter(decoded.value, 0);
    const { clauses, parts } = compiler;
    return { matches, judge: (item) => judge(clauses, item), parts };
  } catch {
    return undefined;
  }
}

function judge(clauses: readonly Clause[], item: unknown): ReturnType<ReceivedFilter["judge"]> {
  let isCertain = true;
  for (const { holds, isKnown } of clauses) {
    if (!isKnown(item)) isCertain = false;
    else if (!holds(item)) return "fails";
  }
  return isCertain ? "matches" : "unknown";
}

/** Formats a filter for diagnostics, cut to the length that they accept. */
export function formatFilter(bytes: Uint8Array): string {
  const decoded = superjsonCodec.decode(bytes);
  if (!decoded.ok) return "(unreadable)";
  const withBigints = (_: string, value: unknown) =>
    typeof value === "bigint" ? `${value}n` : value;
  return JSON.stringify(decoded.value, withBigints).slice(0, filterLimits.textMax);
}

/** Checks and compiles one filter, and counts its parts. */
class FilterCompiler {
  parts = 0;
  readonly clauses: Clause[] = [];
  /** For each field of the clause that is being compiled, a test whether an item has it. */
  readonly #presences: Test[] = [];

  filter(filter: unknown, depth: number): Test {
    if (!isPlainObject(filter)) {
      throw new RangeError("a filter must be an object such as { price: { $gt: 1 } }");
    }
    return allOf(
      this.#entries(filter, depth).map(([key, value]) => {
        const holds = key.startsWith("$")
          ? this.#combination(key, value, depth + 1)
          : this.#field(key, value, depth + 1);
        if (depth === 0) this.clauses.push({ holds, isKnown: allOf(this.#presences.splice(0)) });
        return holds;
      }),
    );
  }

  #combination(operator: string, filters: unknown, depth: number): Test {
    if (operator !== "$and" && operator !== "$or" && operator !== "$nor")
      throw unknownOperator(operator);
    if (!Array.isArray(filters) || filters.length === 0) {
      throw new RangeError(`${operator} in a filter needs an array of at least one filter`);
    }
    const tests = Array.from(filters, (each) => this.filter(each, depth));
    if (operator === "$and") return allOf(tests);
    const any: Test = (item) => tests.some((test) => test(item));
    return operator === "$or" ? any : not(any);
  }

  #field(name: string, condition: unknown, depth: number): Test {
    const path = parsePath(name);
    this.#presences.push(not(anyValueAt(path, (value) => value === undefined)));
    return isPlainObject(condition)
      ? this.#operators(path, condition, depth)
      : this.#operator(path, "$eq", condition, depth);
  }

  /** Each operator looks at the field by itself: `{ $gt: 1, $lt: 2 }` matches the array `[0, 3]`. */
  #operators(path: readonly string[], operators: unknown, depth: number): Test {
    const entries = isPlainObject(operators) ? this.#entries(operators, depth) : [];
    if (entries.length === 0) {
      throw new RangeError(
        `the condition on "${path.join(".")}" in a filter needs an operator, such as { $gt: 1 }`,
      );
    }
    return allOf(entries.map(([name, operand]) => this.#operator(path, name, operand, depth)));
  }

  /** The negative operators negate the whole test: `$ne` holds for an array only if no element is equal. */
  #operator(path: readonly string[], operator: string, operand: unknown, depth: number): Test {
    switch (operator) {
      case "$eq":
      case "$gt":
      case "$gte":
      case "$lt":
      case "$lte": {
        const wanted = this.#value(operand);
        const holds = comparisons[operator];
        return anyValueAt(path, (value) => holds(compare(value, wanted)));
      }
      case "$ne":
        return not(this.#operator(path, "$eq", operand, depth));
      case "$in":
      case "$nin": {
        if (!Array.isArray(operand))
          throw new RangeError(`${operator} in a filter needs an array of values`);
        const wanted = Array.from(operand, (each) => this.#value(each));
        const isIn = anyValueAt(path, (value) => wanted.some((each) => compare(value, each) === 0));
        return operator === "$in" ? isIn : not(isIn);
      }
      case "$exists": {
        if (typeof operand !== "boolean") throw new RangeError("$exists needs true or false");
        const exists = anyValueAt(path, (value) => value !== undefined);
        return operand ? exists : not(exists);
      }
      case "$not":
        return not(this.#operators(path, operand, depth + 1));
      default:
        throw unknownOperator(operator);
    }
  }

  #value(value: unknown): FilterValue {
    this.#count(1);
    if (isValue(value)) return value;
    const allowed = "a string, finite number, bigint, boolean, valid date or null";
    const got = typeof value === "number" ? value : typeof value;
    throw new RangeError(`a filter can compare only with ${allowed}, got ${got}`);
  }

  #entries(part: object, depth: number): readonly (readonly [string, unknown])[] {
    if (depth > filterLimits.depthMax) {
      throw new RangeError(`a filter can have at most ${filterLimits.depthMax} levels`);
    }
    const entries = Object.entries(part);
    this.#count(Math.max(1, entries.length)); // an empty filter costs a call too
    return entries;
  }

  #count(parts: number): void {
    this.parts += parts;
    if (this.parts <= filterLimits.valuesMax) return;
    throw new RangeError(
      `a filter can have at most ${filterLimits.valuesMax} values, fields and operators`,
    );
  }
}

/** What each operator requires of the result of {@link compare}. None holds for `NaN`. */
const comparisons = {
  $eq: (order: number) => order === 0,
  $gt: (order: number) => order > 0,
  $gte: (order: number) => order >= 0,
  $lt: (order: number) => order < 0,
  $lte: (order: number) => order <= 0,
};

function allOf(tests: readonly Test[]): Test {
  const [only] = tests;
  if (only !== undefined && tests.length === 1) return only;
  return (item) => tests.every((test) => test(item));
}

function not(test: Test): Test {
  return (item) => !test(item);
}

/** Tests whether one of the values at a path passes `test`. There are several if the path leads through arrays. */
function anyValueAt(path: readonly string[], test: Test): Test {
  /** `seen`: for each position in the path, the arrays that were searched from there. */
  function search(value: unknown, at: number, seen?: Set<unknown>[]): boolean {
    const name = path[at];
    if (name === undefined) return test(value) || (Array.isArray(value) && value.some(test));
    if (value === undefined) return test(value); // the rest of a long path must cost nothing
    if (!Array.isArray(value)) return search(readField(value, name), at + 1, seen);

    // In an item with cycles or shared parts, a long path would reach the same array exponentially often.
    if (seen !== undefined) {
      seen[at] ??= new Set();
      if (seen[at].has(value)) return false;
      seen[at].add(value);
    }
    const searched = seen ?? [];
    // The field is looked up in the elements that are objects. The others do not even count as lacking it.
    if (value.some((element) => isDocument(element) && search(element, at, searched))) return true;

    // A name such as "0" also selects one element. If that is an array, it is not searched for an equal element.
    const element = readField(value, name);
    if (element === undefined) return false;
    if (at + 1 === path.length) return test(element);
    return (isDocument(element) || Array.isArray(element)) && search(element, at + 1, searched);
  }
  return (item) => search(item, 0);
}

/**
 * Compares a value in an item with a value in a filter. The result is negative, 0 or positive, or
 * `NaN` if the values cannot be ordered.
 */
function compare(value: unknown, wanted: FilterValue): number {
  if (value === wanted) return 0;
  if (wanted === null) return value === undefined ? 0 : Number.NaN;
  if (typeof wanted === "string")
    return typeof value === "string" ? compareCodePoints(value, wanted) : Number.NaN;
  if (typeof wanted === "boolean")
    return typeof value === "boolean" ? Number(value) - Number(wanted) : Number.NaN;
  if (wanted instanceof Date)
    return value instanceof Date ? value.getTime() - wanted.getTime() : Number.NaN;
  if (typeof value !== "number" && typeof value !== "bigint") return Number.NaN;
  // JavaScript compares a number with a bigint exactly. A subtraction would need a conversion that rounds.
  if (value < wanted) return -1;
  if (value > wanted) return 1;
  return Number.isNaN(value) ? Number.NaN : 0;
}

/** MongoDB orders strings by code points. `<` compares UTF-16 units, which puts "😀" before "Ａ". */
function compareCodePoints(left: string, right: string): number {
  let at = 0;
  while (at < left.length && left.charCodeAt(at) === right.charCodeAt(at)) at++;
  return (left.codePointAt(at) ?? -1) - (right.codePointAt(at) ?? -1);
}

/** True for a value of an item that has fields. */
function isDocument(value: unknown): boolean {
  if (typeof value !== "object" || value === null) return false;
  return !Array.isArray(value) && !(value instanceof Date) && !ArrayBuffer.isView(value);
}

/** True for an object literal, but not for a date, a regular expression or an array. */
function isPlainObject(value: unknown): value is object {
  return Object.prototype.toString.call(value) === "[object Object]";
}

function isValue(value: unknown): value is FilterValue {
  if (typeof value === "number") return Number.isFinite(value);
  if (value instanceof Date) return !Number.isNaN(value.getTime());
  return value === null || ["string", "bigint", "boolean"].includes(typeof value);
}

function unknownOperator(key: string): RangeError {
  const nested = 'for a nested field, write its path: { "venue.name": "X" }';
  const known = "$eq, $ne, $gt, $gte, $lt, $lte, $in, $nin, $exists, $not, $and, $or and $nor";
  return new RangeError(
    `unknown operator "${key}" in a filter: expected one of ${known}; ${nested}`,
  );
}
