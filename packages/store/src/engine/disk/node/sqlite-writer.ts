import type { Worker } from "node:worker_threads";
import { writeKey } from "../../table.ts";
import type { RowChange } from "../row-store.ts";

// A change in a batch: id f64 | length of start i32 | length of the bytes i32 | length of the gap u8 | start | gap |
// bytes. A length of -1 means none.
const changeHeaderBytes = 17;
/** V8 copies into shared memory byte by byte, unless the source and the target are aligned alike to this many bytes. */
const wordBytes = 8;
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
const files = process.getBuiltinModule("node:fs/promises");
const durable = "PRAGMA synchronous = FULL; PRAGMA journal_mode = WAL; PRAGMA wal_autocheckpoint = 0";
const unprotected = "PRAGMA synchronous = OFF; PRAGMA journal_mode = MEMORY";
let database, put, remove, idle;
let isInTransaction = false;
// While the database is being loaded, the thread syncs its file itself. The file stays open as long as the database,
// because closing it would drop all locks that SQLite holds on it in this process.
let isLoading = false;
let file, syncing;

// The same as executeSql(): in Deno 2.9.6, the errors of database.exec() have no errcode.
function execute(statements) {
  for (const statement of statements.split(";")) database.prepare(statement).all();
}

function open(mode) {
  database = new DatabaseSync(path);
  // A full auto-vacuum gives the pages that a transaction has freed back to the file system.
  execute(
    "PRAGMA busy_timeout = 5000; PRAGMA cell_size_check = ON; PRAGMA auto_vacuum = FULL; PRAGMA fullfsync = ON;" + mode +
    "; BEGIN IMMEDIATE; CREATE TABLE IF NOT EXISTS rows (id INTEGER PRIMARY KEY, start BLOB, bytes BLOB);" +
    "CREATE INDEX IF NOT EXISTS starts ON rows (start) WHERE start IS NOT NULL; COMMIT",
  );
  put = database.prepare("INSERT INTO rows VALUES (?, ?, ?) ON CONFLICT (id) DO UPDATE SET bytes = excluded.bytes");
  remove = database.prepare("DELETE FROM rows WHERE id = ?");
}

function change({ buffer, length }) {
  const view = new DataView(buffer);
  for (let at = 0; at < length; ) {
    const id = view.getFloat64(at);
    const startBytes = view.getInt32(at + 8);
    const rowBytes = view.getInt32(at + 12);
    const gapBytes = view.getUint8(at + 16);
    at += ${changeHeaderBytes};
    const start = startBytes < 0 ? null : new Uint8Array(buffer, at, startBytes);
    at += Math.max(0, startBytes) + gapBytes;
    if (rowBytes < 0) remove.run(id);
    else put.run(id, start, new Uint8Array(buffer, at, rowBytes));
    at += Math.max(0, rowBytes);
  }
}

// Each batch is a transaction of its own. Without a log a transaction locks readers out, and a reader that waited for
// a longer one would block the event loop, which must send the next batch.
async function load(batch) {
  if (database === undefined) {
    open(unprotected);
    isLoading = true;
    file = await files.open(path, "r+");
  }
  execute("BEGIN IMMEDIATE");
  change(batch);
  execute("COMMIT");
  if (!batch.isLast) return;
  // The disk works while the next rows arrive. One sync of gigabytes at the end would make everything else wait.
  await syncing;
  syncing = file.datasync();
  syncing.catch(() => {}); // the next batch that awaits it reports the failure
}

async function write(batch) {
  if (database === undefined) open(durable);
  if (isLoading) {
    await syncing;
    execute(durable);
    isLoading = false;
  }
  if (!isInTransaction) execute("PRAGMA busy_timeout = 5000; BEGIN IMMEDIATE; PRAGMA busy_timeout = 0");
  isInTransaction = !batch.isLast;
  change(batch);
  if (!batch.isLast) return;
  execute("COMMIT");
  // Moves the transaction from SQLite's log into the main file, unless a view is open, and cuts a log that has grown.
  // A checkpoint of scattered writes has about 4,100 pages. Its room is kept, or the file would grow anew for each.
  const { log } = database.prepare("PRAGMA wal_checkpoint(PASSIVE)").get();
  if (log > 8192 || log < 16) cutLog();
  else idle = setTimeout(cutIdleLog, 1000);
}

function cutLog() {
  execute("PRAGMA wal_checkpoint(TRUNCATE)");
}

// The last checkpoint of a burst would otherwise leave its room behind for good.
function cutIdleLog() {
  try {
    cutLog();
  } catch {
    // The log stays as it is, and the next commit reports a failure that lasts.
  }
}

async function close() {
  database?.close();
  await file?.close();
}

parentPort.on("message", async (batch) => {
  clearTimeout(idle);
  try {
    await (batch === null ? close() : batch.loads ? load(batch) : write(batch));
    parentPort.postMessage(null);
  } catch ({ message, errcode, code }) {
    // Some file systems report a lack of space only at the sync. 13 is SQLite's code for it.
    parentPort.postMessage({ message, errcode: code === "ENOSPC" || code === "EDQUOT" ? 13 : errcode });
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
  commit(changes: Iterable<RowChange>, committing: () => void): Promise<void> {
    return this.#send(changes, false, committing);
  }

  /** Writes changes straight into the file of a new database, before its first commit. No reader may be in a transaction. */
  load(changes: Iterable<RowChange>): Promise<void> {
    return this.#send(changes, true);
  }

  async #send(changes: Iterable<RowChange>, loads: boolean, ending?: () => void): Promise<void> {
    let length = 0;
    for (const { id, start, bytes } of changes) {
      const frontBytes = changeHeaderBytes + (start?.length ?? 0);
      const size = frontBytes + wordBytes + (bytes?.byteLength ?? 0);
      if (length + size > this.#batch.byteLength) {
        await this.#ask({ buffer: this.#batch.buffer, length, loads, isLast: false });
        length = 0;
        if (size > this.#batch.byteLength)
          this.#batch = new Uint8Array(new SharedArrayBuffer(size));
      }
      const header = new DataView(this.#batch.buffer, length);
      header.setFloat64(0, id);
      header.setInt32(8, start?.length ?? -1);
      header.setInt32(12, bytes?.byteLength ?? -1);
      const gapBytes = ((bytes?.byteOffset ?? 0) - length - frontBytes) & (wordBytes - 1);
      header.setUint8(16, gapBytes);
      if (start !== undefined) writeKey(start, this.#batch, length + changeHeaderBytes);
      length += frontBytes + gapBytes;
      if (bytes !== undefined) this.#batch.set(bytes, length);
      length += bytes?.byteLength ?? 0;
    }
    ending?.();
    await this.#ask({ buffer: this.#batch.buffer, length, loads, isLast: true });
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
