/** @module-tag slow */

import type { PeerId } from "@mosaik/primitives";
import { expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import { connectionDefaults } from "../../../transport/src/config.ts";
import { DataNodeConnection } from "../../src/client/connection.ts";
import { readsInFlightMax, witnessPeriodMs, witnessSendsMin } from "../../src/config.ts";
import { type KeyspaceLink, keyspaceProtocol } from "../../src/engine/wire.ts";
import { defineMap } from "../../src/index.ts";
import { type Client, type Cluster, inCluster, leaderOf, type Server } from "../cluster.ts";

const Counts = defineMap("counts", { schema: z.number() });

function inFiveMs(run: (cluster: Cluster) => Promise<void>): () => Promise<void> {
  return () => inCluster(run, { latencyMs: [5, 5] });
}

/** Data nodes, and a client that has not read yet. `arrange` may change the network before that client dials. */
async function start(
  cluster: Cluster,
  voters = 3,
  arrange?: (client: PeerId, leader: PeerId, followers: PeerId[]) => void,
) {
  const opened = vi.spyOn(DataNodeConnection.prototype, "openLink");
  onTestFinished(() => opened.mockRestore());
  const servers: Server[] = [];
  while (servers.length < voters)
    servers.push(await cluster.dataNode({ founders: voters, replicas: voters }));
  await cluster.sleep(20_000);
  const leader = leaderOf(servers);
  const followers = servers.filter((server) => server !== leader);
  await (await leader.open(Counts)).set("a", 1);
  await cluster.sleep(2_000);
  opened.mockClear();
  const client = await cluster.client();
  arrange?.(
    client.peer,
    leader.peer,
    followers.map(({ peer }) => peer),
  );
  await cluster.sleep(20_000);
  const { members } = leader.dataNode.group.status.value;
  expect(members.filter(({ voting }) => voting)).toHaveLength(voters);
  const counts = await client.open(Counts);
  const msOf = async (work: () => Promise<unknown> = () => counts.get("a")): Promise<number> => {
    const startMs = cluster.world.elapsedMs;
    await work();
    return cluster.world.elapsedMs - startMs;
  };
  const readFor = async (ms: number): Promise<number[]> => {
    const times: number[] = [];
    for (const endMs = cluster.world.elapsedMs + ms; cluster.world.elapsedMs < endMs; )
      times.push(await msOf());
    return times;
  };
  /** The followers to which a client has an open link. */
  const witnesses = (): PeerId[] =>
    opened.mock.settledResults
      .flatMap((result): KeyspaceLink[] => (result.type === "fulfilled" ? [result.value] : []))
      .filter((link) => !link.closed && link.peer !== leader.peer)
      .map(({ peer }) => peer);
  return { leader, followers, client, counts, msOf, readFor, witnesses };
}

test.for([3, 5])(
  "with %i voters, frequent reads take one round trip, and idle links close",
  (voters) =>
    inFiveMs(async (cluster) => {
      const { client, counts, msOf, readFor, witnesses } = await start(cluster, voters);
      await counts.get("a");
      await cluster.sleep(witnessPeriodMs);
      for (let reads = 1; reads < witnessSendsMin; reads++) expect(await msOf()).toBe(20);
      expect(witnesses()).toEqual([]);
      await readFor(500);
      expect(await msOf()).toBe(10);
      expect(
        await msOf(() => Promise.all(Array.from({ length: 128 }, () => counts.get("a")))),
      ).toBe(10);
      await client.transaction(async (tx) => {
        expect(await msOf(() => tx.open(Counts).get("a"))).toBe(10);
      });
      expect(witnesses()).toHaveLength((voters - 1) / 2);
      await cluster.sleep(2 * witnessPeriodMs);
      expect(witnesses()).toEqual([]);
    })(),
);

test.for([
  { toFollowersMs: [9, 7], readMs: 14 },
  { toFollowersMs: [7, 9], readMs: 14 },
  { toFollowersMs: [12, 30], readMs: 20 },
])("followers at $toFollowersMs ms make a read take $readMs ms", ({ toFollowersMs, readMs }) =>
  inFiveMs(async (cluster) => {
    const { msOf, readFor } = await start(cluster, 3, (client, _, followers) =>
      cluster.memory.change({
        latencyMs: (from, to) =>
          toFollowersMs.find((_, at) =>
            [client, followers[at]].every((end) => end === from || end === to),
          ) ?? 5,
      }),
    );
    await readFor(1_000);
    expect(await msOf()).toBe(readMs);
  })(),
);

test(
  "a client that reaches only the leader reads in two round trips",
  inFiveMs(async (cluster) => {
    const { counts, readFor } = await start(cluster, 3, (client, _, followers) => {
      cluster.memory.partitionOneWay([client], followers);
      cluster.memory.partitionOneWay(followers, [client]);
    });
    await counts.get("a");
    expect(new Set(await readFor(6_000))).toEqual(new Set([20]));
  }),
);

test(
  "a witness that becomes slower than the leader's round gives way to the other voter",
  inFiveMs(async (cluster) => {
    const { client, msOf, readFor, witnesses } = await start(cluster);
    await readFor(500);
    const ends = [client.peer, ...witnesses()];
    cluster.memory.change({
      latencyMs: (from, to) => (ends.includes(from) && ends.includes(to) ? 15 : 5),
    });
    expect(await msOf()).toBe(30);
    await readFor(3 * witnessPeriodMs);
    expect(await msOf()).toBe(10);
  }),
);

test(
  "a silent witness delays one read, and the other voter takes its place",
  inFiveMs(async (cluster) => {
    const { client, msOf, readFor, witnesses } = await start(cluster);
    await readFor(500);
    const [silent] = witnesses();
    if (silent === undefined) throw new Error("the client has no witness");
    cluster.memory.stall(client.peer, silent);
    const [first, ...later] = await readFor(witnessPeriodMs + 500);
    expect(first).toBe(41);
    expect(Math.max(...later)).toBe(20);
    expect(await msOf()).toBe(10);
  }),
);

/** Reads every 7 ms for two periods, while a data node stands still for a part of every 200 ms. Returns the sorted times. */
async function readWhileStuttering(
  cluster: Cluster,
  server: Server,
  pauseMs: number,
  msOf: () => Promise<number>,
): Promise<number[]> {
  const reads: Promise<number>[] = [];
  for (let atMs = 0; atMs < 2 * witnessPeriodMs; atMs++) {
    if (atMs % 200 === 0) cluster.pause(server);
    if (atMs % 200 === pauseMs) cluster.resume(server);
    if (atMs % 7 === 0) reads.push(msOf());
    await cluster.sleep(1);
  }
  return (await Promise.all(reads)).sort((one, other) => one - other);
}

test.for([
  { voters: 3, pauseMs: 25, isKept: true },
  { voters: 5, pauseMs: 50, isKept: true },
  { voters: 3, pauseMs: 100, isKept: false },
])(
  "with $voters voters, no read waits for a witness that stands still for $pauseMs ms in every 200",
  ({ voters, pauseMs, isKept }) =>
    inCluster(
      async (cluster) => {
        const { followers, msOf, readFor, witnesses } = await start(cluster, voters);
        await readFor(200);
        const witness = followers.find(({ peer }) => witnesses().includes(peer));
        if (witness === undefined) throw new Error("the client has no witness");
        const times = await readWhileStuttering(cluster, witness, pauseMs, msOf);
        // The leader's own round waits once for the voter that was quickest before, and then prefers another.
        expect(times.slice(-2)).toEqual([5, 10]);
        expect(times[Math.floor(times.length / 2)]).toBe(1);
        expect(witnesses().includes(witness.peer)).toBe(isKept);
      },
      { latencyMs: [0.5, 0.5] },
    ),
);

test(
  "a hedged read takes the answer of a late witness, if that comes first",
  inFiveMs(async (cluster) => {
    const { followers, msOf, readFor, witnesses } = await start(cluster);
    await readFor(500);
    const witness = followers.find(({ peer }) => witnesses().includes(peer));
    if (witness === undefined) throw new Error("the client has no witness");
    cluster.pause(witness);
    const reading = msOf();
    await cluster.sleep(25);
    cluster.resume(witness);
    expect(await reading).toBe(35);
    expect(new Set(await readFor(100))).toEqual(new Set([10]));
  }),
);

test(
  "reads that leave no room for a hedge do not wait for a silent witness either",
  inFiveMs(async (cluster) => {
    const { client, counts, msOf, readFor, witnesses } = await start(cluster);
    await readFor(500);
    for (const silent of witnesses()) cluster.memory.stall(client.peer, silent);
    const readAll = () =>
      Promise.all(Array.from({ length: readsInFlightMax }, () => counts.get("a")));
    expect(await msOf(readAll)).toBeLessThan(100);
  }),
);

test(
  "a data node at its limit of connections gives up being a witness, and refuses no client",
  inFiveMs(async (cluster) => {
    const maxConnections = 12;
    const leader = await cluster.dataNode();
    const followers = [
      await cluster.dataNode({}, { maxConnections }),
      await cluster.dataNode({}, { maxConnections }),
    ];
    await cluster.sleep(20_000);
    await leaderOf([leader, ...followers]).dataNode.group.transferLeadership(leader.peer);
    const newcomers = [await cluster.manual(), await cluster.manual()];
    const readers: Client[] = [];
    while (readers.length < 2 * maxConnections)
      readers.push(await cluster.client({ seeds: leader.addresses }));
    const maps = await Promise.all(readers.map((reader) => reader.open(Counts)));
    await maps[0]?.set("a", 1);
    // The readers begin one after another, and so find both followers with less and less room.
    for (let tick = 0; tick < 4 * maps.length + 20; tick++) {
      const active = maps.slice(0, 1 + Math.floor(tick / 4));
      const values = await Promise.all(active.map((counts) => counts.get("a")));
      expect(new Set(values)).toEqual(new Set([1]));
      await cluster.sleep(300);
    }
    for (const { peer, connections, status } of followers) {
      expect(connections.value.size).toBe(maxConnections);
      expect(status.value.problems).toEqual([]);
      for (const { context } of newcomers) await context.open(keyspaceProtocol("default"), peer);
    }
    expect(await Promise.all(maps.map((counts) => counts.get("a")))).toEqual(maps.map(() => 1));
  }),
);

test(
  "a reading client adds a connection to one follower, which closes when it is idle",
  inFiveMs(async (cluster) => {
    const servers = await cluster.dataNodes();
    await cluster.sleep(20_000);
    const leader = leaderOf(servers);
    const clients: Client[] = [];
    while (clients.length < 18) clients.push(await cluster.client());
    const maps = await Promise.all(clients.map((client) => client.open(Counts)));
    const connected = (server: Server): number =>
      clients.filter(({ peer }) => server.connections.value.has(peer)).length;
    const atFollowers = (): number =>
      servers.reduce((sum, server) => sum + (server === leader ? 0 : connected(server)), 0);
    const read = () => Promise.all(maps.map((counts) => counts.get("a")));
    const idleSeconds = (2 * witnessPeriodMs + connectionDefaults.idleMs) / 1_000 + 2;
    await read();
    await cluster.sleep(idleSeconds * 1_000);
    // A follower is connected to a few clients anyway, as their neighbour in the gossip.
    const neighbours = atFollowers();
    expect(neighbours).toBeLessThan(clients.length);

    for (let reads = 0; reads < 2 * witnessSendsMin; reads++) await read();
    for (let seconds = 0; seconds < idleSeconds; seconds++) {
      await cluster.sleep(1_000);
      await read();
    }
    expect(atFollowers()).toBeGreaterThanOrEqual(clients.length);
    expect(atFollowers()).toBeLessThanOrEqual(clients.length + neighbours);

    await cluster.sleep(idleSeconds * 1_000);
    expect(atFollowers()).toBeLessThanOrEqual(neighbours);
    expect(connected(leader)).toBe(clients.length);
  }),
);

test(
  "a witness that has lost the grant to keep data is not believed",
  inFiveMs(async (cluster) => {
    const { leader, msOf, readFor, witnesses } = await start(cluster);
    await readFor(500);
    const trusted = vi.spyOn(DataNodeConnection.prototype, "isTrusted");
    onTestFinished(() => trusted.mockRestore());
    trusted.mockImplementation((peer) => peer === leader.peer);
    expect(await msOf()).toBe(30);
    expect(new Set(await readFor(witnessPeriodMs + 500))).toEqual(new Set([20]));
    expect(witnesses()).toEqual([]);
  }),
);

test(
  "the answer of a leader that was replaced without knowing it is not used",
  inFiveMs(async (cluster) => {
    const { leader, followers, counts, readFor } = await start(cluster);
    await readFor(500);
    const peers = followers.map(({ peer }) => peer);
    cluster.memory.partitionOneWay([leader.peer], peers);
    cluster.memory.partitionOneWay(peers, [leader.peer]);
    // Its timers stand still, so it does not step down.
    leader.clock.pause();
    await cluster.until(
      () => followers.some(({ dataNode }) => dataNode.group.status.value.isLeader),
      4_000,
    );
    await (await leaderOf(followers).open(Counts)).set("a", 2);
    const { role } = leader.dataNode.group.status.value;
    // The stale answer arrives before the refusal of the witness.
    cluster.memory.change({ latencyMs: (from, to) => ([from, to].includes(leader.peer) ? 5 : 10) });
    const reading = counts.get("a");
    await cluster.sleep(7);
    leader.clock.resume();
    expect(role).toBe("leader");
    expect(await reading).toBe(2);
  }),
);
