import { rawCodec } from "@mosaik/primitives";
import { expect, expectTypeOf, it } from "vitest";
import { z } from "zod";
import { SimulatedNetwork } from "../../discovery/test/simulated-network.ts";
import {
  dataNode,
  discovery,
  functions,
  groups,
  keyspaceClient,
  streams,
  views,
} from "../src/advanced.ts";
import {
  createGroupKey,
  defineCell,
  defineFunction,
  defineList,
  defineMachine,
  defineMap,
  definePriorityQueue,
  defineQueue,
  defineStream,
  defineView,
  itemsOf,
} from "../src/index.ts";
import { defineZone, zones } from "../src/zones/index.ts";

/** Accepts cents as they are, and euros as text. */
const cents = z.union([z.number(), z.string().transform((euros) => Number(euros) * 100)]);
/** Its input and output have different types, so the compiler checks which one each side has. */
const Price = z.object({ price: cents });

const start = (network: SimulatedNetwork, founders: "this-node" | "another-node") =>
  network.start({
    discovery: discovery(),
    streams: streams(),
    functions: functions(),
    groups: groups({ storage: "memory" }),
    dataNode: dataNode({ founders }),
    ...keyspaceClient(),
    views: views(),
    zones: zones(),
  });
type TestNode = Awaited<ReturnType<typeof start>>;

function withTwoNodes(
  test: (one: TestNode, other: TestNode, network: SimulatedNetwork) => Promise<void>,
): Promise<void> {
  const network = new SimulatedNetwork();
  return network.run(async () =>
    test(await start(network, "this-node"), await start(network, "another-node"), network),
  );
}

async function take<Item>(items: AsyncIterable<Item>, count: number): Promise<Item[]> {
  const taken: Item[] = [];
  for await (const item of items) if (taken.push(item) === count) break;
  return taken;
}

it("consumers, filters, keys, late consumers and views of a stream see items normalized", () =>
  withTwoNodes(async (shop, bank, network) => {
    const keys = new Set<number>();
    const partitionBy = ({ price }: { price: number }): number => keys.add(price).size;
    const Prices = defineStream("prices", { schema: Price, partitionBy });
    const Total = defineView("total", {
      from: Prices,
      acceptPartial: true,
      key: () => "all",
      initial: () => 0,
      reduce: (total, { price }) => total + price,
    });
    const all = bank.streams.consume(Prices);
    const dear = bank.streams.consume(Prices, { filter: { price: { $gte: 600 } } });
    const live: unknown[] = [];
    bank.streams.work(Prices, "tills", (item) => live.push(item));
    const producer = shop.streams.produce(Prices, {
      recent: {},
      initialState: () => [{ price: "9" }],
    });
    await network.sleep(2_000);
    await producer.send({ price: "5" });
    expect(producer.trySend({ price: "6" })).toBe("sent");
    // @ts-expect-error producers send the input type
    await expect(producer.send({ price: true })).rejects.toThrow("price: Invalid input");

    const both = [{ price: 500 }, { price: 600 }];
    expect(await take<{ price: number }>(all, 2)).toEqual(both);
    expect(await take(dear, 1)).toEqual([{ price: 600 }]);
    await network.sleep(1_000);
    expect(live).toEqual(both);
    expect([...keys]).toEqual([500, 600]);
    expect(await take(bank.streams.consume(Prices, { start: "first" }), 2)).toEqual(both);
    const late = bank.streams.consume(Prices, { start: "first", filter: { price: { $gte: 600 } } });
    expect(await take(late, 1)).toEqual([{ price: 600 }]);
    const initial = bank.streams.consume(Prices, { start: "initial-state", merge: true });
    expect(await take(initial, 1)).toEqual([{ price: 900 }]);
    const total = bank.views.fold(Total, { producers: "one" });
    await network.sleep(10_000);
    expect(total.get("all")).toBe(900); // the initial state stands for both items
  }));

it("inputs, outputs, items and errors of a function are normalized", () =>
  withTwoNodes(async (shop, bank) => {
    const keys: number[] = [];
    const Quote = defineFunction("quote", {
      input: Price,
      output: Price,
      errors: { TooDear: Price },
      shardBy: ({ price }) => String(keys.push(price)),
    });
    shop.functions.serve(Quote, ({ price }) => {
      if (price > 500) throw Quote.error("TooDear", { price: "7" });
      return { price: String(price + 1) };
    });
    const quote = await bank.functions.call(Quote, { price: "5" });
    expectTypeOf(quote).toEqualTypeOf<{ price: number }>();
    expect(quote).toEqual({ price: 50_100 });
    const error = await bank.functions.call(Quote, { price: "6" }).catch((it: unknown) => it);
    expect(Quote.isError(error, "TooDear") && error.data.price).toBe(700);
    expect(keys).toEqual([500, 600]);
    // @ts-expect-error callers give the input type
    await expect(bank.functions.call(Quote, { price: true })).rejects.toThrow(
      "price: Invalid input",
    );

    const Echo = defineFunction("echo", { input: itemsOf(Price), output: itemsOf(Price) });
    shop.functions.serve(Echo, async function* (items) {
      for await (const { price } of items) yield { price: String(price + 1) };
    });
    const given = (async function* () {
      yield { price: "5" };
    })();
    expect(await take(await bank.functions.call(Echo, given), 1)).toEqual([{ price: 50_100 }]);
  }));

