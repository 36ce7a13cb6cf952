import { noise } from "@libp2p/noise";
import { yamux } from "@libp2p/yamux";
import { isLocal, isWebRtcDirect, isWebSocket } from "./addressing/addresses.ts";
import { coalesced } from "./connecting/coalesce.ts";
import type { AddressFilter, Platform } from "./node.ts";
import { safeWebSockets } from "./sockets/websockets.ts";

/** The platform of browsers and workers: WebSockets, encrypted with noise. */
export const browserPlatform: Platform = {
  transports: async (settings, log) => [safeWebSockets(settings, log)],
  encrypters: () => [coalesced(noise())],
  muxer: (limits) => yamux(limits),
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
