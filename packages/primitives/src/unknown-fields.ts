import { builtInTypeOf, isPlainObject } from "./codec/codec.ts";
import { fail, ok, type Result } from "./error.ts";
import { containedItems, looksTheSame } from "./value-tree.ts";

// Writers store the output of their schema, which the schema must accept unchanged. So if a schema reads a stored field
// as something else, or strips it, another definition has written that field, and this one does not know it. Whether
// the schema has converted the field or has given up on it cannot be seen from outside, and is never asked.

/** A stored value, and what a schema has read. Both are in the form in which the codec returns them. */
export interface Reading {
  readonly stored: unknown;
  readonly read: unknown;
  /** The paths of the fields that the schema converts on purpose, with `[]` for any index. They are not protected. */
  readonly converted: readonly string[];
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
 * console.log(findUnknownFields({ stored, read: { cents: 900 }, converted: [] }));
 * // [ { path: 'currency', isReplaced: false } ]
 * ```
 */
export function findUnknownFields(reading: Reading, path = ""): UnknownField[] {
  const { stored, read } = reading;
  if (stored === read || stored === undefined || isConverted(reading, path)) return [];
  const parts = partsOf(reading, path);
  if (parts !== undefined) return parts.flatMap((part) => findUnknownFields(part, part.path));
  return looksTheSame(stored, read) ? [] : [{ path, isReplaced: read !== undefined }];
}

/**
 * Returns `next`, which a writer has made of what was read, with the stored values of the unknown fields. Stripped
 * fields go with an object or a list that the writer has removed or emptied. No argument is changed.
 *
 * @returns The value to store, or else the paths of the unknown fields that the writer has changed or moved.
 * @example
 * ```ts
 * import { restoreUnknownFields } from "@mosaik/primitives/internal";
 *
 * const reading = { stored: { state: "refunded" }, read: { state: "open" }, converted: [] };
 * console.log(restoreUnknownFields(reading, { state: "open", note: "called" }));
 * // { ok: true, value: { state: 'refunded', note: 'called' } }
 * ```
 */
export function restoreUnknownFields(reading: Reading, next: unknown): Result<unknown, string[]> {
  const refused: string[] = [];
  const restore = (part: Reading, path: string, written: unknown): unknown => {
    const fields = findUnknownFields(part, path);
    if (fields.length === 0) return written;
    // What looks like an added default may be a part of a fallback for the whole object, and must not be stored.
    if (looksTheSame(part.read, written)) return part.stored;

    const parts = partsOf(part, path);
    const items = containedItems(written);
    if (parts !== undefined && isPlainObject(part.stored) && isPlainObject(written)) {
      const restored = { ...written };
      for (const inner of parts) {
        const value = restore(inner, inner.path, fieldOf(written, inner.step));
        if (value !== undefined) restored[inner.step] = value;
      }
      return restored;
    }
    // Items have no identity, so an index means the same item only if the list has just grown.
    const hasGrown = containedItems(part.read)?.every((item, at) =>
      looksTheSame(item, items?.[at]),
    );
    if (parts !== undefined && items !== undefined && hasGrown) {
      const restored = items.map((item, at) => {
        const inner = parts[at];
        return inner === undefined ? item : restore(inner, inner.path, item);
      });
      if (Array.isArray(written)) return restored;
      // The items of a map are pairs, and a restored pair is a pair too.
      const isMap = builtInTypeOf(written) === "Map";
      return isMap ? new Map(restored as [unknown, unknown][]) : new Set(restored);
    }
    const isOnlyStripped = parts !== undefined && !fields.some((field) => field.isReplaced);
    const isRemoved = written === undefined || written === null || items?.length === 0;
    if (!(isRemoved && isOnlyStripped)) for (const field of fields) refused.push(field.path);
    return written;
  };
  const value = restore(reading, "", next);
  const paths = refused.length > 0 ? refused : findMovedFields(reading, next);
  return paths.length > 0 ? fail(paths) : ok(value);
}

/**
 * Returns the unknown fields of the objects that have left their place while their like has appeared elsewhere. Such an
 * object may have been moved, and its fields would then be lost or go to another object.
 */
function findMovedFields(reading: Reading, next: unknown): string[] {
  const arrivals = Map.groupBy(changedObjects(next, reading.read), outlineOf);
  const departures = new Set<unknown>(changedObjects(reading.read, next));
  const find = (part: Reading, path: string): string[] => {
    const { read } = part;
    const hasMoved =
      isPlainObject(read) &&
      departures.has(read) &&
      arrivals.get(outlineOf(read))?.some((other) => looksTheSame(other, read));
    if (hasMoved) return findUnknownFields(part, path).map((field) => field.path);
    if (isConverted(part, path)) return [];
    return partsOf(part, path)?.flatMap((inner) => find(inner, inner.path)) ?? [];
  };
  return find(reading, "");
}

/** The plain objects in a value that differ from what another value has in their place. */
function changedObjects(value: unknown, other: unknown): Record<string, unknown>[] {
  if (looksTheSame(value, other)) return [];
  if (!isPlainObject(value)) {
    const others = containedItems(other);
    return containedItems(value)?.flatMap((item, at) => changedObjects(item, others?.[at])) ?? [];
  }
  const inner = Object.entries(value).flatMap(([name, field]) =>
    changedObjects(field, fieldOf(Object(other), name)),
  );
  return [value, ...inner];
}

/** Equal objects have the same outline, which spares comparing each object with all others. */
function outlineOf(value: unknown): string {
  if (isPlainObject(value)) return Object.values(value).map(outlineOf).sort().join();
  return typeof value === "object" ? "" : String(value);
}

function isConverted({ converted }: Reading, path: string): boolean {
  return converted.length > 0 && converted.includes(path.replace(/\[\d+\]/g, "[]"));
}

/** Pairs the fields of two objects, or the items of two lists of one length. Other values have no matching parts. */
function partsOf(
  { stored, read, converted }: Reading,
  path: string,
): (Reading & { step: string | number; path: string })[] | undefined {
  if (isPlainObject(stored) && isPlainObject(read)) {
    return Object.keys(stored).map((step) => {
      const inner = path === "" ? step : `${path}.${step}`;
      return { stored: stored[step], read: fieldOf(read, step), converted, step, path: inner };
    });
  }
  const [items, results] = [containedItems(stored), containedItems(read)];
  if (items === undefined || items.length !== results?.length) return undefined;
  if (builtInTypeOf(stored) !== builtInTypeOf(read)) return undefined;
  return items.map((item, step) => {
    return { stored: item, read: results[step], converted, step, path: `${path}[${step}]` };
  });
}

/** A stored field may have the name of an inherited one, such as `valueOf`. */
function fieldOf(owner: Record<string, unknown>, name: string | number): unknown {
  return Object.hasOwn(owner, name) ? owner[name] : undefined;
}