it("an error that a handler passes on from another handler keeps its data", () =>
  withTwoNodes(async (shop, bank) => {
    const Forward = defineFunction("forward", {
      input: z.number(),
      errors: { TooDear: z.object({ limit: cents }) },
    });
    shop.functions.serve(Forward, async (hops) => {
      if (hops === 0) throw Forward.error("TooDear", { limit: "5" });
      await shop.functions.call(Forward, hops - 1);
    });
    await expect(bank.functions.call(Forward, 2)).rejects.toHaveProperty("data", { limit: 500 });
  }));

it("items and calls in a zone are normalized", () =>
  withTwoNodes(async (shop, bank) => {
    const Trading = defineZone("trading", { join: () => true });
    const [atShop, atBank] = [await shop.zones.join(Trading), await bank.zones.join(Trading)];
    const Read = defineFunction("read", { input: Price, output: z.number() });
    atShop.serve(Read, ({ price }) => price);
    expect(await atBank.call(Read, { price: "5" })).toBe(500);
    const Prices = defineStream("prices", { schema: Price });
    const consumer = atBank.consume(Prices);
    await atShop.produce(Prices).send({ price: "5" });
    expect(await take(consumer, 1)).toEqual([{ price: 500 }]);
  }));

it("a machine gets commands that are normalized", () =>
  withTwoNodes(async (shop) => {
    const machine = defineMachine("till", {
      initial: () => ({}),
      commands: { sell: Price },
      apply: { sell: (_state, { price }) => price },
    });
    const till = await shop.groups.join(machine, { key: createGroupKey(), founders: 1 });
    expect(await till.execute("sell", { price: "5" })).toBe(500);
  }));

it("values of collections are normalized, and compareAndSet expects what was read", () =>
  withTwoNodes(async (shop, bank) => {
    const Prices = defineMap("prices", { schema: cents });
    const prices = await shop.open(Prices);
    await prices.setMany([
      ["nail", "5"],
      ["house", "500"],
    ]);
    expect(await prices.compareAndSet("nail", 5, "6")).toBe(false);
    expect(await prices.compareAndSet("house", 500, "6")).toBe(false);
    expect(await prices.compareAndSet("nail", 500, "6")).toBe(true);
    await shop.transaction((tx) => tx.open(Prices).set("saw", "7"));
    const copy = await (await bank.open(Prices)).replica();
    expect(Object.fromEntries(copy.entries())).toEqual({ nail: 600, house: 50_000, saw: 700 });

    const init = { schema: Price };
    const [five, six, read] = [{ price: "5" }, { price: "6" }, { price: 500 }];
    const cell = await shop.open(defineCell("cell", init));
    await cell.set(five);
    await cell.compareAndSet(read, six);
    const list = await shop.open(defineList("list", init));
    await list.push(five);
    await list.compareAndSet(0, read, six);
    const ranking = await shop.open(definePriorityQueue("ranking", init));
    await ranking.set("a", five, { priority: 1 });
    await ranking.compareAndSet("a", read, six);
    const values = [await cell.get(), await list.at(0), (await ranking.popMin())?.value];
    expect(values).toEqual([{ price: 600 }, { price: 600 }, { price: 600 }]);
  }));

it("jobs and their results are normalized", () =>
  withTwoNodes(async (shop) => {
    const orders = await shop.open(defineQueue("orders", { schema: Price, result: Price }));
    orders.work(({ price }) => ({ price: String(price + 1) }));
    expect(await orders.waitFor(await orders.add({ price: "5" }))).toEqual({ price: 50_100 });
  }));

it("a value with 200 KiB of bytes is stored, and readers cannot change what was committed", () =>
  withTwoNodes(async (shop) => {
    const schema = z.object({ data: z.instanceof(Buffer) });
    const photos = await shop.open(defineMap("photos", { schema }));
    const data = Buffer.alloc(200 * 1_024, 200);
    await photos.set("cat", { data });
    (await photos.get("cat"))?.data.fill(0);
    expect((await photos.get("cat"))?.data.equals(data)).toBe(true);

    const raw = await shop.open(
      defineCell("raw", { schema: z.custom<Uint8Array>(), codec: rawCodec }),
    );
    await raw.set(data);
    (await raw.get())?.fill(0);
    expect((await raw.get())?.[0]).toBe(200);
  }));

it(
  "changing a date, a map or bytes in a value from a replica does not affect later reads",
  { tags: "slow" },
  () =>
    withTwoNodes(async (shop) => {
      const things = await shop.open(defineMap("things", { schema: z.any() }));
      const create = () => ({ at: [new Date(1)], seen: new Map(), bytes: Uint8Array.of(1) });
      await things.set("mutable", create());
      const copy = await things.replica();
      const read = copy.get("mutable");
      read.at[0].setTime(9);
      read.seen.set(1, 1);
      read.bytes.fill(9);
      expect(copy.get("mutable")).toEqual(create());
    }),
);
