import { checkOptions, type OptionNames, sha256 } from "@mosaik/primitives";
import { takeLock } from "@mosaik/primitives/storage/browser";
import {
  type DBSchema,
  deleteDB,
  type IDBPDatabase,
  type IDBPTransaction,
  openDB,
  type StoreNames,
} from "idb";
import { type LogBackend, type StoredLogRecord, storageFailure } from "../backend.ts";
import type { LogStorage } from "../port.ts";
import { openWriteAheadLog } from "../write-ahead-log.ts";

/** Options of {@link indexedDbStorage}. */
export interface IndexedDbStorageOptions {
  /**
   * A name that separates the storages of one origin. Two nodes that join the same group need
   * different names. Default: `mosaik`.
   */
  readonly name?: string;
  /**
   * If true, asks the browser not to evict the origin's data when space gets scarce. Some browsers
   * ask the user, others decide by themselves; `isPersisted` returns the result. Default: `false`.
   */
  readonly persist?: boolean;
}

const optionNames: OptionNames<IndexedDbStorageOptions> = { name: true, persist: "boolean" };

/** A {@link LogStorage} in a browser. */
export interface IndexedDbStorage extends LogStorage {
  /**
   * Resolves to true if the browser keeps the origin's data until the user deletes it. **Otherwise
   * the browser may evict all of the data at once**, if space runs low or the site is not visited
   * for a long time. The node then returns as a new member, which is safe as long as a majority of
   * the voters keep their disks.
   */
  isPersisted(): Promise<boolean>;
}

/**
 * Creates a durable storage in IndexedDB, with one database for each group and checksums over every
 * byte. A write is acknowledged once its transaction has committed with strict durability, which
 * means that the browser has flushed it to disk. Only one tab or worker of the origin can open a
 * group's log, and a second fails with `STORAGE_LOCKED`.
 *
 * **The browser or its user may delete all of the data** (see
 * {@link IndexedDbStorage.isPersisted}). A group that must not lose data needs a majority of its
 * voters elsewhere.
 *
 * @throws `TypeError` if IndexedDB or Web Locks are missing, as they are outside browsers and on
 * pages that are served neither over HTTPS nor from localhost.
 * @example
 * ```ts
 * // not run: needs a browser
 * import { indexedDbStorage } from "@mosaik/groups/browser";
 *
 * const storage = indexedDbStorage({ persist: true });
 * console.log(await storage.isPersisted());
 * ```
 */
export function indexedDbStorage(options: IndexedDbStorageOptions = {}): IndexedDbStorage {
  checkOptions("indexedDbStorage()", options, optionNames);
  const { name = "mosaik", persist = false } = options;
  if (!globalThis.indexedDB || !globalThis.navigator?.locks) {
    throw new TypeError(
      "indexedDbStorage needs a browser and a page from https or localhost; use fileStorage in Node",
    );
  }
  const databaseOf = (group: string): string => `${name}/group/${group}`;
  return {
    durable: true,
    open: (opening) =>
      orFail(async () => {
        if (persist) askToPersist();
        const place = databaseOf(opening.group);
        const backend = await IndexedDbBackend.open(place, await takeLock(place));
        return openWriteAheadLog({
          ...opening,
          backend,
          place,
          hash: sha256,
          segmentBytesMax,
        });
      }),
    destroy: (group) => orFail(() => deleteDatabase(databaseOf(group))),
    isPersisted: () => navigator.storage.persisted(),
  };
}

/** Does not wait for the result, since the browser may ask the user. */
function askToPersist(): void {
  const { storage }: { storage: Partial<StorageManager> } = navigator; // workers cannot ask
  storage.persist?.().catch(() => {}); // `isPersisted` returns the result
}

/** Size of a segment after which a new one starts, bytes: earlier segments can be removed. */
const segmentBytesMax = 1_024 * 1_024;

async function deleteDatabase(name: string): Promise<void> {
  const release = await takeLock(name);
  try {
    await deleteDB(name);
  } finally {
    await release();
  }
}

async function orFail<Value>(act: () => Promise<Value>): Promise<Value> {
  try {
    return await act();
  } catch (cause) {
    throw storageFailure(cause);
  }
}

interface LogDatabase extends DBSchema {
  records: { key: number; value: StoredLogRecord };
  marks: { key: "latest"; value: Uint8Array };
  chunks: { key: [snapshot: number, chunk: number]; value: Uint8Array };
}

type Database = IDBPDatabase<LogDatabase>;

type Change = (
  transaction: IDBPTransaction<LogDatabase, StoreNames<LogDatabase>[], "readwrite">,
) => readonly Promise<unknown>[];

/** Records in memory at a time while a log is recovered. */
const pageRecords = 32;

/**
 * A {@link LogBackend} in an IndexedDB database. Transactions are atomic, so there are no partial
 * records. The commit mark may lag and is written with relaxed durability; everything else is
 * strict.
 */
class IndexedDbBackend implements LogBackend {
  readonly tears = false;
  readonly marks = true;
  readonly #database: Database;
  readonly #release: () => Promise<void>;

