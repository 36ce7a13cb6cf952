import type { Discovery, PeerEntry, PeerInfo } from "@mosaik/discovery";
import { decodeId, encodeId, type PeerId } from "@mosaik/primitives";
import { invariant, type PackedForm } from "@mosaik/primitives/internal";
import type { LinkListener, ServiceContext } from "@mosaik/transport";
import type { Caller } from "../caller/caller.ts";
import {
  answersBytesMax,
  functionsPerLinkMax,
  itemsWindowBytes,
  outputWindowBytesMax,
  silenceMaxMs,
} from "../config.ts";
import type { FunctionId } from "../define-function.ts";
import { type FunctionForms, inputKey } from "../forms.ts";
import { FrameWriter } from "../frame-writer.ts";
import { type CallFrame, type CallRefusal, type HandlerFrame, isLastFrame } from "../frames.ts";
import { type FunctionLink, type FunctionMessage, readCallFrames } from "../wire.ts";
import { RunningCall, type UsedFunction } from "./running-call.ts";
import type { FunctionServer } from "./served-function.ts";

/** The parts of a serving node that its links use. */
export interface ServingNode {
  readonly context: ServiceContext;
  readonly discovery: Discovery;
  /** Makes the calls of handlers. */
  readonly caller: Caller;
  find(id: FunctionId): FunctionServer | undefined;
}

/** A link from a node that calls this node's functions, together with its running calls. */
export class CallerLink implements LinkListener<FunctionMessage> {
  readonly link: FunctionLink;
  readonly #node: ServingNode;
  readonly #onClose: () => void;
  readonly #writer: FrameWriter;
  readonly #slots = new Map<number, UsedFunction>();
  /** The forms that this node has said it reads, by `inputKey`. They outlive the handlers that had them. */
  readonly #promised = new Map<string, PackedForm<unknown>>();
  readonly #running = new Map<number, RunningCall>();
  /** The last catalog entry of the caller. */
  #entry: PeerEntry | undefined;
  /**
   * The latest monotonic deadline of any call on this link, whether or not the call was answered.
   */
  #latestDeadline = Number.NEGATIVE_INFINITY;
  #clockToldAt = Number.NEGATIVE_INFINITY;

  constructor(node: ServingNode, link: FunctionLink, onClose: () => void) {
    this.link = link;
    this.#node = node;
    this.#onClose = onClose;
    this.#writer = new FrameWriter(link, node.context.clock);
  }

  get peer(): PeerId {
    return this.link.peer;
  }

  get isClosed(): boolean {
    return this.link.closed;
  }

  /**
   * The caller's catalog entry and round-trip time. If the caller has left the catalog, this is its
   * last entry.
   */
  get caller(): PeerInfo {
    const entry = this.#refreshEntry();
    invariant(entry !== undefined, "calls run for known peers only");
    return { ...entry, rttMs: this.link.rttMs };
  }

  /** Starts listening, and sends the clock that the caller needs for its first call. */
  start(): void {
    this.link.listen(this);
    this.#tellClock();
  }

  promisedForm({ id, inputForm }: UsedFunction): PackedForm<unknown> | undefined {
    return inputForm === undefined ? undefined : this.#promised.get(inputKey(id, inputForm));
  }

  /** Tells the caller to close the link when it has all answers. */
  leave(): void {
    this.link.send({ kind: "leaving" });
  }

