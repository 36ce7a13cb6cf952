import { type Codec, jsonCodec, superjsonCodec } from "@mosaik/primitives";
import {
  binaryTypeOf,
  builtInTypeOf,
  isBinary,
  isPlainObject,
  viewBytes,
} from "@mosaik/primitives/internal";
import { Digest } from "../machine/plain-state/digest.ts";
import { Tag } from "../machine/plain-state/format.ts";
import { Kind } from "../machine/plain-state/values.ts";

/**
 * True for the built-in codecs whose bytes depend on the order of fields; those of CBOR do not. The id decides, because
 * it is all that members know of each other's codecs.
 */
export function isHashedByValue({ id }: Pick<Codec, "id">): boolean {
  return id === superjsonCodec.id || id === jsonCodec.id;
}

/**
 * Hashes a result that such a codec has decoded, and which is therefore a tree of limited depth. The order of keys and
 * the `undefined` fields of plain objects do not count, because a machine's own snapshots may preserve neither.
 */
export function hashResult(result: unknown): number {
  const digest = new Digest();
  add(digest, result);
  return digest.finish();
}

function add(digest: Digest, value: unknown): void {
  if (typeof value !== "object" || value === null) return void digest.primitive(value);
  digest.word(Tag.reference);
  if (Array.isArray(value)) {
    digest.word(Kind.array);
    for (const item of value) add(digest, item);
  } else if (isPlainObject(value)) {
    digest.word(Kind.object);
    for (const key of Object.keys(value).sort()) {
      if (value[key] !== undefined) add(digest.primitive(key), value[key]);
    }
  } else if (isBinary(value)) {
    const bytes = viewBytes(value);
    // A browser decodes a Buffer as plain bytes.
    const type = binaryTypeOf(value);
    digest
      .word(Kind.bytes)
      .primitive(type === "Buffer" ? "Uint8Array" : type)
      .word(bytes.length);
    for (let at = 0; at < bytes.length; at++) digest.word(bytes[at] ?? 0);
  } else add(digest.primitive(builtInTypeOf(value)), contentOf(value));
  digest.word(Tag.end);
}

function contentOf(value: object): unknown {
  if (value instanceof Map || value instanceof Set) return [...value];
  if (value instanceof Error) return [value.name, value.message, value.cause];
  // What remains besides dates are URLs and regular expressions.
  return builtInTypeOf(value) === "Date" ? value.valueOf() : String(value);
}
