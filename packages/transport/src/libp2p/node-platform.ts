import { tcp } from "@libp2p/tcp";
import { isWebSocket } from "./addressing/addresses.ts";
import { dnsNames } from "./addressing/names.ts";
import { ownHosts } from "./addressing/own-hosts.ts";
import { loadedOnUse } from "./connecting/coalesce.ts";
import { socketTls } from "./connecting/tls.ts";
import type { Platform } from "./platform.ts";
import { Tunnelling } from "./relays/tunnelling.ts";
import { withOwnPorts } from "./sockets/own-ports.ts";
import { withQueuedLookups } from "./sockets/queued-lookups.ts";
import { sharedPortOf, withSharedPorts } from "./sockets/shared-ports.ts";
import { withoutSilentSockets } from "./sockets/silent-sockets.ts";
import { checkWebSocketMasking } from "./sockets/websocket-masking.ts";
import { webSocketsOnDial } from "./sockets/websockets-on-dial.ts";
import { socketYamux } from "./yamux/muxer.ts";

/** False in Bun and Deno: they refuse the certificates of libp2p, so their connections use noise. */
const isNode = !("bun" in process.versions || "deno" in process.versions);

/**
 * Loads Noise. `@libp2p/noise` 17.0.3 takes the cipher for large records from `node:crypto`, which has no ChaCha20 in
 * Bun 1.5.0. The handshake would succeed there, and the first message of a few kilobytes would end the connection.
 */
async function loadNoise() {
  const { noise, pureJsCrypto } = await import("@libp2p/noise");
  return noise("bun" in process.versions ? { crypto: pureJsCrypto } : {});
}

/** Only listeners use the package `ws`. It is not checked in Bun, which has its own version without a `Sender`. */
async function loadListeningWebSockets() {
  if (!("bun" in process.versions)) await checkWebSocketMasking();
  return (await import("./sockets/websockets.ts")).safeWebSockets;
}

const socketTcp = tcp({ inboundSocketInactivityTimeout: 0, outboundSocketInactivityTimeout: 0 });

/** The platform of Node: TCP and WebSockets, TLS 1.3 and noise, multicast DNS. */
export const nodePlatform: Platform = {
  onExit: () => {
    // Keep the process alive until the node is closed, even while a node that only dials has no
    // connection.
    const running = setInterval(() => {}, 2 ** 31 - 1);
    return { [Symbol.dispose]: () => clearInterval(running) };
  },
  transports: async (settings, log) => [
    withOwnPorts(
      isNode
        ? withSharedPorts(
            withoutSilentSockets(withQueuedLookups(socketTcp), settings.handshakesMax),
          )
        : socketTcp,
    ),
    settings.listen.some(isWebSocket)
      ? withOwnPorts((await loadListeningWebSockets())(settings, log))
      : webSocketsOnDial(settings, log),
  ],
  encrypters: () => [...(isNode ? [socketTls()] : []), loadedOnUse("/noise", loadNoise)],
  muxer: (limits) => socketYamux(limits),
  discovery: async (init) => {
    const { LanDiscovery } = await import("./addressing/lan.ts");
    return new LanDiscovery(init);
  },
  loadCircuits: async () => (await import("./relays/circuits.ts")).Circuits,
  createRelay: async (init) => {
    const { Relay } = await import("./relays/relay.ts");
    return new Relay(init);
  },
  tunnelling: (init) => new Tunnelling(init),
  watchReachability: async (init) => {
    const { Reachability } = await import("../connections/reachability.ts");
    return new Reachability(init);
  },
  localPort: sharedPortOf,
  names: dnsNames,
  reach: () => () => undefined,
  hosts: ownHosts,
};
