import { OpaqueValue } from "../../engine/encoding/any-value.ts";
import { formatValue } from "../../engine/encoding/text.ts";

/** A value as tools show it. */
export interface ValueText {
  /** The value as JSON, or as superjson if JSON cannot represent it. `parseValue` reads it. */
  readonly value?: string;
  /** `cut`: the text was shortened. `opaque`: there is no text, for example with a custom codec. */
  readonly shown?: "cut" | "opaque";
}

/**
 * The text of a value that a handle has read. It is empty for `undefined`.
 *
 * @param lengthMax - the most characters of the text. Default: no limit.
 */
export function valueText(value: unknown, lengthMax = Number.POSITIVE_INFINITY): ValueText {
  if (value === undefined) return {};
  const text = value instanceof OpaqueValue ? undefined : formatValue(value);
  if (text === undefined) return { shown: "opaque" };
  if (text.length <= lengthMax) return { value: text };
  // The cut may fall between the two halves of a surrogate pair, which could not be encoded.
  return { value: text.slice(0, lengthMax).toWellFormed(), shown: "cut" };
}