  /** Tells the caller that its running calls of a function finish here, although another leader takes over. */
  finish(id: FunctionId): void {
    if ([...this.#running.values()].some(({ used }) => used.id === id))
      this.link.send({ kind: "finishing", function: encodeId(id) });
  }

  message(message: FunctionMessage): void {
    if (message.kind === "hello" && this.#slots.size === 0) this.#greet(message.entry);
    else if (message.kind === "read-clock") this.#tellClock(message.askedAt);
    else if (message.kind === "use") {
      const { slot, codec, inputForm, outputForm } = message;
      const id = decodeId<FunctionId>(message.function);
      this.#slots.set(slot, { id, codec, inputForm, outputForm });
    } else this.link.close("protocol-violation");
  }

  data(frames: Uint8Array, count: number): void {
    if (readCallFrames(frames, count, (frame) => this.#receive(frame))) return;
    this.link.close("protocol-violation");
  }

  drained(): void {
    this.#writer.drain();
  }

  /**
   * Keeps the link for a caller that may only be blocked, even if no call runs: closing it would discard answers that
   * the caller has not read, and calls that it made just before it blocked. The caller closes it when it wakes.
   * Only subscriptions end now.
   */
  retired(silentMs: number): boolean {
    for (const call of this.#running.values()) call.onLost?.();
    return silentMs < silenceMaxMs || this.#node.context.clock.monotonic() < this.#latestDeadline;
  }

  closed(): void {
    for (const call of this.#running.values()) call.abort("the connection to its caller was lost");
    this.#running.clear();
    this.#onClose();
  }

  #tellClock(askedAt?: number): void {
    const now = this.#node.context.clock.monotonic();
    this.#clockToldAt = now;
    this.link.send({ kind: "clock", now, ...(askedAt !== undefined && { askedAt }) });
  }

  #greet(entry: Uint8Array): void {
    const { context, discovery } = this.#node;
    if (this.link.peer === context.peer) return;
    const added = discovery.addEntry(entry);
    if (!added.ok) context.log.debug("a caller's entry was not added", { error: added.error });
  }

  #receive(frame: CallFrame): boolean {
    if (frame.kind === "call") return this.#call(frame);
    const call = this.#running.get(frame.call);
    switch (frame.kind) {
      case "cancel":
        this.#running.delete(frame.call);
        call?.abort("its caller no longer waits");
        return true;
      case "item":
        return call === undefined || call.input?.push(frame.value) === true;
      case "end":
        call?.input?.end();
        return true;
      case "credit":
        call?.output?.addCredit(
          frame.bytes,
          this.link.full ? itemsWindowBytes : outputWindowBytesMax,
        );
        return true;
      default:
        return false;
    }
  }

  #call(frame: CallFrame & { kind: "call" }): boolean {
    const { call: number, slot, timeoutMs, deadline, trace, value } = frame;
    const used = this.#slots.get(slot);
    if (used === undefined || this.#running.has(number)) return false;
    const { context, caller: nested } = this.#node;
    const call = new RunningCall({
      link: this,
      used,
      trace,
      hasAlternative: frame.hasAlternative === true,
      timeoutMs,
      deadline,
      clock: context.clock,
      nested,
    });
    if (timeoutMs !== Number.POSITIVE_INFINITY) {
      this.#latestDeadline = Math.max(this.#latestDeadline, call.latestEnd);
    }
    this.#running.set(number, call);
    this.#run(number, call, value);
    return true;
  }

  /** Runs a call or refuses it, once it is decided whether its caller may make it, and its turn has come. */
  #run(number: number, call: RunningCall, value: Uint8Array, isCopy = false): void {
    const { used } = call;
    const served = this.#node.find(used.id);
    const refusal =
      this.#refusalOf(served, used.codec) ??
      served?.run(call, value, (answer) => this.#send(number, call, answer));
    if (refusal instanceof Promise) {
      const kept = isCopy ? value : new Uint8Array(value); // a view would keep all that was read with it
      void refusal.then(() => {
        if (this.#running.get(number) === call) this.#run(number, call, kept, true);
      });
    } else if (refusal !== undefined) {
      this.#running.delete(number);
      // The caller may have misjudged this node's clock. One reading serves all calls that expired together.
      if (refusal === "expired" && call.startedAt - this.#clockToldAt >= 1) this.#tellClock();
      this.#write({ kind: "refused", call: number, reason: refusal });
    } else if (served !== undefined) this.#promiseToRead(used, served.forms);
  }

  /** Tells the caller once that it may pack the inputs of a function, if both nodes have the same form. */
  #promiseToRead({ id, inputForm }: UsedFunction, { input, inputKey: key }: FunctionForms): void {
    if (input === undefined || key === undefined || input.name !== inputForm) return;
    if (this.#promised.has(key) || this.#promised.size >= functionsPerLinkMax) return;
    this.#promised.set(key, input.packed);
    this.link.send({ kind: "reads", function: encodeId(id), form: input.name });
  }

  #refusalOf(served: FunctionServer | undefined, codec: string): CallRefusal | undefined {
    if (served === undefined) return "not-found";
    if (served.definition.codec.id !== codec) return "incompatible";
    if (this.#refreshEntry() === undefined) return "not-allowed";
    return this.#writer.waitingBytes > answersBytesMax ? "answers-waiting" : undefined;
  }

  /** Must be called before a call runs: the caller may leave the catalog while it does. */
  #refreshEntry(): PeerEntry | undefined {
    const { peer } = this.link;
    const { context, discovery } = this.#node;
    const { peers, me } = discovery.catalog.value;
    this.#entry = (peer === context.peer ? me : peers.get(peer)) ?? this.#entry;
    return this.#entry;
  }

  #send(number: number, call: RunningCall, frame: HandlerFrame): void {
    if (this.#running.get(number) !== call) return; // its caller no longer waits
    this.#write({ ...frame, call: number });
    if (isLastFrame(frame)) this.#running.delete(number);
  }

  #write(frame: CallFrame): void {
    this.#writer.push(frame, this.#running.size);
  }
}
