import type { PeerInfo, PeerRule } from "@mosaik/discovery";
import { allRules } from "@mosaik/discovery/internal";
import {
  isMosaikError,
  type LogFacts,
  type Logger,
  type Meter,
  type MeterScope,
  type PeerId,
  type Schema,
  type SpanDescription,
} from "@mosaik/primitives";
import {
  adoptWork,
  checkInteger,
  currentLeadership,
  detached,
  inspectable,
  isPacked,
  isPromise,
  type OptionNames,
  type OwnedWork,
  RecentRate,
  TokenBucket,
  waitAtMost,
} from "@mosaik/primitives/internal";
import type { Right } from "@mosaik/transport";
import { handlerOffer } from "../caller/known-handlers.ts";
import {
  abandonedMax,
  abandonedReportMs,
  type FunctionsEnvironment,
  inputBytesMax,
  inputExcessBytesMax,
  itemsWindowBytes,
  loggedCalls,
  maxConcurrentDefault,
  maxConcurrentPerPeerDefault,
  smallItemsWindowBytes,
} from "../config.ts";
import {
  type AnyFunction,
  decodeCallValue,
  encodeCallValue,
  encodeError,
  type FunctionIdentity,
  freeValue,
  itemsIn,
} from "../define-function.ts";
import { functionMetrics, type ServedFunctionInfo } from "../diagnostics.ts";
import { isDeclaredError } from "../errors.ts";
import { type FunctionForms, formsOf } from "../forms.ts";
import type { CallFailure, CallRefusal, HandlerFrame } from "../frames.ts";
import { discardItems, ItemReceiver, ItemSender, itemSchemaOf } from "../items.ts";
import { rankOf } from "../ranks.ts";
import { callSpan, endServerSpan, peerAttribute } from "../spans.ts";
import { whenStreamHasLasted } from "../stream-success.ts";
import { Admission } from "./admission.ts";
import { HandlerHealth } from "./handler-health.ts";
import { Occupancy } from "./occupancy.ts";
import type { CallContext, CallOrigin, RunningCall } from "./running-call.ts";

/** Options of {@link Functions.serve}. */
export interface ServeOptions {
  /**
   * Decides which peers may call this handler. `allow.call` of the definition applies as well.
   * Default: all nodes of the network.
   *
   * The rule may be asynchronous, and a call runs only after it has returned `true`.
   */
  readonly allow?: PeerRule;
  /**
   * The maximum number of calls that run at the same time. Further calls are refused immediately
   * and go to another handler. Calls are also refused while the running calls have 256 MiB of
   * inputs. If the handler waits for a pool, such as that of a database, set this to the number of
   * calls that the pool completes in about two seconds. Default: 16,384, and a function
   * whose calls mostly miss their deadlines starts only as many as it can compute. With any value,
   * it counts only what a handler computes before its first `await`.
   *
   * A call keeps its place until its handler returns, even after its caller has given up. Only a call with a streamed
   * output frees its place as soon as it is cancelled or times out, so more generators than this can run for a while.
   */
  readonly maxConcurrent?: number;
  /**
   * The maximum number of calls from a single node that run at the same time. Their inputs are
   * limited to 128 MiB. Keep this below `maxConcurrent`, so that one caller cannot occupy the whole
   * function. Default: 4,096.
   */
  readonly maxConcurrentPerPeer?: number;
  /** Begins the graceful `close()` of the served function when it aborts, so running calls may finish. */
  readonly signal?: AbortSignal | undefined;
}

export const serveOptions: OptionNames<ServeOptions> = {
  allow: true,
  maxConcurrent: true,
  maxConcurrentPerPeer: true,
  signal: true,
};

/**
 * The code that runs each call of a function. If it throws an error that the function does not
 * declare, the caller gets `HANDLER_FAILED`.
 */
export type FunctionHandler<Input, Output> = (
  input: Input,
  context: CallContext,
) => Output | PromiseLike<Output>;

