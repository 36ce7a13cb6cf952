/** Runs one SQL statement, which has no parameters. Its result is ignored. */
export type RunQuery = (sql: string) => PromiseLike<unknown>;

/**
 * Anything that can run a query: an object of `pg`, TypeORM or PGlite (`query`), Drizzle
 * (`execute`), Kysely (`executeQuery`), knex (`raw`), Prisma 7 (`$executeRawUnsafe`) or Postgres.js
 * (`unsafe`). For another library, pass a function that runs the query, and await the call.
 */
export type Queryable =
  | RunQuery
  | { query(sql: string): unknown }
  | { execute(sql: string): unknown }
  | { executeQuery(query: never): unknown }
  | { raw(sql: string): unknown }
  | { $executeRawUnsafe(sql: string): unknown }
  | { unsafe(sql: string): unknown };

/** The members through which the libraries are used. They say how to send a statement, and never prove a transaction. */
interface DriverMembers {
  readonly $executeRawUnsafe?: RunQuery;
  readonly executeQuery?: (query: object) => Promise<unknown>;
  readonly unsafe?: RunQuery;
  readonly query?: RunQuery;
  readonly execute?: RunQuery;
  readonly raw?: RunQuery;
  /** Drizzle's handle of the driver below it. */
  readonly session?: { readonly client?: DriverMembers };
  /** The connection of an entity manager of TypeORM. */
  readonly queryRunner?: object;
  /** How a transaction of knex commits, how it has ended, and the transaction around a savepoint. */
  commit?: (value?: unknown) => Promise<unknown>;
  readonly executionPromise?: Promise<unknown>;
  readonly parentTransaction?: DriverMembers;
  /** Prisma's engine, which begins and ends the transactions of all its clients. */
  readonly _engine?: object;
  readonly [prismaScope]?: { readonly txId?: string };
  readonly [formerPrismaId]?: string;
}

const prismaScope: unique symbol = Symbol.for("prisma.client.transaction.scope_context");
const formerPrismaId: unique symbol = Symbol.for("prisma.client.transaction.id");

/** How to send statements through a {@link Queryable}. */
export interface StatementSender {
  send(sql: string): Promise<unknown>;
  /** False if a later commit, rollback or savepoint might overtake a statement. */
  readonly keepsOrder: boolean;
}

/**
 * Finds out how to send a statement so that a later commit cannot overtake it. pg, Postgres.js, Kysely and PGlite send
 * all statements of a transaction in order. In knex, TypeORM and Prisma, a commit or rollback can overtake a pending
 * statement, so those methods are wrapped to wait for it. Any other object is assumed not to keep the order.
 *
 * @throws `TypeError` if the value cannot run a query.
 */
export function senderOf(owner: string, queryable: Queryable): StatementSender {
  const db: DriverMembers = Object(queryable);
  const { $executeRawUnsafe, executeQuery, unsafe, query, execute, raw } = db;
  if (typeof $executeRawUnsafe === "function") {
    const id = db[prismaScope]?.txId ?? db[formerPrismaId];
    const send = eagerly(db, $executeRawUnsafe);
    if (id === undefined) return { send, keepsOrder: false };
    return delayingMethods(Object(db._engine), ["transaction"], send, id);
  }
  if (typeof executeQuery === "function") {
    const send = eagerly(db, (sql) => {
      const query = { kind: "RawNode", sqlFragments: [sql], parameters: [] };
      return executeQuery.call(db, { sql, parameters: [], query, queryId: { queryId: "outbox" } });
    });
    return { send, keepsOrder: true };
  }
  if (typeof unsafe === "function") return { send: eagerly(db, unsafe), keepsOrder: true };
  // The `query` of Prisma 8 takes no text, and nothing can make its commit wait.
  if (typeof Object(raw).sql === "function") {
    throw new TypeError(
      `${owner} cannot use an object of Prisma 8, so nothing was added; await the call, and pass ` +
        "(sql) => tx.execute(tx.raw.sql(Object.assign([sql], { raw: [sql] })).affectedCount().build())",
    );
  }
  if (typeof query === "function") {
    const send = eagerly(db, query);
    // A pool of pg passes too, because the server refuses its rows.
    const isPg = "escapeLiteral" in db || "idleCount" in db;
    const isPGlite = "exec" in db && "listen" in db;
    if (isPg || isPGlite) return { send, keepsOrder: true };
    const methods = ["startTransaction", "commitTransaction", "rollbackTransaction"];
    return delayingMethods(db.queryRunner ?? db, methods, send);
  }
  if (typeof execute === "function") {
    // Drizzle passes a statement to its driver asynchronously, when Postgres.js or PGlite may have committed already.
    // So the statement is sent to that driver directly.
    const client = db.session?.client;
    const below = client?.unsafe ?? client?.query;
    if (typeof below === "function") return { send: eagerly(client, below), keepsOrder: true };
    return { send: eagerly(db, execute), keepsOrder: false };
  }
  if (typeof raw === "function") {
    const sender = delayingMethods(db, ["commit", "rollback"], eagerly(db, raw));
    if (sender.keepsOrder) rejectFailedCommit(db);
    return sender;
  }
  // This comes last, because the objects of Postgres.js and knex are functions too. The caller awaits such a call.
  if (typeof queryable === "function")
    return { send: eagerly(undefined, queryable), keepsOrder: true };
  throw new TypeError(
    `the first argument of ${owner} must be an object of pg, Postgres.js, Drizzle, Kysely, knex, TypeORM, Prisma or PGlite, ` +
      "or a function (sql) that runs a query",
  );
}

