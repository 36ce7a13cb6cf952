import { checkOptions, checkType, decodeHex, encodeHex } from "@mosaik/primitives/internal";
import { encodedKeyBytesMax } from "../../../config.ts";
import { encodeKeyPrefix } from "../../../engine/encoding/key-format.ts";
import { type Key, readKey } from "../../../engine/table.ts";
import { parseGroupId } from "./operations/failure-groups.ts";
import { type JobState, jobStates } from "./operations/job-record.ts";
import { queueLimits } from "./operations/limits.ts";
import type { JobSource } from "./operations/listing.ts";

/**
 * Selects the jobs in a state, the dead letters in the group of {@link Queue.failures} that has this
 * id, or the jobs in any state whose ids begin with a text. Only {@link Queue.page} accepts an
 * empty text.
 */
export type JobFilter =
  | { readonly state: JobState }
  | { readonly failure: string }
  | { readonly idPrefix: string };

/** @throws `TypeError` or `RangeError` for a bad filter. */
export function sourceOf(owner: string, filter: JobFilter): JobSource {
  const what = `the filter of ${owner}`;
  const hasOneField = typeof filter === "object" && Object.keys(filter ?? {}).length === 1;
  checkType(what, "one of { state }, { failure } and { idPrefix }", filter, hasOneField);
  checkOptions(what, filter, { state: true, failure: true, idPrefix: true });
  if ("state" in filter) {
    checkState(filter.state);
    return { kind: "state", state: filter.state };
  }
  if ("failure" in filter) {
    const { failure } = filter;
    const group = typeof failure === "string" ? parseGroupId(failure) : undefined;
    if (group !== undefined) return { kind: "failure", group };
    throw new RangeError(`failure must be the id of a group of failures(), got ${String(failure)}`);
  }
  const { idPrefix } = filter;
  checkType("idPrefix", "a string", idPrefix, typeof idPrefix === "string");
  if (idPrefix.length <= queueLimits.idLength)
    return { kind: "id", prefix: encodeKeyPrefix(idPrefix) };
  throw new RangeError(
    `idPrefix must have at most ${queueLimits.idLength} characters, got ${idPrefix.length}`,
  );
}

/** @throws `RangeError` if a value is not the state of a job. */
export function checkState(state: JobState): void {
  if (jobStates.includes(state)) return;
  throw new RangeError(`the state must be one of ${jobStates.join(", ")}, got ${String(state)}`);
}

/** Turns a place in a listing into text that is safe in a URL. It is never empty. */
export function formatCursor(place: Key): string {
  return `c${encodeHex(Uint8Array.from(place, (character) => character.charCodeAt(0)))}`;
}

/** @throws `RangeError` if {@link formatCursor} cannot have returned the text. */
export function parseCursor(cursor: string): Key {
  if (cursor?.length > 2 * encodedKeyBytesMax || !/^c(?:[0-9a-f]{2})*$/.test(cursor))
    throw new RangeError("the cursor must be one that page() has returned; omit it to start over");
  const bytes = decodeHex(cursor.slice(1));
  return readKey(bytes, 0, bytes.length);
}
