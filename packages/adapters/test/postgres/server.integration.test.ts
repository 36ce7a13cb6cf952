import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { silentLogger } from "@mosaik/primitives";
import { createProcessReaper } from "@mosaik/testing/internal/processes";
import { drizzle } from "drizzle-orm/node-postgres";
import { Kysely, PostgresDialect } from "kysely";
import { createNode, defineEventLog, defineQueue, type Node } from "mosaik";
import pg from "pg";
import postgres from "postgres";
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { z } from "zod";
import { createOutbox, type Outbox, type Queryable } from "../../src/postgres/index.ts";
import { countReceipts } from "./receipts.ts";
import { type Postgres, postgresVersion, startPostgres } from "./server.ts";

const Mails = defineQueue("mails", { schema: z.string() });
/** With this, only a notification can wake the relay before a test gives up. */
const rarely = { pollMs: 60_000 };
const patiently = { timeout: 40_000 };

describe.skipIf(postgresVersion() === undefined)("with a PostgreSQL server", () => {
  let server: Postgres;
  let admin: pg.Pool;
  let close: () => Promise<void>;
  let databases = 0;
  let url: string;
  let pool: pg.Pool;
  let node: Node;
  let outbox: Outbox;

  beforeAll(async () => {
    const folder = mkdtempSync(join(tmpdir(), "mosaik-outbox-"));
    const reaper = createProcessReaper("the outbox's server", folder);
    close = () => reaper.close();
    server = await startPostgres(folder, reaper);
    admin = new pg.Pool({ connectionString: server.url });
  }, 180_000);

  afterAll(async () => {
    await admin.end();
    await server.stop();
    await close();
  });

  function connect(connectionString: string, options: pg.PoolConfig = {}): pg.Pool {
    const created = new pg.Pool({ connectionString, ...options });
    onTestFinished(() => (created.ending ? undefined : created.end()));
    return created;
  }

  async function createDatabase(): Promise<string> {
    const name = `test_${++databases}`;
    await admin.query(`CREATE DATABASE ${name}`);
    return server.url.replace(/postgres$/, name);
  }

  beforeEach(async () => {
    url = await createDatabase();
    pool = connect(url);
    const options = { mdns: false, log: silentLogger, listen: ["127.0.0.1:0"] };
    node = await createNode({ network: "outbox", data: "memory", ...options });
    onTestFinished(() => node.close());
    outbox = createOutbox(node);
    await outbox.createTable(pool);
  });

  async function transact(on: pg.Pool, work: (tx: pg.PoolClient) => Promise<unknown>) {
    const client = await on.connect();
    try {
      await client.query("BEGIN");
      await work(client);
      await client.query("COMMIT");
    } finally {
      client.release(true);
    }
  }

  const send = (text: string, on = pool) => transact(on, (tx) => outbox.add(tx, Mails, text));

  async function mails(): Promise<unknown[]> {
    const values = [];
    for await (const job of (await node.open(Mails)).jobs("waiting")) values.push(job.value);
    return values;
  }

  const problems = () => node.status.value.problems.map(({ message }) => message);

  type Work = (tx: Queryable) => Promise<unknown>;
  const libraries: Record<string, () => { db: Queryable; run(work: Work): Promise<unknown> }> = {
    pg: () => ({ db: pool, run: (work) => transact(pool, work) }),
    Drizzle() {
      const db = drizzle(pool);
      return { db, run: (work) => db.transaction(work) };
    },
    Kysely() {
      const db = new Kysely({ dialect: new PostgresDialect({ pool }) });
      return { db, run: (work) => db.transaction().execute(work) };
    },
    "Postgres.js"() {
      const db = postgres(url, { onnotice: () => {} });
      onTestFinished(() => db.end());
      return { db, run: (work) => db.begin(work) };
    },
  };

  it.each(Object.entries(libraries))(
    "%s creates the table and adds in a transaction, and is refused outside of one",
    async (_name, open) => {
      const { db, run } = open();
      const own = createOutbox(node, { table: "own" });
      await own.createTable(db);
      own.relay(pool, rarely);
      await expect(own.add(db, Mails, "outside")).rejects.toThrow(/not an open transaction/);
      const undone = run(async (tx) => {
        await own.add(tx, Mails, "undone");
        throw new Error("roll back");
      });
      await expect(undone).rejects.toThrow("roll back");
      for (const text of ["'; $1 \\", "second"]) {
        await run((tx) => own.add(tx, Mails, text, { key: text }));
        await expect.poll(mails, patiently).toContain(text);
      }
      expect(await mails()).toHaveLength(2);
    },
  );

  it("refuses a client before BEGIN, and a relay without a connection of its own", async () => {
    const client = await pool.connect();
    await expect(outbox.add(client, Mails, "a")).rejects.toThrow(/BEGIN/);
    expect(() => outbox.relay(client as never)).toThrow(/not a client/);
    expect(() => outbox.relay(connect(url, { max: 1 }))).toThrow(/at least 2/);
    client.release();
  });

  it("many sessions can create the table at once, and no open transaction holds that up", async () => {
    const fresh = connect(await createDatabase(), { max: 20 });
    await Promise.all(Array.from({ length: 20 }, () => fresh.query("SELECT pg_sleep(0.2)")));
    await Promise.all(Array.from({ length: 20 }, () => outbox.createTable(fresh)));
    await transact(fresh, async (tx) => {
      await outbox.add(tx, Mails, "a");
      await outbox.createTable(fresh);
    });
  });

  it("delivers a row that commits after a later row has been delivered", async () => {
    outbox.relay(pool, rarely);
    await transact(pool, async (tx) => {
      await outbox.add(tx, Mails, "slow");
      await send("fast");
      await expect.poll(mails, patiently).toEqual(["fast"]);
    });
    await expect.poll(mails, patiently).toEqual(["fast", "slow"]);
  });

  it("passes a held row that an open transaction has locked", async () => {
    await pool.query(`INSERT INTO mosaik.outbox (target, key, payload, error, retry_at)
      VALUES ('mails', 'ann', 'x', 'refused', now())`);
    await transact(pool, (tx) => outbox.add(tx, Mails, "ann", { key: "ann" }));
    await transact(pool, async (operator) => {
      await operator.query("DELETE FROM mosaik.outbox WHERE payload = 'x'");
      outbox.relay(pool);
      for (const text of ["bob", "cy"]) {
        await send(text);
        await expect.poll(mails, patiently).toContain(text);
      }
      expect(await mails()).toEqual(["bob", "cy"]);
    });
    await expect.poll(mails, patiently).toEqual(["bob", "cy", "ann"]);
  });

  it("adds a row once that is locked just before its deletion, and passes it, also in the next term", async () => {
    const receipts = () => countReceipts(node, Orders);
    const rowsLeft = async () => (await pool.query("SELECT FROM mosaik.outbox")).rowCount;
    // Without an id, nothing but its receipt keeps an event from being appended again.
    const Orders = defineEventLog("orders", { schema: z.string() });
    await transact(pool, (tx) => outbox.append(tx, Orders, "paid"));
    await transact(pool, async (operator) => {
      let locking: Promise<unknown> | undefined;
      const intercepted = connect(url).on("connect", (client) => {
        const query = client.query.bind(client);
        client.query = (async (sql: string) => {
          if (sql.includes("outbox settle"))
            locking ??= operator.query("UPDATE mosaik.outbox SET error = 'locked'");
          await locking;
          return query(sql);
        }) as never;
      });
      for (const text of ["first term", "second term"]) {
        await using _relay = outbox.relay(intercepted);
        await vi.waitUntil(() => locking !== undefined, patiently);
        await locking;
        await send(text);
        await expect.poll(mails, patiently).toContain(text);
        await expect.poll(rowsLeft, patiently).toBe(1);
        await expect.poll(receipts, patiently).toBe(1);
      }
      outbox.relay(pool);
      await send("third term");
      await expect.poll(mails, patiently).toContain("third term");
    });
    await expect.poll(rowsLeft, patiently).toBe(0);
    await expect.poll(receipts, patiently).toBe(0);
    expect((await (await node.open(Orders)).status()).nextOffset).toBe(1);
  });

  it("raises no error on the pool if the server ends a connection just as the relay gives it back", async () => {
    const own = connect(url);
    const errors: unknown[] = [];
    own.on("error", (error) => errors.push(error.message));
    const removed = new Promise((resolve) => own.once("remove", resolve));
    own.once("acquire", (client) => {
      const query = client.query.bind(client);
      client.query = (async (sql: string) => {
        const result = await query(sql);
        process.kill(Reflect.get(client, "processID"), "SIGTERM");
        // This blocks the event loop, so that the server's last message arrives, but is not read yet.
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 500);
        return result;
      }) as never;
    });
    outbox.relay(own);
    await removed;
    expect(errors).toEqual([]);
  });

  it("serves two databases with the same table name", async () => {
    const other = connect(await createDatabase());
    await outbox.createTable(other);
    await Promise.all([send("here"), send("there", other)]);
    for (const each of [pool, other]) outbox.relay(each);
    await expect.poll(async () => (await mails()).sort(), patiently).toEqual(["here", "there"]);
  });

  it("listens again after its connection was ended", async () => {
    outbox.relay(connect(url, { application_name: "relay" }), rarely);
    await send("before");
    await expect.poll(mails, patiently).toHaveLength(1);
    await pool.query(
      "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'relay'",
    );
    await send("after");
    await expect.poll(mails, patiently).toEqual(["before", "after"]);
  });

  it("needs few privileges, and adds nothing twice if a policy hides rows from its deletion", async () => {
    await pool.query(`CREATE ROLE modest LOGIN; GRANT USAGE ON SCHEMA mosaik TO modest;
      GRANT SELECT, INSERT, UPDATE, DELETE ON mosaik.outbox TO modest`);
    const modest = connect(url.replace("admin", "modest"));
    await outbox.createTable(modest);
    await send("a", modest);
    await pool.query(`ALTER TABLE mosaik.outbox ENABLE ROW LEVEL SECURITY;
      CREATE POLICY reading ON mosaik.outbox FOR SELECT USING (true)`);
    outbox.relay(modest);
    await expect.poll(problems, patiently).toEqual([expect.stringMatching(/row-level security/)]);
    await pool.query("ALTER TABLE mosaik.outbox DISABLE ROW LEVEL SECURITY");
    await expect.poll(mails, patiently).toEqual(["a"]);
  });

  it("makes its commits wait for the disk, even if the session would not", async () => {
    await transact(connect(url, { options: "-c synchronous_commit=off" }), async (tx) => {
      await outbox.add(tx, Mails, "a");
      const { rows } = await tx.query("SHOW synchronous_commit");
      expect(rows).toEqual([{ synchronous_commit: "on" }]);
    });
  });

  it("lets the pool end while the relay is running", async () => {
    outbox.relay(pool, rarely);
    await send("a");
    await expect.poll(mails, patiently).toHaveLength(1);
    await pool.end();
    expect(problems()).toEqual([]);
  });
});
