import assert from "node:assert/strict";
import type { PGlite } from "@electric-sql/pglite";
import { createOutbox, type PGliteDatabase } from "@mosaik/adapters/postgres";
import { defineEventLog, defineQueue, defineSignal } from "mosaik";
import { z } from "zod";
import { Sample, sample } from "../samples.ts";
import { all, decadesMs, type Place, type Subject, until } from "../subject.ts";
import { keptForDecades } from "./jobs.ts";

const Paid = defineSignal("paid", { schema: z.bigint() });

async function open({ client, part }: Place) {
  const Orders = defineQueue(`${part}.orders`, { schema: Sample, ...keptForDecades });
  const Audit = defineEventLog(`${part}.audit`, { schema: Sample, space: "events" });
  const [orders, audit] = await Promise.all([client.open(Orders), client.open(Audit)]);
  const table = `${part}.outbox`;
  return { Orders, Audit, orders, audit, table, outbox: createOutbox(client, { table }) };
}

/** The database, except that the relay cannot delete the rows that it has delivered. */
function withoutDeletions(database: PGlite): PGliteDatabase {
  const exec = (sql: string) =>
    sql.includes("DELETE") ? Promise.reject(new Error("connection lost")) : database.exec(sql);
  const listen: PGliteDatabase["listen"] = (channel, wake) => database.listen(channel, wake);
  return Object.assign({ closed: false, exec, listen }, { waitReady: database.waitReady });
}

/** Returns a statement that inserts the rows of a table again, with some of their columns left to the defaults. */
async function dump(database: PGlite, table: string, without: readonly string[]): Promise<string> {
  const { rows, fields } = await database.query(`SELECT * FROM ${table}`);
  assert.ok(rows.length > 0, `${table} is empty`);
  const columns = fields.map(({ name }) => name).filter((name) => !without.includes(name));
  const json = await database.query<{ rows: string }>(
    `SELECT quote_literal(json_agg(rows)) AS rows FROM ${table} AS rows`,
  );
  return `INSERT INTO ${table} (${columns}) OVERRIDING SYSTEM VALUE
    SELECT ${columns} FROM json_populate_recordset(NULL::${table}, ${json.rows[0]?.rows})`;
}

/** The facts are the statements that bring back the table, because the files of a database would take megabytes. */
export const outbox: Subject<readonly string[]> = {
  async write(place) {
    const { database } = place;
    const { Orders, Audit, audit, table, outbox } = await open(place);
    const statements: string[] = [];
    await outbox.createTable(async (sql: string) => {
      statements.push(sql);
      return (await database.query(sql)).rows;
    });

    // This row stays in the table, and only its receipt on the data nodes says that it has been delivered.
    await database.transaction((tx) => outbox.append(tx, Audit, sample(0)));
    const relay = outbox.relay(withoutDeletions(database));
    await until("a delivery", async () => (await audit.status()).nextOffset === 1);
    await relay.close();

    await database.transaction(async (tx) => {
      await outbox.append(tx, Audit, sample(1), { id: "audited", key: "ann" });
      await outbox.add(tx, Orders, sample(2), { id: "order", key: "bob", priority: 4 });
      await outbox.signal(tx, Orders, "order", Paid, 1_999n);
      await outbox.add(tx, Orders, sample(3), { id: "reminder", delayMs: decadesMs });
    });
    return [
      ...statements,
      `DELETE FROM ${table}_owner`,
      // With the location in the writer's database, the table would count as a copy that has to be bound.
      await dump(database, `${table}_owner`, ["location"]),
      await dump(database, table, []),
      `SELECT setval(pg_get_serial_sequence('${table}', 'position'), max(position)) FROM ${table}`,
    ];
  },

  async check(place) {
    const { audit } = await open(place);
    const events = await all(audit.read({ start: "first", follow: false }));
    assert.deepEqual(
      events.map(({ value }) => value),
      [sample(0)],
    );
  },

  async resume(place, statements) {
    const { database, part } = place;
    const { Audit, orders, audit, table, outbox } = await open(place);
    await database.transaction(async (tx) => {
      await tx.exec(`DROP SCHEMA IF EXISTS ${part} CASCADE`);
      for (const statement of statements) await tx.exec(statement);
    });
    await outbox.createTable(database); // as an application does at each start
    await database.transaction((tx) => outbox.append(tx, Audit, sample(4), { key: "ann" }));
    await using _relay = outbox.relay(database);
    await until("the table to run empty", async () => {
      return (await database.query(`SELECT FROM ${table}`)).rows.length === 0;
    });

    const events = await all(audit.read({ start: "first", follow: false }));
    assert.deepEqual(
      events.map(({ key, value }) => [key, value]),
      [
        [undefined, sample(0)],
        ["ann", sample(1)],
        ["ann", sample(4)],
      ],
    );
    assert.equal(events[1]?.id, "audited");
    const [order, reminder] = await Promise.all([orders.get("order"), orders.get("reminder")]);
    assert.deepEqual([order?.key, order?.priority, order?.value], ["bob", 4, sample(2)]);
    assert.deepEqual([reminder?.state, reminder?.value], ["delayed", sample(3)]);
    await using _worker = orders.work(async (_, run) => (await run.waitForSignal(Paid)).value, {
      steps: [Paid.name],
    });
    assert.equal(await orders.waitFor("order"), 1_999n);
  },
};
