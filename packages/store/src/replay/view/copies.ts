/**
 * Copies of the values of a view. `copyValue` would not do: it shares bytes and instances with the original, and it turns
 * two references to one object into two objects, on which a `reduce` that works in place would have another result.
 *
 * @module
 */

import { type Codec, MosaikError } from "@mosaik/primitives";
import {
  binaryTypeOf,
  builtInTypeOf,
  createBinary,
  isBinary,
  isPlainObject,
  looksTheSame,
  viewBytes,
} from "@mosaik/primitives/internal";
import { decodeValue, encodeValue } from "../../engine/encoding/value-format.ts";

/** A value that shares nothing with its original. */
export interface Copy<Value> {
  readonly value: Value;
  /** All objects in it, if each is a plain object or an array. `Object.freeze` protects nothing else. */
  readonly freezable: Iterable<object> | undefined;
}

/**
 * Copies the value of an entry. Only the codec can know how to copy an instance of a class.
 *
 * @param only - the parts that need a copy. Default: all.
 * @throws `INVALID_VALUE` if the value cannot be copied.
 */
export function copyOf<Value>(
  view: { readonly name: string; readonly codec: Codec<Value> },
  key: string,
  value: Value,
  only?: ReadonlySet<unknown>,
): Copy<Value> {
  const copier = new DataCopier(only && ((part) => part !== value && !only.has(part)));
  const copy = copier.copy(value) as Value; // a copy has the same type
  if (copier.found === "freezable") return { value: copy, freezable: copier.copies.values() };
  if (copier.found === "data") return { value: copy, freezable: undefined };
  let cause: unknown;
  try {
    // A codec would turn a getter into a field, which looks the same until the next event.
    const decoded = copier.hasAccessor ? undefined : roundTrip(view.codec, value);
    if (decoded !== undefined && looksTheSame(decoded, value))
      return { value: decoded, freezable: undefined };
  } catch (error) {
    cause = error;
  }
  const message =
    `the value of "${key}" in the view "${view.name}" cannot be copied, because it contains a function, a getter or ` +
    "an instance of a class; use plain data, or give the view a codec that knows the class";
  throw new MosaikError("INVALID_VALUE", message, { cause, data: { view: view.name, key } });
}

/** Copies the data in an event or a part, which may share a default or a constant with others. Instances stay shared. */
export function copyEvent(event: unknown): unknown {
  return isObject(event) ? (copyRow(event) ?? new DataCopier().copy(event)) : event;
}

/** The most dates that {@link copyRow} compares with each other, which costs the square of their number. */
const rowDatesMax = 8;

/**
 * Copies an object that has only primitives and distinct dates, and returns `undefined` for any other. Most events are
 * such rows, and need none of the bookkeeping of a {@link DataCopier}.
 */
function copyRow(value: object): object | undefined {
  if (Object.getPrototypeOf(value) !== Object.prototype) return undefined;
  const copy: Record<string, unknown> = { ...value };
  const dates: object[] = [];
  for (const name in copy) {
    const field = copy[name];
    if (!isObject(field)) continue;
    const isDate = field instanceof Date && Object.getPrototypeOf(field) === Date.prototype;
    if (!isDate || dates.length === rowDatesMax || dates.includes(field)) return undefined;
    dates.push(field);
    copy[name] = new Date(field.getTime());
  }
  return Object.getOwnPropertySymbols(copy).length === 0 ? copy : undefined;
}

const noObjects: ReadonlySet<unknown> = /* @__PURE__ */ new Set();

/** The objects that two values share, at any depth. */
export function sharedObjects(one: unknown, other: unknown): ReadonlySet<unknown> {
  const others = objectsIn(other);
  const shared = [...objectsIn(one)].filter((object) => others.has(object));
  return shared.length === 0 ? noObjects : new Set(shared);
}

/** Whether a value is one of these objects, or has one as a field or an item. It looks no deeper. */
export function isBuiltFrom(value: unknown, objects: ReadonlySet<unknown>): boolean {
  if (objects.size === 0 || !isObject(value)) return false;
  return objects.has(value) || valuesOf(value).some((part) => objects.has(part));
}

function objectsIn(value: unknown): Set<object> {
  const found = new Set<object>(isObject(value) ? [value] : []);
  // The loop also visits what it adds.
  for (const object of found)
    for (const part of valuesOf(object)) if (isObject(part)) found.add(part);
  return found;
}

function valuesOf(object: object): readonly unknown[] {
  if (Array.isArray(object)) return object;
  return isPlainObject(object) ? Object.values(object) : partsOf(object).map(([, part]) => part);
}

