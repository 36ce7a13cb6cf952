import { jsonCodec, rawCodec } from "@mosaik/primitives";
import * as v from "valibot";
import { expect, test, vi } from "vitest";
import { z } from "zod";
import { closedError } from "../../src/client/requests.ts";
import { SpaceClient } from "../../src/client/space-client.ts";
import type { MapHandle } from "../../src/collections/map/map.ts";
import { defineCell, defineMap, defineOnce, defineSet } from "../../src/index.ts";
import { all, withClients } from "../clients.ts";

const Prices = defineMap("prices", { schema: z.number() });
const Files = defineMap("files", { schema: z.instanceof(Uint8Array), codec: rawCodec });

test("compareAndSet compares values, whatever bytes they are stored as", () =>
  withClients(async (a, b) => {
    const loose = await a.open(defineMap("users", { schema: z.record(z.string(), z.number()) }));
    await loose.set("ann", { age: 30, rank: 1 });
    expect(await loose.compareAndSet("ann", { rank: 1, age: 30 }, { age: 31 })).toBe(true);
    expect(await loose.compareAndSet("ann", { age: 30 }, { age: 32 })).toBe(false);

    // A later release has added a field, so it reads another value than the one that is stored.
    const User = z.object({ age: z.number(), rank: z.number().default(0) });
    const later = await b.open(defineMap("users", { schema: User }));
    expect(await later.compareAndSet("ann", await later.get("ann"), { age: 33 })).toBe(true);
  }));

test("a number that its schema would convert is not incremented", () =>
  withClients(async (a) => {
    const Cents = z.number().transform((euros) => euros * 100);
    const cents = await a.open(defineMap("cents", { schema: Cents }));
    await expect(cents.increment("nail")).rejects.toHaveProperty("detail", "converting-schema");
    const texts = await a.open(
      defineMap("texts", { schema: z.coerce.string() as z.ZodType as z.ZodNumber }),
    );
    await expect(texts.increment("nail")).rejects.toThrow("its schema converts numbers");
  }));

test("concurrent increments from several nodes all count, and stop at the schema's bound", () =>
  withClients(async (a, b) => {
    const Stock = defineMap("stock", { schema: z.number().int().min(0), codec: jsonCodec });
    const [first, second] = [await a.open(Stock), await b.open(Stock)];
    await first.set("nail", 5);
    const takes = [first, second, first, second, first, second, first].map((stock) =>
      stock.increment("nail", -1).catch((error) => error.data.reason),
    );
    expect((await Promise.all(takes)).sort()).toEqual([
      0,
      1,
      2,
      3,
      4,
      "out-of-range",
      "out-of-range",
    ]);
    await expect(first.increment("nail", 0.5)).rejects.toThrow("accepts only integers");
    await expect(first.increment("nail", 4, { max: 3 })).rejects.toThrow(
      'collection "stock": cannot increment: 0 + 4 would not be at most 3',
    );
    expect(await second.get("nail")).toBe(0);
  }));

test("an increment never breaks a value in silence", () =>
  withClients(async (node) => {
    const refused = (reason: string) => ({ code: "REJECTED", data: { reason } });
    const names = await node.open(defineMap("names", { schema: v.string() }));
    await names.set("ann", "Ann");
    await expect(names.increment("ann")).rejects.toMatchObject(refused("not-a-number"));
    await expect(names.increment("bob")).rejects.toMatchObject(refused("missing"));

    const prices = await node.open(Prices);
    await prices.setMany([
      ["float", 1e308],
      ["integer", Number.MAX_SAFE_INTEGER],
    ]);
    await expect(prices.increment("float", 1e308)).rejects.toMatchObject(refused("out-of-range"));
    await expect(prices.increment("integer")).rejects.toMatchObject(refused("out-of-range"));
    await expect(prices.increment("nail", Number.NaN)).rejects.toThrow(RangeError);

    const seats = await node.open(
      defineCell("seats", { schema: v.pipe(v.number(), v.minValue(0)) }),
    );
    await seats.set(0);
    await expect(seats.increment(-1)).rejects.toMatchObject(refused("out-of-range"));
    expect(await seats.increment(1)).toBe(1);
  }));

