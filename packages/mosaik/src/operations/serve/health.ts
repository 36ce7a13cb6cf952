import type { Discovery } from "@mosaik/discovery";
import type { Groups } from "@mosaik/groups";
import { checkOptions, type OptionNames } from "@mosaik/primitives/internal";
import type { DataNode } from "@mosaik/store";
import { defaultSpace } from "@mosaik/store/internal";
import type { NodeHandle } from "@mosaik/transport";
import { FilesRemoved, RuleLacksUntil } from "@mosaik/transport/internal";
import { defaultAddresses } from "../config.ts";
import { checkNode } from "../node.ts";
import { type Endpoints, serveEndpoints, textResponse } from "./endpoints.ts";
import { type HandlerOptions, type HttpHandler, handlerOf } from "./handlers.ts";
import type { HttpResponse, HttpServer } from "./http.ts";

/** What {@link serveHealth} needs of a node. Every node from `createNode` has it. */
export interface ProbedNode extends Pick<NodeHandle, "closing" | "status"> {
  readonly discovery: Pick<Discovery, "joined">;
  /** @internal */
  readonly "~termination"?: { readonly signal: AbortSignal };
  /** @internal */
  readonly groups?: Pick<Groups, "unready">;
  /** @internal */
  readonly dataNode?: Pick<DataNode, "unreadySpace" | "awaitsHolders"> | undefined;
}

/** Options of {@link serveHealth}. */
export interface ServeHealthOptions {
  /**
   * The address as `host:port`; port 0 picks a free port. Default: `127.0.0.1:8080`, which only
   * this machine can reach. In a container, use `0.0.0.0:8080`, because probes come from outside.
   */
  readonly listen?: string | undefined;
  /** Closes the server when it aborts. */
  readonly signal?: AbortSignal | undefined;
}

const optionNames: OptionNames<ServeHealthOptions> = { listen: true, signal: true };

/**
 * Serves liveness and readiness probes over HTTP, for Kubernetes, a load balancer or a deployment
 * script. Each response has status 200 or 503 and gives the reason in one line.
 *
 * - `GET /healthz` answers 200 as long as the process is running.
 * - `GET /readyz` answers 200 if the node has joined its network, is not closing, and all its
 *   groups are ready. A group is ready if this node has caught up, knows a leader, and has no disk
 *   that hangs. A data node must also be ready in the spaces that it holds, have reached the others
 *   that it lists, and still have its folder. Until it has first been ready, it also waits for all
 *   holders of those spaces. From then on the answer is about this node alone, so a rolling
 *   restart also runs `mosaik data can-stop` before each stop. No node is ready while a rule admits
 *   nobody because its yes lacks `until`.
 *
 * A restart does not skip the first wait of a data node. Later, it stays ready while its disk is
 * only slow, and while a replica moves to it or away from it. A hanging disk fails the probe within
 * 20 seconds, even if nobody writes. A client stays ready while the data nodes are unreachable, so
 * that their outage does not take every server out of the load balancer.
 *
 * There is no authentication, and requests from web pages are refused. Closing the node does not
 * close the server, so that probes can see the graceful shutdown.
 *
 * @throws `INVALID_CONFIG` if `listen` is not `host:port`, and `LISTEN_FAILED` if the port is in
 * use.
 * @example
 * ```ts
 * import { serveHealth } from "mosaik/operations";
 *
 * const probes = await serveHealth(node, { listen: "127.0.0.1:0" });
 * const response = await fetch(`${probes.url}/readyz`);
 * console.log(response.status); // 200 once the node is ready
 * ```
 */
export async function serveHealth(
  node: ProbedNode,
  options?: ServeHealthOptions,
): Promise<HttpServer> {
  checkNode("serveHealth()", node, ["discovery"]);
  checkOptions("serveHealth()", options, optionNames);
  return serveEndpoints(
    options?.listen ?? defaultAddresses.health,
    probesOf(node),
    options?.signal,
  );
}

/**
 * Returns a handler that answers the `/healthz` and `/readyz` probes of {@link serveHealth} in your
 * own server. It does not authenticate requests.
 *
 * @example
 * ```ts
 * import { healthHandler } from "mosaik/operations";
 *
 * const health = healthHandler(node); // in Express: app.use(health)
 * const response = await health.fetch(new Request("http://localhost/healthz"));
 * console.log(response.status); // 200
 * ```
 */
export function healthHandler(node: ProbedNode, options?: HandlerOptions): HttpHandler {
  checkNode("healthHandler()", node, ["discovery"]);
  checkOptions("healthHandler()", options, { basePath: true });
  return handlerOf(probesOf(node), options);
}

function probesOf(node: ProbedNode): Endpoints {
  return { "/healthz": () => textResponse(200, "ok"), "/readyz": () => readiness(node) };
}

function readiness(node: ProbedNode): HttpResponse {
  const { closing, status, discovery, groups, dataNode } = node;
  // Check this first: a closing node has left its groups, so none of them would count as unready.
  if (closing.aborted || node["~termination"]?.signal.aborted)
    return textResponse(503, "the node is closing");
  const admitsNobody = status.value.problems.some(
    ({ name, facts }) => name === RuleLacksUntil.name && facts["admitted"] === "nobody",
  );
  if (admitsNobody)
    return textResponse(503, "a rule admits nobody, because it answers true instead of { until }");
  if (!discovery.joined.value) return textResponse(503, "no seed has been reached");
  // It goes on writing to the files that it has open, but they end with its process.
  if (dataNode && status.value.problems.some(({ name }) => name === FilesRemoved.name))
    return textResponse(503, "the files of the data node were removed");
  const space = dataNode?.unreadySpace;
  if (space !== undefined) {
    const where = space === defaultSpace ? "" : ` in the space ${space}`;
    const why = dataNode?.awaitsHolders
      ? ": it is new, and waits until all holders of the space are present and have caught up (see `mosaik data status`)"
      : "";
    return textResponse(503, `the data node is not ready${where}${why}`);
  }
  if (groups?.unready.length) return textResponse(503, "a group is not ready");
  return textResponse(200, "ready");
}
