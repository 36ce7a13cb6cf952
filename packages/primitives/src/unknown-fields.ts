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
  /** Where this is within a larger value. Default: it is the whole value. */
  readonly path?: string;
  /** True if this is a field that the output of the schema does not have, not even as `undefined`. */
  readonly isStripped?: boolean;
}

/** A part of a stored value that the schema has stripped, or has replaced with something else. */
export interface UnknownField {
  /** Such as `lines[0].sku`. The path of the whole value is the empty string. */
  readonly path: string;
  readonly isReplaced: boolean;
  /** Made of the name and the stored value, so it stays the same when the field's object moves. */
  readonly fingerprint: string;
}

/** For a value that is being written and each of its parts, where it was read, if it is the very object that was read. */
export interface Lineage {
  readonly origin: Reading | undefined;
  readonly parts: ReadonlyMap<string | number, Lineage | undefined>;
}

const noReading: Reading = { stored: undefined, read: undefined, converted: [] };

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
  if (looksTheSame(stored, read)) return [];
  const fingerprint = `${path.split(".").at(-1)}=${outlineOf(stored)}`;
  return [{ path, isReplaced: !isStripped, fingerprint }];
}

/** Remembers where the objects were read that a caller has got, so that they can be recognized when it writes them. */
export class ObjectOrigins {
  readonly #origins = new WeakMap<object, Reading>();

