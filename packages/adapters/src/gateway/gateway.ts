import { type Context, Hono } from "hono";
import {
  abortable,
  checkDuration,
  checkInteger,
  checkOptions,
  checkType,
  defaultSpace,
  inspectable,
  type Logger,
  type OptionNames,
  onAbort,
  outside,
  waitAtMost,
} from "mosaik/internal/adapters";
import { drainTimeoutMsDefault, idempotencyDefaults, limitDefaults } from "./config.ts";
import { createEventStream, eventStreamHeaders, formatProblemEvent } from "./event-stream.ts";
import { type Exposed, routesOf } from "./exposed.ts";
import { readBody, readParameters, requireToken } from "./guards.ts";
import { Idempotency } from "./idempotency.ts";
import { Components } from "./json-schema.ts";
import { OpenRequests } from "./open-requests.ts";
import { formatOpenApi } from "./openapi.ts";
import { HttpProblem, type HttpReply, invalidRequest, problemKinds, problemOf } from "./problem.ts";
import type { GatewayNode, Route } from "./route.ts";

/** Options of {@link createGateway}. */
export interface GatewayOptions extends Exposed {
  /**
   * The bearer token that every request must send. It needs at least 16 characters. To rotate
   * tokens, pass a list with the old and the new token. Each token allows everything that the
   * gateway exposes.
   */
  readonly token: string | readonly string[];
  /** The path at which your server mounts the gateway, such as `/mosaik`. Default: the root. */
  readonly basePath?: string | undefined;
  /**
   * The limits of this gateway. A body that is too large gets status 413, and requests beyond the
   * other limits get 429. Those count for each space separately.
   */
  readonly limits?:
    | {
        /** The maximum size of a request body, in bytes. Default: 1 MiB. */
        readonly bodyBytes?: number | undefined;
        /** The maximum number of requests in progress, not counting `streams`. Default: 1,024. */
        readonly requests?: number | undefined;
        /** The maximum number of open event streams and waits for job results. Default: 1,024. */
        readonly streams?: number | undefined;
      }
    | undefined;
  /**
   * How requests with an `Idempotency-Key` are remembered. They are stored on the data nodes, and count against the
   * quota.
   *
   * A repeated request gets the first response, with the header `Idempotent-Replayed: true`. The same key with a
   * different request gets 422. Each queue, map and log has its own keys, and all functions share theirs. With
   * tickets, the node needs the grant `write:collection:gateway.idempotency`, or that for `name`.
   */
  readonly idempotency?:
    | {
        /**
         * The name of the map that stores the keys of calls. The keys for a queue, a map or a log are in a map of this
         * name that is attached to it, under the same grant. Gateways share their keys if they have this
         * name and a token in common. Other nodes cannot read or forge a key's record, but those
         * that may write to the map can delete it. Default: `gateway.idempotency`.
         */
        readonly name?: string | undefined;
        /** The space that keeps the keys of calls. Default: `"default"`. */
        readonly space?: string | undefined;
        /** The TTL of a key, in milliseconds. Default: 24 hours. */
        readonly ttlMs?: number | undefined;
      }
    | undefined;
}

/**
 * An HTTP gateway, as returned by {@link createGateway}.
 *
 * Bodies are plain JSON. Where the schema says so, a date is an ISO string, a bigint is a decimal string, bytes are
 * base64, and a `Set` or `Map` is an array. A number that JavaScript cannot keep exactly gets 422, so declare 64-bit
 * ids as bigints or strings.
 *
 * Percent-encode names, ids and keys. Keys that are numbers or tuples are written as JSON. For compare-and-set, write
 * a value back with its `ETag` in `If-Match`, and get 412 if it has changed. A `W/` that a compressing server has put
 * before the tag is ignored. If that entry expires, also say what becomes of its TTL, or you get 400: `keepTtl=true`
 * keeps it, `ttlMs` replaces it, and `keepTtl=false` removes it.
 *
 * Errors have a `code`, a `detail`, and the invalid fields in `errors`. Clients never see the message of an error that
 * a handler threw. If a function with `subscription: true` ends with `UNKNOWN_OUTCOME`, call it again, although
 * `retryable` is false.
 *
 * An array of events is appended in one transaction, so either all of them are stored or none is. A request with an
 * `Idempotency-Key` is a transaction too. A transaction does not learn its offsets, so these requests get only
 * `{ isNew }` for each event. To retry a single event and still get its offset, give it an `id` instead of an
 * idempotency key.
 *
 * A reader gets each event as `{ offset, at, id?, key?, missingBefore?, value }`, where `at` is a time in ISO 8601,
 * and `missingBefore` is present if a recording lacks items before the event. Its `start` is `first`, which is the
 * default, `latest`, an offset, or a position. A position is the `next` of a page or the id of a server-sent event,
 * and it works at every gateway. Store positions rather than offsets: if the log was dropped or an older backup was
 * restored, a position gets 410 with `POSITION_LOST`, whereas an offset would name a different event.
 *
 * A page never skips an event. It fails with 410 and `EVENTS_MISSED`, or with 502 and `UNREADABLE_VALUE`, and both
 * problems have a `next` with which you can go on.
 */
