import { checkType, inspectable } from "@mosaik/primitives/internal";
import { answerOf, type Endpoints, textResponse } from "./endpoints.ts";
import { defaultHeaders, type HttpResponse } from "./http.ts";

/** What a handler reads of a request of `node:http`, Express or Connect. */
interface NodeRequest {
  readonly method?: string | undefined;
  readonly url?: string | undefined;
}

/** What a handler uses of their response. */
interface NodeResponse {
  readonly headersSent: boolean;
  writeHead(status: number, headers: Record<string, string>): unknown;
  end(body?: string): unknown;
}

/** Endpoints for your own server, as a request listener or middleware, and as a fetch-style handler. */
export interface HttpHandler {
  /** For `node:http` and Express. A request for another path goes to `next`, or gets status 404 without it. */
  (request: NodeRequest, response: NodeResponse, next?: () => void): void;
  /** For Hono, Next.js, Bun and Deno. A request for another path gets status 404. It need not be bound. */
  readonly fetch: (request: Request) => Promise<Response>;
}

/** Options of `healthHandler` and `metricsHandler`. */
export interface HandlerOptions {
  /**
   * A prefix for the paths, such as `/api`. Leave it out with Express's `app.use(path, handler)`,
   * which strips the prefix itself. Default: no prefix.
   */
  readonly basePath?: string | undefined;
}

/** Turns endpoints into a request handler. */
export function handlerOf(all: Endpoints, { basePath = "" }: HandlerOptions = {}): HttpHandler {
  const isPath = typeof basePath === "string" && /^(\/[^/?#]+)*\/?$/.test(basePath);
  checkType("basePath", 'a path such as "/api"', basePath, isPath);
  const prefix = basePath.replace(/\/$/, "");
  const endpoints = Object.fromEntries(
    Object.entries(all).map(([path, endpoint]) => [prefix + path, endpoint]),
  );
  const answer = async (method: string, path: string): Promise<HttpResponse> => {
    try {
      return await answerOf(endpoints, method, path);
    } catch (thrown) {
      return textResponse(500, String(inspectable(thrown)));
    }
  };
  const listener = (request: NodeRequest, response: NodeResponse, next?: () => void): void => {
    const path = (request.url ?? "").replace(/\?.*/s, "");
    if (next !== undefined && !Object.hasOwn(endpoints, path)) return next();
    void answer(request.method ?? "", path).then(({ status, headers, body }) => {
      // Other middleware may have answered meanwhile, for example after a timeout.
      if (response.headersSent) return;
      response.writeHead(status, { ...defaultHeaders, ...headers });
      response.end(body);
    });
  };
  const fetch = async ({ method, url }: Request): Promise<Response> => {
    const { status, headers, body } = await answer(method, new URL(url).pathname);
    const content = method === "HEAD" ? null : body;
    return new Response(content, { status, headers: { ...defaultHeaders, ...headers } });
  };
  return Object.assign(listener, { fetch });
}
