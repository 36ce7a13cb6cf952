import { type Clock, encodeId, networkId, seededRandom } from "@mosaik/primitives";
import { concatBytes } from "@mosaik/primitives/internal";
import { systemClock as clock } from "@mosaik/primitives/system";
import { waitFor } from "@mosaik/testing";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { ControlProtocol } from "../../src/connections/control-protocol.ts";
import { frame, frameKinds } from "../../src/framing.ts";
import type { Channel, Connection, Transport } from "../../src/index.ts";
import { libp2pTransport } from "../../src/libp2p/index.ts";
import { systemContext } from "../system-context.ts";
import { createEchoNode, type EchoNode, EchoProtocol } from "./echo.ts";

const signal = new AbortController().signal;
/** No test lasts this long, so a handshake runs out of time only when a test says so. */
const handshakeTimeoutMs = 3_456_000;
/** Only stops what hangs. */
const withinMs = 60_000;
/** The deadlines of the node's handshakes that are under way. Calling one lets it pass. */
const deadlines = new Set<() => void>();
const nodeClock: Clock = {
  ...clock,
  after(ms, run) {
    if (ms !== handshakeTimeoutMs) return clock.after(ms, run);
    const pass = (): void => run();
    deadlines.add(pass);
    return { cancel: () => void deadlines.delete(pass) };
  },
};
let node: EchoNode;
let attacker: Transport;

beforeEach(async () => {
  const transport = libp2pTransport({ listen: ["/ip4/127.0.0.1/tcp/0"] });
  const tuning = {
    connections: { handshakeTimeoutMs, dialTimeoutMs: withinMs },
    system: { clock: nodeClock },
  };
  node = await createEchoNode({ transport, tuning });
  attacker = await startAttacker();
});

async function startAttacker(
  connected: (connection: Connection) => void = () => {},
): Promise<Transport> {
  const started = await libp2pTransport({ listen: ["/ip4/127.0.0.1/tcp/0"] })(
    systemContext("echo"),
  );
  await started.start({ connected, opened: () => {}, discovered: () => {} });
  return started;
}

afterEach(async () => {
  await attacker.close();
  const friend = await createEchoNode({
    transport: libp2pTransport({ listen: ["/ip4/127.0.0.1/tcp/0"] }),
    tuning: { connections: { dialTimeoutMs: withinMs } },
  });
  // Whatever was done to it, the node still serves an honest peer.
  expect(await friend.echo.context.connect(node.addresses[0] ?? "")).toBe(node.peer);
  await friend.close();
  await node.close();
});

const dial = (): Promise<Connection> => attacker.dial({ addresses: node.addresses }, { signal });

/** Listens to a channel; tells what came and whether it has ended. */
function watch(channel: Channel): { bytes(): Uint8Array; ended: boolean } {
  const chunks: Uint8Array[] = [];
  const seen = { bytes: () => concatBytes(...chunks), ended: false };
  channel.listen({
    received: (bytes) => chunks.push(bytes),
    drained: () => {},
    ended: () => {
      seen.ended = true;
    },
  });
  return seen;
}

/** Opens the control channel, says these bytes, and waits to be shown the door. */
async function refusedAfter(...says: readonly Uint8Array[]): Promise<Uint8Array> {
  const connection = await dial();
  let closed = false;
  connection.onClose(() => {
    closed = true;
  });
  const channel = await connection.open(ControlProtocol.id, { signal });
  const seen = watch(channel);
  for (const bytes of says) channel.write(bytes);
  await waitFor(() => seen.ended || closed, { clock, withinMs, what: "the refusal" });
  // Bytes that are no message end only the channel at once. The connection then ends at its deadline.
  for (const pass of [...deadlines]) pass();
  await waitFor(() => closed, { clock, withinMs, what: "the connection's end" });
  expect(node.connections.value.size).toBe(0);
  return seen.bytes();
}

