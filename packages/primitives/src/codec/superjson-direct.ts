// Dates, bigints, maps, sets, bytes and `undefined` are common, and the library copies and tracks every object of a
// value to find them. So values with such parts are written here in one pass, byte for byte as the library would. This
// file refuses nothing: it leaves every doubtful value to the checks in `superjson-annotations.ts`.

import { binaryTypeOf, viewBytes } from "./binary.ts";
import { codecDepthMax, hasToJson, isForbiddenKey, isPlainJson, isPlainObject } from "./codec.ts";
import { formatDateText } from "./superjson-dates.ts";

/** Takes the bytes of binary values, and returns what stands for them in the text. */
export interface BytesSink {
  add(bytes: Uint8Array): readonly [offset: number, length: number] | readonly [hex: string];
}

/** The most digits of a bigint. Parsing more takes over a millisecond, and the time grows faster than their number. */
export const bigintDigitsMax = 16_384;

/** Returns the superjson text of a value. If the value needs the library, returns `undefined` and leaves the sink alone. */
export function writeDirectly(value: unknown, sink: BytesSink): string | undefined {
  const converter = new Converter();
  const json = converter.convert(value, "", codecDepthMax);
  if (json === undefined) return undefined;
  const { binaries, annotation, members } = converter;
  for (const { bytes, reference } of binaries) reference.push(...sink.add(bytes));
  return envelope(
    JSON.stringify(json),
    annotation ?? (members === "" ? undefined : `{${members}}`),
  );
}

/** Joins the JSON of a value and the JSON of its annotations, if it has any. */
export function envelope(json: string, annotations: string | undefined): string {
  if (annotations === undefined) return `{"json":${json}}`;
  return `{"json":${json},"meta":{"values":${annotations},"v":1}}`;
}

/** Converts values to JSON. It leaves their annotations in fields, which saves an object for each result. */
class Converter {
  /** All binary values so far, each with the array that stands for it in the JSON. */
  readonly binaries: { readonly bytes: Uint8Array; readonly reference: unknown[] }[] = [];
  /** The annotation of the last value, or `undefined` if that was an object or an array. */
  annotation: string | undefined;
  /** The annotations inside the last object or array, as the members of a JSON object. */
  members = "";

  /**
   * Returns the JSON of a value, or `undefined` if the value needs the library.
   *
   * @param prefix - what the paths inside the value begin with.
   */
  convert(value: unknown, prefix: string, depthLeft: number): unknown {
    if (value === undefined) return this.#annotated(null, '["undefined"]');
    if (typeof value === "bigint") {
      const digits = String(value);
      return digits.length > bigintDigitsMax ? undefined : this.#annotated(digits, '["bigint"]');
    }
    if (typeof value !== "object" || value === null || depthLeft === 0) return undefined;
    if (Array.isArray(value)) return this.#items(value, prefix, depthLeft - 1);
    if (value instanceof Date) {
      const timeMs = Date.prototype.getTime.call(value); // a subclass may have replaced the method
      return Number.isNaN(timeMs) ? undefined : this.#annotated(formatDateText(timeMs), '["Date"]');
    }
    if (ArrayBuffer.isView(value)) {
      const reference = [binaryTypeOf(value)];
      this.binaries.push({ bytes: viewBytes(value), reference });
      return this.#annotated(reference, '[["custom","bytes"]]');
    }
    if (isPlainObject(value))
      return hasToJson(value) ? undefined : this.#fields(value, prefix, depthLeft - 1);
    // A subclass may have a type name of its own, or list an entry twice.
    if (value instanceof Map && value.constructor === Map)
      return this.#collection("map", entriesOf(value), depthLeft - 1);
    if (value instanceof Set && value.constructor === Set)
      return this.#collection("set", [...value], depthLeft - 1);
    return undefined;
  }

  #collection(kind: "map" | "set", items: unknown[], depthLeft: number): unknown {
    const json = this.#items(items, "", depthLeft);
    return this.#annotated(
      json,
      this.members === "" ? `["${kind}"]` : `["${kind}",{${this.members}}]`,
    );
  }

  #items(items: readonly unknown[], prefix: string, depthLeft: number): unknown {
    const copy: unknown[] = [];
    let ofIndices = "";
    let others = "";
    for (let at = 0; at < items.length; at++) {
      const item = items[at];
      if (isFlatJson(item, depthLeft)) {
        copy.push(item);
        continue;
      }
      if (item === undefined && !(at in items)) return undefined;
      const path = prefix + at;
      const json = this.convert(item, `${path}.`, depthLeft);
      if (json === undefined) return undefined;
      copy.push(json);
      if (this.annotation === undefined) others = join(others, this.members);
      else ofIndices = join(ofIndices, `"${path}":${this.annotation}`);
    }
    return this.#container(copy, ofIndices, others);
  }

  #fields(object: object, prefix: string, depthLeft: number): unknown {
    const copy: Record<string, unknown> = { ...object };
    let ofIndices = "";
    let others = "";
    // V8 reads fields faster in this kind of loop than by the result of `Object.keys`.
    for (const key in copy) {
      if (isForbiddenKey(key)) return undefined;
      const item = copy[key];
      if (isFlatJson(item, depthLeft) || !Object.hasOwn(copy, key)) continue;
      const path = prefix + escapeKey(key);
      const json = this.convert(item, `${path}.`, depthLeft);
      if (json === undefined) return undefined;
      copy[key] = json;
      if (this.annotation === undefined) others = join(others, this.members);
      else if (isIndex(key)) ofIndices = join(ofIndices, `"${path}":${this.annotation}`);
      else others = join(others, `"${path}":${this.annotation}`);
    }
    return this.#container(copy, ofIndices, others);
  }

  #annotated(json: unknown, annotation: string): unknown {
    this.annotation = annotation;
    return json;
  }

  #container(json: object, ofIndices: string, others: string): object {
    this.annotation = undefined;
    // The library collects the annotations of each level in an object, which lists its indices before its other keys.
    this.members = join(ofIndices, others);
    return json;
  }
}

/** Faster than `[...map]`. */
function entriesOf(map: ReadonlyMap<unknown, unknown>): unknown[] {
  const entries: unknown[] = [];
  for (const entry of map) entries.push(entry);
  return entries;
}

/** True for a scalar of JSON and for an array of such scalars, which need neither a copy nor an annotation. */
function isFlatJson(value: unknown, depthLeft: number): boolean {
  if (typeof value !== "object" || value === null) return isPlainJson(value, 0);
  return Array.isArray(value) && depthLeft > 0 && isPlainJson(value, 1) && !("toJSON" in value);
}

/** Escapes a key twice: as a part of a path, and as a part of a JSON string. */
function escapeKey(key: string): string {
  if (!/\W/.test(key)) return key;
  return JSON.stringify(key.replace(/[\\.]/g, "\\$&")).slice(1, -1);
}

/** True if a key is the text of an array index. */
export function isIndex(key: string): boolean {
  if (key === "" || (key.length > 1 && key[0] === "0")) return false;
  for (let at = 0; at < key.length; at++) {
    const code = key.charCodeAt(at);
    if (code < 0x30 || code > 0x39) return false;
  }
  return Number(key) < 2 ** 32 - 1;
}

function join(first: string, second: string): string {
  return first === "" || second === "" ? first + second : `${first},${second}`;
}
