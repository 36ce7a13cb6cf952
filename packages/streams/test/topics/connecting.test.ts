import { discovery } from "@mosaik/discovery";
import type { PeerId } from "@mosaik/primitives";
import { expect, it } from "vitest";
import { definePresence, presence, topics } from "../../src/topics/index.ts";
import { type Cluster, collect, inCluster, type Node, Numbers, range } from "./cluster.ts";

/** Makes every new connection take about three seconds to set up. Established connections are fast. */
function connectSlowly(cluster: Cluster, nodes: readonly Pick<Node, "peer" | "connections">[]) {
  const isConnected = (from: PeerId, to: PeerId): boolean =>
    nodes.some(({ peer, connections }) => peer === from && connections.value.has(to));
  cluster.memory.change({ latencyMs: (from, to) => (isConnected(from, to) ? 2 : 600) });
}

it("loses nothing when twelve nodes start together and connect slowly", { tags: "slow" }, () =>
  inCluster(async (cluster) => {
    const all: Node[] = [];
    connectSlowly(cluster, all);
    for (const _ of range(13)) all.push(await cluster.node());
    const nodes = all.slice(1); // the first is their seed
    const got = await Promise.all(nodes.map((node) => collect(node, "a")));
    await Promise.all(nodes.map((node, at) => node.topics.publish(Numbers, "a", at)));
    await cluster.sleep(15_000);
    expect(got.map(({ values }) => values.toSorted((a, b) => a - b))).toEqual(
      nodes.map(() => range(12)),
    );
    expect(got.flatMap(({ losses }) => losses)).toEqual([]);
  }),
);

it("lists every entry when twelve nodes start together and connect slowly", { tags: "slow" }, () =>
  inCluster(async (cluster) => {
    const Online = definePresence("online");
    const start = () =>
      cluster.start({ discovery: discovery(), topics: topics(), presence: presence() });
    const all: Awaited<ReturnType<typeof start>>[] = [];
    connectSlowly(cluster, all);
    for (const _ of range(13)) all.push(await start());
    const nodes = all.slice(1);
    await Promise.all(nodes.map((node) => node.presence.track(Online, "a", "key", 1)));
    const lists = await Promise.all(nodes.map((node) => node.presence.list(Online, "a")));
    expect(lists.map(({ length }) => length)).toEqual(nodes.map(() => 12));
  }),
);

it("waits only two seconds for a paused registrar if most of the others have answered", () =>
  inCluster(async (cluster) => {
    const [node, paused] = [await cluster.node(), await cluster.node()];
    await cluster.nodes(3);
    cluster.pause(paused);
    await cluster.within(2_100, collect(node, "a")).finally(() => cluster.resume(paused));
  }));

it("asks the registrars that join while it waits for a paused one", () =>
  inCluster(async (cluster) => {
    const [node, paused] = [await cluster.node(), await cluster.node()];
    await cluster.sleep(1_000);
    cluster.pause(paused);
    const subscribing = cluster.within(2_100, collect(node, "a"));
    await cluster.nodes(2);
    await subscribing.finally(() => cluster.resume(paused));
  }));

it("stops waiting for a publisher that fell silent while its only witness died", () =>
  inCluster(async (cluster) => {
    const [witness, silent] = [await cluster.node(), await cluster.node()];
    await silent.topics.publish(Numbers, "a", 1);
    await cluster.sleep(1_000);
    cluster.pause(silent);
    const [node] = [await cluster.node(), await cluster.node()];
    await cluster.sleep(500);
    cluster.kill(witness);
    expect(node.discovery.catalog.value.peers.has(silent.peer)).toBe(true);
    await cluster.within(8_000, collect(node, "a")).finally(() => cluster.resume(silent));
  }));
