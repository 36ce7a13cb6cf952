import { checkType, decodeHex, encodeHex } from "@mosaik/primitives/internal";
import { encodedKeyBytesMax } from "../../config.ts";
import { encodeKeyPrefix } from "../../engine/encoding/key-format.ts";
import { readKey } from "../../engine/table.ts";
import { itemLimits } from "../../items/limits.ts";
import { encodeName } from "../../items/names.ts";
import type { JobSource, ListingPlace } from "./operations/reads/listing.ts";
import { parseGroupId } from "./operations/records/failure-groups.ts";
import { type JobState, jobStates } from "./operations/records/job-record.ts";

/**
 * Selects jobs in one of these ways:
 *
 * - `state`: the jobs in that state. {@link Queue.jobs} and {@link Queue.page} also take a list of
 *   states, and list one state after the other.
 * - `failure`: the dead letters in the group of {@link Queue.failures} that has this id.
 * - `key`: the jobs with that key. It can be combined with `state` or `failure`, and the jobs of
 *   other keys are not read. A waiting replacement with another key is not selected until it has
 *   taken over. Cancelling spares it, and removing fails with `REJECTED` rather than discard it.
 * - `idPrefix`: the jobs whose ids begin with a text. Only a listing accepts an empty text.
 */
export type JobFilter<State = JobState> =
  | { readonly state: State; readonly key?: string }
  | { readonly failure: string; readonly key?: string }
  | { readonly key: string }
  | { readonly idPrefix: string };

const fieldSets = ["state", "failure", "key", "idPrefix", "key,state", "failure,key"];

/** @throws `TypeError` or `RangeError` for a bad filter. */
export function sourceOf(owner: string, filter: JobFilter): JobSource {
  const what = `the filter of ${owner}`;
  const expected =
    "{ state }, { failure }, { key }, { key, state }, { key, failure } or { idPrefix }";
  checkType(
    what,
    expected,
    filter,
    fieldSets.includes(
      Object.keys(filter ?? {})
        .sort()
        .join(),
    ),
  );
  // A key that is undefined is refused, because it would otherwise select the jobs of all keys.
  const encodeKey = (key: string) => encodeName("the key of a filter", key, itemLimits.keyLength);
  if ("state" in filter) {
    const { state } = filter;
    checkState(state);
    return "key" in filter
      ? { kind: "key", key: encodeKey(filter.key), state }
      : { kind: "state", state };
  }
  if ("failure" in filter) {
    const { failure } = filter;
    const group = typeof failure === "string" ? parseGroupId(failure) : undefined;
    if (group === undefined)
      throw new RangeError(
        `failure must be the id of a group of failures(), got ${String(failure)}`,
      );
    if ("key" in filter) return { kind: "key", key: encodeKey(filter.key), state: "failed", group };
    return { kind: "failure", group };
  }
  if ("key" in filter) return { kind: "key", key: encodeKey(filter.key) };
  const { idPrefix } = filter;
  checkType("idPrefix", "a string", idPrefix, typeof idPrefix === "string");
  if (idPrefix.length <= itemLimits.idLength)
    return { kind: "id", prefix: encodeKeyPrefix(idPrefix) };
  throw new RangeError(
    `idPrefix must have at most ${itemLimits.idLength} characters, got ${idPrefix.length}`,
  );
}

/** Whether a listing was given a state or a list of states in place of a filter. {@link sourcesOf} checks them. */
export function isOnlyStates(filter: unknown): filter is JobState | readonly JobState[] {
  return typeof filter !== "object" || Array.isArray(filter);
}

/** Like {@link sourceOf}, for a listing, which has a source for each of its states. */
export function sourcesOf(
  owner: string,
  filter: JobFilter<JobState | readonly JobState[]>,
): JobSource[] {
  const states: unknown = Reflect.get(Object(filter), "state");
  if (!Array.isArray(states)) return [sourceOf(owner, filter as JobFilter)]; // it has at most one state
  if (states.length === 0)
    throw new RangeError(`the filter of ${owner} must name at least one state`);
  return [...new Set<JobState>(states)].map((state) => sourceOf(owner, { ...filter, state }));
}

/** @throws `RangeError` if a value is not the state of a job. */
export function checkState(state: JobState): void {
  if (jobStates.includes(state)) return;
  throw new RangeError(`the state must be one of ${jobStates.join(", ")}, got ${String(state)}`);
}

/** Turns a place in a listing into text that is safe in a URL. It is never empty. */
export function formatCursor({ at, after }: ListingPlace): string {
  if (after === undefined) return `s${at}`;
  return `${at === 0 ? "" : `s${at}`}c${encodeHex(Uint8Array.from(after, (character) => character.charCodeAt(0)))}`;
}

/** @throws `RangeError` if {@link formatCursor} cannot have returned the text. */
export function parseCursor(cursor: string, sources: number): ListingPlace {
  const isShort = cursor?.length <= 2 * encodedKeyBytesMax;
  const match = isShort ? /^(?:s([1-9]))?(?:c((?:[0-9a-f]{2})*))?$/.exec(cursor) : null;
  const at = Number(match?.[1] ?? 0);
  if (match === null || cursor === "" || at >= sources)
    throw new RangeError("the cursor must be one that page() has returned; omit it to start over");
  if (match[2] === undefined) return { at, after: undefined };
  const bytes = decodeHex(match[2]);
  return { at, after: readKey(bytes, 0, bytes.length) };
}
