/** @module-tag slow */

import { getEventListeners } from "node:events";
import { setImmediate } from "node:timers/promises";
import { createLogger, silentLogger } from "@mosaik/primitives";
import { drizzle } from "drizzle-orm/pglite";
import { defineEventLog, defineMap, defineQueue, defineSignal, jsonCodec } from "mosaik";
import { createTestCluster, createTestNode, type TestNode } from "mosaik/testing";
import { beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { z } from "zod";
import { createOutbox, type Queryable, type RunQuery } from "../../src/postgres/index.ts";
import { loseQuorum } from "../stores/cluster.ts";
import { db, intercepted, neverDeleting, resetDatabase } from "./pglite.ts";
import { countReceipts } from "./receipts.ts";

const Mails = defineQueue("mails", { schema: z.string() });
const Bills = defineQueue("bills", { schema: z.string() });
const Orders = defineEventLog("orders", { schema: z.string(), retain: { bytes: 50_000_000 } });

beforeEach(resetDatabase);

const quiet = { log: silentLogger };

async function rowsLeft(table = "mosaik.outbox") {
  const sql = `SELECT target, key, attempts, error FROM ${table} ORDER BY position`;
  type Left = { target: string; key: string | null; attempts: number; error: string | null };
  return (await db.query<Left>(sql)).rows;
}

async function eventsOf(node: TestNode): Promise<string[]> {
  const log = await node.open(Orders);
  const { nextOffset } = await log.status();
  const events: string[] = [];
  if (nextOffset === 0) return events;
  for await (const { value } of log.read({ start: "first" })) {
    if (events.push(value) === nextOffset) break;
  }
  return events;
}

/** PostgreSQL has the real time, so tests end the backoff of held rows themselves, as an operator would. */
const retryNow = () => db.exec("UPDATE mosaik.outbox SET retry_at = now() WHERE error IS NOT NULL");
const problemsOf = (node: TestNode) => node.status.value.problems.map(({ name }) => name);
const numbered = (length: number) => Array.from({ length }, (_, at) => `${at}`);

describe("adding in a transaction", () => {
  it("adds a job and an event if the transaction commits, and neither if it rolls back", async () => {
    await using node = await createTestNode(quiet);
    const outbox = createOutbox(node);
    outbox.relay(db, { pollIntervalMs: 60_000 });
    await node.advance(1_000);
    await db.transaction(async (tx) => {
      await outbox.add(tx, Mails, "undone");
      await outbox.append(tx, Orders, "undone");
      await tx.rollback();
    });
    const id = await db.transaction(async (tx) => {
      await outbox.append(tx, Orders, "paid");
      return outbox.add(tx, Mails, "ann");
    });
    await node.advance(100); // far less than `pollIntervalMs`

    const mails = await node.open(Mails);
    expect(await mails.get(id)).toMatchObject({ value: "ann", state: "waiting" });
    expect((await mails.counts()).waiting).toBe(1);
    expect(await eventsOf(node)).toEqual(["paid"]);
    expect(await rowsLeft()).toEqual([]);
  });

  it("adds a job without a value, and one with a key that only its codec accepts", async () => {
    await using node = await createTestNode(quiet);
    const Hooks = defineQueue("hooks", { schema: z.unknown(), codec: jsonCodec });
    const hooks = await node.open(Hooks);
    const outbox = createOutbox(node);
    outbox.relay(db);
    for (const value of [undefined, { constructor: "Example Works" }]) {
      const id = await db.transaction((tx) => outbox.add(tx, Hooks, value));
      await node.advance(1_000);
      expect(await hooks.get(id)).toMatchObject({ value, state: "waiting" });
    }
  });

  it("lets the relay warn of an id that is repeated with another value", async () => {
    const logged: string[] = [];
    await using node = await createTestNode({
      log: createLogger((_, __, text) => void logged.push(text)),
    });
    const outbox = createOutbox(node);
    outbox.relay(db);
    await db.transaction(async (tx) => {
      for (const type of ["created", "paid"]) {
        await outbox.append(tx, Orders, type, { id: "A-7" });
        await outbox.add(tx, Mails, type, { id: "A-7" });
      }
    });
    await node.advance(2_000);
    expect(await eventsOf(node)).toEqual(["created"]);
    expect(logged.filter((text) => text.includes('with the id "A-7"')).sort()).toEqual([
      expect.stringMatching(/^a job was left out/),
      expect.stringMatching(/^an event was left out/),
    ]);
  });

  it("lets the relay compare the definition of every row with its target", async () => {
    const logged: string[] = [];
    await using node = await createTestNode({
      log: createLogger((_, __, text) => void logged.push(text)),
    });
    const define = (bytes: number) =>
      defineEventLog("clicks", { schema: z.string(), retain: { bytes } });
    await node.open(define(1_000));
    const outbox = createOutbox(node);
    await db.transaction(async (tx) => {
      for (const bytes of [1_000, 10, 5_000]) await outbox.append(tx, define(bytes), "click");
    });
    outbox.relay(db);
    await node.advance(2_000);
    expect(await rowsLeft()).toEqual([]);
    expect(logged.filter((text) => text.includes("retain.bytes")).sort()).toEqual([
      'a definition has raised retain.bytes of "clicks" from 1000 to 5000',
      expect.stringContaining("configure({ retain: { bytes: 10 } })"),
    ]);
  });

  it("gives a job its options, and counts its delay from the call", async () => {
    await using node = await createTestNode(quiet);
    const outbox = createOutbox(node);
    const key = "a'\0\\$1 😀";
    await db.transaction(async (tx) => {
      expect(await outbox.add(tx, Mails, "first", { id: "a", key, priority: 3 })).toBe("a");
      await outbox.add(tx, Mails, "duplicate", { id: "a" });
      await outbox.add(tx, Mails, "late", { id: "b", delayMs: 7_200_000 });
      await outbox.add(tx, Mails, "old", { id: "c", replace: true });
      await outbox.add(tx, Mails, "new", { id: "c", replace: true });
    });
    await db.exec("UPDATE mosaik.outbox SET created_at = now() - interval '90 minutes'");
    outbox.relay(db, { pollIntervalMs: 60_000 });
    await node.advance(1_000);

    const mails = await node.open(Mails);
    expect(await mails.get("a")).toMatchObject({ value: "first", key, priority: 3 });
    expect(await mails.get("c")).toMatchObject({ value: "new" });
    expect((await mails.get("b"))?.state).toBe("delayed");
    await node.advance(30 * 60_000);
    expect((await mails.get("b"))?.state).toBe("waiting");
  });

  it.each([
    { value: 7, options: {}, error: "INVALID_VALUE", reason: "expected string" },
    { value: "x".repeat(600_000), options: {}, error: "TOO_LARGE", reason: "bytes" },
    { value: "a", options: { delay: 1 }, error: "TypeError", reason: "delayMs" },
  ])(
    "fails the transaction of a mistaken call, which nobody may be waiting for: $error",
    async ({ value, options, error, reason }) => {
      await using node = await createTestNode(quiet);
      const outbox = createOutbox(node);
      let adding: Promise<unknown> | undefined;
      const committing = db.transaction(async (tx) => {
        await outbox.add(tx, Mails, "fine");
        adding = outbox
          .add(tx, Mails, value as never, options as never)
          .catch(({ code, name }) => code ?? name);
      });
      await expect(committing).rejects.toMatchObject({
        code: "23514",
        message: expect.stringMatching(`a call of the outbox has failed in it: .*${reason}`),
      });
      expect(await adding).toBe(error);
      expect(await rowsLeft()).toEqual([]);
    },
  );

  it.each([0, 5_000])(
    "tells a transaction from none behind a tracer's comment of %i characters",
    async (length) => {
      await using node = await createTestNode(quiet);
      const outbox = createOutbox(node);
      const run: RunQuery = (sql, parameters) =>
        db.query(`/* ${"x".repeat(length)} */ ${sql}`, parameters);
      const refusal = { code: "25P01", message: expect.stringMatching(/outside a transaction/) };
      await expect(outbox.add(run, Mails, "alone")).rejects.toMatchObject(refusal);
      await run("BEGIN", []);
      await outbox.add(run, Bills, "inside").finally(() => run("COMMIT", []));
      expect(await rowsLeft()).toMatchObject([{ target: "bills" }]);
    },
  );

  it("sends the same statement for all values, and another for all mistakes", async () => {
    await using node = await createTestNode(quiet);
    const outbox = createOutbox(node);
    const statements = new Set<string>();
    const logger = { logQuery: (sql: string) => void statements.add(sql) };
    const committing = drizzle(db, { logger }).transaction(async (tx) => {
      for (const name of ["ann", "bob"]) {
        await outbox.add(tx, Mails, name, { id: name, key: name });
        await expect(outbox.add(tx, Mails, name, { [name]: 1 } as never)).rejects.toThrow(name);
      }
    });
    await expect(committing).rejects.toMatchObject({ code: "23514" });
    expect(statements.size).toBe(2);
  });

  it("fails the call and the transaction of a function that does not return its rows", async () => {
    await using node = await createTestNode(quiet);
    const committing = db.transaction(async (tx) => {
      const run: RunQuery = async (sql, parameters) => void (await tx.query(sql, parameters));
      await expect(createOutbox(node).add(run, Mails, "ann")).rejects.toThrow(TypeError);
    });
    await expect(committing).rejects.toThrow(/rolled back.*must resolve with the rows/);
  });

  it("says what is wrong with a call", async () => {
    await using node = await createTestNode(quiet);
    const outbox = createOutbox(node);
    const tx: RunQuery = (sql, parameters) => db.query(sql, parameters);
    const handle = await node.open(Mails);
    await expect(outbox.add(tx, Mails, 7 as never)).rejects.toMatchObject({
      code: "INVALID_VALUE",
    });
    await expect(outbox.append(tx, Orders, "x".repeat(600_000))).rejects.toMatchObject({
      code: "TOO_LARGE",
    });
    await expect(outbox.add(tx, Mails, "a", { delay: 1 } as never)).rejects.toThrow(/"delayMs"/);
    await expect(outbox.add(tx, handle as never, "a")).rejects.toThrow(/made by defineQueue/);
    await expect(outbox.append(tx, Mails as never, "a")).rejects.toThrow(/made by defineEventLog/);
    await expect(outbox.add(db, Mails, "a")).rejects.toThrow(/is a PGlite database/);
    await expect(outbox.add({} as never, Mails, "a")).rejects.toThrow(/must be an object of pg/);
    expect(() => createOutbox(node, { table: 'a"; --' })).toThrow(RangeError);
    await db.transaction(async (open) => {
      expect(() => outbox.relay(open as never)).toThrow(/must be a Pool of pg/);
    });
  });
});

describe("a signal", () => {
  const Paid = defineSignal("paid", { schema: z.string() });
  const Invoices = defineQueue("invoices", { schema: z.string(), capacity: 1 });

  /** Starts a relay, and a worker whose jobs return their first signal. */
  async function start(definition = Invoices, options: { readonly quotaBytes?: number } = {}) {
    const logged: string[] = [];
    const node = await createTestNode({
      ...options,
      log: createLogger((_, __, text) => void logged.push(text)),
    });
    onTestFinished(() => node.close());
    const outbox = createOutbox(node);
    outbox.relay(db);
    const invoices = await node.open(definition);
    const received: unknown[] = [];
    invoices.work(async (_, run) => void received.push((await run.waitForSignal(Paid)).value), {
      steps: ["paid"],
    });
    async function commit(run: (tx: Queryable) => Promise<unknown>) {
      await db.transaction(run);
      await node.advance(1_100);
    }
    const pay = (tx: Queryable, id: string, value: string) =>
      outbox.signal(tx, definition, id, Paid, value, { id: value });
    const lateSignals = () => logged.filter((text) => text.includes("too late")).length;
    return { node, outbox, invoices, received, commit, pay, lateSignals };
  }

  it("follows the job of its own transaction without being held, even at the largest size", async () => {
    const { outbox, received, commit, pay } = await start();
    const large = "x".repeat(260_000);
    await commit(async (tx) => {
      const id = await outbox.add(tx, Invoices, large, { key: "ann" });
      await outbox.signal(tx, Invoices, id, Paid, large);
      await pay(tx, id, "second");
    });
    expect(received).toEqual([large]);
    expect(await rowsLeft()).toEqual([]);
  });

  it("fails its transaction if its value or its job's id is wrong", async () => {
    const { outbox, commit, pay } = await start();
    for (const send of [
      (tx: Queryable) => outbox.signal(tx, Invoices, "a", Paid, 7 as never),
      (tx: Queryable) => pay(tx, undefined as never, "cash"),
      (tx: Queryable) => pay(tx, "", "cash"),
    ])
      await expect(commit((tx) => send(tx).catch(() => {}))).rejects.toMatchObject({
        code: "23514",
      });
  });

  it("waits for its held job although an ended job has that id, and for no other row", async () => {
    const { node, outbox, invoices, received, commit, pay } = await start();
    await invoices.cancel((await invoices.add("old", { id: "b" })).id);
    await node.advance(0);
    await invoices.add("fills the queue", { id: "a", key: "a" });
    await commit(async (tx) => {
      await outbox.add(tx, Invoices, "new", { id: "b", key: "a", replace: true });
      await pay(tx, "b", "for b");
    });
    expect(await rowsLeft()).toHaveLength(2);
    await commit((tx) => pay(tx, "a", "for a"));
    await retryNow();
    await node.advance(1_100);
    expect(received).toEqual(["for a", "for b"]);
  });

  it("arrives in a full key space, where a job is held", async () => {
    const { node, outbox, invoices, received, commit, pay } = await start(Invoices, {
      quotaBytes: 1_048_576,
    });
    await invoices.add("first", { id: "a" });
    await node.advance(1_000);
    const ballast = await node.open(defineMap("ballast", { schema: z.string() }));
    for (const length of [100_000, 5_000, 1])
      await expect(async () => {
        for (let key = 0; ; key++) await ballast.set(`${length} ${key}`, "x".repeat(length));
      }).rejects.toMatchObject({ code: "QUOTA_EXCEEDED" });
    await commit(async (tx) => {
      await outbox.add(tx, Mails, "x".repeat(50_000));
      await pay(tx, "a", "cash");
    });
    expect(received).toEqual(["cash"]);
    expect(await rowsLeft()).toMatchObject([{ error: expect.stringMatching(/^QUOTA_EXCEEDED/) }]);
  });

  it("waits for a replacement whose predecessor is still undoing its steps", async () => {
    const { node, outbox, commit, lateSignals } = await start();
    const bills = await node.open(Bills);
    bills.work(
      async (_, run) => {
        await run.step("reserve", () => {}, { compensate: () => node.sleep(5_000) });
        return (await run.waitForSignal(Paid)).value;
      },
      { steps: ["reserve", "paid"] },
    );
    await bills.add("old", { id: "a" });
    await node.advance(1_000);
    await bills.cancel("a");
    await commit(async (tx) => {
      await outbox.add(tx, Bills, "new", { id: "a", replace: true });
      await outbox.signal(tx, Bills, "a", Paid, "cash");
    });
    await node.advance(5_000);
    await retryNow();
    await node.advance(1_100);
    expect(lateSignals()).toBe(0);
    expect(await bills.get("a")).toMatchObject({ value: "new", result: "cash" });
  });

  it("is held until its job is added, and is not overtaken by the next signal", async () => {
    const { node, outbox, received, commit, pay } = await start();
    await commit((tx) => pay(tx, "a", "first"));
    expect(await rowsLeft()).toMatchObject([{ error: expect.stringContaining("no such job") }]);
    expect(problemsOf(node)).toEqual(["outbox.held"]);
    await commit(async (tx) => {
      await outbox.add(tx, Invoices, "late", { id: "a", key: "a" });
      await pay(tx, "a", "second");
    });
    await retryNow();
    await node.advance(1_100);
    expect(received).toEqual(["first"]);
  });

  it.each([
    ["is kept", Invoices],
    [
      "is gone",
      defineQueue("invoices", {
        schema: z.string(),
        retain: { jobs: 0 },
        duplicateWindowMs: 3_600_000,
      }),
    ],
  ])("is reported and blocks nothing if its job has ended and %s", async (_, definition) => {
    const { outbox, invoices, received, commit, pay, lateSignals } = await start(definition);
    await invoices.add("first", { id: "a" });
    await commit((tx) => pay(tx, "a", "for a"));
    await commit(async (tx) => {
      for (const value of ["late", "for a", "later"]) await pay(tx, "a", value);
      await pay(tx, await outbox.add(tx, definition, "second"), "for b");
    });
    expect(received).toEqual(["for a", "for b"]);
    expect(lateSignals()).toBe(2);
    expect(await rowsLeft()).toEqual([]);
  });

  it("arrives although a later signal of its batch is too late", async () => {
    const { invoices, received, commit, pay, lateSignals } = await start();
    await invoices.add("first", { id: "a" });
    await commit((tx) => pay(tx, "a", "for a"));
    await invoices.add("second", { id: "b" });
    await commit(async (tx) => {
      await pay(tx, "b", "for b");
      await pay(tx, "a", "late");
    });
    expect([received, lateSignals()]).toEqual([["for a", "for b"], 1]);
  });

  it("is reported if its job had a generated id and is gone, which a follower is told too", async () => {
    const Forgetful = defineQueue("invoices", {
      schema: z.string(),
      retain: { jobs: 0 },
      duplicateWindowMs: 3_600_000,
    });
    const { outbox, invoices, commit, pay, lateSignals } = await start(Forgetful);
    const id = await db.transaction((tx) => outbox.add(tx, Forgetful, "first"));
    for (const value of ["cash", "late"]) await commit((tx) => pay(tx, id, value));
    expect([lateSignals(), await rowsLeft()]).toEqual([1, []]);
    await expect(invoices.follow(id).next()).rejects.toMatchObject({ code: "NOT_FOUND" });
  });

  it("is reported, and not kept for later, if it repeats a signal that its job has discarded", async () => {
    const { invoices, commit, pay, lateSignals } = await start();
    await invoices.pause();
    await invoices.add("first", { id: "a" });
    await commit((tx) => pay(tx, "a", "cash"));
    await invoices.cancel("a");
    await invoices.add("second", { id: "a", replace: true });
    await commit((tx) => pay(tx, "a", "cash"));
    expect(lateSignals()).toBe(1);
    expect(await rowsLeft()).toEqual([]);
  });
});

describe("the relay", () => {
  it("keeps the order across pages, and splits the largest values into writes that fit", async () => {
    await using node = await createTestNode(quiet);
    const outbox = createOutbox(node);
    const large = numbered(5).map((text) => text.padEnd(511_900, "x"));
    const events = [...numbered(300), ...large, ...numbered(300)];
    const key = "€".repeat(256);
    await db.transaction((tx) =>
      Promise.all(events.map((event) => outbox.append(tx, Orders, event, { key }))),
    );
    outbox.relay(db);
    await node.advance(3_000);
    expect(await rowsLeft()).toEqual([]);
    expect(await eventsOf(node)).toEqual(events);
    expect(await countReceipts(node, Orders)).toBe(0);
  });

  it("adds nothing twice if the database fails before the deletion, for longer than the duplicate window", async () => {
    await using node = await createTestNode(quiet);
    const Brief = defineEventLog("orders", { schema: z.string(), duplicateWindowMs: 1_000 });
    const outbox = createOutbox(node);
    await db.transaction((tx) => outbox.append(tx, Brief, "paid", { id: "7" }));
    let isDown = true;
    const hangs = (sql: string) => isDown && sql.includes("DELETE");
    outbox.relay(intercepted((sql) => (hangs(sql) ? new Promise(() => {}) : db.exec(sql))));
    await node.advance(60_000);
    expect(await rowsLeft()).toHaveLength(1);
    expect(problemsOf(node)).toEqual(["outbox.stalled"]);

    isDown = false;
    await node.advance(20_000);
    expect(await eventsOf(node)).toEqual(["paid"]);
    expect(await rowsLeft()).toEqual([]);
    expect(problemsOf(node)).toEqual([]);
    expect(await countReceipts(node, Orders)).toBe(0);
  });

  it("takes no row for an earlier row that had its position", async () => {
    await using node = await createTestNode(quiet);
    const outbox = createOutbox(node);
    await db.transaction((tx) => outbox.append(tx, Orders, "before"));
    const first = outbox.relay(neverDeleting);
    await node.advance(1_000);
    await node.advanceUntil(first.close());
    await db.exec("TRUNCATE mosaik.outbox RESTART IDENTITY");
    await db.transaction((tx) => outbox.append(tx, Orders, "after"));
    outbox.relay(db);
    await node.advance(2_000);
    expect(await eventsOf(node)).toEqual(["before", "after"]);
    expect(await countReceipts(node, Orders)).toBe(0);
  });

  it("keeps the rows while the data nodes have no quorum", async () => {
    await using cluster = await createTestCluster(quiet);
    const node = await cluster.addNode();
    const outbox = createOutbox(node);
    outbox.relay(db);
    await cluster.advance(1_000);
    const regain = await loseQuorum(cluster);
    await db.transaction((tx) => outbox.append(tx, Orders, "paid"));
    await cluster.advance(30_000);
    expect(await rowsLeft()).toMatchObject([{ attempts: 0 }]);
    await regain();
    await cluster.advance(20_000);
    expect(await eventsOf(node)).toEqual(["paid"]);
  });

  it("polls if no notification comes, and reports a missing table until it is there", async () => {
    await using node = await createTestNode(quiet);
    const outbox = createOutbox(node, { table: "mosaik.other", notify: false });
    outbox.relay(db);
    await node.advance(1_000);
    expect(node.status.value.problems[0]?.message).toMatch(/call outbox.createTable\(\)/);
    await outbox.createTable(db);
    await node.advance(3_000);
    expect(problemsOf(node)).toEqual([]);
    await db.transaction((tx) => outbox.append(tx, Orders, "paid"));
    await node.advance(1_100);
    expect(await eventsOf(node)).toEqual(["paid"]);
  });

  it("is missed by a node that adds rows, until any node runs one for that table", async () => {
    const warnings: string[] = [];
    const log = { ...silentLogger, warn: (text: string) => warnings.push(text), child: () => log };
    await using cluster = await createTestCluster({ log });
    const [writer, other] = [await cluster.addNode(), await cluster.addNode()];
    async function problemsAfterAdding(): Promise<string[]> {
      await db.transaction((tx) => createOutbox(writer).add(tx, Mails, "ann"));
      await cluster.advance(11_000);
      return problemsOf(writer);
    }
    createOutbox(other, { table: "mosaik.other" }).relay(db);
    expect(await problemsAfterAdding()).toEqual(["outbox.unattended"]);
    expect(await problemsAfterAdding()).toEqual(["outbox.unattended"]);
    expect(warnings.filter((text) => text.includes("call outbox.relay(pool)"))).toHaveLength(1);

    const relay = createOutbox(other).relay(db);
    await cluster.advance(11_000);
    expect(problemsOf(writer)).toEqual([]);
    await relay.close();
    expect(await problemsAfterAdding()).toEqual(["outbox.unattended"]);
    createOutbox(writer).relay(db);
    expect(await problemsAfterAdding()).toEqual([]);
  });

  it("moves no rows once its signal has aborted", async () => {
    await using node = await createTestNode(quiet);
    const outbox = createOutbox(node);
    const stop = new AbortController();
    const { signal } = stop;
    await outbox.relay(db, { signal }).close();
    expect(getEventListeners(signal, "abort")).toEqual([]);
    async function rowsAfterAdding(): Promise<number> {
      await db.transaction((tx) => outbox.add(tx, Mails, "ann"));
      await node.advance(3_000);
      return (await rowsLeft()).length;
    }
    outbox.relay(db, { signal });
    expect(await rowsAfterAdding()).toBe(0);
    stop.abort();
    expect(await rowsAfterAdding()).toBe(1);
    outbox.relay(db, { signal });
    expect(await rowsAfterAdding()).toBe(2);
  });

  it("warns that data nodes in memory can lose what it has moved", async () => {
    const warnings: string[] = [];
    const log = { ...silentLogger, warn: (text: string) => warnings.push(text), child: () => log };
    await using node = await createTestNode({ log });
    createOutbox(node).relay(db);
    await node.advance(1_000);
    expect(warnings.filter((text) => text.includes("only in memory"))).toHaveLength(1);
  });
});

describe("a test that skips time", () => {
  const dayMs = 86_400_000;

  it.each([
    { dataNodes: 1, notify: true, pollIntervalMs: 1_000 },
    { dataNodes: 3, notify: false, pollIntervalMs: 60_000 },
  ])(
    "takes few queries for ten days, and passes over no row: %j",
    async ({ dataNodes, notify, pollIntervalMs }) => {
      await using cluster = await createTestCluster({ ...quiet, dataNodes });
      const [node, standby] = [await cluster.addNode(), await cluster.addNode()];
      let queries = 0;
      // Like a server, it answers only after many turns of the event loop.
      const server = intercepted(async (sql) => {
        queries++;
        for (let turn = 0; turn < 50; turn++) await setImmediate();
        return db.exec(sql);
      });
      const outbox = createOutbox(node, { notify });
      await db.transaction((tx) => outbox.add(tx, Mails, "welcome"));
      for (const one of [node, standby])
        createOutbox(one, { notify }).relay(server, { pollIntervalMs });
      const startMs = node.now();
      const minutes: number[] = [];
      const [mails, bills] = [await node.open(Mails), await node.open(Bills)];
      mails.work(() => void minutes.push(Math.round((node.now() - startMs) / 60_000)));
      bills.work(() => db.transaction((tx) => outbox.add(tx, Mails, "reminder")));
      await bills.add("overdue", { delayMs: 3 * dayMs });
      await bills.add("the end", { delayMs: 10 * dayMs });

      await cluster.advanceUntil(() => minutes.length === 3 || queries > 200);
      expect(minutes).toEqual([0, 3 * 1_440, 10 * 1_440]);
      expect(problemsOf(node)).toEqual([]);
    },
  );
});

describe("a row that cannot be delivered", () => {
  it("holds back only its key, which then continues in order", async () => {
    await using node = await createTestNode(quiet);
    const outbox = createOutbox(node);
    await db.transaction(async (tx) => {
      await outbox.append(tx, Orders, "first", { key: "ann" });
      await tx.exec(
        "INSERT INTO mosaik.outbox (target, key, payload) VALUES ('orders', 'ann', 'x')",
      );
      for (const text of numbered(300)) await outbox.append(tx, Orders, text, { key: "ann" });
      await outbox.append(tx, Orders, "bob", { key: "bob" });
      await outbox.add(tx, Mails, "other target", { key: "ann" });
    });
    outbox.relay(db);
    await node.advance(1_000);
    await db.transaction((tx) => outbox.append(tx, Orders, "last", { key: "ann" }));
    await node.advance(1_000);

    expect(await eventsOf(node)).toEqual(["first", "bob"]);
    const [garbage, next, ...others] = await rowsLeft();
    expect(garbage?.error).toMatch(/not written by mosaik/);
    expect(next?.error).toBe("it waits for an earlier row with its key or its job");
    expect(others).toHaveLength(300);
    expect(problemsOf(node)).toEqual(["outbox.held"]);

    // Only the first waiting row is due, and the others follow without waiting for their own backoff.
    await db.exec(`DELETE FROM mosaik.outbox WHERE payload = 'x';
      UPDATE mosaik.outbox SET retry_at = now() + CASE position WHEN 3 THEN 0 ELSE 1 END * interval '1 day'`);
    await node.advance(7_000);
    expect(await eventsOf(node)).toEqual(["first", "bob", ...numbered(300), "last"]);
    expect(problemsOf(node)).toEqual([]);
  });

  it("has the reason in its column, and is delivered when that reason has gone", async () => {
    await using node = await createTestNode(quiet);
    const outbox = createOutbox(node);
    const Small = defineQueue("small", { schema: z.string(), capacity: 1 });
    const Json = defineQueue("mails", { schema: z.string(), codec: jsonCodec });
    await node.open(defineMap("orders", { schema: z.string() }));
    const [mails, bills] = [await node.open(Mails), await node.open(Bills)];
    await bills.drain();
    await db.transaction(async (tx) => {
      await outbox.add(tx, Small, "fits");
      await outbox.add(tx, Small, "full");
      await outbox.add(tx, Bills, "draining");
      await outbox.add(tx, Json, "codec");
      await outbox.append(tx, Orders, "kind");
      await tx.exec(`INSERT INTO mosaik.outbox (target, payload)
        VALUES ('cut', '\\x0100'), ('huge', convert_to(repeat('x', 3000000), 'UTF8'));
        INSERT INTO mosaik.outbox (target, payload) SELECT 'other', payload FROM mosaik.outbox WHERE target = 'bills'`);
      await outbox.add(tx, Mails, "fine");
    });
    outbox.relay(db);
    await node.advance(1_000);
    expect((await mails.counts()).waiting).toBe(1);
    expect((await rowsLeft()).map(({ error }) => error)).toEqual(
      [
        /full/,
        /draining/,
        /^INCOMPATIBLE/,
        /^INCOMPATIBLE/,
        /not a job/,
        /more than/,
        /another target/,
      ].map((text) => expect.stringMatching(text)),
    );

    await bills.resume();
    await retryNow();
    await node.advance(1_100);
    expect((await bills.counts()).waiting).toBe(1);
    expect((await rowsLeft()).filter(({ attempts }) => attempts > 1)).toHaveLength(6);
  });

  it("does not starve a new row, even if thousands of them are always due", async () => {
    await using node = await createTestNode(quiet);
    const outbox = createOutbox(node);
    await (await node.open(Bills)).drain();
    await db.transaction((tx) => outbox.add(tx, Bills, "refused"));
    await db.exec(`INSERT INTO mosaik.outbox (target, payload, error, retry_at)
      SELECT target, payload, 'refused', '2000-01-01' FROM mosaik.outbox, generate_series(1, 5000)`);
    await db.transaction((tx) => outbox.append(tx, Orders, "paid"));
    let reads = 0;
    // The relay gets only one page besides that with which it claims the targets.
    const isThirdRead = (sql: string) => sql.includes("outbox read") && ++reads > 2;
    outbox.relay(
      intercepted((sql) =>
        isThirdRead(sql) ? Promise.reject(new Error("the server is down")) : db.exec(sql),
      ),
    );
    await node.advance(1_000);
    expect(await eventsOf(node)).toEqual(["paid"]);
  });
});
