/**
 * Tells a repetition from a mistake. A job, an event or a signal whose id is taken is left out either way, but if it has another
 * value than the original, its producer has probably passed as `id` what was meant as `key`, and is warned.
 *
 * @module
 */

import { hashText, type Layout, layout } from "@mosaik/primitives/internal";
import { decodeKey } from "../engine/encoding/key-format.ts";
import type { EngineRef, Requirement, WriteContext, WriteWarning } from "../engine/operation.ts";
import { need } from "../engine/rights.ts";
import type { Key } from "../engine/table.ts";

/** What is kept of an original for as long as its id is taken, even if the retention removes its value. */
export interface Fingerprint {
  /** 32-bit hashes of its encoded value and of the peer that has added it. A collision costs only a warning. */
  readonly value: number;
  readonly peer: number;
}

/** The layout of a {@link Fingerprint}. */
export const fingerprintLayout: Layout<Fingerprint> = layout.struct({
  value: layout.uint(),
  peer: layout.uint(),
});

/** The fingerprint of a value that this write adds. */
export function fingerprintOf(value: Uint8Array, context: WriteContext): Fingerprint {
  return { value: hashBytes(value), peer: hashText(context.peer) >>> 0 };
}

/** Every data node hashes every value with an id. Two words at a time are six times as fast as single bytes. */
function hashBytes(bytes: Uint8Array): number {
  const { length } = bytes;
  const view = new DataView(bytes.buffer, bytes.byteOffset, length);
  let even = length;
  let odd = 0;
  let at = 0;
  for (; at + 8 <= length; at += 8) {
    even = mix(even, view.getInt32(at, true));
    odd = mix(odd, view.getInt32(at + 4, true));
  }
  for (; at < length; at++) odd = mix(odd, view.getUint8(at));
  return mix(mix(even, 0), odd) >>> 0;
}

/** A product carries a difference only to higher bits, so the rotation brings those back down. */
function mix(hash: number, word: number): number {
  const product = Math.imul(hash ^ word, 0x9e3779b1);
  return (product << 13) | (product >>> 19);
}

/**
 * Whether a duplicate has another value than its original. A node that may only add is told this only of its own
 * originals, or it could find out the values of others by guessing. Call it only for an item with `opensWindow`, because
 * {@link needsToCompare} does not ask for the right to read otherwise.
 */
export function differsFrom(
  original: Fingerprint,
  value: Uint8Array,
  context: WriteContext,
): boolean {
  const own = fingerprintOf(value, context);
  return own.value !== original.value && (context.mayRead || own.peer === original.peer);
}

/** What a write that adds these items needs for {@link differsFrom}, beside the right to add them. */
export function needsToCompare(
  items: readonly { readonly opensWindow?: boolean | undefined }[],
  collection: EngineRef,
): Requirement[] {
  if (!items.some(({ opensWindow }) => opensWindow)) return [];
  return [{ ...need(collection, "read"), isOnlyForOutput: true }];
}

/** The warning about those items of a write that were left out although they have other values. */
export function otherValueWarning(
  noun: "a job" | "an event",
  items: readonly { readonly id?: Key | undefined }[],
  outcomes: readonly object[],
): WriteWarning | undefined {
  if (!outcomes.some(hasOtherValue)) return undefined;
  const ids = items.flatMap(({ id }, at) =>
    id !== undefined && hasOtherValue(outcomes[at]) ? [decodeKey(id)] : [],
  );
  const message =
    `${noun} was left out as a duplicate, although its value differs from that of the original with the id "${ids[0]}"; ` +
    "give each its own id, and use key for those that belong together";
  return { message, facts: { ids } };
}

function hasOtherValue(outcome: object | undefined): boolean {
  return outcome !== undefined && "hasOtherValue" in outcome;
}
