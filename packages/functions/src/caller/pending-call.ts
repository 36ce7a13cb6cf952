import type { PeerEntry } from "@mosaik/discovery";
import { isMosaikError, MosaikError, onAbort, type PeerId } from "@mosaik/primitives";
import { type AnyFunction, decodeError, decodeValue, encodeValue } from "../define-function.ts";
import type { CallFrame, CallRefusal } from "../frames.ts";
import { ItemReceiver, ItemSender, itemSchemaOf } from "../items.ts";
import type { CallContent, OutgoingCall } from "./handler-link.ts";
import type {
  HandlerFilter,
  HandlerRefusal,
  KnownHandler,
  KnownHandlers,
} from "./known-handlers.ts";

/** The parts of a calling node that its calls use. */
export interface CallerContext {
  monotonic(): number;
  /** Calls `attempt()` when a handler may have become available. */
  wait(call: PendingCall): void;
  /** Called when a handler has failed too often and gets no calls for a while. */
  circuitOpened(call: PendingCall, handler: PeerId): void;
  /** Called once, when the call is settled. `outcome`: `ok`, or the code of the error. */
  settled(call: PendingCall, outcome: string): void;
}

/** A call with everything that it was given. */
export interface CallRequest extends CallContent, HandlerFilter {
  readonly definition: AnyFunction;
  /** Infinity: no deadline. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  /** The items of a streamed input. */
  readonly items: AsyncIterable<unknown> | undefined;
}

/**
 * A call that has no answer yet.
 *
 * Invariants:
 * 1. It is settled once, and by its deadline.
 * 2. At most one handler has it at a time.
 * 3. After a handler may have got it, another one gets it only if the first refused it, or if the
 *    function is idempotent.
 */
export class PendingCall implements OutgoingCall {
  readonly request: CallRequest;
  readonly handlers: KnownHandlers;
  readonly startedAt: number;
  /** Monotonic time, milliseconds; Infinity: none. */
  readonly deadline: number;
  readonly #context: CallerContext;
  readonly #resolve: (output: unknown) => void;
  /** Once the output is streamed, its reader gets the error. */
  #reject: (error: unknown) => void;
  readonly #aborting: Disposable | undefined;
  #refused: Map<PeerId, { reason: CallRefusal; entry: PeerEntry }> | undefined;
  /** The handler that has the call, and the call's number there. */
  #handler: KnownHandler | undefined;
  #number = 0;
  /** The last handler that was lost with the call: it may have run there. */
  #lost: PeerId | undefined;
  /** The items that are sent and received, once the handler has accepted the call. */
  #input: ItemSender | undefined;
  #output: ItemReceiver | undefined;
  #isSettled = false;

  constructor(
    context: CallerContext,
    handlers: KnownHandlers,
    request: CallRequest,
    resolve: (output: unknown) => void,
    reject: (error: unknown) => void,
  ) {
    this.#context = context;
    this.handlers = handlers;
    this.request = request;
    this.#resolve = resolve;
    this.#reject = reject;
    this.startedAt = context.monotonic();
    const { timeoutMs, signal } = request;
    this.deadline = this.startedAt + timeoutMs;
    if (signal !== undefined) this.#aborting = onAbort(signal, (reason) => this.#abort(reason));
  }

