import type { PeerId } from "@mosaik/primitives";
import { every } from "@mosaik/primitives/internal";
import { ed25519 } from "@mosaik/primitives/system";
import { World } from "@mosaik/testing";
import type { Transport, TransportListener } from "@mosaik/transport";
import { composeNode, formatInvite } from "@mosaik/transport";
import { createMemoryNetwork } from "@mosaik/transport/memory";
import { expect, it } from "vitest";
import { bootstrapLimits } from "./config.ts";
import { type DiscoveryOptions, discovery } from "./index.ts";

/** Returns the members that a test replaces in a transport. It gets the transport's own `dial`. */
type Alteration = (dial: Transport["dial"]) => Partial<Transport>;

function setUp() {
  const world = new World({ seed: 1 });
  const clock = world.clock();
  const memory = createMemoryNetwork({ clock, random: world.random("network") });
  const start = (
    address: string,
    seeds: readonly string[],
    alter?: Alteration,
    options?: DiscoveryOptions,
  ) =>
    world.settle(
      composeNode({
        network: "shop",
        seeds,
        transport: async (context) => {
          const transport = await memory.transport({ address })(context);
          return Object.assign(transport, alter?.(transport.dial.bind(transport)));
        },
        services: { discovery: discovery(options) },
        tuning: { system: { clock, random: world.random(address), ed25519 } },
      }),
    );
  return { world, clock, start };
}

it("dials a bounded number of nodes at once, however many the LAN claims to have", async () => {
  const world = new World({ seed: 1 });
  const clock = world.clock();
  const random = world.random("node");
  const memory = createMemoryNetwork({ clock, random });
  let listener: TransportListener | undefined;
  let dialling = 0;
  const most = { dialling: 0, dialled: 0 };
  const node = await world.settle(
    composeNode({
      network: "lan",
      transport: async (context): Promise<Transport> => {
        const transport = await memory.transport()(context);
        return {
          peer: transport.peer,
          addresses: transport.addresses,
          checkAddress: (address) => transport.checkAddress?.(address),
          serve: (protocol, traits) => transport.serve(protocol, traits),
          close: () => transport.close(),
          start: (given) => {
            listener = given;
            return transport.start(given);
          },
          dial: (_, { signal }) => {
            most.dialled += 1;
            most.dialling = Math.max(most.dialling, ++dialling);
            return new Promise((_resolve, reject) => {
              signal.addEventListener("abort", () => {
                dialling -= 1;
                reject(signal.reason);
              });
            });
          },
        };
      },
      services: { discovery: discovery() },
      tuning: { system: { clock, random, ed25519 } },
    }),
  );
  for (let claimed = 0; claimed < 1_000; claimed++) {
    listener?.discovered([`/memory/${1_000 + claimed}`]);
    if (claimed % 100 === 0) await world.run(1_000);
  }
  await world.run(10_000);
  expect(most.dialling).toBeLessThanOrEqual(bootstrapLimits.discoveredMax);
  expect(most.dialled).toBeGreaterThan(bootstrapLimits.discoveredMax);
  await world.settle(node.close());
});

it.each([
  ["joins through a peer of an earlier run", true, "joined"],
  ["fails early if no peer of an earlier run answers", false, "WRONG_NETWORK"],
])("a node whose seed refuses it %s", async (_, isRunning, expected) => {
  const world = new World({ seed: 1 });
  const clock = world.clock();
  const memory = createMemoryNetwork({ clock, random: world.random("network") });
  const start = (
    name: string,
    network: string,
    seeds: readonly string[],
    known: readonly string[],
  ) =>
    composeNode({
      network,
      seeds,
      joinTimeoutMs: 30_000,
      transport: memory.transport(),
      services: {
        discovery: discovery({ addressBook: { load: async () => [known], save: async () => {} } }),
      },
      tuning: { system: { clock, random: world.random(name), ed25519 } },
    });
  const seed = await world.settle(start("seed", "other", [], []));
  const peer = await world.settle(start("peer", "shop", [], []));
  const known = peer.addresses;
  if (!isRunning) await world.settle(peer.close());
  const outcome = start("restarted", "shop", seed.addresses, known).then(
    () => "joined",
    (error) => error.code,
  );
  expect(await world.settle(outcome, { withinMs: 7_000 })).toBe(expected);
});

it("dials a load balancer again on request, although it has led the node to itself", async () => {
  const { world, start } = setUp();
  let behindBalancer = "/memory/1";
  const alter: Alteration = (dial) => ({
    dial: (target, options) => dial({ ...target, addresses: [behindBalancer] }, options),
  });
  const node = await start("/memory/1", ["/memory/100"], alter);
  const other = await start("/memory/2", [], alter);
  await world.run(120_000); // the node gives up on its seed
  behindBalancer = "/memory/2";
  await world.run(60_000);
  expect(node.connections.value.size).toBe(0);

  node.discovery.redialSeeds();
  await world.run(1_000);
  expect([...node.connections.value.keys()]).toEqual([other.peer]);
  await world.settle(Promise.all([node.close(), other.close()]));
});

