import { describe, expect, test } from "vitest";
import type { ElectionOptions } from "../../src/index.ts";
import { type Client, type Cluster, inCluster } from "../cluster.ts";

const names = Array.from({ length: 12 }, (_, number) => `feed-${number}`);
const aborted = (signal: AbortSignal) =>
  new Promise((resolve) => signal.addEventListener("abort", resolve));

/** A node that stands for all names. Its functions return when their signals abort. */
async function candidate(cluster: Cluster, options: ElectionOptions = { spread: true }) {
  const node: Client = await cluster.client();
  const state = { node, leads: new Set<string>(), starts: 0, ends: 0, isBroken: false };
  for (const name of names) {
    const lead = async ({ signal }: { signal: AbortSignal }) => {
      state.starts++;
      if (state.isBroken) throw new Error("the feed is unreachable");
      state.leads.add(name);
      await aborted(signal);
      state.leads.delete(name);
    };
    node.lead(name, lead, options).catch(() => state.ends++);
  }
  return state;
}

async function withLeader(cluster: Cluster, options?: ElectionOptions) {
  await cluster.dataNode({ founders: "this-node" });
  const first = await candidate(cluster, options);
  await cluster.until(() => first.leads.size === names.length, 5_000);
  return first;
}

describe("an election with spread", () => {
  test(
    "gives a new node its share 20 to 25 seconds after it has joined, and then nothing moves",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const first = await withLeader(cluster);
        const second = await candidate(cluster);
        await cluster.sleep(19_900);
        expect(second.starts).toBe(0);
        await cluster.sleep(5_100);
        const share = second.leads.size;
        expect([share > 0, first.leads.size]).toEqual([true, names.length - share]);
        await cluster.sleep(30_000);
        expect([first.starts, second.starts]).toEqual([names.length, share]);
        // A leader that has stepped down still stands, and takes over again.
        expect(first.ends).toBe(0);
        await second.node.close();
        await cluster.until(() => first.leads.size === names.length, 1_000);
      }),
  );

  test.each([
    ["waits", 1_000],
    ["leads", 26_000],
  ])(
    "makes a candidate that loses its lease while it %s wait another 20 seconds",
    { tags: "slow" },
    (role, pauseAtMs) =>
      inCluster(async (cluster) => {
        const options = { spread: true, leaseMs: 3_000 };
        await withLeader(cluster, options);
        const paused = await candidate(cluster, options);
        await cluster.sleep(pauseAtMs);
        expect(paused.leads.size > 0).toBe(role === "leads");
        await cluster.block(paused.node, 5_000);
        const { starts } = paused;
        await cluster.sleep(19_900);
        expect(paused.starts).toBe(starts);
        await cluster.until(() => paused.starts > starts, 7_000);
      }),
  );

  test("keeps a leader whose better rival has left again", () =>
    inCluster(async (cluster) => {
      const first = await withLeader(cluster);
      const rival = await candidate(cluster);
      await cluster.until(() => rival.starts > 0, 25_000); // its other leaders are about to step down
      await rival.node.close();
      await cluster.until(() => first.leads.size === names.length, 1_000);
      const { starts } = first;
      await cluster.sleep(6_000);
      expect(first.starts).toBe(starts);
    }));

  test("does not let a candidate whose function has just thrown displace a leader again", () =>
    inCluster(async (cluster) => {
      await withLeader(cluster);
      const broken = await candidate(cluster);
      broken.isBroken = true;
      await cluster.sleep(26_000);
      const share = broken.starts;
      await cluster.sleep(10_000);
      expect([share > 0, broken.starts]).toEqual([true, share]);
    }));

  test("passes over a candidate that has crashed before it was ready", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const first = await withLeader(cluster);
      const second = await candidate(cluster);
      await cluster.sleep(25_000);
      const crashing = await candidate(cluster);
      await cluster.sleep(3_000);
      cluster.kill(crashing.node);
      await first.node.close();
      await cluster.until(() => second.leads.size === names.length, 1_000);
    }),
  );

  test(
    "tries a node whose function throws again after one minute, and then after two",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        await withLeader(cluster);
        const broken = await candidate(cluster);
        broken.isBroken = true;
        await cluster.sleep(26_000);
        const share = broken.starts;
        await cluster.sleep(53_000); // until 79 s
        expect(broken.starts).toBe(share);
        await cluster.sleep(120_000);
        expect(broken.starts).toBe(2 * share);
        broken.isBroken = false;
        await cluster.until(() => broken.leads.size === share, 15_000);
      }),
  );

  test("prefers a candidate that has thrown to one that has only just come", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const first = await withLeader(cluster);
      const thrown = await candidate(cluster);
      thrown.isBroken = true;
      await cluster.sleep(30_000);
      thrown.isBroken = false;
      const crashing = await candidate(cluster);
      await cluster.sleep(1_000);
      cluster.kill(crashing.node);
      await first.node.close();
      await cluster.until(() => thrown.leads.size === names.length, 1_000);
    }),
  );

  test("never makes a leader without the option step down", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const plain = await withLeader(cluster, {});
      const spreading = await candidate(cluster);
      await cluster.sleep(30_000);
      expect(spreading.starts).toBe(0);
      await plain.node.close();
      await cluster.until(() => spreading.leads.size === names.length, 1_000);
    }),
  );

  test(
    "keeps the lock while the function that has stepped down saves its state",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        await cluster.dataNode({ founders: "this-node" });
        const running = new Set<string>();
        let [starts, overlaps] = [0, 0];
        for (const node of [await cluster.client(), await cluster.client()]) {
          for (const name of names) {
            const lead = async ({ signal }: { signal: AbortSignal }) => {
              starts++;
              if (running.has(name)) overlaps++;
              running.add(name);
              await aborted(signal);
              await cluster.sleep(9_000);
              running.delete(name);
            };
            void node.lead(name, lead, { spread: true });
          }
          await cluster.sleep(1_000);
        }
        await cluster.sleep(35_000);
        expect([starts > names.length, overlaps]).toEqual([true, 0]);
      }),
  );
});
