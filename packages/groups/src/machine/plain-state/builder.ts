import { createDate } from "@mosaik/primitives/internal";
import { end, holes } from "./cursor.ts";
import { copyBytes, Kind } from "./values.ts";

/** Builds an object from the items that a `Cursor` has read. The casts follow from the kind. */
export class Builder {
  /** The object exists before its items do, so they can refer to it. */
  readonly target: object;
  readonly parent: Builder | undefined;
  readonly #kind: Kind;
  /** The first item of a pair, or `end` if there is none. */
  #key: unknown = end;

  constructor(kind: Kind, bytes: Uint8Array | undefined, parent: Builder | undefined) {
    this.target = bytes ? copyBytes(kind, bytes) : createEmpty(kind);
    this.parent = parent;
    this.#kind = kind;
    parent?.add(this.target);
  }

  add(item: unknown): void {
    const { target } = this;
    const kind = this.#kind;
    const key = this.#key;
    this.#key = end;
    if (key === holes) (target as unknown[]).length = item as number;
    else if (kind === Kind.array && item !== holes) (target as unknown[]).push(item);
    else if (kind === Kind.set) (target as Set<unknown>).add(item);
    else if (kind === Kind.date) (target as ReturnType<typeof createDate>).setTime(item as number);
    else if (key === end) this.#key = item;
    else if (kind === Kind.map) (target as Map<unknown, unknown>).set(key, item);
    else setProperty(target as Record<string, unknown>, key as string, item);
  }
}

function createEmpty(kind: Kind): object {
  if (kind === Kind.object) return {};
  if (kind === Kind.array) return [];
  if (kind === Kind.map) return new Map();
  if (kind === Kind.set) return new Set();
  return kind === Kind.date ? createDate(0) : Object.create(null);
}

const inheritedNames = new Set(Object.getOwnPropertyNames(Object.prototype));
const ordinary = { writable: true, enumerable: true, configurable: true };

function setProperty(target: Record<string, unknown>, key: string, value: unknown): void {
  // An assignment would call the setter of `__proto__`, or fail if `Object.prototype` is frozen.
  if (inheritedNames.has(key)) Object.defineProperty(target, key, { ...ordinary, value });
  else target[key] = value;
}
