/** @module-tag slow */

import { digest, type PeerId } from "@mosaik/primitives";
import { expect, test } from "vitest";
import type { DiscoveryEvent } from "../../src/discovery.ts";
import { Cluster, type ClusterNode, entryOf, knownTo, warnings } from "../cluster.ts";

const names = (count: number) => Array.from({ length: count }, (_, index) => `n${index}`);

/** The events of a node from now on. */
function record(node: ClusterNode): DiscoveryEvent[] {
  const events: DiscoveryEvent[] = [];
  void (async () => {
    for await (const event of node.discovery.events()) events.push(event);
  })();
  return events;
}

const departures = (events: readonly DiscoveryEvent[]) =>
  events.flatMap((event) => (event.kind === "departed" ? [event.reason] : []));

async function running(seed: number, count: number) {
  const cluster = new Cluster({ seed });
  const nodes = await cluster.startAll(names(count));
  await cluster.converge({ withinMs: 5_000 });
  await cluster.world.run(2_000);
  return { cluster, nodes, world: cluster.world };
}

test("two nodes with one seed know each other within a second", async () => {
  const cluster = new Cluster({ seed: 1 });
  const [a, b] = await cluster.startAll(["a", "b"]);
  expect(await cluster.converge({ withinMs: 1_000 })).toBeLessThan(1_000);
  expect(a && knownTo(a)).toEqual([b?.peer]);
  expect(b && knownTo(b)).toEqual([a?.peer]);
  await cluster.close();
});

test("ten nodes that know only one all know each other within ten seconds", async () => {
  const cluster = new Cluster({ seed: 2 });
  await cluster.startAll(names(11));
  expect(await cluster.converge({ withinMs: 10_000 })).toBeLessThan(2_000);
  await cluster.close();
});

test("eight nodes that start at one moment know each other within a second", async () => {
  const cluster = new Cluster({ seed: 3 });
  await cluster.startAll(names(8));
  expect(await cluster.converge({ withinMs: 1_000 })).toBeLessThan(1_000);
  await cluster.close();
});

test("an entry that was fed by hand is where a sync can begin", async () => {
  const cluster = new Cluster({ seed: 4 });
  const n0 = await cluster.start("n0", { tags: ["a", "b", "c"], seeds: [] });
  const n1 = await cluster.start("n1", { seeds: [] });
  n0.discovery.offer("stream.producer", digest("test", "stream"));
  await cluster.world.run(5_000);
  expect([knownTo(n0), knownTo(n1)]).toEqual([[], []]);
  expect(n1.discovery.addEntry(n0.discovery.signedEntry)).toMatchObject({ ok: true });
  expect(knownTo(n1)).toEqual([n0.peer]);
  await cluster.world.settle(n1.discovery.sync(n0.peer));
  expect(knownTo(n0)).toEqual([n1.peer]);
  expect(entryOf(n1, n0)?.tags).toEqual(new Set(["a", "b", "c"]));
  expect(n1.discovery.catalog.value.offering("stream.producer", digest("test", "stream"))).toEqual([
    entryOf(n1, n0),
  ]);
  await cluster.close();
});

test("a sync with an unknown peer fails and says so", async () => {
  const { cluster, nodes, world } = await running(5, 2);
  const stranger = digest("test", "unknown peer") as ClusterNode["peer"];
  await expect(
    world.settle(nodes[0]?.discovery.sync(stranger) ?? Promise.resolve()),
  ).rejects.toMatchObject({ code: "UNAVAILABLE", retryable: true });
  await cluster.close();
});

test("a wait for a sync ends when its signal aborts", async () => {
  const { cluster, nodes, world } = await running(6, 2);
  const [n0, n1] = nodes as [ClusterNode, ClusterNode];
  cluster.memory.freeze(n1.peer);
  const stop = new AbortController();
  const waiting = n0.discovery.sync(n1.peer, { signal: stop.signal });
  stop.abort(new Error("enough"));
  await expect(world.settle(waiting)).rejects.toThrow("enough");
  cluster.memory.thaw(n1.peer);
  await cluster.close();
});

