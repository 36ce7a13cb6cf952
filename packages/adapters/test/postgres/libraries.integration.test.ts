import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { silentLogger } from "@mosaik/primitives";
import { createProcessReaper } from "@mosaik/testing/internal/processes";
import { createNode, defineQueue, type Node } from "mosaik";
import pg from "pg";
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { z } from "zod";
import { createOutbox, type Outbox } from "../../src/postgres/index.ts";
import { installLibraries, type Library, libraries, type Transaction } from "./libraries.ts";
import { postgresVersion, startPostgres } from "./server.ts";

const Shipments = defineQueue("shipments", { schema: z.string() });
const soldOut = new Error("sold out");

/** The message with which a transaction fails. Drizzle has the server's error as the cause of its own. */
const messageOf = (committing: Promise<unknown>): Promise<string> =>
  committing.then(
    () => "the transaction has resolved",
    (error) => (error.cause ?? error).message,
  );

describe.skipIf(postgresVersion() === undefined)("with a PostgreSQL server", () => {
  const resources = new AsyncDisposableStack();
  let url: string;
  let admin: pg.Pool;
  let node: Node;

  beforeAll(async () => {
    await installLibraries();
    const folder = mkdtempSync(join(tmpdir(), "mosaik-outbox-"));
    const reaper = createProcessReaper("the server of the database libraries", folder);
    resources.defer(() => reaper.close());
    const server = await startPostgres(folder, reaper);
    resources.defer(() => server.stop());
    url = server.url;
    admin = new pg.Pool({ connectionString: url });
    resources.defer(() => admin.end());
    await admin.query("CREATE TABLE orders (name text)");
    const options = { mdns: false, log: silentLogger, listen: ["127.0.0.1:0"] };
    node = resources.use(await createNode({ network: "outbox", data: "memory", ...options }));
  }, 600_000);

  afterAll(() => resources.disposeAsync());

  describe.each(Object.entries(libraries))("%s", (_name, open) => {
    let library: Library;
    let outbox: Outbox;
    /** How the calls have ended that their transactions did not wait for. */
    let outcomes: Promise<unknown>[];

    beforeAll(async () => {
      library = await open(url);
      outbox = createOutbox(node);
      await admin.query("DROP SCHEMA IF EXISTS mosaik CASCADE");
      await outbox.createTable(library.wrongHandles[0]);
      return () => library.close();
    });

    beforeEach(async () => {
      outcomes = [];
      await admin.query("DELETE FROM orders; DELETE FROM mosaik.outbox");
    });

    const order = (tx: Transaction) => tx.query("INSERT INTO orders VALUES ('tea')");
    const add = (tx: Transaction, key: string, value = key) =>
      outbox.add(tx.handle, Shipments, value, { key });
    const forget = (adding: Promise<unknown>): void =>
      void outcomes.push(
        adding.then(
          () => "added",
          () => "refused",
        ),
      );

    async function stored() {
      const calls = await Promise.all(outcomes);
      const { rows } = await admin.query("SELECT key FROM mosaik.outbox ORDER BY position");
      const { rowCount: orders } = await admin.query("SELECT FROM orders");
      return { orders, rows: rows.map(({ key }) => key), calls };
    }

    it("commit: the relay delivers the job", async () => {
      const text = "'; $1 ? :name \\";
      const id = Promise.withResolvers<string>();
      await library.transaction(async (tx) => {
        await order(tx);
        id.resolve(await add(tx, text));
      });
      expect(await stored()).toMatchObject({ orders: 1, rows: [text] });
      await using _relay = outbox.relay(admin);
      await expect.poll(stored, { timeout: 40_000 }).toMatchObject({ rows: [] });
      const job = await (await node.open(Shipments)).get(await id.promise);
      expect(job).toMatchObject({ key: text, value: text });
    });

    it("commit: calls that are awaited together keep their order", async () => {
      const keys = [..."abcdefgh"];
      await library.transaction((tx) => Promise.all(keys.map((key) => add(tx, key))));
      expect(await stored()).toMatchObject({ rows: keys });
    });

    it.each(["idle", "busy"])(
      "commit: a call that is not awaited commits or rejects, if the connection is %s",
      async (state) => {
        const keys = [..."abc"];
        await library.transaction(async (tx) => {
          if (state === "busy") tx.query("SELECT pg_sleep(0.01)::text").then(null, () => {});
          for (const key of keys) forget(add(tx, key));
        });
        const { rows, calls } = await stored();
        expect(rows).toEqual(keys.filter((_, at) => calls[at] === "added"));
      },
    );

    it("commit: no method of the transaction is replaced", async () => {
      await library.transaction(async (tx) => {
        const { queryRunner = tx.handle } = Object(tx.handle);
        const methods = () =>
          ["commit", "rollback", "commitTransaction"].map((name) => queryRunner[name]);
        const before = methods();
        await add(tx, "a");
        expect(methods()).toEqual(before);
      });
    });

    it.each([
      { code: "INVALID_VALUE", name: "outbox", value: 7, reason: "expected string" },
      { code: "WRONG_NETWORK", name: "blog", value: "a", reason: "belongs to the network" },
    ])(
      "failed call: it rejects with $code, and the commit throws too",
      async ({ code, name, value, reason }) => {
        const { data, lead, discovery } = node;
        const mistaken = createOutbox({ network: name, data, lead, discovery });
        const committing = library.transaction(async (tx) => {
          await order(tx);
          await add(tx, "good");
          await expect(mistaken.add(tx.handle, Shipments, value as never)).rejects.toMatchObject({
            code,
          });
        });
        expect(await messageOf(committing)).toMatch(
          new RegExp(`rolled back, because a call of the outbox has failed in it: .*${reason}`),
        );
        expect(await stored()).toMatchObject({ orders: 0, rows: [] });
      },
    );

    it("rollback: no row stays, whether or not its call was awaited", async () => {
      const failing = library.transaction(async (tx) => {
        await order(tx);
        await add(tx, "awaited");
        forget(add(tx, "not awaited"));
        throw soldOut;
      });
      await expect(failing).rejects.toThrow(soldOut);
      expect(await stored()).toMatchObject({ orders: 0, rows: [] });
    });

    it("late call: no row stays if another branch has caused the rollback", async () => {
      const failing = library.transaction((tx) => {
        const checking = tx.query("SELECT 0 AS stock").then(() => Promise.reject(soldOut));
        const placing = Promise.resolve(order(tx)).then(() => add(tx, "late"));
        forget(placing);
        return Promise.all([checking, placing]);
      });
      await expect(failing).rejects.toThrow(soldOut);
      expect(await stored()).toMatchObject({ orders: 0, rows: [] });
    });

    it.each(["commit", "rollback"])("late call: it is refused after a %s", async (end) => {
      const ended = Promise.withResolvers<Transaction>();
      const ending = library.transaction(async (tx) => {
        ended.resolve(tx);
        if (end === "rollback") throw soldOut;
      });
      await ending.catch(() => {});
      forget(add(await ended.promise, "late"));
      expect(await stored()).toMatchObject({ rows: [], calls: ["refused"] });
    });

    it("wrong handle: it is refused, and the error says why", async () => {
      await library.transaction(async () => {
        for (const handle of library.wrongHandles) {
          const adding = outbox.add(handle, Shipments, "alone");
          await expect(adding).rejects.toThrow(/Pass the open transaction/);
        }
      });
      expect(await stored()).toMatchObject({ rows: [] });
    });

    it("wrong handle: no row commits although the calls share their connections", async () => {
      for (const handle of library.wrongHandles)
        for (let call = 0; call < 25; call++) forget(outbox.add(handle, Shipments, "alone"));
      expect(await stored()).toMatchObject({ rows: [], calls: outcomes.map(() => "refused") });
    });

    it("savepoint: its rollback undoes only its own rows", async () => {
      await library.transaction(async (tx) => {
        await add(tx, "before");
        const failing = tx.nested(async (inner) => {
          await add(inner, "undone");
          throw soldOut;
        });
        await expect(failing).rejects.toThrow(soldOut);
        await tx.nested(async (inner) => add(inner, "released"));
        await add(tx, "after");
      });
      expect(await stored()).toMatchObject({ rows: ["before", "released", "after"] });
    });

    it("savepoint: the transaction can go on after a call has failed under it", async () => {
      await library.transaction(async (tx) => {
        const failing = tx.nested((inner) => add(inner, "bad", 7 as never));
        await expect(failing).rejects.toMatchObject({ code: "INVALID_VALUE" });
        await add(tx, "good");
      });
      expect(await stored()).toMatchObject({ rows: ["good"] });
    });

    it("savepoint: the commit throws if a call has failed under one that was released", async () => {
      const committing = library.transaction(async (tx) => {
        await order(tx);
        await tx.nested((inner) => add(inner, "bad", 7 as never).catch(() => {}));
      });
      expect(await messageOf(committing)).toMatch(/a call of the outbox has failed/);
      expect(await stored()).toMatchObject({ orders: 0, rows: [] });
    });
  });
});