export interface Gateway extends AsyncDisposable {
  /**
   * Answers an HTTP request. It never rejects, because errors become `application/problem+json`
   * responses. It does not use `this`, so you can pass it on, as in
   * `serve({ fetch: gateway.fetch })`.
   *
   * @example
   * ```ts
   * const response = await gateway.fetch(
   *   new Request("http://localhost/queues/mails/jobs", {
   *     method: "POST",
   *     headers: { authorization: `Bearer ${token}`, "content-type": "application/json" },
   *     body: JSON.stringify({ value: { to: "ann@example.com" } }),
   *   }),
   * );
   * console.log(response.status); // 202
   * ```
   */
  readonly fetch: (request: Request) => Promise<Response>;
  /** The OpenAPI 3.1 document as JSON text. It is also served at `/openapi.json`. */
  readonly openApi: string;
  /**
   * Shuts the gateway down gracefully. New requests get status 503, event streams and waits for
   * jobs end, and all other requests are allowed to finish. This does not close the node, so close
   * the node afterwards.
   *
   * @param options - `timeoutMs` is how long to wait for the requests, in milliseconds. Default:
   * 20,000.
   * @example
   * ```ts
   * await gateway.close({ timeoutMs: 5_000 });
   * await node.close();
   * ```
   */
  close(options?: { readonly timeoutMs?: number | undefined }): Promise<void>;
}

const gatewayOptions: OptionNames<GatewayOptions> = {
  token: true,
  functions: true,
  queues: true,
  maps: true,
  eventLogs: true,
  streams: true,
  basePath: true,
  limits: true,
  idempotency: true,
};

/**
 * Creates an HTTP gateway, through which programs in any language can use the given functions,
 * queues, maps, event logs and streams with JSON. The gateway opens no port. Pass its `fetch` to
 * your server, or run `mosaik gateway` instead.
 *
 * @throws `TypeError` or `RangeError` if an option is invalid, for example if the token is too
 * short or nothing is exposed.
 * @example
 * ```ts
 * import { Hono } from "hono";
 *
 * const gateway = createGateway(node, { token, queues: [Mails], basePath: "/mosaik" });
 *
 * const app = new Hono();
 * app.all("/mosaik/*", (context) => gateway.fetch(context.req.raw));
 * ```
 */
export function createGateway(node: GatewayNode, options: GatewayOptions): Gateway {
  checkType(
    "the first argument of createGateway",
    "a node of createNode()",
    node,
    node?.data !== undefined,
  );
  const { basePath, limits, idempotency: remembering } = readOptions(options);
  const authenticate = requireToken(options.token);
  const { clock, random, log: nodeLog } = node.data.client.context;
  const log = nodeLog.child("gateway");
  const components = new Components((schema, error) => {
    const message =
      "a schema cannot be described: the OpenAPI document allows any value for it, and it gets plain JSON without dates, bigints or bytes";
    log.warn(message, { schema, error });
  });
  const idempotency = new Idempotency(node, {
    ...remembering,
    tokens: [options.token].flat(),
    random,
    log,
  });
  const routes = routesOf({ node, clock, components, idempotency }, options);
  if (
    [options.maps, options.queues, options.eventLogs]
      .flat()
      .some((each) => each?.name === remembering.name)
  ) {
    throw new RangeError(
      `the gateway cannot expose "${remembering.name}", because it keeps its idempotency keys there: choose another idempotency.name`,
    );
  }
  const openApi = formatOpenApi(routes, components, basePath);
  const open = new OpenRequests(limits);
  // A closing node works until the server in front of it has drained, and a load balancer may still send requests
  // meanwhile. So only the streams end here, because they would keep that server open.
  const following = [node.closing, node["~termination"]?.signal].map((signal) =>
    onAbort(signal, () => open.endStreams()),
  );

  async function answer(context: Context, route: Route): Promise<Response> {
    const parameters = readParameters(context, route);
    const { signal, end } = open.begin(
      route.isLongLived === true ? "streams" : "requests",
      route.collection ? node.data.client.spaceOf(route.collection) : defaultSpace,
      context.req.raw,
    );
    let isStreaming = false;
    try {
      const body = route.body && (await abortable(readBody(context, limits.bodyBytes), signal));
      if (body === undefined && route.body?.required === true) {
        throw invalidRequest({
          in: "body",
          path: [],
          message: "expected JSON, but the body is empty",
        });
      }
      const reply = await route.answer({
        ...parameters,
        token: context.get("token"),
        body,
        signal,
      });
      if (!("events" in reply)) return responseOf(reply);
      // Hono answers HEAD by dropping the body of GET, which would leave the consumer open.
      if (context.req.method === "HEAD") return new Response(null, { headers: eventStreamHeaders });
      isStreaming = true;
      const events = createEventStream(reply, {
        clock,
        signal,
        report: (error) => adviseFor(route, report(log, context, error)),
        onEnd: end,
      });
      return new Response(events, { headers: eventStreamHeaders });
    } catch (error) {
      if (route.isSubscription !== true) throw error;
      throw adviseFor(route, report(log, context, error));
    } finally {
      if (!isStreaming) end();
    }
  }

  const app = new Hono().basePath(basePath);
  app.get("/openapi.json", authenticate, () =>
    responseOf({ status: 200, headers: { "content-type": "application/json" }, body: openApi }),
  );
  // Names are parameters of the patterns, because they may contain characters that mean something to the router.
  for (const [pattern, ofPattern] of Map.groupBy(routes, (route) => route.pattern)) {
    const byName = Map.groupBy(ofPattern, (route) => route.name);
    app.all(pattern, authenticate, (context) =>
      answer(context, chooseRoute(context, byName.get(context.req.param("name") ?? ""))),
    );
  }
  app.notFound(() => responseOf(new HttpProblem("NOT_FOUND").reply()));
  app.onError((error, context) => {
    const problem = report(log, context, error);
    const lastEventId = context.req.header("last-event-id");
    const isReconnecting = context.req.method === "GET" && Boolean(lastEventId);
    if (!isReconnecting || !problemKinds[problem.code].retryable)
      return responseOf(problem.reply());
    // An EventSource gives up for good at an error status, but reconnects after a stream that ends.
    const body = `id: ${lastEventId}\n${formatProblemEvent(problem)}`;
    return new Response(body, { headers: eventStreamHeaders });
  });

  const close: Gateway["close"] = async (closeOptions = {}) => {
    checkOptions("close()", closeOptions, { timeoutMs: true });
    const { timeoutMs = drainTimeoutMsDefault } = closeOptions;
    for (const each of following) each[Symbol.dispose]();
    if (await waitAtMost(clock, timeoutMs, open.drain())) return;
    log.warn("the gateway closes although some requests have not been answered", { timeoutMs });
  };
  return {
    // A request is no part of a transaction whose callback makes it, just as if it had come over the network.
    fetch: async (request) => outside(() => app.fetch(request)),
    openApi,
    close,
    [Symbol.asyncDispose]: () => close(),
  };
}

