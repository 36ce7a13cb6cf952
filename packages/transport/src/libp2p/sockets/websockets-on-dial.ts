import { type Transport, transportSymbol } from "@libp2p/interface";
import type { WebSocketsComponents } from "@libp2p/websockets";
import type { Logger } from "@mosaik/primitives";
import { circuitOf, isWebSocket } from "../addressing/addresses.ts";
import type { Libp2pSettings } from "../options.ts";

/**
 * The WebSocket transport for a node that does not listen on WebSockets. It is loaded on the first
 * WebSocket dial, because it depends on the HTTP module of Node.js, which takes a tenth of a node's
 * start time to load.
 */
export function webSocketsOnDial(
  settings: Libp2pSettings,
  log: Logger,
): (components: WebSocketsComponents) => Transport {
  return (components) => {
    let loading: Promise<Transport> | undefined;
    const load = async (): Promise<Transport> => {
      const { safeWebSockets } = await import("./websockets.ts");
      return safeWebSockets(settings, log)(components);
    };
    return {
      [transportSymbol]: true,
      [Symbol.toStringTag]: "websockets-on-dial",
      dial: async (address, options) => {
        loading ??= load();
        return (await loading).dial(address, options);
      },
      dialFilter: (addresses) =>
        addresses.filter((address) => {
          const text = address.toString();
          return isWebSocket(text) && circuitOf(text) === undefined;
        }),
      listenFilter: () => [],
      createListener: () => {
        throw new Error("this node has no WebSocket address to listen on");
      },
    };
  };
}
