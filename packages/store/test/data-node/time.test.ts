import { describe, expect, test } from "vitest";
import { putEntry } from "../../src/engine/entry-operations.ts";
import { call, getEntry } from "../../src/internal.ts";
import { type Client, inCluster, leaderOf } from "../cluster.ts";

const yearMs = 365 * 86_400_000;
const logins = { name: "logins", kind: "map", codec: "raw", space: "default" };
const logIn = ({ data }: Client, ttlMs: number) =>
  data.client.run(call(logins, putEntry, { key: "ann", value: Uint8Array.of(1), ttlMs }));
const isLoggedIn = async ({ data }: Client) =>
  (await data.client.run(call(logins, getEntry, "ann"))) !== undefined;

describe("the time of the key space", () => {
  test("ignores a leader whose clock is a year ahead, also while another data node is down", () =>
    inCluster(async (cluster) => {
      const nodes = await cluster.dataNodes();
      const client = await cluster.client();
      await logIn(client, 10_000);
      const leader = leaderOf(nodes);
      for (const follower of nodes.filter((node) => node !== leader).slice(1))
        cluster.kill(follower);
      leader.clock.step(yearMs);
      await cluster.sleep(9_000);
      expect(await isLoggedIn(client)).toBe(true);
      await cluster.sleep(1_100);
      expect(await isLoggedIn(client)).toBe(false);
    }));

  test(
    "follows a jump that a majority makes, and keeps running when they jump back",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const nodes = await cluster.dataNodes();
        const client = await cluster.client();
        await logIn(client, 60_000);
        for (const { clock } of nodes) clock.step(yearMs);
        await cluster.sleep(1_100);
        expect(await isLoggedIn(client)).toBe(false);
        for (const { clock } of nodes) clock.step(-yearMs);
        await cluster.sleep(1_100);
        await logIn(client, 5_000);
        await cluster.sleep(4_900);
        expect(await isLoggedIn(client)).toBe(true);
        await cluster.sleep(200);
        expect(await isLoggedIn(client)).toBe(false);
      }),
  );

  test("counts the time during which all data nodes were down", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const nodes = await cluster.dataNodes();
      const client = await cluster.client();
      await logIn(client, 30_000);
      for (const node of nodes) cluster.kill(node);
      await cluster.sleep(30_000);
      for (const node of nodes) await cluster.restart(node);
      expect(await isLoggedIn(client)).toBe(false);
      expect(await client.data.list()).toMatchObject([{ name: "logins" }]);
    }),
  );
});
