import { equalBytes } from "../bytes.ts";
import { binaryTypeOf, createBinary, isBinary, viewBytes } from "../codec/binary.ts";
import { builtInTypeOf, codecDepthMax, isPlainObject } from "../codec/codec.ts";

// Functions over values as trees of "plain data": primitives, plain objects, arrays, dates, maps, sets and
// bytes. Everything else is an "instance", whose state may be private and cannot be copied or compared.

type Fields = Record<string, unknown>;

/**
 * The key under which an object carries the stored fields that its schema has stripped. The symbol is registered, so that
 * a second copy of mosaik finds them after a hot reload.
 */
export const carrierKey: unique symbol = /* @__PURE__ */ Symbol.for("mosaik.unknownFields");

/** Like `isPlainObject`, but several times as fast for the usual case. This runs for every value that is sent. */
function isRecord(value: object): value is Fields {
  return value.constructor === Object || isPlainObject(value);
}

/**
 * Copies a value deeply. Bytes and instances are shared with the original. A value with a cycle is returned
 * as it is. The copy of a date, map or set of another realm belongs to this realm.
 */
export function copyValue(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  return copyObject(value, codecDepthMax) ?? value;
}

/**
 * Like {@link copyValue}, but leaves out {@link carrierKey}, which a schema such as `z.record()` would reject.
 *
 * @param sharedBytes - collects the bytes that the copy shares.
 */
export function copyForSchema(value: unknown, sharedBytes: Uint8Array[] = []): unknown {
  if (typeof value !== "object" || value === null) return value;
  return copyObject(value, codecDepthMax, sharedBytes) ?? value;
}

/** Like {@link copyValue}, but also copies bytes. */
export function copyWithBytes<Value>(value: Value): Value {
  if (typeof value !== "object" || value === null) return value;
  return (copyObject(value, codecDepthMax, "none") ?? value) as Value; // a copy has the same type
}

/**
 * Returns `undefined` as soon as a branch is too deep, so that a cycle is followed only once.
 *
 * @param sharedBytes - is an array if the copy is for a schema.
 */
function copyObject(
  value: object,
  depthLeft: number,
  sharedBytes?: Uint8Array[] | "none",
): object | undefined {
  if (depthLeft === 0) return undefined;
  if (Array.isArray(value)) return copyItems(plainCopyOf(value), depthLeft, sharedBytes);
  if (isRecord(value)) {
    const copy = { ...value };
    if (Array.isArray(sharedBytes) && carrierKey in value) Reflect.deleteProperty(copy, carrierKey);
    for (const key in value) {
      // biome-ignore lint/suspicious/noPrototypeBuiltins: V8 evaluates this form for free in such a loop
      if (!Object.prototype.hasOwnProperty.call(value, key)) return value; // the copy lacks inherited fields
      const item = value[key];
      if (typeof item !== "object" || item === null) continue;
      const inner = copyObject(item, depthLeft - 1, sharedBytes);
      if (inner === undefined) return undefined;
      copy[key] = inner;
    }
    return copy;
  }
  switch (dataTypeOf(value)) {
    case "Date":
      return new Date((value as Date).getTime());
    case "Set": {
      const items = copyItems([...(value as Set<unknown>)], depthLeft, sharedBytes);
      return items && new Set(items);
    }
    case "Map": {
      const entries = copyItems([...(value as Map<unknown, unknown>)], depthLeft, sharedBytes);
      return entries && new Map(entries);
    }
    default:
      if (!isBinary(value)) return value;
      if (sharedBytes === "none")
        return createBinary(binaryTypeOf(value), new Uint8Array(viewBytes(value)).buffer) ?? value;
      sharedBytes?.push(viewBytes(value));
      return value;
  }
}

/**
 * The `slice` of a subclass may be frozen, as it is for the lists that ethers 6.17 decodes, and their `flat` and `flatMap`
 * return `[0]` for an empty result. Unlike a spread, `concat` keeps holes, which the codecs refuse.
 */
function plainCopyOf(items: unknown[]): unknown[] {
  return items.constructor === Array ? items.slice() : Array.of<unknown>().concat(items);
}

/** The type of a date, map or set of any realm. Returns `undefined` for other objects, including subclasses. */
function dataTypeOf(value: object): "Date" | "Map" | "Set" | undefined {
  if (ArrayBuffer.isView(value)) return undefined;
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype === Date.prototype) return "Date";
  if (!isPlainObject(prototype)) return undefined;
  const type = builtInTypeOf(value);
  return type === "Date" || type === "Map" || type === "Set" ? type : undefined;
}

/** The items of an array or a set, or the entries of a map. Returns `undefined` for any other value. */
export function containedItems(value: unknown): readonly unknown[] | undefined {
  if (Array.isArray(value)) return value;
  const type = builtInTypeOf(value);
  return type === "Map" || type === "Set" ? [...(value as Iterable<unknown>)] : undefined;
}

