// Paths such as "venue.name", by which consumers name the fields of items in filters and in `latestBy`.
import { filterLimits } from "../config.ts";

/**
 * Splits a path into the names of its fields.
 *
 * @throws `RangeError` if a name is empty, or if there are too many.
 */
export function parsePath(path: string): readonly string[] {
  const fields = path.split(".");
  if (fields.includes("")) {
    throw new RangeError(
      `"${path}" is not a path: expected field names with dots between them, such as "venue.name"`,
    );
  }
  if (fields.length <= filterLimits.pathFieldsMax) return fields;
  throw new RangeError(
    `a path can have at most ${filterLimits.pathFieldsMax} fields, got ${fields.length}`,
  );
}

/**
 * Reads a field of an object, or an element of an array. Returns `undefined` if it is missing, and
 * never throws.
 *
 * The name comes from a peer, so only own enumerable properties count, because only those are sent
 * by codecs. An inherited property could run code or throw (`toString.caller`), and a hidden
 * property would reveal data that is never sent.
 */
export function readField(value: unknown, name: string): unknown {
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) return undefined;
  try {
    return isEnumerable.call(value, name) ? (value as Record<string, unknown>)[name] : undefined;
  } catch {
    // A getter of the application threw. If the item is sent, its codec reports that to the caller of `send()`.
    return undefined;
  }
}

const isEnumerable = Object.prototype.propertyIsEnumerable;
