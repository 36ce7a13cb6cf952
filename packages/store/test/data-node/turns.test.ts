import { expect, test } from "vitest";
import { z } from "zod";
import { defineMap } from "../../src/collections/map/map.ts";
import { turnLimits } from "../../src/config.ts";
import { PeerLoad } from "../../src/server/data-node/peer-loads.ts";
import { Turns } from "../../src/server/data-node/turns.ts";
import { type Client, inCluster } from "../cluster.ts";

const Rows = defineMap("rows", { schema: z.number() });

/** Writes 12,000 entries with concurrent calls, and reports the size of each call that has ended. */
async function load(client: Client, perCall: number, written = (_: number): unknown => 0) {
  const map = await client.open(Rows);
  const rows = Array.from({ length: perCall }, (_, at) => [`${1_000 + at}`, 0] as const);
  const write = () => map.setMany(rows).then(() => written(perCall));
  await Promise.all(Array.from({ length: 12_000 / perCall }, write));
}

test(
  "busy clients share the log by the cost of their writes, not by their number",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      await cluster.dataNodes();
      const [first, second] = [await cluster.client(), await cluster.client()];
      for (const client of [first, second, await cluster.client()]) await client.open(Rows);
      const leads = [0];
      await Promise.all([
        load(first, 1_000, (count) => leads.push((leads.at(-1) ?? 0) + count)),
        load(second, 100, (count) => leads.push((leads.at(-1) ?? 0) - count)),
      ]);
      expect(Math.max(...leads.map(Math.abs))).toBeLessThan(3_000);
    }),
);

test("a busy client is held back only while a polite client is active", () =>
  inCluster(async (cluster) => {
    await cluster.dataNodes();
    const [importer, polite] = [await cluster.client(), await cluster.client()];
    const timeImport = async (): Promise<number> => {
      const startMs = cluster.world.elapsedMs;
      await load(importer, 500);
      return cluster.world.elapsedMs - startMs;
    };
    await importer.open(Rows);
    await polite.lock("door");
    const besideMs = await timeImport();
    // The polite client goes on renewing its lock, which does not count.
    await cluster.world.sleep(turnLimits.politeMs);
    expect(await timeImport()).toBeLessThan(besideMs / 2);
  }));

test.each([
  { cost: 6, rests: true },
  { cost: 1_000, rests: false },
])("beside a polite request that costs $cost, busy peers rest: $rests", ({ cost, rests }) =>
  inCluster(async (cluster) => {
    const clock = cluster.world.clock();
    using turns = new Turns(clock);
    const polite = new PeerLoad(clock);
    turns.arrived(polite);
    turns.demanded(polite, cost);
    turns.worked(10);
    expect(turns.hasPolitePeers).toBe(true);
    expect(turns.admit(() => {})).toBe(!rests);
  }),
);
