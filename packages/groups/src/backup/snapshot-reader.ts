import { MosaikError } from "@mosaik/primitives";
import { equalBytes } from "@mosaik/primitives/internal";
import { recordReserveBytes } from "../config.ts";
import {
  decodeHead,
  emptyChain,
  extendChain,
  type SnapshotHead,
} from "../snapshots/snapshot-file.ts";
import type { Hash } from "../storage/records.ts";

/** A chunk of a snapshot file. Its bytes are valid only until the next chunk is requested. */
interface FileChunk {
  readonly head: SnapshotHead;
  readonly bytes: Uint8Array;
}

/**
 * Splits a snapshot file into its chunks, and checks their hash. Unlike `RecordJoiner`, it allocates nothing for a
 * chunk, and copies only those that span several parts. Its methods throw `CORRUPT_DATA` or `INCOMPATIBLE`.
 */
export class SnapshotFileReader {
  readonly #hash: Hash;
  #head: SnapshotHead | undefined;
  #chain = emptyChain;
  /** A frame as long as a hash. It is a chunk only if another frame follows. */
  #held: Uint8Array | undefined;
  /** The length of the frame that is being read, or `undefined` while that length is being read. */
  #length: number | undefined;
  #buffer = new Uint8Array();
  #filled = 0;

  constructor(hash: Hash) {
    this.#hash = hash;
  }

  /** Yields the chunks that are complete with this part of the file. It keeps no reference to the part. */
  *take(part: Uint8Array): Generator<FileChunk> {
    for (const bytes of this.#frames(part)) {
      if (this.#head === undefined) {
        this.#head = decodeHead(bytes);
        if (this.#head === undefined) throw corrupt("the file is not a snapshot of a group");
        continue;
      }
      if (this.#held !== undefined) yield this.#chunk(this.#head, this.#held);
      this.#held = bytes.byteLength === emptyChain.byteLength ? new Uint8Array(bytes) : undefined;
      if (this.#held === undefined) yield this.#chunk(this.#head, bytes);
    }
  }

  /** Checks that the file has ended with the hash of its chunks. */
  finish(): { readonly head: SnapshotHead; readonly hash: Uint8Array } {
    if (this.#head === undefined || this.#length !== undefined || this.#filled > 0)
      throw corrupt("the file is incomplete");
    if (this.#held === undefined || !equalBytes(this.#held, this.#chain))
      throw corrupt("the file is incomplete or damaged");
    return { head: this.#head, hash: this.#chain };
  }

  #chunk(head: SnapshotHead, bytes: Uint8Array): FileChunk {
    this.#chain = extendChain(this.#hash, this.#chain, bytes);
    return { head, bytes };
  }

  *#frames(part: Uint8Array): Generator<Uint8Array> {
    for (let at = 0; at < part.byteLength; ) {
      const wanted = this.#length ?? 4;
      const piece = part.subarray(at, at + wanted - this.#filled);
      at += piece.byteLength;
      const whole = piece.byteLength === wanted ? piece : this.#append(piece, wanted);
      if (whole === undefined) return;
      if (this.#length === undefined) {
        this.#length = new DataView(whole.buffer, whole.byteOffset).getUint32(0);
        if (this.#length === 0 || this.#length > recordReserveBytes)
          throw corrupt("the file is damaged or not a snapshot of a group");
      } else {
        this.#length = undefined;
        yield whole;
      }
    }
  }

  /** Collects pieces, and returns them once they have the wanted length. */
  #append(piece: Uint8Array, wanted: number): Uint8Array | undefined {
    if (this.#buffer.byteLength < wanted) this.#buffer = new Uint8Array(wanted);
    this.#buffer.set(piece, this.#filled);
    this.#filled += piece.byteLength;
    if (this.#filled < wanted) return undefined;
    this.#filled = 0;
    return this.#buffer.subarray(0, wanted);
  }
}

/** The error for a file that is not a whole snapshot. */
export function corrupt(message: string): MosaikError {
  return new MosaikError("CORRUPT_DATA", message);
}
