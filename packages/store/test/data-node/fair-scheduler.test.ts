import { expect, test } from "vitest";
import { z } from "zod";
import { defineMap } from "../../src/collections/map/map.ts";
import { fairnessLimits } from "../../src/config.ts";
import { joinParts, type WriteFrame } from "../../src/engine/frames.ts";
import { FairScheduler } from "../../src/server/data-node/fair-scheduler.ts";
import { PeerLoad } from "../../src/server/data-node/peer-loads.ts";
import type { FrameSource } from "../../src/server/data-node/write-queue.ts";
import { WriteScheduler } from "../../src/server/data-node/write-scheduler.ts";
import { type Client, type Cluster, inCluster } from "../cluster.ts";

const Rows = defineMap("rows", { schema: z.number() });

/** Writes 12,000 entries with concurrent calls, and reports the size of each call that has ended. */
async function load(client: Client, perCall: number, written = (_: number): unknown => 0) {
  const map = await client.open(Rows);
  const rows = Array.from({ length: perCall }, (_, at) => [`${1_000 + at}`, 0] as const);
  const write = () => map.setMany(rows).then(() => written(perCall));
  await Promise.all(Array.from({ length: 12_000 / perCall }, write));
}

/** Reads a key at intervals, until the result is disposed of. */
async function keepReading(
  cluster: Cluster,
  client: Client,
  everyMs: number,
): Promise<AsyncDisposable> {
  const rows = await client.open(Rows);
  let isReading = true;
  const read = async (): Promise<void> => {
    for (; isReading; await cluster.sleep(everyMs)) await rows.get("other");
  };
  const reading = read();
  return {
    [Symbol.asyncDispose]: () => {
      isReading = false;
      return reading;
    },
  };
}

test(
  "busy clients share the log by the cost of their writes, not by their number",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      await cluster.dataNodes();
      const [first, second] = [await cluster.client(), await cluster.client()];
      for (const client of [first, second]) await client.open(Rows);
      await using _polite = await keepReading(cluster, await cluster.client(), 10);
      const leads = [0];
      await Promise.all([
        load(first, 1_000, (count) => leads.push((leads.at(-1) ?? 0) + count)),
        load(second, 100, (count) => leads.push((leads.at(-1) ?? 0) - count)),
      ]);
      expect(Math.max(...leads.map(Math.abs))).toBeLessThan(3_000);
    }),
);

test(
  "a busy client is held back by a steady reader, but not by a rare one or by a lock",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      await cluster.dataNodes();
      const [importer, polite] = [await cluster.client(), await cluster.client()];
      await importer.open(Rows);
      const timeImport = async (readEveryMs?: number): Promise<number> => {
        await cluster.sleep(fairnessLimits.politeMsMax);
        await using _reading =
          readEveryMs === undefined ? undefined : await keepReading(cluster, polite, readEveryMs);
        // The import begins between two reads of the rare reader.
        await cluster.sleep(2_200);
        await load(importer, 500); // the congestion windows grow, which is not the time to measure
        const startMs = cluster.world.elapsedMs;
        await load(importer, 500);
        return cluster.world.elapsedMs - startMs;
      };
      const aloneMs = await timeImport();
      await polite.lock("door");
      expect(await timeImport()).toBeLessThan(1.5 * aloneMs);
      expect(await timeImport(1_000)).toBeLessThan(1.5 * aloneMs);
      expect(await timeImport(100)).toBeGreaterThan(3 * aloneMs);
    }),
);

/** The writes that a data node applies in ten seconds, one after the other in 2 ms each, for a peer that has always more. */
async function bulkWrites(cluster: Cluster, politeEveryMs?: number): Promise<number> {
  const clock = cluster.world.clock();
  using scheduler = new FairScheduler(clock);
  const writeScheduler = new WriteScheduler(clock, scheduler);
  const [bulk, polite] = [new PeerLoad(clock), new PeerLoad(clock)];
  const endMs = clock.monotonic() + 10_000;
  const writes = joinParts([new Uint8Array(4_000)]);
  let [sequence, applied, freeAtMs] = [0, 0, 0];
  const send = (): void => {
    if (clock.monotonic() >= endMs) return;
    bulk.writes.add(source, 0, {
      session: new Uint8Array(8),
      sequence: ++sequence,
      writes,
    } as WriteFrame); // all that the queue reads
    scheduler.arrived(bulk);
    writeScheduler.serve(bulk);
  };
  const source: FrameSource = {
    isFull: false,
    isHeld: () => false,
    notWritten: () => {},
    written: () => {
      applied++;
      clock.soon(send);
    },
    propose: async () => {
      freeAtMs = Math.max(freeAtMs, clock.monotonic()) + 2;
      // The disk adds a delay, but not to the work.
      await cluster.sleep(freeAtMs + 1 - clock.monotonic());
      return { cost: 2_000, outcomes: joinParts([Uint8Array.of(1)]) };
    },
  };
  for (let left = 8; left > 0; left--) send();
  for (; clock.monotonic() < endMs; await cluster.sleep(politeEveryMs ?? 1_000))
    if (politeEveryMs !== undefined) scheduler.arrived(polite);
  return applied;
}

test(
  "a bulk writer keeps nine tenths of its rate beside one request a second, and rests beside ten",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const alone = await bulkWrites(cluster);
      expect((await bulkWrites(cluster, 1_000)) / alone).toBeGreaterThan(0.9);
      expect((await bulkWrites(cluster, 100)) / alone).toBeLessThan(0.5);
    }),
);

test.each([
  { cost: 6, rests: true },
  { cost: 1_000, rests: false },
])("beside a polite request that costs $cost, busy peers rest: $rests", ({ cost, rests }) =>
  inCluster(async (cluster) => {
    const clock = cluster.world.clock();
    using scheduler = new FairScheduler(clock);
    const polite = new PeerLoad(clock);
    scheduler.arrived(polite);
    scheduler.demanded(polite, cost);
    scheduler.worked(10);
    expect(scheduler.hasPolitePeers).toBe(true);
    expect(scheduler.admit(() => {})).toBe(!rests);
  }),
);

test.each([
  { bytes: 250, isBusy: true },
  { bytes: 60_000, isBusy: false },
])(
  "after a cheap write of $bytes bytes, a peer that sends 60 kB is busy: $isBusy",
  ({ bytes, isBusy }) =>
    inCluster(async (cluster) => {
      const clock = cluster.world.clock();
      using scheduler = new FairScheduler(clock);
      const writeScheduler = new WriteScheduler(clock, scheduler);
      const peer = new PeerLoad(clock);
      const source: FrameSource = {
        isFull: false,
        isHeld: () => false,
        notWritten: () => {},
        written: () => {},
        propose: async () => ({ cost: 1, outcomes: joinParts([Uint8Array.of(1)]) }),
      };
      const send = (sequence: number, size: number): void => {
        const writes = joinParts([new Uint8Array(size)]);
        peer.writes.add(source, 0, { session: new Uint8Array(8), sequence, writes } as WriteFrame); // all that the queue reads
        writeScheduler.serve(peer);
      };
      send(1, bytes);
      await cluster.sleep(2 * fairnessLimits.busyMs);
      send(2, 60_000);
      expect(scheduler.isBusy(peer)).toBe(isBusy);
    }),
);
