import type { PeerId, StreamId } from "@mosaik/primitives";

/**
 * Describes a record, which holds consecutive items from one run of a producer that were stored
 * together.
 */
export interface RecordHeader {
  /** The node that sent the items. */
  readonly producer: PeerId;
  /** The id of the producer's run. */
  readonly incarnation: string;
  /** The sequence number of the first item. */
  readonly sequence: number;
  /** The number of items. */
  readonly items: number;
  /** The size of the frames, in bytes. */
  readonly bytes: number;
  /** The earliest time at which one of the items was first retained, in Unix milliseconds. */
  readonly fromMs: number;
  /** The latest time at which one of the items was first retained, in Unix milliseconds. */
  readonly toMs: number;
  /** The version of the stream in which the items are encoded. */
  readonly version: number;
}

/** A record with its encoded items. */
export interface StoredRecord {
  /** Describes the items. */
  readonly header: RecordHeader;
  /** The encoded items, each with its frame header. */
  readonly frames: Uint8Array;
}

/** The header of a record, and its location in the storage. */
export interface PlacedRecord<Place = unknown> {
  /** Describes the items. */
  readonly header: RecordHeader;
  /** The location to pass to {@link BlockLog.read} and {@link BlockLog.drop}. */
  readonly place: Place;
}

/** Records how far the items of a producer's run have been dropped. */
export interface DroppedRun {
  /** The node that sent the items. */
  readonly producer: PeerId;
  /** The id of the producer's run. */
  readonly incarnation: string;
  /** The sequence number after the last dropped item. */
  readonly end: number;
  /** The latest time at which one of the dropped items was first retained, in Unix milliseconds. */
  readonly toMs: number;
}

/** What a {@link BlockLog} contained when it was opened. All of it is durable. */
export interface FoundRecords<Place = unknown> {
  /** The records in the order in which they were appended. */
  readonly records: readonly PlacedRecord<Place>[];
  /** The runs that were given to the last call of `drop`. */
  readonly dropped: readonly DroppedRun[];
  /** A lower bound for the number of records that were stored and can no longer be read. */
  readonly damaged: number;
  /**
   * The number of bytes that were discarded because a crash interrupted the last call of `append`.
   */
  readonly tornBytes: number;
}

/**
 * A storage for histories, such as `blockFiles()`. Implement this interface to keep
 * histories elsewhere.
 */
export interface BlockStorage {
  /** True if stored records survive a power failure. */
  readonly durable: boolean;
  /**
   * Opens the records of a stream. Only one log of a stream can be open at a time.
   *
   * @throws `STORAGE_LOCKED` if the log is already open, or `STORAGE_FAILED` if it cannot be
   * opened.
   */
  open(stream: StreamId): Promise<BlockLog>;
}

/**
 * The stored records of one stream. Calls are executed in order. The log decides where each record
 * is stored, and identifies that location with a `Place`. A place is opaque to the caller, and
 * valid only until the log is closed.
 */
export interface BlockLog<Place = unknown> {
  /** Returns what the log contained when it was opened. The history calls this method once. */
  takeFound(): FoundRecords<Place>;
  /**
   * Stores records, and resolves with their places once all of them are durable. If a crash
   * interrupts the call, the log must afterwards contain a prefix of the records, which may be
   * empty or complete.
   */
  append(records: readonly StoredRecord[]): Promise<Place[]>;
  /**
   * Reads records. Resolves with `undefined` if any record is missing or damaged, and rejects if
   * the storage fails.
   */
  read(places: readonly Place[]): Promise<StoredRecord[] | undefined>;
  /** Permanently deletes records and their content, and replaces the list of dropped runs. */
  drop(places: readonly Place[], dropped: readonly DroppedRun[]): Promise<void>;
  /**
   * Reads what {@link writeGroups} last stored. Resolves with `undefined` if nothing was ever
   * stored, or with `"damaged"`.
   */
  readGroups(): Promise<Uint8Array | "damaged" | undefined>;
  /**
   * Replaces the positions of the stream's consumer groups, atomically and durably. The call does
   * not have to wait for calls that concern records. The history makes one call at a time, and
   * waits for it before it calls `close`.
   */
  writeGroups(bytes: Uint8Array): Promise<void>;
  /** Closes the log and releases its lock, so that it can be opened again. */
  close(): Promise<void>;
}
