// The layouts of the fields that the records and operations of queues and of event logs share.

import { type Layout, layout } from "@mosaik/primitives/internal";
import { decodeKey } from "../engine/encoding/key-format.ts";
import type { Key } from "../engine/table.ts";
import { itemLimits } from "./limits.ts";

/** A count, a token or a time. */
export const counterLayout: Layout<number> = layout.uint();

/** The encoded value of a job or an event. */
export const itemValueLayout: Layout<Uint8Array> = layout.bytes(itemLimits.valueBytes);

/** A text of a number of characters, encoded as a key. A character takes up to three bytes. */
export function encodedText(lengthMax: number): Layout<Key> {
  return layout.checked(layout.latin1(4 * lengthMax), isEncodedText);
}

/** An id or a name that no client could decode would break every worker and every listing that meets it. */
function isEncodedText(key: Key): boolean {
  try {
    return typeof decodeKey(key) === "string";
  } catch {
    return false;
  }
}
