import { MosaikError } from "@mosaik/primitives";
import { checkType, inspectable } from "@mosaik/primitives/internal";

/** A running HTTP server. It keeps the process alive until it is closed. */
export interface HttpServer extends AsyncDisposable {
  /** Its origin, such as `http://127.0.0.1:8080`. */
  readonly url: string;
  /** The port that it listens on. Use this after asking for port 0. */
  readonly port: number;
  /** Stops listening and closes all connections at once. It is safe to call this more than once. */
  close(): Promise<void>;
}

/** A request to {@link serveHttp}. Its body is not read. */
export interface HttpRequest {
  readonly method: string;
  /** The path without the query string, exactly as the client sent it. It need not be a valid URL path. */
  readonly path: string;
  /** The headers by their lower-case names. */
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
}

/**
 * A response of {@link serveHttp}. It is plain text and is never cached, unless `headers` say
 * otherwise.
 */
export interface HttpResponse {
  readonly status: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
}

/**
 * Starts the small HTTP server on which `serveHealth` and `serveMetrics` are built. If `answer`
 * throws, or returns a response that cannot be sent, that request gets status 500 and the server
 * keeps running.
 *
 * @param listen - `host:port`, or `:port` for this machine only. Port 0 picks a free port.
 * @throws `INVALID_CONFIG` if `listen` is not such an address, and `LISTEN_FAILED` if the port is
 * in use or the runtime has no HTTP server.
 */
export async function serveHttp(
  listen: string,
  answer: (request: HttpRequest) => HttpResponse | Promise<HttpResponse>,
): Promise<HttpServer> {
  // An import of node:http would keep browser pages from bundling the rest of this package.
  const http = globalThis.process?.getBuiltinModule?.("node:http");
  if (http === undefined) {
    throw listenFailure(listen, "this runtime has no HTTP server; Node.js has one");
  }

  const server = http.createServer(async ({ method = "", url = "", headers }, response) => {
    const send = ({ status, headers: own, body }: HttpResponse): void => {
      // The status text is given, because a failed attempt leaves its own text behind.
      response.writeHead(status, http.STATUS_CODES[status], { ...defaultHeaders, ...own });
      response.end(body);
    };
    // Sending is inside the `try` too: Node throws if a header repeats a control character of the
    // request, and an exception that leaves this function would end the process.
    try {
      send(await answer({ method, path: url.replace(/\?.*/s, ""), headers }));
    } catch (thrown) {
      if (response.headersSent) return void response.destroy();
      const error = inspectable(thrown);
      send({ status: 500, body: `${error instanceof Error ? error.message : String(error)}\n` });
    }
  });
  const { url, port } = await listenOn(server, listen);
  const close = (): Promise<void> =>
    new Promise((resolve) => {
      server.close(() => resolve());
      server.closeAllConnections();
    });
  return { url, port, close, [Symbol.asyncDispose]: close };
}

/** What {@link listenOn} uses of a server of `node:http`. */
interface ListeningServer {
  on(event: "error", listener: (error: Error & { readonly code?: string }) => void): unknown;
  listen(port: number, host: string, listening: () => void): unknown;
  address(): { readonly port: number } | string | null;
}

/**
 * Makes a `node:http` server listen, and returns its origin and port. It is meant for tools.
 *
 * @param listen - `host:port`, or `:port` for this machine only. Port 0 picks a free port.
 * @throws `INVALID_CONFIG` if `listen` is not such an address, and `LISTEN_FAILED` if the address
 * cannot be used.
 */
export async function listenOn(
  server: ListeningServer,
  listen: string,
): Promise<Pick<HttpServer, "url" | "port">> {
  const { host, port } = parseAddress(listen);
  await new Promise<void>((resolve, reject) => {
    // The listener stays: a later failure to accept one connection must not end the process.
    server.on("error", (cause) =>
      reject(listenFailure(listen, listenFailures[cause.code ?? ""] ?? cause.message, cause)),
    );
    server.listen(port, host.replace(/^\[|\]$/g, ""), resolve);
  });
  const bound = server.address();
  const boundPort = typeof bound === "object" && bound !== null ? bound.port : port;
  return { url: `http://${host}:${boundPort}`, port: boundPort };
}

function listenFailure(listen: string, reason: string, cause?: unknown): MosaikError {
  const { host, port } = parseAddress(listen);
  return new MosaikError("LISTEN_FAILED", `cannot listen on ${host}:${port}: ${reason}`, { cause });
}

/** The headers of every answer, unless it has its own. */
export const defaultHeaders = {
  "content-type": "text/plain; charset=utf-8",
  "cache-control": "no-store",
};

const listenFailures: Readonly<Record<string, string>> = {
  EADDRINUSE: "the port is in use: stop the program that uses it, or use another port",
  EADDRNOTAVAIL: "this machine has no such address",
  ENOTFOUND: "the host name is unknown",
  EACCES: "this user may not use the port: use a port above 1023",
};

function parseAddress(listen: string): { readonly host: string; readonly port: number } {
  checkType("listen", 'an address such as "127.0.0.1:8080"', listen, typeof listen === "string");
  const [, host, port] = /^([\w.-]*|\[[\da-f:.]+\]):(\d{1,5})$/i.exec(listen) ?? [];
  if (port === undefined || Number(port) > 65_535) {
    const message = `cannot listen on "${listen}": expected host:port, such as 127.0.0.1:8080`;
    throw new MosaikError("INVALID_CONFIG", message, {
      detail: "address",
      data: { address: listen },
    });
  }
  return { host: host || "127.0.0.1", port: Number(port) };
}
