import { expect, it } from "vitest";
import { z } from "zod";
import { SimulatedNetwork } from "../../discovery/test/simulated-network.ts";
import {
  type Consumer,
  createGroupKey,
  createNode,
  defineFunction,
  defineMap,
  defineStream,
  discovery,
  functions,
  groups,
  stores,
  streams,
} from "../src/index.ts";

const Ticks = defineStream<number>("ticks");
const Double = defineFunction<number, number>("double");
const Notes = defineMap({
  name: "notes",
  durability: "memory",
  key: z.string(),
  value: z.string(),
});

const services = (catalog: "full" | "partial") => ({
  ...{ discovery: discovery({ catalog }), streams: streams(), functions: functions() },
  ...{ groups: groups(), stores: stores() },
});

it("a node with a partial catalog joins the store that exists, however slow its source is", async () => {
  const network = new SimulatedNetwork();
  await network.run(async () => {
    const key = createGroupKey();
    const hub = await network.start(services("full"));
    const [first, second] = [
      await network.start(services("partial")),
      await network.start(services("partial")),
    ];
    await (await first.stores.writer(Notes, { key })).set("first", "here");
    await network.until(() => second.discovery.joined.value);

    const cut = network.memory.partition([hub.peer], [second.peer]);
    const notes = await second.stores.writer(Notes, { key });
    await network.sleep(60_000);
    expect(notes.when.online().met).toBe(false);
    cut[Symbol.dispose]();
    await network.within(20_000, notes.when.online());
    expect(notes.get("first")).toBe("here");
  });
});

it("consumers with partial catalogs form a tree", async () => {
  const network = new SimulatedNetwork();
  await network.run(async () => {
    await network.start(services("full"));
    const source = await network.start(services("partial"));
    const producer = source.streams.produce(Ticks, { fanout: "tree" });
    const consumers: Consumer<number>[] = [];
    for (let count = 0; count < 12; count++) {
      consumers.push((await network.start(services("partial"))).streams.consume(Ticks));
    }
    await network.until(() => producer.consumers.length === 12);
    const sent = () => producer.consumers.reduce((sum, { items }) => sum + items, 0);
    const sendToAll = async (item: number): Promise<void> => {
      await producer.send(item);
      for (const consumer of consumers) expect(await consumer.receive()).toBe(item);
    };
    await sendToAll(1);
    await network.sleep(20_000);
    const before = sent();
    await sendToAll(2);
    expect(sent() - before).toBe(8);
  });
});

it("nodes with partial catalogs call each other over sockets, and know no others", async () => {
  const options = { network: "partial", listen: ["127.0.0.1:0"] };
  await using hub = await createNode(options);
  const start = () => createNode({ ...options, seeds: [hub.invite()], catalog: "partial" });
  await using handler = await start();
  await using caller = await start();
  await using _bystander = await start();
  await hub.discovery.when.discovered({ atLeast: 3 });
  handler.functions.serve(Double, (n) => 2 * n);
  expect(await caller.functions.call(Double, 21)).toBe(42);
  const known = [...caller.discovery.catalog.value.peers.keys()];
  expect(known.sort()).toEqual([hub.peer, handler.peer].sort());
});
