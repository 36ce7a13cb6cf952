import { type Digest, digest, type PeerId } from "@mosaik/primitives";
import { randomInteger, sample } from "@mosaik/primitives/internal";
import { expect, inject, test } from "vitest";
import { watchLimits } from "../../src/config.ts";
import { discovery } from "../../src/index.ts";
import { WatchProtocol } from "../../src/wire.ts";
import {
  Cluster,
  type ClusterNode,
  entryOf,
  knownTo,
  type NodeInit,
  warnings,
} from "../cluster.ts";
import { listen, startRogue } from "../rogue.ts";

const kind = "stream.producer";
const stream = (number: number): Digest => digest("stream", String(number));
const partial: NodeInit = { options: { catalog: "partial" } };
const names = (prefix: string, count: number) =>
  Array.from({ length: count }, (_, at) => `${prefix}${at}`);
const peersOf = (nodes: readonly ClusterNode[]): PeerId[] => nodes.map(({ peer }) => peer).sort();
const offerers = (node: ClusterNode, id: Digest): PeerId[] =>
  node.discovery.catalog.value.offering(kind, id).map(({ peer }) => peer);

type Three = [ClusterNode, ClusterNode, ClusterNode];

/** A seed with the full catalog, and three nodes with partial ones that have joined. */
async function start(seed: number, init: NodeInit = {}) {
  const cluster = new Cluster({ seed });
  const hub = await cluster.start("hub");
  const nodes = (await cluster.startAll(["a", "b", "c"], { ...partial, ...init })) as Three;
  const haveJoined = () => nodes.every((node) => node.discovery.joined.value);
  await cluster.world.runUntil(haveJoined, { withinMs: 1_000 });
  const until = (holds: () => boolean, withinMs = 1_000) =>
    cluster.world.runUntil(holds, { withinMs });
  return { cluster, hub, nodes, until };
}

test("a partial catalog has the peers with an offer that is looked for, for as long as they have it", async () => {
  const { cluster, hub, nodes, until } = await start(1);
  const [a, b, c] = nodes;
  const offer = b.discovery.offer(kind, stream(1));
  c.discovery.offer(kind, stream(2));
  await cluster.world.run(1_000);
  expect(knownTo(hub).sort()).toEqual(peersOf(nodes));
  expect(knownTo(a)).toEqual([hub.peer]);

  expect(a.discovery.isAsking(kind, stream(1))).toBe(true);
  await until(() => !a.discovery.isAsking(kind, stream(1)), 100);
  expect(offerers(a, stream(1))).toEqual([b.peer]);
  b.discovery.addTags("changed");
  await until(() => entryOf(a, b)?.tags.has("changed") === true, 200);

  offer[Symbol.dispose]();
  await until(() => offerers(a, stream(1)).length === 0, 200);
  await until(() => knownTo(a).length === 1, 1_100);
  c.discovery.offer(kind, stream(1));
  await until(() => offerers(a, stream(1)).includes(c.peer), 200);
  await cluster.close();
});

test("it drops the peers of an offer with the last holder of its search, until it looks again", async () => {
  const { cluster, nodes, until } = await start(1);
  const [a, b] = nodes;
  b.discovery.offer(kind, stream(1));
  await until(() => offerers(a, stream(1)).includes(b.peer));
  {
    using _ = a.discovery.holdSearch(kind, stream(1));
    a.discovery.holdSearch(kind, stream(1))[Symbol.dispose]();
    await cluster.world.run(2_000);
    expect(knownTo(a)).toContain(b.peer);
  }
  await until(() => !knownTo(a).includes(b.peer), 1_100);
  await until(() => offerers(a, stream(1)).includes(b.peer));
  await cluster.close();
});

