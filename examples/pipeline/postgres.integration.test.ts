// Each stage is a process of its own. The test runs the data node, and holds up the ledger with locks.
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createProcessReaper } from "@mosaik/testing/internal/processes";
import { createNode } from "mosaik";
import { Client, DatabaseError, Pool } from "pg";
import { expect, onTestFinished, test, vi } from "vitest";
import { postgresVersion, startPostgres } from "../../packages/adapters/test/postgres/server.ts";
import { killExamples, startExample } from "../start-example.ts";
import { book, tables } from "./database.ts";
import { Cursor, PaymentLog } from "./stages.ts";

const stages = ["source", "converter", "ledger"];
const paymentsPerKill = 1_000;
const ids = Array.from({ length: stages.length * paymentsPerKill }, (_, id) => id);
const badId = 1_550;
const correctedId = 2_000;
const accountOf = (id: number) => `account-${id % 3}`;
const paymentOf = (id: number) => ({
  id,
  version: 1,
  account: accountOf(id),
  dollarCents: id === badId ? -100 : 100,
});
const until = (check: () => unknown) => vi.waitFor(check, { timeout: 120_000, interval: 100 });

async function startDatabase() {
  const folder = mkdtempSync(join(tmpdir(), "mosaik-pipeline-"));
  const reaper = createProcessReaper("the pipeline example", folder);
  onTestFinished(() => reaper.close());
  const postgres = await startPostgres(folder, reaper, { settings: { fsync: "off" } });
  onTestFinished(() => postgres.stop());
  const client = new Client(postgres.url);
  await client.connect();
  onTestFinished(() => client.end());
  await client.query(tables);
  return { url: postgres.url, sql: async (text: string) => (await client.query(text)).rows };
}

test.skipIf(postgresVersion() === undefined)(
  "PostgreSQL gets every good payment in order and in batches, despite a bad row, a corrected row and SIGKILL of each stage",
  { timeout: 600_000 },
  async () => {
    const { url, sql } = await startDatabase();
    const node = await createNode({
      network: "bank",
      listen: ["127.0.0.1:0"],
      mdns: false,
      data: "memory",
    });
    onTestFinished(() => node.close({ timeoutMs: 1_000 }));
    onTestFinished(killExamples);
    const [log, cursor] = [await node.open(PaymentLog), await node.open(Cursor)];
    const variables = {
      MOSAIK_SEED: node.invite(),
      MOSAIK_LISTEN: "127.0.0.1:0",
      DATABASE_URL: url,
    };
    const start = (stage: string) => startExample(`pipeline/${stage}.ts`, [], variables);
    const running = stages.map((stage) => ({ stage, program: start(stage) }));

    let appended = 0;
    for (const { stage, program } of running) {
      // An uncommitted row with the id of a payment blocks the batch that contains this payment.
      await sql(`BEGIN; INSERT INTO entries VALUES (0, ${appended + 150}, 1, 'obstacle', 1)`);
      const range = ids.slice(appended, appended + paymentsPerKill);
      await log.appendMany(range.map((id) => ({ value: paymentOf(id) })));
      appended += range.length;
      const blocked = "FROM pg_locks WHERE locktype = 'transactionid' AND NOT granted";
      await until(async () => expect(await sql(`SELECT pid ${blocked}`)).not.toEqual([]));

      program.kill();
      await program.ended;
      // PostgreSQL would otherwise finish the blocked statement, even for a dead ledger.
      await sql(`SELECT pg_cancel_backend(pid) ${blocked}; ROLLBACK`);
      start(stage);
      await until(async () => expect(await cursor.get(), `after the ${stage}`).toBe(appended));
    }

    // Two corrections are followed by a late repetition of the original.
    const original = paymentOf(correctedId);
    const corrections = [2, 3].map((version) => ({
      ...original,
      version,
      dollarCents: version * 100,
    }));
    await log.appendMany([...corrections, original].map((value) => ({ value })));
    await until(async () => expect(await cursor.get()).toBe(appended + 3));
    expect(
      await sql("SELECT id::int, version, euro_cents::int FROM entries WHERE version > 1"),
    ).toEqual([{ id: correctedId, version: 3, euro_cents: 270 }]);

    const rows = await sql("SELECT id::int, xmin AS transaction FROM entries ORDER BY line");
    const booked = rows.map(({ id }) => id);
    const good = ids.filter((id) => id !== badId);
    expect(Object.groupBy(booked, accountOf)).toEqual(Object.groupBy(good, accountOf));
    expect(await sql("SELECT entry::jsonb, reason FROM rejected")).toEqual([
      {
        entry: { id: badId, version: 1, account: accountOf(badId), euroCents: -90 },
        reason: expect.stringContaining("entries_euro_cents_check"),
      },
    ]);
    // Three batches have failed, and their entries were booked alone. Each had at most 100 of each account.
    const transactions = new Set(rows.map(({ transaction }) => transaction));
    expect(transactions.size).toBeLessThan(ids.length / 2);
  },
);

test.skipIf(postgresVersion() === undefined)(
  "the sink keeps the highest version of a row, within a batch and across batches",
  { timeout: 120_000 },
  async () => {
    const { url, sql } = await startDatabase();
    const pool = new Pool({ connectionString: url });
    onTestFinished(() => pool.end());
    const entry = (version: number) => ({
      id: 1,
      version,
      account: "ann",
      euroCents: version * 10,
    });
    for (const versions of [[1], [2, 4, 3], [3]]) await book(pool, versions.map(entry));
    expect(await sql("SELECT version, euro_cents::int FROM entries")).toEqual([
      { version: 4, euro_cents: 40 },
    ]);
  },
);

test.skipIf(postgresVersion() === undefined)(
  "the sink throws an ordinary error if PostgreSQL has too many connections",
  { timeout: 120_000 },
  async () => {
    const { url, sql } = await startDatabase();
    await sql("CREATE ROLE latecomer LOGIN PASSWORD 'secret' CONNECTION LIMIT 0");
    const limited = Object.assign(new URL(url), { username: "latecomer", password: "secret" });
    const pool = new Pool({ connectionString: limited.href });
    onTestFinished(() => pool.end());
    await expect(book(pool, [])).rejects.toThrow(DatabaseError);
  },
);
