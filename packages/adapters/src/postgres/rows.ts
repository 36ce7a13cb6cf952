import { digest, MosaikError } from "mosaik/internal/adapters";
import * as v from "valibot";
import { errorLengthMax, heldCount, pageLimits, statementTimeoutMs } from "./config.ts";
import type { RelayConnection } from "./connection.ts";
import {
  hasPendingCommits,
  locationInServer,
  locationOf,
  type TableName,
  textFromHex,
  textLiteral,
  textToHex,
  waitForDisk,
} from "./table.ts";

/** The id of a row. Ids are written into SQL, so nothing else may pass for an id. */
export const RowId: v.GenericSchema<string> = v.pipe(v.string(), v.regex(/^[0-9a-f-]{36}$/));

// Every column is read as text, so that the type parsers of the application make no difference.
const Count = v.pipe(v.string(), v.transform(Number));

/** A row that is new, or is due for another attempt. */
export interface OutboxRow {
  readonly id: string;
  readonly target: string;
  readonly key: string | null;
  /**
   * The id of the nearest earlier row with the same target and key, if the table has one. Signals are ordered apart from
   * jobs, because a full queue may get room only through a signal, and a signal may be waiting for a later job.
   */
  readonly previous: string | null;
  /** For a signal, the id of the first earlier row that adds its job, if the table has one. */
  readonly jobRow: string | null;
  /** Hexadecimal digits, or `null` if the payload is too large. */
  readonly payload: string | null;
  readonly ageMs: number;
  readonly attempts: number;
  readonly state: "new" | "held";
  /** The id of the table's owner at the moment at which the row was read, or `null` in a logical copy. */
  readonly ownerId: string | null;
}

const OutboxRow: v.GenericSchema<unknown, OutboxRow> = v.object({
  id: RowId,
  target: v.string(),
  key: v.nullable(v.string()),
  previous: v.nullable(RowId),
  jobRow: v.nullable(RowId),
  payload: v.nullable(v.string()),
  ageMs: Count,
  attempts: Count,
  state: v.picklist(["new", "held"]),
  ownerId: v.nullable(RowId),
});

/** The result of a read. */
export interface Page {
  readonly rows: readonly OutboxRow[];
  /** True if there are no rows yet, but a commit was under way that may add some without a notification. */
  readonly expectsRows: boolean;
}

/** The only row that the database returns for a page that expects rows. */
const Placeholder = v.object({ id: v.null() });

/** The data to which a table belongs. */
export interface TableOwner {
  /** It changes whenever the table is given to other data, but not when a space is added. */
  readonly id: string;
  readonly network: string;
  /** The cluster id of each space, by the name of the space. It is empty until the first relay has run. */
  readonly clusterIds: Readonly<Record<string, string>>;
  /** A `"copy"` is a logical copy of the table that has not been bound since. */
  readonly state: "bound" | "copy";
}

const TableOwner: v.GenericSchema<unknown, TableOwner> = v.object({
  id: RowId,
  network: v.string(),
  clusterIds: v.pipe(v.string(), v.parseJson(), v.record(v.string(), v.string())),
  state: v.picklist(["bound", "copy"]),
});

/** A row that stays in the table for now. */
interface HeldRow {
  readonly id: string;
  readonly error: string;
  readonly retryMs: number;
}

/** What a round of the relay has done with its rows. */
export interface Settlement {
  readonly delivered: readonly string[];
  readonly held: readonly HeldRow[];
  /** The delivered rows that other rows of their keys may be waiting for. */
  readonly unblocking: readonly string[];
}

/** The error of a row that is held only because an earlier row is. */
export const waitsForKey = "it waits for an earlier row with its key or its job";

/**
 * The start of each of the relay's transactions. The settings are local, so they are safe behind PgBouncer.
 *
 * - A standby refuses `READ WRITE`. It could show rows that were deleted long ago.
 * - A policy that hides rows from `DELETE` must cause an error, or those rows would be added again and again.
 * - The statistics of a table that is mostly empty would lead the planner to read all of a sudden backlog for each row.
 */
