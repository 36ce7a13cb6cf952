import type { PeerInfo } from "@mosaik/discovery";
import {
  type Clock,
  MosaikError,
  type PeerId,
  type Span,
  type Timer,
  type TraceContext,
} from "@mosaik/primitives";
import {
  catchStreamErrors,
  interrupt,
  type LeaderScope,
  type PackedForm,
} from "@mosaik/primitives/internal";
import {
  type Caller,
  type CallFunction,
  type CallOptions,
  defaultTimeoutMs,
} from "../caller/caller.ts";
import type { AnyFunction, FunctionId } from "../define-function.ts";
import type { ItemReceiver, ItemSender } from "../items.ts";
import type { HandlerHealth } from "./handler-health.ts";

/** Information about a call. It is the second argument of the handler. */
export interface CallContext {
  /** The catalog entry and the round-trip time of the node that made the call. */
  readonly caller: PeerInfo;
  /**
   * Aborts when the answer is no longer needed: the caller cancelled, the deadline passed, the
   * connection was lost, or this node is closing.
   */
  readonly signal: AbortSignal;
  /**
   * The time left until the caller gives up, in milliseconds. The time that the call spent in
   * transit and the time that the answer needs to travel back are already deducted. It is
   * `Infinity` if the call has no deadline.
   */
  readonly remainingMs: number;
  /**
   * Calls another function like {@link Functions.call}, and passes on this call's deadline and
   * signal.
   *
   * @example
   * ```ts
   * node.functions.serve(Order, async (sku, { call }) => {
   *   const { cents } = await call(Quote, { sku });
   *   return cents;
   * });
   * ```
   */
  readonly call: CallFunction;
}

/** A function that a caller has named on its link, with the names of the caller's packed forms. */
export interface UsedFunction {
  readonly id: FunctionId;
  readonly codec: string;
  readonly inputForm: string | undefined;
  readonly outputForm: string | undefined;
}

/** The link on which a call has arrived. */
export interface CallOrigin {
  readonly peer: PeerId;
  readonly caller: PeerInfo;
  readonly isClosed: boolean;
  /** The form in which this node has promised to read the inputs of a function, if any. */
  promisedForm(used: UsedFunction): PackedForm<unknown> | undefined;
}

/** A call that runs on this node. */
export class RunningCall implements CallContext {
  /** The trace context of the caller, and the span of the handler once it runs on a node with telemetry. */
  readonly trace: TraceContext | undefined;
  span: Span | undefined;
  /** Its part of the leadership that owns the served function, if there is one. */
  leaderScope: LeaderScope | undefined;
  /** What the handler threw, or why its output cannot be sent. */
  failure: unknown;
  /** The monotonic times at which it arrived, and at which its handler was invoked. */
  readonly startedAt: number;
  invokedAt: number;
  /** True if its caller would rather try another handler than wait for a turn. */
  readonly hasAlternative: boolean;
  /** True once it has had to wait for its turn. */
  hasWaited = false;
  /** The time that was left when it was sent, or `Infinity` if it has no deadline. */
  readonly timeoutMs: number;
  /** The size of its encoded input, once it runs. For a streamed input it is the window, or the unread items if they are larger. */
  inputBytes = 0;
  /** The items of a streamed input and output. */
  input: ItemReceiver | undefined;
  output: ItemSender | undefined;
  /** Called when the call is aborted, if its output is streamed. */
  onAbort: (() => void) | undefined;
  /** Called when either node takes the other for lost, if the call is a subscription. */
  onLost: (() => void) | undefined;
  /** Set by the first item of its output. It counts the call as a success if that lasts. */
  lasting: Timer | undefined;
  /** Its input, if its function has `shardBy`. The key is worked out only if the call fails. */
  shardedInput: unknown;
  /**
   * Learns of its failure or timeout, until it has ended or counts as a success. A handler that hangs never ends its
   * call, so the abort has to tell.
   */
  health: HandlerHealth | undefined;
  readonly link: CallOrigin;
  readonly used: UsedFunction;
  readonly #clock: Clock;
  readonly #nested: Caller;
  /**
   * The caller gives up between these two monotonic times. The handler is told the earlier time, so
   * that it never counts on time that it does not have. Its signal aborts at the later time, or
   * when the caller cancels.
   */
  readonly #earliestEnd: number;
  readonly latestEnd: number;
  /** Created only when the handler asks for its signal, which most handlers never do. */
  #abort: AbortController | undefined;
  #timer: Timer | undefined;
  #endReason: MosaikError | undefined;

