import { checkType, encodeHex, encodeUtf8, quoteForShell } from "mosaik/internal/adapters";
import { errorLengthMax, tableDefault, tableNameLengthMax } from "./config.ts";
import type { Statement } from "./drivers.ts";

/** The name of an outbox table. Its parts need no escaping. */
export interface TableName {
  /** The name as the user has given it. */
  readonly text: string;
  readonly schema: string | undefined;
  /** The name without its schema, which is also the channel of the notifications. */
  readonly bare: string;
  /** The name as it stands in SQL. */
  readonly sql: string;
  /** The name of the table that records the owner, as it stands in SQL. */
  readonly ownerTable: string;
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
  const parts = { schema, bare };
  return { text, ...parts, sql: inSchema(parts, ""), ownerTable: inSchema(parts, "_owner") };
}

/** The SQL name of a table, function or trigger that is named after the outbox table, and is in its schema. */
function inSchema({ schema, bare }: Pick<TableName, "schema" | "bare">, suffix: string): string {
  return `${schema === undefined ? "" : `"${schema}".`}"${bare}${suffix}"`;
}

/**
 * Returns one SQL statement that creates the outbox table with its owner table, functions and
 * trigger, for a migration tool. It can be run more than once, and needs PostgreSQL 13 or newer.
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
  // Some tools send a migration as a prepared statement, which cannot hold several commands.
  return `DO $outbox$ BEGIN\n${schema}${tableStatements(name)}END $outbox$;\n`;
}

/**
 * The SQL expression for where a table is, which a failover keeps and a logical copy does not. The table's OID reveals a
 * dump that was restored under the same name on the same server.
 */
export function locationOf(name: TableName): string {
  return `concat_ws('/', (pg_control_system()).system_identifier, ${locationInServer(name)})`;
}

/** The part of {@link locationOf} that needs no privilege. The first relay adds the rest. */
export function locationInServer({ sql }: TableName): string {
  return `concat_ws('/', current_database(), to_regclass('${sql}')::oid)`;
}

/** Gives a table without an owner to a network. Unlike `IF`, a `CASE` would need the privileges of both branches. */
function claimStatement(name: TableName, network: string): string {
  const insert = (location: string): string =>
    `INSERT INTO ${name.ownerTable} (network, location) VALUES (${network}, ${location}) ON CONFLICT DO NOTHING;`;
  return `IF has_function_privilege('pg_control_system()', 'EXECUTE')
      THEN ${insert(locationOf(name))}
      ELSE ${insert("DEFAULT")}
    END IF;`;
}

// Receipts name rows by `id`, because a `position` is used again after TRUNCATE, and in every other database.
function tableStatements(name: TableName): string {
  const { sql, bare, ownerTable } = name;
  return `CREATE TABLE IF NOT EXISTS ${sql} (
  id uuid PRIMARY KEY DEFAULT gen_random_uuid(),
  position bigint GENERATED ALWAYS AS IDENTITY,
  target text NOT NULL,
  key text,
  job_id text,
  signal text,
  payload bytea NOT NULL,
  created_at timestamptz NOT NULL DEFAULT clock_timestamp(),
  attempts integer NOT NULL DEFAULT 0,
  error text,
  retry_at timestamptz
) WITH (autovacuum_vacuum_scale_factor = 0, autovacuum_vacuum_threshold = 1000);
CREATE INDEX IF NOT EXISTS "${bare}_new" ON ${sql} (target, position) WHERE retry_at IS NULL;
CREATE INDEX IF NOT EXISTS "${bare}_held" ON ${sql} (retry_at, position) WHERE retry_at IS NOT NULL;
CREATE INDEX IF NOT EXISTS "${bare}_key" ON ${sql} (target, key, position) WHERE key IS NOT NULL;
CREATE INDEX IF NOT EXISTS "${bare}_job" ON ${sql} (target, job_id, position) WHERE job_id IS NOT NULL;
CREATE TABLE IF NOT EXISTS ${ownerTable} (
  is_only_row boolean PRIMARY KEY DEFAULT true CHECK (is_only_row),
  id uuid NOT NULL DEFAULT gen_random_uuid(),
  network text NOT NULL,
  cluster_ids jsonb NOT NULL DEFAULT '{}',
  location text DEFAULT ${locationInServer(name)},
  subscriptions oid[] NOT NULL DEFAULT '{}'
);
${guardStatements(name)}${failFunction(name)}${addFunction(name)}`;
}

/** The transaction-local setting that holds the last statement that added a row, in full, because a tracer may begin all statements alike. */
const addingStatement = "mosaik.outbox_statement";

