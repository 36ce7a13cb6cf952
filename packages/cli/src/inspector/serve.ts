import { randomBytes, timingSafeEqual } from "node:crypto";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer, type IncomingMessage, type ServerResponse, STATUS_CODES } from "node:http";
import type { AddressInfo } from "node:net";
import { extname, join, sep } from "node:path";
import { buffer } from "node:stream/consumers";
import {
  checkOptions,
  isMosaikError,
  MosaikError,
  type OptionNames,
  onAbort,
  superjsonCodec,
  validate,
} from "@mosaik/primitives";
import { WebSocketServer } from "ws";
import { forward } from "./forward.ts";
import type { InspectorNode, Procedure } from "./procedure.ts";
import { procedures } from "./procedures/index.ts";
import { InspectorRequestMessage } from "./wire.ts";

/** Options of {@link serveInspector}. */
export interface ServeInspectorOptions {
  /**
   * Returns the absolute path of the folder with the built page. It is called each time a file is
   * requested.
   */
  readonly folder: () => string | Promise<string>;
  /** The port on 127.0.0.1. Default: a free port. */
  readonly port?: number | undefined;
  /**
   * The read key of the nodes. Default: the key in the node's invite, or else the key that this
   * user's programs share on this machine.
   */
  readonly key?: string | undefined;
}

const optionNames: OptionNames<ServeInspectorOptions> = { folder: true, port: true, key: true };

/** The running server of the inspector. */
export interface InspectorServer extends AsyncDisposable {
  /**
   * The secret URL of the page. Anyone on this machine who has it can use the diagnostics with the
   * node's permissions.
   */
  readonly url: string;
  /**
   * Returns a URL that redirects to {@link url} and works only once, so it is safe to pass as a
   * process argument.
   */
  oneTimeUrl(): string;
}

/**
 * The maximum number of open pages. Each page is a diagnostics client of every node, and a node
 * accepts eight clients per peer.
 */
export const pagesMax = 6;

const types: Readonly<Record<string, string>> = {
  ".html": "text/html; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".css": "text/css; charset=utf-8",
  ".svg": "image/svg+xml",
};

const headers = {
  "content-type": "text/plain; charset=utf-8",
  "content-security-policy":
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; " +
    "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; " +
    "require-trusted-types-for 'script'",
  "x-content-type-options": "nosniff",
  "referrer-policy": "no-referrer",
  "cross-origin-opener-policy": "same-origin",
  "cross-origin-resource-policy": "same-origin",
  "cache-control": "no-store",
};

/**
 * Serves the inspector on the loopback interface, under a secret path. The page talks only to this server, which
 * reaches the other nodes through `node`, so the secret, the keys and the tickets of the node never get to the browser.
 * Requests without the path, from other origins, or for a foreign host name (DNS rebinding) are refused. The server
 * stops when it is disposed of, or with the node.
 *
 * @throws `LISTEN_FAILED` if the port cannot be used.
 */
