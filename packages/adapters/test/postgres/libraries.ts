// The database libraries behind one interface, for the table of situations.
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { join } from "node:path";
import { promisify } from "node:util";
import { drizzle } from "drizzle-orm/node-postgres";
import { drizzle as drizzleOnPostgresJs } from "drizzle-orm/postgres-js";
import { Kysely, PostgresDialect, sql as raw } from "kysely";
import pg from "pg";
import postgres from "postgres";
import type { Queryable } from "../../src/postgres/index.ts";

/** An open transaction. */
export interface Transaction {
  /** What an application passes to the outbox. */
  readonly handle: Queryable;
  query(sql: string): PromiseLike<unknown>;
  /** Runs `work` under a savepoint, in the library's own way. */
  nested(work: Work): Promise<unknown>;
}

/** The body of a transaction, which is rolled back if it throws. */
type Work = (tx: Transaction) => Promise<unknown>;

/** A library that is connected to a database. */
export interface Library {
  /** The objects that are easily passed in place of a transaction. */
  readonly wrongHandles: readonly [Queryable, ...Queryable[]];
  transaction(work: Work): Promise<unknown>;
  close(): Promise<unknown>;
}

/** These bring hundreds of packages, so they are installed when they are needed and not with the repository. */
const heavyPackages = [
  "@prisma/adapter-pg@7.10.1",
  "@prisma/client@7.10.1",
  "@prisma/orm-postgres@8.0.1",
  "knex@3.3.0",
  "pg@8.23.1",
  "prisma@7.10.1",
  "typeorm@1.1.4",
];
const folder = join(import.meta.dirname, "../../../../node_modules/.cache/database-libraries");
const load = createRequire(join(folder, "index.js"));

/** Installs knex, TypeORM and Prisma, and generates a client of Prisma. */
export async function installLibraries(): Promise<void> {
  const done = join(folder, heavyPackages.join().replaceAll("/", "-"));
  if (existsSync(done)) return;
  await mkdir(folder, { recursive: true });
  // Generating needs no schema engine, but Prisma downloads that engine unless this variable names a program.
  const env = {
    ...process.env,
    NODE_OPTIONS: "",
    PRISMA_SCHEMA_ENGINE_BINARY: process.execPath,
    CHECKPOINT_DISABLE: "1",
  };
  const run = (...[file = "", ...given]: string[]) =>
    promisify(execFile)(file, given, { cwd: folder, env });
  const flags = ["--no-audit", "--no-fund", "--prefer-offline", "--ignore-scripts"];
  await run("npm", "install", "--prefix", folder, ...flags, ...heavyPackages);
  const schema = `generator client {\n provider = "prisma-client-js"\n}\ndatasource db {\n provider = "postgresql"\n}\n`;
  await writeFile(join(folder, "schema.prisma"), schema);
  await run(process.execPath, join(folder, "node_modules/prisma/build/index.js"), "generate");
  await writeFile(done, "");
}

/** The form of a transaction of Drizzle, and of the libraries whose types are not installed. */
type Nestable<Name extends string, Members> = Members & {
  [Key in Name]: (work: (tx: Nestable<Name, Members>) => Promise<unknown>) => Promise<unknown>;
};

function nesting<Name extends string, Members extends Queryable>(
  name: Name,
  db: Nestable<Name, Members>,
  query: (tx: Members, sql: string) => PromiseLike<unknown>,
): Library["transaction"] {
  return (work) =>
    db[name]((tx) =>
      work({ handle: tx, query: (sql) => query(tx, sql), nested: nesting(name, tx, query) }),
    );
}

/** A transaction of a library that leaves savepoints to the application. */
function withSavepoints(handle: Queryable, query: Transaction["query"]): Transaction {
  const tx: Transaction = {
    handle,
    query,
    async nested(work) {
      await query("SAVEPOINT nested");
      try {
        await work(tx);
        await query("RELEASE nested");
      } catch (error) {
        await query("ROLLBACK TO nested");
        throw error;
      }
    },
  };
  return tx;
}

type Runs<Name extends string> = { [Key in Name]: (sql: string) => PromiseLike<unknown> };

function onDrizzle(db: Nestable<"transaction", Runs<"execute">>, close: Library["close"]): Library {
  const transaction = nesting<"transaction", Runs<"execute">>("transaction", db, (tx, sql) =>
    tx.execute(sql),
  );
  return { wrongHandles: [db], transaction, close };
}

