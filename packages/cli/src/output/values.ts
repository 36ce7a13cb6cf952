// The values of applications have one form in all commands, which `parseTypedValue` reads back.
//
// `{"json":1}` could mean two things, and is refused: the number is `1`, and the object is `{"json":{"json":1}}`.
// `undefined` prints nothing, and empty input is refused. The raw codec decodes nothing, so a byte order mark or a
// carriage return stays a part of the item, and `topics pub` also keeps the last line feed. `sub -o value` writes raw
// bytes, which the other formats show in Base64.
import { type Codec, rawCodec } from "@mosaik/primitives";
import { parseTypedValue, valueText } from "@mosaik/store/internal";
import { type Facts, jsonOf, type Printer } from "./printer.ts";

/** A value as JSON, or as superjson if JSON cannot represent it. It is empty for `undefined`. */
export function printedValue(value: unknown): string {
  const { value: text = "", shown } = valueText(value);
  return shown === undefined ? text : "(not text)";
}

/** The field `name` of JSON output, with a value nested in it. A value that has no text gives `shown` instead. */
export function valueField(name: string, value: unknown): Facts {
  const { value: text, shown } = valueText(value);
  if (shown !== undefined) return { shown };
  return text === undefined ? {} : { [name]: JSON.parse(text) };
}

/** Parses what is published to a stream or a topic. With the raw codec, that is the text itself. */
export function parsePayload(text: string, codec: Pick<Codec, "id">): unknown {
  return codec.id === rawCodec.id ? Buffer.from(text, "utf8") : parseTypedValue(text);
}

/** Prints what has arrived from a stream or a topic: after `label` in a table, and as `field` beside `facts` in JSON. */
export function printPayload(
  printer: Printer,
  payload: unknown,
  codec: Pick<Codec, "id">,
  {
    label,
    facts,
    field,
  }: { readonly label: string; readonly facts: Facts; readonly field: string },
): void {
  const isRaw = codec.id === rawCodec.id && payload instanceof Uint8Array;
  if (printer.format === "value") return printer.value(isRaw ? payload : printedValue(payload));
  printer.item({ ...facts, ...(isRaw ? { [field]: payload } : valueField(field, payload)) }, () => [
    { text: `${label}  `, style: "dim" },
    { text: isRaw ? jsonOf(payload) : printedValue(payload), isWhole: true },
  ]);
}
