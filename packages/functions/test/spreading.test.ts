import { describe, expect, it } from "vitest";
import { defineFunction, itemsOf } from "../src/index.ts";
import { type Cluster, inCluster, type Node } from "./cluster.ts";

const Quote = defineFunction<string, void>("quote");
const Profile = defineFunction<string, void>("profile", { shardBy: (key) => key });
const News = defineFunction("news", { output: itemsOf<string>() });

const never = (): Promise<never> => new Promise(() => {});
const broken = (): Promise<never> => Promise.reject(new Error("broken"));

interface Server {
  readonly node: Node;
  calls: number;
  handle(key: string): Promise<void>;
}

/** Starts a caller, and four servers whose handlers take 50 ms. */
async function start(cluster: Cluster, definition = Quote) {
  const caller = await cluster.node();
  const healthy = () => cluster.sleep(50);
  const serve = async (): Promise<Server> => {
    const server: Server = { node: await cluster.node(), calls: 0, handle: healthy };
    server.node.functions.serve(definition, (key) => {
      server.calls++;
      return server.handle(key);
    });
    return server;
  };
  const servers = [await serve(), await serve(), await serve(), await serve()] as const;
  await caller.functions.when.available(definition, { atLeast: 4 });
  await caller.functions.callAll(definition, "");

  /** Keeps 20 calls pending for some time. Returns the share of each server, and the number of failed calls. */
  const load = async (ms: number) => {
    const endMs = cluster.world.elapsedMs + ms;
    let [calls, failed] = [0, 0];
    for (const server of servers) server.calls = 0;
    const keepCalling = async (): Promise<void> => {
      while (cluster.world.elapsedMs < endMs) {
        const call = caller.functions.call(definition, `${calls++}`, { timeoutMs: 2_000 });
        await Promise.all([call.catch(() => failed++), healthy()]);
      }
    };
    await Promise.all(Array.from({ length: 20 }, keepCalling));
    return { shares: servers.map((server) => server.calls / calls), failed };
  };
  return { caller, servers, healthy, load };
}

function serveNews({ node }: Server) {
  return node.functions.serve(News, async function* () {
    yield "welcome";
    await never();
  });
}

describe("of four servers", () => {
  it.each([
    ["always fails", 0.005, broken],
    ["hangs", 0.005, never],
    ["is 20 times slower", 0.04, (cluster: Cluster) => cluster.sleep(1_000)],
  ])("one that %s gets less than %f of the calls", { tags: "slow" }, (_, share, handle) =>
    inCluster(async (cluster) => {
      const { servers, load } = await start(cluster);
      servers[0].handle = () => handle(cluster);
      expect((await load(20_000)).shares[0]).toBeLessThan(share);
    }),
  );

  it("one that holds all idle subscriptions keeps its share of other calls", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const { caller, servers, load } = await start(cluster);
      serveNews(servers[0]);
      for (let left = 100; left > 0; left--) await caller.functions.call(News);
      expect((await load(2_000)).shares[0]).toBeGreaterThan(0.15);
    }),
  );

  it("each gets its share of the subscriptions to one function", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const { caller, servers } = await start(cluster);
      const served = servers.map(serveNews);
      await caller.functions.when.available(News, { atLeast: 4 });
      for (let left = 100; left > 0; left--) await caller.functions.call(News);
      for (const { running } of served) expect(running).toBeGreaterThan(15);
    }),
  );

  it("one that has answered a ping late keeps its share", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const { servers, load } = await start(cluster);
      await cluster.block(servers[0].node, 4_500);
      await load(500);
      expect((await load(5_000)).shares[0]).toBeGreaterThan(0.15);
    }),
  );

  it("one that has become distant gets fewer calls", { tags: "slow" }, () => {
    let distant: string | undefined;
    return inCluster(
      async (cluster) => {
        const { servers, load } = await start(cluster);
        distant = servers[0].node.peer;
        await load(12_000);
        expect((await load(2_000)).shares[0]).toBeLessThan(0.05);
      },
      { latencyMs: (from, to) => (from === distant || to === distant ? 20 : 1) },
    );
  });

  it(
    "all get calls again as soon as an outage that they have shared is over",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const { servers, healthy, load } = await start(cluster);
        for (const server of servers) server.handle = broken;
        await load(17_000);
        // The others recover a moment later, so that no call which is already running closes their circuits.
        servers[0].handle = healthy;
        await load(200);
        for (const server of servers) server.handle = healthy;
        expect(Math.min(...(await load(5_000)).shares)).toBeGreaterThan(0.1);
      }),
  );
});

describe("with `shardBy`", () => {
  it("a key that always fails is tried on every handler, and opens no circuit", () =>
    inCluster(async (cluster) => {
      const { caller, servers, healthy, load } = await start(cluster, Profile);
      for (const server of servers) Object.assign(server, { calls: 0, handle: broken });
      for (let left = 30; left > 0; left--)
        await expect(caller.functions.call(Profile, "bad")).rejects.toThrow("threw");
      expect(servers.map(({ calls }) => calls).sort((a, b) => a - b)).toEqual([5, 5, 5, 15]);
      for (const server of servers) server.handle = healthy;
      // One open circuit among closed circuits would cost its handler all keys.
      for (const { node } of servers.slice(1))
        await caller.functions.call(Profile, "good", { peers: ({ peer }) => peer === node.peer });
      expect((await load(500)).shares[0]).toBeGreaterThan(0.15);
    }));

  it("a handler that fails for all keys loses them", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const { servers, load } = await start(cluster, Profile);
      servers[0].handle = broken;
      expect((await load(5_000)).shares[0]).toBeLessThan(0.01);
    }),
  );

  it(
    "no call waits for a handler that is cut off, and its keys return with its link",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const { caller, servers, load } = await start(cluster, Profile);
        {
          using _ = cluster.memory.stall(caller.peer, servers[0].node.peer);
          await load(10_000);
          expect((await load(20_000)).failed).toBe(0);
        }
        await load(10_000);
        expect((await load(1_000)).shares[0]).toBeGreaterThan(0.15);
      }),
  );
});
