import {
  type ErrorCode,
  isMosaikError,
  type Logger,
  MosaikError,
  type Timer,
} from "@mosaik/primitives";
import { abortable, Deadline, onAbort, superjsonText } from "@mosaik/primitives/internal";
import { systemClock } from "@mosaik/primitives/system";
import { messageOf } from "../errors.ts";
import { inspectorLimits } from "./config.ts";
import { DataRights } from "./data-rights.ts";
import { createFeed, FeedRequestSchema, feedHeaders } from "./feed.ts";
import { FollowedNetwork } from "./followed-network.ts";
import { readPageFile } from "./page-files.ts";
import type { InspectorNode, Procedure } from "./procedure.ts";
import { procedures } from "./procedures/index.ts";
import { checkSameOrigin, readCallInput } from "./requests.ts";
import type { CallAnswer, FeedRequest } from "./wire.ts";

/** Someone who may enter the inspector. */
export interface InspectorUser {
  /** The name under which the user's changes are logged, such as an id or an email address. */
  readonly user: string;
  /**
   * With `"read"`, the user sees everything that the node may see, including the values of jobs and
   * collections. With `"change"`, the user can also retry, edit, delete and run the queries of groups.
   */
  readonly access: "read" | "change";
}

/** A request, with what the application's server already knows about it. */
export interface Visit {
  readonly request: Request;
  /** `undefined` if the request is not authorized. */
  readonly visitor: InspectorUser | undefined;
  /** The URL before a router removed the path at which the inspector is mounted. */
  readonly originalUrl?: string | undefined;
  /** The body, if a body parser has already consumed it. */
  readonly parsedBody?: unknown;
}

/** The headers of every response. */
export const securityHeaders = {
  "content-security-policy":
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; " +
    "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; " +
    "require-trusted-types-for 'script'",
  "x-content-type-options": "nosniff",
  "referrer-policy": "no-referrer",
  "cross-origin-opener-policy": "same-origin",
  "cross-origin-resource-policy": "same-origin",
  "cache-control": "no-store",
};

const statuses: Readonly<Partial<Record<ErrorCode, number>>> = {
  INVALID_VALUE: 400,
  NOT_ALLOWED: 403,
  NOT_FOUND: 404,
  TOO_LARGE: 413,
  OVERLOADED: 429,
  INTERNAL: 500,
  CLOSED: 503,
};

const procedureByName: ReadonlyMap<string, Procedure> = new Map(Object.entries(procedures));
const readOnlyUser =
  "You may read here, but not change anything. Ask an administrator for that right.";

/** Answers the requests of the inspector's page: its files, its feed and the calls of procedures. */
export class InspectorHandler {
  readonly log: Logger;
  readonly #node: InspectorNode;
  readonly #readKey: string | undefined;
  readonly #folder: () => string | Promise<string>;
  readonly #rights: DataRights;
  readonly #closed = new AbortController();
  readonly #closing: Disposable;
  /** It exists only while pages are open, and for a while after that. */
  #state: FollowedNetwork | undefined;
  #lingering: Timer | undefined;
  #feeds = 0;
  #calls = 0;

  constructor(
    node: InspectorNode,
    readKey: string | undefined,
    folder: () => string | Promise<string>,
  ) {
    node.closing.throwIfAborted();
    this.log = node.data.client.context.log.child("inspector");
    this.#node = node;
    this.#readKey = readKey;
    this.#folder = folder;
    this.#rights = new DataRights(node, readKey);
    // After a SIGTERM too, the feed of an open page would keep the program's server from draining.
    const ending = AbortSignal.any([node.closing, node["~termination"].signal]);
    this.#closing = onAbort(ending, () => this.close());
  }

