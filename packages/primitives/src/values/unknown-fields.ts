import { builtInTypeOf, isPlainObject } from "../codec/codec.ts";
import { containedItems, looksTheSame } from "./value-tree.ts";

// Writers store the output of their schema, which the schema must accept unchanged. So if a schema reads a stored field
// as something else, or strips it, another definition has written that field, and this one does not know it. Whether
// the schema has converted the field or has given up on it cannot be seen from outside, and is never asked.

/** A stored value, and what a schema has read. Both are in the form in which the codec returns them. */
export interface Reading {
  readonly stored: unknown;
  readonly read: unknown;
  /** The output of the schema itself, with the `undefined` fields that a codec may omit. Default: `read`. */
  readonly output?: unknown;
  /** The paths of the fields that the schema converts on purpose, with `[]` for any index. They are not protected. */
  readonly converted: readonly string[];
  /** Where this is within a larger value. Default: it is the whole value. */
  readonly path?: string;
  /** Set if this is a field that the output does not have, not even as `undefined`. */
  readonly isStripped?: boolean;
}

/** A part of a stored value that the schema has stripped, or has replaced with something else. */
export interface UnknownField {
  /** Such as `lines[0].sku`. The path of the whole value is the empty string. */
  readonly path: string;
  readonly isReplaced: boolean;
}

/**
 * Returns the stored fields that were not read as they are. A field that the schema has only added is not among them.
 *
 * @example
 * ```ts
 * import { findUnknownFields } from "@mosaik/primitives/internal";
 *
 * const stored = { cents: 900, currency: "USD" };
 * console.log(findUnknownFields({ stored, read: { cents: 900 }, converted: [] })[0]?.path); // currency
 * ```
 */
export function findUnknownFields(reading: Reading): UnknownField[] {
  const { stored, read, path = "", isStripped } = reading;
  if (stored === read || stored === undefined || isConverted(reading)) return [];
  const parts = partsOf(reading);
  if (parts !== undefined) return [...parts.values()].flatMap(findUnknownFields);
  return looksTheSame(stored, read) ? [] : [{ path, isReplaced: !isStripped }];
}

/** Whether the definition lists a path among the fields that it converts. */
export function isConverted({
  converted,
  path = "",
}: Pick<Reading, "converted" | "path">): boolean {
  return converted.length > 0 && converted.includes(path.replace(/\[\d+\]/g, "[]"));
}

/** Pairs the fields of two objects, or the items of two lists of one length. Other values have no matching parts. */
export function partsOf(reading: Reading): Map<string | number, Reading> | undefined {
  const { read, output = read, converted, path = "" } = reading;
  const stored = isConverted(reading) ? read : reading.stored;
  const parts = new Map<string | number, Reading>();
  if (isPlainObject(stored) && isPlainObject(read)) {
    for (const [name, field] of Object.entries(stored)) {
      const isRead = Object.hasOwn(read, name) || Object.hasOwn(Object(output), name);
      parts.set(name, {
        stored: field,
        read: fieldOf(read, name),
        output: fieldOf(output, name),
        converted,
        path: path === "" ? name : `${path}.${name}`,
        isStripped: !isRead,
      });
    }
    return parts;
  }
  const [items, results, outputs] = [stored, read, output].map(containedItems);
  if (items === undefined || items.length !== results?.length) return undefined;
  if (builtInTypeOf(stored) !== builtInTypeOf(read)) return undefined;
  for (const [at, item] of items.entries()) {
    const part = { stored: item, read: results[at], output: outputs?.[at], converted };
    parts.set(at, { ...part, path: `${path}[${at}]` });
  }
  return parts;
}

/** A stored field may have the name of an inherited one, such as `valueOf`. */
export function fieldOf(owner: unknown, name: string | number): unknown {
  return Object.hasOwn(Object(owner), name) ? Object(owner)[name] : undefined;
}
