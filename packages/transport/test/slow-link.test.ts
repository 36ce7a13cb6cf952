import { defineMessage } from "@mosaik/primitives";
import { ed25519 } from "@mosaik/primitives/system";
import * as v from "valibot";
import { expect, test } from "vitest";
import { frame, frameKinds } from "../src/framing.ts";
import { defineProtocol } from "../src/index.ts";
import type { MemoryConditions } from "../src/memory/index.ts";
import { MemoryWorld } from "./memory-world.ts";
import { createEchoNode, type EchoNode, EchoProtocol } from "./net/echo.ts";

const Bulk = defineProtocol("test/bulk", {
  version: 1,
  message: defineMessage("test/bulk", { maxBytes: 16, schema: v.null() }),
  maxDataBytes: 4_000_000,
});
const megabit = { bytesPerSecond: 125_000, latencyMs: [10, 30] } as const;
const roles = ["dialler", "acceptor"] as const;

async function connect(conditions: Partial<MemoryConditions>, senderRole = "dialler") {
  const { world, network } = new MemoryWorld(1, conditions);
  const start = (name: string) => {
    const system = { clock: world.clock(), random: world.random(name), ed25519 };
    return world.settle(createEchoNode({ transport: network.transport(), tuning: { system } }));
  };
  const [sender, receiver] = [await start("sender"), await start("receiver")];
  const [dialler, acceptor] = senderRole === "dialler" ? [sender, receiver] : [receiver, sender];
  await world.settle(dialler.echo.context.connect(acceptor.addresses[0] ?? ""));
  const received = { bytes: 0 };
  receiver.echo.context.serve(Bulk, (link) =>
    link.listen({
      data: (frames) => (received.bytes += frames.byteLength),
      message: () => {},
      closed: () => {},
    }),
  );
  return {
    world,
    network,
    sender,
    receiver,
    received,
    /** Opens a link, and keeps it full of frames of one size. */
    async flood(bytes: number): Promise<void> {
      const link = await world.settle(sender.echo.context.open(Bulk, receiver.peer));
      const data = frame(frameKinds.data, new Uint8Array(bytes));
      const fill = () => {
        while (!link.closed && !link.full) link.sendData(data);
      };
      link.listen({ drained: fill, message: () => {}, closed: () => {} });
      fill();
    },
  };
}

const connectionOf = (node: EchoNode) => [...node.connections.value.values()][0];

test.each([1, 30])("a small message passes %i full links within a second", async (links) => {
  const { world, sender, receiver, received, flood } = await connect(megabit);
  for (let count = 0; count < links; count++) await flood(10_000);
  const link = await world.settle(sender.echo.context.open(EchoProtocol, receiver.peer));
  const before = received.bytes;
  await world.run(30_000);
  expect(received.bytes - before).toBeGreaterThan(0.9 * 30 * megabit.bytesPerSecond);
  expect(link.send("hello")).toBe(true);
  await world.runUntil(() => receiver.echo.heard.length === 1, { withinMs: 1_000 });
});

test("a fast link with a round trip of 80 ms is full after a second", {
  tags: "slow",
}, async () => {
  const { world, received, flood } = await connect({ bytesPerSecond: 10e6, latencyMs: [40, 40] });
  for (let count = 0; count < 3; count++) await flood(1_000_000);
  await world.run(1_000);
  const before = received.bytes;
  await world.run(4_000);
  expect(received.bytes - before).toBeGreaterThan(0.9 * 40e6);
});

test.each(roles)(
  "a link that turns slow under the long messages of its %s disturbs nothing",
  { tags: "slow" },
  async (role) => {
    const { world, network, sender, receiver, flood } = await connect(
      { ...megabit, bytesPerSecond: 30e6 },
      role,
    );
    await flood(4_000_000);
    await world.run(1_000);
    network.change(megabit);
    for (let step = 0; step < 160; step++) {
      await world.run(500);
      for (const connection of [sender, receiver].map(connectionOf)) {
        expect(connection?.isResponsive).toBe(true);
        expect(Math.abs(connection?.clockAheadMs ?? Number.NaN)).toBeLessThan(60);
      }
    }
    const link = await world.settle(sender.echo.context.open(EchoProtocol, receiver.peer));
    link.send("hello");
    await world.runUntil(() => receiver.echo.heard.length === 1, { withinMs: 1_000 });
  },
);

test.each(roles.flatMap((role) => ["sender", "receiver"].map((deaf) => ({ role, deaf }))))(
  "the $deaf notices within 6.5 seconds that it hears nothing while the $role sends",
  async ({ role, deaf }) => {
    const { world, network, sender, receiver, flood } = await connect(megabit, role);
    await flood(10_000);
    await world.run(5_000);
    const [from, to] = deaf === "sender" ? [receiver, sender] : [sender, receiver];
    network.partitionOneWay([from.peer], [to.peer]);
    await world.runUntil(() => connectionOf(to) === undefined, { withinMs: 6_500 });
  },
);

test("a link whose route becomes much longer is full again after half a minute", async () => {
  const { world, network, received, flood } = await connect(megabit);
  await flood(10_000);
  await world.run(5_000);
  network.change({ latencyMs: [300, 300] });
  await world.run(30_000);
  const before = received.bytes;
  await world.run(20_000);
  expect(received.bytes - before).toBeGreaterThan(0.9 * 20 * megabit.bytesPerSecond);
});

test("the time that its last bytes were in flight does not count as a stall once they have arrived", async () => {
  const { world, network, sender, receiver, received } = await connect({ latencyMs: [10, 10] });
  const link = await world.settle(sender.echo.context.open(Bulk, receiver.peer));
  link.listen({ message: () => {}, closed: () => {} });
  const deliver = async (bytes: number) => {
    const total = received.bytes + bytes;
    link.sendData(frame(frameKinds.data, new Uint8Array(bytes)));
    await world.runUntil(() => received.bytes >= total, { withinMs: 2_000 });
    await world.run(50);
  };
  await deliver(2_000_000); // the window grows, so the next bytes leave at once
  network.change(megabit);
  await deliver(100_000);
  expect(link.stalledMs).toBeLessThan(200);
  await world.run(2_000);
  expect(link.stalledMs).toBeGreaterThanOrEqual(2_000);
});
