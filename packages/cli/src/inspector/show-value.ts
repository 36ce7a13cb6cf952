import { isBinary, viewBytes } from "@mosaik/primitives/internal";

/** A stored value as text for people. */
export interface ShownValue {
  readonly text: string;
  /** True if the text ends before the value does. */
  readonly isCut: boolean;
}

/** An object or a list stays on one line if that line has at most this many characters. */
const lineLengthMax = 40;
/** Deeper levels are left out, so that no value can overflow the stack. */
const depthMax = 32;

/**
 * Writes a value as JavaScript would, so that dates, maps, sets, big integers and bytes can be told from strings and
 * arrays. It stops reading the value at `lengthMax` characters.
 *
 * @param layout - `"line"` suits a table.
 */
export function showValue(
  value: unknown,
  lengthMax: number,
  layout: "indented" | "line" = "indented",
): ShownValue {
  let lengthLeft = lengthMax;
  let isCut = false;
  const parents = new Set<unknown>();

  function leaf(text: string): string {
    lengthLeft -= text.length;
    return text;
  }

  function group<Part>(
    open: string,
    parts: Iterable<Part>,
    writePart: (part: Part) => string,
    close: string,
  ): string {
    const texts: string[] = [];
    for (const part of parts) {
      isCut ||= lengthLeft < 0;
      if (isCut) break;
      // Each part costs at least its separator, so a list of empty lists ends too.
      lengthLeft -= 2;
      texts.push(writePart(part));
    }
    const padding = close === "}" && texts.length > 0 ? " " : "";
    const line = `${open}${padding}${texts.join(", ")}${isCut ? "" : padding + close}`;
    if (layout === "line" || (line.length <= lineLengthMax && !line.includes("\n"))) return line;
    const body = texts.join(",\n").replaceAll("\n", "\n  ");
    return `${open}\n  ${body}${isCut ? "" : `\n${close}`}`;
  }

  function write(part: unknown): string {
    if (typeof part === "string") return leaf(JSON.stringify(part.slice(0, lengthMax)));
    if (typeof part === "bigint") return leaf(`${part}n`);
    if (Object.is(part, -0)) return leaf("-0");
    if (typeof part !== "object" || part === null) return leaf(String(part));
    if (parents.has(part)) return leaf("[circular]");
    if (parents.size === depthMax) return leaf("[too deep]");
    parents.add(part);
    const text = writeObject(part);
    parents.delete(part);
    return text;
  }

  function writeObject(part: object): string {
    if (part instanceof Date) return leaf(`Date(${part.toJSON() ?? "invalid"})`);
    if (part instanceof RegExp) return leaf(String(part));
    if (part instanceof URL) return `URL(${write(part.href)})`;
    if (part instanceof Error) return `Error(${write(String(part))})`;
    if (isBinary(part)) {
      const bytes = viewBytes(part);
      const hex = Array.from(bytes.subarray(0, lengthMax), (byte) =>
        byte.toString(16).padStart(2, "0"),
      );
      return leaf(`Bytes(${bytes.length}) <${hex.join(" ")}>`);
    }
    if (Array.isArray(part)) return group("[", part, write, "]");
    if (part instanceof Set) return group(`Set(${part.size}) {`, part, write, "}");
    if (part instanceof Map) {
      const writeEntry = ([key, entry]: [unknown, unknown]) => `${write(key)} => ${write(entry)}`;
      return group(`Map(${part.size}) {`, part, writeEntry, "}");
    }
    const writeField = ([name, field]: [string, unknown]) =>
      `${/^[A-Za-z_$][\w$]*$/.test(name) ? leaf(name) : write(name)}: ${write(field)}`;
    return group("{", Object.entries(part), writeField, "}");
  }

  const text = write(value);
  // The cut may fall between the two halves of a surrogate pair, which could not be encoded.
  return { text: text.slice(0, lengthMax).toWellFormed(), isCut: isCut || text.length > lengthMax };
}
