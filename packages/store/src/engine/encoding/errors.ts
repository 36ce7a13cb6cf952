import { isMosaikError, MosaikError } from "@mosaik/primitives";
import type { CollectionKey } from "./key-format.ts";
import { formatKey } from "./text.ts";

/** Where a key or a value belongs. It becomes the `data` of an error. */
export interface ValuePlace {
  readonly collection: string;
  /** The role of the data for the caller, such as `key`, `value` or `result`. */
  readonly field: string;
  readonly key?: CollectionKey | undefined;
}

const shownKeyMax = 100;

/** Describes a place, such as `the value for "ann" in "accounts"`. */
export function describePlace({ collection, field, key }: ValuePlace): string {
  if (key === undefined) return `the ${field} in "${collection}"`;
  const text = formatKey(key);
  const shown = text.length > shownKeyMax ? `${text.slice(0, shownKeyMax)}…` : text;
  return `the ${field} ${field === "key" ? "" : "for "}${shown} in "${collection}"`;
}

/** The error for input that cannot be stored. `problem` is a sentence, or the error of a schema or a codec. */
export function invalid(place: ValuePlace, problem: unknown): MosaikError {
  const reason = problem instanceof Error ? problem.message : String(problem);
  const known = isMosaikError(problem, "INVALID_VALUE") ? problem : undefined;
  return new MosaikError("INVALID_VALUE", `${describePlace(place)} is invalid: ${reason}`, {
    detail: known?.detail ?? "schema",
    cause: problem instanceof Error ? problem : undefined,
    data: { ...known?.data, ...place },
  });
}

/** The error for stored data that this node's definition cannot read. */
export function unreadable(place: ValuePlace, cause: Error): MosaikError {
  const message =
    `this node cannot read ${describePlace(place)}: ${cause.message}. It is still stored. ` +
    "Either a release with another schema wrote it, or the schema has a rule that depends on the time, such as a date in the future. " +
    "Use a schema that accepts both forms, and check rules about the time before you write";
  return new MosaikError("UNREADABLE_VALUE", message, { cause, data: { ...place } });
}
