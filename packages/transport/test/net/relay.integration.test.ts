import { type Logger, silentLogger } from "@mosaik/primitives";
import { systemClock as clock } from "@mosaik/primitives/system";
import { waitFor } from "@mosaik/testing";
import { afterEach, describe, expect, it } from "vitest";
import { spareMs } from "../../src/config.ts";
import {
  type ComposeNodeOptions,
  ConnectionsSection,
  composeNode,
  type defineSection,
  diagnostics,
  type NodeWith,
} from "../../src/index.ts";
import { MetricsSection, RelaySection } from "../../src/internal.ts";
import { type Libp2pTransportOptions, libp2pTransport } from "../../src/libp2p/index.ts";
import { EchoProtocol, echo } from "./echo.ts";

type RelayNode = NodeWith<{
  echo: ReturnType<typeof echo>;
  diagnostics: ReturnType<typeof diagnostics>;
}>;
const nodes: RelayNode[] = [];
afterEach(async () => {
  for (const node of nodes.splice(0).reverse()) await node.close();
});

async function start(
  options: Libp2pTransportOptions,
  more: Pick<ComposeNodeOptions, "tuning" | "log" | "secret" | "secretKey"> = {},
): Promise<RelayNode> {
  const node = await composeNode({
    network: "relayed",
    openNetwork: more.secret === undefined,
    ...more,
    transport: libp2pTransport(options),
    services: { echo: echo(), diagnostics: diagnostics({ loopback: true }) },
  });
  nodes.push(node);
  return node;
}

const listen = ["127.0.0.1:0"];
const startRelay = (relay: Libp2pTransportOptions["relay"] = true) => start({ listen, relay });

const holds = (what: string, check: () => boolean): Promise<void> =>
  waitFor(check, { clock, withinMs: 10_000, what });

/** A node that cannot be dialled, but has a place at a relay. */
async function startHidden(relay: RelayNode): Promise<RelayNode> {
  const hidden = await start({ listen: [], viaRelays: true });
  await hidden.echo.context.connect(relay.addresses[0] ?? "");
  await holds("it has a place at the relay", () => hidden.addresses.length > 0);
  return hidden;
}

async function say(from: RelayNode, to: RelayNode, text: string): Promise<string> {
  const link = await from.echo.context.open(EchoProtocol, to.peer);
  return await new Promise((resolve, reject) => {
    link.listen({ message: resolve, closed: ({ name }) => reject(new Error(name)) });
    link.send(text);
  });
}

async function read<Value>(node: RelayNode, section: ReturnType<typeof defineSection<Value>>) {
  const inspection = await node.diagnostics.inspect(node.peer);
  return await inspection.read(section);
}

