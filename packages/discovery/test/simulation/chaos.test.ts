/** @module-tag slow */

import { randomInteger, sample } from "@mosaik/primitives/internal";
import type { MemoryConditions } from "@mosaik/transport/memory";
import { expect, inject, test } from "vitest";
import { Cluster, type ClusterNode, inRegions, warnings } from "../cluster.ts";

const names = Array.from({ length: 10 }, (_, index) => `n${index}`);

/** Starts, stops, kills and cuts off nodes for a while, then lets the network come to rest. */
async function survive(
  seed: number,
  {
    rounds = 24,
    latencyMs = [1, 60],
  }: { readonly rounds?: number } & Partial<Pick<MemoryConditions, "latencyMs">> = {},
): Promise<{ readonly healedMs: number; readonly hash: string }> {
  const cluster = new Cluster({ seed, latencyMs, connectionLoss: 0.0002 });
  const { world, memory } = cluster;
  const random = world.random("nemesis");
  const seeds = names.slice(0, 2);
  await cluster.startAll(names, { seeds });
  const anyone = (): ClusterNode | undefined => sample(random, [...cluster.nodes.values()], 1)[0];
  for (let round = 0; round < rounds; round++) {
    const victim = anyone();
    const down = names.filter((name) => !cluster.nodes.has(name));
    const what = randomInteger(random, 0, 5);
    if (what === 0 && victim !== undefined) cluster.kill(victim);
    else if (what === 1 && victim !== undefined) await cluster.stop(victim);
    else if (what === 2) for (const name of down) await cluster.start(name, { seeds });
    else if (what === 3) {
      const peers = [...cluster.nodes.values()].map(({ peer }) => peer);
      memory.partition(sample(random, peers, Math.floor(peers.length / 2)));
    } else if (what === 4) memory.heal();
    else if (victim !== undefined) victim.discovery.addTags(`round-${round % 20}`);
    await world.run(randomInteger(random, 0, 10_000));
  }
  memory.heal();
  memory.change({ connectionLoss: 0 });
  for (const name of names) {
    if (!cluster.nodes.has(name)) await cluster.start(name, { seeds });
  }
  const healedMs = await cluster.converge({ withinMs: 60_000 });
  await world.runUntil(() => agree([...cluster.nodes.values()]), { withinMs: 60_000 });
  await world.run(60_000);
  await cluster.converge({ withinMs: 1 });
  await cluster.close();
  return { healedMs, hash: world.trace.hash };
}

/** True where all nodes have the current entry of each one. */
function agree(nodes: readonly ClusterNode[]): boolean {
  return nodes.every((author) => {
    const own = [...author.discovery.catalog.value.me.tags].sort().join();
    return nodes.every((node) => {
      const entry = node.discovery.catalog.value.peers.get(author.peer);
      return node === author || [...(entry?.tags ?? [])].sort().join() === own;
    });
  });
}

// A longer search: DISCOVERY_SEED=100 DISCOVERY_SEEDS=50 vitest run test/simulation/chaos
const { DISCOVERY_SEED, DISCOVERY_SEEDS } = process.env;
const from = Number(DISCOVERY_SEED ?? 1);
const count = Number(DISCOVERY_SEEDS ?? Math.min(4, inject("seedsMax")));

test.each(Array.from({ length: count }, (_, index) => from + index))(
  "whatever happened before, ten nodes all know each other again (seed %d)",
  async (seed) => {
    const { healedMs } = await survive(seed);
    expect(healedMs).toBeLessThan(30_000);
  },
);

test.each(Array.from({ length: count }, (_, index) => from + index))(
  "whatever happened before, ten nodes in distant regions all know each other again (seed %d)",
  async (seed) => {
    const { healedMs } = await survive(seed, { latencyMs: inRegions(names, 3) });
    expect(healedMs).toBeLessThan(30_000);
  },
);

test.each(Array.from({ length: count }, (_, index) => from + index))(
  "regions that start together, each with a seed, hear each other's changes at once (seed %d)",
  async (seed) => {
    // A region of eight nodes has enough neighbours for all of them.
    const regions = 2 + (seed % 3);
    const all = Array.from({ length: 8 * regions }, (_, index) => `n${index}`);
    const cluster = new Cluster({ seed, latencyMs: inRegions(all, regions) });
    const { world } = cluster;
    const random = world.random("nemesis");
    const maxGapMs = randomInteger(random, 0, 30);
    for (const name of all) {
      await cluster.start(name, { seeds: all.slice(0, regions) });
      await world.run(randomInteger(random, 0, maxGapMs));
    }
    await world.run(10_000);
    const nodes = [...cluster.nodes.values()];
    for (const { discovery } of nodes.slice(-regions)) {
      discovery.addTags("changed");
      await world.run(3_000);
      expect(agree(nodes)).toBe(true);
    }
    await cluster.close();
  },
);

test.each(Array.from({ length: count }, (_, index) => from + index))(
  "whatever their clocks show, pages and servers know each other and blame no clock (seed %d)",
  async (seed) => {
    const cluster = new Cluster({ seed, latencyMs: [1, 60] });
    const random = cluster.world.random("nemesis");
    const anyErrorMs = (): number =>
      randomInteger(random, -9, 9) * 10 ** randomInteger(random, 3, 10);
    const seeds = names.slice(0, 2);
    const { log, lines } = warnings();
    const start = (name: string) =>
      cluster.start(name, {
        seeds,
        log,
        ...(!seeds.includes(name) && { isHidden: true, skewMs: anyErrorMs() }),
      });
    for (const name of names.slice(0, 5)) await start(name);
    for (let round = 0; round < 12; round++) {
      for (const victim of sample(random, [...cluster.nodes.values()], 1)) {
        if (!seeds.includes(victim.name) && random.next() < 0.5) victim.clock.step(anyErrorMs());
        else {
          cluster.kill(victim);
          await start(victim.name);
        }
      }
      for (const { discovery } of cluster.nodes.values()) discovery.addTags(`round-${round}`);
      await cluster.world.runUntil(() => agree([...cluster.nodes.values()]), { withinMs: 30_000 });
      await cluster.world.run(randomInteger(random, 0, 10_000));
    }
    expect(lines.filter(({ message }) => /clock|secret key/.test(message))).toEqual([]);
    await cluster.close();
  },
);

// On every change, `scenarios.test.ts` checks that the same seed gives the same run.
test("a run of chaos repeats itself", { tags: "nightly" }, async () => {
  expect((await survive(1_000, { rounds: 6 })).hash).toBe(
    (await survive(1_000, { rounds: 6 })).hash,
  );
});