  /** Opens or creates a database; `release` frees its lock. */
  static async open(name: string, release: () => Promise<void>): Promise<IndexedDbBackend> {
    try {
      const database = await openDB<LogDatabase>(name, 1, {
        upgrade: (fresh) => {
          fresh.createObjectStore("records", { keyPath: "sequence" });
          fresh.createObjectStore("marks");
          fresh.createObjectStore("chunks");
        },
      });
      return new IndexedDbBackend(database, release);
    } catch (cause) {
      await release();
      throw cause;
    }
  }

  private constructor(database: Database, release: () => Promise<void>) {
    this.#database = database;
    this.#release = release;
  }

  async marksFound(): Promise<readonly Uint8Array[]> {
    return (await this.#reading("marks").getAll()).filter(isBytes);
  }

  async *records(): AsyncIterable<StoredLogRecord> {
    let from = Number.NEGATIVE_INFINITY;
    while (true) {
      const range = IDBKeyRange.lowerBound(from, true);
      const page = await this.#reading("records").getAll(range, pageRecords);
      for (const { sequence, bytes } of page) {
        yield { sequence, bytes: isBytes(bytes) ? bytes : undefined };
        from = sequence;
      }
      if (page.length < pageRecords) return;
    }
  }

  begin(mark: Uint8Array): Promise<void> {
    return this.#change(["records", "marks"], (transaction) => [
      transaction.objectStore("records").clear(),
      transaction.objectStore("marks").put(mark, "latest"),
    ]);
  }

  resume(_segment: number, sequence: number): Promise<void> {
    return this.#change(["records"], (transaction) => [
      transaction.objectStore("records").delete(IDBKeyRange.lowerBound(sequence, true)),
    ]);
  }

  /** Always false: a browser has no way to restore a database. */
  async isCopy(): Promise<boolean> {
    return false;
  }

  async acceptCopy(): Promise<void> {}

  append(sequence: number, record: Uint8Array): Promise<void> {
    const bytes = record.slice(); // of a view, IndexedDB stores the whole buffer
    return this.#change(["records"], (transaction) => [
      transaction.objectStore("records").add({ sequence, bytes }),
    ]);
  }

  mark(mark: Uint8Array): Promise<void> {
    const put: Change = (transaction) => [transaction.objectStore("marks").put(mark, "latest")];
    return this.#change(["marks"], put, "relaxed");
  }

  dropBefore(segment: number): Promise<void> {
    return this.#change(["records"], (transaction) => [
      transaction.objectStore("records").delete(IDBKeyRange.upperBound(segment, true)),
    ]);
  }

  async snapshots(): Promise<readonly number[]> {
    const keys = await this.#reading("chunks").getAllKeys();
    return [...new Set(keys.map(([snapshot]) => snapshot))];
  }

  writeChunk(snapshot: number, chunk: number, bytes: Uint8Array): Promise<void> {
    return this.#change(["chunks"], (transaction) => [
      transaction.objectStore("chunks").put(bytes.slice(), [snapshot, chunk]), // as in `append`
    ]);
  }

  /** Does nothing: chunks are durable as soon as they are written. */
  async syncSnapshot(): Promise<void> {}

  async readChunk(snapshot: number, chunk: number): Promise<Uint8Array | undefined> {
    const bytes = await this.#reading("chunks").get([snapshot, chunk]);
    return isBytes(bytes) ? bytes : undefined;
  }

  dropSnapshot(snapshot: number): Promise<void> {
    const range = IDBKeyRange.bound([snapshot, 0], [snapshot, Number.POSITIVE_INFINITY]);
    return this.#change(["chunks"], (transaction) => [
      transaction.objectStore("chunks").delete(range),
    ]);
  }

  async close(): Promise<void> {
    this.#database.close();
    await this.#release();
  }

  /** A store in a new transaction for one request. */
  #reading<Store extends StoreNames<LogDatabase>>(store: Store) {
    const transaction = this.#database.transaction(store);
    transaction.done.catch(() => {}); // the request reports it
    return transaction.store;
  }

  /** Runs requests in one transaction and waits for its commit. */
  async #change(
    stores: StoreNames<LogDatabase>[],
    change: Change,
    durability: IDBTransactionDurability = "strict",
  ): Promise<void> {
    const transaction = this.#database.transaction(stores, "readwrite", { durability });
    const requests = async (): Promise<unknown> => Promise.all(change(transaction));
    const outcomes = await Promise.allSettled([requests(), transaction.done]);
    const failures = outcomes.flatMap((outcome) =>
      outcome.status === "rejected" ? [outcome.reason] : [],
    );
    if (failures.length > 0) throw failures.find(isReason) ?? failures[0];
  }
}

/** True if a failure is the cause of the others. */
function isReason(failure: unknown): boolean {
  return !(failure instanceof DOMException && failure.name === "AbortError");
}

/** True if stored data has the expected type, since it may have been changed from outside. */
function isBytes(value: unknown): value is Uint8Array {
  return value instanceof Uint8Array;
}