  constructor(init: {
    /** The link that it came from. */
    readonly link: CallOrigin;
    readonly used: UsedFunction;
    readonly trace: TraceContext | undefined;
    readonly hasAlternative: boolean;
    /** The time that was left when it was sent, and its deadline on this node's clock. */
    readonly timeoutMs: number;
    readonly deadline: number;
    readonly clock: Clock;
    /** Makes the calls of the handler. */
    readonly nested: Caller;
  }) {
    this.link = init.link;
    this.used = init.used;
    this.trace = init.trace;
    this.#clock = init.clock;
    this.#nested = init.nested;
    this.startedAt = init.clock.monotonic();
    this.invokedAt = this.startedAt;
    this.hasAlternative = init.hasAlternative;
    this.timeoutMs = init.timeoutMs;
    this.latestEnd = this.startedAt + init.timeoutMs;
    this.#earliestEnd = Math.min(init.deadline, this.latestEnd);
  }

  /** The id of the caller. */
  get peer(): PeerId {
    return this.link.peer;
  }

  get caller(): PeerInfo {
    return this.link.caller;
  }

  get remainingMs(): number {
    return Math.max(0, this.#earliestEnd - this.#clock.monotonic());
  }

  /** True if the deadline has come. Timers may fire up to a millisecond early. */
  get isOutOfTime(): boolean {
    return this.remainingMs <= 1;
  }

  get signal(): AbortSignal {
    if (this.#abort === undefined) {
      this.#abort = new AbortController();
      if (this.latestEnd !== Number.POSITIVE_INFINITY) {
        const ms = Math.max(0, this.latestEnd - this.#clock.monotonic());
        this.#timer = this.#clock.after(ms, () => this.abort("its deadline passed"));
      }
    }
    return this.#abort.signal;
  }

  /** True once the answer is no longer needed. */
  get isAborted(): boolean {
    return this.#endReason !== undefined;
  }

  get call(): CallFunction {
    const call = (definition: AnyFunction, input?: unknown, options: CallOptions = {}) => {
      const { signal, remainingMs } = this;
      if (remainingMs === 0) {
        catchStreamErrors(input);
        const message = `the deadline of the outer call has passed, so the call of "${definition.name}" did not run`;
        return Promise.reject(new MosaikError("UNAVAILABLE", message, { data: { refusals: {} } }));
      }
      const timeoutMs = Math.min(options.timeoutMs ?? defaultTimeoutMs(definition), remainingMs);
      const signals = options.signal === undefined ? [signal] : [signal, options.signal];
      return this.#nested.call(definition, input, {
        ...options,
        timeoutMs,
        signal: AbortSignal.any(signals),
      });
    };
    return call as CallFunction; // the definition's schema has checked the answer
  }

  /** Aborts the handler's signal. */
  abort(why: string): void {
    if (this.#endReason !== undefined) return;
    this.#endReason = new MosaikError("CLOSED", `the call ended early: ${why}`);
    this.#timer?.cancel();
    // A reader that leaves after some items, or whose deadline comes, has got what it wanted.
    if (this.lasting !== undefined) this.countSuccess();
    else if (this.isOutOfTime) this.health?.timeOut(this.shardedInput);
    const error = this.#endReason;
    this.#abort ??= new AbortController();
    interrupt(this.#abort, error);
    this.input?.end({ error });
    this.onAbort?.();
  }

  /** Counts a streaming call as a success before its end. It is then no failure, however it ends. */
  countSuccess(): void {
    this.health?.succeed();
    this.health = undefined;
  }

  /** Records that the handler has returned. */
  end(): void {
    this.health = undefined;
    this.lasting?.cancel();
    this.#timer?.cancel();
  }
}
