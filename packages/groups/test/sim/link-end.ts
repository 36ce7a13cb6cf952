import type { PeerId } from "@mosaik/primitives";
import { concatBytes } from "@mosaik/primitives/internal";
import type { CloseReason, Link, LinkListener, Protocol } from "@mosaik/transport";
import { commonReasons } from "@mosaik/transport";
import type { Network } from "./network.ts";
import type { Process } from "./process.ts";

/** An item in flight: a message as an object, frames as bytes, or the close of the link. */
type Item =
  | { readonly kind: "message"; readonly value: unknown }
  | { readonly kind: "data"; readonly frames: Uint8Array }
  | { readonly kind: "close"; readonly reason: CloseReason };

/** Items that one end sent at the same time. */
export interface Packet {
  readonly sentMs: number;
  readonly arrivesMs: number;
  readonly items: Item[];
}

/**
 * One end of a simulated link between two processes. As `Link` requires, items arrive in order,
 * without gaps until the link breaks, and not after that.
 */
export class LinkEnd implements Link<unknown> {
  readonly owner: Process;
  readonly direction: "inbound" | "outbound";
  readonly version: number;
  readonly rttMs = 1;
  readonly minRttMs = 1;
  readonly stalledMs = Number.POSITIVE_INFINITY;
  /** Packets in flight, oldest first. */
  readonly packets: Packet[] = [];
  /** Time at which the last packet arrived. */
  arrivedMs = 0;
  readonly #network: Network;
  readonly #protocol: Protocol<unknown>;
  #other: LinkEnd | undefined;
  #listener: LinkListener<unknown> | undefined;
  #early: Item[] = [];
  #reason: CloseReason | undefined;

  constructor(
    network: Network,
    protocol: Protocol<unknown>,
    owner: Process,
    direction: "inbound" | "outbound",
  ) {
    this.#network = network;
    this.#protocol = protocol;
    this.version = Number(protocol.id.split("/").at(-1));
    this.owner = owner;
    this.direction = direction;
  }

  /** Both ends of a new link; the first one is the dialer. */
  static pair(network: Network, protocol: Protocol<unknown>, from: Process, to: Process) {
    const ends = [
      new LinkEnd(network, protocol, from, "outbound"),
      new LinkEnd(network, protocol, to, "inbound"),
    ] as const;
    ends[0].#other = ends[1];
    ends[1].#other = ends[0];
    return ends;
  }

  get other(): LinkEnd {
    if (this.#other === undefined) throw new Error("a link has two ends");
    return this.#other;
  }

  get peer(): PeerId {
    return this.other.owner.peer;
  }

  get full(): boolean {
    return this.packets.length > packetsMax;
  }

  get closed(): boolean {
    return this.#reason !== undefined;
  }

  send(value: unknown): boolean {
    this.#push({ kind: "message", value });
    return !this.full;
  }

  sendData(frames: Uint8Array): boolean {
    this.#push({ kind: "data", frames });
    return !this.full;
  }

  listen(listener: LinkListener<unknown>): void {
    this.#listener = listener;
    if (this.#reason !== undefined) return listener.closed(this.#reason);
    this.receive(this.#early.splice(0));
  }

  close(name: string = "done", text = ""): void {
    if (this.#reason !== undefined) return;
    const { reasons } = this.#protocol;
    const common: Readonly<Record<string, number>> = commonReasons;
    const code = reasons[name] ?? common[name] ?? commonReasons.internal;
    this.#push({ kind: "close", reason: { code, name, text, by: "remote" } });
    this.#finish({ code, name, text, by: "local" });
  }

  /** Ends the link because its connection was lost. */
  disconnect(name: "lost" | "timeout"): void {
    this.#finish({ code: commonReasons[name], name, text: "", by: "transport" });
  }

  /** Receives the items of a packet. */
  receive(items: readonly Item[]): void {
    if (this.#listener === undefined) this.#early.push(...items);
    else this.#deliver(items, this.#listener);
  }

  /** Passes items to the listener, with adjacent frames in one call. */
  #deliver(items: readonly Item[], listener: LinkListener<unknown>): void {
    for (let at = 0; at < items.length && this.#reason === undefined; at++) {
      const item = items[at];
      if (item?.kind === "message") listener.message(item.value);
      else if (item?.kind === "close") this.#finish(item.reason);
      else if (item?.kind === "data") {
        const frames = [item.frames];
        for (let next = items[at + 1]; next?.kind === "data"; next = items[at + 1]) {
          frames.push(next.frames);
          at++;
        }
        listener.data?.(frames.length === 1 ? item.frames : concatBytes(...frames), frames.length);
      }
    }
  }

  #push(item: Item): void {
    if (this.#reason === undefined) this.#network.send(this, item);
  }

  #finish(reason: CloseReason): void {
    if (this.#reason !== undefined) return;
    this.#reason = reason;
    this.#early = [];
    this.#network.ended(this);
    this.#listener?.closed(reason);
  }
}

/** Packets in flight from which on the link counts as full. */
const packetsMax = 64;

export type { Item };
