import type { Discovery, PeerEntry } from "@mosaik/discovery";
import {
  type Clock,
  isMosaikError,
  MosaikError,
  type PeerId,
  type Span,
  type Timer,
} from "@mosaik/primitives";
import { onAbort } from "@mosaik/primitives/internal";
import {
  askAgainMs,
  busySearchShare,
  casualtiesMax,
  repeatPauseMs,
  repeatPauseShareMax,
  valueBytesMax,
} from "../config.ts";
import {
  type AnyFunction,
  decodeCallValue,
  decodeError,
  encodeCallValue,
  freeValue,
} from "../define-function.ts";
import { DeclaredError } from "../errors.ts";
import type { CallFailure, CallFrame, CallRefusal } from "../frames.ts";
import { ItemReceiver, ItemSender, itemSchemaOf } from "../items.ts";
import { endClientSpan, peerAttribute } from "../spans.ts";
import { whenStreamHasLasted } from "../stream-success.ts";
import type {
  HandlerFilter,
  HandlerRefusal,
  KnownHandler,
  KnownHandlers,
  LastingRefusal,
} from "./known-handlers.ts";
import type { CallContent, CallLoss, OpenLink, OutgoingCall } from "./open-link.ts";

/** The parts of a calling node that its calls use. */
export interface CallerContext {
  /** Says why this node has not joined its network. */
  readonly discovery: Pick<Discovery, "joined" | "refusal" | "whyAlone">;
  readonly clock: Clock;
  nameOf(peer: PeerId): string;
  /** False while a connected peer does not answer pings, although it has not been given up yet. */
  isResponsive(peer: PeerId): boolean;
  monotonic(): number;
  /** Calls `attempt()` when a handler may have become available. */
  wait(call: PendingCall): void;
  /** Calls `followLeader()` whenever a later leader may have become known, until the call is settled. */
  watchLeaders(call: PendingCall): void;
  /** Called for each attempt of a call whose input has a packed form. */
  attempted(call: PendingCall, readsPacked: boolean): void;
  /** Called when a handler has failed too often and is avoided for a while. */
  circuitOpened(call: PendingCall, handler: PeerId): void;
  /** Called once, when the call is settled. `outcome` is `ok` or the code of the error. */
  settled(call: PendingCall, outcome: string): void;
}

/** A call with everything that it was given. */
export interface CallRequest extends CallContent, HandlerFilter {
  readonly definition: AnyFunction;
  /** `Infinity` if the call has no deadline. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  /** The items of a streamed input. */
  readonly items: AsyncIterable<unknown> | undefined;
}

/** A call at one handler: the link that it was started on, and its number there. */
interface CallAttempt {
  readonly handler: KnownHandler;
  readonly link: OpenLink;
  readonly number: number;
  /** A monotonic time in milliseconds. */
  readonly startedAt: number;
}

/**
 * A call that has no answer yet.
 *
 * Invariants:
 * 1. It is settled exactly once, and no later than its deadline.
 * 2. At most one handler has it at a time, unless the function is idempotent and the other handlers
 *    are silent.
 * 3. Once a handler may have received it, another handler gets it only if the first handler refused
 *    it, or if the function is idempotent.
 * 4. It is not sent after its deadline.
 * 5. It is not sent again once two handlers have died or fallen silent with it.
 */