describe("a relay", () => {
  it("leads to a node that cannot be dialled, over a connection like any other", async () => {
    const relay = await startRelay();
    const hidden = await startHidden(relay);
    const caller = await start({ listen: [] });
    caller.echo.context.setAddresses(hidden.peer, hidden.addresses);
    expect(await say(caller, hidden, "hello")).toBe("hello");
    const connections = await read(caller, ConnectionsSection);
    expect(connections[relay.peer]).toMatchObject({ path: "direct" });
    expect(connections[hidden.peer]).toMatchObject({ path: "relay", direction: "outbound" });
    const counts = await read(relay, RelaySection);
    expect(counts).toMatchObject({ reservations: 1, circuits: 1, circuitsSoFar: 1 });
    expect(counts.bytes).toBeGreaterThan(500);
  });

  it("is named in the invite of who has a place there", async () => {
    const relay = await startRelay();
    const hidden = await startHidden(relay);
    const [address = ""] = hidden.addresses;
    expect(address).toMatch(/^\/ip4\/127.*\/p2p\/\w+\/p2p-circuit\/p2p\/\w+$/);
    const caller = await start({ listen: [] });
    expect(await caller.echo.context.connect(address)).toBe(hidden.peer);
  });

  it("forgets who has gone, and gives the place to another", async () => {
    const relay = await startRelay({ maxReservations: 1 });
    const hidden = await startHidden(relay);
    const heard: string[] = [];
    const log: Logger = { ...silentLogger, debug: (text) => heard.push(text), child: () => log };
    const other = await start({ listen: [], viaRelays: true }, { log });
    await other.echo.context.connect(relay.addresses[0] ?? "");
    await holds("it was refused", () => heard.some((text) => text.startsWith("no reservation")));
    await hidden.close();
    await holds("it has asked again", () => other.addresses.length > 0);
  });

  it("is used although it did not relay before its restart", async () => {
    const secretKey = new Uint8Array(32).fill(1);
    const before = await start({ listen, relay: false }, { secretKey });
    const heard: string[] = [];
    const log: Logger = { ...silentLogger, debug: (text) => heard.push(text), child: () => log };
    const hidden = await start({ listen: [], viaRelays: true }, { log });
    await hidden.echo.context.connect(before.addresses[0] ?? "");
    await holds("it was refused", () => heard.some((text) => text.startsWith("no reservation")));
    await before.close();
    const after = await start({ listen, relay: true }, { secretKey });
    await hidden.echo.context.connect(after.addresses[0] ?? "");
    await holds("it has a reservation", () => hidden.addresses.length > 0);
  });

  it("is used beside another relay that was dialled at the same time", async () => {
    const relays = [await startRelay(), await startRelay()];
    const hidden = await start({ listen: [], viaRelays: true });
    await Promise.all(
      relays.map(({ addresses }) => hidden.echo.context.connect(addresses[0] ?? "")),
    );
    await holds("it has two reservations", () => hidden.addresses.length === 2);
  });

  it("serves a node that it first reached through another relay", async () => {
    const [first, second] = [await startRelay(), await startRelay()];
    const [caller, hidden] = [await startHidden(first), await startHidden(second)];
    await second.echo.context.connect(caller.addresses[0] ?? "");
    await caller.echo.context.connect(second.addresses[0] ?? "");
    caller.echo.context.setAddresses(hidden.peer, hidden.addresses);
    expect(await say(caller, hidden, "hello")).toBe("hello");
  });

  it("does not send its circuits through another relay", async () => {
    const [first, second] = [await startRelay(), await startRelay()];
    const hidden = await startHidden(first);
    await second.echo.context.connect(hidden.addresses[0] ?? "");
    await hidden.echo.context.connect(second.addresses[0] ?? "");
    await holds("it has two reservations", () => hidden.addresses.length === 2);
    const caller = await start({ listen: [] });
    caller.echo.context.setAddresses(hidden.peer, hidden.addresses.slice(1));
    for (let n = 0; n < 50; n++) await say(caller, hidden, "x".repeat(1_000));
    expect((await read(first, RelaySection)).bytes).toBeLessThan(50_000);
  });

  it("that is full keeps those who have a place there", async () => {
    const relay = await start(
      { listen, relay: true },
      { tuning: { connections: { maxConnections: 1 } } },
    );
    const hidden = await startHidden(relay);
    const since = relay.connections.value.get(hidden.peer)?.since.getTime() ?? Number.NaN;
    await holds("others are unused after that long", () => clock.now() - since > 2 * spareMs);
    const other = await start({ listen: [] });
    await expect(other.echo.context.connect(relay.addresses[0] ?? "")).rejects.toMatchObject({
      code: "OVERLOADED",
      detail: "no-capacity",
    });
    expect(hidden.addresses.length).toBeGreaterThan(0);
  });

  it("with limits lets through what says little, and tells the others why not", async () => {
    const relay = await startRelay({ maxBytes: 1024 * 1024 });
    const hidden = await startHidden(relay);
    const caller = await start({ listen: [] });
    caller.echo.context.setAddresses(hidden.peer, hidden.addresses);
    await expect(say(caller, hidden, "hello")).rejects.toMatchObject({
      code: "UNAVAILABLE",
      detail: "limited-relay",
    });
    expect(caller.connections.value.get(hidden.peer)).toMatchObject({ peer: hidden.peer });
  });

  it("tells both ends when it has relayed as many bytes as it may, and refuses more", async () => {
    const relay = await startRelay({ maxBytesPerHour: 30_000 });
    const hidden = await startHidden(relay);
    const caller = await start({ listen: [] });
    caller.echo.context.setAddresses(hidden.peer, hidden.addresses);
    const isTold = ({ status }: RelayNode): boolean =>
      status.value.problems.some(({ name }) => name === "relay.exhausted");
    while (!isTold(relay)) await say(caller, hidden, "x".repeat(1_000)).catch(() => {});
    await holds("both ends report it", () => isTold(hidden) && isTold(caller));
    await expect(say(caller, hidden, "hello")).rejects.toThrow(/the relay refused/);
    const metrics = await read(relay, MetricsSection);
    expect(metrics["mosaik_relayed_bytes_total"]?.numbers[""]).toBeGreaterThanOrEqual(30_000);
  });

  it("on this machine does not make peers behind it local", async () => {
    const relay = await startRelay();
    const hidden = await startHidden(relay);
    const caller = await start({ listen: [] });
    caller.echo.context.setAddresses(hidden.peer, hidden.addresses);
    const inspection = caller.diagnostics.inspect(hidden.peer);
    await expect(inspection).rejects.toMatchObject({
      code: "NOT_ALLOWED",
      detail: "diagnostics-key",
    });
  });

  it("serves admitted peers only", async () => {
    const relay = await startRelay();
    const stranger = await start(
      { listen: [], viaRelays: true },
      { secret: "ba643f5be36239385eae7c50618fbbf9" },
    );
    const joining = stranger.echo.context.connect(relay.addresses[0] ?? "");
    await expect(joining).rejects.toMatchObject({ code: "WRONG_NETWORK", detail: "wrong-secret" });
    expect(stranger.addresses).toEqual([]);
    expect(await read(relay, RelaySection)).toMatchObject({ reservations: 0 });
  });

  it("that goes takes its places with it, and gives them again when it is back", async () => {
    const relay = await startRelay();
    const hidden = await startHidden(relay);
    await relay.close();
    await holds("the place is gone", () => hidden.addresses.length === 0);
    const next = await startRelay();
    await hidden.echo.context.connect(next.addresses[0] ?? "");
    await holds("there is a new one", () => hidden.addresses.length > 0);
  });
});

it("limits of a relay are checked at once", () => {
  expect(() => libp2pTransport({ relay: { maxBytes: 0 } })).toThrow(RangeError);
  expect(() => libp2pTransport({ relay: { maxDurationMs: 2 ** 31 } })).toThrow(RangeError);
});
