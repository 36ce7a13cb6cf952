/**
 * A directory without subdirectories that guarantees no more than a file system does. Reads see all
 * writes at once, but written data may be lost until its file is synced. A crash may also undo
 * creating, renaming or removing a file until the directory is synced.
 */
export interface Directory {
  /** Lists the names of all files. */
  list(): Promise<readonly string[]>;
  /**
   * Opens a file for reading and writing, and creates it if it does not exist.
   *
   * @param writes - With `through`, each write is synced before it resolves. With `buffered`, call
   * {@link OpenFile.sync} yourself.
   */
  open(name: string, writes: "buffered" | "through"): Promise<OpenFile>;
  /** Renames a closed file atomically, replacing any file that has the new name. */
  rename(name: string, newName: string): Promise<void>;
  /** Removes a file, if it exists. */
  remove(name: string): Promise<void>;
  /** Makes the creation, renaming and removal of files durable. */
  sync(): Promise<void>;
  /** Closes the directory and releases its lock. */
  close(): Promise<void>;
}

/** An open file in a {@link Directory}. */
export interface OpenFile {
  /** Resolves with the file's size in bytes. */
  size(): Promise<number>;
  /**
   * Resolves with the file's creation time as a string, or `undefined` if the system does not
   * record it. A copied or restored file has a different creation time.
   */
  createdAt(): Promise<string | undefined>;
  /**
   * Reads `bytes` bytes from an offset, or fewer if the file ends first.
   *
   * @param into - A buffer of at least `bytes` bytes. The result is then a view of this buffer, and
   * nothing is allocated.
   */
  read(offset: number, bytes: number, into?: Uint8Array): Promise<Uint8Array>;
  /**
   * Writes bytes at an offset, which may be past the end of the file. Do not change the bytes until
   * the write has resolved.
   *
   * @param inBackground - True if the write must not block the event loop.
   */
  write(offset: number, bytes: Uint8Array, inBackground?: boolean): Promise<void>;
  /**
   * Writes a few bytes to a `buffered` file before it returns. They outlive a process that ends right
   * afterwards, but a power failure may lose them.
   */
  writeNow(offset: number, bytes: Uint8Array): void;
  /** Makes the file's content and size durable. */
  sync(): Promise<void>;
  /** Cuts the file to a size in bytes. The new size is durable after the next sync. */
  truncate(bytes: number): Promise<void>;
  /** Closes the file without syncing it. */
  close(): Promise<void>;
}
