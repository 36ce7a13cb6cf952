import { expect, test } from "vitest";
import { bootstrapLimits } from "../../src/config.ts";
import type { AddressBook } from "../../src/index.ts";
import { Cluster, type ClusterNode, knownTo } from "../cluster.ts";

/** An address book in memory, which outlives its node. */
function bookOf(peers: readonly (readonly string[])[] = []): AddressBook {
  let stored = peers;
  return {
    load: async () => stored,
    save: async (now) => {
      stored = now;
    },
  };
}

test("two networks become one when a node of one connects to a node of the other", async () => {
  const cluster = new Cluster({ seed: 1 });
  const a = await cluster.start("a");
  await cluster.start("b", { seeds: ["a"] });
  const c = await cluster.start("c", { seeds: [] });
  const d = await cluster.start("d", { seeds: ["c"] });
  await cluster.world.run(5_000);
  expect(knownTo(a)).not.toContain(c.peer);
  expect(await cluster.world.settle(d.network.connect(a.address))).toBe(a.peer);
  await cluster.converge({ withinMs: 5_000 });
  await cluster.close();
});

test("an address without a node is refused, and not kept as a seed", async () => {
  const cluster = new Cluster({ seed: 2 });
  const a = await cluster.start("a");
  const later = cluster.addressOf("later");
  const refused = expect(a.network.connect(later)).rejects.toMatchObject({ retryable: true });
  await cluster.world.run(10_000);
  await refused;
  await cluster.start("later", { seeds: [] });
  await cluster.world.run(30_000);
  expect(knownTo(a)).toEqual([]);
  await cluster.close();
});

test("nodes with one DNS name for all of them find each other, in any order of their start", {
  tags: "slow",
}, async () => {
  const cluster = new Cluster({ seed: 3 });
  const [service, names] = ["/memory/1000", ["a", "b", "c", "d"]];
  cluster.names.set(
    service,
    names.map((name) => cluster.addressOf(name)),
  );
  await cluster.startAll(names, { seeds: [service] });
  await cluster.converge({ withinMs: 5_000 });
  await cluster.close();
});

test("halves that a DNS name led to apart join when it stands for both", async () => {
  const cluster = new Cluster({ seed: 4 });
  const service = "/memory/1000";
  cluster.names.set(service, [cluster.addressOf("a")]);
  await cluster.startAll(["a", "b"], { seeds: [service] });
  cluster.names.set(service, [cluster.addressOf("c")]);
  await cluster.startAll(["c", "d"], { seeds: [service] });
  await cluster.world.run(5_000);
  cluster.names.set(service, [cluster.addressOf("a"), cluster.addressOf("c")]);
  await cluster.converge({ withinMs: 40_000 });
  await cluster.close();
});

test("a node that restarts while its seed is down finds the others by its address book", async () => {
  const cluster = new Cluster({ seed: 5 });
  const seed = await cluster.start("seed");
  const options = { addressBook: bookOf() };
  const node = await cluster.start("node", { options });
  const other = await cluster.start("other");
  await cluster.converge({ withinMs: 5_000 });
  await cluster.world.run(10_000);
  cluster.kill(seed);
  cluster.kill(node);
  const again = await cluster.start("node", { options });
  await cluster.world.runUntil(() => knownTo(again).includes(other.peer), { withinMs: 10_000 });
  await cluster.close();
});

test("a node that is alone for a while keeps the addresses of its former peers", async () => {
  const cluster = new Cluster({ seed: 6 });
  const options = { addressBook: bookOf() };
  const node = await cluster.start("node", { seeds: [], options });
  const other = await cluster.start("other", { seeds: ["node"] });
  await cluster.converge({ withinMs: 5_000 });
  await cluster.world.run(10_000);
  await cluster.stop(other);
  await cluster.world.run(20_000);
  await cluster.stop(node);
  await cluster.start("other", { seeds: [] });
  await cluster.start("node", { seeds: [], options });
  await cluster.converge({ withinMs: 10_000 });
  await cluster.close();
});

test("of many seeds that were added at run time, the oldest that fails is forgotten first", {
  tags: "slow",
}, async () => {
  const cluster = new Cluster({ seed: 7 });
  const node = await cluster.start("node", { seeds: [] });
  const add = async (name: string): Promise<ClusterNode> => {
    const added = await cluster.start(name, { seeds: [] });
    await cluster.world.settle(node.network.connect(added.address));
    return added;
  };
  const [kept, lost] = [await add("kept"), await add("lost")];
  cluster.kill(lost);
  await cluster.world.run(10_000);
  for (let count = 1; count < bootstrapLimits.addedSeedsMax; count++) {
    const name = `/memory/${1000 + count}`;
    cluster.names.set(name, [kept.address]);
    await cluster.world.settle(node.network.connect(name));
  }
  cluster.names.clear();
  cluster.kill(kept);
  await cluster.world.run(10_000);
  await cluster.startAll(["kept", "lost"], { seeds: [] });
  await cluster.world.runUntil(() => knownTo(node).includes(kept.peer), { withinMs: 40_000 });
  await cluster.world.run(40_000);
  expect(knownTo(node)).not.toContain(lost.peer);
  await cluster.close();
});
