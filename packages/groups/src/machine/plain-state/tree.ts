// Most answers are small trees of objects, arrays and dates, which need neither cursors nor a table of identities.

import { createDate } from "@mosaik/primitives/internal";
import { hasUnsupportedType, isObject } from "./cursor.ts";
import { Kind, kindOf } from "./values.ts";

/** A deeper value may have a cycle. */
const treeDepthMax = 16;
/** This bounds the growth of a copy, in which an object is repeated for each path that leads to it. */
const treeItemsMax = 100_000;

/** True if {@link copyTree} can copy a value. It is false for every value that a `Cursor` refuses. */
export function isSmallTree(value: unknown): boolean {
  return spend(value, treeItemsMax, treeDepthMax) >= 0;
}

/** Returns how many items may follow a value, or a negative number if it is no small tree. */
function spend(value: unknown, items: number, depth: number): number {
  let left = items - 1;
  if (!isObject(value)) return hasUnsupportedType(value) ? -1 : left;
  if (depth === 0 || !Object.isExtensible(value)) return -1;
  const kind = kindOf(value);
  if (kind === Kind.date) return Reflect.ownKeys(value).length === 0 ? left : -1;
  if (kind !== (Array.isArray(value) ? Kind.array : Kind.object)) return -1;
  if (Object.getOwnPropertySymbols(value).length > 0) return -1;
  if (Array.isArray(value)) {
    if (value.length > left || Object.values(value).length !== value.length) return -1;
    for (let at = 0; at < value.length && left >= 0; at++)
      left = at in value ? spend(value[at], left, depth - 1) : -1;
    return left;
  }
  for (const key of Object.getOwnPropertyNames(value)) {
    const property = Object.getOwnPropertyDescriptor(value, key);
    if (left < 0 || !property?.writable || !property.enumerable) return -1;
    left = spend(property.value, left, depth - 1);
  }
  return left;
}

/** Copies a value for which {@link isSmallTree} holds, and checks nothing. The casts follow from the kind. */
export function copyTree<T>(value: T): T {
  if (!isObject(value)) return value;
  if (Array.isArray(value)) return [...value].map(copyTree) as T;
  if (value.constructor !== Object && kindOf(value) === Kind.date)
    return createDate(Number(value)) as T;
  const copy = { ...value } as Record<string, unknown>;
  for (const key in copy) {
    const item = copy[key];
    if (isObject(item) && Object.hasOwn(copy, key)) copy[key] = copyTree(item);
  }
  return copy as T;
}
