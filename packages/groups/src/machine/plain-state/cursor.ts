// Every object is read as a flat list of items: keys and values in turn for objects and maps, the
// elements of arrays and sets, and the time of a date. Bytes have no items, and are read at once.
// The casts in this file follow from the kind.

import { isBytesKind, Kind, kindOf, UnsupportedValueError } from "./values.ts";

/** The item after the last. */
export const end: unique symbol = Symbol("end");
/** Stands for a run of holes in an array. The next item is the index at which the run ends. */
export const holes: unique symbol = Symbol("holes");

/** The longest run of holes whose end is found by trying each index. */
const probesMax = 256;
const noKeys: readonly string[] = [];

/** True for the items that need a cursor of their own. */
export function isObject(item: unknown): item is object {
  return typeof item === "object" && item !== null;
}

/** True for functions and symbols, which no state may hold. */
export function hasUnsupportedType(value: unknown): boolean {
  return typeof value === "function" || typeof value === "symbol";
}

/**
 * Reads the items of one object, and throws {@link UnsupportedValueError} for what a state may not
 * hold. Cursors are linked to their parents, so a walk needs no recursion and can pause anywhere.
 * If the object changes meanwhile, the list still ends, and every key still has a value.
 *
 * Of bytes, it reads only the elements. JavaScript cannot list their named properties
 * without making a string of every index, in one step.
 */
export class Cursor {
  readonly source: object;
  readonly kind: Kind;
  /** The cursor that has returned the source, or the name of the root. */
  readonly parent: Cursor | string;
  readonly #size: number = 0;
  readonly #iterator: Iterator<unknown> | undefined;
  #keys = noKeys;
  #at = -1;
  #skipped = 0;
  #key: unknown;
  /** The second item of a pair, or `end` if there is none. */
  #pending: unknown = end;

  constructor(source: object, parent: Cursor | string) {
    this.source = source;
    this.parent = parent;
    const kind = kindOf(source) ?? refuse(parent, describeClass(source));
    this.kind = kind;
    if (isBytesKind(kind)) return;

    const symbol = Object.getOwnPropertySymbols(source)[0];
    if (symbol) refuse(parent, `an object with the key ${String(symbol)}`);
    if (Array.isArray(source)) {
      const key = namedPropertyOf(source);
      if (key !== undefined)
        refuse(parent, `an array with the extra property ${JSON.stringify(key)}`);
      this.#size = source.length;
      return;
    }
    if (kind === Kind.object || kind === Kind.nullPrototype) {
      // This is the one step that cannot pause: JavaScript lists the keys of an object all at once.
      this.#keys = Object.getOwnPropertyNames(source);
      this.#size = this.#keys.length;
      return;
    }
    for (const key of Object.keys(source))
      refuse(parent, `${describeClass(source)} with the extra property ${JSON.stringify(key)}`);
    if (kind === Kind.date) this.#pending = Number(source);
    else {
      const collection = source as Map<unknown, unknown> | Set<unknown>;
      this.#size = collection.size;
      this.#iterator = collection[Symbol.iterator]();
    }
  }

  /** The content, if the source consists of bytes. */
  get bytes(): Uint8Array | undefined {
    return isBytesKind(this.kind) ? (this.source as Uint8Array) : undefined;
  }

  /** True if the last item was the name of a property. */
  get isAtName(): boolean {
    return this.kind <= Kind.nullPrototype && this.#pending !== end;
  }

  /** The number of properties, entries or elements. */
  get size(): number {
    return this.#size;
  }

  /** Returns the next item, or {@link end}. */
  next(): unknown {
    const pending = this.#pending;
    if (pending !== end) {
      this.#pending = end;
      return this.#checked(pending);
    }
    if (++this.#at >= this.#size) return end;
    if (this.#iterator) return this.#nextEntry(this.#iterator);
    return this.kind === Kind.array ? this.#nextElement() : this.#nextProperty();
  }

  /** The path of the last item. */
  path(): string {
    const steps: string[] = [];
    let at: Cursor | string = this;
    for (; typeof at !== "string"; at = at.parent) steps.push(at.#step());
    return at + steps.reverse().join("");
  }

  #nextProperty(): string {
    const key = this.#keys[this.#at] as string;
    this.#key = key;
    const property = Object.getOwnPropertyDescriptor(this.source, key);
    if (property && !(property.writable && property.enumerable)) {
      if (!("value" in property)) refuse(this, "a getter or setter");
      if (!property.enumerable) refuse(this, "a property that is not enumerable");
      if (Object.isExtensible(this.source)) refuse(this, "a read-only property");
    }
    this.#pending = property?.value;
    return key;
  }

  #nextEntry(iterator: Iterator<unknown>): unknown {
    const { done, value } = iterator.next();
    if (done) return end;
    if (this.kind === Kind.set) return this.#checked(value);
    const entry = value as [unknown, unknown];
    this.#key = entry[0];
    this.#pending = entry[1];
    return this.#checked(this.#key);
  }

  #nextElement(): unknown {
    const array = this.source as unknown[];
    const from = this.#at;
    const element = array[from];
    this.#key = from;
    if (element !== undefined || from in array) return this.#checked(element);
    const to = this.#endOfHoles(from);
    this.#at = to - 1;
    this.#pending = to;
    return holes;
  }

  /** Probing spares a dense array the list of its keys, and the list spares a sparse array billions of probes. */
  #endOfHoles(from: number): number {
    if (this.#keys === noKeys) {
      for (let at = from; at < from + probesMax; at++)
        if (at === this.#size || at in this.source) return at;
      this.#keys = Object.keys(this.source);
    }
    while (Number(this.#keys[this.#skipped]) <= from) this.#skipped++;
    const next = Number(this.#keys[this.#skipped]);
    return Number.isInteger(next) ? Math.min(next, this.#size) : this.#size;
  }

  #checked(value: unknown): unknown {
    return hasUnsupportedType(value) ? refuse(this, `a ${typeof value}`) : value;
  }

  #step(): string {
    const key = this.#key;
    if (this.kind === Kind.date) return "";
    if (this.kind === Kind.set) return `.values()[${this.#at}]`;
    if (this.kind !== Kind.map)
      return /^[a-z_$][\w$]*$/i.test(String(key)) ? `.${key}` : `[${formatKey(key)}]`;
    if (!isObject(key) && !hasUnsupportedType(key)) return `.get(${formatKey(key)})`;
    return `.${this.#pending === end ? "values" : "keys"}()[${this.#at}]`;
  }
}

/** Finds a property such as the `index` of a match. Counting values spares most arrays a string for each index. */
function namedPropertyOf(array: readonly unknown[]): string | undefined {
  if (!array.includes(undefined) && Object.values(array).length === array.length) return undefined;
  const last = Object.keys(array).at(-1); // names come after the indexes
  return String(Number(last) >>> 0) === last ? undefined : last;
}

function refuse(at: Cursor | string, found: string): never {
  throw new UnsupportedValueError(typeof at === "string" ? at : at.path(), found);
}

function describeClass(value: object): string {
  const prototype = Object.getPrototypeOf(value);
  const name = Object.hasOwn(prototype, "constructor") && prototype.constructor?.name;
  return name ? `an instance of ${name}` : "an object with a custom prototype";
}

function formatKey(key: unknown): string {
  if (typeof key === "bigint") return `${key}n`;
  return typeof key === "string" ? JSON.stringify(key) : String(key);
}