test("bad input names the collection, changes nothing, and fails no other request", () =>
  withClients(async (node) => {
    const [prices, files] = [await node.open(Prices), await node.open(Files)];
    const before = prices.set("nail", 1);
    const failures = [
      prices.set("nail", "3" as never),
      prices.set(7 as never, 3),
      prices.get(undefined as never),
      prices.set("x".repeat(2_000), 3),
      prices.setMany([
        ["screw", 1],
        ["bolt", undefined as never],
      ]),
      prices.increment("nail", 1, { max: 1 }),
      ...[0, -1, 0.5, Number.NaN, Infinity].map((ttlMs) => prices.set("nail", 3, { ttlMs })),
      prices.set("nail", 3, { ttlMs: 5, keepTtl: true }),
      node.open(defineSet("prices", { schema: z.string() })),
    ].map((call) => expect(call).rejects.toThrow('"prices"'));
    const large = files.setMany([
      ["small", new Uint8Array(1)],
      ["large", new Uint8Array(600_000)],
    ]);
    await expect(large).rejects.toThrow('the value for "large" in "files" has 600001 bytes');
    await Promise.all([before, ...failures, prices.set("pin", 2)]);
    expect(await all(prices)).toEqual([
      ["nail", 1],
      ["pin", 2],
    ]);
    expect(await files.size()).toBe(0);
    await expect(prices.set("nail", 3, { ttl: 5 } as never)).rejects.toThrow('mean "ttlMs"?');
    await expect(prices.deleteMany("nail")).rejects.toThrow(TypeError);
    expect(() => defineMap("prices", {} as never)).toThrow("must be a schema");
  }));

test("a value of 500 KiB can be written, compared, watched and read", { tags: "slow" }, () =>
  withClients(async (a, b) => {
    const files = await a.open(Files);
    const [ones, twos] = [new Uint8Array(500 * 1_024).fill(1), new Uint8Array(500 * 1_024).fill(2)];
    using copy = await (await b.open(Files)).replica();
    await files.setMany(["a", "b", "c", "d", "e"].map((key) => [key, ones]));
    const changes = copy.changes();
    expect(await files.compareAndSet("a", ones, twos)).toBe(true);
    while (copy.get("a")?.[0] !== 2) await changes.next();
    const found = await files.getMany(["a", "b", "none", "c", "d", "e"]);
    expect(found.map((file) => file?.at(-1))).toEqual([2, 1, undefined, 1, 1, 1]);
  }),
);

test(
  "many entries are written in parts and read in pages, in both directions",
  { tags: "slow" },
  () =>
    withClients(async (node) => {
      const Seats = defineMap("seats", {
        key: z.tuple([z.string(), z.number()]),
        schema: z.number(),
      });
      const seats = await node.open(Seats);
      const numbers = [...Array(1_100).keys()];
      await seats.setMany(numbers.map((number) => [["hall", number], number]));
      await seats.set(["hallway", 0], -1);
      expect(await all(seats.values({ prefix: ["hall"] }))).toEqual(numbers);
      const last = seats.values({ prefix: ["hall"], reverse: true, limit: 1_050 });
      expect(await all(last)).toEqual(numbers.toReversed().slice(0, 1_050));
      expect(await seats.deleteMany(numbers.map((number) => ["hall", number]))).toBe(1_100);
    }),
);

test("setMany says how far it came if a later part fails", () =>
  withClients(async (node) => {
    const prices = await node.open(Prices);
    const entries = Array.from({ length: 2_001 }, (_, number) => [`${number}`, 1] as const);
    vi.spyOn(node.data.client.inSpace(), "submit")
      .mockImplementationOnce(SpaceClient.prototype.submit)
      .mockImplementationOnce(SpaceClient.prototype.submit)
      .mockImplementationOnce(({ failed }) => failed(closedError()));
    await expect(prices.setMany(entries)).rejects.toMatchObject({
      code: "CLOSED",
      data: { written: 2_000 },
    });
  }));

test("the same methods work in a transaction, and keep their TTLs", () =>
  withClients(async (node) => {
    const Tags = defineSet("tags", { schema: z.string() });
    const prices = await node.open(Prices);
    await prices.set("nail", 1, { ttlMs: 60_000 });
    await node.transaction(async (tx) => {
      const mine = tx.open(Prices);
      expect(await mine.increment("nail", 2)).toBe(3);
      expect(await mine.compareAndSet("nail", 3, 4)).toBe(true);
      expect(await mine.setIfAbsent("pin", 5)).toBe(true);
      expect(await all(mine.values())).toEqual([4, 5]);
      expect(await tx.open(Tags).addMany(["new", "new"], { ttlMs: 60_000 })).toBe(1);
    });
    expect(await prices.getMany(["nail", "pin"])).toEqual([4, 5]);
    expect(await prices.ttl("nail")).toBeLessThan(60_000);
    expect(await (await node.open(Tags)).ttl("new")).toBeLessThanOrEqual(60_000);
  }));

