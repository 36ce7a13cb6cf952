import type { Catalog, Discovery, PeerEntry, PeerPredicate } from "@mosaik/discovery";
import { checkRule, safePredicate } from "@mosaik/discovery/internal";
import { type Condition, condition, MosaikError } from "@mosaik/primitives";
import {
  checkDefinition,
  checkInteger,
  checkOptions,
  checkType,
  closeOnAbort,
  hideOptions,
  type OptionNames,
} from "@mosaik/primitives/internal";
import type { ServiceFactory } from "@mosaik/transport";
import { afterIdle } from "@mosaik/transport/internal";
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
  type FunctionHandler,
  FunctionServer,
  type ServedFunction,
  type ServeOptions,
  serveOptions,
} from "./handler/served-function.ts";
import { version } from "./version.ts";
import { type FunctionLink, FunctionProtocol } from "./wire.ts";

const tuningOptions: OptionNames<FunctionsTuning> = {
  closeTimeoutMs: true,
  circuitFailures: true,
};

/**
 * Creates the functions service, for the `services` of `composeNode`. It depends on the `discovery`
 * service. A node from `createNode` already has it as `node.functions`.
 *
 * @throws `RangeError` if `closeTimeoutMs` is negative.
 * @example
 * ```ts
 * import { discovery } from "@mosaik/discovery";
 *
 * const services = {
 *   discovery: discovery(),
 *   functions: functions({ tuning: { closeTimeoutMs: 10_000 } }),
 * };
 * ```
 */
export function functions(
  options: FunctionsOptions = {},
): ServiceFactory<Functions, { discovery: Discovery }> {
  checkOptions("functions()", options, { tuning: true });
  const known = hideOptions(tuningOptions, ["circuitFailures"]);
  checkOptions("the tuning of functions", options.tuning, known);
  const {
    closeTimeoutMs = functionsDefaults.closeTimeoutMs,
    circuitFailures = functionsDefaults.circuit.failures,
  } = options.tuning ?? {};
  checkInteger("circuitFailures", circuitFailures, 1);
  if (!(closeTimeoutMs >= 0)) {
    throw new RangeError(`closeTimeoutMs must be a number of at least 0, got ${closeTimeoutMs}`);
  }
  const circuit = { ...functionsDefaults.circuit, failures: circuitFailures };
  return {
    package: { name: "@mosaik/functions", version },
    dependencies: ["discovery"],
    create: (context, { discovery }) =>
      new Functions({ context, discovery, closeTimeoutMs, circuit, withdrawn: new Set() }),
  };
}

/**
 * Conditions that you can await, as `node.functions.when`. Each condition can be awaited more than
 * once.
 */
export interface FunctionConditions {
  /**
   * Returns a condition that is met while at least `atLeast` nodes serve the function, including
   * this node.
   *
   * @throws `RangeError` if `atLeast` is not an integer of at least 0.
   * @example
   * ```ts
   * await node.functions.when.available(Quote, { signal: AbortSignal.timeout(30_000) });
   * ```
   */
  available(
    definition: FunctionIdentity,
    options?: {
      /** The number of handlers to wait for. Default: 1. */
      readonly atLeast?: number;
      /** Counts only handlers that match this filter. */
      readonly peers?: PeerPredicate;
      /** Stops the wait when it aborts. */
      readonly signal?: AbortSignal;
    },
  ): Condition;
}

/** Serves and calls functions. It is available as `node.functions`. */
export class Functions {
  /** Conditions for waiting until a function has handlers. */
  readonly when: FunctionConditions;
  readonly #environment: FunctionsEnvironment;
  readonly #caller: Caller;
  readonly #served = new Map<FunctionId, FunctionServer>();
  /** Functions that are closing while their last calls are still running. */
  readonly #closingFunctions = new Set<Promise<void>>();
  readonly #links = new Set<CallerLink>();
  readonly #server: Disposable;
  #isDraining = false;
  #allLinksClosed: PromiseWithResolvers<void> | undefined;
  #closing: Promise<void> | undefined;

