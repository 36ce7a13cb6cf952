/** Runs one SQL statement, in which `$1`, `$2` and so on stand for the parameters. Its result is ignored. */
export type RunQuery = (sql: string, parameters: string[]) => PromiseLike<unknown>;

/**
 * Anything that can run a query: an object of `pg` or PGlite (`query`), Drizzle (`execute`), Kysely
 * (`executeQuery`), Prisma (`$executeRawUnsafe`) or Postgres.js (`unsafe`). For another library,
 * pass a function that runs the query.
 */
export type Queryable =
  | RunQuery
  | { query(sql: string, parameters: never): unknown }
  | { execute(sql: string): unknown }
  | { executeQuery(query: never): unknown }
  | { $executeRawUnsafe(sql: string, ...parameters: string[]): unknown }
  | { unsafe(sql: string, parameters: never): unknown };

/** How to use a {@link Queryable}. */
export interface QueryDriver {
  /** The parameters must consist of hexadecimal digits. */
  readonly run: RunQuery;
  /** Set if the object is certainly not a transaction. It shows how to get a transaction from that library. */
  readonly remedy: string | undefined;
}

/** The members by which the libraries are recognised. */
interface Members {
  readonly $executeRawUnsafe?: (sql: string, ...parameters: string[]) => Promise<unknown>;
  readonly $connect?: unknown;
  readonly executeQuery?: (query: object) => Promise<unknown>;
  readonly isTransaction?: boolean;
  readonly execute?: (sql: string) => PromiseLike<unknown>;
  readonly rollback?: unknown;
  readonly unsafe?: RunQuery;
  readonly savepoint?: unknown;
  readonly query?: RunQuery;
  readonly idleCount?: number;
  readonly getTransactionStatus?: () => string | null;
  readonly waitReady?: unknown;
}

/** @throws `TypeError` if the value cannot run a query. */
export function driverOf(owner: string, queryable: Queryable): QueryDriver {
  const db: Members = Object(queryable);
  const { $executeRawUnsafe, executeQuery, execute, unsafe, query } = db;
  if (typeof $executeRawUnsafe === "function") {
    return {
      run: (sql, parameters) => $executeRawUnsafe.call(db, sql, ...parameters),
      remedy: db.$connect === undefined ? undefined : "the `tx` of prisma.$transaction((tx) => …)",
    };
  }
  if (typeof executeQuery === "function") {
    return {
      run: (sql, parameters) => {
        const node = { kind: "RawNode", sqlFragments: [sql], parameters: [] };
        return executeQuery.call(db, {
          sql,
          parameters,
          query: node,
          queryId: { queryId: "outbox" },
        });
      },
      remedy:
        db.isTransaction === false ? "the `tx` of db.transaction().execute((tx) => …)" : undefined,
    };
  }
  if (typeof unsafe === "function") {
    return {
      run: (sql, parameters) => unsafe.call(db, sql, parameters),
      remedy: db.savepoint === undefined ? "the `tx` of sql.begin((tx) => …)" : undefined,
    };
  }
  if (typeof query === "function") {
    return { run: (sql, parameters) => query.call(db, sql, parameters), remedy: remedyOfQuery(db) };
  }
  if (typeof execute === "function") {
    return {
      // Drizzle takes parameters only in objects of its own classes. Hexadecimal digits need no escaping.
      run: (sql, parameters) =>
        execute.call(
          db,
          sql.replaceAll(/\$(\d)/g, (_, number) => `'${parameters[number - 1]}'`),
        ),
      remedy: db.rollback === undefined ? "the `tx` of db.transaction((tx) => …)" : undefined,
    };
  }
  // This comes last, because the objects of Postgres.js are functions too.
  if (typeof queryable === "function") return { run: queryable, remedy: undefined };
  throw new TypeError(
    `the first argument of ${owner} must be an object of pg, Drizzle, Kysely, Prisma, Postgres.js or PGlite, ` +
      "or a function (sql, parameters) that runs a query",
  );
}

function remedyOfQuery(db: Members): string | undefined {
  if (db.waitReady !== undefined) return "the `tx` of db.transaction((tx) => …)";
  // Older versions of pg do not tell whether a client is idle.
  const isOutside = db.idleCount !== undefined || db.getTransactionStatus?.() === "I";
  return isOutside
    ? 'a client from pool.connect(), after `await client.query("BEGIN")`'
    : undefined;
}
