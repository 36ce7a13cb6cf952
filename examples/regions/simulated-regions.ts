import { createNode, type Node, silentLogger } from "mosaik";
import { createMemoryNetwork } from "mosaik/advanced";
import { World } from "mosaik/testing";

/** A network in virtual time, with a round trip of 1 ms within a region. */
export function simulateRegions(seed: number, roundTripMs: number) {
  const world = new World({ seed });
  const hosts = new Map<string, { region: string; clock: { pause(): void } }>();
  const network = createMemoryNetwork({
    clock: world.clock(),
    random: world.random("network"),
    latencyMs: (a, b) => (hosts.get(a)?.region === hosts.get(b)?.region ? 0.5 : roundTripMs / 2),
  });
  return {
    world,
    network,
    async start(region: string): Promise<Node> {
      const number = hosts.size + 1;
      const system = { clock: world.clock(), random: world.random(`node ${number}`) };
      const create = network.transport({ address: `/memory/${number}` });
      return world.settle(
        createNode({
          network: "chain",
          seeds: number === 1 ? [] : ["/memory/1"],
          secretKey: system.random.bytes(32),
          transport(context) {
            hosts.set(context.identity.peer, { region, clock: system.clock });
            return create(context);
          },
          tuning: { system },
          log: silentLogger,
        }),
      );
    },
    /** The process ends, and its peers see their connections close. */
    crash({ peer }: Node): void {
      network.kill(peer);
      hosts.get(peer)?.clock.pause();
    },
    /** The machine falls silent, and its connections stay open. */
    vanish({ peer }: Node): void {
      network.freeze(peer);
      hosts.get(peer)?.clock.pause();
    },
  };
}
