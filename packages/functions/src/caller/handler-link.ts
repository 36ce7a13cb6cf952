import {
  backoffMs,
  encodeId,
  invariant,
  type PeerId,
  type Timer,
  type TraceContext,
} from "@mosaik/primitives";
import type { CloseReason, LinkListener } from "@mosaik/transport";
import {
  type FunctionsEnvironment,
  functionsPerLinkMax,
  idleLinkMs,
  linkBackoff,
} from "../config.ts";
import type { FunctionId, FunctionIdentity } from "../define-function.ts";
import { FrameWriter } from "../frame-writer.ts";
import { type CallFrame, isLastFrame } from "../frames.ts";
import {
  type FunctionLink,
  type FunctionMessage,
  FunctionProtocol,
  readCallFrames,
} from "../wire.ts";

/** The content of a call: what its handler gets. */
export interface CallContent {
  readonly definition: FunctionIdentity;
  /** The encoded input. */
  readonly value: Uint8Array;
  readonly trace: TraceContext | undefined;
}

/** A call as its link sees it. */
export interface OutgoingCall {
  /** Called with each frame that the handler sends about the call. Returns false if it may not send it. */
  onFrame(frame: CallFrame): boolean;
  /** Called if the link ended before the call did. `isSent`: the handler may have got it. */
  onLost(isSent: boolean): void;
}

/** A call on an open link, and the number of its frame. */
interface StartedCall {
  readonly call: OutgoingCall;
  readonly frame: number;
}

type LinkState =
  /** An attempt is due at `retryAt`, monotonic milliseconds. */
  | { readonly state: "closed"; readonly retryAt: number }
  | { readonly state: "opening" }
  /** `isLeaving`: no more calls are started, because the handler closes. */
  | {
      readonly state: "open";
      readonly link: FunctionLink;
      readonly writer: FrameWriter;
      readonly isLeaving: boolean;
    };

/** The link from this node to one that serves functions. All calls to that node share it. */
export class HandlerLink implements LinkListener<FunctionMessage> {
  readonly peer: PeerId;
  readonly #environment: FunctionsEnvironment;
  readonly #onChange: () => void;
  readonly #abort = new AbortController();
  readonly #calls = new Map<number, StartedCall>();
  readonly #slots = new Map<FunctionId, number>();
  #state: LinkState = { state: "closed", retryAt: 0 };
  #retryTimer: Timer | undefined;
  #failures = 0;
  #lastCall = 0;
  #usedAt = 0;

  /** `onChange` is called when the link has opened or ended, or may be opened again. */
  constructor(environment: FunctionsEnvironment, peer: PeerId, onChange: () => void) {
    this.peer = peer;
    this.#environment = environment;
    this.#onChange = onChange;
  }

  /** True if calls can be started. */
  get isOpen(): boolean {
    return this.#state.state === "open" && !this.#state.isLeaving;
  }

  /** True while it is being opened. */
  get isOpening(): boolean {
    return this.#state.state === "opening";
  }

  /** True while there is no link. */
  get isClosed(): boolean {
    return this.#state.state === "closed";
  }

  /** True if the last attempt to open it failed, or if it was lost. */
  get hasFailed(): boolean {
    return this.isClosed && this.#failures > 0;
  }

  /** True if it can be opened now: no attempt failed a moment ago. */
  get isDue(): boolean {
    const { clock } = this.#environment.context;
    return this.#state.state === "closed" && clock.monotonic() >= this.#state.retryAt;
  }

  /** Calls that the handler has not answered. */
  get pending(): number {
    return this.#calls.size;
  }

  /** Round-trip time, milliseconds. */
  get rttMs(): number {
    return this.#state.state === "open" ? this.#state.link.rttMs : 0;
  }

