import type { Codec } from "@mosaik/primitives";
import {
  decodeValue,
  encodeValue,
  formatKey,
  isCollectionKey,
  type KeyType,
  keyTypeOf,
  OpaqueValue,
} from "@mosaik/store/internal";
import { compareValues } from "./differences.ts";
import { readLiteral } from "./read-literal.ts";
import { writeLiteral } from "./write-literal.ts";

/** The longest text that is offered for editing. It fits into a request even with three bytes for each character. */
const textLengthMax = 300_000;

/** The text of a stored value for the editor, or the reason why saving a text would damage the value. */
export function textToEdit(
  value: unknown,
  codec: Codec,
): { readonly text?: string; readonly whyNotEditable?: string } {
  if (value instanceof OpaqueValue)
    return { whyNotEditable: `the inspector cannot decode it with the codec ${codec.id}` };
  try {
    const text = writeLiteral(value);
    if (text.length > textLengthMax) {
      const [length, max] = [text.length, textLengthMax].map((count) => count.toLocaleString("en"));
      return {
        whyNotEditable: `it has ${length} characters, and the editor takes ${max}. Change it from a program, or with mosaik collections get and set`,
      };
    }
    const [lost] = compareValues(value, valueToSave(text, codec)).differences;
    return lost ? { whyNotEditable: `saving would change ${lost.path}: ${lost.change}` } : { text };
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    return { whyNotEditable: error.message };
  }
}

/**
 * The value of an edited text.
 *
 * @throws `RangeError` or `INVALID_VALUE` unless a program would read exactly this value back through the codec.
 */
export function valueToSave(text: string, codec: Codec): unknown {
  const value = readLiteral(text);
  if (value === undefined) throw new RangeError("the value is undefined; delete the entry instead");
  const stored = decodeValue(codec, encodeValue(codec, value));
  if (!stored.ok) throw stored.error;
  const [lost] = compareValues(value, stored.value).differences;
  if (lost) throw new RangeError(`the codec ${codec.id} would change ${lost.path}: ${lost.change}`);
  return value;
}

/**
 * A typed key of the chosen type, as `formatKey` writes it. A string may have the quotes that the page prints.
 *
 * @throws `RangeError` if the text is not a key of that type.
 */
export function keyToSave(text: string, type: KeyType): string {
  if (type === "string" && !text.startsWith('"')) return formatKey(text);
  const key = readLiteral(type === "bigint" && /^-?\d+$/.test(text) ? `${text}n` : text, "the key");
  if (isCollectionKey(key) && keyTypeOf(key) === type) return formatKey(key);
  throw new RangeError(`the key is not a valid ${type}`);
}
