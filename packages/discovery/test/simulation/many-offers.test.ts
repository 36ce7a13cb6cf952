/** @module-tag slow */

import { type Digest, digest } from "@mosaik/primitives";
import { expect, onTestFinished, test } from "vitest";
import { entryLimits, offerNoteBytes, offerQueryLimits } from "../../src/config.ts";
import { Cluster, type ClusterNode, entryOf } from "../cluster.ts";

const kind = "stream.producer";
const stream = (number: number): Digest => digest("stream", String(number));
const offerers = (node: ClusterNode, id: Digest) =>
  node.discovery.catalog.value.offering(kind, id).map(({ peer }) => peer);

test("a node can offer 10,000 ids, and others find each until it is withdrawn", async () => {
  const cluster = new Cluster({ seed: 70 });
  const [a, b, c] = (await cluster.startAll(["a", "b", "c"])) as [
    ClusterNode,
    ClusterNode,
    ClusterNode,
  ];
  await cluster.converge({ withinMs: 2_000 });
  const offers = Array.from({ length: 10_000 }, (_, at) => a.discovery.offer(kind, stream(at)));
  c.discovery.offer(kind, stream(9_999));
  const finds = (count: number) => () => offerers(b, stream(9_999)).length === count;
  await cluster.world.runUntil(finds(2), { withinMs: 1_000 });
  expect(entryOf(b, a)?.more?.get(kind)?.count).toBe(10_000);
  expect(a.discovery.signedEntry.byteLength).toBeLessThan(3_000);

  const all = Array.from({ length: 10_000 }, (_, at) => stream(at));
  const isFound = (id: Digest) => offerers(b, id).includes(a.peer);
  let missing = all; // to look for all again after each event takes long
  let searched: unknown;
  const areFound = () => {
    if (searched === b.discovery.catalog.value) return false;
    searched = b.discovery.catalog.value;
    missing = missing.filter((id) => !isFound(id));
    return missing.length === 0;
  };
  await cluster.world.runUntil(areFound, { withinMs: 2_000 });
  expect(all.every(isFound)).toBe(true);
  expect(offerers(b, stream(10_000))).toEqual([]);

  offers[9_999]?.[Symbol.dispose]();
  await cluster.world.runUntil(finds(1), { withinMs: 1_000 });
  expect(offerers(b, stream(9_998))).toEqual([a.peer]);
  for (const offer of offers.slice(20)) offer[Symbol.dispose]();
  await cluster.world.runUntil(() => offerers(b, stream(9_998)).length === 0, { withinMs: 1_000 });
  expect(offerers(b, stream(3))).toEqual([a.peer]);
  await cluster.stop(a);
  expect(offerers(b, stream(3))).toEqual([]);
  await cluster.close();
});

test("a listener that looks only when the catalog changes finds the 65th offer of a new peer", async () => {
  const cluster = new Cluster({ seed: 72 });
  const a = await cluster.start("a");
  let found: unknown[] = [];
  a.discovery.catalog.subscribe(() => {
    found = offerers(a, stream(64));
  });
  const b = await cluster.start("b");
  await cluster.converge({ withinMs: 2_000 });
  for (let at = 0; at <= 64; at++) b.discovery.offer(kind, stream(at));
  await cluster.world.run(1_000);
  expect(found).toEqual([b.peer]);
  expect(a.discovery.isAsking(kind, stream(64))).toBe(false);

  // The answer that a peer does not have an id is a change too.
  expect(a.discovery.isAsking(kind, stream(65))).toBe(true);
  const before = a.discovery.catalog.value;
  await cluster.world.runUntil(() => !a.discovery.isAsking(kind, stream(65)), { withinMs: 1_000 });
  expect(a.discovery.catalog.value).not.toBe(before);
  await cluster.close();
});

test("what was announced before the 65th offer of a kind still stands in the entry", async () => {
  const cluster = new Cluster({ seed: 71 });
  const [a, b] = (await cluster.startAll(["a", "b"])) as [ClusterNode, ClusterNode];
  await cluster.converge({ withinMs: 2_000 });
  for (let at = 0; at < 64; at++) a.discovery.offer(kind, stream(at));
  await cluster.world.run(1_000);
  const before = entryOf(b, a)?.offers.get(kind);
  a.discovery.offer(kind, stream(64));
  await cluster.world.run(1_000);
  expect(before?.size).toBe(64);
  expect(entryOf(b, a)?.offers.get(kind)).toEqual(before);
  expect(entryOf(b, a)?.more?.get(kind)?.count).toBe(65);
  await cluster.close();
});

test("a node reports that it looks for too many ids at a peer, until that peer leaves", async () => {
  const { wantedMax } = offerQueryLimits;
  Object.assign(offerQueryLimits, { wantedMax: 2 });
  onTestFinished(() => void Object.assign(offerQueryLimits, { wantedMax }));
  const cluster = new Cluster({ seed: 73 });
  const [a, b] = [await cluster.start("a"), await cluster.start("b")];
  await cluster.converge({ withinMs: 2_000 });
  for (let at = 0; at < 70; at++) b.discovery.offer(kind, stream(at));
  await cluster.world.run(1_000);
  for (const at of [65, 66, 67]) offerers(a, stream(at));
  expect(a.network.status.value.problems).toMatchObject([{ name: "limit.reached" }]);
  await cluster.stop(b);
  expect(a.network.status.value.problems).toEqual([]);
  await cluster.close();
});

