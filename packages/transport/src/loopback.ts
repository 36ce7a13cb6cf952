import { type Clock, type Logger, MosaikError, type PeerId } from "@mosaik/primitives";
import { OncePerTurn } from "@mosaik/primitives/internal";
import { frameHeaderBytes, frameKind, frameKinds, frameLength } from "./framing.ts";
import {
  type CloseReason,
  closeReason,
  type Link,
  type LinkListener,
  type Protocol,
  type ReasonTable,
  versionOf,
} from "./protocol.ts";

/** The node at both ends of a loopback link. */
interface LoopbackNode {
  readonly local: PeerId;
  readonly clock: Clock;
  readonly log: Logger;
}

/** The links from a node to itself. Each end receives what the other sends, in order, a turn later. */
export class Loopbacks {
  readonly #node: LoopbackNode;
  /** The handlers by protocol id. Each handler gets only links of its own protocol. */
  readonly #served = new Map<string, (link: unknown) => void>();

  constructor(node: LoopbackNode) {
    this.#node = node;
  }

  /** Serves a protocol. */
  serve<Value, Reasons extends ReasonTable>(
    protocol: Protocol<Value, Reasons>,
    accept: (link: Link<Value, Reasons>) => void,
  ): Disposable {
    const { id } = protocol;
    this.#served.set(id, (link) => accept(link as Link<Value, Reasons>)); // by the protocol's id
    return { [Symbol.dispose]: () => void this.#served.delete(id) };
  }

  /** Opens a link. @throws `UNSUPPORTED`. */
  open<Value, Reasons extends ReasonTable>(
    protocol: Protocol<Value, Reasons>,
  ): Link<Value, Reasons> {
    const accept = this.#served.get(protocol.id);
    if (accept === undefined) {
      const message = `this node does not serve ${protocol.id}`;
      throw new MosaikError("UNSUPPORTED", message, { detail: "protocol" });
    }
    const near = new LoopbackEnd(protocol, "outbound", this.#node);
    const far = new LoopbackEnd(protocol, "inbound", this.#node);
    near.other = far;
    far.other = near;
    accept(far);
    return near;
  }
}

type ListenerCall<Value> = (listener: LinkListener<Value>) => void;

class LoopbackEnd<Value, Reasons extends ReasonTable> implements Link<Value, Reasons> {
  readonly peer: PeerId;
  readonly version: number;
  readonly rttMs = 0;
  readonly minRttMs = 0;
  readonly direction: "inbound" | "outbound";
  /**
   * A loopback link is never full, because bytes are not copied. Protocols use credit to limit what
   * they send.
   */
  readonly full = false;
  #sentAt = Number.NEGATIVE_INFINITY;
  readonly #clock: Clock;
  other: LoopbackEnd<Value, Reasons> | undefined;
  readonly #protocol: Protocol<Value, Reasons>;
  readonly #log: Logger;
  #listener: LinkListener<Value> | undefined;
  #reason: CloseReason | undefined;
  #waiting: ListenerCall<Value>[] = [];
  readonly #delivery: OncePerTurn;

  constructor(
    protocol: Protocol<Value, Reasons>,
    direction: "inbound" | "outbound",
    { local, clock, log }: LoopbackNode,
  ) {
    this.#log = log;
    this.#clock = clock;
    this.#protocol = protocol;
    this.version = versionOf(protocol.id);
    this.peer = local;
    this.direction = direction;
    this.#delivery = new OncePerTurn(clock, () => this.#deliverWaiting());
  }

  get closed(): boolean {
    return this.#reason !== undefined;
  }

  send(value: Value): boolean {
    const { message } = this.#protocol;
    const bytes = message.encode(value); // both ends have values of their own
    const { other } = this;
    this.#sentAt = this.#clock.monotonic();
    if (!this.closed) other?.deliver((listener) => other.#message(bytes, listener));
    return true;
  }

  get stalledMs(): number {
    return this.#clock.monotonic() - this.#sentAt;
  }

  sendData(frames: Uint8Array): boolean {
    const { other } = this;
    this.#sentAt = this.#clock.monotonic();
    if (!this.closed) other?.deliver((listener) => other.#data(frames, listener));
    return true;
  }

  listen(listener: LinkListener<Value>): void {
    this.#listener = listener;
    if (this.#reason !== undefined) listener.closed(this.#reason);
    else this.#schedule();
  }

  close(name: string = "done", text = ""): void {
    if (this.closed) return;
    const { reasons } = this.#protocol;
    const { other } = this;
    other?.deliver(() => other.over(closeReason(name, reasons, "remote", text)));
    this.over(closeReason(name, reasons, "local", text));
  }

  /** Calls the listener, a turn later. */
  deliver(call: ListenerCall<Value>): void {
    this.#waiting.push(call);
    this.#schedule();
  }

  /** Ends this end of the link. */
  over(reason: CloseReason): void {
    if (this.closed) return;
    this.#reason = reason;
    this.#waiting = [];
    this.#tell((listener) => listener.closed(reason));
  }

  #message(bytes: Uint8Array, listener: LinkListener<Value>): void {
    const decoded = this.#protocol.message.decode(bytes);
    if (decoded.ok) listener.message(decoded.value);
    else this.close("protocol-violation", decoded.error.message);
  }

  #data(frames: Uint8Array, listener: LinkListener<Value>): void {
    if (frameKind(frames, 0) === frameKinds.message) {
      const end = frameHeaderBytes + frameLength(frames, 0);
      this.#message(frames.subarray(frameHeaderBytes, end), listener);
      if (!this.closed && end < frames.byteLength) this.#data(frames.subarray(end), listener);
      return;
    }
    let count = 0;
    for (let at = 0; at < frames.byteLength; count++) {
      at += frameHeaderBytes + frameLength(frames, at);
    }
    if (listener.data === undefined) this.close("protocol-violation", "unexpected data");
    else listener.data(frames, count);
  }

  #schedule(): void {
    if (this.#listener !== undefined && this.#waiting.length > 0) this.#delivery.schedule();
  }

  #deliverWaiting(): void {
    const calls = this.#waiting;
    this.#waiting = [];
    for (const call of calls) if (!this.closed) this.#tell(call);
  }

  /** Calls the listener. As on a link to another node, an error of the listener ends only this link. */
  #tell(call: ListenerCall<Value>): void {
    if (this.#listener === undefined) return;
    try {
      call(this.#listener);
    } catch (error) {
      this.#log.error("the listener of a link threw an error: the link is closed", {
        protocol: this.#protocol.id,
        error,
      });
      this.close("internal");
    }
  }
}