/** A function that this node serves, as returned by {@link Functions.serve}. */
export interface ServedFunction extends AsyncDisposable {
  /** The definition of the function. */
  readonly definition: FunctionIdentity;
  /** The number of running calls. */
  readonly running: number;
  /**
   * The number of generators that are still waiting although their streaming calls have ended. They
   * do not count against `maxConcurrent`, but at 10,000 the function refuses all calls, and at
   * 5,000 for a single node it refuses that node's calls. To avoid this, pass `signal` to whatever
   * a generator waits for.
   */
  readonly abandoned: number;
  /**
   * Stops serving the function, so that new calls go to other handlers. Running calls get five
   * seconds (`closeTimeoutMs`) to finish, and then their `signal` aborts. The calls of a
   * `subscription` end at once. Calling it again has no effect.
   *
   * @example
   * ```ts
   * const served = node.functions.serve(Price, (sku) => prices.get(sku) ?? 0);
   * await served.close();
   * ```
   */
  close(): Promise<void>;
}

/** Sends a frame about one call to its caller. */
type Send = (frame: HandlerFrame) => void;

/** The handler of a function with the calls that it runs. */
export class FunctionServer implements ServedFunction {
  readonly definition: AnyFunction;
  readonly forms: FunctionForms;
  readonly #environment: FunctionsEnvironment;
  readonly #handler: FunctionHandler<unknown, unknown>;
  /** The right that a caller must have. */
  readonly #right: Right<PeerInfo>;
  /** The open links that have called this function, if it has a rule. */
  readonly #origins = new Set<CallOrigin>();
  readonly #reviews: Disposable;
  readonly #occupancy: Occupancy;
  readonly #health: HandlerHealth;
  /** A function that streams has none. */
  readonly #admission: Admission | undefined;
  readonly #hasOwnLimit: boolean;
  readonly #isStreaming: boolean;
  readonly #maxConcurrent: number;
  readonly #log: Logger;
  readonly #logLimit: TokenBucket;
  /** The number of problems that were not logged since the last log line. */
  #omitted = 0;
  readonly #offer: Disposable;
  /** Set if a leader has opened it. */
  readonly #owned: OwnedWork | undefined;
  readonly #onClose: (closing: Promise<void>) => void;
  /** The calls that run, each with the function that sends its answer. */
  readonly #running = new Map<RunningCall, Send>();
  readonly #meter: MeterScope;
  readonly #metrics: ReturnType<typeof metersOf>;
  readonly #span: SpanDescription;
  readonly #figures = { calls: 0, failed: 0, refused: 0, totalMs: 0 };
  readonly #rate: RecentRate;
  /** Set while something waits for the last call to end. */
  #idle: PromiseWithResolvers<void> | undefined;
  #isDraining = false;
  /** Resolves when a closing node has stopped waiting for the running calls. */
  #drained: Promise<void> | undefined;
  #closing: Promise<void> | undefined;