test("nodes of different networks never learn of each other", async () => {
  const cluster = new Cluster({ seed: 7 });
  const ones = [
    await cluster.start("a0", { network: "one" }),
    await cluster.start("a1", { network: "one", seeds: ["a0", "b0"] }),
  ];
  const twos = [
    await cluster.start("b0", { network: "two", seeds: ["a0", "a1"] }),
    await cluster.start("b1", { network: "two", seeds: ["b0", "a0"] }),
    await cluster.start("b2", { network: "two", seeds: ["b0"] }),
  ];
  await cluster.converge({ withinMs: 5_000, among: ones });
  await cluster.converge({ withinMs: 5_000, among: twos });
  await cluster.world.run(60_000);
  for (const group of [ones, twos]) {
    for (const node of group) {
      const others = group.filter((other) => other !== node).map(({ peer }) => peer);
      expect(knownTo(node)).toEqual(others.sort());
    }
  }
  const [a0, b0] = [ones[0], twos[0]] as [ClusterNode, ClusterNode];
  expect(a0.discovery.addEntry(b0.discovery.signedEntry)).toMatchObject({
    ok: false,
    error: "foreign",
  });
  await cluster.close();
});

test("a node that closes is gone everywhere at once, and each is told", async () => {
  const cluster = new Cluster({ seed: 8 });
  const nodes = await cluster.startAll(names(3));
  const [n0, n1, n2] = nodes as [ClusterNode, ClusterNode, ClusterNode];
  const seen = [record(n0), record(n2)];
  await cluster.converge({ withinMs: 5_000 });
  await cluster.stop(n1);
  expect(await cluster.converge({ withinMs: 500 })).toBeLessThan(500);
  for (const events of seen) {
    expect(events.filter(({ kind }) => kind === "discovered")).toHaveLength(2);
    expect(events.at(-1)).toMatchObject({
      kind: "departed",
      entry: { peer: n1.peer },
      reason: "left",
    });
  }
  await cluster.close();
});

test("a node that leaves right after it joined sends its leave message, and is not checked", async () => {
  const { cluster, nodes, world } = await running(9, 8);
  const seen = nodes.map(record);
  for (let stayMs = 0; stayMs < 300; stayMs += 5) {
    const visitor = await cluster.start(`visitor-${stayMs}`);
    await world.run(stayMs);
    await cluster.stop(visitor);
    await world.run(500);
    for (const node of nodes) expect(entryOf(node, visitor), `after ${stayMs} ms`).toBe(undefined);
  }
  await world.run(5_000);
  for (const events of seen) {
    expect(events.length).toBeGreaterThan(20);
    expect(new Set(departures(events))).toEqual(new Set(["left"]));
  }
  await cluster.close();
});

test("a killed node of eight is noticed by all within two seconds, and its return too", async () => {
  for (const seed of [9, 10, 11, 12, 13]) {
    const { cluster, nodes } = await running(seed, 8);
    const victim = nodes[3] as ClusterNode;
    const seen = nodes.filter((node) => node !== victim).map(record);
    cluster.kill(victim);
    expect(await cluster.converge({ withinMs: 2_000 })).toBeLessThan(2_000);
    for (const events of seen) expect(departures(events)).toEqual(["unreachable"]);
    await cluster.start("n3");
    expect(await cluster.converge({ withinMs: 2_000 })).toBeLessThan(2_000);
    await cluster.close();
  }
});

test("a node that learns of a killed peer after the others removed it is told within two seconds", async () => {
  const { cluster, nodes, world } = await running(29, 6);
  const victim = nodes[3] as ClusterNode;
  const last = victim.discovery.signedEntry;
  cluster.kill(victim);
  await cluster.converge({ withinMs: 2_000 });
  const late = await cluster.start("late");
  await cluster.converge({ withinMs: 2_000 });
  await world.run(1_000);
  expect(late.discovery.addEntry(last)).toMatchObject({ ok: true });
  expect(await cluster.converge({ withinMs: 2_000 })).toBeLessThan(2_000);
  await cluster.close();
});

