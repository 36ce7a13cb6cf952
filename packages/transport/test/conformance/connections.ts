import { expect } from "vitest";
import type { Connection } from "../../src/transport.ts";
import type { DeclareTest } from "./fixture.ts";
import {
  echo,
  type Fixture,
  itemOf,
  never,
  type StartedTransport,
  type TappedPair,
} from "./fixture.ts";

/** Tests of addresses and dialling. */
export function dialTests(fact: DeclareTest): void {
  fact("once started it has addresses, as multiaddrs without the peer's id", async (fixture) => {
    const { transport } = await fixture.node();
    expect(transport.addresses.value).not.toEqual([]);
    for (const address of transport.addresses.value) {
      expect(address).toMatch(/^\//);
      expect(address).not.toContain("/p2p/");
    }
  });

  fact("an address is enough to find out who is there", async (fixture) => {
    const [a, b] = [await fixture.node(), await fixture.node()];
    const connection = await a.transport.dial({ addresses: addressesOf(b) }, never);
    expect(connection.peer).toBe(b.transport.peer);
    expect(connection.direction).toBe("outbound");
    expect(connection.address).toMatch(/^\//);
  });

  fact("the dialled end learns the id of the dialler", async (fixture) => {
    const { a, inbound } = await fixture.pair();
    expect(inbound.peer).toBe(a.transport.peer);
    expect(inbound.direction).toBe("inbound");
    expect(inbound.address).toMatch(/^\//);
  });

  fact("the listener is not told of connections that were dialled here", async (fixture) => {
    const { a } = await fixture.pair();
    expect(a.connected).toEqual([]);
  });

  fact("every dial makes a new connection", async (fixture) => {
    const { a, b, outbound } = await fixture.pair();
    const second = await fixture.dial(a, b);
    expect(second).not.toBe(outbound);
    await fixture.until(() => b.connected.length === 2, "the second connection is told of");
    second.abort();
    await fixture.open(outbound, b);
  });

  fact("two nodes may dial each other at the same moment", async (fixture) => {
    const [a, b] = [await fixture.node(), await fixture.node()];
    const both = await Promise.all([fixture.dial(a, b), fixture.dial(b, a)]);
    expect(both.map(({ peer }) => peer)).toEqual([b.transport.peer, a.transport.peer]);
    await fixture.until(() => a.connected.length + b.connected.length === 2, "both are told");
  });

  fact("twenty dials at once to one node all succeed", async (fixture) => {
    const hub = await fixture.node();
    const others = await Promise.all(Array.from({ length: 5 }, () => fixture.node()));
    const dialers = others.flatMap((node) => [node, node, node, node]);
    const connections = await Promise.all(dialers.map((node) => fixture.dial(node, hub)));
    expect(new Set(connections).size).toBe(20);
    await fixture.until(() => hub.connected.length === 20, "the node has twenty connections");
  });

  refusals(fact);
  signals(fact);
}

function refusals(fact: DeclareTest): void {
  fact("another peer at the address than the one asked for is refused", async (fixture) => {
    const [a, b, c] = [await fixture.node(), await fixture.node(), await fixture.node()];
    const target = { peer: c.transport.peer, addresses: addressesOf(b) };
    await expect(a.transport.dial(target, never)).rejects.toMatchObject({
      code: "UNAVAILABLE",
      detail: "unreachable",
    });
    await noConnectionLeft(fixture, b);
  });

  fact("where no node listens, the error has a reason for each address", async (fixture) => {
    const a = await fixture.node();
    const { deadAddress, hidesRefusals } = fixture.environment;
    const outcome = hidesRefusals ? "other" : "refused";
    await expect(a.transport.dial({ addresses: [deadAddress] }, never)).rejects.toMatchObject({
      code: "UNAVAILABLE",
      detail: "unreachable",
      retryable: true,
      data: {
        attempts: [{ address: deadAddress, reason: expect.stringMatching(/./), outcome }],
      },
    });
  });

  fact("a dead address and a bad one do not keep the next from being tried", async (fixture) => {
    const [a, b] = [await fixture.node(), await fixture.node()];
    const addresses = [fixture.environment.deadAddress, "no address", ...addressesOf(b)];
    const connection = await a.transport.dial({ addresses }, never);
    expect(connection.peer).toBe(b.transport.peer);
  });

  fact("a text that is not an address is refused as such", async (fixture) => {
    const a = await fixture.node();
    await expect(a.transport.dial({ addresses: ["no address"] }, never)).rejects.toMatchObject({
      code: "INVALID_CONFIG",
      detail: "address",
      data: { address: "no address" },
    });
    expect(() => a.transport.checkAddress("no address")).toThrow("no address");
    for (const address of addressesOf(a)) a.transport.checkAddress(address);
  });

  fact("a node does not connect to itself", async (fixture) => {
    const a = await fixture.node();
    await expect(a.transport.dial({ addresses: addressesOf(a) }, never)).rejects.toMatchObject({
      code: "UNAVAILABLE",
      detail: "unreachable",
    });
    await noConnectionLeft(fixture, a);
  });

  fact("a closed transport does not dial", async (fixture) => {
    const [a, b] = [await fixture.node(), await fixture.node()];
    await a.transport.close();
    await expect(fixture.dial(a, b)).rejects.toMatchObject({ code: "CLOSED" });
  });
}

function signals(fact: DeclareTest): void {
  fact("a dial with an aborted signal rejects with its reason", async (fixture) => {
    const [a, b] = [await fixture.node(), await fixture.node()];
    const reason = new Error("not wanted");
    const signal = AbortSignal.abort(reason);
    await expect(a.transport.dial({ addresses: addressesOf(b) }, { signal })).rejects.toBe(reason);
    await noConnectionLeft(fixture, b);
  });

  fact("a dial that is aborted on the way rejects and leaves no connection", async (fixture) => {
    const [a, b] = [await fixture.node(), await fixture.node()];
    const controller = new AbortController();
    const reason = new Error("changed my mind");
    const { signal } = controller;
    const rejected = expect(
      a.transport.dial({ addresses: addressesOf(b) }, { signal }),
    ).rejects.toBe(reason);
    controller.abort(reason);
    await rejected;
    await noConnectionLeft(fixture, b);
  });

  fact("aborting the signal after the dial leaves the connection alone", async (fixture) => {
    const [a, b] = [await fixture.node(), await fixture.node()];
    const controller = new AbortController();
    const { signal } = controller;
    const connection = await a.transport.dial({ addresses: addressesOf(b) }, { signal });
    controller.abort();
    const channel = await connection.open(echo, never);
    expect(channel.protocol).toBe(echo);
  });
}

function addressesOf(node: StartedTransport): readonly string[] {
  return node.transport.addresses.value;
}

/** Waits until every connection that the node was told of has ended. */
async function noConnectionLeft(fixture: Fixture, node: StartedTransport): Promise<void> {
  await fixture.pause(50);
  for (let index = 0; index < node.connected.length; index++) {
    let closed = false;
    itemOf(node.connected, index).onClose(() => {
      closed = true;
    });
    await fixture.until(() => closed, "the connection is closed");
  }
}

/** Tests of how channels, connections and transports end. */
export function endTests(fact: DeclareTest): void {
  channelEnds(fact);
  connectionEnds(fact);
  transportEnds(fact);
}

function channelEnds(fact: DeclareTest): void {
  fact("an end delivers all that was written, then ends both ends once", async (fixture) => {
    const { b, outbound } = await fixture.pair();
    const channel = await fixture.openTapped(outbound, b);
    channel.near.write(new Uint8Array(300_000));
    channel.near.end();
    await bothEnded(fixture, channel);
    expect(channel.farTap.count).toBe(300_000);
  });

  fact("the end may come from the one who did not open the channel", async (fixture) => {
    const { b, outbound } = await fixture.pair();
    const channel = await fixture.openTapped(outbound, b);
    channel.far.write(new Uint8Array(1000));
    channel.far.end();
    await bothEnded(fixture, channel);
    expect(channel.nearTap.count).toBe(1000);
  });

  fact("both ends may end at the same moment, and more than once", async (fixture) => {
    const { b, outbound } = await fixture.pair();
    const channel = await fixture.openTapped(outbound, b);
    for (const end of [channel.near, channel.far, channel.near, channel.far]) end.end();
    await bothEnded(fixture, channel);
    for (const end of [channel.near, channel.far]) end.abort();
    await bothEnded(fixture, channel);
  });

  fact("an abort ends both ends once", async (fixture) => {
    const { b, outbound } = await fixture.pair();
    const channel = await fixture.openTapped(outbound, b);
    channel.near.abort();
    channel.near.abort();
    await bothEnded(fixture, channel);
  });

  fact("a write after the end is ignored", async (fixture) => {
    const { b, outbound } = await fixture.pair();
    const channel = await fixture.openTapped(outbound, b);
    channel.near.write(new Uint8Array(10));
    channel.near.end();
    channel.near.write(new Uint8Array(10));
    await bothEnded(fixture, channel);
    channel.far.write(new Uint8Array(10));
    channel.near.write(new Uint8Array(10));
    await fixture.pause(50);
    expect([channel.farTap.count, channel.nearTap.count]).toEqual([10, 0]);
  });

  fact("who listens after the end still gets all bytes, then the end", async (fixture) => {
    const { b, outbound } = await fixture.pair();
    const { near, far } = await fixture.open(outbound, b);
    near.write(new Uint8Array(1000));
    near.end();
    await fixture.pause(100);
    const listener = fixture.listener(far);
    await fixture.until(() => listener.ends === 1, "the end is told");
    expect(listener.count).toBe(1000);
  });

  fact(
    "the end of a channel leaves the connection and its other channels alone",
    async (fixture) => {
      const { b, outbound } = await fixture.pair();
      const [first, second, third] = [
        await fixture.openTapped(outbound, b),
        await fixture.openTapped(outbound, b),
        await fixture.openTapped(outbound, b),
      ];
      first.near.end();
      second.far.abort();
      await Promise.all([bothEnded(fixture, first), bothEnded(fixture, second)]);
      third.near.write(new Uint8Array(10));
      await fixture.until(() => third.farTap.count === 10, "the bytes arrive");
    },
  );
}

function connectionEnds(fact: DeclareTest): void {
  fact("closing a connection sends what was written, then ends it all once", async (fixture) => {
    const { b, outbound, inbound } = await fixture.pair();
    const closes = countCloses([outbound, inbound]);
    const channels = [await fixture.openTapped(outbound, b), await fixture.openTapped(outbound, b)];
    for (const { near } of channels) near.write(new Uint8Array(100_000));
    await Promise.all([outbound.close(), outbound.close()]);
    for (const channel of channels) {
      await bothEnded(fixture, channel);
      expect(channel.farTap.count).toBe(100_000);
    }
    await fixture.until(() => closes.every((count) => count >= 1), "both ends are told");
    await fixture.pause(50);
    expect(closes).toEqual([1, 1]);
  });

  fact("aborting a connection ends both ends and all channels once", async (fixture) => {
    const { b, outbound, inbound } = await fixture.pair();
    const closes = countCloses([outbound, inbound]);
    const channels = [await fixture.openTapped(outbound, b), await fixture.openTapped(outbound, b)];
    outbound.abort();
    outbound.abort();
    for (const channel of channels) await bothEnded(fixture, channel);
    await fixture.until(() => closes.every((count) => count >= 1), "both ends are told");
    await fixture.pause(50);
    expect(closes).toEqual([1, 1]);
  });

  fact("who asks after a connection has ended is told so", async (fixture) => {
    const { outbound, inbound } = await fixture.pair();
    const closes = countCloses([outbound, inbound]);
    inbound.abort();
    await fixture.until(() => closes.every((count) => count === 1), "both ends are told");
    const late = countCloses([outbound, inbound]);
    await fixture.until(() => late.every((count) => count === 1), "the late ones are told");
  });

  fact("a connection that has ended opens no channel", async (fixture) => {
    const { outbound } = await fixture.pair();
    await outbound.close();
    await expect(outbound.open(echo, never)).rejects.toMatchObject({
      code: "UNAVAILABLE",
      detail: "connection-lost",
    });
  });

  fact("an open that is on its way when the connection ends rejects", async (fixture) => {
    const { outbound } = await fixture.pair();
    const rejected = expect(outbound.open(echo, never)).rejects.toMatchObject({
      code: "UNAVAILABLE",
      detail: "connection-lost",
    });
    outbound.abort();
    await rejected;
  });
}

function transportEnds(fact: DeclareTest): void {
  fact(
    "closing a transport ends its connections, and no peer reaches it any more",
    async (fixture) => {
      const { a, b, outbound, inbound } = await fixture.pair();
      const closes = countCloses([outbound, inbound]);
      const { addresses } = b.transport;
      const target = { addresses: addresses.value };
      await Promise.all([b.transport.close(), b.transport.close()]);
      await b.transport.close();
      await fixture.until(() => closes.every((count) => count === 1), "both ends are told");
      await expect(a.transport.dial(target, never)).rejects.toMatchObject({
        code: "UNAVAILABLE",
        detail: "unreachable",
      });
    },
  );

  fact("a transport that was never started can be closed", async (fixture) => {
    const transport = await fixture.transport();
    await transport.close();
    await transport.close();
  });
}

/** Counts how often each connection has reported its end. */
function countCloses(connections: readonly Connection[]): number[] {
  const counts = connections.map(() => 0);
  connections.forEach((connection, index) => {
    connection.onClose(() => {
      counts[index] = itemOf(counts, index) + 1;
    });
  });
  return counts;
}

/** Waits until both ends have been notified of the end, and checks that each was notified once. */
async function bothEnded(fixture: Fixture, { nearTap, farTap }: TappedPair): Promise<void> {
  await fixture.until(() => nearTap.ends > 0 && farTap.ends > 0, "both ends are told of the end");
  await fixture.pause(20);
  expect([nearTap.ends, farTap.ends]).toEqual([1, 1]);
}
