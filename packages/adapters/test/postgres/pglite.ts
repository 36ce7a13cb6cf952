import { PGlite } from "@electric-sql/pglite";
import { outboxSql, type PGliteDatabase } from "../../src/postgres/index.ts";

/** PGlite takes seconds to start, so all test files of a worker share this database. It ends with the worker. */
export const db: PGlite = new PGlite();

/** Gives the next test the default settings and a new outbox table. */
export async function resetDatabase(): Promise<void> {
  await db.exec("RESET ALL");
  await db.exec(`DROP SCHEMA IF EXISTS mosaik CASCADE; ${outboxSql()}`);
}

/** The database, with a function that runs in place of each of the relay's statements. */
export function intercepted(run: (sql: string) => Promise<unknown>): PGliteDatabase {
  const listen: PGliteDatabase["listen"] = (channel, wake) => db.listen(channel, wake);
  return Object.assign({ closed: false, exec: run, listen }, { waitReady: db.waitReady });
}

/** The database, except that every deletion fails. */
export const neverDeleting: PGliteDatabase = intercepted((sql) =>
  sql.includes("DELETE") ? Promise.reject(new Error("the connection was lost")) : db.exec(sql),
);
