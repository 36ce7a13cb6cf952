/** @module-tag slow */

import { expect, test } from "vitest";
import { smallNetworkPeers, syncLimits } from "../../src/config.ts";
import { Cluster, type ClusterNode, entryOf } from "../cluster.ts";

/** Enough that a node leaves it to others to check a suspected peer. */
const count = smallNetworkPeers + 8;

test("in a larger network, peers that crash are removed everywhere, and others never", async () => {
  let sentBytes = 0;
  const cluster = new Cluster({
    seed: 80,
    latencyMs: [5, 60],
    onRecord: ({ bytes }) => {
      sentBytes += bytes;
    },
  });
  const { world } = cluster;
  const nodes = await cluster.startAll(Array.from({ length: count }, (_, at) => `n${at}`));
  await cluster.converge({ withinMs: 5_000 });
  await world.run(30_000);

  const departed: unknown[] = [];
  const observer = nodes[1] as ClusterNode;
  void (async () => {
    for await (const event of observer.discovery.events()) {
      if (event.kind === "departed") departed.push(event.entry.peer);
    }
  })();
  const victims = [nodes[20], nodes[30]] as ClusterNode[];
  for (const victim of victims) {
    cluster.kill(victim);
    expect(await cluster.converge({ withinMs: 5_000 })).toBeLessThan(5_000);
  }

  sentBytes = 0;
  await world.run(30_000);
  expect(departed).toEqual(victims.map(({ peer }) => peer));
  // Pings take a third of it.
  expect(sentBytes / count / 30).toBeLessThan(4_000);

  // Entries of the others are accepted for longer, but not that of a node whose clock was set wrong.
  const wrong = nodes[3] as ClusterNode;
  wrong.clock.step(-301_000);
  await world.run(1_100);
  expect(observer.discovery.addEntry(wrong.discovery.signedEntry)).toMatchObject({
    error: "expired",
  });
  await cluster.close();
});

test("the halves of a larger network find each other within five seconds of the end of a partition", async () => {
  const cluster = new Cluster({ seed: 81, latencyMs: [5, 60] });
  const { world } = cluster;
  const nodes = await cluster.startAll(Array.from({ length: count }, (_, at) => `n${at}`));
  await cluster.converge({ withinMs: 5_000 });
  await world.run(5_000);
  const half = count / 2;
  const [left, right] = [nodes.slice(0, half), nodes.slice(half)];
  const peersOf = (some: readonly ClusterNode[]) => some.map(({ peer }) => peer);
  const cut = cluster.memory.partition(peersOf(left), peersOf(right));
  const isApart = () => nodes.every((node) => node.discovery.catalog.value.peers.size === half - 1);
  await world.runUntil(isApart, { withinMs: 300_000 });
  const [changed] = right as [ClusterNode];
  changed.discovery.addTags("meanwhile");
  await world.run(10_000);
  cut[Symbol.dispose]();
  expect(await cluster.converge({ withinMs: 5_000 })).toBeLessThan(5_000);
  const know = (tag: string) => () =>
    left.every((node) => entryOf(node, changed)?.tags.has(tag) === true);
  await world.runUntil(know("meanwhile"), { withinMs: 5_000 });

  // Both halves gossip with each other again.
  changed.discovery.addTags("afterwards");
  await world.runUntil(know("afterwards"), { withinMs: 2_000 });
  await cluster.close();
});

test("all find each other through a seed that has room for a third of them", async () => {
  const cluster = new Cluster({ seed: 82, latencyMs: [5, 60] });
  await cluster.start("n0", { node: { tuning: { connections: { maxConnections: count / 3 } } } });
  await cluster.startAll(Array.from({ length: count - 1 }, (_, at) => `n${at + 1}`));
  await cluster.converge({ withinMs: 30_000 });
  await cluster.close();
});

test("nodes that cannot be dialled all join through a seed that has no time for each at once", async () => {
  const cluster = new Cluster({ seed: 83, latencyMs: [20, 120] });
  await cluster.start("n0");
  const names = Array.from({ length: 2 * syncLimits.comparedMax }, (_, at) => `n${at + 1}`);
  const nodes = await cluster.startAll(names, { isHidden: true });
  const haveJoined = () => nodes.every(({ discovery }) => discovery.joined.value);
  expect(await cluster.world.runUntil(haveJoined, { withinMs: 15_000 })).toBeLessThan(15_000);
  await cluster.close();
});
