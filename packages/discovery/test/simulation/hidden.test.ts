import { expect, test } from "vitest";
import type { DepartureReason } from "../../src/discovery.ts";
import { Cluster, type ClusterNode, knownTo } from "../cluster.ts";

/** Three servers and two pages, which have no address and so cannot dial each other. */
async function start(seed: number) {
  const cluster = new Cluster({ seed });
  await cluster.startAll(["a", "b", "c"]);
  const page = await cluster.start("page", { isHidden: true });
  const other = await cluster.start("other", { isHidden: true });
  await cluster.converge({ withinMs: 5_000 });
  return { cluster, page, other };
}

/** Collects the reasons of all departures that a node reports from now on. */
function departuresAt(node: ClusterNode): readonly DepartureReason[] {
  const reasons: DepartureReason[] = [];
  const events = node.discovery.events();
  void (async () => {
    for await (const event of events) if (event.kind === "departed") reasons.push(event.reason);
  })();
  return reasons;
}

test("two nodes without addresses do not remove each other while both are alive", {
  tags: "slow",
}, async () => {
  const { cluster, page, other } = await start(2);
  const departures = [departuresAt(page), departuresAt(other)];
  await cluster.world.run(120_000);
  expect(departures).toEqual([[], []]);
  await cluster.close();
});

test("a node without an address that is back from a freeze stays in the catalog of another until it leaves", async () => {
  const { cluster, page, other } = await start(3);
  cluster.memory.freeze(other.peer);
  other.clock.pause();
  await cluster.world.runUntil(() => !knownTo(page).includes(other.peer), { withinMs: 20_000 });
  await cluster.world.run(3_000);
  cluster.memory.thaw(other.peer);
  other.clock.resume();
  await cluster.converge({ withinMs: 10_000 });
  const departures = departuresAt(page);
  await cluster.world.run(5_000);
  await cluster.stop(other);
  await cluster.world.run(100);
  expect(departures).toEqual(["left"]);
  await cluster.close();
});

test("a killed node without an address is removed within seconds by a node that cannot dial it", async () => {
  const { cluster, page, other } = await start(4);
  const departures = departuresAt(page);
  cluster.kill(other);
  await cluster.converge({ withinMs: 4_000 });
  await cluster.world.run(100);
  expect(departures).toEqual(["unreachable"]);
  await cluster.close();
});

test.each(["full", "partial"] as const)(
  "nodes with a %s catalog keep a live peer that a firewall hides from them, although their syncs time out",
  async (catalog) => {
    const cluster = new Cluster({ seed: 5 });
    await cluster.start("seed");
    const hidden = await cluster.start("hidden");
    for (const name of ["a", "b"]) cluster.memory.stall(Cluster.peerOf(name), hidden.peer);
    // A periodic sync would check the peer by itself.
    const options = { catalog, tuning: { syncIntervalMs: 600_000 } };
    const nodes = await cluster.startAll(["a", "b"], { options });
    const departures = nodes.map(departuresAt);
    const codes: unknown[] = [];
    for (const { discovery } of nodes) {
      await cluster.world.run(1_000);
      discovery.sync(hidden.peer).catch(({ code }) => codes.push(code));
    }
    await cluster.world.run(13_000);
    expect(codes).toEqual(["UNAVAILABLE", "UNAVAILABLE"]);
    expect(departures).toEqual([[], []]);
    for (const node of nodes) expect(knownTo(node)).toContain(hidden.peer);
    await cluster.close();
  },
);

test("a suspected peer stays if it connects, although nobody has told it of the suspicion", async () => {
  const cluster = new Cluster({ seed: 6 });
  const seed = await cluster.start("seed");
  const late = await cluster.start("late");
  const firewall = cluster.memory.stall(Cluster.peerOf("node"), late.peer);
  const node = await cluster.start("node");
  await cluster.world.run(1_000);
  const syncing = node.discovery.sync(late.peer).catch(({ code }) => code);
  await cluster.world.run(4_900);
  const delay = cluster.memory.stall(node.peer, seed.peer);
  expect(await cluster.world.settle(syncing)).toBe("UNAVAILABLE");
  firewall[Symbol.dispose]();
  await cluster.world.settle(node.discovery.sync(late.peer));
  const isKnown = new Set<boolean>();
  node.discovery.catalog.subscribe(({ peers }) => isKnown.add(peers.has(late.peer)));
  await cluster.world.run(3_000);
  expect(isKnown).not.toContain(false);
  delay[Symbol.dispose]();
  await cluster.close();
});

test("a peer that has died unnoticed is removed when a sync fails while its entry is overdue", async () => {
  const cluster = new Cluster({ seed: 7 });
  const dead = await cluster.start("dead");
  const entry = dead.discovery.signedEntry;
  cluster.kill(dead);
  const options = { tuning: { syncIntervalMs: 600_000 } };
  const node = await cluster.start("node", { options, seeds: [] });
  await cluster.start("neighbour", { options, seeds: ["node"] });
  await cluster.converge({ withinMs: 5_000 });
  node.discovery.addEntry(entry);
  const isKnownAfterSync = async (): Promise<boolean> => {
    await expect(cluster.world.settle(node.discovery.sync(dead.peer))).rejects.toThrow();
    await cluster.world.run(3_000);
    return knownTo(node).includes(dead.peer);
  };
  expect(await isKnownAfterSync()).toBe(true);
  await cluster.world.run(20_000);
  expect(await isKnownAfterSync()).toBe(false);
  await cluster.close();
});