test("a node that is killed and back before anybody knew is taken for what it is now", async () => {
  const { cluster, nodes } = await running(14, 5);
  cluster.kill(nodes[2] as ClusterNode);
  await cluster.world.run(50);
  const back = await cluster.start("n2", { tags: ["again"] });
  const others = [...cluster.nodes.values()].filter((node) => node !== back);
  const isKnown = (node: ClusterNode) => entryOf(node, back)?.tags.has("again") === true;
  await cluster.world.runUntil(() => others.every(isKnown), { withinMs: 2_000 });
  await cluster.world.run(10_000);
  await cluster.converge({ withinMs: 1 });
  await cluster.close();
});

test("the seed too may die and come back", async () => {
  const { cluster, nodes } = await running(15, 6);
  cluster.kill(nodes[0] as ClusterNode);
  await cluster.converge({ withinMs: 2_000 });
  await cluster.world.run(30_000);
  await cluster.start("n0", { seeds: [] });
  expect(await cluster.converge({ withinMs: 20_000 })).toBeLessThan(20_000);
  await cluster.close();
});

test("nodes whose seed is not up yet find each other once it is", async () => {
  const cluster = new Cluster({ seed: 16 });
  cluster.addressOf("seed");
  await cluster.startAll(names(4));
  await cluster.world.run(60_000);
  await cluster.start("seed");
  expect(await cluster.converge({ withinMs: 20_000 })).toBeLessThan(20_000);
  await cluster.close();
});

test.each([
  ["nothing listens", "/memory/999", "test", "unreachable"],
  ["another network is", "seed", "other", "different-network"],
])(
  "a seed at which %s is a warning, once, with the reason",
  async (_, address, network, detail) => {
    const cluster = new Cluster({ seed: 29 });
    await cluster.start("seed");
    const { log, lines } = warnings();
    await cluster.start("lost", { seeds: [address], network, log });
    await cluster.world.run(300_000);
    expect(lines).toMatchObject([{ facts: { error: { detail } } }]);
    await cluster.close();
  },
);

test("a seed that is the node itself is left alone", async () => {
  const cluster = new Cluster({ seed: 17 });
  await cluster.startAll(["a", "b"], { seeds: ["a", "b"] });
  await cluster.converge({ withinMs: 1_000 });
  await cluster.world.run(60_000);
  await cluster.converge({ withinMs: 1 });
  await cluster.close();
});

test.each([60_000, 3_600_000])(
  "a node that comes back with its clock set back by %d ms is known again",
  async (backMs) => {
    const { cluster, nodes } = await running(18, 4);
    await cluster.world.run(20_000);
    cluster.kill(nodes[1] as ClusterNode);
    await cluster.world.run(100);
    const back = await cluster.start("n1", { skewMs: -backMs, tags: ["again"] });
    const others = [...cluster.nodes.values()].filter((node) => node !== back);
    const isKnown = (node: ClusterNode) => entryOf(node, back)?.tags.has("again") === true;
    await cluster.world.runUntil(() => others.every(isKnown), { withinMs: 5_000 });
    await cluster.converge({ withinMs: 5_000 });
    await cluster.world.run(400_000);
    await cluster.converge({ withinMs: 1 });
    await cluster.close();
  },
);

