import { PGlite, type Transaction } from "@electric-sql/pglite";
import { createOutbox, outboxSql } from "@mosaik/adapters/postgres";
import { defineQueue } from "mosaik";
import pg from "pg";
import { z } from "zod";
import type { Context } from "../context.ts";

const Mails = defineQueue("mails", { schema: z.object({ to: z.string() }) });

/** PGlite takes seconds to start, so the examples share it, until `run-all.ts` has run the last of them. */
let shared: PGlite | undefined;

/** Returns the database with new tables. */
async function resetDatabase(): Promise<PGlite> {
  if (shared === undefined) process.once("disconnect", () => shared?.close());
  shared ??= new PGlite();
  await shared.exec("DROP SCHEMA IF EXISTS public, mosaik CASCADE; CREATE SCHEMA public");
  await shared.exec(`CREATE TABLE users (email text); ${outboxSql()}`);
  return shared;
}

export const context = {
  Mails: () => Mails,
  outbox: (node) => createOutbox(node),
  /** There is no server behind it, so an example may use it only in a function that it does not call. */
  pool: () => new pg.Pool(),
  db: resetDatabase,
  /** A stub with the shape of Prisma's client, which is too large to install for one example. */
  async prisma() {
    const db = await resetDatabase();
    const clientOf = (tx: Transaction) => ({
      $queryRawUnsafe: async (sql: string, ...parameters: string[]) =>
        (await tx.query(sql, parameters)).rows,
      user: {
        create: ({ data }: { data: { email: string } }) =>
          tx.query("INSERT INTO users VALUES ($1)", [data.email]),
      },
    });
    return {
      $transaction: (run: (tx: ReturnType<typeof clientOf>) => Promise<void>) =>
        db.transaction((tx) => run(clientOf(tx))),
    };
  },
} satisfies Context;