test("a node reports an address that does not fit into its entry", async () => {
  const cluster = new Cluster({ seed: 74 });
  const { addressesMax } = entryLimits;
  Object.assign(entryLimits, { addressesMax: 0 });
  onTestFinished(() => void Object.assign(entryLimits, { addressesMax }));
  const a = await cluster.start("a");
  await cluster.world.run(2_000);
  expect(a.network.status.value.problems).toMatchObject([{ name: "addresses.omitted" }]);
  await cluster.close();
});

/** Two nodes, of which the second holds searches for 200 ids. The first offers the lower half of them. */
async function searching(seed: number) {
  const cluster = new Cluster({ seed });
  const [a, b] = [await cluster.start("a"), await cluster.start("b")];
  await cluster.converge({ withinMs: 2_000 });
  const offers = Array.from({ length: 100 }, (_, at) => a.discovery.offer(kind, stream(at)));
  const notified: number[] = [];
  const searches = Array.from({ length: 200 }, (_, at) =>
    b.discovery.holdSearch(kind, stream(at), () => {
      notified.push(at);
      offerers(b, stream(at));
    }),
  );
  /** Makes a change, and returns the numbers of the searches that are notified of it. */
  const notifiedOf = async (change: () => void): Promise<number[]> => {
    await cluster.world.run(1_000);
    notified.length = 0;
    change();
    await cluster.world.run(1_000);
    return [...new Set(notified)].sort((one, other) => one - other);
  };
  return { cluster, a, b, offers, searches, notifiedOf };
}

test("a change of one offer concerns only the search for that id", async () => {
  const { cluster, a, b, offers, notifiedOf } = await searching(75);
  expect(await notifiedOf(() => a.discovery.offer(kind, stream(150)))).toEqual([150]);
  expect(await notifiedOf(() => offers[90]?.[Symbol.dispose]())).toEqual([90]);
  expect(await notifiedOf(() => b.discovery.offer(kind, stream(7)))).toEqual([7]);
  // The 65th offer takes the place of one that the entry has listed.
  expect(await notifiedOf(() => offers[3]?.[Symbol.dispose]())).toEqual([3, 64]);
  const found = [150, 90, 3, 64].map((at) => offerers(b, stream(at)));
  expect(found).toEqual([[a.peer], [], [], [a.peer]]);
  await cluster.close();
});

test("a change of a tag concerns every search that has not ended", async () => {
  const { cluster, a, b, searches, notifiedOf } = await searching(76);
  searches[0]?.[Symbol.dispose]();
  expect(await notifiedOf(() => a.discovery.addTags("busy"))).toHaveLength(199);
  expect(await notifiedOf(() => b.discovery.addTags("busy"))).toHaveLength(199);
  await cluster.close();
});

test("a search that follows all changes is also notified of other ids", async () => {
  const { cluster, a, searches, notifiedOf } = await searching(77);
  searches[5]?.followAll(true);
  expect(await notifiedOf(() => a.discovery.offer(kind, stream(150)))).toEqual([5, 150]);
  searches[5]?.followAll(false);
  expect(await notifiedOf(() => a.discovery.offer(kind, stream(151)))).toEqual([151]);
  await cluster.close();
});

test("a node asks about everything after more changes than an entry names", async () => {
  const { cluster, a, b, notifiedOf } = await searching(78);
  const added = Array.from({ length: 100 }, (_, at) => stream(100 + at));
  await notifiedOf(() => {
    for (const id of added) a.discovery.offer(kind, id);
  });
  expect(added.flatMap((id) => offerers(b, id))).toHaveLength(100);
  await cluster.close();
});

test("the last answers stand while a node asks about everything, but not for an id that is named as changed", async () => {
  const { cluster, a, b, notifiedOf } = await searching(79);
  const open = new Set<number>();
  b.discovery
    .holdSearch(kind, stream(0), () => {
      for (const at of [7, 150]) if (b.discovery.isAsking(kind, stream(at))) open.add(at);
    })
    .followAll(true);
  await cluster.world.run(1_000);
  open.clear();
  await notifiedOf(() => {
    for (let at = 200; at < 300; at++) a.discovery.offer(kind, stream(at));
  });
  expect([...open]).toEqual([]);
  await notifiedOf(() => a.discovery.offer(kind, stream(150)));
  expect([...open]).toEqual([150]);
  await cluster.close();
});

test("the notes of offers arrive even if they fit neither into the entry nor into one answer", async () => {
  const cluster = new Cluster({ seed: 71 });
  const [a, b] = (await cluster.startAll(["a", "b"])) as [ClusterNode, ClusterNode];
  await cluster.converge({ withinMs: 2_000 });
  const all = Array.from({ length: 500 }, (_, at) => stream(at));
  const noteFor = (id: Digest): string => id.slice(-2 * offerNoteBytes);
  const offers = all.map((id) => a.discovery.offerWithNote(kind, id, noteFor(id)));
  const notes = () => {
    const catalog = b.discovery.catalog.value;
    const entry = entryOf(b, a);
    return all.map((id) => entry && catalog.noteOf(entry, kind, id));
  };
  await cluster.world.runUntil(() => entryOf(b, a)?.more !== undefined, { withinMs: 1_000 });
  for (const id of all) offerers(b, id);
  await cluster.world.runUntil(() => !b.discovery.isAsking(kind, stream(499)), { withinMs: 1_000 });
  expect(notes()).toEqual(all.map(noteFor));

  for (const offer of offers) offer[Symbol.dispose]();
  await cluster.world.runUntil(() => entryOf(b, a)?.more === undefined, { withinMs: 1_000 });
  expect(new Set(notes())).toEqual(new Set([undefined]));
});