test("the two halves of a partition take each other for gone, and find each other again", async () => {
  const { cluster, nodes, world } = await running(19, 8);
  const [left, right] = [nodes.slice(0, 4), nodes.slice(4)];
  const peersOf = (half: readonly ClusterNode[]) => half.map(({ peer }) => peer);
  const cut = cluster.memory.partition(peersOf(left), peersOf(right));
  await Promise.resolve();
  await world.runUntil(
    () => [left, right].every((half) => half.every((node) => knownTo(node).length === 3)),
    { withinMs: 90_000 },
  );
  await world.run(30_000);
  cut[Symbol.dispose]();
  expect(await cluster.converge({ withinMs: 30_000 })).toBeLessThan(30_000);
  await cluster.close();
});

test("a short cut leaves no trace", async () => {
  const { cluster, nodes, world } = await running(20, 8);
  const cut = cluster.memory.partition(
    nodes.slice(0, 4).map(({ peer }) => peer),
    nodes.slice(4).map(({ peer }) => peer),
  );
  await world.run(8_000);
  cut[Symbol.dispose]();
  expect(await cluster.converge({ withinMs: 15_000 })).toBeLessThan(15_000);
  await world.run(120_000);
  await cluster.converge({ withinMs: 1 });
  await cluster.close();
});

test("a silent peer does not delay others", async () => {
  const { cluster, nodes } = await running(21, 6);
  const silent = nodes[2] as ClusterNode;
  cluster.memory.freeze(silent.peer);
  silent.clock.pause();
  const late = await cluster.start("late");
  const awake = [...cluster.nodes.values()].filter((node) => node !== silent);
  await cluster.world.runUntil(
    () => awake.every((node) => node === late || knownTo(node).includes(late.peer)),
    { withinMs: 2_000 },
  );
  await cluster.converge({ withinMs: 30_000, among: awake });
  cluster.memory.thaw(silent.peer);
  silent.clock.resume();
  expect(await cluster.converge({ withinMs: 20_000 })).toBeLessThan(20_000);
  await cluster.close();
});

test("a machine that falls silent is removed within five seconds, sooner than its connections end", async () => {
  const { cluster, nodes } = await running(23, 8);
  const silent = nodes[2] as ClusterNode;
  const awake = nodes.filter((node) => node !== silent);
  cluster.memory.freeze(silent.peer);
  silent.clock.pause();
  await cluster.converge({ withinMs: 5_000, among: awake });
  expect(awake.some(({ network }) => network.connections.value.has(silent.peer))).toBe(true);
  cluster.memory.thaw(silent.peer);
  silent.clock.resume();
  await cluster.close();
});

test("a peer that did not answer for four seconds is back at once, on the connections that it had", async () => {
  const { cluster, nodes, world } = await running(24, 8);
  const busy = nodes[2] as ClusterNode;
  const connections = () =>
    [...busy.network.connections.value.values()].map(({ peer, since }) => [peer, since]);
  const before = connections();
  cluster.memory.freeze(busy.peer);
  busy.clock.pause();
  await world.run(4_000);
  expect(nodes.some((node) => node !== busy && !knownTo(node).includes(busy.peer))).toBe(true);
  cluster.memory.thaw(busy.peer);
  busy.clock.resume();
  await cluster.converge({ withinMs: 1_000 });
  expect(connections()).toEqual(expect.arrayContaining(before));
  await cluster.close();
});

test("changes reach everybody at once, and those of one turn together", async () => {
  const { cluster, nodes, world } = await running(22, 8);
  const [n0, n5] = [nodes[0], nodes[5]] as [ClusterNode, ClusterNode];
  const seen = record(n5);
  const id = digest("test", "stream");
  n0.discovery.addTags("hub", "eu");
  const offer = n0.discovery.offer("stream.producer", id);
  n0.discovery.removeTags("eu");
  expect(n0.discovery.catalog.value.me.tags).toEqual(new Set(["hub"]));
  const tookMs = await world.runUntil(
    () => nodes.every((node) => node === n0 || entryOf(node, n0)?.tags.has("hub") === true),
    { withinMs: 1_000 },
  );
  expect(tookMs).toBeLessThan(200);
  expect(n5.discovery.catalog.value.offering("stream.producer", id)).toHaveLength(1);
  await world.run(1_000);
  expect(seen).toMatchObject([{ kind: "updated", previous: { tags: new Set() } }]);
  offer[Symbol.dispose]();
  offer[Symbol.dispose]();
  await world.runUntil(
    () =>
      nodes.every(
        (node) => node.discovery.catalog.value.offering("stream.producer", id).length === 0,
      ),
    { withinMs: 1_000 },
  );
  await cluster.close();
});