  /** Sends the call to a handler, if there is one. */
  attempt(): void {
    if (this.#isSettled || this.#handler !== undefined) return;
    let choice: ReturnType<KnownHandlers["choose"]>;
    try {
      choice = this.handlers.choose(this.request, this.#refused);
    } catch (error) {
      return this.#fail(error); // of the `peers` rule
    }
    if (choice === "waiting") return this.#context.wait(this);
    if (choice === "refused") return this.#fail(this.#unavailable(false));
    const leftMs = this.deadline - this.#context.monotonic();
    this.#handler = choice;
    choice.circuit.start();
    this.#number = choice.link.start(this, this.request, Math.max(0, leftMs));
  }

  /** Ends the call if `peers` no longer allows the handler that has it. */
  review(): void {
    const handler = this.#handler;
    if (handler === undefined) return;
    try {
      if (this.handlers.isWanted(handler, this.request)) return;
    } catch (error) {
      return this.#end(handler, error);
    }
    const message = "`peers` no longer allows the handler that had the call";
    this.#end(handler, this.#unknownOutcome("not-wanted", message));
  }

  #end({ link, circuit }: KnownHandler, error: unknown): void {
    link.cancel(this.#number);
    circuit.release();
    this.#fail(error);
  }

  /** Ends the call because its node closes. */
  close(): void {
    const isUnsent = this.#handler?.link.cancel(this.#number) ?? true;
    const message = "the functions service closed before the call was answered";
    if (!isUnsent || this.#lost !== undefined)
      return this.#fail(this.#unknownOutcome("closed", message));
    this.#fail(new MosaikError("CLOSED", `${message}; it did not run`));
  }

  onFrame(frame: CallFrame): boolean {
    const handler = this.#handler;
    if (handler === undefined) return true;
    switch (frame.kind) {
      case "answer":
        handler.circuit.succeed();
        this.#answer(frame.value);
        return true;
      case "error":
        handler.circuit.succeed();
        this.#fail(this.#declared(frame.code, frame.value));
        return true;
      case "failed":
        this.#countFailure(handler);
        this.#fail(this.#failed(handler.peer));
        return true;
      case "refused":
        handler.circuit.release();
        this.#refused ??= new Map();
        this.#refused.set(handler.peer, { reason: frame.reason, entry: handler.entry });
        this.#handler = undefined;
        this.attempt();
        return true;
      case "begin":
        handler.circuit.succeed();
        this.#beginOutput(handler);
        return true;
      case "item":
        return this.#output?.push(frame.value) ?? false;
      case "end":
        if (this.#output === undefined) this.#failAsDifferent(handler);
        else {
          this.#settle("ok");
          this.#output.end();
        }
        return true;
      case "credit":
        if (this.#input === undefined) this.#beginInput(handler, frame.bytes);
        else this.#input.addCredit(frame.bytes);
        return true;
      default:
        return false;
    }
  }

  onLost(isSent: boolean): void {
    const handler = this.#handler;
    if (handler === undefined) return;
    this.#handler = undefined;
    if (isSent) {
      this.#countFailure(handler);
      this.#lost = handler.peer;
    } else handler.circuit.release();
    const canRepeat = this.request.definition.idempotent && !this.#isStreaming;
    if (isSent && !canRepeat) this.#fail(this.#lostError());
    else this.attempt();
  }

  /** True if items were sent or received, which cannot be taken back. */
  get #isStreaming(): boolean {
    return this.#input !== undefined || this.#output !== undefined;
  }

  #beginOutput(handler: KnownHandler): void {
    const { definition } = this.request;
    const items = itemSchemaOf(definition.output);
    if (items === undefined || this.#output !== undefined) return this.#failAsDifferent(handler);
    const call = this.#number;
    const output = new ItemReceiver(
      (bytes) => decodeValue(definition, items.item, bytes, "UNREADABLE_VALUE"),
      (bytes) => handler.link.send({ kind: "credit", call, bytes }),
      () => this.#abort(undefined),
    );
    this.#output = output;
    this.#reject = (error) => output.end({ error });
    this.#resolve(output);
  }

  #beginInput(handler: KnownHandler, credit: number): void {
    const { definition, items } = this.request;
    const schema = itemSchemaOf(definition.input);
    if (items === undefined || schema === undefined) return this.#failAsDifferent(handler);
    const call = this.#number;
    const send = (item: unknown): number => {
      const value = encodeValue(definition, schema.item, item, "INVALID_VALUE");
      if (!this.#isSettled) handler.link.send({ kind: "item", call, value });
      return value.byteLength;
    };
    this.#input = new ItemSender(items, credit, send, (failure) => {
      if (this.#isSettled) return;
      if (failure === undefined) handler.link.send({ kind: "end", call });
      else this.#abort(failure.error);
    });
  }

  /** Ends the call because only one of the two nodes streams a value. */
  #failAsDifferent({ link, peer, circuit }: KnownHandler): void {
    link.cancel(this.#number);
    circuit.release();
    const { name } = this.request.definition;
    const message = `"${name}" is streamed on one node and not on the other: use the same definition`;
    this.#fail(new MosaikError("UNREADABLE_VALUE", message, { data: { peer } }));
  }

  #countFailure({ peer, circuit }: KnownHandler): void {
    if (circuit.fail(this.#context.monotonic())) this.#context.circuitOpened(this, peer);
  }

  /** Ends the call because its deadline has passed. */
  expire(): void {
    const handler = this.#handler;
    if (handler === undefined) return this.#fail(this.#unavailable(true));
    if (handler.link.cancel(this.#number)) {
      handler.circuit.release();
      return this.#fail(this.#unavailable(true));
    }
    this.#countFailure(handler);
    const message = `no answer within ${this.request.timeoutMs} ms`;
    this.#fail(this.#unknownOutcome("timeout", message));
  }

  #abort(reason: unknown): void {
    this.#handler?.link.cancel(this.#number);
    this.#handler?.circuit.release();
    this.#settle("aborted");
    this.#reject(reason);
  }

  #answer(value: Uint8Array): void {
    const { definition } = this.request;
    let output: unknown;
    try {
      output = decodeValue(definition, definition.output, value, "UNREADABLE_VALUE");
    } catch (error) {
      return this.#fail(error);
    }
    this.#settle("ok");
    this.#resolve(output);
  }

  #fail(error: unknown): void {
    if (this.#isSettled) return;
    this.#settle(isMosaikError(error) ? error.code : "declared");
    this.#reject(error);
  }

  #settle(outcome: string): void {
    if (this.#isSettled) return;
    this.#isSettled = true;
    this.#aborting?.[Symbol.dispose]();
    this.#input?.stop();
    this.#context.settled(this, outcome);
  }

  #declared(code: string, value: Uint8Array): Error {
    const { definition } = this.request;
    const schema = Object.hasOwn(definition.errors, code) ? definition.errors[code] : undefined;
    if (schema === undefined) {
      const message = `"${definition.name}" answered with the error ${code}, which this node's definition does not declare`;
      const decoded = definition.codec.decode(value);
      const data = { declared: { code, ...(decoded.ok && { data: decoded.value }) } };
      return new MosaikError("UNREADABLE_VALUE", message, { data });
    }
    try {
      return decodeError(definition, code, value);
    } catch (error) {
      return error as Error; // of `decodeError`
    }
  }

  #failed(peer: PeerId): MosaikError {
    const { name } = this.request.definition;
    const message = `the handler of "${name}" threw an error; see the log of node ${peer}`;
    return new MosaikError("HANDLER_FAILED", message, { data: { peer } });
  }

  #unknownOutcome(reason: "timeout" | "lost" | "closed" | "not-wanted", why: string): MosaikError {
    const { name, idempotent } = this.request.definition;
    const message = `${why}; the call of "${name}" may or may not have run`;
    const data = { peer: this.#handler?.peer ?? this.#lost, reason };
    return new MosaikError("UNKNOWN_OUTCOME", message, { data });
  }

  #lostError(): MosaikError {
    return this.#unknownOutcome("lost", "the connection to its handler was lost");
  }