  /** @internal */
  constructor(environment: FunctionsEnvironment) {
    const { context, discovery } = environment;
    this.#environment = environment;
    this.#caller = new Caller(environment);
    const call = this.#caller.call.bind(this.#caller);
    this.call = call as CallFunction; // the definition's schema has checked the answer
    this.#server = context.serve(FunctionProtocol, (link) => this.#accept(link));
    context.lifecycle.addWork((withinMs) => this.#drain(withinMs));
    context.lifecycle.onTerminate("hand-over", () => this.#linksClosed());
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
        return condition(this.#caller.uses.catalogFor(definition.id), isMet, { signal });
      },
    };
    context.diagnostics.addSection(FunctionsSection, () => ({
      served: Object.fromEntries([...this.#served].map(([id, it]) => [id, it.describe()])),
      called: this.#caller.describe(),
      calledEarlier: this.#caller.describeEarlier(),
    }));
  }

  /**
   * Serves a function on this node, and runs `handler` for each call. Any number of nodes can serve
   * the same function.
   *
   * If the function of `group.lead` or `node.lead` calls this, the served function closes with that
   * leadership, and callers leave it as soon as they know that a later leader serves the function.
   *
   * Callers compare only the leaders of the same group or election, and a group that was founded again, recovered or
   * restored is another group. A later leader counts only while it serves the function, and only if its node passes
   * `peers` and `allow.serve`. In a planned hand-over, running calls get at least as long as the leader's function.
   *
   * @param handler - Receives the validated input and a {@link CallContext}, and returns the
   * output.
   * @returns The served function. Close it to stop serving.
   * @throws `ALREADY_EXISTS` if this node already serves this version of the function
   * (`data.served` is the served function). `CLOSED` if the node is closing. `RangeError` if an
   * option is out of range.
   * @example
   * ```ts
   * const Greet = defineFunction("greet", { input: z.string(), output: z.string() });
   * node.functions.serve(Greet, (name) => `Hello, ${name}`, { maxConcurrent: 100 });
   * ```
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
    handler: FunctionHandler<Input, NoInfer<Returned>>,
    options: ServeOptions = {},
  ): ServedFunction {
    checkDefinition(definition, "defineFunction");
    const { id, name } = definition;
    checkType(`the handler of "${name}"`, "a function", handler, typeof handler === "function");
    checkOptions("serve()", options, serveOptions);
    checkRule("allow", options.allow);
    const { lifecycle } = this.#environment.context;
    if (this.#closing !== undefined || (this.#isDraining && !lifecycle.isTerminating)) {
      throw new MosaikError("CLOSED", "the functions service is closed");
    }
    if (lifecycle.hasHotReloads) void this.#served.get(id)?.close();
    const existing = this.#served.get(id);
    if (existing !== undefined) {
      const message = `this node already serves "${name}" version ${definition.version}; close error.data.served first`;
      throw new MosaikError("ALREADY_EXISTS", message, { data: { served: existing } });
    }
    const run = handler as FunctionHandler<unknown, unknown>; // the definition's schema checks its input
    let aborting: Disposable | undefined;
    const served = new FunctionServer(this.#environment, definition, run, options, (closing) => {
      aborting?.[Symbol.dispose]();
      this.#served.delete(id);
      if (served.keepsItsCalls) for (const link of this.#links) link.finish(id);
      this.#closingFunctions.add(closing);
      void closing.then(() => this.#closingFunctions.delete(closing));
    });
    this.#served.set(id, served);
    if (this.#isDraining) void served.drain(0);
    aborting = closeOnAbort(options.signal, served, this.#environment.context.log);
    return served;
  }

  /**
   * Calls a function on one of the nodes that serve it, which may be this node. If no node serves
   * the function, the call waits for a handler until its deadline, which is 10 seconds by default.
   *
   * A call runs at most once, unless the function is `idempotent`. It goes to another node only if
   * the first node refused it or never received it.
   *
   * @throws A {@link DeclaredError} if the handler threw one.
   * @throws If the call did not run: `UNAVAILABLE` (`data.refusals` has each peer's reason),
   * `OVERLOADED`, `INVALID_VALUE`, `TOO_LARGE` or `CLOSED`.
   * @throws If the call ran: `HANDLER_FAILED` or `UNREADABLE_VALUE`.
   * @throws **If the call may have run**: `UNKNOWN_OUTCOME` (with `data.peer` and `data.reason`),
   * the reason of `signal` if it aborts, or the error of a streamed input.
   * @example
   * ```ts
   * const { cents } = await node.functions.call(Quote, { sku: "A1" }, { timeoutMs: 2_000 });
   * ```
   */
  readonly call: CallFunction;

  /**
   * Calls a function on every node that currently serves it, including this node, but not on a leader
   * whose successor serves it. Resolves when all of them have answered or failed, at the deadline at the latest.
   *
   * @returns One result for each handler, with its output or its error. A handler's failure does
   * not make the promise reject.
   * @throws `INVALID_VALUE` or `TOO_LARGE` for a bad input, `TypeError` for a streamed input, and
   * `CLOSED` if the node is closed. `UNAVAILABLE` if this node has to ask other peers for the
   * handlers, as it does with a partial catalog, and they do not answer in time, or if `peers`
   * does not decide in time.
   * @example
   * ```ts
   * for (const result of await node.functions.callAll(Evict, "user:ann")) {
   *   if (!result.ok) console.warn(`${result.peer} may still have the entry`, result.error);
   * }
   * ```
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
   * Closes all served functions, and then ends this node's pending calls. `node.close()` calls this
   * for you. Calling it again has no effect.
   * @internal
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

  /** Waits for the callers to receive their last answers and close their links. */
  async #linksClosed(): Promise<void> {
    const { context, closeTimeoutMs } = this.#environment;
    if (this.#leavingLinks.length === 0) return;
    this.#allLinksClosed ??= Promise.withResolvers();
    const idleMs = Math.min(closeTimeoutMs, answersDeadlineMs);
    const watched = () => this.#leavingLinks.map(({ link }) => link);
    const timer = afterIdle(context.clock, { idleMs, watched, limit: context.lifecycle }, () => {
      for (const link of watched()) link.close("going-away");
    });
    await this.#allLinksClosed.promise;
    timer.cancel();
  }

  get #leavingLinks(): CallerLink[] {
    return [...this.#links].filter((link) => this.#isLeaving(link));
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
      if (this.#allLinksClosed === undefined || this.#leavingLinks.length > 0) return;
      this.#allLinksClosed.resolve();
      this.#allLinksClosed = undefined;
    });
    this.#links.add(accepted);
    accepted.start();
    if (this.#isLeaving(accepted)) accepted.leave();
  }
}
