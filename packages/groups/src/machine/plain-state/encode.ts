// No library can serve here. devalue, superjson, `structuredClone` and `v8.serialize` cannot pause, so
// a large state would hold up heartbeats. They recurse, so a long linked list overflows the stack.
// All but devalue drop the prototypes of class instances in silence. `structuredClone` gives no bytes,
// and browsers have no `v8.serialize`.

import { ByteWriter, encodeUtf8 } from "@mosaik/primitives/internal";
import { end, holes, isObject } from "./cursor.ts";
import { continueChecksum, formatMark, Tag } from "./format.ts";
import { LargeMap } from "./large-map.ts";
import { RecordedCursor, type Recording, recordState } from "./recording.ts";

/** A chunk ends with the item that reaches this size, which takes a few milliseconds. */
const chunkBytes = 64 * 1_024;
/** The table of property names starts again at this size, since an object's keys may all be unique. */
const namesMax = 4_096;

/**
 * Records a state in the first step, and then encodes it.
 *
 * @throws `UnsupportedValueError` from the first step.
 */
export function* encodeState(state: object): Generator<Uint8Array> {
  const steps = recordState(state);
  let step = steps.next();
  while (!step.done) step = steps.next();
  yield* encodeRecording(step.value);
}

/** Encodes a recorded state lazily, in chunks that the caller may keep. A string or a byte array is never split. */
export function* encodeRecording(recording: Recording): Generator<Uint8Array> {
  const encoder = new StateEncoder(recording);
  while (!encoder.isDone) yield encoder.nextChunk();
}

class StateEncoder {
  readonly #writer = new ByteWriter().raw(formatMark);
  readonly #numbers = new LargeMap<object, number>();
  readonly #names = new Map<unknown, number>();
  #objectCount = 0;
  #checksum = 0;
  #cursor: RecordedCursor | undefined;

  constructor(recording: Recording) {
    this.#writeStart(new RecordedCursor(recording));
  }

  get isDone(): boolean {
    return this.#cursor === undefined;
  }

  nextChunk(): Uint8Array {
    const writer = this.#writer;
    while (this.#cursor && writer.length < chunkBytes) {
      const item = this.#cursor.next();
      if (this.#cursor.isAtName) this.#writeName(item);
      else if (item === end) this.#writeEnd(this.#cursor);
      else if (isObject(item)) this.#writeObject(item, this.#cursor);
      else writePrimitive(writer, item);
    }
    this.#checksum = continueChecksum(this.#checksum, writer.finish());
    const chunk = writer.u32(this.#checksum).finish().slice();
    writer.truncate(0);
    return chunk;
  }

  #writeObject(value: object, parent: RecordedCursor): void {
    const known = this.#numbers.get(value);
    if (known === undefined) this.#writeStart(parent.enter());
    else this.#writer.u8(Tag.reference).varint(known);
  }

  #writeStart(cursor: RecordedCursor): void {
    const { source, kind, bytes } = cursor;
    this.#numbers.set(source, this.#objectCount++);
    this.#cursor = cursor;
    this.#writer.u8(kind);
    if (bytes) this.#writer.varint(bytes.length).raw(bytes);
  }

  #writeEnd({ integrity, parent }: RecordedCursor): void {
    if (integrity > 0) this.#writer.u8(Tag.integrity).u8(integrity);
    this.#writer.u8(Tag.end);
    this.#cursor = parent;
  }

  #writeName(name: unknown): void {
    const names = this.#names;
    const known = names.get(name);
    if (known !== undefined) {
      this.#writer.u8(Tag.knownName).varint(known);
      return;
    }
    if (names.size === namesMax) names.clear();
    writePrimitive(this.#writer.u8(Tag.newName).varint(names.size), name);
    names.set(name, names.size);
  }
}

function writePrimitive(writer: ByteWriter, item: unknown): void {
  if (typeof item === "string") {
    if (item.isWellFormed()) writeText(writer.u8(Tag.string), item);
    else writeText(writer.u8(Tag.escapedString), JSON.stringify(item));
  } else if (typeof item === "number") {
    if (Object.is(item, item >>> 0)) writer.u8(Tag.natural).varint(item);
    else if (Number.isNaN(item)) writer.u8(Tag.nan);
    else writer.u8(Tag.float).f64(item);
  } else if (typeof item === "bigint") writeText(writer.u8(Tag.bigint), String(item));
  else if (typeof item === "boolean") writer.u8(item ? Tag.true : Tag.false);
  else if (item === holes) writer.u8(Tag.holes);
  else writer.u8(item === null ? Tag.null : Tag.undefined);
}

function writeText(writer: ByteWriter, text: string): void {
  let asciiLength = 0;
  while (asciiLength < text.length && text.charCodeAt(asciiLength) < 0x80) asciiLength++;
  if (asciiLength === text.length) writer.varint(text.length).latin1(text);
  else {
    const bytes = encodeUtf8(text);
    writer.varint(bytes.length).raw(bytes);
  }
}