function copyItems<Item>(
  items: Item[],
  depthLeft: number,
  sharedBytes?: Uint8Array[] | "none",
): Item[] | undefined {
  for (let index = 0; index < items.length; index++) {
    const item = items[index];
    if (typeof item !== "object" || item === null) continue;
    const inner = copyObject(item, depthLeft - 1, sharedBytes);
    if (inner === undefined) return undefined;
    items[index] = inner as Item;
  }
  return items;
}

/** True if a value consists only of primitives, plain objects, arrays, dates, maps, sets and bytes. */
export function isPlainData(value: unknown, depthLeft: number = codecDepthMax): boolean {
  if (typeof value === "function" || typeof value === "symbol") return false;
  if (typeof value !== "object" || value === null) return true;
  if (depthLeft === 0) return false;
  let items: Iterable<unknown>;
  if (Array.isArray(value)) items = value;
  else if (isPlainObject(value)) items = Object.values(value);
  else {
    const type = dataTypeOf(value);
    if (type !== "Map" && type !== "Set") return type === "Date" || isBinary(value);
    items = value as Iterable<unknown>;
  }
  for (const item of items) {
    if (!isPlainData(item, depthLeft - 1)) return false;
  }
  return true;
}

/**
 * True if two values have the same content. A field that is `undefined` counts as missing, and the order of
 * fields does not matter. An instance of a class equals only itself.
 */
export function isSameValue(one: unknown, other: unknown): boolean {
  return isEqual(one, other, codecDepthMax, byIdentity);
}

/** Like {@link isSameValue}, but the order of the entries of a map or a set does not matter. */
export function hasSameContent(one: unknown, other: unknown): boolean {
  return isEqual(one, other, codecDepthMax, { ...byIdentity, ignoresOrder: true });
}

/** Answers {@link isSameValue} and {@link isPlainData} in a single pass. */
export function isSamePlainData(one: unknown, other: unknown): boolean {
  return isEqual(one, other, codecDepthMax, asPlainData);
}

/** Like {@link isSameValue}, but two instances of a class are equal if all that they show is. */
export function looksTheSame(one: unknown, other: unknown): boolean {
  return isEqual(one, other, codecDepthMax, { ...byIdentity, compared: new Map() });
}

/**
 * True if {@link looksTheSame} or {@link hasSameContent} holds, apart from fractions that differ by less than one part in
 * 10¹². Functions such as `Math.pow` round differently from one version of an engine to the next.
 *
 * @param fields - with `"shared"`, a field that only one of two plain objects has is no difference.
 */
export function isNearlyTheSame(
  one: unknown,
  other: unknown,
  fields: "all" | "shared" = "all",
): boolean {
  const rules = { ...byIdentity, ignoresRounding: true, onlySharedFields: fields === "shared" };
  return (
    isEqual(one, other, codecDepthMax, { ...rules, compared: new Map() }) ||
    isEqual(one, other, codecDepthMax, { ...rules, ignoresOrder: true })
  );
}

/** Like {@link looksTheSame}, but a function, or an instance that shows nothing of its state, equals only itself. */
export function isEquivalent(one: unknown, other: unknown): boolean {
  return isEqual(one, other, codecDepthMax, {
    ...byIdentity,
    compared: new Map(),
    needsVisibleState: true,
  });
}

/** Like {@link looksTheSame}, for a value that has passed a codec, which need only keep the name and message of an error. */
export function hasSurvived(original: unknown, decoded: unknown): boolean {
  const rules = { ...byIdentity, compared: new Map(), comparesErrorsAsText: true };
  // The dates, maps and sets of the copies belong to the same realm.
  return isEqual(copyValue(original), copyValue(decoded), codecDepthMax, rules);
}

interface Rules {
  readonly comparesErrorsAsText?: boolean;
  readonly needsVisibleState?: boolean;
  readonly ignoresOrder?: boolean;
  readonly ignoresRounding?: boolean;
  readonly onlySharedFields?: boolean;
  /** If true, an instance does not even equal itself. */
  readonly plainOnly: boolean;
  /** The pairs of instances that have been compared, or `undefined` if instances are compared by identity. */
  readonly compared: Map<object, object> | undefined;
}

const byIdentity: Rules = { plainOnly: false, compared: undefined };
const asPlainData: Rules = { plainOnly: true, compared: undefined };

