// Dates are common, and the library copies and tracks every object of a value to find them. For a value of 1 KiB, that
// adds a fifth to the processor time of a call. So plain JSON with dates is written here, exactly as the library would.

import { codecDepthMax, isForbiddenKey, isPlainJson, isPlainObject } from "./codec.ts";

/** JSON, with the annotations of its dates by escaped path. */
interface Serialized {
  readonly json: unknown;
  readonly values: Readonly<Record<string, readonly ["Date"]>>;
}

/** Serializes an object or an array that is plain JSON except for some dates. Returns `undefined` for any other value. */
export function serializeDates(
  value: unknown,
  depthLeft: number = codecDepthMax,
): Serialized | undefined {
  // This container takes one level, and a date in it takes another.
  if (depthLeft < 2 || !(Array.isArray(value) || isPlainObject(value))) return undefined;
  const json = (Array.isArray(value) ? [...value] : { ...value }) as Record<string, unknown>; // indices are keys too
  let values: Record<string, readonly ["Date"]> | undefined;
  for (const key of Object.keys(json)) {
    if (isForbiddenKey(key)) return undefined;
    const item = json[key];
    if (isPlainJson(item, depthLeft - 1)) continue;
    values ??= {};
    const path = key.replace(/[\\.]/g, "\\$&");
    if (item instanceof Date && !Number.isNaN(item.getTime())) {
      json[key] = item.toISOString();
      values[path] = ["Date"];
      continue;
    }
    const inner = serializeDates(item, depthLeft - 1);
    if (inner === undefined) return undefined;
    json[key] = inner.json;
    for (const rest of Object.keys(inner.values)) values[`${path}.${rest}`] = ["Date"];
  }
  return values && { json, values };
}
