import { onAbort } from "@mosaik/primitives/internal";
import { type HttpRequest, type HttpResponse, type HttpServer, serveHttp } from "./http.ts";

/** The answers of a server, by path. */
export type Endpoints = Readonly<Record<string, () => HttpResponse | Promise<HttpResponse>>>;

/**
 * Serves read-only endpoints to probes and scrapers, but not to web pages.
 *
 * @param signal - Closes the server when it aborts.
 * @param release - Frees what the endpoints use. It is called when the server closes.
 */
export async function serveEndpoints(
  listen: string,
  endpoints: Endpoints,
  signal: AbortSignal | undefined,
  release: () => void = () => {},
): Promise<HttpServer> {
  const server = await serveHttp(listen, (request) => {
    if (isFromWebPage(request, listen)) return textResponse(403, "not available to web pages");
    return answerOf(endpoints, request.method, request.path);
  });
  let aborting: Disposable | undefined;
  const close = (): Promise<void> => {
    aborting?.[Symbol.dispose]();
    release();
    return server.close();
  };
  aborting = onAbort(signal, () => void close());
  return { ...server, close, [Symbol.asyncDispose]: close };
}

/** The answer of the endpoint at a path, or the reason why there is none. */
export function answerOf(
  endpoints: Endpoints,
  method: string,
  path: string,
): HttpResponse | Promise<HttpResponse> {
  if (method !== "GET" && method !== "HEAD") {
    return { ...textResponse(405, "GET only"), headers: { allow: "GET, HEAD" } };
  }
  const endpoint = Object.hasOwn(endpoints, path) ? endpoints[path] : undefined;
  return endpoint?.() ?? textResponse(404, `not found: try ${Object.keys(endpoints).join(" or ")}`);
}

/** An answer of one line. */
export function textResponse(status: number, line: string): HttpResponse {
  return { status, body: `${line}\n` };
}

function isFromWebPage({ headers }: HttpRequest, listen: string): boolean {
  const { origin, host = "" } = headers;
  if (origin !== undefined || headers["sec-fetch-site"] !== undefined) return true;
  // A page can make its own host name resolve to 127.0.0.1 (DNS rebinding). Its requests then lack
  // the headers above, but they still carry that name.
  return isLoopback(listen) && !isLoopback(String(host));
}

function isLoopback(address: string): boolean {
  return /^(127\.[\d.]+|localhost|\[::1\])?(:\d+)?$/.test(address);
}
