// The ledger's tables in PostgreSQL: see docs/guides/pipelines.md.
import { PermanentError } from "mosaik";
import { DatabaseError, type Pool } from "pg";
import type { Entry } from "./stages.ts";

export const tables = `
  CREATE TABLE IF NOT EXISTS entries (
    line bigserial,
    id bigint PRIMARY KEY,
    version integer NOT NULL,
    account text NOT NULL,
    euro_cents bigint NOT NULL CHECK (euro_cents > 0)
  );
  CREATE TABLE IF NOT EXISTS rejected (
    id numeric,
    version numeric,
    entry text NOT NULL,
    reason text NOT NULL,
    PRIMARY KEY (id, version)
  )`;

const upsertAll = `
  INSERT INTO entries (id, version, account, euro_cents)
  SELECT DISTINCT ON (id) *
  FROM json_to_recordset($1) AS (id bigint, version integer, account text, "euroCents" bigint)
  ORDER BY id, version DESC
  ON CONFLICT (id) DO UPDATE SET version = excluded.version, euro_cents = excluded.euro_cents
  WHERE entries.version < excluded.version`;

export async function book(pool: Pool, entries: readonly Entry[]): Promise<void> {
  try {
    await pool.query(upsertAll, [JSON.stringify(entries)]);
  } catch (cause) {
    if (!(cause instanceof DatabaseError)) throw cause;
    const { code = "", message } = cause;
    // The codes of invalid data begin with 22, and those of violated constraints with 23.
    if (/^2[23]/.test(code)) throw new PermanentError(message, { cause });
    throw cause;
  }
}

export async function reject(pool: Pool, entry: Entry, error: Error): Promise<void> {
  const insertOnce = "INSERT INTO rejected VALUES ($1, $2, $3, $4) ON CONFLICT DO NOTHING";
  await pool.query(insertOnce, [entry.id, entry.version, entry, error.message]);
}
