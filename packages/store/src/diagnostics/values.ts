import { encodeUtf8 } from "@mosaik/primitives";
import { formatValue, parseValue } from "../encoding/text.ts";
import { encodeValue, findCodec, showValue } from "../encoding/value-format.ts";
import type { CollectionRef } from "../engine/operation.ts";
import { browseLimits } from "./limits.ts";
import type { EntryReport } from "./sections.ts";

/** The text of a stored value. Unless `isWhole` is set, a long text is shortened to suit a table. */
export function valueText(
  { codec }: CollectionRef,
  bytes: Uint8Array,
  isWhole = false,
): Pick<EntryReport, "value" | "shown"> {
  const value = showValue(codec, bytes);
  const text = value === undefined ? undefined : formatValue(value);
  if (text === undefined) return { shown: "opaque" };
  if (text.length <= browseLimits.valueLength) return { value: text };
  if (isWhole && encodeUtf8(text).byteLength <= browseLimits.valueBytes) return { value: text };
  // The cut may fall between the two halves of a surrogate pair, which could not be encoded.
  return { value: text.slice(0, browseLimits.valueLength).toWellFormed(), shown: "cut" };
}

/** The stored form of a value that was typed in. @throws `RangeError` if it is missing or cannot be encoded. */
export function valueBytes(
  { name, codec: id }: CollectionRef,
  text: string | undefined,
): Uint8Array {
  if (text === undefined) throw new RangeError(`an entry of "${name}" needs a value`);
  const codec = findCodec(id);
  if (codec === undefined) {
    throw new RangeError(`"${name}" uses the codec "${id}", which data nodes do not have`);
  }
  let value: unknown;
  try {
    value = parseValue(text);
  } catch (cause) {
    const shown = text.slice(0, 64).toWellFormed();
    throw new RangeError(`the value ${shown} is not JSON; a string needs double quotes`, { cause });
  }
  if (value === undefined) throw new RangeError(`a value of "${name}" must not be undefined`);
  return encodeValue(codec, value);
}