/** Most libraries start a query when its `then` is called, which `await` would put off. */
function eagerly(db: unknown, run: RunQuery): (sql: string) => Promise<unknown> {
  return (sql) => new Promise((resolve, reject) => run.call(db, sql).then(resolve, reject));
}

/** The transactions of knex whose `commit` has been replaced. */
const rejecting = new WeakSet<DriverMembers>();

/** The `commit()` of knex resolves even if PostgreSQL refuses to commit, as it does after a failed call of the outbox. */
function rejectFailedCommit(trx: DriverMembers): void {
  const { commit, executionPromise, parentTransaction } = trx;
  if (parentTransaction !== undefined) return rejectFailedCommit(parentTransaction);
  if (commit === undefined || rejecting.has(trx)) return;
  rejecting.add(trx);
  trx.commit = (value) => {
    const committed = Promise.all([commit(value), executionPromise]).then(([result]) => result);
    // A caller who awaits the transaction instead gets the error there.
    committed.catch(() => {});
    return committed;
  };
}

/** The pending statements of each object that ends transactions. For Prisma, each has the id of its transaction. */
const unanswered = new WeakMap<object, Map<Promise<unknown>, string | undefined>>();

/** Makes some methods of an object wait until the statements have been answered, if they can be replaced. */
function delayingMethods(
  owner: object,
  methods: readonly string[],
  send: StatementSender["send"],
  transactionId?: string,
): StatementSender {
  const statements = unanswered.get(owner) ?? wrapMethods(owner, methods);
  if (statements === undefined) return { send, keepsOrder: false };
  return {
    keepsOrder: true,
    send(sql) {
      const statement = send(sql);
      statements.set(statement, transactionId);
      return statement.finally(() => statements.delete(statement));
    },
  };
}

function wrapMethods(owner: object, methods: readonly string[]) {
  const statements = new Map<Promise<unknown>, string | undefined>();
  for (const name of methods) {
    const method: unknown = Reflect.get(owner, name);
    if (typeof method !== "function") return undefined;
    const isReplaced = Reflect.set(
      owner,
      name,
      function (this: unknown, ...given: unknown[]): unknown {
        // Prisma names the transaction in its third argument. Waiting for the statements of another one could deadlock,
        // so only an end that names none waits for all.
        const { id, newTxId } = Object(given[2]);
        const named: unknown = id ?? newTxId;
        const isOwn = (of: unknown) => (named === undefined ? given[0] !== "start" : of === named);
        const own = [...statements].flatMap(([one, of]) => (isOwn(of) ? [one] : []));
        if (own.length === 0) return method.apply(this, given);
        return Promise.allSettled(own).then(() => method.apply(this, given));
      },
    );
    if (!isReplaced) return undefined;
  }
  unanswered.set(owner, statements);
  return statements;
}
