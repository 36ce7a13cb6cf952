import {
  binaryTypeOf,
  encodeHex,
  isBinary,
  isPlainObject,
  viewBytes,
} from "@mosaik/primitives/internal";

/** A group stays on one line if that line has at most this many characters. */
const lineLengthMax = 60;

/** The binary types that are written in hexadecimal. The other typed arrays are written as lists of numbers. */
const hexTypes: readonly string[] = ["Uint8Array", "Buffer", "ArrayBuffer", "DataView"];

/** The type of a decoded value as people call it, such as `bigint`, `array` or `Date`. */
export function typeOf(value: unknown): string {
  if (value === null) return "null";
  if (typeof value !== "object") return typeof value;
  if (Array.isArray(value)) return "array";
  if (isPlainObject(value)) return "object";
  if (isBinary(value)) return binaryTypeOf(value);
  return value instanceof Error ? "Error" : value.constructor.name;
}

/**
 * Writes a decoded value in the syntax of JavaScript, which has each type at its value. `readLiteral` is the inverse.
 * The codecs store trees, so there are no shared references or cycles to write.
 *
 * @param layout - `"comparable"` is one line with sorted fields, so that equal values have equal texts.
 * @throws `RangeError` for a type that no codec of mosaik decodes.
 */
export function writeLiteral(
  value: unknown,
  layout: "indented" | "comparable" = "indented",
): string {
  function group(open: string, parts: readonly string[], close: string): string {
    const padding = close === "}" && parts.length > 0 ? " " : "";
    const line = `${open}${padding}${parts.join(", ")}${padding}${close}`;
    if (layout === "comparable" || (line.length <= lineLengthMax && !line.includes("\n")))
      return line;
    return `${open}\n  ${parts.join(",\n").replaceAll("\n", "\n  ")},\n${close}`;
  }

  function write(part: unknown): string {
    if (typeof part === "string") return quote(part);
    if (typeof part === "bigint") return `${part}n`;
    if (Object.is(part, -0)) return "-0";
    if (typeof part !== "object" || part === null) return String(part);
    if (Array.isArray(part)) return group("[", part.map(write), "]");
    if (isPlainObject(part)) {
      const fields = Object.entries(part).map(
        ([name, field]) => `${isIdentifier(name) ? name : quote(name)}: ${write(field)}`,
      );
      return group("{", layout === "comparable" ? fields.sort() : fields, "}");
    }
    const type = typeOf(part);
    if (part instanceof Date) return `new Date("${part.toJSON()}")`;
    if (part instanceof RegExp) return `new RegExp(${quote(part.source)}, "${part.flags}")`;
    if (part instanceof URL) return `new URL(${quote(part.href)})`;
    if (part instanceof Error) {
      const { message, ...options } = fieldsOfError(part);
      return `new Error(${write(message)}, ${write(options)})`;
    }
    if (isBinary(part) && (hexTypes.includes(type) || hasNan(part)))
      return `${type}.fromHex("${encodeHex(viewBytes(part))}")`;
    if (part instanceof Map || part instanceof Set || isBinary(part))
      return group(`new ${type}([`, Array.from(part as Iterable<unknown>, write), "])"); // The binary types that are left are typed arrays.
    throw new RangeError(`a value of the type ${type} cannot be written`);
  }

  return write(value);
}

/** A list of numbers would lose the bits by which one NaN differs from another. */
function hasNan(array: object): boolean {
  return Array.from(array as Iterable<unknown>).some(Number.isNaN); // It is a typed array.
}

/** The parts of an error that a codec keeps. */
export function fieldsOfError({ name, message, cause }: Error): Record<string, unknown> {
  return { name, message, ...(cause !== undefined && { cause }) };
}

/** True if the name of a field needs no quotes. */
export function isIdentifier(name: string): boolean {
  return /^[A-Za-z_$][\w$]*$/.test(name);
}

/** Escapes every character that cannot be seen, or that a text field would change, such as a carriage return. */
function quote(text: string): string {
  const escapeUnit = (unit: string) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return JSON.stringify(text).replace(/(?! )[\p{C}\p{Z}\p{DI}]/gu, (character) =>
    character.split("").map(escapeUnit).join(""),
  );
}
