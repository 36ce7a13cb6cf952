import type { PeerId, StreamId } from "@mosaik/primitives";

/** Metadata of a stored block. */
export interface BlockHeader {
  /** Number of the block in its history, from 0. Numbers may be missing. */
  readonly number: number;
  readonly producer: PeerId;
  readonly incarnation: string;
  /** Sequence of the first item. */
  readonly sequence: number;
  readonly items: number;
  /** Size of the frames. */
  readonly bytes: number;
  /** Times at which the first and the last item were first retained, wall-clock milliseconds. */
  readonly fromMs: number;
  readonly toMs: number;
  /** Version of the stream that the items have. */
  readonly version: number;
}

/** Storage for the history of streams, for example `blockFiles()` or `indexedDbBlocks()`. */
export interface BlockStorage {
  /** True if synced blocks survive a power failure. */
  readonly durable: boolean;
  /**
   * Opens the blocks of a stream. They can be open only once at a time.
   *
   * @throws `STORAGE_LOCKED` or `STORAGE_FAILED`.
   */
  open(stream: StreamId): Promise<BlockLog>;
}

/** The stored blocks of one stream. Calls are executed in order. */
export interface BlockLog {
  /** The blocks that existed when the log was opened, in order of their numbers. */
  readonly found: readonly BlockHeader[];
  /** Lower bound for the number of blocks that were unreadable when the log was opened. */
  readonly damaged: number;
  /** Writes a block. It is durable after `sync`. */
  append(header: BlockHeader, frames: Uint8Array): Promise<void>;
  /** Reads the frames of a block; `undefined` if they are missing or damaged. */
  read(number: number): Promise<Uint8Array | undefined>;
  /** Makes everything durable that was written. */
  sync(): Promise<void>;
  /** Allows the log to delete all blocks before a number. They are not read again. */
  dropBefore(number: number): Promise<void>;
  /** Syncs and closes the log. */
  close(): Promise<void>;
}
