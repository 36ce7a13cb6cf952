import { existsSync } from "node:fs";
import { createServer } from "node:http";
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { getRequestListener } from "@hono/node-server";
import {
  createGateway,
  type Exposed,
  type Gateway,
  type GatewayOptions,
} from "@mosaik/adapters/gateway";
import { isVersionConflict } from "@mosaik/primitives/internal/loaded-versions";
import { createNode, type Node } from "mosaik";
import { listenOn } from "mosaik/internal";
import { drainOnClose, serveHealth, serveMetrics } from "mosaik/operations";
import type { GatewayFlags } from "../config/options.ts";
import { checkModuleEncoding, readSecret } from "../config/secrets.ts";
import type { Environment } from "../environment.ts";
import { CliError } from "../errors.ts";
import { withCustomNode } from "../network/join.ts";
import { cutIfStalled } from "../network/stalled-streams.ts";
import { Printer } from "../output/printer.ts";
import { whenTerminated } from "../output/repeat.ts";

/** Serves the definitions of a module over HTTP until it is interrupted, and then finishes the open requests. */
export async function runGateway(
  environment: Environment,
  module: string,
  options: GatewayFlags,
): Promise<void> {
  const printer = new Printer(environment, options, "ndjson");
  const token = await readTokens(environment, options);
  const exposed = await importExposed(environment, module);
  const { http = "127.0.0.1:8080", health, metrics, trustLoopback: loopback } = options;
  const diagnostics = loopback === undefined ? {} : { loopback };
  await withCustomNode(
    environment,
    { ...options, tag: options.tag ?? ["gateway"] },
    (init) => createNode({ ...init, data: false, diagnostics }),
    async ({ node, signal }) => {
      const gateway = gatewayOf(node, {
        ...exposed,
        token,
        limits: { bodyBytes: options.bodyLimit },
        idempotency: { name: options.idempotencyMap },
      });
      // The module's own code shares this process, so the global Request and Response must stay as they are.
      const server = createServer(
        getRequestListener(
          async (request, { outgoing }) => {
            const response = await gateway.fetch(request);
            cutIfStalled(response, outgoing, node.closing);
            return response;
          },
          { overrideGlobalObjects: false },
        ),
      );
      const { url } = await listenOn(server, http);
      drainOnClose(node, server, { delayMs: options.drainDelay });
      await using healthy =
        health === undefined ? undefined : await serveHealth(node, { listen: health });
      await using measured =
        metrics === undefined ? undefined : await serveMetrics(node, { listen: metrics });
      const urls = {
        gateway: url,
        openapi: `${url}/openapi.json`,
        ...(healthy && { health: `${healthy.url}/readyz` }),
        ...(measured && { metrics: `${measured.url}/metrics` }),
      };
      const facts = { event: "listening", peer: node.peer, ...urls };
      if (printer.format !== "table") printer.item(facts, () => []);
      else printer.lines(Object.entries(urls).map(([name, at]) => [{ text: name.padEnd(9) + at }]));
      try {
        await whenTerminated(signal);
      } finally {
        // The probes must still answer while the requests drain.
        await node.close();
      }
    },
    { listen: "for-peers", logs: options.logFormat ?? "text" },
  );
}

async function readTokens(environment: Environment, options: GatewayFlags): Promise<string[]> {
  const place = { text: options.token, file: options.tokenFile, env: options.tokenEnv };
  const text = await readSecret(environment, place);
  if (text !== undefined) return text.split(/\s+/);
  throw new CliError("USAGE", "the gateway needs a token, which its clients must send", {
    hint: "openssl rand -hex 32 > token.txt, and add --token-file token.txt",
  });
}

/** Takes only the five lists from a module, so that exporting a definition does not expose it by accident. */
async function importExposed(environment: Environment, module: string): Promise<Exposed> {
  const path = resolve(environment.cwd, module);
  if (!existsSync(path)) throw new CliError("FILE_ERROR", `${module} cannot be read: ENOENT`);
  const { functions, queues, maps, eventLogs, streams }: Exposed = await import(
    pathToFileURL(path).href
  ).catch((cause: unknown) => {
    if (isVersionConflict(cause)) {
      throw new CliError("INVALID_CONFIG", `${module} cannot be imported: ${cause.conflict}`, {
        cause,
        hint: "use the project's own CLI: run `npm install mosaik@latest @mosaik/cli@latest` there, with any other @mosaik packages that it has, and then run node_modules/.bin/mosaik gateway MODULE",
      });
    }
    checkModuleEncoding(environment, module, cause);
    throw new CliError("INVALID_CONFIG", `${module} cannot be imported: ${cause}`, { cause });
  });
  if (functions ?? queues ?? maps ?? eventLogs ?? streams)
    return { functions, queues, maps, eventLogs, streams };
  throw new CliError("INVALID_CONFIG", `${module} does not export an array of definitions`, {
    hint: "export functions, queues, maps, eventLogs or streams, as in: export const queues = [Mails];",
  });
}

function gatewayOf(node: Node, options: GatewayOptions): Gateway {
  try {
    return createGateway(node, options);
  } catch (cause) {
    if (!(cause instanceof TypeError || cause instanceof RangeError)) throw cause;
    throw new CliError("INVALID_CONFIG", cause.message, { cause });
  }
}
