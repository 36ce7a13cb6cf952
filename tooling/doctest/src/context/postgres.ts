import { PGlite } from "@electric-sql/pglite";
import { createOutbox, outboxSql } from "@mosaik/adapters/postgres";
import { defineQueue } from "mosaik";
import pg from "pg";
import { z } from "zod";
import type { Context } from "../context.ts";
import { closeLater } from "../left-open.ts";

const Mails = defineQueue("mails", { schema: z.object({ to: z.string() }) });

export const context = {
  Mails: () => Mails,
  outbox: (node) => createOutbox(node),
  /** There is no server behind it, so an example may use it only in a function that it does not call. */
  pool: () => new pg.Pool(),
  async db() {
    const db = await PGlite.create();
    closeLater(db);
    await db.exec(`CREATE TABLE users (email text); ${outboxSql()}`);
    return db;
  },
} satisfies Context;
