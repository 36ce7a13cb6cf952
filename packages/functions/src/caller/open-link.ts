import { decodeId, encodeId, type Timer, type TraceContext } from "@mosaik/primitives";
import { isPacked } from "@mosaik/primitives/internal";
import type { CloseReason, LinkListener } from "@mosaik/transport";
import {
  clockDelayMaxMs,
  clockReadIntervalMs,
  type FunctionsEnvironment,
  functionsPerLinkMax,
  idleLinkMs,
  outputWindowBytesMax,
  silenceMaxMs,
  successorGraceMs,
} from "../config.ts";
import type { FunctionId, FunctionIdentity } from "../define-function.ts";
import { type FunctionForms, inputKey } from "../forms.ts";
import { FrameWriter } from "../frame-writer.ts";
import { type CallFrame, isLastFrame } from "../frames.ts";
import { type FunctionLink, type FunctionMessage, readCallFrames } from "../wire.ts";
import { HandlerClock } from "./handler-clock.ts";

/** The content of a call: what its handler gets. */
export interface CallContent {
  readonly definition: FunctionIdentity;
  readonly forms: FunctionForms;
  /** The encoded input, which may be packed if `forms` has a form for it. */
  readonly value: Uint8Array;
}

/** A call as its link sees it. */
export interface OutgoingCall {
  /** A monotonic time in milliseconds, or `Infinity` if the call has no deadline. */
  readonly deadline: number;
  /** True if the call ends as soon as either node takes the other for lost. */
  readonly isSubscription: boolean;
  /**
   * Called with each frame that the handler sends about the call. Returns false if the frame
   * violates the protocol.
   */
  onFrame(frame: CallFrame): boolean;
  /** Called repeatedly while the handler does not answer pings: it is blocked, or its machine is gone. */
  onSilent?(): void;
  /** Called if the link has ended before the call. */
  onLost(loss: CallLoss): void;
}

/**
 * How a call has lost its link. Unless it is `unsent`, the handler may have received it. The link was `closed`
 * if one of its ends has meant to end it, and `broken` if the handler has died or was cut off.
 */
export type CallLoss = "unsent" | "closed" | "broken";

/** A call on the link, and the number of its frame. */
interface StartedCall {
  call: OutgoingCall;
  readonly frame: number;
  readonly function: FunctionId;
  /** True once the handler has begun to send items, or has asked for them. */
  isStreaming: boolean;
  /** True once the handler has said that it finishes the call in a planned hand-over. */
  isFinishing: boolean;
}

/** The owner of an {@link OpenLink}. */
export interface OpenLinkOwner {
  /** The link has begun or ceased to take calls. */
  changed(): void;
  /** The handler has sent frames about calls. */
  answered(): void;
  /** The link's connection has timed out: further calls need a new link. May be called repeatedly. */
  retired(link: OpenLink): void;
  /** The link has ended. Called before its calls learn of it. */
  ended(link: OpenLink, reason: CloseReason): void;
}

/** One link to a handler, from its opening to its end, with the calls that were started on it. */
export class OpenLink implements LinkListener<FunctionMessage> {
  readonly #environment: FunctionsEnvironment;
  readonly #link: FunctionLink;
  readonly #owner: OpenLinkOwner;
  readonly #writer: FrameWriter;
  readonly #handlerClock = new HandlerClock();
  readonly #calls = new Map<number, StartedCall>();
  /** The number of streaming calls, for each function that has any, and in total. */
  readonly #streaming = new Map<FunctionId, number>();
  #streamingTotal = 0;
  /** The numbers of functions, by `slotKey`. */
  readonly #slots = new Map<string, number>();
  /** The inputs that the handler reads in their packed form, by `inputKey`. */
  readonly #packedInputs = new Set<string>();
  /**
   * In `greeting`, the link waits for the handler's clock. In `leaving`, it takes no more calls,
   * and closes after the last call.
   */
  #state: "greeting" | "ready" | "leaving" = "greeting";
  /** When the handler's clock was last requested. Opening the link counts as the first request. */
  #askedAt: number;
  /** The last time at which the link was known to have a call. */
  #usedAt: number;
  /** When the latest request for the clock was sent that the handler has answered. */
  #answeredAskedAt = Number.NEGATIVE_INFINITY;
  /** How often frames have arrived. */
  #arrivals = 0;
  #lastCall = 0;
  /** True once the handler has said that its node is closing. */
  #isHandlerLeaving = false;

