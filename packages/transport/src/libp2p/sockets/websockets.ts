import type { IncomingMessage } from "node:http";
import type { Server } from "node:net";
import type { Listener, MultiaddrConnection, Transport, Upgrader } from "@libp2p/interface";
import { type WebSocketsComponents, webSockets } from "@libp2p/websockets";
import type { Logger } from "@mosaik/primitives";
import { handshakeTimeoutMs, type Libp2pSettings, webSocketMessageBytesMax } from "../options.ts";
import { privateFields } from "../private-fields.ts";

/**
 * libp2p's WebSockets with limits and cleanup. Without them, an invalid frame from a peer crashes
 * the process, unknown peers can send messages of 100 MiB, silent peers are never disconnected, and
 * sockets stay open after an abort or a failed dial.
 */
export function safeWebSockets(
  settings: Libp2pSettings,
  log: Logger,
): (components: WebSocketsComponents) => Transport {
  const http = {
    headersTimeout: handshakeTimeoutMs,
    requestTimeout: handshakeTimeoutMs,
    connectionsCheckingInterval: 1_000,
  };
  return (components) => {
    const transport = webSockets({ http })(components);
    const dial = transport.dial.bind(transport);
    const createListener = transport.createListener.bind(transport);
    transport.dial = async (address, options) => {
      options.signal.throwIfAborted();
      const upgrader = minding(options.upgrader);
      const { upgradeOutbound } = upgrader;
      upgrader.upgradeOutbound = (connection: MultiaddrConnection) =>
        upgradeOutbound(connection, options);
      return await dial(address, {
        ...options,
        upgrader,
        // libp2p closes a socket that fails to open, unless it then finds the signal aborted.
        get signal() {
          return options.signal.aborted ? new AbortController().signal : options.signal;
        },
      });
    };
    transport.createListener = (options) => {
      const listener = createListener({ ...options, upgrader: minding(options.upgrader) });
      protectListener(listener, settings, log);
      return listener;
    };
    return transport;
  };
}

/**
 * Applies the limits and the check of origins to a listener, before it listens.
 *
 * @throws `INCOMPATIBLE` if the listener lacks a field that they are patched into.
 */
export function protectListener(listener: Listener, settings: Libp2pSettings, log: Logger): void {
  const fields = privateFields<ListenerFields>("WebSocket listener", listener, {
    "server.listen": "function",
    "wsServer.options.maxPayload": "number",
  });
  limit(fields, settings.maxConnections + settings.handshakesMax);
  checkOrigins(fields, settings, log);
}

/** Wraps an upgrader so that its sockets are always closed. */
function minding(upgrader: Upgrader): Upgrader {
  const mind = async <Result>(
    connection: MultiaddrConnection,
    upgrade: () => Promise<Result>,
  ): Promise<Result> => {
    try {
      const socket = socketOf(connection);
      socket.addEventListener("error", () => {}); // it closes by itself, and has no other listener
      connection.addEventListener("close", (event) => {
        if (event.error !== undefined) (socket.terminate ?? socket.close).call(socket);
      });
      return await upgrade();
    } catch (error) {
      connection.abort(error instanceof Error ? error : new Error(String(error)));
      throw error;
    }
  };
  const { upgradeInbound, upgradeOutbound } = upgrader;
  return Object.assign(Object.create(upgrader), {
    upgradeInbound: (...args: Parameters<typeof upgradeInbound>) =>
      mind(args[0], () => upgradeInbound.apply(upgrader, args)),
    upgradeOutbound: (...args: Parameters<typeof upgradeOutbound>) =>
      mind(args[0], () => upgradeOutbound.apply(upgrader, args)),
  });
}

/** Limits what unknown peers can do before the handshake. */
function limit({ server, wsServer }: ListenerFields, socketsMax: number): void {
  server.maxConnections = socketsMax;
  wsServer.options.maxPayload = webSocketMessageBytesMax;
  // End connections that stay silent. The timeout is removed when a socket becomes a WebSocket.
  server.on("connection", (socket) =>
    socket.setTimeout(handshakeTimeoutMs, () => socket.destroy()),
  );
}

/** Refuses pages that may not connect, with the status 403. */
function checkOrigins({ wsServer }: ListenerFields, settings: Libp2pSettings, log: Logger): void {
  const reported = new Set<string>();
  wsServer.options.verifyClient = ({ req }, answer) => {
    const { origin } = req.headers;
    const isAllowed = mayConnect(origin, req.socket.remoteAddress, settings);
    answer(isAllowed, 403);
    if (isAllowed || origin === undefined) return;
    if (reported.has(origin) || reported.size >= reportedOriginsMax) return;
    reported.add(origin);
    log.warn("refused a page of another origin: to let it connect, add it to `origins`", {
      origin,
    });
  };
}

/**
 * How many refused origins are logged, each only once. The limit is needed because pages can have
 * any number of origins.
 */
const reportedOriginsMax = 16;

/**
 * True if a page with this origin may connect from an address. The origin is `undefined` for
 * programs other than browsers.
 */
export function mayConnect(
  origin: string | undefined,
  remoteAddress: string | undefined,
  { origins, announce }: Pick<Libp2pSettings, "origins" | "announce">,
): boolean {
  if (origin === undefined || origins?.includes("*") || origins?.includes(origin)) return true;
  const isLocal = /^(::1|(::ffff:)?127\..*)$/.test(remoteAddress ?? "");
  if (isLocal && /^https?:\/\/(localhost|127\.0\.0\.1|\[::1\])(:\d+)?$/.test(origin)) return true;
  const isPublic =
    !isLocal || announce.some((address) => /\/(wss|tls\/(sni\/[^/]+\/)?ws)(\/|$)/.test(address));
  return origins === undefined && isPublic;
}

interface ListenerFields extends Listener {
  readonly server: Server;
  readonly wsServer: {
    readonly options: {
      maxPayload: number;
      verifyClient?: (
        info: { readonly req: IncomingMessage },
        answer: (isAllowed: boolean, status: number) => void,
      ) => void;
    };
  };
}

/**
 * The socket under a connection. It comes from `ws` for inbound connections, and from the platform
 * for outbound connections.
 */
interface AnySocket {
  addEventListener(type: "error", listener: () => void): void;
  close(): void;
  terminate?(): void;
}

function socketOf(connection: MultiaddrConnection): AnySocket {
  const types = { "websocket.addEventListener": "function" } as const;
  return privateFields<{ websocket: AnySocket }>("WebSocket connection", connection, types)
    .websocket;
}
