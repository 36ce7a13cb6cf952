import { randomBytes, timingSafeEqual } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { MosaikError } from "@mosaik/primitives";
import { checkOptions, hideOptions, type OptionNames, onAbort } from "@mosaik/primitives/internal";
import { securityHeaders } from "./handler.ts";
import { createInspectorFrom } from "./inspector.ts";
import { pageFolder } from "./page-files.ts";
import type { InspectorNode } from "./procedure.ts";

/** Options of {@link serveInspector}. */
export interface ServeInspectorOptions {
  /**
   * Returns the absolute path of the folder with the built page. It is called each time a file is
   * requested. Default: the page that ships with this package.
   *
   * @internal
   */
  readonly folder?: (() => string | Promise<string>) | undefined;
  /** The port on 127.0.0.1. Default: a free port. */
  readonly port?: number | undefined;
  /**
   * The read key of the nodes. Default: the key in the node's invite, or else the key that this
   * user's programs share on this machine.
   */
  readonly readKey?: string | undefined;
  /** Closes the server when it aborts. */
  readonly signal?: AbortSignal | undefined;
}

const optionNames: OptionNames<ServeInspectorOptions> = {
  folder: true,
  port: true,
  readKey: true,
  signal: true,
};

const usedLinkText =
  "This URL works only once, and it has been used. Copy the address from the tab that it opened, or get a new URL: run mosaik inspect.\n";

/** The running server of the inspector. */
export interface InspectorServer extends AsyncDisposable {
  /**
   * The secret URL of the page. Anyone on this machine who has it can read and act with the
   * node's permissions.
   */
  readonly url: string;
  /**
   * Returns a URL that redirects to {@link url} and works only once, so it is safe to pass as a
   * process argument.
   */
  oneTimeUrl(): string;
  /** Stops the server and ends its connections. The node keeps running. It is safe to call more than once. */
  close(): Promise<void>;
}

/**
 * Serves the inspector on the loopback interface, under a secret path. The page talks only to this server, which
 * reaches the other nodes through `node`, so the secret, the keys and the tickets of the node never get to the browser.
 * Requests without the path, from other origins, or for a foreign host name (DNS rebinding) are refused. The server
 * stops when it is closed, or with the node.
 *
 * @throws `LISTEN_FAILED` if the port cannot be used.
 */
export async function serveInspector(
  node: InspectorNode,
  options: ServeInspectorOptions = {},
): Promise<InspectorServer> {
  checkOptions("serveInspector()", options, hideOptions(optionNames, ["folder"]));
  const token = newToken();
  const links = new Set<string>();
  const usedLinks = new Set<string>();

  const inspector = createInspectorFrom<IncomingMessage>(options.folder ?? pageFolder, node, {
    readKey: options.readKey,
    authorize: (_, request) => hasToken(request) && { user: "the secret URL", access: "change" },
  });

  function hasToken({ url = "" }: IncomingMessage): boolean {
    // The path is compared as it was sent. Parsing it as a URL would throw for paths such as "//".
    const [, given = ""] = url.replace(/\?.*/s, "").split("/");
    return isEqual(given, token);
  }

  async function answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const reply = (status: number, own = {}, body = ""): void =>
      void response.writeHead(status, { ...securityHeaders, ...own }).end(body);
    const status = refusal(request);
    if (status !== undefined) return reply(status);
    const { url = "" } = request;
    if (usedLinks.has(url)) return reply(403, { "content-type": "text/plain" }, usedLinkText);
    if (links.delete(url)) {
      usedLinks.add(url);
      return reply(302, { location: `/${token}/` });
    }
    if (!hasToken(request)) return reply(403); // Unlike the inspector's refusal, this does not say what runs here.
    await inspector.handle(request, response);
  }

  const server = createServer((request, response) => {
    answer(request, response).catch(() => response.destroy());
  });
  const { port: wanted = 0 } = options;
  await once(server.listen(wanted, "127.0.0.1"), "listening").catch((cause: Error) => {
    inspector.close();
    const message = `cannot serve the inspector on port ${wanted} (${cause.message}): use another port`;
    throw new MosaikError("LISTEN_FAILED", message, { cause });
  });
  server.on("error", () => {}); // A failure to accept one connection must not end the process.
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`; // It listens on TCP.

  const stop = (): Promise<void> =>
    new Promise((resolve) => {
      server.close(() => resolve());
      server.closeAllConnections();
      inspector.close();
    });
  const ended = AbortSignal.any([node.closing, ...(options.signal ? [options.signal] : [])]);
  const closing = onAbort(ended, () => void stop());
  const close = (): Promise<void> => {
    closing[Symbol.dispose]();
    return stop();
  };
  return {
    url: `${origin}/${token}/`,
    oneTimeUrl() {
      const path = `/${newToken()}`;
      links.add(path);
      return origin + path;
    },
    close,
    [Symbol.asyncDispose]: close,
  };
}

/** The status with which a request is refused, or `undefined` if it is allowed. */
function refusal({ headers }: IncomingMessage): number | undefined {
  const { host = "", origin } = headers;
  // The port is not compared, because `ssh -L` may forward another one.
  if (!/^(127\.0\.0\.1|localhost)(:\d+)?$/.test(host)) return 421;
  if (origin !== undefined && origin !== `http://${host}`) return 403;
  const site = headers["sec-fetch-site"];
  return site === undefined || site === "same-origin" || site === "none" ? undefined : 403;
}

function newToken(): string {
  return randomBytes(16).toString("base64url");
}

function isEqual(given: string, wanted: string): boolean {
  const [a, b] = [Buffer.from(given), Buffer.from(wanted)];
  return a.byteLength === b.byteLength && timingSafeEqual(a, b);
}
