import { noise } from "@libp2p/noise";
import { tcp } from "@libp2p/tcp";
import { tls } from "@libp2p/tls";
import { yamux } from "@libp2p/yamux";
import { concatBytes, equalBytes } from "@mosaik/primitives/internal";
import { systemClock as clock, systemRandom } from "@mosaik/primitives/system";
import { waitFor } from "@mosaik/testing";
import { multiaddr } from "@multiformats/multiaddr";
import { createLibp2p, type Libp2p, type Libp2pInit } from "libp2p";
import { afterEach, describe, expect, it } from "vitest";
import type { Channel, Transport } from "../../src/index.ts";
import { libp2pTransport } from "../../src/libp2p/index.ts";
import { systemContext } from "../system-context.ts";

const closing: (() => Promise<void>)[] = [];

afterEach(async () => {
  for (const close of closing.splice(0)) await close();
});

/** Sends back what arrives, as fast as the other end takes it, and ends with it. */
function echoes(channel: Channel): void {
  channel.listen({
    received: (bytes) => void channel.write(bytes),
    drained: () => {},
    ended: () => {},
  });
}

async function startPlain(
  encrypter: NonNullable<Libp2pInit["connectionEncrypters"]>[number] = tls(),
): Promise<Libp2p> {
  const plain = await createLibp2p({
    addresses: { listen: ["/ip4/127.0.0.1/tcp/0"] },
    transports: [tcp()],
    connectionEncrypters: [encrypter],
    streamMuxers: [yamux()],
  });
  closing.push(async () => plain.stop());
  return plain;
}

async function startOurs(): Promise<Transport> {
  const ours = await libp2pTransport({ listen: ["127.0.0.1:0"] })(systemContext("interop"));
  closing.push(() => ours.close());
  ours.serve("/echo/1");
  await ours.start({
    connected: (connection) => connection.admitted(),
    opened: (_connection, channel) => echoes(channel),
    discovered: () => {},
  });
  return ours;
}

describe.each([
  ["TLS", () => tls()],
  ["noise", () => noise()],
])("over %s", (_name, encrypter) => {
  it("a plain libp2p node gets back what it sends, in chunks of any size", async () => {
    const [plain, ours] = [await startPlain(encrypter()), await startOurs()];
    const stream = await plain.dialProtocol(multiaddr(ours.addresses.value[0]), "/echo/1");
    const received: Uint8Array[] = [];
    stream.addEventListener("message", ({ data }) => received.push(data.subarray()));
    const chunks = [1, 7, 300, 5_000, 70_000, 1_500_000].map((size) => systemRandom.bytes(size));
    for (const chunk of chunks) if (!stream.send(chunk)) await stream.onDrain();
    const sent = concatBytes(...chunks);
    const isWhole = () => concatBytes(...received).byteLength === sent.byteLength;
    await waitFor(isWhole, { clock, withinMs: 10_000 });
    expect(equalBytes(concatBytes(...received), sent)).toBe(true);
  });
});

it("gets back from a plain libp2p node what it sends over many channels at once", async () => {
  const [plain, ours] = [await startPlain(), await startOurs()];
  await plain.handle("/echo/2", (stream) => {
    stream.addEventListener("message", ({ data }) => void stream.send(data));
  });
  const signal = AbortSignal.timeout(10_000);
  const addresses = plain.getMultiaddrs().map(String);
  const connection = await ours.dial({ addresses }, { signal });
  connection.admitted();
  const channels = await Promise.all(
    Array.from({ length: 20 }, () => connection.open("/echo/2", { signal })),
  );
  const states = channels.map((channel, index) => {
    const state = { sent: systemRandom.bytes(index * 20_000 + 1), received: [] as Uint8Array[] };
    channel.listen({
      received: (bytes) => void state.received.push(bytes),
      drained: () => {},
      ended: () => {},
    });
    channel.write(state.sent);
    return state;
  });
  const isWhole = () =>
    states.every(({ sent, received }) => equalBytes(concatBytes(...received), sent));
  await waitFor(isWhole, { clock, withinMs: 10_000 });
});

it("tells when bytes were written: from then on their buffer can be used again", async () => {
  const [from, to] = [await startOurs(), await startOurs()];
  const signal = AbortSignal.timeout(10_000);
  const connection = await from.dial({ addresses: to.addresses.value }, { signal });
  connection.admitted();
  const channel = await connection.open("/echo/1", { signal });
  const received: Uint8Array[] = [];
  let room = Promise.withResolvers<void>();
  channel.listen({
    received: (bytes) => void received.push(bytes),
    drained: () => room.resolve(),
    ended: () => {},
  });
  const expected: Uint8Array[] = [];
  const free = [4_000, 50_000, 65_000].map((size) => new Uint8Array(size));
  let reused = 0;
  for (let round = 0; round < 200; round++) {
    const buffer = free.shift() ?? new Uint8Array(30_000);
    buffer.fill(round);
    expected.push(buffer.slice());
    room = Promise.withResolvers();
    const hasRoom = channel.write(buffer, () => {
      reused++;
      free.push(buffer);
    });
    if (!hasRoom) await room.promise;
  }
  const sent = concatBytes(...expected);
  const isWhole = () => concatBytes(...received).byteLength === sent.byteLength;
  await waitFor(isWhole, { clock, withinMs: 10_000 });
  expect(equalBytes(concatBytes(...received), sent)).toBe(true);
  expect(reused).toBeGreaterThan(100);
});