test("in an idle network no listener is called, and no peer departs", async () => {
  const { cluster, nodes, world } = await running(23, 8);
  let wakes = 0;
  for (const node of nodes) node.discovery.catalog.subscribe(() => wakes++);
  const seen = nodes.map(record);
  await world.run(400_000); // longer than an entry lasts that is not renewed
  expect(wakes).toBe(0);
  expect(seen.flat()).toEqual([]);
  await cluster.close();
});

test("waiting for peers ends when they are there", async () => {
  const cluster = new Cluster({ seed: 24 });
  const n0 = await cluster.start("n0");
  const two = n0.discovery.when.discovered({ atLeast: 2 });
  const hub = n0.discovery.when.discovered({ tags: ["hub"] });
  const never = n0.discovery.when.discovered({ peers: () => false });
  expect([two.met, hub.met, hub.inverse().met]).toEqual([false, false, true]);
  const both = Promise.all([two, hub]);
  await cluster.start("n1", { tags: ["hub"] });
  const n2 = await cluster.start("n2");
  await cluster.world.settle(both, { withinMs: 2_000 });
  expect([two.met, hub.met, never.met]).toEqual([true, true, false]);
  await cluster.stop(n2);
  await cluster.world.settle(Promise.resolve(two.inverse()), { withinMs: 2_000 });
  await cluster.close();
});

test("what is known of a peer includes the round trip to it", async () => {
  const { cluster, nodes } = await running(25, 2);
  const [n0, n1] = nodes as [ClusterNode, ClusterNode];
  expect(n0.discovery.info(n1.peer)).toMatchObject({ peer: n1.peer });
  expect(n0.discovery.info(n1.peer)?.rttMs).toBeGreaterThan(0);
  expect(n0.discovery.info(n0.peer)).toBeUndefined();
  await cluster.close();
});

test("a node knows how far all others are, from a few connections", async () => {
  const regionOf = new Map<PeerId, number>();
  const oneWayMs = (from: PeerId, to: PeerId): number =>
    1 + 20 * Math.abs((regionOf.get(from) ?? 0) - (regionOf.get(to) ?? 0));
  const all = names(15);
  for (const [index, name] of all.entries()) regionOf.set(Cluster.peerOf(name), index % 3);
  const cluster = new Cluster({ seed: 31, latencyMs: oneWayMs });
  const nodes = await cluster.startAll(all);
  await cluster.world.run(180_000);
  const errors = nodes.flatMap(({ peer, discovery: own }) =>
    nodes.flatMap((other) => {
      if (other.peer === peer) return [];
      const rttMs = 2 * oneWayMs(peer, other.peer);
      const { estimatedRttMs = 0 } = own.info(other.peer) ?? {};
      return [Math.abs(estimatedRttMs - rttMs) / rttMs];
    }),
  );
  errors.sort((a, b) => a - b);
  expect(errors[errors.length >> 1]).toBeLessThan(0.2);
  await cluster.close();
});

test("two nodes that run with one key do not drown the network", async () => {
  const { cluster, nodes, world } = await running(27, 3);
  await cluster.start("n1\0"); // the same key, another address
  await world.run(5_000);
  let changes = 0;
  for (const node of [nodes[0], nodes[2]]) node?.discovery.catalog.subscribe(() => changes++);
  await world.run(60_000);
  expect(changes).toBeLessThan(2 * 90);
  await cluster.close();
});

