// The parts of a packed form that hold several values. Each takes `itemBytes`, the most bytes that an item takes as
// superjson without its strings and lists.

import { isForbiddenKey } from "../../codec/codec.ts";
import { misfit } from "./buffers.ts";
import type { Part } from "./part.ts";

/** An array. Like Zod, it reads a hole as `undefined`. */
export function array(item: Part, itemBytes: number): Part {
  return {
    write(writer, value) {
      if (!Array.isArray(value)) throw misfit;
      const { length } = value;
      writer.spend(length * itemBytes);
      writer.bytes.varint(length);
      for (let at = 0; at < length; at++) item.write(writer, value[at]);
    },
    read(reader) {
      const length = reader.count(itemBytes);
      const items = new Array<unknown>(length);
      for (let at = 0; at < length; at++) items[at] = item.read(reader);
      return items;
    },
  };
}

/** An array with exactly these items. */
export function tuple(items: readonly Part[]): Part {
  return {
    write(writer, value) {
      if (!Array.isArray(value) || value.length !== items.length) throw misfit;
      for (const [at, item] of items.entries()) item.write(writer, value[at]);
    },
    read: (reader) => items.map((item) => item.read(reader)),
  };
}

/** A set of this realm that is not an instance of a subclass. */
export function set(item: Part, itemBytes: number): Part {
  return {
    write(writer, value) {
      if (!(value instanceof Set) || value.constructor !== Set) throw misfit;
      let left = value.size;
      writer.spend(left * itemBytes);
      writer.bytes.varint(left);
      for (const member of value) {
        if (left-- === 0) throw misfit; // A getter has changed the set.
        item.write(writer, member);
      }
      if (left > 0) throw misfit;
    },
    read(reader) {
      const members = new Set<unknown>();
      for (let left = reader.count(itemBytes); left > 0; left--) members.add(item.read(reader));
      return members;
    },
  };
}

/** A map of this realm that is not an instance of a subclass. */
export function map(key: Part, item: Part, itemBytes: number): Part {
  return {
    write(writer, value) {
      if (!(value instanceof Map) || value.constructor !== Map) throw misfit;
      let left = value.size;
      writer.spend(left * itemBytes);
      writer.bytes.varint(left);
      for (const entry of value) {
        if (left-- === 0) throw misfit; // A getter has changed the map.
        key.write(writer, entry[0]);
        item.write(writer, entry[1]);
      }
      if (left > 0) throw misfit;
    },
    read(reader) {
      const entries = new Map<unknown, unknown>();
      for (let left = reader.count(itemBytes); left > 0; left--)
        entries.set(key.read(reader), item.read(reader));
      return entries;
    },
  };
}

/** Superjson repeats the key of a record for each date inside it, so the bound on its size needs a bound on keys. */
export const recordKeyLengthMax = 128;

/** A plain object with any keys. Versions of Zod disagree on symbols and on keys that are not enumerable. */
export function record(key: Part, item: Part, itemBytes: number): Part {
  return {
    write(writer, value) {
      if (typeof value !== "object" || value === null) throw misfit;
      const prototype: unknown = Object.getPrototypeOf(value);
      if (prototype !== Object.prototype && prototype !== null) throw misfit;
      const names = Object.keys(value);
      writer.spend(names.length * itemBytes);
      if (Reflect.ownKeys(value).length > names.length) throw misfit;
      writer.bytes.varint(names.length);
      for (const name of names) {
        if (isForbiddenKey(name) || name.length > recordKeyLengthMax) throw misfit;
        key.write(writer, name);
        item.write(writer, (value as Record<string, unknown>)[name]); // a key of it
      }
    },
    read(reader) {
      const fields: Record<string, unknown> = {};
      for (let left = reader.count(itemBytes); left > 0; left--) {
        const name = String(key.read(reader));
        if (isForbiddenKey(name) || name.length > recordKeyLengthMax) reader.bytes.refuse();
        fields[name] = item.read(reader);
      }
      return fields;
    },
  };
}
