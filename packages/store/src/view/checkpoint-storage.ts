import { concatBytes, type Digest, equalBytes } from "@mosaik/primitives";

/**
 * A storage for the checkpoints of views, such as `checkpointFiles()`.
 * Implement this interface to keep checkpoints elsewhere.
 */
export interface CheckpointStorage {
  /** Opens the checkpoint of the view with this id. Rejects if the checkpoint is already open. */
  open(view: Digest): Promise<StoredCheckpoint>;
}

/** The stored checkpoint of one view. Calls are not concurrent. */
export interface StoredCheckpoint {
  /**
   * Reads the content, or resolves with `undefined` if nothing was saved. Rejects if the content is
   * damaged.
   */
  read(): Promise<Uint8Array | undefined>;
  /** Replaces the content atomically and durably. It takes one chunk from `chunks` at a time. */
  replace(chunks: Iterable<Uint8Array>): Promise<void>;
  /** Closes the checkpoint and releases its lock, so that it can be opened again. */
  close(): Promise<void>;
}

/** A hash function with a result of {@link hashBytes} bytes. */
export type Sha256 = (bytes: Uint8Array) => Uint8Array;

const hashBytes = 32;

/** Puts the hash of a chunk in front of it. */
export function sealChunk(chunk: Uint8Array, hash: Sha256): Uint8Array {
  return concatBytes(hash(chunk), chunk);
}

/** The chunk without its hash. Throws if they do not match. */
export function openChunk(sealed: Uint8Array, hash: Sha256): Uint8Array {
  const chunk = sealed.subarray(hashBytes);
  if (equalBytes(hash(chunk), sealed.subarray(0, hashBytes))) return chunk;
  throw new Error("a chunk of the checkpoint does not match its hash");
}
