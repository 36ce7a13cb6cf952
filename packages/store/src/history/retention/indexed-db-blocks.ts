import {
  checkOptions,
  concatBytes,
  encodeUtf8,
  equalBytes,
  invariant,
  isMosaikError,
  MosaikError,
  type PeerId,
  sha256,
} from "@mosaik/primitives";
import { takeLock } from "@mosaik/primitives/storage/browser";
import { type DBSchema, type IDBPDatabase, openDB } from "idb";
import * as v from "valibot";
import type {
  BlockLog,
  BlockStorage,
  DroppedRun,
  FoundRecords,
  RecordHeader,
  StoredRecord,
} from "./block-storage.ts";

/** Options of {@link indexedDbBlocks}. */
export interface IndexedDbBlocksOptions {
  /**
   * The prefix of the database names, which keeps several storages of one origin apart. Default:
   * `"mosaik"`.
   */
  readonly name?: string;
}

/**
 * Stores histories in IndexedDB, for nodes in browsers. Each stream has its own database, and each
 * write is a durable transaction with a checksum over every byte. Only one tab or worker of the
 * origin at a time can open the history of a stream. **The browser or its user may delete the data
 * at any time.**
 *
 * @throws `TypeError` if IndexedDB or Web Locks are missing, as they are outside browsers and on
 * pages that are not served over HTTPS or from localhost.
 * @example
 * ```ts
 * // not run: needs a browser
 * import { indexedDbBlocks } from "@mosaik/store/history/browser";
 *
 * await node.history.retain(Sales, { storage: indexedDbBlocks() });
 * ```
 */
export function indexedDbBlocks(options: IndexedDbBlocksOptions = {}): BlockStorage {
  checkOptions("indexedDbBlocks()", options, { name: true });
  const { name = "mosaik" } = options;
  if (!globalThis.indexedDB || !globalThis.navigator?.locks) {
    throw new TypeError("IndexedDB storage needs a browser, and a page of https or localhost");
  }
  return {
    durable: true,
    async open(stream) {
      const database = `${name}/history/${stream}`;
      try {
        return await IndexedDbLog.open(database, await takeLock(database));
      } catch (cause) {
        if (isMosaikError(cause, "STORAGE_LOCKED")) {
          const message = `the history in the database ${database} is already open in this or another tab; close it there first`;
          throw new MosaikError("STORAGE_LOCKED", message, { cause });
        }
        const message = `cannot open the history in the database ${database}; see error.cause`;
        throw new MosaikError("STORAGE_FAILED", message, { cause });
      }
    },
  };
}

/** The keys of `headers` are generated: they rise, and none is used twice. */
interface BlockSchema extends DBSchema {
  headers: { key: number; value: RecordHeader };
  /** The checksum of a record, followed by its frames. */
  frames: { key: number; value: Uint8Array };
  manifest: { key: "dropped"; value: readonly DroppedRun[] };
  /** The checksum of the positions of consumer groups, followed by them. */
  groups: { key: "positions"; value: Uint8Array };
}

type Database = IDBPDatabase<BlockSchema>;

const checksumBytes = 32;
const durably = { durability: "strict" } as const;

/** The records of a stream in a database. Each change is one transaction, so a crash leaves all of it or nothing. */
class IndexedDbLog implements BlockLog<number> {
  readonly #database: Database;
  readonly #release: () => Promise<void>;
  #found: FoundRecords<number> | undefined;

  /** Opens or creates a database. `release` releases its lock. */
  static async open(name: string, release: () => Promise<void>): Promise<IndexedDbLog> {
    let database: Database | undefined;
    try {
      database = await openDB<BlockSchema>(name, 1, {
        upgrade: (created) => {
          created.createObjectStore("headers", { autoIncrement: true });
          created.createObjectStore("frames");
          created.createObjectStore("manifest");
          created.createObjectStore("groups");
        },
      });
      return new IndexedDbLog(database, await findRecords(database), release);
    } catch (cause) {
      database?.close();
      await release();
      throw cause;
    }
  }

  private constructor(
    database: Database,
    found: FoundRecords<number>,
    release: () => Promise<void>,
  ) {
    this.#database = database;
    this.#found = found;
    this.#release = release;
  }

  takeFound(): FoundRecords<number> {
    const found = this.#found;
    invariant(found !== undefined, "the records of a log are taken once");
    this.#found = undefined;
    return found;
  }

