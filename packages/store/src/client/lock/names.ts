import { checkType, encodeUtf8 } from "@mosaik/primitives/internal";
import { lockNameBytesMax } from "../../config.ts";
import type { CollectionRef, EngineRef } from "../../engine/operation.ts";
import { checkSpace, type SpaceOptions, type Subject } from "../../engine/spaces/names.ts";
import type { Key } from "../../engine/table.ts";

/**
 * The key for the name of a lock, an election or a schedule: its bytes in UTF-8.
 *
 * @param what - what is named, such as `a lock`, for the error.
 * @throws `TypeError` or `RangeError` if the name is not well-formed text of 1 to 512 bytes.
 */
export function nameKey(what: string, name: string): Key {
  checkType(`the name of ${what}`, "a string", name, typeof name === "string");
  // Two names that differ only in a lone surrogate would get the same bytes.
  if (!name.isWellFormed()) throw new RangeError(`the name of ${what} must be well-formed text`);
  const bytes = encodeUtf8(name);
  if (bytes.length === 0 || bytes.length > lockNameBytesMax) {
    throw new RangeError(
      `the name of ${what} must have 1 to ${lockNameBytesMax} bytes in UTF-8, got ${bytes.length}`,
    );
  }
  return String.fromCharCode(...bytes);
}

/** The collection of a lock, an election or a schedule, for the calls about one name. @throws for an invalid space. */
export function lockRef(
  collection: EngineRef,
  subject: Subject,
  options: SpaceOptions | undefined,
): CollectionRef {
  return { ...collection, space: checkSpace(options?.space), subject };
}
