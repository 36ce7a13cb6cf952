import { createServer, type IncomingMessage, type RequestListener, type Server } from "node:http";
import type { Discovery } from "@mosaik/discovery";
import type { Groups } from "@mosaik/groups";
import { CliError } from "../errors.ts";

/** A node with discovery, and optionally with groups. */
export interface ProbedNode {
  readonly discovery: Pick<Discovery, "joined">;
  readonly groups?: Pick<Groups, "settled">;
}

/**
 * Serves liveness and readiness probes with 200 or 503 and a short reason:
 *
 * - `GET /healthz`: the process is alive.
 * - `GET /readyz`: the node has joined its network, and all its groups and collections are `settled`, so
 *   another node can be stopped now. An orchestrator that waits for this between two restarts never
 *   takes a majority away.
 *
 * No authentication is needed, since nothing else is revealed. Requests of web pages are refused.
 *
 * @param address - `host:port`, or `:port` for this machine only; port 0 is any free port.
 * @throws CliError with `CLI_USAGE` if it cannot listen on the address.
 */
export async function serveHealth(address: string, node: ProbedNode): Promise<Listening> {
  return listen(address, (request, response) => {
    const isRead = request.method === "GET" || request.method === "HEAD";
    const [code, reason] = isForeign(request, address)
      ? [403, "not available to web pages"]
      : isRead
        ? answerTo(request.url ?? "", node)
        : [405, "GET only"];
    response.writeHead(code, { "content-type": "text/plain", "cache-control": "no-store" });
    response.end(`${reason}\n`);
  });
}

function answerTo(
  path: string,
  { discovery, groups }: ProbedNode,
): readonly [code: number, reason: string] {
  if (path === "/healthz") return [200, "ok"];
  if (path !== "/readyz") return [404, "not found"];
  if (!discovery.joined.value) return [503, "no seed has been reached"];
  if (groups?.settled === false) return [503, "a group or collection is not settled"];
  return [200, "ready"];
}

/**
 * True if a request comes from a web page, or uses a foreign host name for this machine (DNS
 * rebinding).
 */
export function isForeign({ headers }: IncomingMessage, address: string): boolean {
  if (headers.origin !== undefined || headers["sec-fetch-site"] !== undefined) return true;
  const isLocal = (host: string): boolean => /^(127\.[\d.]+|localhost|\[::1\])?(:\d+)?$/.test(host);
  return isLocal(address) && !isLocal(headers.host ?? "");
}

/** A listening HTTP server. Disposing of it closes all connections at once. */
export interface Listening extends AsyncDisposable {
  /** The address as `host:port`. */
  readonly address: string;
  readonly port: number;
}

/**
 * Listens on `host:port`, or on `:port` for this machine only.
 *
 * @throws CliError with `CLI_USAGE`.
 */
export async function listen(address: string, answer: RequestListener): Promise<Listening> {
  const [, hostname = "", port = ""] = /^(.*):(\d{1,5})$/.exec(address) ?? [];
  if (port === "")
    throw new CliError(
      "CLI_USAGE",
      `'${address}' is not an address: expected HOST:PORT, such as 127.0.0.1:8080`,
    );
  const server = createServer(answer);
  await whenListening(server, hostname.replace(/^\[|\]$/g, "") || "127.0.0.1", Number(port));
  const close = (): Promise<void> =>
    new Promise((resolve) => {
      server.close(() => resolve());
      server.closeAllConnections();
    });
  const bound = server.address();
  const actual = typeof bound === "object" && bound !== null ? bound.port : Number(port);
  return {
    address: `${hostname || "127.0.0.1"}:${actual}`,
    port: actual,
    [Symbol.asyncDispose]: close,
  };
}

function whenListening(server: Server, hostname: string, port: number): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once("listening", resolve).once("error", (cause: NodeJS.ErrnoException) => {
      const reason = cause.code === "EADDRINUSE" ? "the port is in use" : String(cause.code);
      const message = `cannot listen on ${hostname}:${port}: ${reason}`;
      reject(new CliError("CLI_USAGE", message, { cause }));
    });
    server.listen(port, hostname);
  });
}
