// The parts of a packed form that choose among other parts, or add a rule to one.

import { type Schema, validate } from "../../error.ts";
import { copyForSchema } from "../value-tree.ts";
import { misfit } from "./buffers.ts";
import type { Part } from "./part.ts";

/** One of several parts, whose index comes first. */
export function choice(
  parts: readonly Part[],
  indexOf: (value: unknown) => number | undefined,
): Part {
  return {
    write(writer, value) {
      const index = indexOf(value) ?? -1;
      const part = parts[index];
      if (part === undefined) throw misfit;
      writer.bytes.varint(index);
      part.write(writer, value);
    },
    read: (reader) => (parts[reader.bytes.varint()] ?? reader.bytes.refuse()).read(reader),
  };
}

/** A part, or else `null` or `undefined`. */
export function orEmpty(part: Part, empty: null | undefined): Part {
  return {
    write(writer, value) {
      writer.bytes.u8(value === empty ? 0 : 1);
      if (value !== empty) part.write(writer, value);
    },
    read: (reader) => (reader.bytes.flag() ? part.read(reader) : empty),
  };
}

/** The room that the first walk leaves for a default, in bytes of superjson. It suffices for a UUID or a hash. */
const defaultBytes = 400;

/** A part that is never `undefined`. Without `generate`, an input that needs the default is left to the schema. */
export function defaulted(part: Part, generate: (() => unknown) | undefined): Part {
  return {
    write(writer, value) {
      if (value !== undefined) return part.write(writer, value);
      if (generate === undefined || writer.walk === "output") throw misfit;
      if (writer.walk === "input") {
        writer.lacksDefaults = true;
        return writer.spend(defaultBytes);
      }
      const generated = generate();
      if (generated === undefined) throw misfit;
      part.write(writer, generated);
    },
    read(reader) {
      const value = part.read(reader);
      return value === undefined ? reader.bytes.refuse() : value;
    },
  };
}

/** An array, a set or a map whose size has bounds. */
export function sized(part: Part, least: number, most: number): Part {
  const fits = (value: unknown): boolean => {
    const size = Array.isArray(value) ? value.length : Object(value).size;
    return size >= least && size <= most;
  };
  return {
    write(writer, value) {
      if (!fits(value)) throw misfit;
      part.write(writer, value);
    },
    read(reader) {
      const value = part.read(reader);
      if (!fits(value)) reader.isInDoubt = true;
      return value;
    },
  };
}

/** A part whose inputs must meet a condition that every output and every decoded value meets. */
export function restricted(part: Part, accepts: (input: object) => boolean): Part {
  return {
    write(writer, value) {
      if (writer.walk !== "output" && !accepts(Object(value))) throw misfit;
      part.write(writer, value);
    },
    read: (reader) => part.read(reader),
  };
}

/** An object within a default. Zod does not parse a default, so its fields may be others, or stand in another order. */
export function inOrder(part: Part, names: readonly string[]): Part {
  return {
    write(writer, value) {
      let at = 0;
      for (const name of writer.walk === "output" ? Object.keys(Object(value)) : []) {
        at = names.indexOf(name, at) + 1;
        if (at === 0) throw misfit;
      }
      part.write(writer, value);
    },
    read: (reader) => part.read(reader),
  };
}

/**
 * A part that Zod validates at both ends, because we do not restate its rules.
 *
 * @param seesCopy - True if `prepareValue` would give the schema a copy of the input.
 */
export function validated(part: Part, schema: Schema, seesCopy: boolean): Part {
  // If Zod changes a scalar, as it trims a URL, the whole schema must show that it accepts its own output.
  const isKept = (value: unknown, output: unknown): boolean =>
    typeof value === "object" || Object.is(value, output);
  return {
    write(writer, value) {
      if (writer.walk === "output") return part.write(writer, value);
      const result = validate(schema, seesCopy ? copyForSchema(value) : value);
      if (!result.ok || !isKept(value, result.value)) throw misfit;
      part.write(writer, result.value);
    },
    read(reader) {
      const value = part.read(reader);
      if (reader.isInDoubt) return value; // Errors are expensive, and one is enough.
      const result = validate(schema, value);
      if (result.ok && isKept(value, result.value)) return result.value;
      reader.isInDoubt = true;
      return value;
    },
  };
}
