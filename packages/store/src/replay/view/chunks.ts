/**
 * How the entries of a view become the chunks of a checkpoint, and back.
 *
 * @module
 */

import { type Codec, MosaikError } from "@mosaik/primitives";
import { concatBytes, inBatches, layout } from "@mosaik/primitives/internal";
import { decodeKey, encodeKey } from "../../engine/encoding/key-format.ts";
import { Values } from "../../engine/encoding/values.ts";
import type { Key } from "../../engine/table.ts";
import { chunkBytes } from "./config.ts";
import { isRestored } from "./copies.ts";

/** A chunk holds a batch of entries. If one value makes the batch too large, the batch `continues` in the next chunk. */
const chunkLayout = layout.struct({ continues: layout.flag, bytes: layout.bytes() });
const batchLayout = layout.list(layout.tuple(layout.latin1(), layout.bytes()));

/** Encodes and decodes the entries of one version of a view. */
export class EntryFormat<Value> {
  readonly #values: Values<Value>;

  /** @param name - what errors call the checkpoint. */
  constructor(name: string, codec: Codec<Value>) {
    this.#values = new Values(name, undefined, codec);
  }

  /** @throws `INVALID_VALUE` unless the codec restores the value as it is. */
  encode(key: string, value: Value): Uint8Array {
    const bytes = this.#values.encode(value, key);
    // A node that continued from a changed value would come to another result than this one.
    if (isRestored(this.decode(bytes), value)) return bytes;
    const message = `the codec does not restore the value of "${key}" as it is; use plain data without instances of classes, objects without a prototype or two references to one object, or give the view a codec that restores them`;
    throw new MosaikError("INVALID_VALUE", message);
  }

  /** @throws `UNREADABLE_VALUE`. */
  decode(bytes: Uint8Array): Value {
    return this.#values.decode(bytes);
  }

  /** Yields the chunks, each with the number of bytes of entries in it. It encodes only as much as the next chunk needs. */
  *toChunks(entries: Iterable<[string, Value]>): Generator<[chunk: Uint8Array, bytes: number]> {
    const batches = inBatches(this.#encodeAll(entries), {
      bytesMax: chunkBytes,
      bytesOf: ([key, value]) => 8 + key.length + value.length,
    });
    for (const batch of batches) {
      const whole = layout.encode(batchLayout, batch);
      for (let from = 0; from < whole.length; from += chunkBytes) {
        const bytes = whole.subarray(from, from + chunkBytes);
        const continues = from + chunkBytes < whole.length;
        yield [layout.encode(chunkLayout, { continues, bytes }), bytes.length];
      }
    }
  }

  /** Returns a function that takes the chunks in order, and passes each entry in them to `take`. */
  fromChunks(take: (key: string, value: Value) => void): (chunk: Uint8Array) => void {
    const parts: Uint8Array[] = [];
    return (chunk) => {
      const { continues, bytes } = layout.decode(chunkLayout, chunk);
      parts.push(bytes);
      if (continues) return;
      for (const [key, value] of layout.decode(batchLayout, concatBytes(...parts.splice(0))))
        take(String(decodeKey(key)), this.decode(value));
    };
  }

  *#encodeAll(entries: Iterable<[string, Value]>): Generator<[Key, Uint8Array]> {
    for (const [key, value] of entries) yield [encodeKey(key), this.encode(key, value)];
  }
}
