import { silentLogger } from "@mosaik/primitives";
import { randomInteger } from "@mosaik/primitives/internal";
import { ed25519 } from "@mosaik/primitives/system";
import { World } from "@mosaik/testing";
import { expect, test } from "vitest";
import { createMemoryNetwork } from "../memory/index.ts";
import { composeNode } from "../node.ts";
import type { ServiceContext } from "../service.ts";
import { TunnelProtocol, TunnelServer, tunnelLimits } from "./tunnels.ts";

const bytesPerHourMax = 100_000;

/** Sends three times the carrier's limit through a tunnel to a target that echoes it, in chunks of seeded sizes. */
async function echoThroughTunnel(seed: number, access: { readonly secret?: string }) {
  const world = new World({ seed });
  const clock = world.clock();
  const memory = createMemoryNetwork({ clock, random: world.random("network") });
  const create = (context: ServiceContext) => {
    new TunnelServer({
      connections: context,
      clock,
      log: silentLogger,
      carriesFor: "members",
      bytesPerHourMax,
      accept(link) {
        link.send({ kind: "credit", count: tunnelLimits.windowBytes });
        return { message: (message) => void link.send(message), closed() {} };
      },
    });
    return { context, async close() {} };
  };
  const start = (name: string) =>
    world.settle(
      composeNode({
        ...access,
        network: "tunnels",
        transport: memory.transport(),
        services: { raw: { dependencies: [], create } },
        tuning: { system: { clock, random: world.random(name), ed25519 } },
      }),
    );
  const [tool, carrier, target] = [
    await start("tool"),
    await start("carrier"),
    await start("target"),
  ];
  tool.raw.context.setAddresses(carrier.peer, carrier.addresses);
  carrier.raw.context.setAddresses(target.peer, target.addresses);
  const link = await world.settle(tool.raw.context.open(TunnelProtocol, carrier.peer));
  const sizes = world.random("sizes");
  const ended = Promise.withResolvers<string>();
  let echoed = 0;
  link.listen({
    message(message) {
      if (message.kind === "data") echoed += message.bytes.byteLength;
      if (echoed >= 3 * bytesPerHourMax) return link.close();
      link.send({
        kind: "data",
        bytes: new Uint8Array(randomInteger(sizes, 1, tunnelLimits.chunkBytesMax)),
      });
    },
    closed: ({ text }) => ended.resolve(text),
  });
  link.send({ kind: "connect", to: target.peer });
  const reason = await world.settle(ended.promise);
  return { echoed, reason };
}

test.each([1, 2, 3])(
  "a carrier limits the bytes of members, but not of operators (seed %i)",
  async (seed) => {
    const operator = await echoThroughTunnel(seed, { secret: "acf34345b4d512bec12999285075b726" });
    expect(operator.echoed).toBeGreaterThanOrEqual(3 * bytesPerHourMax);
    const member = await echoThroughTunnel(seed, {});
    expect(member.echoed).toBeLessThanOrEqual(bytesPerHourMax / 2);
    expect(member.reason).toContain("limit of bytes");
  },
);
