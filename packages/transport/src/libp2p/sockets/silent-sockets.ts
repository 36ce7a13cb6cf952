import type { Server, Socket } from "node:net";
import type { Listener, Transport } from "@libp2p/interface";
import { HalfOpen } from "../../connections/half-open.ts";
import { handshakeTimeoutMs } from "../options.ts";
import { privateFields } from "../private-fields.ts";

/**
 * Makes a TCP transport accept an inbound connection only when its first bytes arrive. Until then
 * the connection costs only its socket, whereas libp2p would begin a handshake with timers, signals
 * and listeners.
 *
 * @param silentMax - The maximum number of silent sockets. A further socket ends the oldest socket
 * of the host that has the most.
 */
export function withoutSilentSockets<Components>(
  create: (components: Components) => Transport,
  silentMax: number,
): (components: Components) => Transport {
  return (components) => {
    const transport = create(components);
    const createListener = transport.createListener.bind(transport);
    transport.createListener = (options) => awaitFirstBytes(createListener(options), silentMax);
    return transport;
  };
}

function awaitFirstBytes(listener: Listener, silentMax: number): Listener {
  const { server } = privateFields<{ server: Server }>("TCP listener", listener, {
    "server.listeners": "function",
  });
  const [accept] = server.listeners("connection") as ((socket: Socket) => void)[];
  if (accept === undefined) throw new Error("the TCP transport does not accept connections");
  const silent = new HalfOpen<Socket>();
  server.removeAllListeners("connection");
  server.on("connection", (socket: Socket) => {
    if (silent.size >= silentMax) silent.evict()?.destroy();
    silent.add(
      socket,
      `/${socket.remoteFamily === "IPv6" ? "ip6" : "ip4"}/${socket.remoteAddress}`,
    );
    const end = (): void => void socket.destroy();
    const leave = (): void => silent.delete(socket);
    socket.on("error", end).once("close", leave).setTimeout(handshakeTimeoutMs, end);
    socket.once("readable", () => {
      leave();
      if (socket.destroyed) return;
      socket.off("error", end).off("close", leave).setTimeout(0, end);
      accept.call(server, socket);
    });
  });
  const close = listener.close.bind(listener);
  listener.close = () => {
    while (silent.size > 0) silent.evict()?.destroy();
    return close();
  };
  return listener;
}
