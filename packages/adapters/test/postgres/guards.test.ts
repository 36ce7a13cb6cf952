/** @module-tag slow */

// Each test scripts one of the rare moments in which a row could be added twice, out of order, or to the wrong data.
import { MosaikError, silentLogger } from "@mosaik/primitives";
import { pollerHostOf, sleep } from "@mosaik/primitives/internal";
import { defineEventLog, defineQueue, jsonCodec } from "mosaik";
import { createTestNode } from "mosaik/testing";
import { beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { z } from "zod";
import { splitPage } from "../../src/postgres/delivery.ts";
import { createOutbox, outboxSql } from "../../src/postgres/index.ts";
import { OwnershipCheck } from "../../src/postgres/ownership.ts";
import { RelayReport } from "../../src/postgres/report.ts";
import { OutboxRows } from "../../src/postgres/rows.ts";
import { parseTableName } from "../../src/postgres/table.ts";
import { TargetPublisher } from "../../src/postgres/target-publisher.ts";
import { db, intercepted, resetDatabase } from "./pglite.ts";
import { countReceipts } from "./receipts.ts";

// Events have no id, so nothing but the outbox keeps them from being appended twice.
const Orders = defineEventLog("orders", { schema: z.string() });
const Mails = defineQueue("mails", { schema: z.string() });

const table = parseTableName("mosaik.outbox");
const run = async (sql: string) => (await db.exec(sql)).at(-1)?.rows ?? [];
const rows = new OutboxRows({ run }, table);
const timeout = new MosaikError("TIMEOUT", "the data nodes did not answer");

beforeEach(resetDatabase);

async function start() {
  const node = await createTestNode({ log: silentLogger });
  onTestFinished(() => node.close());
  const host = pollerHostOf(node, node.data.client.context.clock);
  const { client } = host.node.data;
  const outbox = createOutbox(node);
  const orders = await node.open(Orders);
  const write = client.write.bind(client);
  type Write = () => ReturnType<typeof write>;
  return {
    node,
    host,
    client,
    outbox,
    report: new RelayReport(client.context, table.text),
    append: () => db.transaction((tx) => outbox.append(tx, Orders, "paid")),
    counts: async () => ({ events: (await orders.status()).nextOffset, rows: await rows.count() }),
    /** Runs a function in place of the relay's next write to the log. */
    interceptWrite(replacement: (send: Write, signal?: AbortSignal) => ReturnType<Write>): void {
      client.write = (calls, options) => {
        const send = () => write(calls, options);
        if (!calls.some(({ collection }) => collection.name === Orders.name)) return send();
        client.write = write;
        return replacement(send, options?.signal);
      };
    },
  };
}

describe("a row is added once", () => {
  it("if its write is applied, but the answer is lost", async () => {
    const { node, outbox, append, counts, interceptWrite } = await start();
    interceptWrite((send) => send().then(() => Promise.reject(timeout)));
    await append();
    outbox.relay(db);
    await node.advance(1_000);
    expect(await counts()).toEqual({ events: 1, rows: 0 });
  });

  it("if its write arrives after the relay has given up on it", async () => {
    const { node, outbox, append, counts, interceptWrite } = await start();
    let arrive = (): Promise<unknown> => expect.unreachable();
    interceptWrite((send) => {
      arrive = send;
      return Promise.reject(timeout);
    });
    await append();
    outbox.relay(db);
    await node.advance(1_000);
    await expect(node.advanceUntil(arrive())).rejects.toMatchObject({ code: "CONFLICT" });
    expect(await counts()).toEqual({ events: 1, rows: 0 });
  });

  it("if its write is slow, while the relay polls and has an older receipt to remove", async () => {
    const { node, client, outbox, append, counts, interceptWrite } = await start();
    await append();
    outbox.relay(db);
    await node.advance(500);
    expect(await countReceipts(node, Orders)).toBe(1);
    interceptWrite((send) => sleep(client.context.clock, 3_000).then(send));
    await append();
    await node.advance(4_000);
    expect(await counts()).toEqual({ events: 2, rows: 0 });
  });

  it("if its deletion is skipped for a while, under two relays in turn", async () => {
    const { node, outbox, append, counts } = await start();
    // PGlite has no second session that could lock the row, so a trigger has the same effect.
    await db.exec(`CREATE FUNCTION mosaik.skip() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
      CREATE TRIGGER skip BEFORE DELETE ON mosaik.outbox FOR EACH ROW EXECUTE FUNCTION mosaik.skip()`);
    await append();
    // A relay that added the row again and again would never let the time pass.
    let statements = 0;
    const limited = intercepted((sql) =>
      ++statements > 100 ? Promise.reject(new Error("too many statements")) : db.exec(sql),
    );
    const first = outbox.relay(limited);
    await node.advance(3_000);
    await node.advanceUntil(first.close());
    outbox.relay(limited);
    await node.advance(3_000);
    expect(await counts()).toEqual({ events: 1, rows: 1 });
    await db.exec("DROP TRIGGER skip ON mosaik.outbox");
    await node.advance(1_100);
    expect(await counts()).toEqual({ events: 1, rows: 0 });
  });
});

it("rows that together exceed the size of a batch are added by separate writes", async () => {
  const { node, outbox } = await start();
  for (const letter of "ab")
    await db.transaction((tx) => outbox.append(tx, Orders, letter.repeat(200_000)));
  outbox.relay(db);
  await node.advance(500);
  expect(await countReceipts(node, Orders)).toBe(2);
});

describe("a relay stops delivering", () => {
  it.each(["isLeader", "isOwner"] as const)(
    "to a claimed target once %s is false",
    async (lost) => {
      const { node, client, report, append, counts } = await start();
      const state = { isLeader: true, isOwner: true };
      const publisher = new TargetPublisher({
        client,
        report,
        outbox: "shop",
        elections: { isInChargeOf: () => state.isLeader },
        ownership: { includes: () => state.isOwner },
        signal: client.context.signal,
      });
      await append();
      const { candidates } = splitPage((await rows.read([], [])).rows);
      expect(await node.advanceUntil(publisher.send(candidates))).toEqual({ added: [] });
      state[lost] = false;
      void publisher.send(candidates);
      await node.advance(2_000);
      expect([publisher.isStandingBy, await counts()]).toEqual([true, { events: 0, rows: 1 }]);
    },
  );

  it("if its pool leads to another database after the election", async () => {
    const { node, outbox, append, counts } = await start();
    let connections = 0;
    await append();
    outbox.relay(
      intercepted((sql) =>
        db.exec(
          sql.includes("outbox identify")
            ? sql.replace("current_database()", `'${++connections}'`)
            : sql,
        ),
      ),
    );
    await node.advance(1_000);
    expect(await counts()).toEqual({ events: 0, rows: 1 });
    expect(node.status.value.problems[0]?.message).toMatch(/connects to another database/);
  });

  it("and aborts its pending write if PostgreSQL fails", async () => {
    const { node, outbox, append, interceptWrite } = await start();
    let pending: AbortSignal | undefined;
    interceptWrite((_send, signal) => {
      pending = signal;
      return new Promise(() => {});
    });
    await append();
    outbox.relay(
      intercepted((sql) =>
        pending ? Promise.reject(new Error("the server is down")) : db.exec(sql),
      ),
    );
    await node.advance(1_000);
    expect(pending?.aborted).toBe(true);
  });

  it("if the table gets a new owner between two of its checks", async () => {
    const { node, client, host, report } = await start();
    const parts = { client, host, network: node.network, database: db, table };
    const ownership = new OwnershipCheck(parts, report, undefined);
    const check = () =>
      node.advanceUntil(ownership.waitUntilOwned("default", client.context.signal));
    await check();
    await db.exec("UPDATE mosaik.outbox_owner SET id = gen_random_uuid()");
    await expect(check()).rejects.toMatchObject({ code: "CONFLICT" });
  });
});

describe("a row is held", () => {
  it.each([
    ["key", { key: "ann" }],
    ["id to replace", { id: "ann", replace: true }],
  ])("behind a refused row of its batch with the same %s", async (_, options) => {
    const { node, outbox } = await start();
    const mails = await node.open(Mails);
    const Incompatible = defineQueue("mails", { schema: z.string(), codec: jsonCodec });
    await db.transaction(async (tx) => {
      for (const queue of [Incompatible, Mails]) await outbox.add(tx, queue, "hello", options);
    });
    outbox.relay(db);
    await node.advance(1_000);
    expect([(await mails.counts()).waiting, await rows.count()]).toEqual([0, 2]);
  });
});

describe("the relay's statements", () => {
  it.each([
    ["replace", {}],
    ["extend", { default: "7" }],
  ] as const)("do not overwrite the owner after another relay's %s", async (how, clusterIds) => {
    const stale = await rows.readOwner("shop");
    expect(await rows.changeOwner(stale, { network: "shop", clusterIds }, how)).toBe(true);
    expect(
      await rows.changeOwner(stale, { network: "shop", clusterIds: { default: "8" } }, "extend"),
    ).toBe(false);
    expect((await rows.readOwner("shop")).clusterIds).toEqual(clusterIds);
  });

  it("commit a deletion or a new owner to the disk, whatever the settings of the session are", async () => {
    const expected = {
      synchronous_commit: "on",
      transaction_isolation: "read committed",
      transaction_read_only: "off",
      row_security: "off",
      statement_timeout: "10s",
    };
    const owner = await rows.readOwner("shop");
    await db.exec(`SET synchronous_commit = off; SET default_transaction_isolation = serializable;
      SET default_transaction_read_only = on`);
    const columns = Object.keys(expected).map((name) => `current_setting('${name}') AS ${name}`);
    const settings: unknown[] = [];
    async function runAndRecord(sql: string): Promise<unknown[]> {
      settings.push(...(await run(`${sql}; SELECT ${columns}`)));
      return [];
    }
    const observed = new OutboxRows({ run: runAndRecord }, table);
    await observed.settle({ delivered: [], held: [], unblocking: [] });
    await observed.changeOwner(owner, owner, "replace");
    expect(settings).toEqual([expected, expected]);
  });

  it("leave out a held row that is due, if it is delivered already or its target is busy", async () => {
    await db.exec(
      "INSERT INTO mosaik.outbox (target, payload, retry_at) VALUES ('orders', 'x', '2000-01-01')",
    );
    const due = (await rows.read([], [])).rows.map(({ id }) => id);
    expect(due).toHaveLength(1);
    expect([(await rows.read(due, [])).rows, (await rows.read([], ["orders"])).rows]).toEqual([
      [],
      [],
    ]);
  });

  it("tell apart tables of one name in other schemas, databases and servers", async () => {
    const unqualified = new OutboxRows({ run }, parseTableName("outbox"));
    const names = new Set<string>();
    onTestFinished(async () => void (await db.exec("DROP SCHEMA other CASCADE")));
    // Functions that come before those of `pg_catalog` play the other database and the other server.
    for (const change of [
      "SET search_path = other, mosaik, pg_catalog",
      outboxSql("other.outbox"),
      "CREATE FUNCTION current_database() RETURNS text RETURN 'blog'",
      "CREATE FUNCTION pg_control_system(OUT system_identifier int, OUT version int) LANGUAGE sql AS 'SELECT 7, 1'",
    ]) {
      await db.exec(change);
      names.add(await unqualified.identify());
    }
    expect(names.size).toBe(4);
  });
});

it("the migration runs as one prepared statement, also for a second time", async () => {
  await db.exec("DROP SCHEMA mosaik CASCADE");
  await db.query(outboxSql());
  await db.query(outboxSql());
  expect(await run("SELECT FROM mosaik.outbox")).toEqual([]);
});
