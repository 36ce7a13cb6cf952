// Creates the tables. It stands for your migration tool.
import { outboxSql } from "@mosaik/adapters/postgres";
import pg from "pg";

const pool = new pg.Pool({ connectionString: process.env["DATABASE_URL"] });
await pool.query(`
  CREATE TABLE IF NOT EXISTS invoices (
    id text PRIMARY KEY,
    customer text NOT NULL,
    cents integer NOT NULL,
    status text NOT NULL DEFAULT 'open',
    payment text
  );
  ${outboxSql()}`);
await pool.end();
