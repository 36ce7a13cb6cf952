import type { Discovery } from "@mosaik/discovery";
import type { Groups } from "@mosaik/groups";
import { checkOptions, type OptionNames } from "@mosaik/primitives";
import type { NodeHandle } from "@mosaik/transport";
import { defaultAddresses } from "../config.ts";
import { checkNode } from "../node.ts";
import { type Endpoints, serveEndpoints, text } from "./endpoints.ts";
import { type HandlerOptions, type HttpHandler, handlerOf } from "./handlers.ts";
import type { HttpResponse, HttpServer } from "./http.ts";

/** What {@link serveHealth} needs of a node. Every node from `createNode` has it. */
export interface ProbedNode extends Pick<NodeHandle, "closing"> {
  readonly discovery: Pick<Discovery, "joined">;
  readonly groups?: Pick<Groups, "settled">;
  readonly dataNode?: { readonly settled: boolean } | undefined;
}

/** Options of {@link serveHealth}. */
export interface ServeHealthOptions {
  /**
   * The address as `host:port`; port 0 picks a free port. Default: `127.0.0.1:8080`, which only
   * this machine can reach. In a container, use `0.0.0.0:8080`, because probes come from outside.
   */
  readonly listen?: string | undefined;
}

const optionNames: OptionNames<ServeHealthOptions> = { listen: true };

/**
 * Serves liveness and readiness probes over HTTP, for Kubernetes, a load balancer or a deployment
 * script. Each answer has status 200 or 503, and the reason in one line.
 *
 * - `GET /healthz` answers 200 as long as the process runs.
 * - `GET /readyz` answers 200 if the node has joined its network, is not closing, and all its groups
 *   are settled, including that of the shared data on a data node, which means that another member may be stopped now. A rolling
 *   restart that waits for this after each node never takes a majority away.
 *
 * There is no authentication, since the answers reveal nothing else. Requests from web pages are
 * refused. Closing the node does not close the server, so that probes see the graceful shutdown.
 *
 * @throws `INVALID_CONFIG` if `listen` is not `host:port`, and with
 * `LISTEN_FAILED` if the port is in use.
 * @example
 * ```ts
 * import { createNode } from "mosaik";
 * import { serveHealth } from "mosaik/operations";
 *
 * await using node = await createNode({ network: "shop" });
 * await using probes = await serveHealth(node, { listen: "127.0.0.1:0" });
 *
 * const answer = await fetch(`${probes.url}/readyz`);
 * console.log(answer.status); // 200
 * ```
 */
export async function serveHealth(
  node: ProbedNode,
  options?: ServeHealthOptions,
): Promise<HttpServer> {
  checkNode("serveHealth()", node, ["discovery"]);
  checkOptions("serveHealth()", options, optionNames);
  return serveEndpoints(options?.listen ?? defaultAddresses.health, probesOf(node));
}

/**
 * The probes of {@link serveHealth}, `/healthz` and `/readyz`, for your own server. Who may ask is up to that server.
 *
 * @example
 * ```ts
 * import { createNode } from "mosaik";
 * import { healthHandler } from "mosaik/operations";
 *
 * await using node = await createNode({ network: "shop", data: "memory" });
 * const health = healthHandler(node); // in Express: app.use(health)
 *
 * const answer = await health.fetch(new Request("http://localhost/healthz"));
 * console.log(answer.status); // 200
 * ```
 */
export function healthHandler(node: ProbedNode, options?: HandlerOptions): HttpHandler {
  checkNode("healthHandler()", node, ["discovery"]);
  checkOptions("healthHandler()", options, { basePath: true });
  return handlerOf(probesOf(node), options);
}

function probesOf(node: ProbedNode): Endpoints {
  return { "/healthz": () => text(200, "ok"), "/readyz": () => readiness(node) };
}

function readiness({ closing, discovery, groups, dataNode }: ProbedNode): HttpResponse {
  // This comes first: a node that has left all its groups has none that is not settled.
  if (closing.aborted) return text(503, "the node is closing");
  if (!discovery.joined.value) return text(503, "no seed has been reached");
  if (dataNode?.settled === false) return text(503, "the data node is not settled");
  if (groups?.settled === false) return text(503, "a group is not settled");
  return text(200, "ready");
}
