// Which values a state may hold.

import { binaryTypeOf, createBinary, createDate } from "@mosaik/primitives/internal";

/** The kinds of objects in a state. The numbers are stored in snapshots, so they must not change. */
export const Kind = {
  object: 0,
  nullPrototype: 1,
  array: 2,
  map: 3,
  set: 4,
  date: 5,
  bytes: 6,
  buffer: 7,
} as const;
export type Kind = (typeof Kind)[keyof typeof Kind];

/** A message leaves out the middle of a longer path, such as that to the end of a linked list. */
const shownPathMax = 400;

/** A value would not behave like the original after it was copied or restored. */
export class UnsupportedValueError extends TypeError {
  override readonly name: string = "UnsupportedValueError";
  /** Where the value is, such as `state.users.get("ann").socket`. */
  readonly path: string;

  constructor(path: string, found: string) {
    const half = shownPathMax / 2;
    const shown = path.length > shownPathMax ? `${path.slice(0, half)}…${path.slice(-half)}` : path;
    super(
      `${shown} is ${found}, which cannot be copied or restored: use only plain objects, arrays, Map, Set, Date, Uint8Array, Buffer, strings, numbers, bigints, booleans, null and undefined`,
    );
    this.path = path;
  }
}

const kindsByName = new Map<string, Kind>([
  ["Object", Kind.object],
  ["Array", Kind.array],
  ["Map", Kind.map],
  ["Set", Kind.set],
  ["Date", Kind.date],
  ["Uint8Array", Kind.bytes],
]);
const kindsByPrototype = new WeakMap<object, Kind>();

/** The kind of an object of any realm, or `undefined` if its class is not supported. */
export function kindOf(value: object): Kind | undefined {
  const prototype: object | null = Object.getPrototypeOf(value);
  if (prototype === Object.prototype) return Kind.object;
  if (prototype === null) return Kind.nullPrototype;
  let kind = kindsByPrototype.get(prototype);
  if (kind === undefined) {
    kind = recognize(value, prototype);
    if (kind !== undefined) kindsByPrototype.set(prototype, kind);
  }
  return kind;
}

function recognize(value: object, prototype: object): Kind | undefined {
  const type = prototype.constructor;
  if (typeof type !== "function" || type.prototype !== prototype) return undefined;
  if (ArrayBuffer.isView(value) && type.name === "Buffer" && binaryTypeOf(value) === "Buffer")
    return Kind.buffer;
  // Fake timers replace the global class, and restored dates then have that class too.
  if (prototype === Object.getPrototypeOf(createDate(0))) return Kind.date;
  const isBuiltIn = /\[native code\]\s*\}\s*$/.test(Function.prototype.toString.call(type));
  return isBuiltIn ? kindsByName.get(type.name) : undefined;
}

/** The kind that counts in comparisons. A browser restores a `Buffer` as plain bytes. */
export function comparedKind(kind: Kind): Kind {
  return kind === Kind.buffer ? Kind.bytes : kind;
}

/** True for `Uint8Array` and `Buffer`. */
export function isBytesKind(kind: Kind): boolean {
  return comparedKind(kind) === Kind.bytes;
}

/** Copies bytes into memory of their own. */
export function copyBytes(kind: Kind, bytes: Uint8Array): object {
  const copy = new Uint8Array(bytes);
  return kind === Kind.buffer ? (createBinary("Buffer", copy.buffer) ?? copy) : copy;
}

/** What restores each integrity level. A write that the original refuses must fail on a copy too. */
export const integrityLevels: readonly ((value: object) => unknown)[] = [
  () => {},
  Object.preventExtensions,
  Object.seal,
  Object.freeze,
];

/** The index of an object's level in {@link integrityLevels}. */
export function integrityOf(value: object): number {
  if (Object.isExtensible(value)) return 0;
  if (ArrayBuffer.isView(value) || !Object.isSealed(value)) return 1;
  return Object.isFrozen(value) ? 3 : 2;
}
