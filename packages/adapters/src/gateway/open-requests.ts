import { onAbort } from "mosaik/internal/adapters";
import { HttpProblem } from "./problem.ts";

/** A request that counts against the limits until it ends. */
export interface OpenRequest {
  /** Aborts when the client has gone, when the request has ended, and for a stream when the gateway closes. */
  readonly signal: AbortSignal;
  /** Frees its place. Calling it again does no harm. */
  end(): void;
}

type RequestKind = "requests" | "streams";

/** The requests that a gateway is working on. It limits their number, and lets them drain. */
export class OpenRequests {
  readonly #limits: Readonly<Record<RequestKind, number>>;
  /** The requests are kept too: in Node.js, the signal of a request stops working once the request is collected. */
  readonly #open = {
    requests: new Map<AbortController, Request>(),
    streams: new Map<AbortController, Request>(),
  };
  /** How many requests of each kind are open for each space. */
  readonly #counts = { requests: new Map<string, number>(), streams: new Map<string, number>() };
  #refusesStreams = false;
  #drained: PromiseWithResolvers<void> | undefined;

  constructor(limits: Readonly<Record<RequestKind, number>>) {
    this.#limits = limits;
  }

  /**
   * Each space has the limits to itself, so that the requests which wait for one leave room for the others.
   *
   * @throws a problem if the limit is reached, or the gateway is closing.
   */
  begin(kind: RequestKind, space: string, request: Request): OpenRequest {
    const isRefused = kind === "streams" ? this.#refusesStreams : this.#drained !== undefined;
    if (isRefused) throw new HttpProblem("CLOSED");
    const open = this.#open[kind];
    const counts = this.#counts[kind];
    const count = (change: number) => counts.set(space, (counts.get(space) ?? 0) + change);
    if ((counts.get(space) ?? 0) >= this.#limits[kind]) throw new HttpProblem("OVERLOADED");
    count(1);
    const controller = new AbortController();
    open.set(controller, request);
    const abort = (): void => controller.abort(ended);
    const listening = onAbort(request.signal, abort);
    return {
      signal: controller.signal,
      end: () => {
        listening[Symbol.dispose]();
        if (open.delete(controller)) count(-1);
        abort();
        this.#checkDrained();
      },
    };
  }

  /** Ends the streams, and refuses new ones. Other requests are still accepted. */
  endStreams(): void {
    this.#refusesStreams = true;
    // A POST streams the output of a function, whose handler may have run. `CLOSED` would invite a second call.
    for (const [controller, { method }] of this.#open.streams)
      controller.abort(new HttpProblem(method === "POST" ? "UNKNOWN_OUTCOME" : "CLOSED"));
  }

  /** Refuses new requests and ends the streams. Resolves when the other requests have been answered. */
  drain(): Promise<void> {
    this.#drained ??= Promise.withResolvers();
    this.endStreams();
    this.#checkDrained();
    return this.#drained.promise;
  }

  #checkDrained(): void {
    if (this.#open.requests.size + this.#open.streams.size === 0) this.#drained?.resolve();
  }
}

/** The abort reason of a request that nobody waits for any more. */
const ended = new HttpProblem("UNKNOWN_OUTCOME", { detail: "The request was cancelled." });