/**
 * The trigger that keeps a row from committing by itself. It is deferred, so it runs during the commit. In a transaction,
 * the current statement is then `COMMIT`. Otherwise it is still the one that has added the row, or there is none.
 * It also refuses the marker of a failed call, which is a row without a target, and wakes the relay.
 *
 * `SAVEPOINT` would prove a transaction too, but is a second statement. Drivers that prepare every text cannot send two
 * at once, and a commit could come between two that are sent apart.
 */
function guardStatements(name: TableName): string {
  const { sql, bare } = name;
  const guard = inSchema(name, "_guard");
  return `CREATE OR REPLACE FUNCTION ${guard}() RETURNS trigger LANGUAGE plpgsql AS $guard$
DECLARE adding text := nullif(current_setting('${addingStatement}', true), '');
BEGIN
  IF NEW.target = '' THEN
    RAISE check_violation USING MESSAGE = concat('the whole transaction has been rolled back, because a call of the outbox has failed in it: ', NEW.error),
      HINT = 'To go on after a failed call, make it under a savepoint, and roll back to that.';
  END IF;
  IF coalesce(current_query(), adding) = adding THEN
    RAISE no_active_sql_transaction USING MESSAGE = 'the outbox was called outside a transaction, so nothing was added: '
      'the transaction had ended, or a pool was passed in its place. Pass the open transaction, and call the outbox before it ends';
  END IF;
  ${wakeStatement(name)}
  RETURN NULL;
END $guard$;
DO $trigger$ BEGIN
  IF NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = '${sql}'::regclass AND tgname = '${bare}_guard') THEN
    CREATE CONSTRAINT TRIGGER "${bare}_guard" AFTER INSERT ON ${sql} INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION ${guard}();
    ALTER TABLE ${sql} ENABLE ALWAYS TRIGGER "${bare}_guard";
  END IF;
END $trigger$;
`;
}

/** The transaction-local setting that says that the commit should wake the relay. */
function notifySetting({ bare }: TableName): string {
  return `mosaik.notify_${bare}`;
}

/** The arguments that name one of a table's advisory locks. Nobody ever waits for these locks. */
function lockKey(purpose: "committing" | "notifying", tableOid: string): string {
  return `hashtext('mosaik outbox ${purpose}'), ${tableOid}::integer`;
}

/**
 * The part of the trigger that wakes the relay. PostgreSQL commits transactions with a `NOTIFY` one at a time, so only one
 * of those that commit together sends it. The others may end later. They first take a shared lock, from which the
 * woken relay learns that it must look again.
 *
 * Two other statements run the trigger, and they always notify. After `SET CONSTRAINTS`, the transaction could keep the
 * locks for a long time. `PREPARE TRANSACTION` refuses a `NOTIFY`, and that must not depend on who else is committing.
 */
function wakeStatement(name: TableName): string {
  return `IF current_setting('${notifySetting(name)}', true) = 'on' THEN
    PERFORM pg_notify('${name.bare}', '') WHERE CASE
      WHEN current_query() ~* 'set[[:space:]]+constraints|prepare[[:space:]]+transaction' THEN true
      WHEN pg_try_advisory_xact_lock_shared(${lockKey("committing", "TG_RELID")})
        THEN pg_try_advisory_xact_lock(${lockKey("notifying", "TG_RELID")})
      ELSE true END;
  END IF;`;
}

/**
 * The SQL expression for whether a commit is under way that may send no notification. It releases its lock at once,
 * because every commit notifies while the relay has it.
 */
export function hasPendingCommits({ sql }: TableName): string {
  const key = lockKey("committing", `'${sql}'::regclass`);
  return `CASE WHEN pg_try_advisory_lock(${key}) THEN NOT pg_advisory_unlock(${key}) ELSE true END`;
}

/** Undoes an earlier `SET CONSTRAINTS ALL IMMEDIATE` for the trigger, and fails if the trigger is missing. */
function deferGuard(name: TableName): string {
  return `SET CONSTRAINTS ${inSchema(name, "_guard")} DEFERRED`;
}

/**
 * The function that makes the commit fail with a reason, by inserting a marker that the trigger refuses. It must not
 * raise the error itself: PostgreSQL answers the `COMMIT` of an aborted transaction with a rollback and no error, which
 * most libraries report as a success. A rollback to a savepoint removes the marker like any other row.
 */