  /** @param requestedAt - The monotonic time at which this node began to open the link. */
  constructor(
    environment: FunctionsEnvironment,
    link: FunctionLink,
    requestedAt: number,
    owner: OpenLinkOwner,
  ) {
    this.#environment = environment;
    this.#link = link;
    this.#askedAt = requestedAt;
    this.#usedAt = environment.context.clock.monotonic();
    this.#owner = owner;
    this.#writer = new FrameWriter(link, environment.context.clock);
  }

  /** True if calls can be started. */
  get isReady(): boolean {
    return this.#state === "ready";
  }

  /** True until the handler has sent its clock. */
  get isGreeting(): boolean {
    return this.#state === "greeting";
  }

  /** Calls that the handler has not answered. */
  get pending(): number {
    return this.#calls.size;
  }

  /**
   * The pending calls that count as load for a new call of a function. A streaming call may be an idle subscription, so
   * it counts only for its own function, whose subscriptions would otherwise all go to the nearest handler.
   */
  loadFor(id: FunctionId): number {
    return this.#calls.size - this.#streamingTotal + (this.#streaming.get(id) ?? 0);
  }

  /** The shortest recent round trip, in milliseconds. An average would remember one late ping for half a minute. */
  get rttMs(): number {
    return this.#link.minRttMs;
  }