  /** Opens the link, unless it is open or an attempt failed a moment ago. */
  connect(): void {
    if (!this.isDue) return;
    const { context } = this.#environment;
    this.#state = { state: "opening" };
    context.open(FunctionProtocol, this.peer, { signal: this.#abort.signal }).then(
      (link) => this.#opened(link),
      (error: unknown) => {
        context.log.debug("a handler cannot be reached", { handler: this.peer, error });
        this.#ended();
      },
    );
  }

  /** Makes the next attempt due, because the handler has restarted. */
  retryNow(): void {
    if (this.#state.state !== "closed") return;
    this.#failures = 0;
    this.#state = { state: "closed", retryAt: 0 };
  }

  /** Starts a call on the open link. Returns its number. */
  start(call: OutgoingCall, { definition, value, trace }: CallContent, timeoutMs: number): number {
    const state = this.#state;
    invariant(state.state === "open", "calls start on open links");
    const { link, writer } = state;
    const number = this.#nextNumber();
    const slot = this.#slotOf(link, definition);
    const content = { kind: "call", call: number, slot, timeoutMs, trace, value } as const;
    this.#calls.set(number, { call, frame: writer.push(content, this.#calls.size) });
    return number;
  }

  /** Sends the next item of a call, or the end of its items. */
  send(frame: CallFrame & { readonly kind: "item" | "end" | "credit" }): void {
    if (this.#state.state === "open") this.#write(this.#state.writer, frame);
  }

  /** Ends a call whose caller no longer waits. Returns false if the handler may have got it. */
  cancel(number: number): boolean {
    const started = this.#calls.get(number);
    if (this.#state.state !== "open" || started === undefined) return false;
    const { writer } = this.#state;
    this.#calls.delete(number);
    const isUnsent = writer.retract(started.frame);
    if (!isUnsent) this.#write(writer, { kind: "cancel", call: number });
    this.#closeIfLeft();
    return isUnsent;
  }

  /** Closes the link if it had no call for a minute. */
  closeIfIdle(now: number): void {
    if (this.#calls.size > 0) this.#usedAt = now;
    else if (this.#state.state === "open" && now - this.#usedAt >= idleLinkMs) {
      this.#state.link.close("idle");
    }
  }

  /** Ends the link and its calls for good. */
  close(): void {
    this.#abort.abort();
    if (this.#state.state === "open") this.#state.link.close("going-away");
    this.#retryTimer?.cancel();
  }

  message(message: FunctionMessage): void {
    if (this.#state.state !== "open") return;
    if (message.kind !== "leaving") return this.#state.link.close("protocol-violation");
    this.#leave();
    this.#closeIfLeft();
  }

  data(frames: Uint8Array, count: number): void {
    this.#failures = 0; // not before: a handler with too many links closes them at once
    if (readCallFrames(frames, count, (frame) => this.#receive(frame))) return this.#closeIfLeft();
    if (this.#state.state === "open") this.#state.link.close("protocol-violation");
  }

  drained(): void {
    if (this.#state.state === "open") this.#state.writer.drain();
  }

  closed(reason: CloseReason): void {
    if (this.#state.state !== "open") return;
    const { writer } = this.#state;
    const calls = [...this.#calls.values()];
    this.#calls.clear();
    this.#slots.clear();
    this.#ended();
    if (reason.name === "idle") this.retryNow();
    const isRefused = reason.name === "no-capacity";
    for (const { call, frame } of calls) call.onLost(!isRefused && writer.isWritten(frame));
  }

  #opened(link: FunctionLink): void {
    if (this.#abort.signal.aborted) return link.close("cancelled");
    const { context, discovery } = this.#environment;
    this.#state = {
      state: "open",
      link,
      writer: new FrameWriter(link, context.clock),
      isLeaving: false,
    };
    this.#usedAt = context.clock.monotonic();
    link.listen(this);
    if (link.closed) return; // it had ended, and `closed` was called
    link.send({ kind: "hello", entry: discovery.signedEntry });
    this.#onChange();
  }

  #write(writer: FrameWriter, frame: CallFrame): void {
    writer.push(frame, this.#calls.size);
  }

  #receive(frame: CallFrame): boolean {
    const started = this.#calls.get(frame.call);
    if (started === undefined) return true; // cancelled a moment ago
    if (frame.kind === "call" || frame.kind === "cancel") return false;
    if (isLastFrame(frame)) this.#calls.delete(frame.call);
    return started.call.onFrame(frame);
  }

  #closeIfLeft(): void {
    const state = this.#state;
    if (state.state === "open" && state.isLeaving && this.#calls.size === 0) state.link.close();
  }

  /** The link has ended, or was not opened: waits before the next attempt. */
  #ended(): void {
    const { clock, random } = this.#environment.context;
    const ms = backoffMs(linkBackoff, ++this.#failures, random);
    this.#state = { state: "closed", retryAt: clock.monotonic() + ms };
    this.#retryTimer?.cancel();
    if (this.#abort.signal.aborted) return;
    this.#retryTimer = clock.after(ms + 1, this.#onChange);
    this.#onChange();
  }

  #nextNumber(): number {
    do {
      this.#lastCall = (this.#lastCall + 1) >>> 0;
    } while (this.#calls.has(this.#lastCall));
    return this.#lastCall;
  }

  /** The number of a function on this link. After the last one, the next calls use a new link. */
  #slotOf(link: FunctionLink, { id, codec }: FunctionIdentity): number {
    const known = this.#slots.get(id);
    if (known !== undefined) return known;
    const slot = this.#slots.size;
    this.#slots.set(id, slot);
    link.send({ kind: "use", slot, function: encodeId(id), codec: codec.id });
    if (this.#slots.size === functionsPerLinkMax) this.#leave();
    return slot;
  }

  /** Starts no more calls on this link, and closes it after the last answer. */
  #leave(): void {
    if (this.#state.state !== "open") return;
    this.#state = { ...this.#state, isLeaving: true };
    this.#onChange();
  }
}