const preamble = `SET TRANSACTION ISOLATION LEVEL READ COMMITTED, READ WRITE;
SELECT set_config('statement_timeout', '${statementTimeoutMs}', true), set_config('row_security', 'off', true),
  set_config('enable_seqscan', 'off', true), set_config('enable_bitmapscan', 'off', true), set_config('jit', 'off', true);`;

/** The relay never waits for a row that another transaction has locked, because all keys would then wait for that one. */
const unlessLocked = "FOR UPDATE SKIP LOCKED";

/** The relay's statements on one table. */
export class OutboxRows {
  readonly #connection: Pick<RelayConnection, "run">;
  readonly #table: TableName;

  constructor(connection: Pick<RelayConnection, "run">, table: TableName) {
    this.#connection = connection;
    this.#table = table;
  }

  /**
   * Returns a name that differs from that of every other outbox, even if their tables have the same name. It stays the
   * same if the table is created again, or if a standby takes over.
   */
  async identify(): Promise<string> {
    const { sql, text } = this.#table;
    const [row] = await this.#run(
      "identify",
      `SELECT concat_ws('/', (pg_control_system()).system_identifier, current_database(), relnamespace::regnamespace) AS place
      FROM pg_class WHERE oid = to_regclass('${sql}')`,
    );
    if (row === undefined) {
      const message = `the table ${text} does not exist; call outbox.createTable(), or add outboxSql() to your migrations`;
      throw new MosaikError("NOT_FOUND", message);
    }
    const { place } = v.parse(v.object({ place: v.string() }), row);
    return `${text}/${digest("mosaik/adapters/outbox", place).slice(0, 16)}`;
  }

  /** Reads the owner. A table that has no owner is given to `network`. */
  async readOwner(network: string): Promise<TableOwner> {
    const { ownerTable } = this.#table;
    // A restore creates the primary key after the rows, so naming that key makes the insert fail until the owner is back.
    // A subscriber loses its location, so that it is still a copy when its subscription has been dropped.
    const [row] = await this.#run(
      "owner",
      `INSERT INTO ${ownerTable} (network) VALUES (${textLiteral(network)}) ON CONFLICT (is_only_row) DO NOTHING;
      UPDATE ${ownerTable} SET location = ${locationOf(this.#table)} WHERE location = ${locationInServer(this.#table)};
      UPDATE ${ownerTable} SET location = NULL WHERE location IS NOT NULL AND NOT subscriptions @> ${subscriptionsOf(this.#table)};
      SELECT id::text, network, cluster_ids::text AS "clusterIds",
        CASE WHEN ${isBoundHere(this.#table)} THEN 'bound' ELSE 'copy' END AS state FROM ${ownerTable}`,
    );
    return v.parse(TableOwner, row);
  }

  /**
   * Changes the owner by compare-and-set, and returns false if the owner is no longer `before`.
   *
   * @param waitingRows - what becomes of the rows. Without it, they stay, and a copy remains a copy.
   */
  async changeOwner(
    before: TableOwner,
    { network, clusterIds }: Pick<TableOwner, "network" | "clusterIds">,
    how: "extend" | "replace",
    waitingRows?: "run" | "discard",
  ): Promise<boolean> {
    const table = this.#table;
    const bindHere = `, location = ${locationOf(table)}, subscriptions = ${subscriptionsOf(table)}`;
    const discard = `, discarded AS (DELETE FROM ${table.sql} WHERE EXISTS (SELECT FROM changed))`;
    const json = (value: object): string => `${textLiteral(JSON.stringify(value))}::jsonb`;
    const changed = await this.#run(
      how,
      `SELECT ${waitForDisk};
      WITH changed AS (
        UPDATE ${table.ownerTable} SET id = ${how === "extend" ? "id" : "gen_random_uuid()"},
          network = ${textLiteral(network)}, cluster_ids = ${json(clusterIds)}${waitingRows === undefined ? "" : bindHere}
        WHERE id = '${before.id}' AND cluster_ids = ${json(before.clusterIds)} RETURNING id
      )${waitingRows === "discard" ? discard : ""} SELECT true FROM changed`,
    );
    return changed.length > 0;
  }

  /** Counts all rows. */
  async count(): Promise<number> {
    const [row] = await this.#run("total", `SELECT count(*)::text AS rows FROM ${this.#table.sql}`);
    return v.parse(v.object({ rows: Count }), row).rows;
  }

  /**
   * Reads the first new rows of each target, in equal shares, and the held rows that are due, in the order of their
   * insertion. It always starts from the beginning, because a transaction can commit a low position at any time.
   *
   * @param except - the ids of rows to leave out.
   * @param exceptTargets - the targets whose rows are left out.
   */
  async read(except: readonly string[], exceptTargets: readonly string[]): Promise<Page> {
    const { sql, ownerTable } = this.#table;
    const targets = exceptTargets.map(textLiteral);
    const isFree = `target <> ALL (ARRAY[${targets}]::text[])`;
    const isWanted = `id <> ALL (${idArray(except)})`;
    const upToBytes = (order: string, rows: string) => `SELECT * FROM (
      SELECT *, sum(length(payload)) OVER (ORDER BY ${order} ROWS UNBOUNDED PRECEDING) - length(payload) AS bytes_before
      FROM (${rows}) AS first
    ) AS counted WHERE bytes_before < ${pageLimits.bytes}`;
    // This jumps through the index from one target to the next, so the backlog of a target costs the others nothing.
    const firstTarget = (where: string) =>
      `(SELECT target FROM ${sql} WHERE retry_at IS NULL AND ${where} ORDER BY target LIMIT 1)`;
    const waiting = `WITH RECURSIVE waiting (target) AS (
      SELECT ${firstTarget("true")}
      UNION ALL SELECT ${firstTarget("target > waiting.target")} FROM waiting WHERE target IS NOT NULL
    ), free AS (SELECT target FROM waiting WHERE target IS NOT NULL AND ${isFree})`;
    const newRows = `SELECT own.*, row_number() OVER (PARTITION BY own.target ORDER BY position) AS turn FROM free, LATERAL (
        SELECT * FROM ${sql} WHERE retry_at IS NULL AND target = free.target AND ${isWanted} ORDER BY position
        LIMIT (SELECT greatest(1, ${pageLimits.newRows} / greatest(1, count(*))) FROM free) ${unlessLocked}
      ) AS own ORDER BY turn, position LIMIT ${pageLimits.newRows}`;
    const heldRows = `SELECT *, 0 AS turn FROM ${sql} WHERE retry_at <= now() AND ${isFree} AND ${isWanted}
      ORDER BY retry_at, position LIMIT ${pageLimits.heldRows} ${unlessLocked}`;
    // PostgreSQL logs the locks as a change, but they end with this statement and need not reach the disk.
    // The check for commits precedes the snapshot of the read, so that no commit can end unseen between the two.
    const rows = await this.#run(
      "read",
      `SET LOCAL synchronous_commit = off;
      SELECT set_config('mosaik.outbox_pending', (${hasPendingCommits(this.#table)})::text, true);
      ${waiting} SELECT id::text, target, key, attempts::text,
        (SELECT id::text FROM ${ownerTable} WHERE ${isBoundHere(this.#table)}) AS "ownerId",
        CASE WHEN retry_at IS NULL THEN 'new' ELSE 'held' END AS state,
        CASE WHEN length(payload) <= ${pageLimits.payloadBytes} THEN encode(payload, 'hex') END AS payload,
        floor(1000 * greatest(0, extract(epoch FROM now()) - extract(epoch FROM created_at)))::text AS "ageMs",
        (SELECT earlier.id::text FROM ${sql} AS earlier
          WHERE earlier.target = page.target AND earlier.key = page.key AND earlier.position < page.position
            AND (earlier.signal IS NULL) = (page.signal IS NULL)
          ORDER BY earlier.position DESC LIMIT 1) AS previous,
        (SELECT earlier.id::text FROM ${sql} AS earlier
          WHERE page.signal IS NOT NULL AND earlier.target = page.target AND earlier.job_id = page.key
            AND earlier.position < page.position
          ORDER BY earlier.position LIMIT 1) AS "jobRow"
      FROM (
        ${upToBytes("turn, position", newRows)}
        UNION ALL ${upToBytes("retry_at, position", heldRows)}
      ) AS page FULL JOIN (SELECT WHERE current_setting('mosaik.outbox_pending')::boolean) AS placeholder ON true
      ORDER BY page.position`,
    );
    if (v.is(Placeholder, rows[0])) return { rows: [], expectsRows: true };
    return { rows: rows.map((row) => v.parse(OutboxRow, row)), expectsRows: false };
  }

  /**
   * Deletes the delivered rows and marks the held rows. When it resolves, the deletion is on the disk.
   *
   * @returns The delivered rows that are still in the table, because they are locked.
   */
  async settle({ delivered, held, unblocking }: Settlement): Promise<string[]> {
    const { sql } = this.#table;
    const unlocked = (ids: string) =>
      `ARRAY(SELECT id FROM ${sql} WHERE id = ANY (${ids}) ${unlessLocked})`;
    const statements = [`SELECT ${waitForDisk}`];
    if (held.length > 0) {
      const values = held.map(
        ({ id, retryMs, error }) =>
          `('${id}'::uuid, ${Math.ceil(retryMs)}, '${textToHex(error.slice(0, errorLengthMax))}')`,
      );
      statements.push(`UPDATE ${sql} AS outbox
        SET attempts = least(attempts, 1e9) + 1, error = ${textFromHex("held.error")}, retry_at = now() + held.ms * interval '1 ms'
        FROM (VALUES ${values}) AS held (id, ms, error)
        WHERE outbox.id = held.id AND outbox.id = ANY (${unlocked(idArray(held.map(({ id }) => id)))})`);
    }
    if (unblocking.length > 0) {
      // The next rows of those keys are due at once, and will do the same for the rows behind them.
      const next = `ARRAY(SELECT later.id FROM ${sql} AS done, LATERAL (
          SELECT id, retry_at FROM ${sql} WHERE target = done.target AND key = done.key AND position > done.position
          ORDER BY position LIMIT ${pageLimits.heldRows}
        ) AS later WHERE later.retry_at IS NOT NULL AND done.id = ANY (${idArray(unblocking)}))`;
      statements.push(
        `UPDATE ${sql} SET attempts = 0, retry_at = now() WHERE id = ANY (${unlocked(next)})`,
      );
    }
    statements.push(
      `DELETE FROM ${sql} WHERE id = ANY (${unlocked(idArray(delivered))})`,
      `SELECT id::text FROM ${sql} WHERE id = ANY (${idArray(delivered)})`,
    );
    const left = await this.#run("settle", statements.join(";\n"));
    return left.map((row) => v.parse(v.object({ id: RowId }), row).id);
  }

  /** Counts the held rows, and returns the error of one of them that does not merely wait for another. */
  async countHeld(): Promise<{ readonly rows: number; readonly error: string | null }> {
    const [row] = await this.#run(
      "count",
      `SELECT count(*)::text AS rows, min(error) FILTER (WHERE error <> '${waitsForKey}') AS error
      FROM (SELECT error FROM ${this.#table.sql} WHERE retry_at IS NOT NULL LIMIT ${heldCount.rowsMax}) AS held`,
    );
    return v.parse(v.object({ rows: Count, error: v.nullable(v.string()) }), row);
  }

  /** @param purpose - names the statement in `pg_stat_activity` and in the server's log. */
  #run(purpose: string, sql: string): Promise<readonly unknown[]> {
    return this.#connection.run(`/* outbox ${purpose} */ ${preamble}\n${sql}`);
  }
}

/** The SQL expression for the subscriptions of logical replication that write into a table. */
function subscriptionsOf({ sql }: TableName): string {
  return `ARRAY(SELECT srsubid FROM pg_subscription_rel WHERE srrelid = to_regclass('${sql}'))`;
}

/**
 * The condition on the owner's row that a logical copy fails. The location is not enough, because a replica may have
 * begun as a physical copy, or have got an owner of its own before it subscribed.
 */
function isBoundHere(table: TableName): string {
  return `location = ${locationOf(table)} AND subscriptions @> ${subscriptionsOf(table)}`;
}

function idArray(ids: readonly string[]): string {
  return `'{${ids}}'::uuid[]`;
}
