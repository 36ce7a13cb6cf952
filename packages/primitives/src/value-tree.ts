import { equalBytes } from "./bytes.ts";
import { binaryTypeOf, isBinary, viewBytes } from "./codec/binary.ts";
import { codecDepthMax, isPlainObject } from "./codec/codec.ts";

// Functions over values as trees of "plain data": primitives, plain objects, arrays, dates, maps, sets and
// bytes. Everything else is an "instance", whose state may be private and cannot be copied or compared.

type Fields = Record<string, unknown>;

/** Like `isPlainObject`, but several times as fast for the usual case. This runs for every value that is sent. */
function isRecord(value: object): value is Fields {
  return value.constructor === Object || isPlainObject(value);
}

/**
 * Copies a value deeply. Bytes and instances are shared with the original. A value with a cycle is returned
 * as it is.
 */
export function copyValue(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  return copyObject(value, codecDepthMax) ?? value;
}

/** Returns `undefined` as soon as a branch is too deep, so that a cycle is followed only once. */
function copyObject(value: object, depthLeft: number): object | undefined {
  if (depthLeft === 0) return undefined;
  if (Array.isArray(value)) return copyItems(value.slice(), depthLeft);
  if (isRecord(value)) {
    const copy = { ...value };
    for (const key in value) {
      // biome-ignore lint/suspicious/noPrototypeBuiltins: V8 evaluates this form for free in such a loop
      if (!Object.prototype.hasOwnProperty.call(value, key)) return value; // the copy lacks inherited fields
      const item = value[key];
      if (typeof item !== "object" || item === null) continue;
      const inner = copyObject(item, depthLeft - 1);
      if (inner === undefined) return undefined;
      copy[key] = inner;
    }
    return copy;
  }
  switch (Object.getPrototypeOf(value)) {
    case Date.prototype:
      return new Date((value as Date).getTime());
    case Set.prototype: {
      const items = copyItems([...(value as Set<unknown>)], depthLeft);
      return items && new Set(items);
    }
    case Map.prototype: {
      const entries = copyItems([...(value as Map<unknown, unknown>)], depthLeft);
      return entries && new Map(entries);
    }
    default:
      return value;
  }
}

function copyItems<Item>(items: Item[], depthLeft: number): Item[] | undefined {
  for (let index = 0; index < items.length; index++) {
    const item = items[index];
    if (typeof item !== "object" || item === null) continue;
    const inner = copyObject(item, depthLeft - 1);
    if (inner === undefined) return undefined;
    items[index] = inner as Item;
  }
  return items;
}

/** True if a value consists only of primitives, plain objects, arrays, dates, maps, sets and bytes. */
export function isPlainData(value: unknown, depthLeft: number = codecDepthMax): boolean {
  if (typeof value !== "object" || value === null) return typeof value !== "function";
  if (depthLeft === 0) return false;
  if (value instanceof Date || isBinary(value)) return true;
  const isList = Array.isArray(value) || value instanceof Map || value instanceof Set;
  if (!isList && !isPlainObject(value)) return false;
  for (const item of isList ? value : Object.values(value)) {
    if (!isPlainData(item, depthLeft - 1)) return false;
  }
  return true;
}

/**
 * True if two values have the same content. A field that is `undefined` counts as missing, and the order of
 * fields does not matter. An instance of a class equals only itself.
 */
export function isSameValue(one: unknown, other: unknown): boolean {
  return isEqual(one, other, codecDepthMax, undefined);
}

/** Like {@link isSameValue}, but two instances of a class are equal if all that they show is. */
export function looksTheSame(one: unknown, other: unknown): boolean {
  return isEqual(one, other, codecDepthMax, new Map());
}

/** The pairs of instances that have been compared, or `undefined` if instances are compared by identity. */
type Compared = Map<object, object> | undefined;

function isEqual(one: unknown, other: unknown, depthLeft: number, compared: Compared): boolean {
  if (Object.is(one, other)) return true;
  if (typeof one === "function") return compared !== undefined && typeof other === "function";
  if (typeof one !== "object" || typeof other !== "object") return false;
  if (one === null || other === null || depthLeft === 0) return false;
  const below = depthLeft - 1;
  if (Array.isArray(one))
    return Array.isArray(other) && haveEqualItems(one, other, below, compared);
  if (isRecord(one)) return isRecord(other) && haveEqualFields(one, other, below, compared);
  if (isBinary(one)) {
    if (!isBinary(other)) return false;
    // Some codecs do not record whether bytes were a Buffer.
    const areBytes = one instanceof Uint8Array && other instanceof Uint8Array;
    if (!areBytes && binaryTypeOf(one) !== binaryTypeOf(other)) return false;
    return equalBytes(viewBytes(one), viewBytes(other));
  }
  if (Object.getPrototypeOf(one) !== Object.getPrototypeOf(other)) return false;
  if (one instanceof Date) return Object.is(one.getTime(), (other as Date).getTime());
  if (one instanceof Map || one instanceof Set) {
    return haveEqualItems([...one], [...(other as Iterable<unknown>)], below, compared);
  }
  if (compared === undefined) return false;
  if (compared.get(one) === other) return true; // a cycle, such as a child that refers to its parent
  compared.set(one, other);
  return haveEqualItems(appearanceOf(one), appearanceOf(other), below, compared);
}

/** What an instance shows of its state. A `URL` or a decimal number shows it only as text. */
function appearanceOf(instance: object): readonly unknown[] {
  const toJson: unknown = Reflect.get(instance, "toJSON");
  const json: unknown = typeof toJson === "function" ? toJson.call(instance) : undefined;
  return [{ ...instance }, json, String(instance)];
}

function haveEqualFields(one: Fields, other: Fields, depthLeft: number, compared: Compared) {
  let unmatched = 0;
  for (const key in one) {
    const item = one[key];
    if (item === undefined) continue;
    const counterpart = other[key];
    // `===` settles most fields without a call, but it takes -0 for 0.
    const isIdentical = item === counterpart && item !== 0;
    if (!isIdentical && !isEqual(item, counterpart, depthLeft, compared)) return false;
    unmatched--;
  }
  for (const key in other) if (other[key] !== undefined) unmatched++;
  return unmatched === 0;
}

function haveEqualItems(
  one: readonly unknown[],
  other: readonly unknown[],
  depthLeft: number,
  compared: Compared,
): boolean {
  if (one.length !== other.length) return false;
  for (let index = 0; index < one.length; index++) {
    if (!isEqual(one[index], other[index], depthLeft, compared)) return false;
  }
  return true;
}
