import { checkOptions, type OptionNames, sleep } from "@mosaik/primitives/internal";
import { systemClock } from "@mosaik/primitives/system";
import type { DiagnosticsClient, DiagnosticsService, NodeHandle } from "@mosaik/transport";
import { MetricsSection } from "@mosaik/transport/internal";
import { defaultAddresses, metricsReadIntervalMs } from "../config.ts";
import { watchNetwork } from "../network-watch.ts";
import { checkNode } from "../node.ts";
import type { WatchingNode } from "../peer-watcher.ts";
import { formatMetrics, formatProblems } from "../prometheus.ts";
import { type Endpoints, serveEndpoints, textResponse } from "./endpoints.ts";
import { type HandlerOptions, type HttpHandler, handlerOf } from "./handlers.ts";
import type { HttpResponse, HttpServer } from "./http.ts";

/** What {@link serveMetrics} needs of a node. Every node from `createNode` has it. */
export interface MeasuredNode extends Pick<NodeHandle, "peer" | "closing"> {
  readonly diagnostics: Pick<DiagnosticsService, "inspect">;
}

/** Options of {@link serveMetrics}. */
export interface ServeMetricsOptions {
  /**
   * The address as `host:port`; port 0 picks a free port. Default: `127.0.0.1:9464`, which only
   * this machine can reach.
   */
  readonly listen?: string | undefined;
  /** Closes the server when it aborts. */
  readonly signal?: AbortSignal | undefined;
}

const metricsOptionNames: OptionNames<ServeMetricsOptions> = { listen: true, signal: true };

/**
 * Serves one node's metrics at `GET /metrics`, in the Prometheus text format. Once the node is
 * closing, scrapes get status 503. Requests from web pages are refused.
 *
 * **There is no authentication, and the labels name your streams, functions and collections. Listen
 * on an address that only the scraper can reach.**
 *
 * @throws `INVALID_CONFIG` if `listen` is not `host:port`, and `LISTEN_FAILED` if the port is in
 * use.
 * @example
 * ```ts
 * import { serveMetrics } from "mosaik/operations";
 *
 * const metrics = await serveMetrics(node, { listen: "127.0.0.1:0" });
 * console.log(`Let Prometheus scrape ${metrics.url}/metrics`);
 * ```
 */
export async function serveMetrics(
  node: MeasuredNode,
  options?: ServeMetricsOptions,
): Promise<HttpServer> {
  checkNode("serveMetrics()", node, ["diagnostics"]);
  checkOptions("serveMetrics()", options, metricsOptionNames);
  const { read, close } = await openMetrics(node);
  const listen = options?.listen ?? defaultAddresses.metrics;
  return serveScrapes(node, listen, read, options?.signal, close);
}

/**
 * The reader that all handlers of a node share, which ends with the node. The readers are kept outside this module,
 * because webpack evaluates it again for each hot reload, and a node has room for only a few of them.
 */
const readersKey = Symbol.for("mosaik.metrics-readers");
type Readers = WeakMap<MeasuredNode, ReturnType<typeof openMetrics>>;

/**
 * Returns a handler that answers `/metrics` in your own server, as {@link serveMetrics} does.
 *
 * **The labels name your streams, functions and collections, so do not expose this path to the
 * public.**
 *
 * @example
 * ```ts
 * import { metricsHandler } from "mosaik/operations";
 *
 * const metrics = metricsHandler(node, { basePath: "/internal" }); // in Express: app.use(metrics)
 * const response = await metrics.fetch(new Request("http://localhost/internal/metrics"));
 * console.log(response.status); // 200
 * ```
 */
export function metricsHandler(node: MeasuredNode, options?: HandlerOptions): HttpHandler {
  checkNode("metricsHandler()", node, ["diagnostics"]);
  checkOptions("metricsHandler()", options, { basePath: true });
  const global = globalThis as { [readersKey]?: Readers }; // only this module uses the key
  global[readersKey] ??= new WeakMap();
  const readers = global[readersKey];
  const reader = () => {
    const opening = readers.get(node) ?? openMetrics(node);
    readers.set(node, opening);
    opening.catch(() => readers.delete(node)); // the next scrape tries again
    return opening;
  };
  void reader();
  const read = async (): Promise<string> => (await reader()).read();
  return handlerOf(scrapesOf(node, read), options);
}