it.each(["its seeds", "an invite", "a remembered peer"])(
  "a node does not wait for a silent address of %s",
  async (source) => {
    const { world, start } = setUp();
    const addresses = ["/memory/9", "/memory/1"];
    const alter: Alteration = (dial) => ({
      dial: (target, options) =>
        target.addresses[0] === "/memory/9" ? new Promise(() => {}) : dial(target, options),
    });
    const living = await start("/memory/1", [], alter);
    const seeds = source === "its seeds" ? addresses : [];
    const known = source === "a remembered peer" ? [addresses] : [];
    const addressBook = { load: async () => known, save: async () => {} };
    const node = await start("/memory/2", seeds, alter, { addressBook });
    if (source === "an invite")
      void node.connect(formatInvite({ network: "shop", seeds: addresses }));
    await world.runUntil(() => node.connections.value.has(living.peer), { withinMs: 500 });
  },
);

/** Lets a seed leave, asks for redials for two minutes, and returns the times between the dials of the second minute. */
async function redialGapsMs(seedIs: "silent" | "down"): Promise<number[]> {
  const { world, clock, start } = setUp();
  const dialsAtMs: number[] = [];
  let isSilent = false;
  const alter: Alteration = (dial) => ({
    dial: (target, options) => {
      if (target.peer === undefined) dialsAtMs.push(clock.monotonic());
      if (!isSilent) return dial(target, options);
      return new Promise((_resolve, reject) => {
        options.signal.addEventListener("abort", () => reject(options.signal.reason));
      });
    },
  });
  const seed = await start("/memory/1", [], alter);
  const client = await start("/memory/2", ["/memory/1"], alter, { catalog: "partial" });
  await world.run(5_000);
  await world.settle(seed.close());
  await world.runUntil(() => !client.discovery.catalog.value.peers.has(seed.peer), {
    withinMs: 120_000,
  });
  isSilent = seedIs === "silent";
  const stop = every(clock, 250, () => client.discovery.redialSeeds());
  await world.run(60_000);
  dialsAtMs.length = 0;
  await world.run(60_000);
  stop();
  await world.settle(client.close());
  expect(dialsAtMs.length).toBeGreaterThan(2);
  return dialsAtMs.slice(1).map((atMs, index) => atMs - (dialsAtMs[index] ?? 0));
}

it("a seed that has left and is now too busy to answer gets one dial at a time, and keeps its backoff", async () => {
  const dialTimeoutMs = 10_000;
  expect(Math.min(...(await redialGapsMs("silent")))).toBeGreaterThanOrEqual(
    dialTimeoutMs + bootstrapLimits.backoff.longestMs / 2,
  );
});

it("a seed at which nothing listens is dialled in every round of redials", async () => {
  expect(Math.max(...(await redialGapsMs("down")))).toBeLessThanOrEqual(
    bootstrapLimits.redialBackoff.longestMs + 250,
  );
});

it("tells the transport who answers for each seed, also for a name whose peer is known by then", async () => {
  const { world, start } = setUp();
  const near = await start("/memory/1", []);
  const far = await start("/memory/2", ["/memory/1"]);
  const name = "/memory/1000";
  const answers: [string, PeerId][] = [];
  await start("/memory/3", ["/memory/1", name], () => ({
    names: {
      isName: (seed) => seed === name,
      resolve: () => world.sleep(1_000).then(() => ["/memory/2"]),
    },
    watchReachability: async () => ({
      seedAnswered: (seed, peer) => void answers.push([seed, peer]),
      claimTrial: () => false,
      punch: async () => undefined,
      close: () => {},
    }),
  }));
  await world.run(5_000);
  expect(answers).toEqual([
    ["/memory/1", near.peer],
    [name, far.peer],
  ]);
});

it.each([
  ["seldom while it has peers", ["/memory/1"], 3],
  ["often while it is alone", [], 6],
])("a node looks up a name that gets no answer %s", async (_, others, expected) => {
  const { world, start } = setUp();
  const name = "/memory/1000";
  let lookups = 0;
  const resolve = async (): Promise<never> => {
    lookups += 1;
    await world.sleep(10_000);
    throw new Error("EAI_AGAIN");
  };
  const names = { isName: (seed: string) => seed === name, resolve };
  await start("/memory/1", []);
  await start("/memory/2", [name, ...others], () => ({ names }));
  await world.run(85_000);
  expect(Math.min(lookups, 6)).toBe(expected);
});
