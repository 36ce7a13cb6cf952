// The records of a queue are rewritten several times for each job, on every data node. With CBOR that took a third of
// the time of the state machine, so they are plain sequences of LEB128 integers and byte strings instead.
import { invariant } from "@mosaik/primitives";

/** Packs safe integers that are not negative, followed by byte strings that may be missing. */
export function pack(
  numbers: readonly number[],
  strings: readonly (Uint8Array | null)[] = [],
): Uint8Array {
  let size = 0;
  for (const number of numbers) size += sizeOf(number);
  // A byte string follows its length plus one, so that 0 can stand for a missing one.
  for (const bytes of strings) size += bytes === null ? 1 : sizeOf(bytes.length + 1) + bytes.length;
  const packed = new Uint8Array(size);
  let at = 0;
  for (const number of numbers) at = write(packed, at, number);
  for (const bytes of strings) {
    at = write(packed, at, bytes === null ? 0 : bytes.length + 1);
    if (bytes === null) continue;
    packed.set(bytes, at);
    at += bytes.length;
  }
  return packed;
}

/** Reads what {@link pack} has written, in the same order. */
export class Unpacker {
  readonly #packed: Uint8Array;
  #at = 0;

  constructor(packed: Uint8Array) {
    this.#packed = packed;
  }

  number(): number {
    let number = 0;
    for (let scale = 1; ; scale *= 128) {
      const byte = this.#packed[this.#at++];
      invariant(byte !== undefined, "a record of a queue is complete");
      number += (byte & 127) * scale;
      if (byte < 128) return number;
    }
  }

  /** Reads a last byte string that was left out altogether if it is missing. */
  trailingBytes(): Uint8Array | null {
    return this.#at < this.#packed.length ? this.bytes() : null;
  }

  bytes(): Uint8Array | null {
    const length = this.number() - 1;
    if (length < 0) return null;
    this.#at += length;
    return this.#packed.slice(this.#at - length, this.#at);
  }
}

function sizeOf(number: number): number {
  invariant(Number.isSafeInteger(number) && number >= 0, "a record of a queue holds only counters");
  let size = 1;
  for (let limit = 128; number >= limit; limit *= 128) size++;
  return size;
}

function write(packed: Uint8Array, start: number, number: number): number {
  let at = start;
  let rest = number;
  // Bitwise operators keep only the low 32 bits, which is enough for the low seven but not for the shift.
  for (; rest >= 128; rest = Math.floor(rest / 128)) packed[at++] = (rest & 127) | 128;
  packed[at] = rest;
  return at + 1;
}