function failFunction(name: TableName): string {
  return `CREATE OR REPLACE FUNCTION ${inSchema(name, "_fail")}(text) RETURNS text LANGUAGE plpgsql AS $fail$
BEGIN
  ${deferGuard(name)};
  INSERT INTO ${name.sql} (target, payload, error) VALUES ('', '', $1);
  RETURN $1;
END $fail$;
`;
}

/**
 * The function that inserts a row for a network, and returns an empty text. If the table belongs to another network, it
 * makes the commit fail instead, and returns the reason.
 */
function addFunction(name: TableName): string {
  const { sql, text, ownerTable } = name;
  const bind = `mosaik outbox bind${text === tableDefault ? "" : ` --table ${quoteForShell(text)}`}`;
  return `CREATE OR REPLACE FUNCTION ${inSchema(name, "_add")}(text, text, text, text, text, bytea, boolean) RETURNS text LANGUAGE plpgsql AS $add$
DECLARE bound text := (SELECT network FROM ${ownerTable});
BEGIN
  IF bound IS NULL THEN
    ${claimStatement(name, "$1")}
    bound := (SELECT network FROM ${ownerTable});
  END IF;
  IF bound IS DISTINCT FROM $1 THEN
    RETURN ${inSchema(name, "_fail")}(format('${text} belongs to the network "%s", so nothing was added for "%s". '
      'Give each application its own table with the option "table", or hand this one over with: ${bind}', bound, $1));
  END IF;
  ${deferGuard(name)};
  PERFORM set_config('${addingStatement}', current_query(), true);
  INSERT INTO ${sql} (target, key, job_id, signal, payload) VALUES ($2, nullif($3, ''), nullif($4, ''), nullif($5, ''), $6);
  PERFORM ${waitForDisk};
  IF $7 THEN PERFORM set_config('${notifySetting(name)}', 'on', true); END IF;
  RETURN '';
END $add$;
`;
}

/**
 * One statement that creates what is missing. `IF NOT EXISTS` alone is not enough: it fails if two sessions use it at
 * once, needs the right to create even if there is nothing to do, and waits for every open transaction with a row.
 */
export function createStatement(name: TableName, network: string): string {
  const { schema, sql } = name;
  const createSchema = `IF NOT EXISTS (SELECT FROM pg_namespace WHERE nspname = '${schema}') THEN
  CREATE SCHEMA IF NOT EXISTS "${schema}";
END IF;`;
  return `DO $create$ BEGIN
IF to_regclass('${sql}') IS NOT NULL THEN RETURN; END IF;
PERFORM pg_advisory_xact_lock(hashtext('mosaik outbox'));
${schema === undefined ? "" : createSchema}
${tableStatements(name)}${claimStatement(name, textLiteral(network))}
END $create$`;
}

/**
 * Makes the commit of this transaction wait for the disk. With `synchronous_commit = off`, other sessions see a commit
 * that a crash can still undo: an inserted row would leave a job behind, and a deleted row would be added again.
 */
export const waitForDisk =
  "CASE WHEN current_setting('synchronous_commit') = 'off' THEN set_config('synchronous_commit', 'on', true) END";

/** What a new row consists of. An empty text stands for `NULL`. */
export interface NewRow {
  readonly network: string;
  readonly target: string;
  readonly key: string;
  /** The id of the job that the row adds. */
  readonly jobId: string;
  /** The name of the signal that the row sends. Its key is then the id of its job. */
  readonly signal: string;
  readonly payload: Uint8Array;
}

/** The statement that inserts a row. The payload is a text too, because libraries disagree on how to pass bytes. */
export function insertStatement(name: TableName, notify: boolean, row: NewRow): Statement {
  const texts = [row.network, row.target, row.key, row.jobId, row.signal].map(storableText);
  return {
    sql: `/* outbox insert */ SELECT ${inSchema(name, "_add")}($1, $2, $3, $4, $5, decode($6, 'hex'), ${notify}) AS refusal`,
    parameters: [...texts, encodeHex(row.payload)],
  };
}

/** The statement that takes the place of an insert whose arguments were refused, and makes the commit fail. */
export function failStatement(name: TableName, reason: string): Statement {
  // A character that the encoding of the database lacks would abort the transaction.
  const ascii = storableText(reason.slice(0, errorLengthMax)).replace(/\P{ASCII}/gu, "?");
  return {
    sql: `/* outbox fail */ SELECT ${inSchema(name, "_fail")}($1) AS refusal`,
    parameters: [ascii],
  };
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

/** The SQL expression for any text. Hexadecimal digits need no escaping, whatever the settings of the server are. */
export function textLiteral(text: string): string {
  return textFromHex(`'${textToHex(text)}'`);
}
