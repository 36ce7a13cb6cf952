import { checkInteger, checkOptions, checkType, onAbort, sleep } from "@mosaik/primitives/internal";
import { systemClock } from "@mosaik/primitives/system";
import type { NodeHandle } from "@mosaik/transport";
import { firstRequestMs, idleSweepMs } from "../config.ts";
import { checkNode } from "../node.ts";

/** What {@link drainOnClose} uses of a socket. */
interface DrainableSocket {
  readonly bytesRead: number;
  destroy(): unknown;
  once(event: "close", listener: () => void): unknown;
}

/** What {@link drainOnClose} uses of a server of `node:http` or `node:https`. */
interface DrainableServer {
  close(closed: () => void): unknown;
  closeIdleConnections(): void;
  closeAllConnections(): void;
  on(
    event: "connection" | "secureConnection",
    listener: (socket: DrainableSocket) => void,
  ): unknown;
  off(
    event: "connection" | "secureConnection",
    listener: (socket: DrainableSocket) => void,
  ): unknown;
  prependListener(
    event: "request",
    listener: (
      request: unknown,
      response: { setHeader(name: string, value: string): unknown },
    ) => void,
  ): unknown;
}

/** Options of {@link drainOnClose}. */
export interface DrainOptions {
  /**
   * How long the server still accepts connections after the node has begun to close, in milliseconds. Behind a load
   * balancer, choose the time that it needs to stop sending requests here, such as 3,000 in Kubernetes. It counts
   * towards the time that the server has to drain. Default: 0.
   */
  readonly delayMs?: number | undefined;
}

/**
 * Shuts your HTTP server down gracefully when the node closes. This happens before the node stops
 * working, so the last requests can still use it. The server tells keep-alive clients to
 * disconnect, stops listening after `delayMs`, and finishes its requests. Requests that are still
 * running after half of the `timeoutMs` of `node.close()` are cut off.
 *
 * Call this before the server accepts connections, so that it can close those that never send a
 * request. Close WebSockets and endless responses, such as server-sent events, yourself when
 * `node.closing` aborts.
 *
 * @param server - A `node:http` or `node:https` server, such as the result of `app.listen()` in
 * Express.
 * @returns A disposable that cancels the draining.
 * @throws `CLOSED` if the node has begun to close.
 * @example
 * ```ts
 * import { createServer } from "node:http";
 * import { drainOnClose, healthHandler } from "mosaik/operations";
 *
 * const server = createServer(healthHandler(node)).listen(0, "127.0.0.1");
 * drainOnClose(node, server);
 * ```
 */
export function drainOnClose(
  node: Pick<NodeHandle, "beforeClose" | "closing">,
  server: DrainableServer,
  options?: DrainOptions,
): Disposable {
  checkNode("drainOnClose()", node, []);
  const isServer = "closeIdleConnections" in Object(server);
  const expected = "a server of node:http, such as the result of app.listen()";
  checkType("the second argument of drainOnClose()", expected, server, isServer);
  checkOptions("drainOnClose()", options, { delayMs: true });
  const { delayMs = 0 } = options ?? {};
  checkInteger("delayMs", delayMs, 0);
  const sockets = new Set<DrainableSocket>();
  const hook = node.beforeClose(async (signal) => {
    // `close()` alone would keep serving a client that always has a request under way.
    server.prependListener("request", (_, response) => response.setHeader("connection", "close"));
    if (delayMs > 0) await sleep(systemClock, delayMs, signal).catch(() => {});
    const closed = new Promise<void>((resolve) => server.close(() => resolve()));
    // Requests that began earlier leave their connections open when they end.
    const sweep = setInterval(() => server.closeIdleConnections(), idleSweepMs).unref();
    using _cutting = onAbort(signal, () => server.closeAllConnections());
    // Node.js does not count a connection as idle before its first request, such as one that a browser opens in advance.
    const closingUnused = setTimeout(() => {
      for (const socket of sockets) if (socket.bytesRead === 0) socket.destroy();
    }, firstRequestMs).unref();
    await closed;
    clearInterval(sweep);
    clearTimeout(closingUnused);
  });
  const track = (socket: DrainableSocket): void => {
    sockets.add(socket);
    socket.once("close", () => sockets.delete(socket));
  };
  // With TLS, only the second socket tells whether anything has followed the handshake.
  const events = ["connection", "secureConnection"] as const;
  for (const event of events) server.on(event, track);
  return {
    [Symbol.dispose]: () => {
      hook[Symbol.dispose]();
      for (const event of events) server.off(event, track);
    },
  };
}