describe("a node under attack", () => {
  it.each([
    ["stays silent", 0],
    ["dribbles bytes", 10],
  ])("gives a peer that %s one deadline, which nothing extends", async (_, bytes) => {
    const connection = await dial();
    const channel = await connection.open(ControlProtocol.id, { signal });
    let closed = false;
    connection.onClose(() => {
      closed = true;
    });
    watch(channel);
    const header = frame(frameKinds.message, new Uint8Array(200));
    const first = [...deadlines];
    expect(first).toHaveLength(1);
    for (let at = 0; at < bytes; at++) {
      channel.write(header.subarray(at, at + 1));
      // The refusal comes after the node has read the byte.
      await expect(connection.open("/mosaik/unknown/1", { signal })).rejects.toMatchObject({
        code: "UNSUPPORTED",
      });
    }
    expect([...deadlines]).toEqual(first);
    expect(closed).toBe(false);
    for (const pass of first) pass();
    await waitFor(() => closed, { clock, withinMs });
    expect(node.connections.value.size).toBe(0);
  });

  it("refuses garbage, lies about length, and frames of no kind", async () => {
    const random = seededRandom(7);
    await refusedAfter(random.bytes(500));
    await refusedAfter(Uint8Array.of(0x7f, 0xff, 0xff, 0xff));
    await refusedAfter(frame(frameKinds.message, random.bytes(100)));
    await refusedAfter(frame(frameKinds.data, random.bytes(100)));
  });

  it("refuses messages out of order and says why", async () => {
    const welcome = ControlProtocol.message.encode({ kind: "welcome", proof: new Uint8Array(32) });
    const answer = await refusedAfter(frame(frameKinds.message, welcome));
    expect(answer[0]).toBe(frameKinds.close << 6);
  });

  it("refuses a stranger's proof", async () => {
    const say = (message: Parameters<typeof ControlProtocol.message.encode>[0]): Uint8Array =>
      frame(frameKinds.message, ControlProtocol.message.encode(message));
    const hello = say({
      kind: "hello",
      network: encodeId(networkId("echo")),
      nonce: new Uint8Array(32),
    });
    await refusedAfter(hello, say({ kind: "proof", proof: new Uint8Array(32) }));
  });

  // The stranger chooses the version, so every version that the node speaks must keep the proof back.
  it.each(ControlProtocol.ids)(
    "proves nothing to a stranger that asks for %s, and does not describe itself",
    async (protocol) => {
      const connection = await dial();
      const channel = await connection.open(protocol, { signal });
      const seen = watch(channel);
      const hello = { kind: "hello", nonce: new Uint8Array(32) } as const;
      const bytes = ControlProtocol.message.encode({
        ...hello,
        network: encodeId(networkId("echo")),
      });
      channel.write(frame(frameKinds.message, bytes));
      await waitFor(() => seen.bytes().byteLength > 0, { clock, withinMs });
      // Decoding drops unknown fields, so the bytes are compared: they hold nothing but the challenge.
      const answer = ControlProtocol.message.decode(seen.bytes().subarray(4));
      if (!answer.ok || answer.value.kind !== "challenge") throw new Error("expected a challenge");
      const { network, nonce } = answer.value;
      const challenge = ControlProtocol.message.encode({ kind: "challenge", network, nonce });
      expect(seen.bytes()).toEqual(frame(frameKinds.message, challenge));
      for (const id of ["/ipfs/id/1.0.0", "/ipfs/id/push/1.0.0", "/ipfs/ping/1.0.0"]) {
        await expect(connection.open(id, { signal })).rejects.toMatchObject({
          code: "UNSUPPORTED",
          detail: "protocol",
        });
      }
    },
  );

  it("serves nothing to a peer that skips the handshake, and holds little for it", async () => {
    const connection = await dial();
    let closed = false;
    connection.onClose(() => {
      closed = true;
    });
    const opened = await Promise.allSettled(
      Array.from({ length: 100 }, () => connection.open(EchoProtocol.id, { signal })),
    );
    for (const outcome of opened) {
      if (outcome.status === "fulfilled") {
        watch(outcome.value);
        outcome.value.write(frame(frameKinds.message, EchoProtocol.message.encode("hello")));
      }
    }
    // The refusal, or the end of the connection, comes after the node has read all that.
    await expect(connection.open("/mosaik/unknown/1", { signal })).rejects.toThrow();
    for (const pass of [...deadlines]) pass();
    await waitFor(() => closed, { clock, withinMs });
    expect(node.echo.served).toHaveLength(0);
  });

  it("does not tell a stranger which protocols it speaks", async () => {
    const connection = await dial();
    const asked = [EchoProtocol.id, "/libp2p/circuit/relay/0.2.0/hop", "/mosaik/unknown/1"];
    for (const id of asked) {
      await expect(connection.open(id, { signal })).rejects.toMatchObject({
        code: "UNSUPPORTED",
        detail: "protocol",
      });
    }
  });

  it("does not tell that to a stranger either that it has dialled", async () => {
    const answers: Promise<unknown>[] = [];
    const stranger = await startAttacker((connection) => {
      for (const id of [EchoProtocol.id, "/mosaik/unknown/1"]) {
        answers.push(connection.open(id, { signal }).catch(({ detail }) => detail));
      }
    });
    const dialling = node.echo.context.connect(stranger.addresses.value[0] ?? "");
    await expect(dialling).rejects.toMatchObject({ code: "INCOMPATIBLE", detail: "peer-version" });
    expect(await Promise.all(answers)).toEqual(["connection-lost", "connection-lost"]);
    await stranger.close();
  });

  it("closes a link on a bad message, not the connection", async () => {
    const friend = await createEchoNode({
      transport: libp2pTransport({ listen: ["/ip4/127.0.0.1/tcp/0"] }),
      tuning: { connections: { dialTimeoutMs: withinMs } },
    });
    const peer = await friend.echo.context.connect(node.addresses[0] ?? "");
    const link = await friend.echo.context.open(EchoProtocol, peer);
    const reasons: string[] = [];
    link.listen({ message: () => {}, closed: (reason) => reasons.push(reason.name) });
    link.sendData(frame(frameKinds.message, Uint8Array.of(0xff)));
    await waitFor(() => reasons.length > 0, { clock, withinMs });
    expect(reasons).toEqual(["protocol-violation"]);
    expect(node.connections.value.size).toBe(1);
    await friend.close();
  });
});
