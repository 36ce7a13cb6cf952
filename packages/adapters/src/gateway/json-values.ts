import { decodeBase64, encodeBase64 } from "hono/utils/encode";
import {
  copyValue,
  decodeInput,
  encodeUtf8,
  findChangedNumber,
  isBinary,
  jsonCodec,
  parseIsoTime,
  type Schema,
  validate,
  viewBytes,
} from "mosaik/internal/adapters";
import { fieldErrorsMax } from "./config.ts";
import { bigintPattern, type Components, type JsonSchema, type NativeType } from "./json-schema.ts";
import { fieldProblem, invalidRequest, type RequestLocation } from "./problem.ts";

/**
 * Writes a value as plain JSON: a date as RFC 3339 text, a bigint as decimal text, bytes as base64, a set as an array
 * and a map as an array of pairs. `undefined` is left out of an object, and is `null` elsewhere.
 */
export function formatJson(value: unknown): string {
  return JSON.stringify(value, replaceNative) ?? "null";
}

/** Like {@link formatJson}, but returns `undefined` for a value that JSON would change or cannot hold, such as `NaN` or a cycle. */
export function formatExactJson(value: unknown): string | undefined {
  try {
    return JSON.stringify(value, function (this: Record<string, unknown>, key, each: unknown) {
      const original = this[key];
      const number = original instanceof Date ? original.getTime() : original;
      const isLost = original instanceof RegExp || original instanceof Error;
      if (isLost || (typeof number === "number" && !Number.isFinite(number)))
        throw new TypeError(`JSON has no form for ${String(original)}`);
      return replaceNative.call(this, key, each);
    });
  } catch {
    return undefined;
  }
}

function replaceNative(this: Record<string, unknown>, key: string, value: unknown): unknown {
  // `value` has been through `toJSON`, which turns a Buffer into an object.
  const original = this[key];
  if (isBinary(original)) return encodeBase64(viewBytes(original).slice().buffer);
  if (typeof value === "bigint") return String(value);
  return value instanceof Set || value instanceof Map ? [...value] : value;
}

/**
 * Parses JSON from a client.
 *
 * @throws a problem if it is malformed or too deep, or has a key such as `__proto__` or a number that would change.
 */
export function decodeJson(bytes: Uint8Array, place: RequestLocation): unknown {
  const text = decodeText(bytes, place);
  const decoded = jsonCodec.decode(encodeUtf8(text));
  if (!decoded.ok) throw invalidRequest({ ...place, message: decoded.error.message });
  const changed = findChangedNumber(text);
  if (changed === undefined) return decoded.value;
  throw fieldProblem("INEXACT_NUMBER", {
    in: place.in,
    path: [...place.path, ...changed.path],
    message: "this number is too large for JavaScript to keep exactly; send it as a string",
  });
}

function decodeText(bytes: Uint8Array, place: RequestLocation): string {
  try {
    return decodeInput(bytes, "the text");
  } catch {
    throw invalidRequest({ ...place, message: "the text is not UTF-8: send it in that encoding" });
  }
}

/** The schema of something that a client sends, with its description in the OpenAPI document. */
export class InputShape {
  readonly json: JsonSchema;
  readonly #schema: Schema | undefined;
  readonly #components: Components;

  constructor(components: Components, name: string, schema: Schema | undefined) {
    this.json = components.add(name, schema, "input");
    this.#schema = schema;
    this.#components = components;
  }