/** Whether `reduce` would do the same with a decoded value as with its original, even if it works in place. */
export function isRestored(decoded: unknown, original: unknown): boolean {
  if (!looksTheSame(decoded, original)) return false;
  const [counterparts, used] = [new Map<object, object>(), new Set<object>()];
  const matches = (one: unknown, other: unknown): boolean => {
    if (!isObject(one) || !isObject(other)) return true;
    // An entry often holds the date of an event in two fields, and `reduce` replaces dates instead of changing them.
    if (builtInTypeOf(one) === "Date") return true;
    if (counterparts.has(one) || used.has(other)) return counterparts.get(one) === other;
    counterparts.set(one, other);
    used.add(other);
    if ((Object.getPrototypeOf(one) === null) !== (Object.getPrototypeOf(other) === null))
      return false;
    const others = new Map(partsOf(other));
    return partsOf(one).every(([name, part]) => matches(part, others.get(name)));
  };
  return matches(original, decoded);
}

/** Whether a value takes more than this many bytes in any usual codec. It looks at no more of the value than that. */
export function isSurelyLarger(value: unknown, bytes: number): boolean {
  let left = bytes;
  const objects = new Set<object>();
  const exceeds = (part: unknown): boolean => {
    left -= typeof part === "string" ? part.length + 1 : 1;
    if (isObject(part)) objects.add(part);
    return left < 0;
  };
  if (exceeds(value)) return true;
  // The loop also visits what it adds.
  for (const object of objects) {
    const type = builtInTypeOf(object);
    if (isBinary(object)) left -= viewBytes(object).length;
    else if (Array.isArray(object) || type === "Map" || type === "Set") {
      for (const part of object as Iterable<unknown>) if (exceeds(part)) return true; // as just tested
    } else {
      for (const name in object)
        if (exceeds(name) || exceeds(Reflect.get(object, name))) return true;
    }
  }
  return left < 0;
}

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}

/** What an object refers to, by the name of the field or by the position. */
function partsOf(value: object): [string, unknown][] {
  if (isBinary(value)) return [];
  const type = builtInTypeOf(value);
  if (type === "Map") return Object.entries([...(value as Map<unknown, unknown>)].flat());
  return Object.entries(type === "Set" ? [...(value as Set<unknown>)] : value);
}

function roundTrip<Value>(codec: Codec<Value>, value: Value): Value {
  const decoded = decodeValue(codec, encodeValue(codec, value));
  if (!decoded.ok) throw decoded.error;
  return decoded.value as Value; // the output of the codec
}

/** Copies primitives, plain objects, arrays, dates, maps, sets and bytes, and notes what else it finds. */
class DataCopier {
  /** The copy of each object, by its original. */
  readonly copies = new Map<object, object>();
  found: "freezable" | "data" | "other" = "freezable";
  hasAccessor = false;
  readonly #isKept: ((part: object) => boolean) | undefined;

  /** @param isKept - selects objects that are not copied. */
  constructor(isKept?: (part: object) => boolean) {
    this.#isKept = isKept;
  }

  copy(value: unknown): unknown {
    if (typeof value === "function") this.found = "other";
    if (typeof value !== "object" || value === null || this.#isKept?.(value)) return value;
    const known = this.copies.get(value);
    if (known !== undefined) return known;
    if (isPlainObject(value)) return this.#copyFields(value);
    // The prototype of a built-in type inherits from `Object.prototype` of its realm, and that of a subclass does not.
    const isBuiltIn = isPlainObject(Object.getPrototypeOf(value));
    if (isBuiltIn && Array.isArray(value)) {
      const copy = this.#remember(value, value.slice());
      for (const [at, item] of value.entries()) if (item !== undefined) copy[at] = this.copy(item);
      return copy;
    }
    if (this.found === "freezable") this.found = "data";
    if (isBinary(value)) {
      const { buffer } = new Uint8Array(viewBytes(value));
      const copy = createBinary(binaryTypeOf(value), buffer);
      if (copy !== undefined) return this.#remember(value, copy);
    }
    // The casts are to the types that the cases name.
    switch (isBuiltIn && builtInTypeOf(value)) {
      case "Date":
        return this.#remember(value, new Date((value as Date).getTime()));
      case "Set": {
        const copy = this.#remember(value, new Set<unknown>());
        for (const item of value as Set<unknown>) copy.add(this.copy(item));
        return copy;
      }
      case "Map": {
        const copy = this.#remember(value, new Map<unknown, unknown>());
        for (const [key, item] of value as Map<unknown, unknown>)
          copy.set(this.copy(key), this.copy(item));
        return copy;
      }
      default:
        this.found = "other";
        return value;
    }
  }

  #copyFields(value: Record<string, unknown>): object {
    const isDictionary = Object.getPrototypeOf(value) === null;
    const fields = isDictionary ? Object.assign(Object.create(null), value) : { ...value };
    const copy: Record<PropertyKey, unknown> = this.#remember(value, fields);
    for (const key of Reflect.ownKeys(copy)) {
      if (Object.getOwnPropertyDescriptor(value, key)?.get === undefined)
        copy[key] = this.copy(copy[key]);
      else {
        this.found = "other";
        this.hasAccessor = true;
      }
    }
    return copy;
  }

  #remember<Copied extends object>(original: object, copy: Copied): Copied {
    this.copies.set(original, copy);
    return copy;
  }
}
