// Most answers are small trees of objects, arrays and dates, which need neither cursors nor a table of identities.

import { createDate } from "@mosaik/primitives/internal";
import { hasUnsupportedType, isObject } from "./cursor.ts";
import { Kind, kindOf } from "./values.ts";

/** A deeper value may have a cycle. */
const treeDepthMax = 16;
/** This bounds the growth of a copy, in which an object is repeated for each path that leads to it. */
const treeItemsMax = 100_000;

/** The result for a value that is no small tree, which includes every value that a `Cursor` refuses. */
export const noTree: unique symbol = Symbol("no tree");

/** Checks and copies a value in one pass. */
export function copyIfTree<T>(value: T): T | typeof noTree {
  return copyItem(value, { items: treeItemsMax }, treeDepthMax) as T | typeof noTree;
}

/** How many more items a tree may have. */
interface Budget {
  items: number;
}

function copyItem(value: unknown, budget: Budget, depth: number): unknown {
  if (!isObject(value)) return hasUnsupportedType(value) ? noTree : value;
  if (depth === 0 || !Object.isExtensible(value)) return noTree;
  const kind = kindOf(value);
  if (kind === Kind.date)
    return Reflect.ownKeys(value).length === 0 ? createDate(Number(value)) : noTree;
  if (kind !== (Array.isArray(value) ? Kind.array : Kind.object)) return noTree;
  if (Object.getOwnPropertySymbols(value).length > 0) return noTree;
  return Array.isArray(value) ? copyArray(value, budget, depth) : copyObject(value, budget, depth);
}

function copyArray(array: readonly unknown[], budget: Budget, depth: number): unknown {
  budget.items -= array.length;
  if (budget.items < 0 || Object.values(array).length !== array.length) return noTree;
  const copy = [...array];
  for (let at = 0; at < array.length; at++) {
    const item = at in array ? copyItem(copy[at], budget, depth - 1) : noTree;
    if (item === noTree) return noTree;
    copy[at] = item;
  }
  return copy;
}

function copyObject(object: object, budget: Budget, depth: number): unknown {
  const keys = Object.getOwnPropertyNames(object);
  budget.items -= keys.length;
  if (budget.items < 0) return noTree;
  let isFlat = true;
  for (const key of keys) {
    const property = Object.getOwnPropertyDescriptor(object, key);
    if (!property?.writable || !property.enumerable) return noTree;
    if (isObject(property.value) || hasUnsupportedType(property.value)) isFlat = false;
  }
  const copy: Record<string, unknown> = { ...object };
  if (isFlat) return copy;
  for (const key of keys) {
    const item = copyItem(copy[key], budget, depth - 1);
    if (item === noTree) return noTree;
    copy[key] = item;
  }
  return copy;
}

/** Copies a result of {@link copyIfTree} again, and checks nothing. The casts follow from the kind. */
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