export class PendingCall implements OutgoingCall {
  readonly request: CallRequest;
  readonly handlers: KnownHandlers;
  readonly startedAt: number;
  /** A monotonic time in milliseconds, or `Infinity` if the call has no deadline. */
  readonly deadline: number;
  readonly #context: CallerContext;
  /** The span covers all attempts, and a streamed output until its last item has arrived. */
  readonly #span: Span | undefined;
  readonly #resolve: (output: unknown) => void;
  /** Once the output is streamed, its reader gets the error. */
  #reject: (error: unknown) => void;
  readonly #aborting: Disposable | undefined;
  #refused: Map<PeerId, { reason: LastingRefusal; entry: PeerEntry }> | undefined;
  /** The handlers in `#refused` that would take the call if it waited for its turn. */
  #busy: PeerId[] | undefined;
  /** True once the call has stopped looking for a handler that can start it at once. */
  #acceptsWait = false;
  /** The attempt that the call waits for. */
  #current: CallAttempt | undefined;
  /** Earlier attempts of an idempotent call. Their handlers are silent, but may only be blocked and still answer. */
  #silent: Set<CallAttempt> | undefined;
  /** True once a handler has wrongly refused the call as expired. */
  #wasMisjudged = false;
  /** The last handler whose link was lost while it had the call. The call may have run there. */
  #lost: PeerId | undefined;
  /** True if that handler was given up because a later leader had replaced it. */
  #wasReplaced = false;
  /** Runs from the news of a later leader until it is clear whether the handler of an attempt finishes the call. */
  #doubt: { readonly attempt: CallAttempt; readonly timer: Pick<Timer, "cancel"> } | undefined;
  /** How many handlers have died or fallen silent while they had the call. */
  #casualties = 0;
  /** Runs while the call waits before it is repeated. */
  #pause: Timer | undefined;
  /** Runs while the call waits, and a handler has said that it does not serve the function. */
  #askAgain: Timer | undefined;
  /** Set by the first item of a streamed output. It counts the call as a success if that lasts. */
  #lasting: Timer | undefined;
  /**
   * The size of the encoded input. It is stored here because a large input has been freed by the
   * end of the call.
   */
  readonly inputBytes: number;
  /** The sender of a streamed input. It takes no item until a handler has accepted the call. */
  readonly #input: ItemSender | undefined;
  #output: ItemReceiver | undefined;
  /** True if items were sent or received, which cannot be taken back. */
  #isStreaming = false;
  #hasSucceeded = false;
  #isSettled = false;

  constructor(
    context: CallerContext,
    handlers: KnownHandlers,
    request: CallRequest,
    span: Span | undefined,
    resolve: (output: unknown) => void,
    reject: (error: unknown) => void,
  ) {
    this.#context = context;
    this.handlers = handlers;
    this.request = request;
    this.#span = span;
    this.#resolve = resolve;
    this.#reject = reject;
    this.startedAt = context.monotonic();
    const { timeoutMs, signal } = request;
    this.deadline = this.startedAt + timeoutMs;
    this.inputBytes = request.value.byteLength;
    // Created here, so that the generator of the input runs in the asynchronous context of its own call.
    this.#input = request.items && this.#createInput(request.items);
    if (signal !== undefined) this.#aborting = onAbort(signal, (reason) => this.#abort(reason));
  }

  get isSubscription(): boolean {
    return this.request.definition.subscription;
  }