test("it finds peers by a tag, by an id, and by an offer that their entries do not hold; or all", async () => {
  const { cluster, hub, nodes, until } = await start(2);
  const [a, b, c] = nodes;
  const { world } = cluster;
  a.discovery.when.discovered({ tags: ["longer than any tag".repeat(20)] });
  b.discovery.addTags("wanted");
  await world.settle(Promise.resolve(a.discovery.when.discovered({ tags: ["wanted"] })));
  expect(knownTo(a).sort()).toEqual(peersOf([hub, b]));

  expect(await world.settle(b.discovery.find(Cluster.peerOf("absent")))).toBeUndefined();
  expect(await world.settle(b.discovery.find(c.peer))).toMatchObject({
    peer: c.peer,
    partial: true,
  });

  for (let at = 0; at < 100; at++) a.discovery.offer(kind, stream(at));
  await world.run(500);
  await until(() => !c.discovery.isAsking(kind, stream(99)));
  expect(offerers(c, stream(99))).toEqual([a.peer]);

  await world.settle(Promise.resolve(c.discovery.when.discovered({ atLeast: 3 })));
  await cluster.close();
});

test("a sync with a partial catalog carries no other entries, whichever end begins it", {
  tags: "slow",
}, async () => {
  let sentBytes = 0;
  const cluster = new Cluster({
    seed: 15,
    onRecord: ({ bytes }) => {
      sentBytes += bytes;
    },
  });
  const hub = await cluster.start("hub");
  const [a] = (await cluster.startAll(names("n", 20), partial)) as Three;
  await cluster.world.run(500);
  for (const [from, to] of [
    [hub, a],
    [a, hub],
  ] as const) {
    sentBytes = 0;
    await cluster.world.settle(from.discovery.sync(to.peer));
    expect(sentBytes).toBeLessThan(6 * a.discovery.signedEntry.byteLength);
  }
  await cluster.close();
});

test("a peer that was found by its id is dropped after a minute, once", async () => {
  const { cluster, nodes } = await start(3, {
    options: { catalog: "partial", tuning: { syncIntervalMs: 1e9 } },
  });
  const [a, b] = nodes;
  const events: string[] = [];
  void (async () => {
    for await (const event of a.discovery.events()) {
      events.push(event.kind === "departed" ? event.reason : event.kind);
    }
  })();
  await cluster.world.settle(a.discovery.find(b.peer));
  await cluster.world.run(watchLimits.peerMs - 1_000);
  expect(events).toEqual(["discovered"]);
  await cluster.world.run(watchLimits.peerMs);
  expect(events).toEqual(["discovered", "evicted"]);
  await cluster.close();
});

test("peers that close or crash are removed from partial catalogs, and those that run stay", {
  tags: "slow",
}, async () => {
  const { cluster, hub, nodes, until } = await start(4);
  const [a, b, c] = nodes;
  for (const node of [b, c]) node.discovery.offer(kind, stream(1));
  await until(() => offerers(a, stream(1)).length === 2);
  const departures: unknown[] = [];
  void (async () => {
    for await (const event of a.discovery.events()) {
      if (event.kind === "departed") departures.push([event.entry.peer, event.reason]);
    }
  })();
  await cluster.world.run(400_000); // longer than an entry lives
  await cluster.stop(b);
  await until(() => offerers(a, stream(1)).length === 1, 100);
  cluster.kill(c);
  await until(() => offerers(a, stream(1)).length === 0, 5_000);
  await cluster.world.run(5_000);
  expect(departures).toEqual([
    [b.peer, "left"],
    [c.peer, "unreachable"],
  ]);
  expect(knownTo(hub)).toEqual([a.peer]);
  await cluster.close();
});

test("a node without a source says so once, concludes nothing, and later learns what it missed", async () => {
  const { log, lines } = warnings();
  const cluster = new Cluster({ seed: 5 });
  const hub = await cluster.start("hub");
  const a = await cluster.start("a", { ...partial, log });
  const [b, c] = (await cluster.startAll(["b", "c"], partial)) as Three;
  const { world } = cluster;
  const offer = b.discovery.offer(kind, stream(1));
  await world.runUntil(() => offerers(a, stream(1)).length === 1, { withinMs: 1_000 });
  await world.settle(a.discovery.sync(b.peer));

  cluster.kill(hub);
  offer[Symbol.dispose]();
  c.discovery.offer(kind, stream(1));
  await world.run(30_000);
  expect(a.discovery.isAsking(kind, stream(1))).toBe(true);
  expect(a.network.status.value.problems.map(({ name }) => name)).toContain("catalog.unavailable");
  expect(lines.filter(({ message }) => message.includes("start its seeds"))).toHaveLength(1);

  await cluster.start("hub");
  await world.runUntil(() => offerers(a, stream(1)).join() === c.peer, { withinMs: 10_000 });
  expect(a.network.status.value.problems).toEqual([]);
  await cluster.close();
});

