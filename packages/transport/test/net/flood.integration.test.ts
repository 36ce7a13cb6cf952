import { createProcessReaper } from "@mosaik/testing/internal/processes";
import { expect, it, onTestFinished } from "vitest";
import { halfOpenMax } from "../../src/config.ts";
import { libp2pTransport } from "../../src/libp2p/index.ts";
import { createStrangers, type Strangers } from "../flood/strangers.ts";
import { createEchoNode } from "./echo.ts";
import { startFloodedNode } from "./start-flooded-node.ts";

const MiB = 1024 * 1024;
const transport = libp2pTransport({ listen: [] });
/** A member would otherwise close its unused connection if the flood takes longer than ten seconds. */
const tuning = { connections: { idleMs: 600_000 } };

/** Opens a thousand silent connections, and more half-open ones than a node keeps, with the start of large messages. */
async function flood(addresses: readonly string[]): Promise<Strangers> {
  const strangers = await createStrangers(addresses);
  strangers.connectSilently(1_000);
  for (let count = 0; count < halfOpenMax + 50; count += 10) {
    const sizes = Array.from({ length: 10 }, (_, at) => (at === 0 ? 16_000_000 : 70_000));
    await Promise.allSettled(sizes.map((bytes) => strangers.knock(bytes)));
  }
  return strangers;
}

it("a flood of silent, half-open and oversized connections takes little memory and keeps no member out", async () => {
  const reaper = createProcessReaper("the flooded node");
  onTestFinished(() => reaper.close());
  const { addresses, look } = await startFloodedNode(reaper);
  const join = async () => {
    const node = await createEchoNode({
      transport,
      tuning,
      secret: "9c41e7a05d3b86f2c0178e5fb6d2a394",
    });
    await node.echo.context.connect(addresses[0] ?? "");
    return node;
  };
  await using _member = await join();
  const before = await look();
  const strangers = await flood(addresses);
  await using _friend = await join();
  const during = await look();
  expect(during.peers).toBe(2);
  expect(during.bytes - before.bytes).toBeLessThan(64 * MiB);
  await strangers.close();
}, 600_000); // some 8 s of processor time
