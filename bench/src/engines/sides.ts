import { join } from "node:path";
import type { MachineFiles } from "@mosaik/groups";

/** An ordered store of bytes. A key is a string with one character for each byte, as in the key space. */
export interface MeasuredEngine {
  get(key: string): Uint8Array | undefined;
  set(key: string, value: Uint8Array): void;
  delete(key: string): void;
  /** The size of the changes since the last checkpoint. */
  readonly unsavedBytes: number;
  /** Makes all changes durable in one transaction. */
  checkpoint(): Promise<void>;
  close(): Promise<void>;
}

/** The engines that are compared, by name; each opens its files in a folder. */
export const sides = {
  ours: openOurs,
  sqlite: openSqlite,
  lmdb: openLmdb,
} as const satisfies Record<string, (folder: string) => Promise<MeasuredEngine>>;

async function openOurs(path: string): Promise<MeasuredEngine> {
  const { sqliteEngine } = await import("@mosaik/keyspace/node");
  const files = { path, name: "state", failed: (cause) => cause } as MachineFiles; // it uses no more
  const engine = await sqliteEngine(files);
  return {
    get: (key) => engine.get(key)?.value,
    set: (key, value) => engine.set(key, { value, version: 1, expiresAt: 0 }),
    delete: (key) => engine.delete(key),
    get unsavedBytes() {
      return engine.unsavedBytes;
    },
    checkpoint: () => engine.checkpoint([]),
    close: () => engine.close(),
  };
}

/** A row for each entry, without checksums. */
async function openSqlite(folder: string): Promise<MeasuredEngine> {
  const { DatabaseSync } = await import("node:sqlite");
  const database = new DatabaseSync(join(folder, "state"));
  database.exec(
    "PRAGMA auto_vacuum = FULL; PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL;" +
      "PRAGMA cache_size = -8000; PRAGMA journal_size_limit = 0;" +
      "CREATE TABLE entries (key BLOB PRIMARY KEY, value BLOB)",
  );
  const select = database.prepare("SELECT value FROM entries WHERE key = ?");
  const upsert = database.prepare(
    "INSERT INTO entries VALUES (?, ?) ON CONFLICT DO UPDATE SET value = excluded.value",
  );
  const remove = database.prepare("DELETE FROM entries WHERE key = ?");
  database.exec("BEGIN");
  return buffered({
    get: (key) => select.get(key)?.["value"] as Uint8Array | undefined, // the column holds bytes
    write: (changes) => {
      for (const [key, value] of changes) {
        if (value === undefined) remove.run(key);
        else upsert.run(key, value);
      }
      database.exec("COMMIT; BEGIN");
    },
    close: async () => database.close(),
  });
}

/** A record for each entry, without checksums. */
async function openLmdb(folder: string): Promise<MeasuredEngine> {
  const { open } = await import("lmdb");
  const database = open<Uint8Array, Buffer>(join(folder, "state.mdb"), {
    keyEncoding: "binary",
    encoding: "binary",
    overlappingSync: false,
  });
  return buffered({
    get: (key) => database.getBinary(key),
    write: (changes) =>
      database.transactionSync(() => {
        for (const [key, value] of changes) {
          if (value === undefined) database.removeSync(key);
          else database.putSync(key, value);
        }
      }),
    close: () => database.close(),
  });
}

interface Database {
  get(key: Buffer): Uint8Array | undefined;
  write(changes: readonly (readonly [Buffer, Uint8Array | undefined])[]): void;
  close(): Promise<void>;
}

/** Collects changes in memory, and writes them in the order of their keys at a checkpoint. */
function buffered(database: Database): MeasuredEngine {
  const changes = new Map<string, Uint8Array | undefined>();
  let bytes = 0;
  const change = (key: string, value?: Uint8Array): void => {
    changes.set(key, value);
    bytes += 300 + (value?.byteLength ?? 0); // with the objects on the heap
  };
  return {
    get: (key) => (changes.has(key) ? changes.get(key) : database.get(Buffer.from(key, "latin1"))),
    set: change,
    delete: change,
    get unsavedBytes() {
      return bytes;
    },
    checkpoint: async () => {
      const keys = [...changes.keys()].sort();
      database.write(keys.map((key) => [Buffer.from(key, "latin1"), changes.get(key)]));
      changes.clear();
      bytes = 0;
    },
    close: () => database.close(),
  };
}
