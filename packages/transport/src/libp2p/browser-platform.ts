import { noise } from "@libp2p/noise";
import { yamux } from "@libp2p/yamux";
import type { Transport, TransportContext } from "../transport.ts";
import { isLocal, isWebRtcDirect, isWebSocket } from "./addressing/addresses.ts";
import { coalesced } from "./connecting/coalesce.ts";
import type { Libp2pSettings } from "./options.ts";
import type { AddressFilter, Platform } from "./platform.ts";
import { Circuits } from "./relays/circuits.ts";
import { safeWebSockets } from "./sockets/websockets.ts";
import { createLibp2pTransport } from "./transport.ts";

/** Creates the transport of a page or a worker. One import reaches all its code, which so becomes one file of a bundle. */
export function createBrowserTransport(
  settings: Libp2pSettings,
  context: TransportContext,
): Promise<Transport> {
  return createLibp2pTransport(settings, context, browserPlatform);
}

/** The platform of browsers and workers: WebSockets, encrypted with noise. */
const browserPlatform: Platform = {
  transports: async (settings, log) => [safeWebSockets(settings, log)],
  encrypters: () => [coalesced(noise())],
  muxer: (limits) => yamux(limits),
  // A page asks its first peer to be its relay, so loading this later would save nothing.
  loadCircuits: async () => Circuits,
  reach,
  hosts: () => [],
  onExit,
};

/**
 * A page that the browser keeps in its back/forward cache is not exiting. Workers have no such
 * event.
 */
function onExit(exiting: () => void): Disposable {
  const hide = (event: Event & { readonly persisted?: boolean }): void => {
    if (event.persisted !== true) exiting();
  };
  globalThis.addEventListener("pagehide", hide);
  return { [Symbol.dispose]: () => globalThis.removeEventListener("pagehide", hide) };
}

/**
 * Refuses local addresses unless a seed has a local address, so that peers cannot make a page scan
 * its user's network.
 */
function reach(): AddressFilter {
  let isLocalNetwork = false;
  return (address, isSeed) => {
    if (!isWebSocket(address) && !isWebRtcDirect(address)) {
      return "a browser dials WebSockets and webrtc-direct only";
    }
    if (!isLocal(address)) return undefined;
    isLocalNetwork ||= isSeed;
    return isLocalNetwork ? undefined : "a browser dials local addresses after a local seed only";
  };
}
