// The ledger's tables in PostgreSQL: see docs/guides/pipelines.md.
import { DatabaseError, type Pool } from "pg";
import type { Entry } from "./stages.ts";

export const tables = `
  CREATE TABLE IF NOT EXISTS entries (
    line bigserial,
    id bigint PRIMARY KEY,
    account text NOT NULL,
    euro_cents bigint NOT NULL CHECK (euro_cents > 0)
  );
  CREATE TABLE IF NOT EXISTS rejected (entry text NOT NULL, reason text NOT NULL)`;

const insertAll = `
  INSERT INTO entries (id, account, euro_cents)
  SELECT * FROM json_to_recordset($1) AS (id bigint, account text, "euroCents" bigint)
  ON CONFLICT (id) DO NOTHING`;

export async function book(pool: Pool, entries: readonly Entry[]): Promise<void> {
  try {
    await pool.query(insertAll, [JSON.stringify(entries)]);
  } catch (error) {
    // The codes of invalid data begin with 22, and those of violated constraints with 23.
    const isBadRow = error instanceof DatabaseError && /^2[23]/.test(error.code ?? "");
    if (!isBadRow || entries.length > 1) throw error;
    await pool.query("INSERT INTO rejected VALUES ($1, $2)", [entries[0], error.message]);
  }
}
