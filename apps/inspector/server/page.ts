import { randomBytes } from "node:crypto";
import { readFile } from "node:fs/promises";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { extname, join, normalize, sep } from "node:path";
import { fileURLToPath } from "node:url";
import { buildPage, isBuilt } from "./build.ts";

/** The server of the inspector's page on this machine. */
export interface ServedPage {
  /** `http://127.0.0.1:…/`, without a fragment. */
  readonly url: string;
  /** A short secret URL that redirects to the page with the invite. */
  linkTo(invite: string): string;
  /** Resolves once the page is built, and rejects if the build fails. */
  ready(): Promise<void>;
  /** Stops the server. Idempotent. */
  close(): Promise<void>;
}

const types: Readonly<Record<string, string>> = {
  ".html": "text/html; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".css": "text/css; charset=utf-8",
  ".svg": "image/svg+xml",
};

/** The document contains the same policy, but `frame-ancestors` only works as a header. */
const headers = {
  "content-security-policy":
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self' ws: wss:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'",
  "x-content-type-options": "nosniff",
  "referrer-policy": "no-referrer",
  "cross-origin-opener-policy": "same-origin",
  "cross-origin-resource-policy": "same-origin",
  "cache-control": "no-cache",
};

const folder = fileURLToPath(new URL("../dist", import.meta.url));

/** The response while the page is being built. The browser reloads it with the same fragment. */
const waiting =
  '<!doctype html><meta charset="utf-8"><meta http-equiv="refresh" content="1"><title>mosaik</title><p>The inspector is being built. This takes a few seconds, once.</p>';

/**
 * Serves the inspector's page to this machine only, and builds it on the first request if needed.
 * Requests with a foreign host name are refused, which prevents DNS rebinding.
 */
export async function servePage(options: { readonly port?: number } = {}): Promise<ServedPage> {
  const building = new Building();
  const links = new Map<string, string>();
  const server = createServer((request, response) => {
    const fragment = links.get(request.url ?? "");
    // A rejection that nothing handles would end the process, and with it the demo.
    if (fragment === undefined) answer(request, response, building).catch(() => response.destroy());
    else response.writeHead(302, { ...headers, location: `/${fragment}` }).end();
  });
  const port = await new Promise<number>((resolve, reject) => {
    server.once("error", reject);
    server.listen(options.port ?? 0, "127.0.0.1", () => {
      const address = server.address();
      resolve(typeof address === "object" && address !== null ? address.port : 0);
    });
  });
  server.unref();
  const url = `http://127.0.0.1:${port}/`;
  return {
    url,
    linkTo(invite) {
      const path = `/${randomBytes(8).toString("hex")}`;
      links.set(path, `#join=${encodeURIComponent(invite)}`);
      return new URL(path, url).href;
    },
    ready: () => building.begin(),
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}

/** The build of the page, which runs at most once. */
class Building {
  state: "waiting" | "done" | { readonly error: string } = "waiting";
  #done: Promise<void> | undefined;

  /** Starts the build, if it has not started yet. */
  begin(): Promise<void> {
    this.#done ??= (isBuilt(folder) ? Promise.resolve() : buildPage()).then(
      () => {
        this.state = "done";
      },
      (error: unknown) => {
        this.state = { error: String(error) };
        throw error;
      },
    );
    return this.#done;
  }
}

async function answer(
  request: IncomingMessage,
  response: ServerResponse,
  building: Building,
): Promise<void> {
  const say = (status: number, type: string, body: string | Uint8Array): void =>
    void response.writeHead(status, { ...headers, "content-type": type }).end(body);
  const refuse = (status: number): void => say(status, "text/plain", "");
  if (!/^(127\.0\.0\.1|localhost)(:\d+)?$/.test(request.headers.host ?? "")) return refuse(421);
  if (request.method !== "GET" && request.method !== "HEAD") return refuse(405);
  const [pathname = "/"] = (request.url ?? "/").split("?");
  const file = normalize(join(folder, pathname === "/" ? "index.html" : pathname));
  const type = types[extname(file)];
  if (!file.startsWith(folder + sep) || type === undefined) return refuse(404);
  building.begin().catch(() => {}); // the error is in its state
  if (building.state === "waiting") await Promise.race([building.begin().catch(() => {}), soon()]);
  if (building.state === "waiting") return say(200, "text/html; charset=utf-8", waiting);
  if (building.state !== "done") return say(500, "text/plain", building.state.error);
  const body = await readFile(file).catch(() => undefined);
  if (body === undefined) return refuse(404);
  say(200, type, body);
}

/** A short delay, which is enough if the page is already built. */
function soon(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, 100));
}
