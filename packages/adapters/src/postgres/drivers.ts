/**
 * Runs one SQL statement, whose placeholders `$1`, `$2` and so on stand for the parameters. It must
 * resolve with the rows, either as an array or as `{ rows }`.
 */
export type RunQuery = (sql: string, parameters: string[]) => PromiseLike<unknown>;

/**
 * Anything that can run a query: an object of `pg`, TypeORM or PGlite (`query`), Drizzle
 * (`execute`), Kysely (`executeQuery`), knex (`raw`), Prisma 7 (`$queryRawUnsafe`), Prisma 8
 * (`raw.sql`) or Postgres.js (`unsafe`). For another library, pass a {@link RunQuery}.
 */
export type Queryable =
  | RunQuery
  | { query(sql: string): unknown }
  | { execute(sql: string): unknown }
  | { executeQuery(query: never): unknown }
  | { raw(sql: string): unknown }
  | { $queryRawUnsafe(sql: string): unknown }
  | { readonly raw: { readonly sql: unknown } }
  | { unsafe(sql: string): unknown };

/** A statement that uses each of its parameters once, in their order. If it returns a row, that has only the text `refusal`. */
export interface Statement {
  readonly sql: string;
  readonly parameters: string[];
}

/** The public methods through which the libraries are used. Each library has only some of them. */
interface DriverMethods {
  $queryRawUnsafe(sql: string, ...parameters: string[]): PromiseLike<unknown>;
  executeQuery(query: object): PromiseLike<unknown>;
  query(sqlOrPlan: unknown, parameters?: string[]): PromiseLike<unknown>;
  execute(query: unknown): PromiseLike<unknown>;
  readonly unsafe: RunQuery;
  readonly raw: RunQuery & {
    sql(
      texts: string[],
      ...parameters: string[]
    ): { returnsRow(columns: object): { build(): unknown } };
  };
}

/**
 * Returns a function that hands a statement to the library at once, and resolves with its result.
 *
 * @throws `TypeError` if the value is neither a function nor an object of a known library.
 */
export function senderOf(
  owner: string,
  queryable: Queryable,
): (statement: Statement) => Promise<unknown> {
  const run = driverOf(owner, queryable);
  // Most libraries start a query when its `then` is called, which `await` would put off.
  return ({ sql, parameters }) =>
    new Promise((resolve, reject) => run(sql, parameters).then(resolve, reject));
}

/** Many libraries have a `query` or an `execute` with other arguments, so such a name alone identifies none. */
function driverOf(owner: string, queryable: Queryable): RunQuery {
  const db: DriverMethods = Object(queryable);
  const has = (...names: string[]) => names.every((name) => Reflect.get(db, name) !== undefined);
  // Prisma 7 comes first, because it has a member for each of the application's models.
  if (has("$queryRawUnsafe")) return (sql, parameters) => db.$queryRawUnsafe(sql, ...parameters);
  if (isPrisma8(db)) return onPrisma8(db);
  if (has("execute", "$with")) return onDrizzle(db);
  if (has("executeQuery", "selectFrom")) return onKysely(db);
  const isKnex = has("raw", "queryBuilder");
  if (isKnex)
    return (sql, parameters) => db.raw(textsAround(sql, parameters).join("?"), parameters);
  const isPostgresJs = typeof queryable === "function" && has("unsafe");
  if (isPostgresJs) return (sql, parameters) => db.unsafe(sql, parameters);
  const isPg = has("query", "escapeLiteral") || has("query", "idleCount");
  const isPGlite = has("query", "exec", "listen");
  const isTypeOrm = has("query", "getRepository") || has("query", "manager", "startTransaction");
  if (isPg || isPGlite || isTypeOrm) return (sql, parameters) => db.query(sql, parameters);
  // This comes last, because the objects of Postgres.js and knex are functions too.
  if (typeof queryable === "function") return queryable;
  throw new TypeError(
    `the first argument of ${owner} must be an object of pg, Postgres.js, Drizzle, Kysely, knex, TypeORM, Prisma or PGlite, ` +
      "or a function (sql, parameters) that runs a query and resolves with its rows",
  );
}

function isPrisma8(db: object): boolean {
  return "raw" in db && typeof Object(db.raw).sql === "function";
}

function onPrisma8(db: DriverMethods): RunQuery {
  return (sql, parameters) => {
    const texts = textsAround(sql, parameters);
    const statement = db.raw.sql(Object.assign([...texts], { raw: texts }), ...parameters);
    return db.query(statement.returnsRow({ refusal: "pg/text@1" }).build());
  };
}

/**
 * Passes an `SQLWrapper` whose query is compiled already. Importing Drizzle's `sql` on demand would send the first call
 * later than the others, perhaps into the next transaction, and would depend on how the application is bundled.
 */
function onDrizzle(db: DriverMethods): RunQuery {
  return (sql, params) => {
    const query = { getSQL: () => ({ toQuery: () => ({ sql, params }) }) };
    return db.execute(query).then(undefined, (error: unknown) => {
      // Drizzle's own error lists the parameters, and lacks the code and the message of the server.
      throw Object(error).cause ?? error;
    });
  };
}

function onKysely(db: DriverMethods): RunQuery {
  return (sql, parameters) => {
    const query = { kind: "RawNode", sqlFragments: [sql], parameters: [] };
    return db.executeQuery({ sql, parameters, query, queryId: { queryId: "outbox" } });
  };
}

/** Splits a statement at its placeholders. Without parameters, a `$1` belongs to the body of a function. */
function textsAround(sql: string, parameters: readonly string[]): string[] {
  return parameters.length === 0 ? [sql] : sql.split(/\$\d+/);
}

/** @throws `TypeError` for the two databases whose rows cannot be left for the server to refuse. */
export function checkNotDatabase(owner: string, queryable: Queryable): void {
  // PGlite has one session, so the statement would wait for the end of the transaction, which waits for this call.
  const isPGlite = "waitReady" in queryable;
  // With its option `cursor`, the client of Prisma 8 runs a query in a transaction of its own, which would commit the row.
  if (isPGlite || (isPrisma8(queryable) && "close" in queryable)) {
    throw new TypeError(
      `the first argument of ${owner} is a ${isPGlite ? "PGlite" : "Prisma"} database, so nothing was added. ` +
        "Pass the open transaction: the `tx` of db.transaction((tx) => …)",
    );
  }
}

/** The first column of a result's first row, if there is one. Its name is not used, because libraries can rename columns. */
export function firstValueOf(result: unknown): unknown {
  const rows: unknown = Array.isArray(result) ? result : Object(result).rows;
  return Array.isArray(rows) ? Object.values(Object(rows[0]))[0] : undefined;
}