  /**
   * Restores the types that JSON lacks, and validates the result. It returns the input of the schema and not its
   * output, because the function or the collection applies the schema itself.
   *
   * @throws a problem that names the fields.
   */
  read(json: unknown, place: RequestLocation): unknown {
    const value = this.restore(json, place);
    if (this.#schema !== undefined) checkValue(this.#schema, value, place);
    return value;
  }

  /** Only restores the types that JSON lacks. It is for a part of a value, which the schema would refuse. */
  restore(json: unknown, place: RequestLocation): unknown {
    return this.#restore(this.json, json, place);
  }

  #restore(reference: JsonSchema, json: unknown, place: RequestLocation): unknown {
    const schema = this.#components.resolve(reference);
    const native = schema["x-mosaik-type"];
    if (native !== undefined) {
      const { parse, expected } = nativeParsers[native];
      const parsed = parse(json);
      if (parsed !== unparsable) return parsed;
      // A value that is not JSON has already been restored by another part of an intersection.
      if (typeOf(json) === "native") return json;
      throw invalidRequest({ ...place, message: `expected ${expected}` });
    }
    const branch = (schema.anyOf ?? schema.oneOf)?.find((each) => this.#fits(each, json, true));
    let value = json;
    for (const part of [...(branch ? [branch] : []), ...(schema.allOf ?? [])]) {
      value = this.#restore(part, value, place);
    }
    const child = (
      part: JsonSchema | boolean | undefined,
      item: unknown,
      key: PropertyKey,
    ): unknown =>
      typeof part === "object"
        ? this.#restore(part, item, { in: place.in, path: [...place.path, key] })
        : item;
    if (Array.isArray(value)) {
      return value.map((item, index) =>
        child(schema.prefixItems?.[index] ?? schema.items, item, index),
      );
    }
    if (!isJsonObject(value)) return value;
    return Object.fromEntries(
      Object.entries(value).map(([key, item]) => [
        key,
        child(schemaOfField(schema, key), item, key),
      ]),
    );
  }

  /**
   * Whether a value belongs to this branch of a union. It looks only at the value and its direct
   * fields, which is enough for discriminated unions. Looking deeper would take exponential time
   * for recursive unions.
   */
  #fits(reference: JsonSchema, json: unknown, checksFields: boolean): boolean {
    const schema = this.#components.resolve(reference);
    const native = schema["x-mosaik-type"];
    if (native !== undefined) return nativeParsers[native].parse(json) !== unparsable;
    const branches = schema.anyOf ?? schema.oneOf;
    if (branches?.some((each) => this.#fits(each, json, checksFields)) === false) return false;
    if ("const" in schema && schema.const !== json) return false;
    if (schema.enum?.includes(json) === false) return false;
    const types = [schema.type ?? []].flat().map((type) => (type === "integer" ? "number" : type));
    if (types.length > 0 && !types.includes(typeOf(json))) return false;
    if (!checksFields || !isJsonObject(json)) return true;
    return (
      (schema.required ?? []).every((key) => Object.hasOwn(json, key)) &&
      Object.entries(schema.properties ?? {}).every(
        ([key, part]) =>
          !Object.hasOwn(json, key) ||
          typeof part !== "object" ||
          this.#fits(part, json[key], false),
      )
    );
  }
}

/** Returns the output of a schema. @throws a problem that names the fields which do not fit. */
export function checkValue<Output>(
  schema: Schema<Output>,
  value: unknown,
  place: RequestLocation,
): Output {
  // Some validators change their argument.
  const result = validate(schema, copyValue(value));
  if (result.ok) return result.value;
  if (!("issues" in result.error.data))
    throw invalidRequest({ ...place, message: result.error.message });
  // The error has the issues only as sentences, so the schema is asked again for their paths.
  const outcome = schema["~standard"].validate(copyValue(value));
  const issues = "issues" in outcome ? (outcome.issues ?? []) : [];
  const errors = issues.slice(0, fieldErrorsMax).map(({ path = [], message }) => ({
    in: place.in,
    path: [
      ...place.path,
      ...Array.from(path, (part) => (typeof part === "object" ? part.key : part)),
    ],
    message,
  }));
  throw invalidRequest(...errors);
}

/** Describes what a client receives. A value that may be `undefined` arrives as `null`. */
export function describeOutput(
  components: Components,
  name: string,
  schema: Schema | undefined,
): JsonSchema {
  const json = components.add(name, schema, "output");
  const nothing = schema && validate(schema, undefined);
  return nothing?.ok && nothing.value === undefined ? { anyOf: [json, { type: "null" }] } : json;
}

function schemaOfField(schema: JsonSchema, key: string): JsonSchema | boolean | undefined {
  if (schema.properties && Object.hasOwn(schema.properties, key)) return schema.properties[key];
  const patterns = Object.entries(schema.patternProperties ?? {});
  return (
    patterns.find(([pattern]) => new RegExp(pattern).test(key))?.[1] ?? schema.additionalProperties
  );
}

/** True for an object that `JSON.parse` could have returned. */
export function isJsonObject(value: unknown): value is Record<string, unknown> {
  return typeOf(value) === "object";
}

function typeOf(value: unknown): string {
  if (value === null) return "null";
  if (Array.isArray(value)) return "array";
  if (value === undefined || typeof value === "bigint") return "native";
  if (typeof value !== "object") return typeof value;
  return Object.prototype.toString.call(value) === "[object Object]" ? "object" : "native";
}

const unparsable = Symbol("unparsable");
const bigintText = new RegExp(bigintPattern);

const nativeParsers: Readonly<
  Record<NativeType, { expected: string; parse(json: unknown): unknown }>
> = {
  date: {
    expected: 'a date and time with an offset, such as "2030-01-31T12:00:00Z"',
    parse: (json) => parseIsoTime(json) ?? unparsable,
  },
  bigint: {
    expected: 'an integer as a string, such as "9007199254740993"',
    parse: (json) =>
      typeof json === "string" && bigintText.test(json) ? BigInt(json) : unparsable,
  },
  bytes: {
    expected: 'bytes as padded base64, such as "aGk="',
    parse: (json) =>
      typeof json === "string" && json.length % 4 === 0 && /^[A-Za-z0-9+/]*={0,2}$/.test(json)
        ? decodeBase64(json)
        : unparsable,
  },
  set: {
    expected: "an array",
    parse: (json) => (Array.isArray(json) ? new Set(json) : unparsable),
  },
  map: {
    expected: "an array of [key, value] pairs",
    parse: (json) =>
      Array.isArray(json) && json.every((pair) => Array.isArray(pair) && pair.length === 2)
        ? new Map(json)
        : unparsable,
  },
  undefined: { expected: "null", parse: (json) => (json === null ? undefined : unparsable) },
};
