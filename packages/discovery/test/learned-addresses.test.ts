import { WatchSource } from "@mosaik/primitives";
import { ed25519 } from "@mosaik/primitives/system";
import { World } from "@mosaik/testing";
import { composeNode, type TransportFactory } from "@mosaik/transport";
import { createMemoryNetwork } from "@mosaik/transport/memory";
import { expect, it } from "vitest";
import { discovery } from "../src/index.ts";

it("peers see which addresses of a node are learned", async () => {
  const world = new World({ seed: 1 });
  const clock = world.clock();
  const memory = createMemoryNetwork({ clock, random: world.random("network") });
  const start = (name: string, transport: TransportFactory, seeds: readonly string[] = []) => {
    const tuning = { system: { clock, random: world.random(name), ed25519 } };
    const services = { discovery: discovery() };
    return world.settle(composeNode({ network: "learned", transport, seeds, services, tuning }));
  };
  const [own, learned] = ["/memory/50", "/memory/51"];
  const addresses = new WatchSource([own]);
  const node = await start("node", async (context) =>
    Object.defineProperties(await memory.transport({ address: own })(context), {
      addresses: { value: addresses },
      isLearnedAddress: { value: (address: string) => address === learned },
    }),
  );
  const peer = await start("peer", memory.transport(), [own]);
  addresses.set([own, learned]);
  await world.run(5_000);
  expect(peer.discovery.catalog.value.peers.get(node.peer)).toMatchObject({
    addresses: [own, learned],
    learned: [learned],
  });
});
