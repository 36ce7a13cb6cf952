import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { silentLogger } from "@mosaik/primitives";
import { createProcessReaper, type ProcessReaper } from "@mosaik/testing/internal/processes";
import { createNode, defineEventLog, defineQueue, type Node } from "mosaik";
import pg from "pg";
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { z } from "zod";
import { createOutbox, type Outbox } from "../../src/postgres/index.ts";
import { countReceipts } from "./receipts.ts";
import {
  dumpAndRestore,
  findPgBouncer,
  type Postgres,
  postgresVersion,
  startPgBouncer,
  startPostgres,
} from "./server.ts";

const Mails = defineQueue("mails", { schema: z.string() });
/** With this, only a notification can wake the relay before a test gives up. */
const rarely = { pollIntervalMs: 60_000 };
const often = { pollIntervalMs: 50 };
const patiently = { timeout: 40_000 };

describe.skipIf(postgresVersion() === undefined)("with a PostgreSQL server", () => {
  let server: Postgres;
  let admin: pg.Pool;
  let folder: string;
  let reaper: ProcessReaper;
  let databases = 0;
  let url: string;
  let pool: pg.Pool;
  let node: Node;
  let outbox: Outbox;

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), "mosaik-outbox-"));
    reaper = createProcessReaper("the outbox's server", folder);
    server = await startPostgres(folder, reaper);
    admin = new pg.Pool({ connectionString: server.url });
  }, 180_000);

  afterAll(async () => {
    await admin.end();
    await server.stop();
    await reaper.close();
  });

  function connect(connectionString: string, options: pg.PoolConfig = {}): pg.Pool {
    const created = new pg.Pool({ connectionString, ...options });
    onTestFinished(() => (created.ending ? undefined : created.end()));
    return created;
  }

  async function createDatabase(options = ""): Promise<string> {
    const name = `test_${++databases}`;
    await admin.query(`CREATE DATABASE ${name} ${options}`);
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

  it("refuses a client before BEGIN, and a relay without a connection of its own", async () => {
    const client = await pool.connect();
    await expect(outbox.add(client, Mails, "a")).rejects.toMatchObject({ code: "25P01" });
    expect(() => outbox.relay(client as never)).toThrow(/not a client/);
    expect(() => outbox.relay(connect(url, { max: 1 }))).toThrow(/at least 2/);
    client.release();
  });

  it.each(["SET CONSTRAINTS ALL IMMEDIATE", "SET session_replication_role = replica"])(
    "tells a transaction from none after %s",
    async (setting) => {
      await transact(pool, async (tx) => {
        await tx.query(setting);
        await outbox.add(tx, Mails, "inside");
        await tx.query(`${setting}; COMMIT`);
        await expect(outbox.add(tx, Mails, "late")).rejects.toMatchObject({ code: "25P01" });
      });
      expect((await pool.query("SELECT FROM mosaik.outbox")).rowCount).toBe(1);
    },
  );

  it.each(["SET CONSTRAINTS ALL IMMEDIATE", "SET session_replication_role = replica"])(
    "fails the commit of a failed call after %s",
    async (setting) => {
      const committing = transact(pool, async (tx) => {
        await tx.query(setting);
        await outbox.add(tx, Mails, 7 as never).catch(() => {});
      });
      await expect(committing).rejects.toMatchObject({ code: "23514" });
    },
  );

  it("fails the commit of a failed call whose error the database cannot encode", async () => {
    const latin = connect(await createDatabase("ENCODING LATIN1 TEMPLATE template0"));
    await outbox.createTable(latin);
    const committing = transact(latin, (tx) =>
      outbox.add(tx, Mails, "a", { "€": 1 } as never).catch(() => {}),
    );
    await expect(committing).rejects.toMatchObject({ code: "23514" });
  });

  it("leaves no connection of a relay in the pool, where it would still be listening", async () => {
    const own = connect(url);
    const relay = outbox.relay(own, rarely);
    await send("a");
    await expect.poll(mails, patiently).toHaveLength(1);
    await relay.close();
    expect(own.totalCount).toBe(0);
  });

  it("gives a new table to only one of two networks whose first transactions overlap", async () => {
    await pool.query("DELETE FROM mosaik.outbox_owner");
    const { data, lead, discovery } = node;
    const blog = createOutbox({ network: "blog", data, lead, discovery });
    let second: Promise<unknown> | undefined;
    await transact(pool, async (tx) => {
      await outbox.add(tx, Mails, "first");
      second = transact(pool, (other) => blog.add(other, Mails, "second")).catch(
        ({ code }) => code,
      );
      const isWaiting = async () =>
        (await pool.query("SELECT FROM pg_locks WHERE NOT granted")).rowCount;
      await vi.waitUntil(isWaiting, patiently);
    });
    expect(await second).toBe("WRONG_NETWORK");
  });

  it.skipIf(findPgBouncer() === undefined)(
    "delivers behind PgBouncer, and leaves no LISTEN on the connection that other clients share",
    async () => {
      await using bouncer = await startPgBouncer(folder, reaper, server);
      const pooled = new pg.Pool({
        connectionString: Object.assign(new URL(url), { port: bouncer.port }).href,
      });
      await using _ending = { [Symbol.asyncDispose]: () => pooled.end() };
      const channels = async () => (await pooled.query("SELECT pg_listening_channels()")).rowCount;
      await expect(outbox.add(pooled, Mails, "alone")).rejects.toMatchObject({ code: "25P01" });
      const relay = outbox.relay(pooled, often);
      for (const text of ["first", "second"]) {
        await send(text, pooled);
        await expect.poll(mails, patiently).toContain(text);
      }
      expect([await mails(), await channels()]).toEqual([["first", "second"], 0]);

      await relay.close();
      outbox.relay(pooled, { listen: true });
      await expect.poll(channels, patiently).toBe(1);
    },
  );

  it("many sessions can create the table at once, and no open transaction holds that up", async () => {
    const fresh = connect(await createDatabase(), { max: 20 });
    await Promise.all(Array.from({ length: 20 }, () => fresh.query("SELECT pg_sleep(0.2)")));
    await Promise.all(Array.from({ length: 20 }, () => outbox.createTable(fresh)));
    await transact(fresh, async (tx) => {
      await outbox.add(tx, Mails, "a");
      await outbox.createTable(fresh);
    });
  });

  /** Starts a commit that stalls after the outbox's trigger. The returned function lets it go on. */
  async function stallCommit(
    text: string,
  ): Promise<(outcome: "succeed" | "fail") => Promise<void>> {
    await pool.query("CREATE TABLE IF NOT EXISTS gates (name text UNIQUE INITIALLY DEFERRED)");
    const insert = `INSERT INTO gates VALUES ('${text}')`;
    const rival = await pool.connect();
    onTestFinished(() => rival.release(true));
    await rival.query(`BEGIN; ${insert}`);
    const hasCommitted = transact(pool, async (tx) => {
      await outbox.add(tx, Mails, text);
      await tx.query(insert);
    }).then(
      () => true,
      () => false,
    );
    const blocked =
      "SELECT FROM pg_locks WHERE NOT granted AND pg_backend_pid() = ANY (pg_blocking_pids(pid))";
    await vi.waitUntil(async () => (await rival.query(blocked)).rowCount, patiently);
    return async (outcome) => {
      await rival.query(outcome === "succeed" ? "ROLLBACK" : "COMMIT");
      expect(await hasCommitted).toBe(outcome === "succeed");
    };
  }

  async function countNotifications(): Promise<() => Promise<number>> {
    const listener = await pool.connect();
    onTestFinished(() => listener.release(true));
    let count = 0;
    listener.on("notification", () => count++);
    await listener.query("LISTEN outbox");
    return () => listener.query("SELECT").then(() => count);
  }

  it("sends one notification for overlapping commits, and the last of them needs no poll", async () => {
    const notifications = await countNotifications();
    outbox.relay(pool, rarely);
    const [endFirst, endLast] = [await stallCommit("first"), await stallCommit("last")];
    await endFirst("succeed");
    await expect.poll(mails, patiently).toEqual(["first"]);
    const idleRelay = `SELECT FROM pg_stat_activity WHERE datname = current_database() AND state = 'idle'
      AND query LIKE '/* outbox read%' AND NOT EXISTS (SELECT FROM mosaik.outbox)`;
    await vi.waitUntil(async () => (await pool.query(idleRelay)).rowCount, patiently);
    await endLast("succeed");
    await expect.poll(mails, patiently).toEqual(["first", "last"]);
    expect(await notifications()).toBe(1);
  });

  it("delivers a row although the commit that was to notify for it fails", async () => {
    outbox.relay(pool);
    await send("before");
    await expect.poll(mails, patiently).toEqual(["before"]);
    const notifications = await countNotifications();
    const end = await stallCommit("failed");
    await send("silent");
    await end("fail");
    await expect.poll(mails, patiently).toEqual(["before", "silent"]);
    expect(await notifications()).toBe(0);
  });

  it("leaves no notification to an open transaction that has checked its constraints", async () => {
    const notifications = await countNotifications();
    await transact(pool, async (tx) => {
      await outbox.add(tx, Mails, "slow");
      await tx.query("SET CONSTRAINTS ALL IMMEDIATE");
      await send("fast");
    });
    await expect.poll(notifications, patiently).toBe(2);
  });

  it("refuses a two-phase commit with notify, even while another commit notifies", async () => {
    const end = await stallCommit("other");
    const preparing = transact(pool, async (tx) => {
      await outbox.add(tx, Mails, "a");
      await tx.query("PREPARE TRANSACTION 'a'");
    });
    await expect(preparing).rejects.toThrow(/NOTIFY/);
    await end("succeed");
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
      outbox.relay(pool, often);
      for (const text of ["bob", "cy"]) {
        await send(text);
        await expect.poll(mails, patiently).toContain(text);
      }
      expect(await mails()).toEqual(["bob", "cy"]);
    });
    await expect.poll(mails, patiently).toEqual(["bob", "cy", "ann"]);
  });

  it("adds a row once that is locked just before its deletion, and passes it, also under the next relay", async () => {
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
      for (const text of ["first relay", "second relay"]) {
        await using _relay = outbox.relay(intercepted, often);
        await vi.waitUntil(() => locking !== undefined, patiently);
        await locking;
        await send(text);
        await expect.poll(mails, patiently).toContain(text);
        await expect.poll(rowsLeft, patiently).toBe(1);
        await expect.poll(receipts, patiently).toBe(1);
      }
      outbox.relay(pool, often);
      await send("third relay");
      await expect.poll(mails, patiently).toContain("third relay");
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

  it("takes a subscriber for a copy although it has its own owner, also after the subscription", async () => {
    const replica = connect(await createDatabase());
    await outbox.createTable(replica);
    await send("a", replica);
    await pool.query("CREATE PUBLICATION everything FOR ALL TABLES");
    await replica.query(`CREATE SUBSCRIPTION replica CONNECTION '${url}' PUBLICATION everything
      WITH (enabled = false, create_slot = false, slot_name = NONE, copy_data = false)`);
    outbox.relay(replica);
    await expect.poll(problems, patiently).toEqual([expect.stringMatching(/logically replicated/)]);
    await replica.query("DROP SUBSCRIPTION replica");
    await expect(outbox.bind(replica)).rejects.toMatchObject({ code: "INVALID_CONFIG" });
    expect(await mails()).toEqual([]);
    await outbox.bind(replica, { waitingRows: "run" });
    await expect.poll(mails, patiently).toEqual(["a"]);
  });

  it.each(["another", "the same"])("takes a dump in %s database for a copy", async (which) => {
    const copyUrl = which === "another" ? await createDatabase() : url;
    await send("dumped");
    dumpAndRestore(url, copyUrl);
    const copy = connect(copyUrl);
    outbox.relay(copy);
    await expect.poll(problems, patiently).toEqual([expect.stringMatching(/from a dump/)]);
    await outbox.bind(copy, { waitingRows: "discard" });
    await send("new", copy);
    await expect.poll(mails, patiently).toEqual(["new"]);
  });

  it("accepts rows where pg_control_system() is denied, which only the relay needs", async () => {
    await pool.query(`CREATE ROLE tenant LOGIN; GRANT CREATE ON DATABASE test_${databases} TO tenant;
      REVOKE EXECUTE ON FUNCTION pg_control_system FROM PUBLIC; DROP SCHEMA mosaik CASCADE`);
    const tenant = connect(url.replace("admin", "tenant"));
    await outbox.createTable(tenant);
    await pool.query("DELETE FROM mosaik.outbox_owner"); // as after a migration
    await send("a", tenant);
    outbox.relay(tenant);
    await expect.poll(problems, patiently).toEqual([expect.stringMatching(/pg_control_system/)]);
    await pool.query("GRANT EXECUTE ON FUNCTION pg_control_system TO tenant");
    await expect.poll(mails, patiently).toEqual(["a"]);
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
      GRANT SELECT, INSERT, UPDATE, DELETE ON mosaik.outbox TO modest;
      GRANT SELECT, INSERT, UPDATE ON mosaik.outbox_owner TO modest`);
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