test("an increment keeps the bounds of a number inside a union or an intersection", () =>
  withClients(async (node) => {
    const schemas = [
      z.number().min(0).max(5).nullable(),
      z.int().min(0).max(5).meta({ id: "stock" }).nullish(),
      z.union([z.literal("none"), z.literal(0), z.number().gt(0).lt(5), z.literal(5)]),
      z.number().min(0).and(z.number().lt(6)),
    ];
    for (const schema of schemas) {
      const stock = await node.open(defineCell<unknown>("stock", { schema }));
      await stock.set(1);
      const results: unknown[] = [];
      for (const by of [-2, -1, 6, 5]) {
        results.push(await stock.increment(by).catch((error) => error.data.reason));
      }
      expect(results).toEqual(["out-of-range", 0, "out-of-range", 5]);
    }
  }));

test("the bounds of a range are normalized if they are whole keys, and a prefix must be normalized already", () =>
  withClients(async (node) => {
    const key = z.tuple([z.string().toLowerCase(), z.number()]);
    const orders = await node.open(defineMap("orders", { key, schema: z.number() }));
    await orders.set(["Ann", 1], 1);
    expect(await all(orders.values({ start: ["Ann", 0], end: ["Ann", 9] }))).toEqual([1]);
    expect(await all(orders.values({ start: ["ann"], end: ["b"] }))).toEqual([1]);

    const names = await node.open(defineSet("names", { schema: z.string().trim() }));
    await names.addMany(["new york", "newton"]);
    expect(await all(names.values({ prefix: "new " }))).toEqual(["new york"]);
    expect(() => names.values({ prefix: " new" })).toThrow('no key can begin with " new"');
    expect(await all(names.values({ start: " newton" }))).toEqual(["newton"]);
  }));

test("a transaction writes nothing if a call has failed and nobody has handled its error", () =>
  withClients(async (node, _other, cluster) => {
    const prices = await node.open(Prices);
    await prices.set("pin", 1);
    const Strict = defineMap("prices", { schema: z.number().min(2) });
    const mistakes: [string, (mine: MapHandle<string, number>) => unknown][] = [
      ["INVALID_VALUE", (mine) => mine.set("screw", 1)],
      ["INVALID_VALUE", (mine) => mine.set("screw", 1).then(() => {})],
      ["TOO_LARGE", (mine) => mine.delete("x".repeat(2_000))],
      ["REJECTED", (mine) => mine.increment("screw", -1)],
      ["UNREADABLE_VALUE", (mine) => mine.get("pin")],
    ];
    for (const [code, mistake] of mistakes) {
      for (const goesOn of [false, true]) {
        const forgetful = node.transaction(async (tx) => {
          void tx.open(Strict).set("nail", 3);
          void mistake(tx.open(Strict));
          if (goesOn) await cluster.sleep(100);
        });
        await expect(forgetful).rejects.toMatchObject({ code });
      }
    }
    expect(await prices.has("nail")).toBe(false);

    await node.transaction(async (tx) => {
      const refused = tx.open(Strict).set("screw", 1);
      await tx.open(Strict).increment("nail", 3);
      try {
        await refused;
      } catch {
        await tx.open(Strict).set("screw", 2);
      }
    });
    expect(await prices.getMany(["nail", "screw"])).toEqual([3, 2]);
  }));

test("a handle is refused in the place of its definition", () =>
  withClients(async (node) => {
    const handle = (await node.open(Prices)) as never;
    const message = "open() must be a definition made by defineMap()";
    await expect(node.open(handle)).rejects.toThrow(message);
    await expect(node.transaction((tx) => tx.open(handle))).rejects.toThrow(message);
  }));

test("waitFor waits for the first value, or says why it stopped waiting", { tags: "slow" }, () =>
  withClients(async (a, b, cluster) => {
    const Currency = defineOnce("currency", { schema: z.string() });
    const [writer, reader] = [await a.open(Currency), await b.open(Currency)];
    const giveUp = new AbortController();
    const [patient, impatient] = [reader.waitFor(), reader.waitFor({ signal: giveUp.signal })];
    await cluster.sleep(100);
    giveUp.abort(new Error("enough"));
    await expect(impatient).rejects.toThrow("enough");
    await writer.setIfAbsent("EUR");
    expect([await patient, await writer.waitFor()]).toEqual(["EUR", "EUR"]);
  }),
);
