import { equalBytes } from "@mosaik/primitives/internal";

/** Plain data, the content of sections. A property that is `undefined` counts as absent. */
export type Plain =
  | string
  | number
  | boolean
  | null
  | undefined
  | Uint8Array
  | readonly Plain[]
  | { readonly [name: string]: Plain };

type PlainRecord = { readonly [name: string]: Plain };

/**
 * The difference between two values. For two records, it lists the removed names and the
 * differences of the other fields. For anything else, it is the new value.
 */
export type Delta =
  | { readonly to: Plain }
  | {
      readonly gone?: readonly string[] | undefined;
      readonly parts: { readonly [name: string]: Delta };
    };

/** Computes the difference from `before` to `after`. Returns `undefined` if they are equal. */
export function difference(before: Plain, after: Plain): Delta | undefined {
  if (Object.is(before, after)) return undefined;
  if (!isRecord(before) || !isRecord(after)) {
    return isEqual(before, after) ? undefined : { to: after };
  }
  const had = new Map(partsOf(before));
  const has = new Map(partsOf(after));
  const gone = [...had.keys()].filter((name) => !has.has(name));
  const changed = [...has].flatMap(([name, value]) => {
    const delta = had.has(name) ? difference(had.get(name), value) : { to: value };
    return delta === undefined ? [] : [[name, delta] as const];
  });
  if (gone.length === 0 && changed.length === 0) return undefined;
  const parts = Object.fromEntries(changed);
  return gone.length === 0 ? { parts } : { gone, parts };
}

/**
 * Applies a difference to a value. Returns `undefined` if the difference does not fit the value.
 */
export function applyDelta(before: Plain, delta: Delta): { readonly value: Plain } | undefined {
  if ("to" in delta) return { value: delta.to };
  if (!isRecord(before)) return undefined;
  const kept = new Map(partsOf(before));
  for (const name of delta.gone ?? []) kept.delete(name);
  for (const [name, part] of Object.entries(delta.parts)) {
    const applied = applyDelta(kept.get(name), part);
    if (applied === undefined) return undefined;
    kept.set(name, applied.value);
  }
  return { value: Object.fromEntries(kept) };
}

/** A lower bound of the bytes that a value or a difference takes in a message. */
export function leastBytesOf(value: Plain): number {
  if (typeof value === "string" || value instanceof Uint8Array) return 1 + value.length;
  if (typeof value !== "object" || value === null) return 1;
  const parts: readonly Plain[] = isRecord(value) ? partsOf(value).flat() : value;
  return parts.reduce<number>((sum, part) => sum + leastBytesOf(part), 1);
}

function isRecord(value: Plain): value is PlainRecord {
  return (
    typeof value === "object" &&
    value !== null &&
    !Array.isArray(value) &&
    !(value instanceof Uint8Array)
  );
}

function partsOf(record: PlainRecord): [string, Plain][] {
  return Object.entries(record).filter(([, value]) => value !== undefined);
}

function isEqual(a: Plain, b: Plain): boolean {
  if (a instanceof Uint8Array && b instanceof Uint8Array) return equalBytes(a, b);
  if (!Array.isArray(a) || !Array.isArray(b) || a.length !== b.length) return false;
  return a.every((item, at) => difference(item, b[at]) === undefined);
}