function readOptions(options: GatewayOptions) {
  checkType(
    "the options of createGateway",
    "an object such as { token, functions }",
    options,
    Object(options) === options,
  );
  checkOptions("createGateway()", options, gatewayOptions);
  checkOptions("limits", options.limits, limitDefaults);
  checkOptions("idempotency", options.idempotency, idempotencyDefaults);
  const { basePath = "" } = options;
  if (!/^(\/[\w~-][\w.~-]*)*$/.test(basePath)) {
    throw new RangeError(
      `basePath must be a path such as "/mosaik", without a slash at its end, got "${basePath}"`,
    );
  }
  const {
    bodyBytes = limitDefaults.bodyBytes,
    requests = limitDefaults.requests,
    streams = limitDefaults.streams,
  } = options.limits ?? {};
  const limits = { bodyBytes, requests, streams };
  for (const [name, value] of Object.entries(limits)) checkInteger(`limits.${name}`, value, 1);
  const {
    name = idempotencyDefaults.name,
    space,
    ttlMs = idempotencyDefaults.ttlMs,
  } = options.idempotency ?? {};
  // The record of a running call lives somewhat longer than `ttlMs`.
  checkDuration("idempotency.ttlMs", ttlMs, "a key cannot be kept forever");
  checkInteger("idempotency.ttlMs", ttlMs, 1);
  return { basePath, limits, idempotency: { name, space, ttlMs } };
}

/** @param routes - those of the request's path. @throws a problem if none has the request's method. */
function chooseRoute({ req }: Context, routes: readonly Route[] | undefined): Route {
  if (routes === undefined) throw new HttpProblem("NOT_FOUND");
  const method = req.method === "HEAD" ? "GET" : req.method;
  const found = routes.find((route) => route.method === method);
  if (found !== undefined) return found;
  throw new HttpProblem("METHOD_NOT_ALLOWED", {
    headers: { allow: routes.map((route) => route.method).join(", ") },
  });
}

/** Returns what the client may see of an error, and logs what it may not see. */
function report(log: Logger, { req }: Context, thrown: unknown): HttpProblem {
  const error = inspectable(thrown);
  const problem = problemOf(error);
  const isHidden =
    problem !== error &&
    (problemKinds[problem.code].status >= 500 || problem.code === "NOT_ALLOWED");
  // A client that hangs up makes its request fail in many ways, and none of them is news.
  if (isHidden && !req.raw.signal.aborted) {
    const level = problem.code === "INTERNAL" ? "error" : "warn";
    log[level]("a request has failed", { method: req.method, name: req.param("name"), error });
  }
  return problem;
}

/** An unknown outcome is the ordinary end of a subscription. Its handler may have run, so it is still not retryable. */
function adviseFor({ isSubscription }: Route, problem: HttpProblem): HttpProblem {
  if (isSubscription !== true || problem.code !== "UNKNOWN_OUTCOME") return problem;
  return new HttpProblem(problem.code, { detail: "The subscription has ended, so call again." });
}

function responseOf({ status, headers, body }: HttpReply): Response {
  return new Response(body, { status, headers: { "cache-control": "no-store", ...headers } });
}