  /** The error if no handler has the call. */
  #unavailable(isLate: boolean): MosaikError {
    const { definition, timeoutMs } = this.request;
    if (this.#lost !== undefined) return this.#lostError();
    const refusals = this.#refusals();
    const within = isLate ? ` within ${timeoutMs} ms` : "";
    const message =
      refusals.size === 0
        ? `no node serves "${definition.name}" version ${definition.version}; the call waited ${timeoutMs} ms and did not run`
        : `no node took the call of "${definition.name}"${within} (${summary(refusals)}); it did not run`;
    return new MosaikError("UNAVAILABLE", message, {
      data: { refusals: Object.fromEntries(refusals) },
    });
  }

  #refusals(): ReadonlyMap<PeerId, HandlerRefusal> {
    const { only } = this.request;
    const reasons = this.handlers.refusals(this.request, this.#refused);
    const handlers = this.handlers.all.filter(({ peer }) => only === undefined || peer === only);
    return new Map(handlers.map(({ peer }) => [peer, reasons.get(peer) ?? "unreachable"]));
  }
}

/** Counts of each reason: `no-capacity: 2, unreachable: 1`. */
function summary(refusals: ReadonlyMap<PeerId, HandlerRefusal>): string {
  const counts = new Map<string, number>();
  for (const reason of refusals.values()) counts.set(reason, (counts.get(reason) ?? 0) + 1);
  return [...counts].map(([reason, count]) => `${reason}: ${count}`).join(", ");
}
