import type { IncomingMessage, ServerResponse } from "node:http";
import { getRequestListener } from "@hono/node-server";
import { RESPONSE_ALREADY_SENT } from "@hono/node-server/utils/response";
import { checkOptions, checkType, type OptionNames } from "@mosaik/primitives/internal";
import { InspectorHandler, type InspectorUser } from "./handler.ts";
import { pageFolder } from "./page-files.ts";
import type { InspectorNode } from "./procedure.ts";

type AuthorizationResult = InspectorUser | false | null | undefined;

/** Options of {@link createInspector}. `Incoming` is the request type of your server. */
export interface InspectorOptions<Incoming = unknown> {
  /**
   * Decides who may enter, and is called for every request. Return `{ user, access }` to let the
   * user in. Any other result refuses the request with status 403, and so does an error. An open
   * page then drops its data, and says that the user is signed out. A visible page sends a request at
   * least every 15 seconds. To send strangers to your login page, put your own middleware in front.
   *
   * @param request - A standard `Request` on every server. Do not read its body.
   * @param incoming - The first argument that you passed to `fetch` or `handle`. Give it the type
   * of your framework to read what a middleware has added, such as a session.
   */
  readonly authorize: (
    request: Request,
    incoming: Incoming,
  ) => AuthorizationResult | Promise<AuthorizationResult>;
  /**
   * The read key of the other nodes. Default: the key in the node's invite, or else the key that
   * this user's programs share on this machine.
   */
  readonly readKey?: string | undefined;
}

const optionNames: OptionNames<InspectorOptions> = { authorize: true, readKey: true };

/** The inspector as a request handler, from {@link createInspector}. Its functions do not use `this`, so you can pass them on. */
export interface Inspector<Incoming = unknown> extends Disposable {
  /**
   * Answers a standard `Request`, as in Next.js, or the context of a Hono route. Errors become
   * responses.
   *
   * @example
   * ```ts
   * import { createInspector, type InspectorUser } from "@mosaik/cli/inspector";
   * import { type Context, Hono } from "hono";
   *
   * type Env = { Variables: { admin?: InspectorUser } };
   * const inspector = createInspector(node, { authorize: (_, context: Context<Env>) => context.get("admin") });
   * new Hono<Env>().all("/admin/jobs/*", (context) => inspector.fetch(context));
   * ```
   */
  readonly fetch: (
    request: Incoming & (Request | { readonly req: { readonly raw: Request } }),
  ) => Promise<Response>;
  /**
   * Answers the request and response of Express or `node:http`, or the request and reply of
   * Fastify. A body parser may have run before it. Errors become responses.
   *
   * @example
   * ```ts
   * import { createInspector } from "@mosaik/cli/inspector";
   * import express from "express";
   *
   * const inspector = createInspector(node, {
   *   authorize: (_, request: express.Request) => request.res?.locals["admin"],
   * });
   * express().use("/admin/jobs", inspector.handle);
   * ```
   */
  readonly handle: (
    request: Incoming & (IncomingMessage | { readonly raw: IncomingMessage }),
    response: ServerResponse | { readonly raw: ServerResponse; hijack(): unknown },
  ) => Promise<void>;
  /**
   * Ends the live updates of open pages at once, and answers further requests with status 503.
   * Closing the node does the same. Without either, `server.close()` waits for up to 15 seconds.
   *
   * @example
   * ```ts
   * import { createInspector } from "@mosaik/cli/inspector";
   *
   * const inspector = createInspector(node, { authorize: () => ({ user: "ann", access: "read" }) });
   * inspector.close();
   * console.log((await inspector.fetch(new Request("http://localhost/"))).status); // 503
   * ```
   */
  readonly close: () => void;
}

/**
 * Creates the inspector as a request handler, which your server can mount at any path behind its
 * own login. It opens no port, and it follows the other nodes only while a page is open.
 *
 * A user can do no more than `node` may do, and a change needs the rights of an operator. Each
 * change is written to the node's log at the level `info`, with the name of the user.
 *
 * @throws `TypeError` if `authorize` is missing or an option is unknown.
 * @example
 * ```ts
 * import { createInspector } from "@mosaik/cli/inspector";
 *
 * const admins = await node.open(defineMap("admin-sessions", { schema: z.email() }));
 * const inspector = createInspector(node, {
 *   async authorize(request) {
 *     const [, sessionId] = /\bsid=(\w+)/.exec(request.headers.get("cookie") ?? "") ?? [];
 *     const email = sessionId === undefined ? undefined : await admins.get(sessionId);
 *     return email !== undefined && { user: email, access: "change" };
 *   },
 * });
 * // Route /admin/jobs and everything below it to inspector.fetch or inspector.handle.
 * ```
 */
export function createInspector<Incoming = unknown>(
  node: InspectorNode,
  options: InspectorOptions<Incoming>,
): Inspector<Incoming> {
  return createInspectorFrom(pageFolder, node, options);
}

/** Does the work of {@link createInspector}, with the page in the folder that `folder` returns. */
export function createInspectorFrom<Incoming = unknown>(
  folder: () => string | Promise<string>,
  node: InspectorNode,
  options: InspectorOptions<Incoming>,
): Inspector<Incoming> {
  const isNode = node?.data !== undefined && node.diagnostics !== undefined;
  checkType("the first argument of createInspector()", "a running node", node, isNode);
  checkOptions("createInspector()", options, optionNames);
  const authorize = options?.authorize;
  const expected = "a function that returns { user, access } for those who may enter";
  checkType("authorize", expected, authorize, typeof authorize === "function");
  const handler = new InspectorHandler(node, options.readKey, folder);

  async function identify(
    request: Request,
    incoming: Incoming,
  ): Promise<InspectorUser | undefined> {
    try {
      const verdict = await authorize(request, incoming);
      if (!verdict) return undefined;
      const { user, access } = verdict;
      const isValid = typeof user === "string" && (access === "read" || access === "change");
      if (isValid && user !== "") return { user, access };
      handler.log.error(
        'a request was refused, because authorize returned neither false nor { user: "a name", access: "read" | "change" }',
      );
    } catch (error) {
      handler.log.error("a request was refused, because authorize has thrown", { error });
    }
    return undefined;
  }

  const close = (): void => handler.close();
  return {
    async fetch(incoming) {
      const given: Request | { readonly req: { readonly raw: Request } } = incoming;
      const request = "req" in given ? given.req.raw : given;
      return handler.answer({ request, visitor: await identify(request, incoming) });
    },
    async handle(incoming, reply) {
      const response = "hijack" in reply ? reply.raw : reply;
      const given: IncomingMessage | { readonly raw: IncomingMessage } = incoming;
      const raw = "raw" in given && "hijack" in reply ? given.raw : (given as IncomingMessage); // Only Fastify wraps it.
      // Express and Fastify both have these two properties.
      const { originalUrl, body } = given as { originalUrl?: string; body?: unknown };
      const parsedBody = raw.readableEnded ? (body ?? "") : undefined;
      const listener = getRequestListener(
        async (request) => {
          const visitor = await identify(request, incoming);
          if (response.headersSent) return RESPONSE_ALREADY_SENT; // `authorize` may have redirected to a login page.
          if ("hijack" in reply) reply.hijack();
          return handler.answer({ request, visitor, originalUrl, parsedBody });
        },
        { overrideGlobalObjects: false }, // The global Request and Response belong to the application.
      );
      await listener(raw, response);
    },
    close,
    [Symbol.dispose]: close,
  };
}
