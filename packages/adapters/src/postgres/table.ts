import { checkType, encodeHex, encodeUtf8 } from "@mosaik/primitives/internal";
import { tableDefault, tableNameLengthMax } from "./config.ts";

/** The name of an outbox table. Its parts need no escaping. */
export interface TableName {
  /** The name as the user has given it. */
  readonly text: string;
  readonly schema: string | undefined;
  /** The name without its schema, which is also the channel of the notifications. */
  readonly bare: string;
  /** The name as it stands in SQL. */
  readonly sql: string;
}

/** @throws `TypeError` or `RangeError` if a value cannot be the name of the table. */
export function parseTableName(text: string): TableName {
  checkType("table", "a string", text, typeof text === "string");
  const part = `[a-z_][a-z0-9_]{0,${tableNameLengthMax - 1}}`;
  const [, schema, bare] = new RegExp(`^(?:(${part})\\.)?(${part})$`).exec(text) ?? [];
  if (bare === undefined) {
    throw new RangeError(
      `table must be "name" or "schema.name", each with up to ${tableNameLengthMax} lower-case letters, digits and underscores, got "${text}"`,
    );
  }
  return { text, schema, bare, sql: schema === undefined ? `"${bare}"` : `"${schema}"."${bare}"` };
}

/**
 * Returns the SQL statements that create the outbox table, for a migration tool. They can be run
 * more than once, and need PostgreSQL 13 or newer.
 *
 * @param table - the option `table` of the outbox. Default: `"mosaik.outbox"`.
 * @throws `RangeError` if the name is not allowed.
 * @example
 * ```ts
 * import { outboxSql } from "@mosaik/adapters/postgres";
 *
 * console.log(outboxSql());
 * ```
 */
export function outboxSql(table: string = tableDefault): string {
  const name = parseTableName(table);
  const schema = name.schema === undefined ? "" : `CREATE SCHEMA IF NOT EXISTS "${name.schema}";\n`;
  return schema + tableStatements(name);
}

// Receipts name rows by `id`, because a `position` is used again after TRUNCATE, and in every other database.
function tableStatements({ sql, bare }: TableName): string {
  return `CREATE TABLE IF NOT EXISTS ${sql} (
  id uuid PRIMARY KEY DEFAULT gen_random_uuid(),
  position bigint GENERATED ALWAYS AS IDENTITY,
  target text NOT NULL,
  key text,
  payload bytea NOT NULL,
  created_at timestamptz NOT NULL DEFAULT clock_timestamp(),
  attempts integer NOT NULL DEFAULT 0,
  error text,
  retry_at timestamptz
) WITH (autovacuum_vacuum_scale_factor = 0, autovacuum_vacuum_threshold = 1000);
CREATE INDEX IF NOT EXISTS "${bare}_new" ON ${sql} (target, position) WHERE retry_at IS NULL;
CREATE INDEX IF NOT EXISTS "${bare}_held" ON ${sql} (retry_at, position) WHERE retry_at IS NOT NULL;
CREATE INDEX IF NOT EXISTS "${bare}_key" ON ${sql} (target, key, position) WHERE key IS NOT NULL;
`;
}

/**
 * One statement that creates what is missing. `IF NOT EXISTS` alone is not enough: it fails if two sessions use it at
 * once, needs the right to create even if there is nothing to do, and waits for every open transaction with a row.
 */
export function createStatement(name: TableName): string {
  const { schema, sql } = name;
  const createSchema = `IF NOT EXISTS (SELECT FROM pg_namespace WHERE nspname = '${schema}') THEN
  CREATE SCHEMA IF NOT EXISTS "${schema}";
END IF;`;
  return `DO $create$ BEGIN
IF to_regclass('${sql}') IS NOT NULL THEN RETURN; END IF;
PERFORM pg_advisory_xact_lock(hashtext('mosaik outbox'));
${schema === undefined ? "" : createSchema}
${tableStatements(name)}END $create$`;
}

/**
 * Makes the commit of this transaction wait for the disk. With `synchronous_commit = off`, other sessions see a commit
 * that a crash can still undo: an inserted row would leave a job behind, and a deleted row would be added again.
 */
export const waitForDisk =
  "CASE WHEN current_setting('synchronous_commit') = 'off' THEN set_config('synchronous_commit', 'on', true) END";

/** The statement that inserts a row. Its parameters are the target, the key and the payload, in hexadecimal digits. */
export function insertStatement({ sql, bare }: TableName, notify: boolean): string {
  return `/* outbox insert */ WITH added AS (
  INSERT INTO ${sql} (target, key, payload)
  VALUES (${textFromHex("$1")}, NULLIF(${textFromHex("$2")}, ''), decode($3, 'hex'))
) SELECT ${waitForDisk}${notify ? `, pg_notify('${bare}', '')` : ""}`;
}

/** PostgreSQL cannot store the character U+0000, so that is replaced. */
export function storableText(text: string): string {
  return text.replaceAll("\0", "\uFFFD");
}

/** Encodes a text for {@link textFromHex}. */
export function textToHex(text: string): string {
  return encodeHex(encodeUtf8(storableText(text)));
}

/** The SQL expression that decodes a text from an expression with hexadecimal digits. */
export function textFromHex(expression: string): string {
  return `convert_from(decode(${expression}, 'hex'), 'UTF8')`;
}