export async function serveInspector(
  node: InspectorNode,
  options: ServeInspectorOptions,
): Promise<InspectorServer> {
  checkOptions("serveInspector()", options, optionNames);
  const token = newToken();
  const links = new Set<string>();

  /** The part of the path after the token, or `undefined` if the request does not have the token. */
  function secretPathOf({ url = "" }: IncomingMessage): string | undefined {
    // The path is compared as it was sent. Parsing it as a URL would throw for paths such as "//".
    const [, given = "", ...rest] = url.replace(/\?.*/s, "").split("/");
    return isEqual(given, token) ? rest.join("/") : undefined;
  }

  async function answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const reply = (status: number, own = {}, body?: string | Uint8Array): void =>
      void response.writeHead(status, { ...headers, ...own }).end(body);
    const status = refusal(request);
    if (status !== undefined) return reply(status);
    if (links.delete(request.url ?? "")) return reply(302, { location: `/${token}/` });
    const path = secretPathOf(request);
    if (path === undefined) return reply(403);
    if (request.method === "POST") {
      const table: Record<string, Procedure> = procedures;
      const name = path.slice("api/".length);
      const procedure = Object.hasOwn(table, name) ? table[name] : undefined;
      if (procedure === undefined) return reply(405);
      try {
        const decoded = superjsonCodec.decode(await buffer(request));
        const input = decoded.ok ? validate(procedure.input, decoded.value) : decoded;
        if (!input.ok) throw input.error;
        const context = { node, key: options.key, signal: AbortSignal.timeout(30_000) };
        const value = await procedure.run(input.value, context);
        return reply(200, {}, superjsonCodec.encode({ ok: true, value }));
      } catch (error) {
        const code = isMosaikError(error) ? error.code : "INTERNAL";
        const message = error instanceof Error ? error.message : String(error);
        return reply(200, {}, superjsonCodec.encode({ ok: false, code, message }));
      }
    }
    let folder: string;
    try {
      folder = await options.folder();
    } catch (error) {
      return reply(500, {}, String(error));
    }
    const file = join(folder, path || "index.html");
    const type = types[extname(file)];
    const isInside = file.startsWith(folder + sep);
    const body = isInside && type ? await readFile(file).catch(() => undefined) : undefined;
    if (body === undefined) return reply(404);
    reply(200, { "content-type": type }, body);
  }

  const server = createServer((request, response) => {
    answer(request, response).catch(() => response.destroy());
  });
  const pages = new WebSocketServer({
    noServer: true,
    maxPayload: InspectorRequestMessage.bytesMax,
  });
  server.on("upgrade", (request, socket, head) => {
    // Node removes its own listener before this event, so a reset of the connection would end the process.
    socket.on("error", () => socket.destroy());
    // Any site may open a WebSocket to this machine. Browsers always name the origin, so it is required here.
    const isOwnPage = request.headers.origin !== undefined && secretPathOf(request) === "socket";
    const status = refusal(request) ?? (isOwnPage ? undefined : 403);
    if (status !== undefined) {
      const line = `HTTP/1.1 ${status} ${STATUS_CODES[status]}`;
      return void socket.end(`${line}\r\nconnection: close\r\n\r\n`, () => socket.destroy());
    }
    pages.handleUpgrade(request, socket, head, (page) => {
      if (pages.clients.size <= pagesMax) return forward(page, node, options.key);
      // A page cannot read the status of a refused upgrade, but it can read the reason of a close.
      page.on("error", () => {});
      page.close(1_013, `The inspector is open in ${pagesMax} other tabs: close one of them.`);
    });
  });

  const { port: wanted = 0 } = options;
  await once(server.listen(wanted, "127.0.0.1"), "listening").catch((cause: Error) => {
    const message = `cannot serve the inspector on port ${wanted} (${cause.message}): use another port`;
    throw new MosaikError("LISTEN_FAILED", message, { cause });
  });
  server.on("error", () => {}); // A failure to accept one connection must not end the process.
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`; // It listens on TCP.

  const close = (): Promise<void> =>
    new Promise((resolve) => {
      server.close(() => resolve());
      server.closeAllConnections();
      for (const page of pages.clients) page.terminate();
    });
  const closing = onAbort(node.closing, () => void close());
  return {
    url: `${origin}/${token}/`,
    oneTimeUrl() {
      const path = `/${newToken()}`;
      links.add(path);
      return origin + path;
    },
    [Symbol.asyncDispose]() {
      closing[Symbol.dispose]();
      return close();
    },
  };
}

/** The status with which a request is refused, or `undefined` if it is allowed. */
function refusal({ headers, method }: IncomingMessage): number | undefined {
  const { host = "", origin } = headers;
  // The port is not compared, because `ssh -L` may forward another one.
  if (!/^(127\.0\.0\.1|localhost)(:\d+)?$/.test(host)) return 421;
  if (origin !== undefined && origin !== `http://${host}`) return 403;
  const site = headers["sec-fetch-site"];
  if (site !== undefined && site !== "same-origin" && site !== "none") return 403;
  return method === "GET" || method === "HEAD" || method === "POST" ? undefined : 405;
}

function newToken(): string {
  return randomBytes(16).toString("base64url");
}

function isEqual(given: string, wanted: string): boolean {
  const [a, b] = [Buffer.from(given), Buffer.from(wanted)];
  return a.byteLength === b.byteLength && timingSafeEqual(a, b);
}