/** Connects each library to a database. */
export const libraries: Record<string, (url: string) => Library | Promise<Library>> = {
  pg(url) {
    const pool = new pg.Pool({ connectionString: url });
    async function transaction(work: Work): Promise<void> {
      const client = await pool.connect();
      try {
        await client.query("BEGIN");
        await work(withSavepoints(client, (sql) => client.query(sql)));
        await client.query("COMMIT");
      } catch (error) {
        await client.query("ROLLBACK");
        throw error;
      } finally {
        client.release();
      }
    }
    return {
      wrongHandles: [pool, (sql: string, parameters: string[]) => pool.query(sql, parameters)],
      transaction,
      close: () => pool.end(),
    };
  },
  "Postgres.js"(url) {
    const db = postgres(url, { onnotice: () => {} });
    const wrap = (tx: postgres.TransactionSql): Transaction => ({
      handle: tx,
      query: (sql) => tx.unsafe(sql),
      nested: (work) => tx.savepoint((inner) => work(wrap(inner))),
    });
    return {
      wrongHandles: [db],
      transaction: (work) => db.begin((tx) => work(wrap(tx))),
      close: () => db.end(),
    };
  },
  Drizzle(url) {
    const pool = new pg.Pool({ connectionString: url });
    return onDrizzle(drizzle(pool), () => pool.end());
  },
  "Drizzle on Postgres.js"(url) {
    const db = postgres(url, { onnotice: () => {} });
    return onDrizzle(drizzleOnPostgresJs(db), () => db.end());
  },
  Kysely(url) {
    const pool = new pg.Pool({ connectionString: url });
    const db = new Kysely({ dialect: new PostgresDialect({ pool }) });
    return {
      wrongHandles: [db],
      transaction: (work) =>
        db
          .transaction()
          .execute((tx) => work(withSavepoints(tx, (sql) => raw.raw(sql).execute(tx)))),
      close: () => db.destroy(),
    };
  },
  knex(url) {
    const db = load("knex")({ client: "pg", connection: url });
    const transaction = nesting<"transaction", Runs<"raw">>("transaction", db, (tx, sql) =>
      tx.raw(sql),
    );
    return { wrongHandles: [db], transaction, close: () => db.destroy() };
  },
  "knex with an explicit commit"(url) {
    const db = load("knex")({ client: "pg", connection: url });
    const query = (tx: Runs<"raw">, sql: string) => tx.raw(sql);
    async function transaction(work: Work): Promise<void> {
      const trx = await db.transaction();
      const nested = nesting<"transaction", Runs<"raw">>("transaction", trx, query);
      try {
        await work({ handle: trx, query: (sql) => query(trx, sql), nested });
        // In knex 3.3.0, `commit()` resolves even if PostgreSQL has refused. Only `executionPromise` rejects.
        await Promise.all([trx.commit(), trx.executionPromise]);
      } catch (error) {
        await trx.rollback();
        throw error;
      }
    }
    return { wrongHandles: [db], transaction, close: () => db.destroy() };
  },
  async TypeORM(url) {
    const { DataSource } = load("typeorm");
    const db = await new DataSource({ type: "postgres", url }).initialize();
    const transaction = nesting<"transaction", Runs<"query">>("transaction", db, (tx, sql) =>
      tx.query(sql),
    );
    return { wrongHandles: [db, db.manager], transaction, close: () => db.destroy() };
  },
  "Prisma 7"(url) {
    const [{ PrismaClient }, { PrismaPg }] = [load("@prisma/client"), load("@prisma/adapter-pg")];
    const db = new PrismaClient({
      adapter: new PrismaPg({ connectionString: url }),
      transactionOptions: { maxWait: 60_000, timeout: 60_000 },
    });
    const transaction = nesting<"$transaction", Runs<"$queryRawUnsafe">>(
      "$transaction",
      db,
      (tx, sql) => tx.$queryRawUnsafe(sql),
    );
    return { wrongHandles: [db], transaction, close: () => db.$disconnect() };
  },
  "Prisma 8"(url) {
    const { defineContract, postgres15, postgresDriver } = load(
      "@prisma/orm-postgres/contract-builder",
    );
    const contract = defineContract({ requiredCapabilities: [...postgres15, ...postgresDriver] });
    const db = load("@prisma/orm-postgres/runtime").default({ contract, url });
    const transaction = nesting<"transaction", Runs<"execute">>("transaction", db, (tx, sql) =>
      tx.execute(db.raw.sql([sql]).affectedCount().build()),
    );
    return { wrongHandles: [db], transaction, close: () => db.close() };
  },
};