  /** Remembers the objects in an output of a schema. An output without unknown fields needs no `reading`. */
  add(output: unknown, reading: Reading = noReading): void {
    if (typeof output !== "object" || output === null || this.#origins.has(output)) return;
    this.#origins.set(output, reading);
    const parts = partsOf(reading);
    for (const [step, part] of entriesOf(output)) this.add(part, parts?.get(step));
  }

  /** Traces the parts of `output`, which a schema has made of a writer's `input`, and which has no cycle. */
  trace(input: unknown, output: unknown): Lineage | undefined {
    if (typeof input !== "object" || input === null || isRearranged(input, output))
      return undefined;
    const given = new Map(entriesOf(input));
    const parts = entriesOf(output).map(
      ([step, part]) => [step, this.trace(given.get(step), part)] as const,
    );
    return { origin: this.#origins.get(input), parts: new Map(parts) };
  }
}

/** Whether a schema has sorted or filtered a list, so that an index no longer means the same item. */
function isRearranged(input: unknown, output: unknown): boolean {
  const [items, results] = [containedItems(input), containedItems(output)];
  if (items === undefined || results === undefined) return false;
  if (items.length !== results.length) return true;
  const isChanged = (_: unknown, at: number) => !looksTheSame(items[at], results[at]);
  return items.filter(isChanged).some(isAmong(results.filter(isChanged)));
}

/**
 * Returns `next` with the stripped fields of its objects. An object that was read keeps its own, and any other object
 * gets those of the object that it replaces. An object that replaces none is new. No argument is changed.
 *
 * @param replaced - the value that `next` replaces, if the writer has read it.
 * @returns The value to store, or else the paths of the unknown fields that forbid the write.
 * @example
 * ```ts
 * import { restoreUnknownFields } from "@mosaik/primitives/internal";
 *
 * const reading = { stored: { cents: 900, currency: "USD" }, read: { cents: 900 }, converted: [] };
 * const restored = restoreUnknownFields({ cents: 800 }, reading);
 * if (restored.ok) console.log(restored.value.value); // { cents: 800, currency: 'USD' }
 * ```
 */
export function restoreUnknownFields(
  next: unknown,
  replaced: Reading = noReading,
  lineage?: Lineage,
): Result<{ readonly value: unknown; readonly hasNewObject: boolean }, string[]> {
  const refused = findUnknownFields(replaced).filter((field) => field.isReplaced);
  const hasArrived = isAmong(changedObjects(next, replaced.read));
  const hasDeparted = isAmong(changedObjects(replaced.read, next));
  let hasNewObject = false;

  const restore = (written: unknown, place: Reading = noReading, traced?: Lineage): unknown => {
    const source = traced?.origin ?? place;
    const parts = partsOf(source);
    const fields = findUnknownFields(source);
    for (const field of fields) if (field.isReplaced || source.isStripped) refused.push(field);

    const items = containedItems(written);
    if (items !== undefined) {
      // Among copies, an index means the same item only if the list has at most grown.
      const hasGrown = containedItems(source.read)?.every(
        (item, at) => traced?.parts.get(at)?.origin === undefined && looksTheSame(item, items[at]),
      );
      const restored = items.map((item, at) =>
        restore(item, hasGrown ? parts?.get(at) : undefined, traced?.parts.get(at)),
      );
      if (Array.isArray(written)) return restored;
      // The items of a map are pairs, and a restored pair is a pair too.
      const isMap = builtInTypeOf(written) === "Map";
      return isMap ? new Map(restored as [unknown, unknown][]) : new Set(restored);
    }
    if (!isPlainObject(written)) return written;

    const isUnchanged = looksTheSame(source.read, written);
    if (traced?.origin === undefined && !isUnchanged) {
      hasNewObject ||= !isPlainObject(source.read) || hasDeparted(written);
      // The object that was here has turned up elsewhere, so its fields may not belong to its successor.
      if (hasArrived(source.read)) for (const field of fields) refused.push(field);
    }
    const restored = new Map<string | number, unknown>();
    for (const [name, field] of Object.entries(written)) {
      const part = parts?.get(name);
      // What looks like an added default may be a part of a fallback for the whole object, and must not be stored.
      if (part === undefined && isUnchanged && fields.length > 0) continue;
      restored.set(
        name,
        field === undefined ? field : restore(field, part, traced?.parts.get(name)),
      );
    }
    for (const [name, part] of parts ?? []) {
      const isKept = part.isStripped && part.stored !== undefined && !isConverted(part);
      if (isKept) restored.set(name, part.stored);
    }
    return Object.fromEntries(restored);
  };
  const value = restore(next, replaced, lineage);
  if (refused.length > 0) return fail([...new Set(refused.map((field) => field.path))]);
  return ok({ value, hasNewObject });
}

/** Returns a test of whether a value looks like any of `values`. */
function isAmong(values: readonly unknown[]): (value: unknown) => boolean {
  const groups = Map.groupBy(values, (value) => outlineOf(value));
  return (value) => groups.get(outlineOf(value))?.some((one) => looksTheSame(one, value)) === true;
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
function outlineOf(value: unknown, depthLeft = 4): string {
  if (typeof value !== "object") return String(value);
  if (depthLeft === 0) return ""; // an input may have a cycle in a field that the schema strips
  const parts = entriesOf(value).filter(([, part]) => part !== undefined);
  return parts
    .map(([, part]) => outlineOf(part, depthLeft - 1))
    .sort()
    .join();
}

function isConverted({ converted, path = "" }: Reading): boolean {
  return converted.length > 0 && converted.includes(path.replace(/\[\d+\]/g, "[]"));
}

/** Pairs the fields of two objects, or the items of two lists of one length. Other values have no matching parts. */
function partsOf(reading: Reading): Map<string | number, Reading> | undefined {
  const { read, converted, path = "" } = reading;
  const stored = isConverted(reading) ? read : reading.stored;
  if (isPlainObject(stored) && isPlainObject(read)) {
    const fields = Object.keys(stored).map((name): [string, Reading] => {
      const part = { stored: stored[name], read: fieldOf(read, name), converted };
      const isStripped = !Object.hasOwn(read, name);
      return [name, { ...part, isStripped, path: path === "" ? name : `${path}.${name}` }];
    });
    return new Map(fields);
  }
  const [items, results] = [containedItems(stored), containedItems(read)];
  if (items === undefined || items.length !== results?.length) return undefined;
  if (builtInTypeOf(stored) !== builtInTypeOf(read)) return undefined;
  const parts = Array.from(items, (item, at): [number, Reading] => {
    return [at, { stored: item, read: results[at], converted, path: `${path}[${at}]` }];
  });
  return new Map(parts);
}

/** The fields of a plain object, or the items of a list with their indexes. */
function entriesOf(value: unknown): [string | number, unknown][] {
  return isPlainObject(value)
    ? Object.entries(value)
    : [...(containedItems(value) ?? []).entries()];
}

/** A stored field may have the name of an inherited one, such as `valueOf`. */
function fieldOf(owner: Record<string, unknown>, name: string | number): unknown {
  return Object.hasOwn(owner, name) ? owner[name] : undefined;
}
