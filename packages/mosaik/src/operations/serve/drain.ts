import type { Timer } from "@mosaik/primitives";
import {
  checkDuration,
  checkInteger,
  checkOptions,
  checkType,
  onAbort,
  sleep,
} from "@mosaik/primitives/internal";
import { systemClock } from "@mosaik/primitives/system";
import type { NodeHandle } from "@mosaik/transport";
import { drainGraceMs, idleSweepMs } from "../config.ts";
import { checkNode } from "../node.ts";

/** What {@link drainOnClose} uses of a socket. */
interface DrainableSocket {
  readonly writableLength: number;
  destroy(): unknown;
  once(event: "close", listener: () => void): unknown;
}

type RequestListener = (
  request: { readonly socket: DrainableSocket },
  response: {
    setHeader(name: string, value: string): unknown;
    once(event: "close", listener: () => void): unknown;
  },
) => void;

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
  off(event: "request" | "checkContinue", listener: RequestListener): unknown;
  prependListener(event: "request" | "checkContinue", listener: RequestListener): unknown;
  listenerCount(event: "checkContinue"): number;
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
 * disconnect, stops listening after `delayMs`, and finishes its requests. A quarter of a second
 * after the last request, or after half of the `timeoutMs` of `node.close()`, every remaining
 * socket is destroyed, including WebSockets. Their clients then reconnect, as after a crash.
 *
 * Call this before the server accepts connections, so that it knows all sockets. An endless
 * response, such as server-sent events, counts as a running request. To shut down sooner, pass
 * `closeOnSignals`, and destroy it when `node.closing` aborts. Do not end its loop instead: graphql-ws and tRPC would tell their
 * clients that the subscription is complete, and the clients would not come back.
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
  checkDuration("delayMs", delayMs, "a shutdown cannot be delayed forever");
  checkInteger("delayMs", delayMs, 0);
  const sockets = new Set<DrainableSocket>();
  /** The last response of each socket that has a request under way. */
  const responses = new Map<DrainableSocket, unknown>();
  // Node.js counts a connection as idle once its response has ended, even if much of it is unsent.
  // Both `close()` and `closeIdleConnections()` would cut it.
  const isSending = (): boolean =>
    [...responses.keys()].some((socket) => socket.writableLength > 0);
  let grace: Timer | undefined;
  const destroySockets = (): void => {
    for (const socket of sockets) socket.destroy();
  };
  const hook = node.beforeClose(async (signal) => {
    // The node goes on to end the application's loops, and no client may hear of that.
    using _cutting = onAbort(signal, () => {
      destroySockets();
      server.closeAllConnections(); // some may be older than this call of drainOnClose()
    });
    // `close()` alone would keep serving a client that always has a request under way.
    server.prependListener("request", (_, response) => response.setHeader("connection", "close"));
    if (delayMs > 0) await sleep(systemClock, delayMs, signal).catch(() => {});
    // Until the server can be closed, it must take no requests that the deadline might cut.
    const refuse = (socket: DrainableSocket): void => void socket.destroy();
    server.on("connection", refuse);
    while (isSending() && !signal.aborted)
      await sleep(systemClock, idleSweepMs, signal).catch(() => {});
    server.off("connection", refuse);
    const closed = new Promise<void>((resolve) => server.close(() => resolve()));
    const sweep = setInterval(() => {
      // Requests that began earlier leave their connections open when they end.
      if (!isSending()) server.closeIdleConnections();
      // Node.js counts neither an upgraded connection as idle, nor one that a browser has opened in advance.
      if (responses.size === 0) grace ??= systemClock.after(drainGraceMs, destroySockets);
    }, idleSweepMs).unref();
    await closed;
    clearInterval(sweep);
    grace?.cancel();
  });
  const trackRequest: RequestListener = ({ socket }, response) => {
    grace?.cancel();
    grace = undefined;
    responses.set(socket, response);
    response.once("close", () => {
      if (responses.get(socket) === response) responses.delete(socket);
    });
  };
  const track = (socket: DrainableSocket): void => {
    sockets.add(socket);
    socket.once("close", () => {
      sockets.delete(socket);
      responses.delete(socket); // a pipelined response that has not begun never closes
    });
    // With a listener, this event replaces "request" for some uploads, so ours must not be the only listener.
    server.off("checkContinue", trackRequest);
    if (server.listenerCount("checkContinue") > 0)
      server.prependListener("checkContinue", trackRequest);
  };
  server.prependListener("request", trackRequest);
  // With TLS, the requests belong to the second socket.
  const events = ["connection", "secureConnection"] as const;
  for (const event of events) server.on(event, track);
  return {
    [Symbol.dispose]: () => {
      hook[Symbol.dispose]();
      for (const event of events) server.off(event, track);
      server.off("request", trackRequest);
      server.off("checkContinue", trackRequest);
    },
  };
}
