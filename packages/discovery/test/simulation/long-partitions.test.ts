import { randomInteger, sample } from "@mosaik/primitives/internal";
import { expect, inject, test } from "vitest";
import type { AddressBook } from "../../src/index.ts";
import { Cluster, type ClusterNode, entryOf, type NodeInit } from "../cluster.ts";

/** Longer than the catalog remembers a peer. */
const forgottenMs = 330_000;

/** Nodes whose only seed has been retired. */
async function withoutSeed(seed: number, names: readonly string[], init = (): NodeInit => ({})) {
  const cluster = new Cluster({ seed });
  const retired = await cluster.start("seed");
  const nodes: ClusterNode[] = [];
  for (const name of names) nodes.push(await cluster.start(name, init()));
  await cluster.world.run(20_000);
  await cluster.stop(retired);
  return { cluster, nodes, world: cluster.world, memory: cluster.memory };
}

test("nodes that all restart during a partition meet again through their address books", async () => {
  const books: AddressBook[] = [];
  const names = ["a", "b", "c", "d"];
  const { cluster, nodes, world, memory } = await withoutSeed(1, names, () => {
    let stored: readonly (readonly string[])[] = [];
    books.push({
      load: async () => stored,
      save: async (peers) => {
        stored = peers;
      },
    });
    return { options: { addressBook: books.at(-1) } };
  });
  memory.partition(nodes.slice(2).map(({ peer }) => peer));
  await world.run(20_000);
  for (const [at, node] of nodes.entries()) {
    await cluster.stop(node);
    await cluster.start(node.name, { options: { addressBook: books[at] } });
    await world.run(10_000);
  }
  memory.heal();
  await cluster.converge({ withinMs: 90_000 });
  await cluster.close();
});

test("a node with a partial catalog finds its source again", { tags: "slow" }, async () => {
  const { cluster, world, memory } = await withoutSeed(2, ["seed2", "full"]);
  const [seed, full] = cluster.nodes.values();
  if (seed === undefined || full === undefined) return expect.unreachable();
  const node = await cluster.start("node", { seeds: ["seed2"], options: { catalog: "partial" } });
  await world.run(10_000);
  await cluster.stop(seed);
  await world.run(10_000);
  memory.partition([node.peer]);
  await world.run(forgottenMs);
  memory.heal();
  await cluster.converge({ withinMs: 90_000 });
  await cluster.close();
});

test.each(Array.from({ length: Math.min(2, inject("seedsMax")) }, (_, index) => index + 1))(
  "three parts without a seed become one, after crashes of visitors and restarts with new keys (seed %d)",
  { tags: "slow" },
  async (seed) => {
    const { cluster, nodes, world, memory } = await withoutSeed(seed, ["a", "b", "c", "d", "e"]);
    const random = world.random("nemesis");
    const shuffled = sample(random, nodes, nodes.length);
    const parts = [shuffled.slice(0, 1), shuffled.slice(1, 3), shuffled.slice(3)];
    const [kept = [], ...replaced] = parts;
    const peersOf = ({ peer, name }: ClusterNode) => [peer, Cluster.peerOf(`new ${name}`)];
    memory.partition(...replaced.map((part) => part.flatMap(peersOf)));
    await world.run(randomInteger(random, 10_000, 60_000));
    // Afterwards, only the first part knows that there are other parts.
    for (const part of replaced) {
      for (const node of part) cluster.kill(node);
      const seeds = part.map(({ address }) => address);
      for (const { name, address } of part) await cluster.start(`new ${name}`, { address, seeds });
    }
    for (let count = 0; count < 40; count++) {
      const visitor = await cluster.start(`v${count}`, { seeds: kept.map(({ name }) => name) });
      await world.run(randomInteger(random, 1_000, 8_000));
      cluster.kill(visitor);
    }
    await world.run(forgottenMs);
    const all = [...cluster.nodes.values()];
    expect(all.map(({ discovery }) => discovery.catalog.value.peers.size)).toEqual([0, 1, 1, 1, 1]);

    memory.heal();
    await cluster.converge({ withinMs: 360_000 });
    for (const node of all) node.discovery.addTags("healed");
    const hasHeard = (node: ClusterNode): boolean =>
      all.every((other) => other === node || entryOf(node, other)?.tags.has("healed"));
    await world.runUntil(() => all.every(hasHeard), { withinMs: 2_000 });
    await cluster.close();
  },
);
