import {
  abortable,
  type Clock,
  checkType,
  Deadline,
  MosaikError,
  type PollerHost,
} from "mosaik/internal/adapters";
import { answerTimeoutMs, sessionEnd } from "./config.ts";
import { firstValueOf } from "./drivers.ts";

/** What the relay needs of a `Pool` of `pg`, or of a pool that is compatible with it. */
export interface PgPool {
  readonly idleCount: number;
  /** True once the pool has been told to end. */
  readonly ending?: boolean;
  readonly options?: { readonly max?: number | undefined };
  /** Checks out a client. */
  connect(): Promise<PgConnection>;
}

/** What the relay needs of a client from a {@link PgPool}. */
export interface PgConnection {
  /** Runs one or more statements. */
  query(sql: string): Promise<unknown>;
  /** Listens for the notifications of `LISTEN`, or for the error that ends the connection. */
  on(event: "notification", listener: () => void): unknown;
  on(event: "error", listener: (error: Error) => void): unknown;
  /** Removes the listeners for errors, including that of the pool. */
  removeAllListeners(event: "error"): unknown;
  /** Gives the client back to its pool, which closes it if `destroy` is true. */
  release(destroy: boolean): void;
}

/** What the relay needs of a PGlite database. */
export interface PGliteDatabase {
  readonly closed: boolean;
  /** Runs one or more statements. */
  exec(sql: string): Promise<unknown>;
  /** Listens for notifications, and resolves with a function that ends that. */
  listen(channel: string, listener: () => void): Promise<() => Promise<void>>;
}

/** The database of a relay. */
export type RelayDatabase = PgPool | PGliteDatabase;

/** The one connection with which a relay both listens and queries, so that each query also shows that it is alive. */
export interface RelayConnection extends Disposable {
  /** Runs statements as one transaction, and resolves with the rows of the last statement. */
  run(sql: string): Promise<readonly unknown[]>;
  /** Calls `wake` for each notification, and when the connection breaks. */
  listen(channel: string, wake: () => void): Promise<void>;
}

/** @throws `TypeError` or `RangeError` unless the relay can have a connection of its own. */
export function checkRelayDatabase(owner: string, database: RelayDatabase): void {
  const has = (member: string): boolean => member in Object(database);
  // On a client that the application shares, the relay would see rows that have not been committed.
  const expected =
    "a Pool of pg (not a client or a transaction; Drizzle has it as db.$client), or a PGlite database";
  const isValid = (has("connect") && has("idleCount")) || (has("exec") && has("waitReady"));
  checkType(`the first argument of ${owner}`, expected, database, isValid);
  if ("connect" in database && database.options?.max === 1) {
    throw new RangeError(
      "the relay keeps one connection of its pool, so the pool must have a max of at least 2, got 1",
    );
  }
}

/** True if the application has closed the database. A pool then waits for the relay to give its connection back. */
export function isDatabaseClosed(database: RelayDatabase): boolean {
  return "connect" in database ? database.ending === true : database.closed;
}

/** Opens a connection. Everything on it ends when `signal` aborts, or with `TIMEOUT` if there is no answer. */
export async function connect(
  database: RelayDatabase,
  clock: Clock,
  host: PollerHost,
  signal: AbortSignal,
): Promise<RelayConnection> {
  const withTimeout = async <Value>(start: () => Promise<Value>): Promise<Value> => {
    signal.throwIfAborted();
    const reason = () =>
      new MosaikError("TIMEOUT", `PostgreSQL did not answer within ${answerTimeoutMs} ms`);
    using deadline = new Deadline(clock, answerTimeoutMs, { signal, reason });
    return await host.request("the outbox's query", () => abortable(start(), deadline.signal));
  };
  return "connect" in database
    ? connectToPool(database, withTimeout)
    : usePGlite(database, withTimeout);
}

/** Whether a session of the server outlives its connection, as behind PgBouncer, where other clients would inherit a `LISTEN`. */
export async function sharesSessions(open: () => Promise<RelayConnection>): Promise<boolean> {
  let pid: number;
  {
    using first = await open();
    pid = Number(firstValueOf(await first.run("SELECT pg_backend_pid()")));
  }
  using second = await open();
  const pauseIfAlive = `SELECT pg_sleep(${sessionEnd.pauseMs / 1_000}) FROM pg_stat_get_activity(${pid})`;
  for (let checks = 0; checks < sessionEnd.checksMax; checks++)
    if ((await second.run(pauseIfAlive)).length === 0) return false;
  return true;
}

type WithTimeout = <Value>(start: () => Promise<Value>) => Promise<Value>;

async function connectToPool(pool: PgPool, withTimeout: WithTimeout): Promise<RelayConnection> {
  const connecting = pool.connect();
  const destroy = (): void => void connecting.then(discard).catch(() => {});
  const client = await withTimeout(() => connecting).catch((error: unknown) => {
    destroy();
    throw error;
  });
  let broken: Error | undefined;
  let onBroken = (): void => {};
  // Without this listener, a restart of the server would end the process.
  client.on("error", (error) => {
    broken ??= error;
    onBroken();
  });
  const run = async (sql: string): Promise<readonly unknown[]> => {
    if (broken !== undefined) throw broken;
    return lastRows(await withTimeout(() => client.query(sql)));
  };
  return {
    run,
    async listen(channel, wake) {
      onBroken = wake;
      client.on("notification", wake);
      await run(`LISTEN "${channel}"`);
    },
    [Symbol.dispose]: destroy,
  };
}

/** Closes a client. It is never returned for others to use, because it may be listening or in the middle of a query. */
function discard(client: PgConnection): void {
  client.release(true);
  // The pool would raise a late error of this client as its own, which ends the process unless the application listens.
  client.removeAllListeners("error");
  client.on("error", () => {});
}

function usePGlite(database: PGliteDatabase, withTimeout: WithTimeout): RelayConnection {
  let listening: Promise<() => Promise<void>> | undefined;
  return {
    run: async (sql) => lastRows(await withTimeout(() => database.exec(sql))),
    async listen(channel, wake) {
      const started = database.listen(`"${channel}"`, wake);
      listening = started;
      await withTimeout(() => started);
    },
    [Symbol.dispose]: () => void listening?.then((stop) => stop()).catch(() => {}),
  };
}

function lastRows(results: unknown): readonly unknown[] {
  const last = [results].flat().at(-1) as { readonly rows: unknown[] }; // both libraries have this form
  return last.rows;
}
