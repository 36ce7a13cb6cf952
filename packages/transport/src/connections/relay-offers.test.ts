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
    new Reachability({
      clock,
      log: silentLogger,
      connections: { ...context, connections },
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
    return { node, addresses, connections };
  };
  const { node, addresses, connections } = await start("hidden", false);
  // These fields decide whether a peer is asked.
  const outside = { direction: "outbound", address: direct, since: new Date(1) } as ConnectionInfo;
  for (const [index, isRelay] of offers.entries()) {
    const { node: other } = await start(`peer ${index}`, isRelay);
    node.holder.context.setAddresses(other.peer, other.addresses);
    connections.set(new Map(connections.value).set(other.peer, outside));
  }
  const problemsAfter = async (ms: number) => {
    await world.run(ms);
    return node.status.value.problems.map(({ name }) => name);
  };
  return { world, addresses, used, problemsAfter };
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
