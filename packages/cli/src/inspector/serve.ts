import { randomBytes, timingSafeEqual } from "node:crypto";
import { readFile } from "node:fs/promises";
import { extname, join, normalize, sep } from "node:path";
import { type HttpRequest, type HttpResponse, serveHttp } from "@mosaik/operations";

/** The server of the inspector's page. */
export interface ServedPage extends AsyncDisposable {
  /**
   * Returns a one-time URL that redirects to the page with the given fragment. So the fragment does
   * not appear in process lists.
   */
  linkTo(fragment: string): string;
}

const types: Readonly<Record<string, string>> = {
  ".html": "text/html; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".css": "text/css; charset=utf-8",
  ".svg": "image/svg+xml",
};

const headers = {
  "content-security-policy":
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; " +
    "connect-src 'self' ws: wss:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; " +
    "require-trusted-types-for 'script'",
  "x-content-type-options": "nosniff",
  "referrer-policy": "no-referrer",
  "cross-origin-opener-policy": "same-origin",
  "cross-origin-resource-policy": "same-origin",
  "cache-control": "no-store",
};

/**
 * Serves the files of a folder on the loopback interface under a secret path. Requests without the
 * path, from other origins, or with a foreign host name (DNS rebinding) are refused.
 */
export async function servePage(folder: string, address: string): Promise<ServedPage> {
  const token = randomBytes(16).toString("hex");
  const links = new Map<string, string>();
  const server = await serveHttp(address, answer);
  const { port } = server;

  async function answer(request: HttpRequest): Promise<HttpResponse> {
    const reply = (status: number, type = "text/plain", body: string | Uint8Array = "") => ({
      status,
      headers: { ...headers, "content-type": type },
      body,
    });
    const status = refusal(request, port);
    if (status !== undefined) return reply(status);
    // The path is compared as it was sent. Parsing it as a URL would throw for paths such as "//".
    const pathname = request.path;
    const fragment = links.get(pathname);
    if (fragment !== undefined) {
      links.delete(pathname);
      return { status: 302, headers: { ...headers, location: `/${token}/${fragment}` } };
    }
    const [, given = "", ...path] = pathname.split("/");
    if (!isEqual(given, token)) return reply(403);
    const file = normalize(join(folder, path.join("/") || "index.html"));
    const type = types[extname(file)];
    const isInside = file.startsWith(folder + sep);
    const body = isInside && type ? await readFile(file).catch(() => undefined) : undefined;
    if (body === undefined) return reply(404);
    return reply(200, type, body);
  }

  return {
    linkTo(fragment) {
      const path = `/${randomBytes(16).toString("hex")}`;
      links.set(path, fragment);
      return `http://127.0.0.1:${port}${path}`;
    },
    [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
  };
}

/** The status with which a request is refused, or `undefined` if it is allowed. */
function refusal({ headers, method }: HttpRequest, port: number): number | undefined {
  const own = [`127.0.0.1:${port}`, `localhost:${port}`];
  const { host, origin } = headers;
  if (!own.some((name) => name === host)) return 421;
  if (origin !== undefined && !own.some((name) => origin === `http://${name}`)) return 403;
  const site = headers["sec-fetch-site"];
  if (site !== undefined && site !== "same-origin" && site !== "none") return 403;
  return method === "GET" || method === "HEAD" ? undefined : 405;
}

function isEqual(given: string, wanted: string): boolean {
  const [a, b] = [Buffer.from(given), Buffer.from(wanted)];
  return a.byteLength === b.byteLength && timingSafeEqual(a, b);
}