  /** Starts listening, and introduces this node. */
  greet(): void {
    this.#link.listen(this);
    const entry = this.#environment.discovery.signedEntry;
    this.#link.send({
      kind: "hello",
      entry,
      readsFinishing: true,
      outputWindow: outputWindowBytesMax,
    });
  }

  /** True if the handler has said that it reads this input in its packed form. */
  readsPacked(forms: FunctionForms): boolean {
    return forms.inputKey !== undefined && this.#packedInputs.has(forms.inputKey);
  }

  /** Starts a call whose deadline is after `now`. Returns its number. */
  start(
    call: OutgoingCall,
    { definition, forms, value: input }: CallContent,
    trace: TraceContext | undefined,
    hasAlternative: boolean,
    now: number,
  ): number {
    const number = this.#nextNumber();
    const slot = this.#slotOf(definition, forms);
    const isUnreadable = forms.input !== undefined && isPacked(input) && !this.readsPacked(forms);
    const value = isUnreadable ? forms.input.packed.toSuperjson(input) : input;
    const timeoutMs = call.deadline - now;
    const deadline = this.#handlerClock.translate(call.deadline, now);
    const frame: CallFrame = {
      kind: "call",
      call: number,
      slot,
      // COMPAT(9b0124bb5): its handlers would take this bit for a part of the slot.
      hasAlternative: hasAlternative && this.#link.version >= 2,
      timeoutMs,
      deadline,
      trace,
      value,
    };
    this.#calls.set(number, {
      call,
      frame: this.#writer.push(frame, this.#calls.size),
      function: definition.id,
      isStreaming: false,
      isFinishing: false,
    });
    this.#usedAt = now;
    this.#refreshClock(now);
    return number;
  }

  /** True if the handler has said that it finishes a call, because it is handing over as planned or its node is closing. */
  isFinishing(number: number): boolean {
    return this.#isHandlerLeaving || this.#calls.get(number)?.isFinishing === true;
  }

  /**
   * Calls `then` once everything that the handler has sent so far has arrived, or the handler has fallen silent. It
   * waits for at least a round trip and `successorGraceMs`.
   */
  whenCaughtUp(then: () => void): Pick<Timer, "cancel"> {
    const { clock } = this.#environment.context;
    const now = clock.monotonic();
    // The answer queues behind whatever the handler has sent. One request serves all calls of this moment.
    if (now - this.#askedAt >= 1) this.#askForClock(now);
    const askedAt = this.#askedAt;
    let timer: Timer;
    const wait = (arrivals: number): void => {
      timer = clock.after(successorGraceMs + this.#link.rttMs, () => {
        if (this.#answeredAskedAt >= askedAt || this.#arrivals === arrivals) then();
        else wait(this.#arrivals);
      });
    };
    wait(this.#arrivals);
    return { cancel: () => timer.cancel() };
  }

  /** Passes what arrives about a call to another receiver from now on. */
  redirect(number: number, call: OutgoingCall): void {
    const started = this.#calls.get(number);
    if (started !== undefined) started.call = call;
  }

  /** Sends the next item of a call, the end of its items, or credit for the handler's items. */
  send(frame: CallFrame & { readonly kind: "item" | "end" | "credit" }): void {
    if (this.#calls.has(frame.call)) this.#writer.push(frame, this.#calls.size);
  }

  /**
   * Ends a call whose caller no longer waits. Returns false if the handler may have received it.
   */
  cancel(number: number): boolean {
    const started = this.#calls.get(number);
    if (started === undefined) return false;
    this.#remove(number, started);
    const isUnsent = this.#writer.retract(started.frame);
    if (!isUnsent) this.#writer.push({ kind: "cancel", call: number }, this.#calls.size);
    this.#closeIfLeft();
    return isUnsent;
  }

  /** Closes the link if it had no call for a minute. Called once a minute. */
  closeIfIdle(now: number): void {
    if (this.#calls.size > 0) {
      this.#usedAt = now;
      // A streaming call can keep a link open for days, without any new call that would ask for the
      // clock.
      this.#refreshClock(now);
    } else if (now - this.#usedAt >= idleLinkMs) this.#link.close("idle");
  }

  message(message: FunctionMessage): void {
    if (message.kind === "clock") return this.#readClock(message.now, message.askedAt);
    if (message.kind === "reads") {
      if (this.#packedInputs.size < functionsPerLinkMax)
        this.#packedInputs.add(inputKey(decodeId<FunctionId>(message.function), message.form));
      return;
    }
    if (message.kind === "finishing") {
      const id = decodeId<FunctionId>(message.function);
      for (const call of this.#calls.values()) if (call.function === id) call.isFinishing = true;
      return;
    }
    if (message.kind !== "leaving") return this.#link.close("protocol-violation");
    this.#state = "leaving";
    this.#isHandlerLeaving = true;
    this.#owner.changed();
    this.#closeIfLeft();
  }

  data(frames: Uint8Array, count: number): void {
    this.#arrivals++;
    this.#owner.answered();
    if (readCallFrames(frames, count, (frame) => this.#receive(frame))) this.#closeIfLeft();
    else this.#link.close("protocol-violation");
  }

  drained(): void {
    this.#writer.drain();
  }

  /** Keeps the link while calls wait on it: the handler may only be blocked, and still answer in time. */
  retired(silentMs: number): boolean {
    this.#state = "leaving";
    this.#owner.retired(this);
    for (const [number, { call, frame }] of [...this.#calls]) {
      const isUnsent = !this.#writer.isWritten(frame);
      // Without a deadline, nothing else would end a call to a machine that has vanished.
      const isOverdue = call.deadline === Number.POSITIVE_INFINITY && silentMs >= silenceMaxMs;
      // A handler that still answers has taken this node for lost, which is no fault of the handler.
      const loss = silentMs > 0 ? "broken" : "closed";
      if (isUnsent || isOverdue || call.isSubscription)
        call.onLost(this.cancel(number) ? "unsent" : loss);
      else if (silentMs > 0) call.onSilent?.();
    }
    return this.#calls.size > 0;
  }

  closed(reason: CloseReason): void {
    const calls = [...this.#calls.values()];
    for (const [number, started] of this.#calls) this.#remove(number, started);
    this.#state = "leaving";
    this.#owner.ended(this, reason);
    const isRefused = reason.name === "no-capacity";
    const loss = reason.by === "transport" && !this.#isHandlerLeaving ? "broken" : "closed";
    for (const { call, frame } of calls)
      call.onLost(isRefused || !this.#writer.isWritten(frame) ? "unsent" : loss);
  }

  #readClock(theirs: number, askedAt: number | undefined): void {
    const now = this.#environment.context.clock.monotonic();
    this.#handlerClock.read(theirs, now, askedAt);
    if (askedAt !== undefined) this.#answeredAskedAt = askedAt;
    if (this.#state !== "greeting") return;
    // A first reading that may have waited in the socket, while this process was blocked, would take that time
    // from every call. One more round trip usually gives a better reading.
    const isDelayed = now - this.#askedAt > this.#link.rttMs + clockDelayMaxMs;
    if (isDelayed && askedAt === undefined) return this.#askForClock(now);
    this.#state = "ready";
    this.#owner.changed();
  }

  /** Asks for the handler's clock unless the last reading is recent. */
  #refreshClock(now: number): void {
    if (now - this.#askedAt >= clockReadIntervalMs) this.#askForClock(now);
  }

  #askForClock(now: number): void {
    this.#askedAt = now;
    this.#link.send({ kind: "read-clock", askedAt: now });
  }

  #receive(frame: CallFrame): boolean {
    const started = this.#calls.get(frame.call);
    if (started === undefined) return true; // cancelled a moment ago
    if (frame.kind === "call" || frame.kind === "cancel") return false;
    if (isLastFrame(frame)) this.#remove(frame.call, started);
    else if (!started.isStreaming) {
      started.isStreaming = true;
      this.#countStreaming(started.function, 1);
    }
    return started.call.onFrame(frame);
  }

  #remove(number: number, started: StartedCall): void {
    this.#calls.delete(number);
    if (started.isStreaming) this.#countStreaming(started.function, -1);
  }

  #countStreaming(id: FunctionId, change: 1 | -1): void {
    const count = (this.#streaming.get(id) ?? 0) + change;
    if (count === 0) this.#streaming.delete(id);
    else this.#streaming.set(id, count);
    this.#streamingTotal += change;
  }

  #closeIfLeft(): void {
    if (this.#state === "leaving" && this.#calls.size === 0) this.#link.close();
  }

  #nextNumber(): number {
    do {
      this.#lastCall = (this.#lastCall + 1) >>> 0;
    } while (this.#calls.has(this.#lastCall));
    return this.#lastCall;
  }

  /** Returns the number of a function on this link. Once the numbers are used up, the oldest is assigned again. */
  #slotOf({ id, codec }: FunctionIdentity, { slotKey, input, output }: FunctionForms): number {
    const known = this.#slots.get(slotKey);
    if (known !== undefined) return known;
    const [oldest] = this.#slots.size === functionsPerLinkMax ? this.#slots : [];
    const slot = oldest?.[1] ?? this.#slots.size;
    if (oldest) this.#slots.delete(oldest[0]);
    this.#slots.set(slotKey, slot);
    const forms = {
      ...(input && { inputForm: input.name }),
      ...(output && { outputForm: output.name }),
    };
    // Calls that still wait in the writer mean the function that had this number before.
    this.#writer.afterWaiting(() =>
      this.#link.send({ kind: "use", slot, function: encodeId(id), codec: codec.id, ...forms }),
    );
    return slot;
  }
}