function isEqual(one: unknown, other: unknown, depthLeft: number, rules: Rules): boolean {
  if (Object.is(one, other)) return !rules.plainOnly || isPlainData(one);
  const { compared } = rules;
  if (typeof one === "function")
    return compared !== undefined && !rules.needsVisibleState && typeof other === "function";
  if (typeof one === "number" && typeof other === "number")
    return rules.ignoresRounding === true && differsByRounding(one, other);
  if (typeof one !== "object" || typeof other !== "object") return false;
  if (one === null || other === null || depthLeft === 0) return false;
  const below = depthLeft - 1;
  if (Array.isArray(one)) return Array.isArray(other) && haveEqualItems(one, other, below, rules);
  if (isRecord(one)) {
    const compare = rules.onlySharedFields ? haveEqualSharedFields : haveEqualFields;
    return isRecord(other) && compare(one, other, below, rules);
  }
  if (isBinary(one)) {
    if (!isBinary(other)) return false;
    if (rules.ignoresRounding && one instanceof Float64Array && other instanceof Float64Array)
      return haveEqualItems([...one], [...other], below, rules);
    // Some codecs do not record whether bytes were a Buffer.
    const areBytes = one instanceof Uint8Array && other instanceof Uint8Array;
    if (!areBytes && binaryTypeOf(one) !== binaryTypeOf(other)) return false;
    return equalBytes(viewBytes(one), viewBytes(other));
  }
  if (rules.comparesErrorsAsText && other instanceof Error)
    return Error.prototype.toString.call(one) === Error.prototype.toString.call(other);
  if (Object.getPrototypeOf(one) !== Object.getPrototypeOf(other)) return false;
  if (one instanceof Date) return Object.is(one.getTime(), (other as Date).getTime());
  if (one instanceof Map || one instanceof Set) {
    const compare = rules.ignoresOrder ? haveEqualMembers : haveEqualItems;
    return compare([...one], [...(other as Iterable<unknown>)], below, rules);
  }
  if (compared === undefined) return false;
  if (compared.get(one) === other) return true; // a cycle, such as a child that refers to its parent
  compared.set(one, other);
  if (!rules.needsVisibleState)
    return haveEqualItems(appearanceOf(one), appearanceOf(other), below, rules);
  const state = visibleStateOf(one);
  return state !== undefined && isEqual(state, visibleStateOf(other), below, rules);
}

function differsByRounding(one: number, other: number): boolean {
  // Two large counts or amounts that differ by one are different results.
  if (Number.isSafeInteger(one) && Number.isSafeInteger(other)) return false;
  return Math.abs(one - other) < 1e-12 * Math.min(Math.abs(one), Math.abs(other));
}

/** The state of an instance, or `undefined` if all of it is private. The fields beside a `toJSON` may be caches. */
function visibleStateOf(instance: object): unknown {
  const [fields, json, text] = appearanceOf(instance);
  if (json !== undefined) return [json, text];
  const data = Object.entries(fields).filter(([, field]) => typeof field !== "function");
  if (data.length === 0 && text === Object.prototype.toString.call(instance)) return undefined;
  return [Object.fromEntries(data), text];
}

/** What an instance shows of its state. A `URL` or a decimal number shows it only as text. */
function appearanceOf(instance: object): readonly [fields: object, json: unknown, text: string] {
  const toJson: unknown = Reflect.get(instance, "toJSON");
  const json: unknown = typeof toJson === "function" ? toJson.call(instance) : undefined;
  return [{ ...instance }, json, String(instance)];
}

function haveEqualFields(one: Fields, other: Fields, depthLeft: number, rules: Rules): boolean {
  const otherKeys = Object.keys(other);
  // Each field of `one` uses up the next defined field of `other`, so that none may be left at the end.
  let next = 0;
  for (const key in one) {
    const item = one[key];
    if (item === undefined) continue;
    const counterpart = other[key];
    // `===` settles most fields without a call, but it takes -0 for 0.
    const isScalar =
      typeof item === "string" || typeof item === "number" || typeof item === "boolean";
    const isIdentical = isScalar && item === counterpart && item !== 0;
    if (!isIdentical && !isEqual(item, counterpart, depthLeft, rules)) return false;
    if (otherKeys[next] !== key) next = skipUndefined(other, otherKeys, next);
    next++;
  }
  return skipUndefined(other, otherKeys, next) === otherKeys.length;
}

function haveEqualSharedFields(
  one: Fields,
  other: Fields,
  depthLeft: number,
  rules: Rules,
): boolean {
  return Object.keys(one)
    .filter((key) => one[key] !== undefined && other[key] !== undefined)
    .every((key) => isEqual(one[key], other[key], depthLeft, rules));
}

/** The index of the first key from `start` on whose field is defined. */
function skipUndefined(fields: Fields, keys: readonly string[], start: number): number {
  let index = start;
  while (index < keys.length && fields[keys[index] as string] === undefined) index++;
  return index;
}

/** Takes linear time if the order is the same, and quadratic time at worst. */
function haveEqualMembers(
  one: readonly unknown[],
  other: readonly unknown[],
  depthLeft: number,
  rules: Rules,
): boolean {
  if (one.length !== other.length) return false;
  const unmatched = other.toReversed();
  return one.every((item) => {
    const at = unmatched.findLastIndex((candidate) => isEqual(item, candidate, depthLeft, rules));
    if (at >= 0) unmatched.splice(at, 1);
    return at >= 0;
  });
}

function haveEqualItems(
  one: readonly unknown[],
  other: readonly unknown[],
  depthLeft: number,
  rules: Rules,
): boolean {
  if (one.length !== other.length) return false;
  for (let index = 0; index < one.length; index++) {
    if (!isEqual(one[index], other[index], depthLeft, rules)) return false;
  }
  return true;
}
