import {
  type Catalog,
  checkRule,
  type Discovery,
  type PeerEntry,
  type PeerPredicate,
  safePredicate,
} from "@mosaik/discovery";
import {
  type Condition,
  checkDefinition,
  checkInteger,
  checkOptions,
  checkType,
  condition,
  MosaikError,
  type OptionNames,
  waitAtMost,
} from "@mosaik/primitives";
import type { Service, ServiceFactory } from "@mosaik/transport";
import { Caller, type CallFunction, type CallOptions, type PeerResult } from "./caller/caller.ts";
import { handlerEntries } from "./caller/known-handlers.ts";
import {
  answersDeadlineMs,
  callerLinksMax,
  callerLinksPerPeerMax,
  type FunctionsEnvironment,
  type FunctionsOptions,
  type FunctionsTuning,
  functionsDefaults,
} from "./config.ts";
import type {
  DeclaredErrors,
  FunctionDefinition,
  FunctionId,
  FunctionIdentity,
} from "./define-function.ts";
import { FunctionsSection } from "./diagnostics.ts";
import { CallerLink } from "./handler/caller-link.ts";
import {
  FunctionServer,
  type Handler,
  type ServedFunction,
  type ServeOptions,
  serveOptions,
} from "./handler/served-function.ts";
import { version } from "./version.ts";
import { type FunctionLink, FunctionProtocol } from "./wire.ts";

const tuningOptions: OptionNames<FunctionsTuning> = {
  closeDeadlineMs: true,
  circuitFailures: true,
};

/**
 * Creates the functions service for the `services` of a node: typed calls between nodes that find each
 * other.
 *
 * @throws `RangeError` if an option is not a number of at least 0, or `circuitFailures` not an integer
 * of at least 1.
 * @example
 * ```ts
 * import { functions } from "@mosaik/functions";
 *
 * console.log(functions().dependencies); // [ 'discovery' ]
 * ```
 */
export function functions(
  options: FunctionsOptions = {},
): ServiceFactory<Functions, { discovery: Discovery }> {
  checkOptions("functions()", options, { tuning: true });
  checkOptions("the tuning of functions", options.tuning, tuningOptions);
  const {
    closeDeadlineMs = functionsDefaults.closeDeadlineMs,
    circuitFailures = functionsDefaults.circuit.failures,
  } = options.tuning ?? {};
  checkInteger("circuitFailures", circuitFailures, 1);
  if (!(closeDeadlineMs >= 0)) {
    throw new RangeError(`closeDeadlineMs must be a number of at least 0, got ${closeDeadlineMs}`);
  }
  const circuit = { ...functionsDefaults.circuit, failures: circuitFailures };
  return {
    package: { name: "@mosaik/functions", version },
    dependencies: ["discovery"],
    create: (context, { discovery }) =>
      new Functions({ context, discovery, closeDeadlineMs, circuit, withdrawn: new Set() }),
  };
}

/** Conditions on the handlers of functions. They can be awaited repeatedly. */
export interface FunctionConditions {
  /**
   * Met while at least `atLeast` nodes (default: 1) serve the function, this one included.
   *
   * @throws `RangeError` if `atLeast` is not an integer of at least 0.
   */
  available(
    definition: FunctionIdentity,
    options?: {
      readonly atLeast?: number;
      /** Counts only handlers that match this filter. */
      readonly peers?: PeerPredicate;
      readonly signal?: AbortSignal;
    },
  ): Condition;
}

/** The functions service of a node. */
export class Functions implements Service {
  readonly when: FunctionConditions;
  readonly #environment: FunctionsEnvironment;
  readonly #caller: Caller;
  readonly #served = new Map<FunctionId, FunctionServer>();
  /** Functions that are closing: their last calls still run. */
  readonly #closingFunctions = new Set<Promise<void>>();
  readonly #links = new Set<CallerLink>();
  readonly #server: Disposable;
  #isDraining = false;
  #onLinksClosed: (() => void) | undefined;
  #closing: Promise<void> | undefined;

