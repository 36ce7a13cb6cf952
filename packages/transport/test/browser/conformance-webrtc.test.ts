import { systemClock as clock, systemRandom as random } from "@mosaik/primitives/system";
import { waitFor } from "@mosaik/testing";
import type { Connection, Transport, TransportFactory } from "@mosaik/transport";
import { libp2pTransport } from "@mosaik/transport/libp2p";
import { webrtc } from "@mosaik/transport/webrtc";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { commands } from "vitest/browser";
import { channelTests, flowTests } from "../conformance/channels.ts";
import { endTests } from "../conformance/connections.ts";
import { type DeclareTest, Fixture } from "../conformance/fixture.ts";

let pid = 0;
let relay: { readonly peer: Transport["peer"]; readonly addresses: readonly string[] };

beforeAll(async () => {
  const started = await commands.startNode("packages/transport/test/browser/relay-node.ts");
  pid = started.pid;
  relay = JSON.parse(started.line);
});
afterAll(() => commands.stopNode(pid, "SIGKILL"));

const hello = "/conformance/hello/1";

/** The other end is of the network: the tests have none who says so. */
function admit(connection: Connection): Connection {
  connection.admitted();
  return connection;
}

/** True for WebRTC connections; others stay on the relay. */
function isStraight(connection: Connection): boolean {
  return connection.address.includes("/webrtc");
}

/** A transport of a page that is started once the relay keeps a place for it. */
const inPage: TransportFactory = async (context) => {
  const transport = await libp2pTransport({ webrtc: webrtc() })(context);
  return {
    peer: transport.peer,
    addresses: transport.addresses,
    async start(listener) {
      await transport.start({
        ...listener,
        connected: (connection) => {
          admit(connection);
          if (isStraight(connection)) listener.connected(connection);
        },
        opened: (connection, channel) => {
          if (channel.protocol === hello) channel.end();
          else listener.opened(connection, channel);
        },
        connectTo: async () => {}, // it is connected to the only one there is
      });
      transport.serve(hello);
      const { signal } = new AbortController();
      admit(await transport.dial({ addresses: relay.addresses }, { signal }));
      const hasPlace = () => transport.addresses.value.length > 0;
      await waitFor(hasPlace, { clock, withinMs: 10_000, what: "the relay keeps a place" });
    },
    checkAddress: (address) => transport.checkAddress(address),
    serve: (protocol, options) => transport.serve(protocol, options),
    async dial(target, options) {
      for (;;) {
        const connection = admit(await transport.dial(target, options));
        if (isStraight(connection)) return connection;
        connection.abort(); // a busy machine: the attempt took too long, and the relay's was taken
      }
    },
    close: () => transport.close(),
  };
};

/** The same, but each dial opens a channel: the other end is told of a connection with its first. */
const greeting: TransportFactory = async (context) => {
  const transport = await inPage(context);
  return {
    ...transport,
    async dial(target, options) {
      const connection = await transport.dial(target, options);
      (await connection.open(hello, options)).end();
      return connection;
    },
  };
};

/**
 * Limits of WebRTC in libp2p 3. A browser takes in whatever arrives, whether it is read or not:
 * a channel is cut at last. And the end of a connection is known at the other end by its channels,
 * which end at once; by itself only after half a minute.
 */
const notOfWebRtc = [
  "a channel without a listener receives a bounded amount, and keeps it",
  "a channel that is full does not keep another from flowing",
  "closing a connection sends what was written, then ends it all once",
  "aborting a connection ends both ends and all channels once",
  "who asks after a connection has ended is told so",
  "closing a transport ends its connections, and no peer reaches it any more",
];

/** A fact of a transport, tested with nodes of its own. */
const factOf =
  (transport: TransportFactory): DeclareTest =>
  (title, check) => {
    if (notOfWebRtc.includes(title)) return;
    it(title, async () => {
      const fixture = new Fixture({ clock, random, transport, deadAddress: "" });
      try {
        await check(fixture);
      } finally {
        await fixture.close();
      }
      fixture.check();
    });
  };

const fact = factOf(greeting);

// The tests of dialling need listen addresses: a page has none.
describe("WebRTC between nodes in pages is a transport", () => {
  describe("channels", () => channelTests(fact));
  describe("flow", () => flowTests(fact));
  describe("endings", () => endTests(fact));

  fact(
    "a channel without a listener is aborted, and holds no more than some MiB",
    async (fixture) => {
      const { b, outbound } = await fixture.pair();
      const { near } = await fixture.open(outbound, b);
      const listener = fixture.listener(near);
      let sent = 0;
      await fixture.until(() => {
        for (; !near.full && listener.ends === 0 && sent < sentMax; sent += block.length)
          near.write(block.slice());
        return listener.ends === 1;
      }, "it is cut");
      expect(sent).toBeLessThan(sentMax);
    },
  );

  factOf(inPage)("one that was given up when it was there is not told of", async (fixture) => {
    const [a, b] = [await fixture.node(), await fixture.node()];
    await fixture.dial(a, b);
    const used = await fixture.dial(a, b);
    await fixture.open(used, b);
    expect(b.connected).toEqual([b.opened[0]?.connection]);
  });

  fact("the end of a connection ends its channels at the other end at once", async (fixture) => {
    const { b, outbound } = await fixture.pair();
    const channels = [await fixture.openTapped(outbound, b), await fixture.openTapped(outbound, b)];
    outbound.abort();
    await fixture.until(() => channels.every(({ farTap }) => farTap.ends === 1), "they have ended");
  });
});

const block = new Uint8Array(16 * 1_024);
const sentMax = 16 * 1_024 * 1_024;
