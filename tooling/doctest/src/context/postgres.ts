import { PGlite, type Transaction } from "@electric-sql/pglite";
import { createOutbox, outboxSql } from "@mosaik/adapters/postgres";
import { defineQueue } from "mosaik";
import pg from "pg";
import { z } from "zod";
import type { Context } from "../context.ts";
import { closeLater } from "../left-open.ts";

const Mails = defineQueue("mails", { schema: z.object({ to: z.string() }) });

async function createDatabase(): Promise<PGlite> {
  const db = await PGlite.create();
  closeLater(db);
  await db.exec(`CREATE TABLE users (email text); ${outboxSql()}`);
  return db;
}

export const context = {
  Mails: () => Mails,
  outbox: (node) => createOutbox(node),
  /** There is no server behind it, so an example may use it only in a function that it does not call. */
  pool: () => new pg.Pool(),
  db: createDatabase,
  /** A stub with the shape of Prisma's client, which is too large to install for one example. */
  async prisma() {
    const db = await createDatabase();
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