/**
 * Opens a reader of a node's metrics. Scrapes that overlap share one reading, because a node disconnects a diagnostics
 * client that asks too much.
 */
async function openMetrics({ diagnostics, peer }: MeasuredNode) {
  // The client is opened now and kept. A node accepts only so many diagnostics clients, and its
  // metrics matter most when many people are looking at it.
  let client: DiagnosticsClient = await diagnostics.inspect(peer);
  let reading: Promise<string> | undefined;
  let dueAt = 0;
  let isClosed = false;

  const readWhenDue = async (): Promise<string> => {
    const waitMs = dueAt - systemClock.monotonic();
    if (waitMs > 0) await sleep(systemClock, waitMs);
    dueAt = systemClock.monotonic() + metricsReadIntervalMs;
    if (client.closed && !isClosed) {
      client = await diagnostics.inspect(peer);
      if (isClosed) client.close(); // the server closed while the client was being opened
    }
    return formatMetrics([{ metrics: await client.read(MetricsSection) }]);
  };
  return {
    read(): Promise<string> {
      reading ??= readWhenDue().finally(() => {
        reading = undefined;
      });
      return reading;
    },
    close(): void {
      isClosed = true;
      client.close();
    },
  };
}

/** Options of {@link serveVerdict}. */
export interface ServeVerdictOptions {
  /**
   * The address as `host:port`; port 0 picks a free port. Default: `127.0.0.1:9465`, which only
   * this machine can reach.
   */
  readonly listen?: string | undefined;
  /** The read key of the other nodes. Default: the key in this node's invite, or else its own. */
  readonly readKey?: string | undefined;
  /** Closes the server when it aborts. */
  readonly signal?: AbortSignal | undefined;
}

const verdictOptionNames: OptionNames<ServeVerdictOptions> = {
  listen: true,
  readKey: true,
  signal: true,
};

/**
 * Watches the whole network and serves its problems at `GET /metrics`, for Prometheus alerts. One
 * such server per network is enough. `mosaik status --metrics` runs the same server.
 *
 * `mosaik_problem` has one sample per problem, with the labels `severity`, `title` and `remedy`.
 * `mosaik_problems` counts the problems by severity. The first scrape may take a few seconds, until
 * every node has answered. **There is no authentication, so listen on an address that only the
 * scraper can reach.**
 *
 * @throws `INVALID_CONFIG` if `listen` is not `host:port`, and `LISTEN_FAILED` if the port is in
 * use.
 * @example
 * ```ts
 * import { serveVerdict } from "mosaik/operations";
 *
 * const verdict = await serveVerdict(node, { listen: "127.0.0.1:0" });
 * console.log(`Let Prometheus scrape ${verdict.url}/metrics`);
 * ```
 */
export async function serveVerdict(
  node: WatchingNode,
  options?: ServeVerdictOptions,
): Promise<HttpServer> {
  checkNode("serveVerdict()", node, ["discovery", "diagnostics"]);
  checkOptions("serveVerdict()", options, verdictOptionNames);
  const watch = watchNetwork(node, { readKey: options?.readKey });
  const settled = watch.settle();
  settled.catch(() => {}); // It fails only when the watch closes, and no scrape may be waiting.
  const read = async (): Promise<string> => {
    await settled;
    return formatProblems(watch.assess());
  };
  const listen = options?.listen ?? defaultAddresses.verdict;
  return serveScrapes(node, listen, read, options?.signal, () => watch.close());
}

/** Serves `/metrics`, and calls `release` when the server closes or fails to start. */
async function serveScrapes(
  node: Pick<NodeHandle, "closing">,
  listen: string,
  read: () => Promise<string>,
  signal: AbortSignal | undefined,
  release: () => void,
): Promise<HttpServer> {
  try {
    return await serveEndpoints(listen, scrapesOf(node, read), signal, release);
  } catch (error) {
    release();
    throw error;
  }
}

function scrapesOf(
  { closing }: Pick<NodeHandle, "closing">,
  read: () => Promise<string>,
): Endpoints {
  const scrape = async (): Promise<HttpResponse> => {
    if (closing.aborted) return textResponse(503, "the node is closing");
    const headers = { "content-type": "text/plain; version=0.0.4; charset=utf-8" };
    return { status: 200, headers, body: await read() };
  };
  return { "/metrics": scrape };
}
