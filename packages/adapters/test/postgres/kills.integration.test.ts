import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { silentLogger } from "@mosaik/primitives";
import { createProcessReaper, freePort } from "@mosaik/testing/internal/processes";
import { createNode, defineEventLog, defineQueue } from "mosaik";
import pg from "pg";
import { expect, it, onTestFinished, vi } from "vitest";
import { z } from "zod";
import { createOutbox } from "../../src/postgres/index.ts";
import { countReceipts } from "./receipts.ts";
import { postgresVersion, startPostgres } from "./server.ts";

const duplicateWindowMs = 500;
const Events = defineEventLog("events", { schema: z.number(), duplicateWindowMs });
const Jobs = defineQueue("jobs", { schema: z.number(), duplicateWindowMs });
const patiently = { timeout: 120_000, interval: 100 };

it.skipIf(postgresVersion() === undefined)(
  "no row is lost and none is added twice while the relay, the data nodes and the database are killed in turn",
  { timeout: 600_000 },
  async () => {
    const folder = mkdtempSync(join(tmpdir(), "mosaik-outbox-"));
    const reaper = createProcessReaper("the outbox under kills", folder);
    onTestFinished(() => reaper.close());
    const server = await startPostgres(folder, reaper);
    onTestFinished(() => server.stop());

    const crashes: unknown[] = [];
    async function start(...parameters: string[]): Promise<ChildProcess> {
      const execArgv = ["--conditions=mosaik-source"];
      const child = fork(join(import.meta.dirname, "main.ts"), parameters, { execArgv });
      reaper.add(child.pid ?? 0);
      child.once("exit", (code) => {
        reaper.remove(child.pid ?? 0);
        if (code !== null) crashes.push({ parameters, code });
      });
      await once(child, "message");
      return child;
    }
    async function kill(child: ChildProcess): Promise<void> {
      child.kill("SIGKILL");
      await once(child, "exit");
    }

    const seeds = await Promise.all([1, 2, 3].map(async () => `127.0.0.1:${await freePort()}`));
    const startDataNodes = () =>
      Promise.all(
        seeds.map((own, at) =>
          start("data", join(folder, `${at}`), own, ...seeds.filter((seed) => seed !== own)),
        ),
      );
    const startRelay = () => start("relay", server.url, ...seeds);
    let dataNodes = await startDataNodes();
    let relay = await startRelay();

    const listen = ["127.0.0.1:0"];
    const node = await createNode({
      network: "outbox",
      mdns: false,
      log: silentLogger,
      listen,
      seeds,
    });
    onTestFinished(() => node.close({ timeoutMs: 0 }));
    const pool = new pg.Pool({ connectionString: server.url });
    pool.on("error", () => {}).on("connect", (client) => client.on("error", () => {}));
    onTestFinished(() => pool.end());
    const outbox = createOutbox(node);
    await outbox.createTable(pool);
    await pool.query("CREATE TABLE orders (id integer PRIMARY KEY)");
    // While `gate` is locked, the relay's deletion waits. That is the moment at which a row is in both places.
    await pool.query(`CREATE TABLE gate ();
      CREATE FUNCTION pass() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM FROM gate; RETURN OLD; END';
      CREATE TRIGGER pass BEFORE DELETE ON mosaik.outbox FOR EACH ROW EXECUTE FUNCTION pass()`);

    const writers = 4;
    let isWriting = true;
    async function write(writer: number): Promise<void> {
      for (let id = writer; isWriting; id += writers) {
        const client = await pool.connect().catch(() => undefined);
        try {
          if (client === undefined) continue;
          await client.query("BEGIN");
          await client.query("INSERT INTO orders VALUES ($1)", [id]);
          // Half of the events have an id, whose window is over by the end of an outage.
          const options = { key: `${writer}`, id: writer % 2 === 0 ? `${id}` : undefined };
          await outbox.append(client, Events, id, options);
          await outbox.add(client, Jobs, id);
          await client.query(`SELECT pg_sleep(${writer} * 0.02)`); // the commits overtake each other
          await client.query(id % 5 === 0 ? "ROLLBACK" : "COMMIT");
          client.release();
        } catch {
          client?.release(true);
        } finally {
          await sleep(20);
        }
      }
    }
    const writing = Array.from({ length: writers }, (_, writer) => write(writer));

    const count = async (from: string) => (await pool.query(`SELECT FROM ${from}`)).rowCount;
    async function untilDelivered(): Promise<void> {
      const { rows } = await pool.query("SELECT last_value FROM mosaik.outbox_position_seq");
      const earlier = `mosaik.outbox WHERE position <= ${rows[0].last_value}`;
      await vi.waitUntil(async () => (await count(earlier)) === 0, patiently);
    }
    /** Does harm while the relay has added some rows and has not deleted them. The deletion then fails. */
    async function beforeDeletion(harm: () => Promise<unknown>): Promise<void> {
      await untilDelivered();
      const client = await pool.connect();
      await client.query("BEGIN; LOCK gate");
      const waiting = "pg_locks WHERE relation = 'gate'::regclass AND NOT granted";
      await vi.waitUntil(() => count(waiting), patiently);
      await harm();
      await client.query(`SELECT pg_terminate_backend(pid) FROM ${waiting}`).catch(() => {});
      client.release(true);
    }

    await beforeDeletion(() => kill(relay));
    relay = await startRelay();

    await beforeDeletion(() => Promise.all(dataNodes.map(kill)));
    dataNodes = await startDataNodes();

    await beforeDeletion(() => server.kill());
    await sleep(4 * duplicateWindowMs); // the length of the outage
    await server.start();

    // Last, all of them are killed together, in the middle of whatever they are doing.
    await untilDelivered();
    await Promise.all([server.kill(), ...[relay, ...dataNodes].map(kill)]);
    await Promise.all([server.start(), startRelay(), startDataNodes()]);

    await untilDelivered();
    isWriting = false;
    await Promise.all(writing);
    await untilDelivered();

    const { rows } = await pool.query<{ id: number }>("SELECT id FROM orders ORDER BY id");
    const committed = rows.map(({ id }) => id);
    expect(committed.length).toBeGreaterThan(10);
    const log = await node.open(Events);
    expect((await log.status()).nextOffset).toBe(committed.length);
    const events: number[] = [];
    for await (const { value } of log.read({ start: "first" })) {
      if (events.push(value) === committed.length) break;
    }
    const byWriter = (ids: number[]) => Object.groupBy(ids, (id) => id % writers);
    expect(byWriter(events)).toEqual(byWriter(committed));
    expect((await (await node.open(Jobs)).counts()).waiting).toBe(committed.length);
    // The receipts of a relay that was killed stay until their target's next row.
    const client = await pool.connect();
    await client.query("BEGIN");
    await Promise.all([outbox.append(client, Events, -1), outbox.add(client, Jobs, -1)]);
    await client.query("COMMIT");
    client.release();
    await untilDelivered();
    for (const target of [Events, Jobs])
      await expect.poll(() => countReceipts(node, target), patiently).toBe(0);
    expect(crashes).toEqual([]);
  },
);
