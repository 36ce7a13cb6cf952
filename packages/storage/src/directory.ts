/**
 * A flat directory with the guarantees of a file system: written data may be lost until it is
 * synced, and created, renamed or removed files may vanish or return until the directory is synced.
 * Reads see all writes at once.
 */
export interface Directory {
  /** The names of all files. */
  list(): Promise<readonly string[]>;
  /**
   * Opens a file for reading and writing, or creates it. With `through`, each write is synced when
   * it resolves.
   */
  open(name: string, writes: "buffered" | "through"): Promise<OpenFile>;
  /** Renames a closed file, and replaces the one that has the new name. Atomic. */
  rename(name: string, newName: string): Promise<void>;
  /** Removes a file, if it exists. */
  remove(name: string): Promise<void>;
  /** Makes the creation, renaming and removal of files durable. */
  sync(): Promise<void>;
  /** Closes the directory and releases its lock. */
  close(): Promise<void>;
}

/** A file of a {@link Directory}. */
export interface OpenFile {
  /** Its size in bytes. */
  size(): Promise<number>;
  /**
   * The time at which it was created here, as a text: copies and restored files have another one.
   * Absent where the system does not know.
   */
  createdAt(): Promise<string | undefined>;
  /**
   * The bytes from an offset on; fewer if the file ends.
   *
   * @param into - a buffer of at least `bytes` bytes. The result is then a view of it, and nothing is allocated.
   */
  read(offset: number, bytes: number, into?: Uint8Array): Promise<Uint8Array>;
  /**
   * Writes bytes at an offset, possibly past the end; the caller may change them when that is done.
   * `inBackground`: without blocking the process.
   */
  write(offset: number, bytes: Uint8Array, inBackground?: boolean): Promise<void>;
  /** Makes content and size durable. */
  sync(): Promise<void>;
  truncate(bytes: number): Promise<void>;
  close(): Promise<void>;
}
