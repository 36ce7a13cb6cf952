// Each stage is a process of its own. The test runs the data node, and holds up the ledger with locks.
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createProcessReaper } from "@mosaik/testing/internal/processes";
import { createNode } from "mosaik";
import { Client } from "pg";
import { expect, onTestFinished, test, vi } from "vitest";
import { postgresVersion, startPostgres } from "../../packages/adapters/test/postgres/server.ts";
import { killExamples, startExample } from "../start-example.ts";
import { tables } from "./database.ts";
import { Cursor, PaymentLog } from "./stages.ts";

const stages = ["source", "converter", "ledger"];
const paymentsPerKill = 1_000;
const ids = Array.from({ length: stages.length * paymentsPerKill }, (_, id) => id);
const badId = 1_550;
const accountOf = (id: number) => `account-${id % 3}`;
const paymentOf = (id: number) => ({
  id,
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
  "PostgreSQL gets every good payment in order and in batches, despite a bad row and SIGKILL of each stage",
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
      await sql(`BEGIN; INSERT INTO entries VALUES (0, ${appended + 150}, 'obstacle', 1)`);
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

    const rows = await sql("SELECT id::int, xmin AS transaction FROM entries ORDER BY line");
    const booked = rows.map(({ id }) => id);
    const good = ids.filter((id) => id !== badId);
    expect(Object.groupBy(booked, accountOf)).toEqual(Object.groupBy(good, accountOf));
    expect(await sql("SELECT DISTINCT entry::jsonb, reason FROM rejected")).toEqual([
      {
        entry: { id: badId, account: accountOf(badId), euroCents: -90 },
        reason: expect.stringContaining("entries_euro_cents_check"),
      },
    ]);
    // Three batches have failed, and their entries were booked alone. Each had at most 100 of each account.
    const transactions = new Set(rows.map(({ transaction }) => transaction));
    expect(transactions.size).toBeLessThan(ids.length / 2);
  },
);