  constructor(environment: FunctionsEnvironment) {
    const { context, discovery } = environment;
    this.#environment = environment;
    this.#caller = new Caller(environment);
    const call = this.#caller.call.bind(this.#caller);
    this.call = call as CallFunction; // the definition's schema has checked the answer
    this.#server = context.serve(FunctionProtocol, (link) => this.#accept(link));
    context.lifecycle.addWork((withinMs) => this.#drain(withinMs));
    this.when = {
      available: (definition, options = {}) => {
        checkOptions("when.available()", options, { atLeast: true, peers: true, signal: true });
        const { atLeast = 1, peers, signal } = options;
        checkInteger("atLeast", atLeast, 0);
        checkRule("peers", peers);
        const matches = peers && safePredicate(peers, context.log);
        const isWanted = (entry: PeerEntry): boolean => {
          const rttMs = entry.peer === context.peer ? 0 : discovery.info(entry.peer)?.rttMs;
          return matches?.({ ...entry, rttMs }) ?? true;
        };
        const isMet = (catalog: Catalog): boolean =>
          handlerEntries(catalog, definition.id).filter(isWanted).length >= atLeast;
        return condition(discovery.catalog, isMet, { signal });
      },
    };
    context.diagnostics.addSection(FunctionsSection, () => ({
      served: Object.fromEntries([...this.#served].map(([id, it]) => [id, it.describe()])),
      called: this.#caller.describe(),
    }));
  }

  /**
   * Starts to serve a function: runs `handler` for each call. Any number of nodes can serve the same
   * function.
   *
   * @throws `ALREADY_EXISTS` if this node already serves this version of it
   * (`data.served`), or `CLOSED` if the service is closed. `RangeError` if an option is out of
   * range.
   */
  serve<
    Input,
    Output,
    Errors extends DeclaredErrors,
    Given = Input,
    Returned = Output,
    Thrown = Errors,
  >(
    definition: FunctionDefinition<Input, Output, Errors, Given, Returned, Thrown>,
    handler: Handler<Input, NoInfer<Returned>>,
    options: ServeOptions = {},
  ): ServedFunction {
    checkDefinition(definition, "defineFunction");
    const { id, name } = definition;
    checkType(`the handler of "${name}"`, "a function", handler, typeof handler === "function");
    checkOptions("serve()", options, serveOptions);
    checkRule("allow", options.allow);
    if (this.#closing !== undefined || this.#isDraining) {
      throw new MosaikError("CLOSED", "the functions service is closed");
    }
    if (this.#environment.context.lifecycle.hasHotReloads) void this.#served.get(id)?.close();
    const existing = this.#served.get(id);
    if (existing !== undefined) {
      const message = `this node already serves "${name}" version ${definition.version}; close error.data.served first`;
      throw new MosaikError("ALREADY_EXISTS", message, { data: { served: existing } });
    }
    const run = handler as Handler<unknown, unknown>; // the definition's schema checks its input
    const served = new FunctionServer(this.#environment, definition, run, options, (closing) => {
      this.#served.delete(id);
      this.#closingFunctions.add(closing);
      void closing.then(() => this.#closingFunctions.delete(closing));
    });
    this.#served.set(id, served);
    return served;
  }

  /**
   * Calls a function on one of the nodes that serve it, this one included. Waits until there is one.
   *
   * A call runs at most once, unless the function is `idempotent`: it goes to another node only if the
   * first refused it or never got it.
   *
   * @throws `DeclaredError` as the handler threw it. If the call did not run: `UNAVAILABLE` (`data.refusals` has the
   * reasons by peer), `OVERLOADED`, `INVALID_VALUE`, `TOO_LARGE` or `CLOSED`. If it ran: `HANDLER_FAILED` or
   * `UNREADABLE_VALUE`. **If it may have run**: `UNKNOWN_OUTCOME` (`data.peer`, `data.reason`). Also the
   * reason of `signal` if it aborts.
   */
  readonly call: CallFunction;

  /**
   * Calls a function on all nodes that serve it now, this one included. Returns their answers and errors
   * when the last is there, at the latest at the deadline.
   *
   * @throws `INVALID_VALUE`, `TOO_LARGE` or `CLOSED`; with
   * `UNAVAILABLE` where peers that must be asked for the nodes, such as the source of a partial catalog, do not
   * answer in time.
   */
  callAll<
    Input,
    Output,
    Errors extends DeclaredErrors,
    Given = Input,
    Returned = Output,
    Thrown = Errors,
  >(
    definition: FunctionDefinition<Input, Output, Errors, Given, Returned, Thrown>,
    input: NoInfer<Given>,
    options?: CallOptions,
  ): Promise<PeerResult<Output>[]> {
    const results = this.#caller.callAll(definition, input, options);
    return results as Promise<PeerResult<Output>[]>; // the definition's schema has checked them
  }

  /**
   * Closes all functions, as their `close()` does, then ends the calls of this node. Idempotent.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  /**
   * Takes no more calls from other nodes, and waits for the running calls. The node's own calls are still served,
   * because the jobs and calls that it is finishing may need a function that no other node has.
   */
  async #drain(withinMs: number): Promise<void> {
    this.#isDraining = true;
    const draining = [...this.#served.values()].map((served) => served.drain(withinMs));
    for (const link of this.#links) if (this.#isLeaving(link)) link.leave();
    await Promise.all([...draining, ...this.#closingFunctions]);
  }

  #isLeaving({ link }: CallerLink): boolean {
    if (this.#closing !== undefined) return true;
    return this.#isDraining && link.peer !== this.#environment.context.peer;
  }

  async #close(): Promise<void> {
    for (const served of [...this.#served.values()]) void served.close();
    for (const link of this.#links) link.leave();
    await Promise.all(this.#closingFunctions);
    await this.#linksClosed();
    this.#caller.close();
    this.#server[Symbol.dispose]();
  }

  /** Waits a moment until the callers have all answers: they close their links then. */
  async #linksClosed(): Promise<void> {
    const { context, closeDeadlineMs } = this.#environment;
    if (this.#links.size === 0) return;
    const closed = new Promise<void>((resolve) => {
      this.#onLinksClosed = resolve;
    });
    const waitMs = context.lifecycle.limitMs(Math.min(closeDeadlineMs, answersDeadlineMs));
    if (await waitAtMost(context.clock, waitMs, closed)) return;
    for (const { link } of [...this.#links]) link.close("going-away");
    await closed;
  }

  #accept(link: FunctionLink): void {
    const ofPeer = [...this.#links].filter((other) => other.link.peer === link.peer).length;
    if (this.#links.size >= callerLinksMax || ofPeer >= callerLinksPerPeerMax) {
      return link.close("no-capacity");
    }
    const { context, discovery } = this.#environment;
    const find = (id: FunctionId) => this.#served.get(id);
    const node = { context, discovery, caller: this.#caller, find };
    const accepted = new CallerLink(node, link, () => {
      this.#links.delete(accepted);
      if (this.#links.size === 0) this.#onLinksClosed?.();
    });
    this.#links.add(accepted);
    accepted.start();
    if (this.#isLeaving(accepted)) accepted.leave();
  }
}