  /** Sends the call to a handler, if there is one. */
  attempt(): void {
    if (this.#isSettled || this.#current !== undefined || this.#pause !== undefined) return;
    // After this process was blocked, other events can come before the timer of the deadline.
    const now = this.#context.monotonic();
    if (now >= this.deadline) return this.expire();
    if (this.#casualties >= casualtiesMax) {
      if (!this.#silent?.size) this.#fail(this.#lostError());
      return;
    }
    let choice: ReturnType<KnownHandlers["choose"]>;
    try {
      choice = this.handlers.choose(this.request, this.#refused);
    } catch (error) {
      return this.#fail(error); // of the `peers` rule
    }
    if (this.#busy !== undefined) {
      // Waiting at a busy handler is better than going to a handler that keeps failing.
      const isHealthy = typeof choice !== "string" && choice.allows(now, this.request.key);
      if (!isHealthy) return this.#acceptWait();
    }
    if (choice === "waiting") {
      const refusal = this.#seedRefusal();
      return refusal === undefined ? this.#wait() : this.#fail(refusal);
    }
    if (choice === "refused") {
      return this.#silent?.size ? this.#context.wait(this) : this.#fail(this.#unavailable(false));
    }
    // This handler may have failed together with the last one, and would use up the call's last chance.
    if (this.#casualties > 0 && !this.#context.isResponsive(choice.peer))
      return this.#attemptLater();
    this.#askAgain?.cancel();
    this.#askAgain = undefined;
    const link = choice.link.current;
    choice.start(now, this.request.key);
    this.#span?.set(peerAttribute, choice.peer);
    const { forms } = this.request;
    if (forms.input !== undefined) this.#context.attempted(this, link.readsPacked(forms));
    const hasAlternative =
      !this.#acceptsWait && this.request.only === undefined && this.handlers.all.length > 1;
    const number = link.start(this, this.request, this.#span?.context, hasAlternative, now);
    this.#current = { handler: choice, link, number, startedAt: now };
    if (choice.rank !== undefined) this.#context.watchLeaders(this);
  }

  /** Gives up the attempts at former leaders as if their connections were lost, unless they hand over as planned. */
  followLeader(): void {
    for (const attempt of this.#silent ?? []) {
      if (!this.#isReplaced(attempt)) continue;
      this.#dropSilent(attempt);
      this.attempt();
    }
    const attempt = this.#current;
    if (attempt === undefined || this.#doubt?.attempt === attempt) return;
    if (!this.#isReplaced(attempt)) return;
    this.#doubt?.timer.cancel();
    const timer = attempt.link.whenCaughtUp(() => {
      this.#doubt = undefined;
      if (this.#current === attempt && this.#isReplaced(attempt)) this.#leaveFormerLeader(attempt);
      else this.followLeader();
    });
    this.#doubt = { attempt, timer };
  }

  #isReplaced({ handler, link, number }: CallAttempt): boolean {
    if (handler.rank === undefined || link.isFinishing(number)) return false;
    return this.handlers.isReplaced(handler, this.request, this.#refused);
  }

  #leaveFormerLeader({ handler }: CallAttempt): void {
    const isUnsent = this.#withdraw();
    this.#current = undefined;
    if (!isUnsent) {
      this.#lost = handler.peer;
      this.#wasReplaced = true;
      if (!this.#canRepeat) return this.#fail(this.#lostError());
      this.#casualties++; // its input may have blocked the leader, and must not depose one leader after the other
    }
    this.attempt();
  }

  /**
   * Waits for a handler. One that said `not-found` may serve the function again without a new catalog entry, because
   * quick changes of an entry cancel out. It is therefore asked again, if it still offers the function then.
   */
  #wait(): void {
    this.#context.wait(this);
    const refused = this.#refused;
    if (refused === undefined || this.#askAgain !== undefined) return;
    const peers = [...refused.keys()].filter((peer) => refused.get(peer)?.reason === "not-found");
    // If the deadline came before the next refusal, a call that did not run would have an unknown outcome.
    const isLate = this.deadline - this.#context.monotonic() < 1.5 * askAgainMs;
    if (peers.length === 0 || isLate) return;
    this.#askAgain = this.#context.clock.after(askAgainMs, () => {
      this.#askAgain = undefined;
      for (const peer of peers) refused.delete(peer);
      this.attempt();
    });
  }

  #attemptLater(): void {
    // A short deadline must leave time for the second handler.
    const leftMs = this.deadline - this.#context.monotonic();
    const pauseMs = Math.min(repeatPauseMs, Math.max(1, Math.floor(leftMs * repeatPauseShareMax)));
    this.#pause ??= this.#context.clock.after(pauseMs, () => {
      this.#pause = undefined;
      this.attempt();
    });
  }

  /** Ends the call if `peers` no longer allows the handler that has it. */
  review(): void {
    const current = this.#current;
    try {
      for (const attempt of this.#silent ?? []) {
        if (!this.handlers.isWanted(attempt.handler, this.request)) this.#dropSilent(attempt);
      }
      if (current === undefined || this.handlers.isWanted(current.handler, this.request)) return;
    } catch (error) {
      this.#withdraw();
      return this.#fail(error);
    }
    const message = "`peers` no longer allows the handler that had the call";
    this.#withdraw();
    this.#fail(this.#unknownOutcome("not-wanted", message));
  }

  /**
   * Cancels the current attempt, without counting it against its handler. Returns false if the
   * handler may have received the call.
   */
  #withdraw(): boolean {
    const current = this.#current;
    current?.handler.release();
    return current?.link.cancel(current.number) ?? true;
  }

  /** Ends the call because its node closes. */
  close(): void {
    const isUnsent = this.#withdraw();
    const message = "the functions service closed before the call was answered";
    if (!isUnsent || this.#lost !== undefined)
      return this.#fail(this.#unknownOutcome("closed", message));
    this.#fail(new MosaikError("CLOSED", `${message}; it did not run`));
  }

  onFrame(frame: CallFrame): boolean {
    const current = this.#current;
    if (current === undefined) return true;
    const { handler } = current;
    switch (frame.kind) {
      case "answer":
        this.#countSuccess(handler);
        this.#answer(frame.value);
        return true;
      case "error":
        this.#countSuccess(handler);
        this.#fail(this.#declared(frame.code, frame.value));
        return true;
      case "failed":
        this.#onFailed(handler, frame.reason);
        return true;
      case "timed-out":
        this.#timeOut(handler);
        return true;
      case "refused":
        this.#onRefused(handler, frame.reason);
        return true;
      case "begin":
        // This is no success yet, because a generator begins before any of its code has run.
        this.#beginOutput(current);
        return true;
      case "item":
        this.#lasting ??= whenStreamHasLasted(this.#context.clock, current.startedAt, () =>
          this.#countSuccess(handler),
        );
        return this.#output?.push(frame.value) ?? false;
      case "end":
        if (this.#output === undefined) this.#failAsDifferent(handler);
        else {
          this.#countSuccess(handler);
          this.#settle("ok");
          this.#output.end();
        }
        return true;
      case "credit":
        if (this.#input === undefined) this.#failAsDifferent(handler);
        else {
          this.#beginStreaming();
          this.#input.addCredit(frame.bytes);
        }
        return true;
      default:
        return false;
    }
  }

  #onFailed(handler: KnownHandler, reason: CallFailure): void {
    if (reason === "lost" || (reason === "closed" && this.#canRepeat)) return this.onLost("closed");
    if (reason === "closed") this.#countClose(handler);
    else this.#countFailure(handler);
    this.#fail(this.#failed(handler.peer, reason));
  }

  #onRefused(handler: KnownHandler, reason: CallRefusal): void {
    handler.release();
    this.#current = undefined;
    // This refusal has queued behind the answers that caused it. They have now been read, so there is room again, and
    // the attempts cannot be faster than the connection.
    if (reason === "answers-waiting") return this.attempt();
    if (reason === "busy") return this.#onBusy(handler);
    // A call that is refused as expired before its deadline was translated with an outdated reading of the handler's
    // clock. A new reading has arrived before the refusal, so the same handler is worth one more attempt.
    const isMisjudged = reason === "expired" && this.#context.monotonic() < this.deadline;
    if (isMisjudged && !this.#wasMisjudged) this.#wasMisjudged = true;
    else {
      this.#refused ??= new Map();
      this.#refused.set(handler.peer, { reason, entry: handler.entry });
    }
    this.attempt();
  }

  #onBusy({ peer, entry }: KnownHandler): void {
    this.#refused ??= new Map();
    this.#refused.set(peer, { reason: "no-capacity", entry });
    // Such a handler breaks the protocol, and asking it again would never end.
    if (this.#acceptsWait) return this.attempt();
    this.#busy ??= [];
    this.#busy.push(peer);
    const searchedMs = this.#context.monotonic() - this.startedAt;
    if (searchedMs < busySearchShare * this.request.timeoutMs) this.attempt();
    else this.#acceptWait();
  }

  /** Chooses among the busy handlers again. If the call waited at the last of them, that would often be the worst. */
  #acceptWait(): void {
    for (const peer of this.#busy ?? []) this.#refused?.delete(peer);
    this.#busy = undefined;
    this.#acceptsWait = true;
    this.attempt();
  }

  /**
   * Sends an idempotent call to another handler as well, and takes the first answer. Giving up on the silent handler
   * would lose every call that blocks each of its handlers in turn.
   */
  onSilent(): void {
    const attempt = this.#current;
    if (attempt === undefined || !this.#canRepeat) return;
    this.#current = undefined;
    this.#lost = attempt.handler.peer;
    this.#wasReplaced = false;
    this.#casualties++;
    this.#countFailure(attempt.handler);
    this.#silent ??= new Set();
    this.#silent.add(attempt);
    attempt.link.redirect(attempt.number, {
      deadline: this.deadline,
      isSubscription: this.isSubscription,
      onFrame: (frame) => this.#resume(attempt, frame),
      onLost: () => this.#forgetSilent(attempt),
    });
    this.attempt();
  }

  /** Returns to an attempt whose handler was silent and has now answered. */
  #resume(attempt: CallAttempt, frame: CallFrame): boolean {
    if (frame.kind === "refused") {
      this.#casualties--; // it has not run the call, so something else has silenced it
      this.#forgetSilent(attempt);
      return true;
    }
    this.#silent?.delete(attempt);
    this.#withdraw();
    this.#current = attempt;
    attempt.link.redirect(attempt.number, this);
    return this.onFrame(frame);
  }

  /** Forgets a silent attempt that has ended without an answer. The call may have been waiting only for it. */
  #forgetSilent(attempt: CallAttempt): void {
    this.#silent?.delete(attempt);
    this.attempt();
  }

  #dropSilent(attempt: CallAttempt): void {
    this.#silent?.delete(attempt);
    attempt.link.cancel(attempt.number);
  }

  onLost(loss: CallLoss): void {
    const handler = this.#current?.handler;
    if (handler === undefined) return;
    this.#current = undefined;
    if (loss === "unsent") {
      handler.release();
      return this.attempt();
    }
    if (loss === "closed") this.#countClose(handler);
    else this.#countFailure(handler);
    this.#lost = handler.peer;
    this.#wasReplaced = false;
    if (!this.#canRepeat) return this.#fail(this.#lostError());
    if (loss === "broken" && ++this.#casualties < casualtiesMax) this.#attemptLater();
    else this.attempt();
  }

  get #canRepeat(): boolean {
    return this.request.definition.idempotent && !this.#isStreaming;
  }

  /** Commits the call to its current handler. */
  #beginStreaming(): void {
    this.#isStreaming = true;
    for (const attempt of this.#silent ?? []) this.#dropSilent(attempt);
  }

  #beginOutput({ handler, link, number: call }: CallAttempt): void {
    const { definition, forms } = this.request;
    const items = itemSchemaOf(definition.output);
    if (items === undefined || this.#output !== undefined) return this.#failAsDifferent(handler);
    this.#beginStreaming();
    const output = new ItemReceiver(
      (bytes) =>
        decodeCallValue(definition, items.item, bytes, "UNREADABLE_VALUE", forms.output?.packed),
      (bytes) => link.send({ kind: "credit", call, bytes }),
      () => this.#abort(undefined),
    );
    this.#output = output;
    this.#reject = (error) => output.end({ error });
    this.#resolve(output);
  }

  #createInput(items: AsyncIterable<unknown>): ItemSender {
    const { definition, forms } = this.request;
    const schema = itemSchemaOf(definition.input);
    const send = (item: unknown): number => {
      const form = this.#current?.link.readsPacked(forms) ? forms.input?.packed : undefined;
      const value = encodeCallValue(definition, schema?.item, item, "INVALID_VALUE", form);
      this.#current?.link.send({ kind: "item", call: this.#current.number, value });
      const bytes = value.byteLength;
      freeValue(definition, value); // the frame has a copy
      return bytes;
    };
    return new ItemSender(items, 0, send, (failure) => {
      if (this.#isSettled) return;
      if (failure !== undefined) this.#abort(failure.error);
      else this.#current?.link.send({ kind: "end", call: this.#current.number });
    });
  }

  /** Ends the call because only one of the two nodes streams a value. */
  #failAsDifferent({ peer }: KnownHandler): void {
    this.#withdraw();
    const { name } = this.request.definition;
    const message = `"${name}" is streamed on one node and not on the other: use the same definition`;
    this.#fail(new MosaikError("UNREADABLE_VALUE", message, { data: { peer } }));
  }

  /** A call counts once, or the items of an old subscription would hide that new calls fail. */
  #countSuccess(handler: KnownHandler): void {
    if (this.#hasSucceeded) return;
    this.#hasSucceeded = true;
    this.handlers.succeed(handler, this.request, this.#refused);
  }

  #countFailure(handler: KnownHandler): void {
    // Subscriptions that have lasted often end together, and would look like a run of failures.
    if (this.#hasSucceeded) return;
    if (this.handlers.fail(handler, this.request)) this.#context.circuitOpened(this, handler.peer);
  }

  /** A close is the ordinary end of a subscription, but any other call should have been finished. */
  #countClose(handler: KnownHandler): void {
    if (!this.isSubscription) this.#countFailure(handler);
    else if (!this.#hasSucceeded) handler.release();
  }

  /** Ends the call because its deadline has passed. */
  expire(): void {
    const current = this.#current;
    if (current === undefined) {
      return this.#fail(this.#silent?.size ? this.#timeoutError() : this.#unavailable(true));
    }
    if (!current.link.cancel(current.number)) return this.#timeOut(current.handler);
    current.handler.release();
    this.#fail(this.#unavailable(true));
  }

  #timeOut(handler: KnownHandler): void {
    // A deadline is an ordinary way to end a subscription.
    if (this.#lasting === undefined) this.#countFailure(handler);
    else this.#countSuccess(handler);
    this.#fail(this.#timeoutError());
  }

  #abort(reason: unknown): void {
    const current = this.#current;
    if (current !== undefined) {
      const isSent = !current.link.cancel(current.number);
      // Once a call streams, its handler has responded, and a time limit is an ordinary way to end it.
      if (isSent && !this.#isStreaming && isTimeout(reason)) this.#countFailure(current.handler);
      // A reader that leaves after some items has got what it wanted.
      else if (this.#lasting !== undefined && !this.#hasSucceeded)
        this.#countSuccess(current.handler);
      else current.handler.release();
    }
    this.#settle("aborted");
    this.#reject(reason);
  }

  #answer(value: Uint8Array): void {
    const { definition, forms } = this.request;
    // The form of a streamed output is that of its items, and must not make a single answer valid.
    const form = itemSchemaOf(definition.output) === undefined ? forms.output?.packed : undefined;
    let output: unknown;
    try {
      output = decodeCallValue(definition, definition.output, value, "UNREADABLE_VALUE", form);
    } catch (error) {
      return this.#fail(error);
    }
    this.#settle("ok");
    this.#resolve(output);
  }

  #fail(error: unknown): void {
    if (this.#isSettled) return;
    this.#settle(outcomeOf(error), error);
    this.#reject(error);
  }

  #settle(outcome: string, error?: unknown): void {
    if (this.#isSettled) return;
    this.#isSettled = true;
    this.#aborting?.[Symbol.dispose]();
    this.#pause?.cancel();
    this.#askAgain?.cancel();
    this.#lasting?.cancel();
    this.#doubt?.timer.cancel();
    void this.#input?.stop();
    if (this.#silent !== undefined) for (const attempt of this.#silent) this.#dropSilent(attempt);
    const { definition, value, only } = this.request;
    if (only === undefined) freeValue(definition, value); // the calls of `callAll` share their value
    if (this.#span !== undefined) endClientSpan(this.#span, outcome, error);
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

  #failed(peer: PeerId, reason: Exclude<CallFailure, "lost">): MosaikError {
    if (reason === "closed") return this.#closedError();
    const { name } = this.request.definition;
    const message = `the handler of "${name}" ${failureTexts[reason]}; see the log of node ${this.#context.nameOf(peer)}`;
    return new MosaikError("HANDLER_FAILED", message, { data: { peer, reason } });
  }

  #unknownOutcome(
    reason: "timeout" | "lost" | "closed" | "not-wanted",
    why: string,
    outcome = `the call of "${this.request.definition.name}" may or may not have run`,
  ): MosaikError {
    const suspicion =
      this.#casualties < casualtiesMax
        ? ""
        : ". It was sent to no further handler, because two have died or fallen silent with it: its input may crash or block them, or a deploy has killed them. In a deploy, send SIGTERM and give nodes the time to finish their calls, which is `timeoutMs` of `closeOnSignals`";
    const message = `${why}; ${outcome}${suspicion}`;
    const data = { peer: this.#current?.handler.peer ?? this.#lost, reason };
    return new MosaikError("UNKNOWN_OUTCOME", message, { data });
  }

  #timeoutError(): MosaikError {
    return this.#unknownOutcome("timeout", `no answer within ${this.request.timeoutMs} ms`);
  }

  #lostError(): MosaikError {
    const why = this.#wasReplaced
      ? "a later leader has replaced its handler"
      : "the connection to its handler was lost";
    if (this.isSubscription) return this.#subscriptionEnded("lost", why);
    return this.#unknownOutcome("lost", why);
  }

  #closedError(): MosaikError {
    if (this.isSubscription) return this.#subscriptionEnded("closed", "its handler has closed");
    return this.#unknownOutcome("closed", "its handler closed before it had finished");
  }

  #subscriptionEnded(reason: "lost" | "closed", why: string): MosaikError {
    const { name } = this.request.definition;
    const outcome = `the subscription to "${name}" has ended, so call again`;
    return this.#unknownOutcome(reason, why, outcome);
  }

  /** The error for a node that every seed refuses. A node that has joined before keeps waiting for its peers. */
  #seedRefusal(): MosaikError | undefined {
    const { discovery } = this.#context;
    if (discovery.joined.value || this.handlers.all.length > 0) return undefined;
    const { refusal } = discovery;
    if (refusal === undefined) return undefined;
    const message = `every seed refuses this node, because ${refusal.message}`;
    return new MosaikError(refusal.code, message, { detail: refusal.detail });
  }

  /** Returns the error for a call that no handler has taken. */
  #unavailable(isLate: boolean): unknown {
    const { definition, timeoutMs } = this.request;
    if (this.#lost !== undefined) return this.#lostError();
    let refusals: ReadonlyMap<PeerId, HandlerRefusal>;
    try {
      refusals = this.#refusals();
    } catch (error) {
      return error; // of the `peers` rule, which is asked again for the reasons
    }
    const within = isLate ? ` within ${timeoutMs} ms` : "";
    const { whyAlone } = this.#context.discovery;
    const alone = whyAlone === undefined ? "" : `. This node is alone, because ${whyAlone}`;
    const remedy = [...refusals.values()].includes("no-capacity")
      ? ". Retry later, add handlers, or set `maxConcurrent` of serve() to what a handler can take"
      : "";
    const message =
      refusals.size === 0
        ? `no node serves "${definition.name}" version ${definition.version}; the call waited ${timeoutMs} ms and did not run${alone}`
        : `no node took the call of "${definition.name}"${within} (${summary(refusals)}); it did not run${remedy}`;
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

const failureTexts: Readonly<Record<Exclude<CallFailure, "closed" | "lost">, string>> = {
  threw: "threw an error",
  "too-large": `returned a value above the limit of ${valueBytesMax} bytes (stream it in parts with itemsOf())`,
  overloaded:
    "was stopped, because too much streamed input was waiting to be read (send smaller items, or fewer calls at once)",
  invalid: "returned a value that does not fit its schema or codec",
  "not-allowed": "was stopped, because its `allow` no longer allows this node",
};

/** True for the reason of `AbortSignal.timeout()`. It may come from another realm, where `instanceof` fails. */
function isTimeout(reason: unknown): boolean {
  if (typeof reason !== "object" || reason === null) return false;
  return "name" in reason && reason.name === "TimeoutError";
}

/** Summarises how often each reason occurs, such as `no-capacity: 2, unreachable: 1`. */
function summary(refusals: ReadonlyMap<PeerId, HandlerRefusal>): string {
  const counts = new Map<string, number>();
  for (const reason of refusals.values()) counts.set(reason, (counts.get(reason) ?? 0) + 1);
  return [...counts].map(([reason, count]) => `${reason}: ${count}`).join(", ");
}

/** The outcome under which a failed call is counted. An error without a code comes from the application, such as from `peers`. */
function outcomeOf(error: unknown): string {
  if (error instanceof DeclaredError) return "declared";
  return isMosaikError(error) ? error.code : "UNKNOWN";
}
