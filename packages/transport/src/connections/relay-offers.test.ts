import { type PeerId, silentLogger, WatchSource } from "@mosaik/primitives";
import { ed25519 } from "@mosaik/primitives/system";
import { World } from "@mosaik/testing";
import { expect, it } from "vitest";
import { reachabilityLimits as limits } from "../config.ts";
import { composeNode, type ServiceContext } from "../index.ts";
import { createMemoryNetwork } from "../memory/index.ts";
import type { ConnectionInfo } from "../service.ts";
import { Reachability } from "./reachability.ts";

const direct = "/ip4/192.0.2.1/tcp/4180";
const relayed = "/ip4/192.0.2.2/tcp/4180/p2p-circuit";

/** A node that nobody can dial, with one peer for each of `offers`, which says whether that peer relays. */
async function hiddenNode(offers: readonly boolean[]) {
  const world = new World({ seed: 1 });
  const clock = world.clock();
  const memory = createMemoryNetwork({ clock, random: world.random("network") });
  const used: PeerId[] = [];
  const asked: PeerId[] = [];
  const busy = new Set<PeerId>();
  const peers: PeerId[] = [];
  const start = async (name: string, isRelay: boolean) => {
    const create = (context: ServiceContext) => ({ context, close: async () => {} });
    const node = await world.settle(
      composeNode({
        network: "offers",
        transport: memory.transport(),
        services: { holder: { dependencies: [], create } },
        tuning: { system: { clock, random: world.random(name), ed25519 } },
      }),
    );
    const { context } = node.holder;
    const addresses = new WatchSource<readonly string[]>([direct]);
    const connections = new WatchSource(new Map<PeerId, ConnectionInfo>());
    const watch = new Reachability({
      clock,
      log: silentLogger,
      connections: {
        ...context,
        connections,
        open: (protocol, peer, options) => {
          asked.push(peer);
          return busy.has(peer)
            ? Promise.reject(new Error("overloaded"))
            : context.open(protocol, peer, options);
        },
      },
      diagnostics: context.diagnostics,
      transport: { addresses },
      relays: {
        isAutomatic: true,
        offer: async () => isRelay,
        onExhausted: () => {},
        use: (relay) => void used.push(relay),
      },
      dialSimultaneously: async () => undefined,
      dial: () => Promise.reject(new Error("no answer in time")),
    });
    return { node, addresses, connections, watch };
  };
  const { node, addresses, connections, watch } = await start("hidden", false);
  // These fields decide whether a peer is asked.
  const outside = { direction: "outbound", address: direct, since: new Date(1) } as ConnectionInfo;
  for (const [index, isRelay] of offers.entries()) {
    const { node: other } = await start(`peer ${index}`, isRelay);
    peers.push(other.peer);
    node.holder.context.setAddresses(other.peer, other.addresses);
    connections.set(new Map(connections.value).set(other.peer, outside));
  }
  const problemsAfter = async (ms: number) => {
    await world.run(ms);
    return node.status.value.problems.map(({ name }) => name);
  };
  return { world, addresses, used, problemsAfter, watch, peers, asked, busy };
}

it("a node is reported as unreachable unless an offer leads to a reservation", async () => {
  const { addresses, problemsAfter } = await hiddenNode([true, true]);
  expect(await problemsAfter(1_000)).toEqual([]);
  expect(await problemsAfter(limits.answerMs)).toEqual(["node.unreachable"]);
  addresses.set([direct, relayed]);
  expect(await problemsAfter(1_000)).toEqual([]);
  addresses.set([direct]);
  expect(await problemsAfter(1_000)).toEqual(["node.unreachable"]);
});

it("a node that loses its last relay asks more than its first peers", async () => {
  const { world, addresses, used } = await hiddenNode([...Array(limits.asksMax).fill(false), true]);
  addresses.set([direct, relayed]);
  await world.run(1_000);
  expect(used).toEqual([]);
  addresses.set([direct]);
  await world.run(1_000);
  expect(used).toHaveLength(1);
});

/** The first peers of a node, none of which relays. */
const neighbours: readonly boolean[] = Array(limits.asksMax).fill(false);

it("a seed that answers after the first peers becomes a relay", async () => {
  const { world, watch, peers, used } = await hiddenNode([...neighbours, true]);
  const seed = peers.at(-1) as PeerId;
  watch.seedAnswered("far.example:4180", seed);
  await world.run(1_000);
  expect(used).toEqual([seed]);
});

it("seeds among the first peers, and further addresses of a DNS name, cost no more questions", async () => {
  const { world, watch, peers, asked } = await hiddenNode(Array(12).fill(false));
  for (const peer of peers.slice(0, 3)) watch.seedAnswered(`address of ${peer}`, peer);
  for (const peer of peers) watch.seedAnswered("all.example:4180", peer);
  await world.run(1_000);
  expect(asked).toEqual(peers.slice(0, limits.asksMax));
});

it("a busy seed is asked again at the next periodic check, and no sooner", async () => {
  const { world, watch, peers, used, busy, addresses } = await hiddenNode([...neighbours, true]);
  const seed = peers.at(-1) as PeerId;
  busy.add(seed);
  watch.seedAnswered("far.example:4180", seed);
  await world.run(1_000);
  busy.clear();
  addresses.set([direct]);
  await world.run(1_000);
  expect(used).toEqual([]);
  await world.run(limits.askAgainMs);
  expect(used).toEqual([seed]);
});
