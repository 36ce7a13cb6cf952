import type { Worker } from "node:worker_threads";
import { writeKey } from "../../table.ts";
import type { RowChange } from "../row-store.ts";

// A change in a batch: id f64 | length of start i32 | length of the bytes i32 | start | bytes. A length of -1 means none.
const changeHeaderBytes = 16;
/** The size of the buffer in which changes travel to the thread. Filling it blocks the event loop for under 1 ms. */
const batchBytes = 1_024 * 1_024;

/**
 * The program of the thread. It is a string that imports nothing, because a bundler neither copies the file of a worker
 * nor leaves the source of a function as it was written.
 */
const program = `
const { parentPort, workerData: path } = process.getBuiltinModule("node:worker_threads");
process.emitWarning = () => {}; // Node.js 22 calls SQLite experimental
const { DatabaseSync } = process.getBuiltinModule("node:sqlite");
let database, put, remove, idle;
let isInTransaction = false;

function open() {
  database = new DatabaseSync(path);
  // A full auto-vacuum gives the pages that a transaction has freed back to the file system.
  database.exec(
    "PRAGMA busy_timeout = 5000; PRAGMA cell_size_check = ON; PRAGMA auto_vacuum = FULL; PRAGMA journal_mode = WAL;" +
    "PRAGMA synchronous = FULL; PRAGMA fullfsync = ON; PRAGMA wal_autocheckpoint = 0;" +
    "BEGIN IMMEDIATE; CREATE TABLE IF NOT EXISTS rows (id INTEGER PRIMARY KEY, start BLOB, bytes BLOB);" +
    "CREATE INDEX IF NOT EXISTS starts ON rows (start) WHERE start IS NOT NULL; COMMIT; PRAGMA busy_timeout = 0",
  );
  put = database.prepare("INSERT INTO rows VALUES (?, ?, ?) ON CONFLICT (id) DO UPDATE SET bytes = excluded.bytes");
  remove = database.prepare("DELETE FROM rows WHERE id = ?");
}

function write({ buffer, length, commits }) {
  if (database === undefined) open();
  if (!isInTransaction) database.exec("PRAGMA busy_timeout = 5000; BEGIN IMMEDIATE; PRAGMA busy_timeout = 0");
  isInTransaction = !commits;
  const view = new DataView(buffer);
  for (let at = 0; at < length; ) {
    const id = view.getFloat64(at);
    const startBytes = view.getInt32(at + 8);
    const rowBytes = view.getInt32(at + 12);
    at += ${changeHeaderBytes};
    const start = startBytes < 0 ? null : new Uint8Array(buffer, at, startBytes);
    at += Math.max(0, startBytes);
    if (rowBytes < 0) remove.run(id);
    else put.run(id, start, new Uint8Array(buffer, at, rowBytes));
    at += Math.max(0, rowBytes);
  }
  if (!commits) return;
  database.exec("COMMIT");
  // Moves the transaction from SQLite's log into the main file, unless a view is open, and cuts a log that has grown.
  // A checkpoint of scattered writes has about 4,100 pages. Its room is kept, or the file would grow anew for each.
  const { log } = database.prepare("PRAGMA wal_checkpoint(PASSIVE)").get();
  if (log > 8192 || log < 16) cutLog();
  else idle = setTimeout(cutIdleLog, 1000);
}

function cutLog() {
  database.exec("PRAGMA wal_checkpoint(TRUNCATE)");
}

// The last checkpoint of a burst would otherwise leave its room behind for good.
function cutIdleLog() {
  try {
    cutLog();
  } catch {
    // The log stays as it is, and the next commit reports a failure that lasts.
  }
}

parentPort.on("message", (batch) => {
  clearTimeout(idle);
  try {
    if (batch === null) database?.close();
    else write(batch);
    parentPort.postMessage(null);
  } catch ({ message, errcode }) {
    parentPort.postMessage({ message, errcode });
  }
});
`;

/** Writes to a SQLite database in a thread of its own, so that neither the writes nor the syncs block the event loop. */
export class SqliteWriter {
  readonly #thread: Worker;
  #batch = new Uint8Array(new SharedArrayBuffer(batchBytes));
  #pending: PromiseWithResolvers<void> | undefined;
  #ended: Error | undefined;

  constructor(path: string) {
    const threads = process.getBuiltinModule("node:worker_threads");
    this.#thread = new threads.Worker(program, {
      eval: true,
      name: "mosaik data",
      workerData: path,
      // Without these, the thread would load whatever the application preloads, such as tsx or a tracing agent.
      execArgv: [],
      env: {},
      resourceLimits: { maxYoungGenerationSizeMb: 1 },
    });
    this.#thread.on("message", (failure: object | null) => {
      if (failure === null) this.#pending?.resolve();
      else this.#pending?.reject(Object.assign(new Error(), failure));
    });
    const end = (error: Error): void => {
      this.#ended ??= error;
      this.#pending?.reject(error);
    };
    this.#thread.on("error", end);
    this.#thread.on("exit", () => end(new Error("the thread that writes it has ended")));
  }

  /** Writes changes in one synced transaction. `committing` is called before the last step. */
  async commit(changes: Iterable<RowChange>, committing: () => void): Promise<void> {
    let length = 0;
    for (const { id, start, bytes } of changes) {
      const size = changeHeaderBytes + (start?.length ?? 0) + (bytes?.byteLength ?? 0);
      if (length + size > this.#batch.byteLength) {
        await this.#ask({ buffer: this.#batch.buffer, length, commits: false });
        length = 0;
        if (size > this.#batch.byteLength)
          this.#batch = new Uint8Array(new SharedArrayBuffer(size));
      }
      const header = new DataView(this.#batch.buffer, length);
      header.setFloat64(0, id);
      header.setInt32(8, start?.length ?? -1);
      header.setInt32(12, bytes?.byteLength ?? -1);
      if (start !== undefined) writeKey(start, this.#batch, length + changeHeaderBytes);
      length += size;
      if (bytes !== undefined) this.#batch.set(bytes, length - bytes.byteLength);
    }
    committing();
    await this.#ask({ buffer: this.#batch.buffer, length, commits: true });
  }

  /** Closes the database, which undoes a transaction that has failed, and ends the thread. */
  async close(): Promise<void> {
    // Every commit is durable already, so a failure to tidy up loses nothing.
    await this.#ask(null).catch(() => {});
    await this.#thread.terminate();
  }

  async #ask(batch: object | null): Promise<void> {
    if (this.#ended !== undefined) throw this.#ended;
    this.#pending = Promise.withResolvers();
    this.#thread.ref();
    this.#thread.postMessage(batch);
    try {
      await this.#pending.promise;
    } finally {
      this.#thread.unref();
    }
  }
}
