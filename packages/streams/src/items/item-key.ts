// The keys by which a newer item replaces an older item, for consumers with `latest`, `latestBy` or `sample`.
import { superjsonCodec } from "@mosaik/primitives";
import { encodeHex, sha256 } from "@mosaik/primitives/internal";
import { keyBytesMax } from "../config.ts";
import { readField } from "./field-path.ts";

/** The key of an item about which only its consumer can decide. It equals no other key, so the item replaces none. */
export class UndecidedKey {}

/**
 * Reads the key of an item at a path such as `venue.name`. The key is `undefined` if the item lacks that field.
 * Without a path, all items have one key.
 */
export function keyReader(path: string | undefined): (item: unknown) => unknown {
  if (path === undefined) return () => null;
  const fields = path.split(".");
  return (item) => asMapKey(fields.reduce(readField, item));
}

/**
 * Turns a value into a key that a `Map` compares by content. By identity, two equal ids in bytes would be two keys,
 * and one object that the application changes between items would be a single key.
 */
function asMapKey(value: unknown): unknown {
  // The keys of objects begin with a NUL, so a string that begins with a NUL gets a second NUL.
  if (typeof value === "string") return value.startsWith("\0") ? `\0${value}` : value;
  if (typeof value !== "object" || value === null) return value;
  try {
    const encoded = superjsonCodec.encode(value);
    return `\0${encodeHex(encoded.byteLength <= keyBytesMax ? encoded : sha256(encoded))}`;
  } catch {
    // Only the codec of the stream knows this kind of object.
  }
  return Symbol("unique"); // no newer item replaces this item, which is the safe choice
}
