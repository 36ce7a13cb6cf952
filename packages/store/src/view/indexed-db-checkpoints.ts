import { checkOptions, concatBytes, sha256 } from "@mosaik/primitives";
import { takeLock } from "@mosaik/primitives/storage/browser";
import { type DBSchema, type IDBPDatabase, openDB } from "idb";
import {
  type CheckpointStorage,
  openChunk,
  type StoredCheckpoint,
  sealChunk,
} from "./checkpoint-storage.ts";

/** Options of {@link indexedDbCheckpoints}. */
export interface IndexedDbCheckpointsOptions {
  /**
   * The prefix of the database names, which keeps several storages of one origin apart. Default:
   * `"mosaik"`.
   */
  readonly name?: string;
}

/**
 * Stores the checkpoints of views in IndexedDB, for nodes in browsers. Each view has its own
 * database, with a checksum over every byte. Only one tab or worker of the origin at a time can
 * open the checkpoint of a view. **The browser or its user may delete the data at any time.**
 *
 * @throws `TypeError` if IndexedDB or Web Locks are missing, as they are outside browsers and on
 * pages that are not served over HTTPS or from localhost.
 * @example
 * ```ts
 * // not run: needs a browser
 * import { indexedDbCheckpoints } from "@mosaik/store/history/browser";
 *
 * const view = node.views.fold(Revenue, { storage: indexedDbCheckpoints() });
 * ```
 */
export function indexedDbCheckpoints(options: IndexedDbCheckpointsOptions = {}): CheckpointStorage {
  checkOptions("indexedDbCheckpoints()", options, { name: true });
  const { name = "mosaik" } = options;
  if (!globalThis.indexedDB || !globalThis.navigator?.locks) {
    throw new TypeError("IndexedDB storage needs a browser, and a page of https or localhost");
  }
  return { open: (view) => IndexedDbCheckpoint.open(`${name}/checkpoint/${view}`) };
}

interface CheckpointSchema extends DBSchema {
  /** The chunks by their position, each after its hash. */
  chunks: { key: number; value: Uint8Array };
}

class IndexedDbCheckpoint implements StoredCheckpoint {
  readonly #database: IDBPDatabase<CheckpointSchema>;
  readonly #release: () => Promise<void>;

  /** Locks a database, and opens or creates it. */
  static async open(name: string): Promise<IndexedDbCheckpoint> {
    const release = await takeLock(name);
    try {
      const database = await openDB<CheckpointSchema>(name, 1, {
        upgrade: (created) => void created.createObjectStore("chunks"),
      });
      return new IndexedDbCheckpoint(database, release);
    } catch (cause) {
      await release();
      throw cause;
    }
  }

  private constructor(database: IDBPDatabase<CheckpointSchema>, release: () => Promise<void>) {
    this.#database = database;
    this.#release = release;
  }

  async read(): Promise<Uint8Array | undefined> {
    const chunks = await this.#database.getAll("chunks"); // in order of their positions
    if (chunks.length === 0) return undefined;
    return concatBytes(...chunks.map((chunk) => openChunk(chunk, sha256)));
  }

  async replace(chunks: Iterable<Uint8Array>): Promise<void> {
    const change = this.#database.transaction("chunks", "readwrite", { durability: "strict" });
    change.done.catch(() => {}); // awaited below, unless a request fails before
    try {
      await change.store.clear();
      let position = 0;
      for (const chunk of chunks) await change.store.put(sealChunk(chunk, sha256), position++);
    } catch (cause) {
      if (change.error === null) change.abort();
      throw cause;
    }
    await change.done;
  }

  async close(): Promise<void> {
    this.#database.close();
    await this.#release();
  }
}