  /** `onClose` is called when the function is closed: calls that come later are refused. */
  constructor(
    environment: FunctionsEnvironment,
    definition: AnyFunction,
    handler: FunctionHandler<unknown, unknown>,
    options: ServeOptions,
    onClose: (closing: Promise<void>) => void,
  ) {
    const {
      maxConcurrent = maxConcurrentDefault,
      maxConcurrentPerPeer = maxConcurrentPerPeerDefault,
    } = options;
    checkInteger("maxConcurrent", maxConcurrent, 1);
    checkInteger("maxConcurrentPerPeer", maxConcurrentPerPeer, 1);
    this.definition = definition;
    this.forms = formsOf(definition);
    this.#environment = environment;
    this.#handler = handler;
    this.#rate = new RecentRate(environment.context.clock.monotonic());
    this.#isStreaming =
      (itemSchemaOf(definition.input) ?? itemSchemaOf(definition.output)) !== undefined;
    this.#admission = this.#isStreaming ? undefined : new Admission(environment.context.clock);
    this.#hasOwnLimit = options.maxConcurrent !== undefined;
    this.#maxConcurrent = maxConcurrent;
    this.#occupancy = new Occupancy(
      {
        running: maxConcurrent,
        deciding: maxConcurrent,
        queued: maxConcurrentDefault,
        abandoned: abandonedMax,
        inputBytes: inputBytesMax,
      },
      {
        running: maxConcurrentPerPeer,
        deciding: maxConcurrentPerPeer,
        queued: maxConcurrentPerPeerDefault,
        abandoned: abandonedMax / 2,
        inputBytes: inputBytesMax / 2,
      },
    );
    this.#onClose = onClose;
    this.#log = environment.context.log.child(definition.name);
    const nowMs = environment.context.clock.monotonic();
    this.#logLimit = new TokenBucket({ ...loggedCalls, nowMs });
    this.#right = {
      rule: allRules(definition.allow?.call, options.allow),
      log: { error: (message, facts = {}) => this.#report(message, facts) },
    };
    this.#span = callSpan("server", definition.name);
    const leader = currentLeadership()?.leader;
    const rank = leader && rankOf(leader.identity);
    this.#offer = environment.discovery.offerWithNote(handlerOffer, definition.id, rank);
    // These come last, so that nothing is left behind if there is no room for the offer.
    this.#reviews = environment.context.gate.onReview(() => this.#endRefused());
    this.#health = new HandlerHealth(environment, definition);
    this.#meter = environment.context.meter.scope();
    this.#metrics = metersOf(this.#meter, definition.name);
    this.#owned = adoptWork({
      name: `the served function "${definition.name}"`,
      signal: options.signal,
      close: () => this.close(),
    });
  }

  /** True if it belongs to a leader that has not lost the lead, so that a successor must not take its calls away. */
  get keepsItsCalls(): boolean {
    return this.#owned !== undefined && this.#owned.leader.state !== "lost";
  }

  get running(): number {
    return this.#running.size;
  }

  get abandoned(): number {
    return this.#occupancy.total.abandoned;
  }

  close(): Promise<void> {
    this.#owned?.closeCalled();
    if (this.#closing === undefined) {
      this.#closing = this.#close();
      this.#onClose(this.#closing);
    }
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /**
   * Accepts only this node's own calls from now on, and waits up to `withinMs` for the running
   * calls. A subscription has nothing to finish, so it closes instead.
   */
  async drain(withinMs: number): Promise<void> {
    const { withdrawn, context } = this.#environment;
    const { subscription } = this.definition;
    if (subscription && !context.lifecycle.isTerminating) return this.close();
    this.#isDraining = true;
    withdrawn.add(this.definition.id);
    this.#offer[Symbol.dispose]();
    if (subscription) {
      for (const [call, send] of this.#running)
        if (this.#mayEnd(call)) this.#endSubscription(call, send, "closed");
      return;
    }
    this.#drained = this.#finishCalls(withinMs);
    await this.#drained;
  }

  /** Like `#finish`, but gives streaming calls without a deadline only `closeTimeoutMs`. */
  async #finishCalls(withinMs: number): Promise<void> {
    const { closeTimeoutMs, context } = this.#environment;
    const endsAtMs = context.clock.monotonic() + withinMs;
    const leftMs = (): number => Math.max(0, endsAtMs - context.clock.monotonic());
    // A streaming call without a deadline may never end, and would make every shutdown take its whole time.
    if (this.#isStreaming && closeTimeoutMs < withinMs) {
      await this.#idleWithin(closeTimeoutMs);
      const calls = [...this.#running.keys()];
      const endless = calls.filter(({ timeoutMs }) => timeoutMs === Number.POSITIVE_INFINITY);
      for (const call of endless) if (this.#mayEnd(call)) call.abort("its handler closes");
      // A handler that ignores its signal before it has returned its items must not be waited for either.
      if (endless.length === calls.length) return;
    }
    await this.#finish(leftMs());
  }

  /**
   * Runs a call and sends its answer, or returns the reason why it does not run. Returns a promise if `allow` has not
   * decided about the caller, or if the call has to wait for its turn: try again when it resolves.
   */
  run(call: RunningCall, value: Uint8Array, send: Send): CallRefusal | Promise<void> | undefined {
    if (this.#closing !== undefined) return this.#refuse("not-found");
    // A leadership that has ended may close its work only a moment later.
    if (this.#owned && this.#owned.leader.state !== "leading") return this.#refuse("not-found");
    if (this.#isDraining && call.peer !== this.#environment.context.peer) {
      return this.#refuse("not-found");
    }
    call.inputBytes = value.byteLength;
    const { gate } = this.#environment.context;
    if (this.#right.rule !== undefined) this.#origins.add(call.link);
    if (!gate.allows(call.caller, this.#right, call.link)) {
      const pending = gate.pending(call.caller, this.#right, call.link);
      if (pending === undefined) return this.#refuse("not-allowed");
      return this.#hold(call, "deciding", pending);
    }
    if (call.remainingMs === 0) {
      this.#admission?.expire(call);
      return this.#refuse("expired");
    }
    call.inputBytes = this.#windowBytes ?? call.inputBytes;
    if (!this.#hasRoom(call, "running")) return this.#refuse("no-capacity");
    const admission = this.#admission;
    if (admission !== undefined) {
      // Holding up a handler's call to its own node would waste the work of the outer call.
      const isPaced = !this.#hasOwnLimit && call.peer !== this.#environment.context.peer;
      const verdict = admission.admit(call, isPaced);
      if (verdict === "wait") return this.#hold(call, "queued", admission.nextRound);
      if (verdict !== "start") return this.#refuse(verdict);
    }
    // Calls of many requests arrive together, so each call gets its own empty context.
    const refusal = detached(() => this.#start(call, value, send));
    admission?.invoked(call);
    return refusal;
  }

  #start(call: RunningCall, value: Uint8Array, send: Send): CallRefusal | undefined {
    let input: unknown;
    try {
      input = this.#input(call, value, send);
    } catch (error) {
      const caller = call.caller.peer;
      const message = "refused a call: use the same definition on both nodes";
      this.#report(message, { caller, error }, "warn");
      return this.#refuse("incompatible");
    }
    if (this.definition.shardBy !== undefined) call.shardedInput = input;
    if (this.definition.subscription) call.onLost = () => this.#endSubscription(call, send, "lost");
    call.health = this.#health;
    this.#running.set(call, send);
    this.#occupancy.take(call.peer, "running", call.inputBytes);
    this.#metrics.running.set(this.#running.size);
    const span = this.#environment.context.tracer?.resume(this.#span, call.trace);
    if (span === undefined) this.#invoke(call, input, send);
    else {
      call.span = span;
      span.set(peerAttribute, call.peer);
      // A generator runs in the context of the code that reads it, so the span must also be active around the answer.
      span.run(() => this.#invoke(call, input, send));
    }
    return undefined;
  }

  #invoke(call: RunningCall, input: unknown, send: Send): void {
    if (this.#owned === undefined) return this.#runHandler(call, input, send);
    call.leaderScope = this.#owned.beginHandler();
    call.leaderScope.run(() => this.#runHandler(call, input, send));
  }

  #runHandler(call: RunningCall, input: unknown, send: Send): void {
    const fail = (error: unknown): void => {
      this.#end(call, send, this.#error(call, error));
      call.leaderScope?.end();
    };
    try {
      const output = this.#handler(input, call);
      if (isPromise(output)) output.then((result) => this.#returned(call, result, send), fail);
      else this.#returned(call, output, send);
    } catch (error) {
      fail(error);
    }
  }

  #returned(call: RunningCall, output: unknown, send: Send): void {
    this.#answer(call, output, send);
    const { leaderScope, output: sender } = call;
    if (leaderScope === undefined) return;
    if (sender === undefined) return leaderScope.end();
    // A generator is a running handler until it has ended, even if its call has ended before.
    void sender.ended.then(() => leaderScope.end());
    // Without a deadline it may never end, so a hand-over does not wait for it. Its commands stay fenced.
    if (call.timeoutMs === Number.POSITIVE_INFINITY) leaderScope.excuse();
  }

  /** The state of the function for diagnostics. */
  describe(): ServedFunctionInfo {
    const { name, id, version, codec } = this.definition;
    const values = ["input", "output"] as const;
    return {
      name,
      function: id,
      version,
      codec: codec.id,
      running: this.running,
      maxConcurrent: this.#maxConcurrent,
      streamed: values.filter((value) => itemSchemaOf(this.definition[value]) !== undefined),
      subscription: this.definition.subscription,
      ...this.#figures,
      recentPerSecond: this.#rate.perSecond(this.#environment.context.clock.monotonic()),
    };
  }

  async #close(): Promise<void> {
    this.#owned?.closing();
    this.#offer[Symbol.dispose]();
    this.#health[Symbol.dispose]();
    this.#admission?.[Symbol.dispose]();
    if (this.definition.subscription) {
      for (const [call, send] of this.#running) this.#endSubscription(call, send, "closed");
    }
    // The calls that a closing node has aborted have already had their grace period.
    const isOver = this.#isDraining && [...this.#running.keys()].every((call) => call.isAborted);
    if (!isOver) await this.#finishBeforeClose();
    this.#reviews[Symbol.dispose]();
    this.#meter[Symbol.dispose]();
    this.#owned?.closed();
  }

  #finishBeforeClose(): Promise<void> {
    const { closeTimeoutMs, context } = this.#environment;
    const owned = this.#owned;
    if (owned?.leader.state !== "handing-over")
      return this.#finish(context.lifecycle.limitMs(closeTimeoutMs));
    // The end of a leadership does not shorten the time that a closing node has given to these calls.
    if (this.#drained !== undefined && !owned.work.signal?.aborted) return this.#drained;
    const withinMs = Math.max(closeTimeoutMs, owned.leader.stopMs);
    return this.#finishCalls(context.lifecycle.limitMs(withinMs));
  }

  /** Tells the caller first, because a handler that has not returned its items yet may ignore its signal. */
  #endSubscription(call: RunningCall, send: Send, reason: "closed" | "lost"): void {
    this.#end(call, send, { kind: "failed", reason });
    call.abort(
      reason === "closed" ? "its handler closes" : "the connection to its caller was lost",
    );
  }

  /** Waits for the running calls, and aborts them if they take too long. */
  async #finish(withinMs: number): Promise<void> {
    if (this.#running.size === 0 || (await this.#idleWithin(withinMs))) return;
    for (const call of this.#running.keys())
      if (this.#mayEnd(call)) call.abort("its handler closes");
  }

  /** The calls of a terminating node to itself run until the process ends, because its program would see them fail. */
  #mayEnd(call: RunningCall): boolean {
    const { lifecycle, peer } = this.#environment.context;
    return this.#closing !== undefined || !lifecycle.isTerminating || call.peer !== peer;
  }

  /** Resolves with true as soon as no call runs, or with false after `withinMs`. */
  async #idleWithin(withinMs: number): Promise<boolean> {
    if (this.#running.size === 0) return true;
    this.#idle ??= Promise.withResolvers();
    return waitAtMost(this.#environment.context.clock, withinMs, this.#idle.promise);
  }

  /** Lets a call wait for `allow` or for its turn, if there is room for it. */
  #hold(
    call: RunningCall,
    state: "deciding" | "queued",
    pending: Promise<void>,
  ): CallRefusal | Promise<void> {
    if (!this.#hasRoom(call, state)) return this.#refuse("no-capacity");
    const { peer, inputBytes } = call;
    this.#occupancy.take(peer, state, inputBytes);
    return pending.then(() => this.#occupancy.release(peer, state, inputBytes));
  }

  #hasRoom({ peer, inputBytes }: RunningCall, state: "running" | "deciding" | "queued"): boolean {
    const occupancy = this.#occupancy;
    if (!occupancy.hasRoom(peer, "abandoned", 1)) {
      const message =
        "refused a call, because too many generators of ended calls are still waiting: pass `signal` to what they wait for";
      this.#report(message, { abandoned: this.abandoned });
      return false;
    }
    return occupancy.hasRoom(peer, state, 1) && occupancy.hasRoom(peer, "inputBytes", inputBytes);
  }

  /** Ends the calls of nodes that are no longer allowed to make them. */
  #endRefused(): void {
    const { gate } = this.#environment.context;
    const allowed = new Set<PeerId>();
    // Idle callers are reviewed too, so that their next call finds a recent answer.
    for (const origin of this.#origins) {
      if (origin.isClosed) this.#origins.delete(origin);
      else if (gate.stillAllows(origin.caller, this.#right)) allowed.add(origin.peer);
    }
    for (const [call, send] of [...this.#running]) {
      if (allowed.has(call.peer) || gate.stillAllows(call.caller, this.#right)) {
        allowed.add(call.peer);
        continue;
      }
      const message = "ended a call, because `allow` no longer allows its caller";
      this.#report(message, { caller: call.caller.peer }, "warn");
      // The order matters, because aborting a streaming call first would end it as if the function
      // had closed.
      this.#end(call, send, { kind: "failed", reason: "not-allowed" });
      call.abort("its caller is no longer allowed to make it");
    }
  }

  #refuse(reason: CallRefusal): CallRefusal {
    if (reason === "no-capacity" || reason === "busy") this.#health.refuse();
    this.#figures.refused++;
    this.#metrics.refused.add();
    this.#environment.context.meter.counter(functionMetrics.refusals, reason).add();
    return reason;
  }

  /** The input of a call: the value, or the items that the caller sends from now on. */
  #input(call: RunningCall, value: Uint8Array, send: Send): unknown {
    const { definition } = this;
    const items = itemSchemaOf(definition.input);
    if (items === undefined) return this.#decode(call, definition.input, value);
    const returnCredit = (bytes: number) => send({ kind: "credit", bytes });
    const decode = (bytes: Uint8Array) => this.#decode(call, items.item, bytes);
    const bytes = call.inputBytes;
    const onUnread = (unread: number) => this.#countInput(call, Math.max(bytes, unread), send);
    call.input = new ItemReceiver(decode, returnCredit, () => {}, { bytes, onUnread });
    returnCredit(bytes);
    return call.input;
  }

  /** Decodes the input of a call, or one of its items. */
  #decode({ used, link }: RunningCall, schema: Schema | undefined, bytes: Uint8Array): unknown {
    const { definition, forms } = this;
    const code = "INVALID_VALUE";
    if (forms.input?.name === used.inputForm)
      return decodeCallValue(definition, schema, bytes, code, forms.input?.packed);
    // The caller may have packed it for a handler with another schema, which this one has replaced.
    const earlier = isPacked(bytes) ? link.promisedForm(used) : undefined;
    return decodeCallValue(definition, schema, earlier?.toSuperjson(bytes) ?? bytes, code);
  }

  /** The window that the next call gets, or `undefined` if the input is not streamed. */
  get #windowBytes(): number | undefined {
    if (itemSchemaOf(this.definition.input) === undefined) return undefined;
    return this.#occupancy.total.inputBytes < inputBytesMax / 4
      ? itemsWindowBytes
      : smallItemsWindowBytes;
  }

  /** Counts the present size of a streamed input, and ends its call if there is no room for it. */
  #countInput(call: RunningCall, bytes: number, send: Send): void {
    if (bytes === call.inputBytes || !this.#running.has(call)) return;
    this.#occupancy.resize(call.peer, bytes - call.inputBytes);
    call.inputBytes = bytes;
    if (this.#occupancy.hasRoom(call.peer, "inputBytes", -inputExcessBytesMax)) return;
    const message = "ended a call, because too much streamed input is waiting to be read";
    this.#report(message, { caller: call.peer }, "warn");
    this.#end(call, send, { kind: "failed", reason: "overloaded" });
    call.input?.discard();
    call.abort("too much streamed input is waiting to be read");
  }

  #answer(call: RunningCall, output: unknown, send: Send): void {
    const { definition } = this;
    const code = "UNREADABLE_VALUE";
    const items = itemSchemaOf(definition.output);
    const own = this.forms.output;
    const form = own?.name === call.used.outputForm ? own?.packed : undefined;
    if (call.isAborted) {
      void discardItems(output);
      return this.#end(call, send, lastFrameOfAborted(call));
    }
    try {
      if (items === undefined) {
        const value = encodeCallValue(definition, definition.output, output, code, form);
        this.#end(call, send, { kind: "answer", value });
        return freeValue(definition, value); // the frame has a copy
      }
      const source = itemsIn(definition, definition.output, output, code);
      send({ kind: "begin" });
      const { clock } = this.#environment.context;
      let isItemAtFault = false;
      const sendItem = (item: unknown): number => {
        let value: Uint8Array;
        try {
          value = encodeCallValue(definition, items.item, item, code, form);
        } catch (error) {
          isItemAtFault = true;
          throw error;
        }
        send({ kind: "item", value });
        call.lasting ??= whenStreamHasLasted(clock, call.startedAt, () => call.countSuccess());
        const bytes = value.byteLength;
        freeValue(definition, value);
        return bytes;
      };
      const sender = new ItemSender(source, itemsWindowBytes, sendItem, (failure) => {
        if (failure === undefined) this.#end(call, send, { kind: "end" });
        else if (isItemAtFault) this.#end(call, send, this.#failToSend(call, failure.error));
        else this.#end(call, send, this.#error(call, failure.error));
      });
      call.output = sender;
      call.onAbort = () => this.#abandon(call, send, sender);
    } catch (error) {
      void discardItems(output); // It may be a stream, although the definition lacks `itemsOf`.
      this.#end(call, send, this.#failToSend(call, error));
    }
  }

  /**
   * Ends an aborted streaming call and frees its slot at once. Its generator may be waiting for something that never
   * happens, and nothing can interrupt that from outside, so it is counted separately until it ends.
   */
  #abandon(call: RunningCall, send: Send, sender: ItemSender): void {
    this.#end(call, send, lastFrameOfAborted(call));
    this.#occupancy.take(call.peer, "abandoned");
    const timer = this.#environment.context.clock.after(abandonedReportMs, () => {
      const message =
        "the generator of a streaming call is still waiting after the call has ended: pass `signal` to what it waits for";
      this.#report(message, { abandoned: this.abandoned }, "warn");
    });
    void sender.stop().then(() => {
      this.#occupancy.release(call.peer, "abandoned");
      timer.cancel();
    });
  }

  #error(call: RunningCall, thrown: unknown): HandlerFrame {
    const { definition } = this;
    if (call.isAborted) return lastFrameOfAborted(call);
    const error = inspectable(thrown);
    if (!isDeclaredError(error, definition.name)) {
      // A nested call inherits the deadline, and its timeout is no fault of the handler.
      const isTimeout = isMosaikError(error) && call.isOutOfTime;
      return isTimeout ? { kind: "timed-out" } : this.#fail(call, "threw", error);
    }
    try {
      return { kind: "error", code: error.code, value: encodeError(definition, error) };
    } catch (invalid) {
      return this.#failToSend(call, invalid);
    }
  }

  /** Fails a call whose output, item or declared error could not be encoded. */
  #failToSend(call: RunningCall, error: unknown): HandlerFrame {
    return this.#fail(call, isMosaikError(error, "TOO_LARGE") ? "too-large" : "invalid", error);
  }

  #fail(call: RunningCall, reason: CallFailure, error: unknown): HandlerFrame {
    this.#figures.failed++;
    this.#metrics.failed.add();
    call.failure = error;
    if (!call.isAborted) call.health?.fail(call.shardedInput, error);
    const traceId = call.span?.traceId;
    const facts = { caller: call.caller.peer, error, ...(traceId !== undefined && { traceId }) };
    if (reason === "threw") {
      this.#report("the handler threw an error that the function does not declare", facts);
    } else this.#report("the handler returned a value that cannot be sent", facts);
    return { kind: "failed", reason };
  }

  /**
   * Logs a problem with a call. If there are many problems, it only counts them, so that they
   * cannot fill the disk.
   */
  #report(message: string, facts: LogFacts, level: "error" | "warn" = "error"): void {
    if (!this.#logLimit.take(this.#environment.context.clock.monotonic())) {
      this.#omitted++;
      return;
    }
    const omitted = this.#omitted === 0 ? {} : { omitted: this.#omitted };
    this.#omitted = 0;
    this.#log[level](message, { ...facts, ...omitted });
  }

  #end(call: RunningCall, send: Send, last: HandlerFrame): void {
    if (!this.#running.delete(call)) return; // it was ended before its handler returned
    this.#occupancy.release(call.peer, "running", call.inputBytes);
    const { health } = call; // a stream that has already counted as a success has none
    call.end();
    if (call.span !== undefined) endServerSpan(call.span, last, call.failure);
    const ms = this.#environment.context.clock.monotonic() - call.startedAt;
    this.#admission?.end(call, call.startedAt + ms);
    // Aborts and failures are judged where they happen. An answer after the deadline is a timeout to its caller.
    if (!call.isAborted && last.kind !== "failed") {
      if (call.isOutOfTime && call.lasting === undefined) health?.timeOut(call.shardedInput);
      else health?.succeed();
    }
    this.#figures.calls++;
    this.#rate.add(1, call.startedAt + ms);
    this.#figures.totalMs += ms;
    this.#metrics.seconds.observe(ms / 1_000);
    this.#metrics.running.set(this.#running.size);
    if (this.#running.size === 0) {
      this.#idle?.resolve();
      this.#idle = undefined;
    }
    send(last);
  }
}

/** A caller that still waits for an aborted call gets this frame: the deadline has passed, or the function closed. */
function lastFrameOfAborted(call: RunningCall): HandlerFrame {
  return call.isOutOfTime ? { kind: "timed-out" } : { kind: "failed", reason: "closed" };
}

function metersOf(meter: Meter, name: string) {
  return {
    seconds: meter.histogram(functionMetrics.served, name),
    failed: meter.counter(functionMetrics.failed, name),
    refused: meter.counter(functionMetrics.refused, name),
    running: meter.gauge(functionMetrics.running, name),
  };
}