test("the answers of a seed that has restarted are complete only when all its watchers are back", {
  tags: "slow",
}, async () => {
  const { cluster, hub, nodes, until } = await start(10);
  const [a, ...others] = nodes;
  await cluster.stop(hub);
  for (const node of others) node.discovery.offer(kind, stream(1));
  await cluster.world.run(30_000);
  await cluster.start("hub");
  await until(() => !a.discovery.isAsking(kind, stream(1)), 15_000);
  expect(offerers(a, stream(1))).toEqual(peersOf(others));
  await cluster.close();
});

test("a peer that left while the source restarted is removed", async () => {
  const { cluster, hub, nodes, until } = await start(11);
  const [a, b] = nodes;
  b.discovery.offer(kind, stream(1));
  await until(() => offerers(a, stream(1)).length === 1);
  cluster.kill(hub);
  await cluster.stop(b);
  await cluster.start("hub");
  await until(() => offerers(a, stream(1)).length === 0, 5_000);
  await cluster.close();
});

test("a node that cannot be dialled goes on with a source that started after it", async () => {
  const { cluster, hub, nodes, until } = await start(12, { isHidden: true });
  const later = await cluster.start("later");
  await cluster.world.run(watchLimits.peerMs + 5_000);
  await cluster.stop(hub);
  later.discovery.offer(kind, stream(1));
  await until(() => nodes.every((node) => offerers(node, stream(1)).length === 1), 2_000);
  await cluster.close();
});

test.each([-3_600_000, 3_600_000])("a source whose clock is set by %i ms is left", async (byMs) => {
  const { cluster, hub, nodes, until } = await start(13);
  await cluster.start("other hub");
  await cluster.world.run(2_000);
  hub.clock.step(byMs);
  const late = await cluster.start("late", { ...partial, seeds: ["other hub"] });
  late.discovery.offer(kind, stream(1));
  await until(() => offerers(nodes[0], stream(1)).length === 1, 6_000);
  await cluster.close();
});

test("a node whose only seed has a partial catalog without a source says why it cannot join", async () => {
  const cluster = new Cluster({ seed: 14 });
  await cluster.start("a", partial);
  const { network } = await cluster.start("full");
  await cluster.world.run(15_000);
  expect(network.status.value.problems).toMatchObject([
    {
      name: "catalog.unavailable",
      message: expect.stringContaining("only reaches nodes with partial"),
    },
  ]);
  await cluster.close();
});

test("a node that has reached none of its seeds is not a source", async () => {
  const cluster = new Cluster({ seed: 6 });
  await cluster.start("hub", { seeds: ["late"] });
  const a = await cluster.start("a", { ...partial, seeds: ["hub"] });
  await cluster.world.run(30_000);
  expect([a.discovery.joined.value, a.discovery.isAsking(kind, stream(1))]).toEqual([false, true]);
  await cluster.start("late", { seeds: [] });
  await cluster.world.runUntil(() => a.discovery.joined.value, { withinMs: 15_000 });
  await cluster.close();
});

test.each(["full", "partial"] as const)(
  "a node with a %s catalog joins through a seed with a partial one",
  async (catalog) => {
    const { cluster, nodes, until } = await start(7);
    const [, b] = nodes;
    b.discovery.offer(kind, stream(1));
    const late = await cluster.start("late", { seeds: ["a"], options: { catalog } });
    await until(() => late.discovery.joined.value, 2_000);
    await until(() => !late.discovery.isAsking(kind, stream(1)));
    expect(offerers(late, stream(1))).toEqual([b.peer]);
    await cluster.close();
  },
);