  /** Never rejects, because errors become responses. */
  async answer(visit: Visit): Promise<Response> {
    const { request, visitor } = visit;
    const isCall = request.method === "POST";
    try {
      if (visitor === undefined) {
        throw new MosaikError("NOT_ALLOWED", "You may not use the inspector. Are you signed in?");
      }
      this.#closed.signal.throwIfAborted();
      const path = (visit.originalUrl ?? request.url).replace(/[?#].*/s, "");
      if (isCall) return await this.#post(visit, visitor, /\/api\/([^/]+)$/.exec(path)?.[1] ?? "");
      if (request.method !== "GET" && request.method !== "HEAD")
        return respond(405, null, { allow: "GET, HEAD, POST" });
      const file = await readPageFile(await this.#folder(), path);
      if (file === undefined) return respond(404, null);
      return respond(200, file.body, { "content-type": file.type });
    } catch (error) {
      const { code, message } = this.#explain(error, request);
      // The other errors are outcomes of a procedure, which a load balancer must not hold against this instance.
      const status = statuses[code] ?? 422;
      if (!isCall) return respond(status, message);
      return respondWith(status, { ok: false, code, message, isStranger: visitor === undefined });
    }
  }

  /** Ends the feeds, and refuses further requests. Calls in progress go on. */
  close(): void {
    this.#closed.abort(new MosaikError("CLOSED", "the inspector or its node has been closed"));
    this.#closing[Symbol.dispose]();
    this.#stopFollowing();
  }

  async #post(visit: Visit, visitor: InspectorUser, name: string): Promise<Response> {
    const { request, parsedBody } = visit;
    checkSameOrigin(request);
    const procedure = procedureByName.get(name);
    if (procedure === undefined && name !== "feed") {
      const message = `the inspector has no procedure "${name.slice(0, 100)}": reload the page`;
      throw new MosaikError("NOT_FOUND", message);
    }
    const isChange = procedure?.kind === "change";
    if (isChange && visitor.access !== "change") {
      const facts = { user: visitor.user, procedure: name };
      this.log.warn("a user who may only read asked for a change", facts);
      throw new MosaikError("NOT_ALLOWED", readOnlyUser);
    }
    const { callsMax, callTimeoutMs } = inspectorLimits;
    if (this.#calls >= callsMax)
      throw new MosaikError("OVERLOADED", `the inspector is already answering ${callsMax} calls`);
    // A change is not given up halfway only because the user has closed the tab.
    using deadline = new Deadline(systemClock, callTimeoutMs, {
      ...(!isChange && { signal: request.signal }),
      reason: () =>
        isChange
          ? new MosaikError("UNKNOWN_OUTCOME", "no answer in time: the change may have been made")
          : new MosaikError("TIMEOUT", `no answer in ${callTimeoutMs / 1_000} s`, {
              detail: "no-effect",
            }),
    });
    const { signal } = deadline;
    this.#calls += 1;
    try {
      if (procedure === undefined) {
        const known = await abortable(
          readCallInput(request, parsedBody, FeedRequestSchema),
          signal,
        );
        return this.#feed(request, visitor, known);
      }
      const input = await abortable(readCallInput(request, parsedBody, procedure.input), signal);
      await this.#rights.check(procedure.needs);
      const running = isChange
        ? this.#change(visitor, name, input, () => this.#run(procedure, input, signal))
        : this.#run(procedure, input, signal);
      return respondWith(200, { ok: true, value: await running });
    } finally {
      this.#calls -= 1;
    }
  }

  #run(procedure: Procedure, input: unknown, signal: AbortSignal): Promise<unknown> {
    const running = procedure.run(input, {
      node: this.#node,
      readKey: this.#readKey,
      signal,
      inspectionOf: (peer) => this.#state?.inspectionOf(peer),
    });
    return abortable(running, signal);
  }

  /** Logs a change before it is made, so that a crash cannot hide it. */
  async #change(
    { user }: InspectorUser,
    procedure: string,
    input: unknown,
    run: () => Promise<unknown>,
  ): Promise<unknown> {
    const text = superjsonText(input).slice(0, inspectorLimits.loggedInputMax);
    this.log.info("a user makes a change", { user, procedure, input: text });
    try {
      return await run();
    } catch (error) {
      this.log.warn("the change of a user has failed", { user, procedure, error });
      throw error;
    }
  }

  #feed(request: Request, { access }: InspectorUser, known: FeedRequest): Response {
    const { feedsMax, feedMs, lingerMs } = inspectorLimits;
    this.#closed.signal.throwIfAborted();
    if (this.#feeds >= feedsMax) {
      const message = `The inspector is open in ${feedsMax} other tabs: close one of them.`;
      throw new MosaikError("OVERLOADED", message);
    }
    this.#lingering?.cancel();
    this.#state ??= new FollowedNetwork(this.#node, this.#readKey, this.log);
    this.#feeds += 1;

    const ended = new AbortController();
    const end = (): void => ended.abort();
    const timer = systemClock.after(feedMs, end);
    const listeners = [onAbort(this.#closed.signal, end), onAbort(request.signal, end)];
    onAbort(ended.signal, () => {
      timer.cancel();
      for (const listener of listeners) listener[Symbol.dispose]();
      if (--this.#feeds > 0 || this.#closed.signal.aborted) return;
      this.#lingering = systemClock.after(lingerMs, () => this.#stopFollowing());
    });

    const mayChange = access === "change";
    const whyReadOnly = mayChange
      ? this.#rights.check("act").then(() => undefined, messageOf)
      : Promise.resolve(readOnlyUser);
    const init = { state: this.#state, request: known, node: this.#node, mayChange, whyReadOnly };
    return respond(200, createFeed(init, ended.signal, end), feedHeaders);
  }

  #stopFollowing(): void {
    this.#lingering?.cancel();
    this.#state?.close();
    this.#state = undefined;
  }

  #explain(error: unknown, request: Request): { code: ErrorCode; message: string } {
    const message = messageOf(error);
    if (isMosaikError(error)) return { code: error.code, message };
    // The client refuses a wrong argument in this way, and here the user has typed it.
    if (error instanceof TypeError || error instanceof RangeError)
      return { code: "INVALID_VALUE", message };
    if (!request.signal.aborted) this.log.error("a request has failed", { error });
    return { code: "INTERNAL", message };
  }
}

function respondWith(status: number, answer: CallAnswer): Response {
  return respond(status, superjsonText(answer), { "content-type": "application/json" });
}

function respond(
  status: number,
  body: string | ReadableStream<Uint8Array> | null,
  headers: Readonly<Record<string, string>> = {},
): Response {
  const all = { "content-type": "text/plain; charset=utf-8", ...securityHeaders, ...headers };
  return new Response(body, { status, headers: all });
}
