import type { PeerId, StreamId } from "@mosaik/primitives";

/** The description of a record: consecutive items of one run of a producer that were stored together. */
export interface RecordHeader {
  readonly producer: PeerId;
  readonly incarnation: string;
  /** Sequence of the first item. */
  readonly sequence: number;
  readonly items: number;
  /** Size of the frames. */
  readonly bytes: number;
  /** The items were first retained between these two times, in wall-clock milliseconds. */
  readonly fromMs: number;
  readonly toMs: number;
  /** Version of the stream that the items have. */
  readonly version: number;
}

/** A record with its encoded items. */
export interface StoredRecord {
  readonly header: RecordHeader;
  readonly frames: Uint8Array;
}

/** The header of a record, and where the storage has the record. */
export interface PlacedRecord<Place = unknown> {
  readonly header: RecordHeader;
  readonly place: Place;
}

/** How far the items of a run were dropped: those before `end`, which were retained until `toMs`. */
export interface DroppedRun {
  readonly producer: PeerId;
  readonly incarnation: string;
  readonly end: number;
  readonly toMs: number;
}

/** What a {@link BlockLog} contained when it was opened. All of it is durable. */
export interface FoundRecords<Place = unknown> {
  /** The records in the order in which they were appended. */
  readonly records: readonly PlacedRecord<Place>[];
  /** The runs that were given to the last call of `drop`. */
  readonly dropped: readonly DroppedRun[];
  /** Lower bound for the number of records that were stored once and are unreadable now. */
  readonly damaged: number;
  /** Bytes that were discarded because a crash had interrupted the last call of `append`. */
  readonly tornBytes: number;
}

/** Storage for the history of streams, for example `blockFiles()` or `indexedDbBlocks()`. */
export interface BlockStorage {
  /** True if stored records survive a power failure. */
  readonly durable: boolean;
  /**
   * Opens the records of a stream. They can be open only once at a time.
   *
   * @throws `STORAGE_LOCKED` or `STORAGE_FAILED`.
   */
  open(stream: StreamId): Promise<BlockLog>;
}

/**
 * The stored records of one stream. Calls are executed in order. The log alone decides where a record is stored, and
 * names that with a `Place`, which means nothing to the caller and is valid only until the log is closed.
 */
export interface BlockLog<Place = unknown> {
  /** Hands over what the log contained when it was opened. It is called once. */
  takeFound(): FoundRecords<Place>;
  /**
   * Stores records, and resolves with their places when all are durable. If a crash interrupts the call, the log later
   * has the first few of the records, possibly none or all, but never one without those before it.
   */
  append(records: readonly StoredRecord[]): Promise<Place[]>;
  /** Reads records. Resolves with `undefined` if one is missing or damaged, and rejects if the storage fails. */
  read(places: readonly Place[]): Promise<StoredRecord[] | undefined>;
  /** Deletes records and their content for good, and replaces the list of dropped runs. */
  drop(places: readonly Place[], dropped: readonly DroppedRun[]): Promise<void>;
  /** Reads what {@link writeGroups} stored last; `undefined` if it was never called. */
  readGroups(): Promise<Uint8Array | "damaged" | undefined>;
  /**
   * Replaces the positions of the stream's consumer groups durably, completely or not at all. It need not wait for the
   * calls that concern records. There is one call at a time, and it ends before `close` is called.
   */
  writeGroups(bytes: Uint8Array): Promise<void>;
  close(): Promise<void>;
}