test("a node that restarts with its clock set back replaces its entry, and a clone is noticed", async () => {
  const { cluster, hub, nodes, until } = await start(8);
  cluster.kill(nodes[0]);
  const again = await cluster.start("a", { ...partial, skewMs: -5_000, tags: ["again"] });
  await until(() => entryOf(hub, again)?.tags.has("again") === true);

  await cluster.start("other hub");
  const name = `a${"\0".repeat(3)}`; // the same key at another address
  const clone = await cluster.start(name, { ...partial, seeds: ["other hub"] });
  expect(clone.peer).toBe(again.peer);
  await until(() => [again, clone].every((node) => node.discovery.duplicate.value), 15_000);
  await cluster.close();
});

test("a source closes the link of a watcher that forges an entry or selects without end", {
  tags: "slow",
}, async () => {
  const { cluster, hub, nodes, until } = await start(9);
  const { context } = await startRogue(cluster, hub);
  const open = () => cluster.world.settle(context.open(WatchProtocol, hub.peer));
  const forger = await open();
  const forged = listen(forger);
  const entry = nodes[0].discovery.signedEntry.with(40, 0).with(41, 0);
  forger.send({ kind: "entry", entry });
  await until(() => forged.closed === "forged");

  const greedy = await open();
  const heard = listen(greedy);
  const { selectorsMax, selectorsAtOnce } = watchLimits;
  for (let sent = 0; sent <= 2 * selectorsMax; sent += selectorsAtOnce) {
    greedy.send({ kind: "watch", selectors: names(`tag ${sent}-`, selectorsAtOnce) });
  }
  await until(() => heard.closed === "protocol-violation");
  await cluster.close();
});

test("an unknown kind of catalog is refused", () => {
  expect(() => discovery({ catalog: "some" as "full" })).toThrow(
    'unknown catalog "some": expected "full" or "partial"',
  );
});

test.each(Array.from({ length: 200 }, (_, at) => at + 1).slice(0, inject("seedsMax")))(
  "after restarts, crashes and partitions of all kinds of nodes, each has what it looks for (seed %i)",
  { tags: "slow" },
  async (seed) => {
    const cluster = new Cluster({ seed, latencyMs: [1, 60] });
    const { world } = cluster;
    const random = world.random("test");
    const all = [...names("full", 3), ...names("partial", 9)];
    const offered = new Map<string, { readonly id: number; readonly offer: Disposable }>();
    const offer = ({ name, discovery }: ClusterNode): void => {
      const id = randomInteger(random, 0, 3);
      offered.get(name)?.offer[Symbol.dispose]();
      offered.set(name, { id, offer: discovery.offer(kind, stream(id)) });
    };
    const wantedBy = (name: string): number => all.indexOf(name) % 4;
    const begin = async (name: string): Promise<void> => {
      const options = name.startsWith("partial") ? partial : {};
      const node = await cluster.start(name, { ...options, seeds: ["full0", "full1"] });
      offered.delete(name);
      offer(node);
      offerers(node, stream(wantedBy(name)));
    };
    for (const name of all) await begin(name);
    let cut: Disposable | undefined;
    for (let step = 0; step < 40; step++) {
      const [name = ""] = sample(random, all, 1);
      const [node, dice] = [cluster.nodes.get(name), random.next()];
      if (node === undefined) await begin(name);
      else if (dice < 0.2) cluster.kill(node);
      else if (dice < 0.4) await cluster.stop(node);
      else if (dice < 0.8) offer(node);
      else {
        cut?.[Symbol.dispose]();
        const peers = sample(random, all.map(Cluster.peerOf), all.length);
        cut = cluster.memory.partition(peers.slice(0, 4), peers.slice(4));
      }
      await world.run(random.next() * 3_000);
    }
    cut?.[Symbol.dispose]();
    if (!cluster.nodes.has("full0")) await begin("full0");
    if (!cluster.nodes.has("full1")) await begin("full1");

    const running = [...cluster.nodes.values()];
    const wrong = (): string[] =>
      running.flatMap((node) => {
        const id = wantedBy(node.name);
        const others = running.filter((it) => it !== node && offered.get(it.name)?.id === id);
        const isRight = offerers(node, stream(id)).join() === peersOf(others).join();
        return isRight && !node.discovery.isAsking(kind, stream(id)) ? [] : [node.name];
      });
    for (let seconds = 0; seconds < 90 && wrong().length > 0; seconds++) await world.run(1_000);
    expect(wrong()).toEqual([]);
    await cluster.close();
  },
);
