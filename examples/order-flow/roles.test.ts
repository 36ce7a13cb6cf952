// The real simulator and builders run in virtual time, with sources that the test controls.
import { createGroupKey } from "mosaik";
import { createTestCluster } from "mosaik/testing";
import { issueTicket } from "mosaik/tickets";
import { defineZone, zones } from "mosaik/zones";
import { expect, onTestFinished, test, vi } from "vitest";
import { Chain } from "./chain.ts";
import { Blocks } from "./publish.ts";

const claims = { secretKey: new Uint8Array(32).fill(1), network: "test", class: "private-flow" };
// The definitions read the issuer when they are loaded.
vi.stubEnv("FLOW_ISSUER", (await issueTicket({ ...claims, peer: "any" })).issuer);
const { Orders, PrivateFlow, Submit } = await import("./definitions.ts");
const { buildBlocks, runSimulator } = await import("./roles.ts");
vi.unstubAllEnvs();

const order = (account: string) => ({ account, nonce: 0, amount: 100 });
const alwaysOnline = { onlineWhen: { atLeast: 0 } };

async function setUpFlow() {
  const cluster = await createTestCluster({ dataNodes: 1, now: new Date() });
  // These two silence the progress reports.
  const log = vi.spyOn(console, "log").mockImplementation(() => {});
  vi.useFakeTimers({ toFake: ["setInterval"] });
  onTestFinished(async () => {
    vi.useRealTimers();
    log.mockRestore();
    await cluster.close();
  });
  const addNode = (tags: string[]) =>
    cluster.addNode({ tags, hasDisk: tags.includes("builder"), services: { zones: zones() } });
  const addMember = async (...tags: string[]) => {
    const node = await addNode(tags);
    node.discovery.addTicket((await issueTicket({ ...claims, peer: node.peer })).ticket);
    return { node, zone: await node.zones.join(PrivateFlow) };
  };
  const options = { key: createGroupKey(), founders: 3 };
  const addBuilder = async () => {
    const { node, zone } = await addMember("builder");
    const chain = await node.groups.join(Chain, options);
    void buildBlocks(node, zone, chain, (ms) => node.sleep(ms));
    return { node, chain };
  };
  const builders = [await addBuilder(), await addBuilder(), await addBuilder()];
  const leader = await cluster.advanceUntil(
    Promise.any(builders.map((builder) => builder.chain.when.isLeader().then(() => builder))),
  );
  const simulator = await addMember("simulator");
  await runSimulator(simulator.node, simulator.zone);
  const source = (await addMember("source")).zone.produce(Orders, {
    requiredGroups: ["simulators"],
  });
  /** Lets the nodes learn of each other, and then passes orders through the pipeline. */
  const send = async (...accounts: string[]) => {
    await cluster.advance(2_000);
    for (const account of accounts) await source.send(order(account), { until: "queued" });
    await cluster.advanceUntil(source.flush(), { withinMs: 30_000 });
  };
  const blocks = await simulator.node.open(Blocks);
  /** The accounts of the orders that are in the event log now. */
  const published = async () => {
    const { nextOffset } = await blocks.status();
    const accounts: string[] = [];
    if (nextOffset === 0) return accounts;
    for await (const { offset, value: block } of blocks.read()) {
      accounts.push(...block.orders.map(({ account }) => account));
      if (offset === nextOffset - 1) break;
    }
    return accounts.toSorted();
  };
  return { cluster, addNode, addMember, builders, leader, send, published };
}

test("a builder that closes finishes its block, and its successor takes the next orders", {
  tags: "slow",
}, async () => {
  const { cluster, builders, leader, send, published } = await setUpFlow();
  await send("a", "b");
  expect(await published()).toEqual([]);
  const { term } = leader.chain.status.value;
  const follower = builders.find((builder) => builder !== leader);
  const sealed = async () => {
    for await (const { value } of follower?.chain.watch("status") ?? [])
      if (value.height > 0 && value.unpublished === 0) return follower?.chain.status.value.term;
    return undefined;
  };
  const [termOfBlock] = await cluster.advanceUntil(Promise.all([sealed(), leader.node.close()]));
  expect(termOfBlock).toBe(term);

  await send("c");
  await cluster.advance(1_000);
  expect(await published()).toEqual(["a", "b", "c"]);
});

test("a simulator ignores a source for as long as it has the tag `staging`", async () => {
  const { cluster, addMember, send, published } = await setUpFlow();
  const { node, zone } = await addMember("source", "staging");
  const staging = zone.produce(Orders);
  await send("ann");
  expect(staging.trySend(order("trial"))).toBe("offline");

  node.discovery.removeTags("staging");
  await staging.send(order("bob"));
  await staging.flush();
  await cluster.advance(1_000);
  expect(await published()).toEqual(["ann", "bob"]);
});

test.each(["ticket", "role"])(
  "a node without a %s can neither read nor add orders",
  { tags: "slow" },
  async (lacking) => {
    const { cluster, addNode, addMember, send, published } = await setUpFlow();
    const intruder =
      lacking === "ticket"
        ? await addNode(["source", "simulator", "builder"])
        : (await addMember()).node;
    // An intruder does not apply the rules to itself.
    const zone = await intruder.zones.join(defineZone(PrivateFlow.name, { join: () => true }));
    const consumer = zone.consume(Orders);
    const producer = zone.produce(Orders, alwaysOnline);
    await expect(zone.call(Submit, [{ ...order("eve"), fee: 0 }])).rejects.toThrow("not-allowed");
    const stolen: string[] = [];
    zone.serve(Submit, (orders) => void stolen.push(...orders.map(({ account }) => account)));

    await send("a", "b", "c");
    expect([consumer.totals.items, ...consumer.refusals.values()]).toEqual([0, "not-allowed"]);
    await producer.send(order("eve"));
    await send("d");
    await cluster.advance(1_000);
    expect([await published(), stolen]).toEqual([["a", "b", "c", "d"], []]);
  },
);
