// The real simulator runs in virtual time, between sources and builders that the test controls.
import { createTestCluster } from "mosaik/testing";
import { issueTicket } from "mosaik/tickets";
import { defineZone, zones } from "mosaik/zones";
import { expect, onTestFinished, test, vi } from "vitest";

const claims = { secretKey: new Uint8Array(32).fill(1), network: "test", class: "private-flow" };
// The definitions read the issuer when they are loaded.
vi.stubEnv("FLOW_ISSUER", (await issueTicket({ ...claims, peer: "any" })).issuer);
const { Orders, PrivateFlow, Submit } = await import("./definitions.ts");
const { runSimulator } = await import("./roles.ts");
vi.unstubAllEnvs();

const order = (account: string) => ({ account, nonce: 0, amount: 100 });
const alwaysOnline = { onlineWhen: { atLeast: 0 } };

async function setUpFlow() {
  const cluster = await createTestCluster({ dataNodes: 1, now: new Date() });
  // These two silence the simulator's progress reports.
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
  const addBuilder = async (region: string) => {
    const { node, zone } = await addMember("builder", `region=${region}`);
    const accounts: string[] = [];
    zone.serve(Submit, (orders) => {
      for (const { account } of orders) if (account !== "probe") accounts.push(account);
    });
    return { node, accounts };
  };
  const [east, west] = [await addBuilder("east"), await addBuilder("west")];
  const simulator = await addMember("simulator", "region=east");
  await runSimulator(simulator.node, simulator.zone);
  const source = (await addMember("source")).zone.produce(Orders, {
    requiredGroups: ["simulators"],
  });
  /** A call does not wait for the link to a preferred builder if another link is open, so this opens both. */
  const openLinks = async () => {
    await cluster.advance(2_000);
    const probe = [{ ...order("probe"), fee: 1 }];
    const results = await simulator.node.functions.callAll(simulator.zone.function(Submit), probe);
    expect(results).toMatchObject([{ ok: true }, { ok: true }]);
  };
  await openLinks();
  /** Lets the nodes learn of each other, and then passes orders through the pipeline. */
  const send = async (...accounts: string[]) => {
    await cluster.advance(2_000);
    for (const account of accounts) await source.send(order(account), { until: "queued" });
    await cluster.advanceUntil(source.flush(), { withinMs: 30_000 });
  };
  return { cluster, addNode, addMember, east, west, send, openLinks };
}

test("a simulator submits to the builder in its region, and to another only while that is down", async () => {
  const { cluster, east, west, send, openLinks } = await setUpFlow();
  await send("a", "b", "c", "d");
  cluster.partition([east.node]);
  await cluster.advance(15_000);
  await send("e", "f");
  cluster.heal();
  await cluster.advance(15_000);
  await openLinks();
  await send("h", "i", "j");
  expect(east.accounts.toSorted()).toEqual(["a", "b", "c", "d", "h", "i", "j"]);
  expect(west.accounts.toSorted()).toEqual(["e", "f"]);
});

test("a simulator ignores a source for as long as it has the tag `staging`", async () => {
  const { addMember, east, send } = await setUpFlow();
  const { node, zone } = await addMember("source", "staging");
  const staging = zone.produce(Orders);
  await send("ann");
  expect(staging.trySend(order("trial"))).toBe("offline");

  node.discovery.removeTags("staging");
  await staging.send(order("bob"));
  await staging.flush();
  expect(east.accounts).toEqual(["ann", "bob"]);
});

test.each(["ticket", "role"])(
  "a node without a %s can neither read nor add orders",
  async (lacking) => {
    const { addNode, addMember, east, west, send } = await setUpFlow();
    const intruder =
      lacking === "ticket"
        ? await addNode(["source", "simulator", "builder", "region=east"])
        : (await addMember("region=east")).node;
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
    expect([east.accounts.toSorted(), west.accounts, stolen]).toEqual([
      ["a", "b", "c", "d"],
      [],
      [],
    ]);
  },
);