test("two nodes that run with one key both know the addresses of the other, until it is gone", async () => {
  const { cluster, nodes, world } = await running(29, 3);
  const [, first] = nodes as [ClusterNode, ClusterNode];
  const second = await cluster.start("n1\0"); // the same key, another address
  await world.run(10_000);
  const duplicates = [first, second].map(({ discovery }) => discovery.duplicate);
  const [address, other] = [[first.address], [second.address]];
  expect(duplicates.map(({ value }) => value)).toMatchObject([
    { addresses: address, otherAddresses: other },
    { addresses: other, otherAddresses: address },
  ]);
  await cluster.stop(second);
  await world.run(70_000);
  expect(duplicates[0]?.value).toBeUndefined();
  await cluster.close();
});

test("the status of a node stops showing a duplicate that has vanished without a word", async () => {
  const { cluster, nodes, world } = await running(29, 3);
  const [, first] = nodes as [ClusterNode, ClusterNode];
  const problems = () => first.network.status.value.problems.map(({ name }) => name);
  const second = await cluster.start("n1\0"); // the same key, another address
  await world.run(10_000);
  expect(problems()).toContain("node.duplicate");
  second.clock.pause();
  await world.run(80_000);
  expect(first.discovery.duplicate.value).toBeUndefined();
  expect(problems()).not.toContain("node.duplicate");
  second.clock.resume();
  await cluster.close();
});

test("a node that is killed and started again has no duplicate, also if its clock was set back", async () => {
  const { cluster, nodes, world } = await running(30, 4);
  for (const skewMs of [0, -5_000, -9_000, 0]) {
    cluster.kill(cluster.nodes.get("n1") as ClusterNode);
    const { discovery } = await cluster.start("n1", { skewMs });
    const seen: unknown[] = [];
    discovery.duplicate.subscribe((duplicate) => seen.push(duplicate));
    await world.run(3_000);
    expect(seen).toEqual([]);
  }
  expect(nodes.slice(2).map(({ discovery }) => discovery.duplicate.value)).toEqual([
    undefined,
    undefined,
  ]);
  await cluster.close();
});

test("addresses that turn up by themselves are enough to begin", async () => {
  const cluster = new Cluster({ seed: 28 });
  const a = await cluster.start("a", { seeds: [] });
  const b = await cluster.start("b", { seeds: [] });
  await cluster.world.run(5_000);
  expect(knownTo(b)).toEqual([]);
  b.discover([cluster.addressOf("unknown"), a.address]);
  b.discover([b.address]);
  await cluster.converge({ withinMs: 1_000 });
  await cluster.world.run(60_000);
  await cluster.converge({ withinMs: 1 });
  await cluster.close();
});

test("the same seed gives the same run, another seed another", async () => {
  const hashOf = async (seed: number) => {
    const cluster = new Cluster({ seed });
    const nodes = await cluster.startAll(names(6));
    await cluster.converge({ withinMs: 5_000 });
    cluster.kill(nodes[2] as ClusterNode);
    await cluster.world.run(20_000);
    await cluster.start("n2");
    await cluster.world.run(20_000);
    await cluster.close();
    return cluster.world.trace.hash;
  };
  const hash = await hashOf(26);
  expect(await hashOf(26)).toBe(hash);
  expect(await hashOf(27)).not.toBe(hash);
});

test("nodes that answer slowly make hardly more connections than others", async () => {
  const connectionsOf = async (latencyMs: readonly [number, number]): Promise<number> => {
    const cluster = new Cluster({ seed: 33, latencyMs });
    const nodes = await cluster.startAll(names(30));
    await cluster.world.run(10_000);
    const counts = nodes.map(({ network }) => network.connections.value.size);
    await cluster.close();
    return counts.reduce((sum, count) => sum + count) / nodes.length;
  };
  // Admission and the link take several round trips, more than the two seconds for an answer.
  expect(await connectionsOf([400, 450])).toBeLessThan(1.3 * (await connectionsOf([1, 10])));
});