  async append(records: readonly StoredRecord[]): Promise<number[]> {
    const change = this.#database.transaction(["headers", "frames"], "readwrite", durably);
    const adding = records.map(async (record) => {
      const value = concatBytes(checksumOf(record), record.frames);
      const key = await change.objectStore("headers").add(record.header);
      return change.objectStore("frames").put(value, key);
    });
    const [keys] = await Promise.all([Promise.all(adding), change.done]);
    return keys;
  }

  async read(keys: readonly number[]): Promise<StoredRecord[] | undefined> {
    const reading = this.#database.transaction(["headers", "frames"]);
    const all = keys.map(async (key) => {
      const header: unknown = await reading.objectStore("headers").get(key);
      const value: unknown = await reading.objectStore("frames").get(key);
      if (!isHeader(header) || !(value instanceof Uint8Array)) return undefined;
      const record = { header, frames: value.subarray(checksumBytes) };
      return equalBytes(checksumOf(record), value.subarray(0, checksumBytes)) ? record : undefined;
    });
    const [records] = await Promise.all([Promise.all(all), reading.done]);
    return records.every((record) => record !== undefined) ? records : undefined;
  }

  async drop(keys: readonly number[], dropped: readonly DroppedRun[]): Promise<void> {
    const stores = ["headers", "frames", "manifest"] as const;
    const change = this.#database.transaction(stores, "readwrite", durably);
    await Promise.all([
      ...keys.map((key) => change.objectStore("headers").delete(key)),
      ...keys.map((key) => change.objectStore("frames").delete(key)),
      change.objectStore("manifest").put(dropped, "dropped"),
      change.done,
    ]);
  }

  async readGroups(): Promise<Uint8Array | "damaged" | undefined> {
    const value: unknown = await this.#database.get("groups", "positions");
    if (value === undefined) return undefined;
    if (!(value instanceof Uint8Array)) return "damaged";
    const bytes = value.subarray(checksumBytes);
    return equalBytes(sha256(bytes), value.subarray(0, checksumBytes)) ? bytes : "damaged";
  }

  async writeGroups(bytes: Uint8Array): Promise<void> {
    const change = this.#database.transaction("groups", "readwrite", durably);
    const value = concatBytes(sha256(bytes), bytes);
    await Promise.all([change.store.put(value, "positions"), change.done]);
  }

  async close(): Promise<void> {
    this.#database.close();
    await this.#release();
  }
}

/** Finds the records of a database, and deletes those whose header is invalid: nothing could ever read or drop them. */
async function findRecords(database: Database): Promise<FoundRecords<number>> {
  const keys = await database.getAllKeys("headers");
  const headers: unknown[] = await database.getAll("headers");
  const records: { header: RecordHeader; place: number }[] = [];
  for (const [index, place] of keys.entries()) {
    const header = headers[index];
    if (isHeader(header)) records.push({ header, place });
    else {
      await database.delete("frames", place);
      await database.delete("headers", place);
    }
  }
  const runs: unknown = await database.get("manifest", "dropped");
  const dropped = Array.isArray(runs) ? runs.filter((run) => v.is(droppedRun, run)) : [];
  return { records, dropped, damaged: keys.length - records.length, tornBytes: 0 };
}

/** A hash of the header and the frames, so that neither can change or be paired with another. */
function checksumOf({ header, frames }: StoredRecord): Uint8Array {
  const { producer, incarnation, sequence, items, bytes, fromMs, toMs, version } = header;
  const fields = [producer, incarnation, sequence, items, bytes, fromMs, toMs, version].join();
  return sha256(concatBytes(sha256(frames), encodeUtf8(fields)));
}

// The user may have changed the database, so what it contains is checked.
const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const time = v.pipe(v.number(), v.finite());
const run = {
  producer: v.custom<PeerId>((id) => typeof id === "string"),
  incarnation: v.pipe(v.string(), v.regex(/^[0-9a-f]{16}$/)),
  toMs: time,
};
const droppedRun = v.object({ ...run, end: count });
const recordHeader = v.object({
  ...run,
  sequence: count,
  items: count,
  bytes: count,
  fromMs: time,
  version: count,
});

function isHeader(value: unknown): value is RecordHeader {
  return v.is(recordHeader, value);
}
