import { MosaikError, type Random } from "@mosaik/primitives";
import type { World } from "@mosaik/testing";
import type { Link, Protocol } from "@mosaik/transport";
import { type Item, LinkEnd, type Packet } from "./link-end.ts";
import type { Process } from "./process.ts";

/** Silence after which a connection is closed, ms, as in the real transport. */
const silenceMaxMs = 5_000;
/** Interval at which a pending dial checks the connection again, ms. */
const dialRetryMs = 100;

interface Cut {
  count: number;
  /** Increases with each restore, to tell one cut from the next. */
  number: number;
}

/**
 * The simulated network under the links. Packets arrive later, in order, or not at all. While a
 * direction is cut, its packets wait; after too long the links time out.
 */
export class Network {
  /** Mean delay of a packet, ms; each takes between half and one and a half times as long. */
  delayMs: number;
  readonly #world: World;
  readonly #random: Random;
  readonly #open = new Set<LinkEnd>();
  /** By sender and receiver. */
  readonly #cuts = new Map<number, Cut>();

  readonly #onDelivery: ((from: number, to: number, items: readonly Item[]) => void) | undefined;

  /** `onDelivery` is called with everything that arrives. */
  constructor(
    world: World,
    delayMs: number,
    onDelivery?: (from: number, to: number, items: readonly Item[]) => void,
  ) {
    this.#onDelivery = onDelivery;
    this.#world = world;
    this.#random = world.random("wires"); // another label would change every seed
    this.delayMs = delayMs;
  }

  /** True if no packets pass from one node to another. */
  isCut(from: number, to: number): boolean {
    return (this.#cuts.get(pathKey(from, to))?.count ?? 0) > 0;
  }

  /** Holds all packets from one node to another, until `restore` was called as often as `cut`. */
  cut(from: number, to: number): void {
    const key = pathKey(from, to);
    const cut = this.#cuts.get(key) ?? { count: 0, number: 0 };
    this.#cuts.set(key, cut);
    if (cut.count++ > 0) return;
    const { number } = cut;
    this.#later(silenceMaxMs, () => {
      if (cut.count > 0 && cut.number === number) this.breakLinks(from, to, "timeout");
    });
  }

  /** Ends a cut; with the last one, packets that were held are delivered. */
  restore(from: number, to: number): void {
    const cut = this.#cuts.get(pathKey(from, to));
    if (cut === undefined || cut.count === 0 || --cut.count > 0) return;
    cut.number++;
    for (const end of this.#between(from, to)) this.#deliverHeld(end);
  }

  /**
   * Breaks the links between two nodes: packets in flight are lost, and one end may notice before
   * the other.
   */
  breakLinks(from: number, to: number, name: "lost" | "timeout"): void {
    for (const end of [...this.#between(from, to), ...this.#between(to, from)]) {
      this.#break(end, name, this.#random.next() * 50);
    }
  }

  /** Breaks the links of a process that has ended. Its peers notice after `noticeMs`. */
  processEnded(process: Process, noticeMs: number): void {
    for (const end of [...this.#open]) {
      if (end.owner !== process) continue;
      this.#open.delete(end);
      end.packets.length = 0;
      this.#break(end.other, noticeMs < silenceMaxMs ? "lost" : "timeout", noticeMs);
    }
  }

  /** Sends an item. Items that one end sends at the same time share a packet. */
  send(end: LinkEnd, item: Item): void {
    if (!this.#open.has(end)) return;
    const now = this.#world.elapsedMs;
    const last = end.packets.at(-1);
    if (last?.sentMs === now) return void last.items.push(item);
    const earliestMs = now + this.delayMs * (0.5 + this.#random.next());
    const arrivesMs = Math.max(last?.arrivesMs ?? 0, end.arrivedMs, earliestMs);
    const packet: Packet = { sentMs: now, arrivesMs, items: [item] };
    end.packets.push(packet);
    this.#later(arrivesMs - now, () => {
      if (end.packets.includes(packet)) this.#arrive(end, packet);
    });
  }

  /** Called when one end was closed; its packets in flight still arrive. */
  ended(end: LinkEnd): void {
    if (end.packets.length === 0) this.#open.delete(end);
  }

  /** Opens a link to the process that now runs on a node, once both directions are free. */
  async dial(
    from: Process,
    target: () => Process | undefined,
    protocol: Protocol<unknown>,
    signal: AbortSignal | undefined,
  ): Promise<Link<unknown>> {
    const to = target();
    await from.sleep(3 * this.delayMs * (0.5 + this.#random.next()));
    while (to && (this.isCut(from.number, to.number) || this.isCut(to.number, from.number))) {
      signal?.throwIfAborted();
      await from.sleep(dialRetryMs);
    }
    signal?.throwIfAborted();
    const accept = to?.isAlive === true ? to.served.get(protocol.id) : undefined;
    if (to === undefined || accept === undefined) {
      throw new MosaikError("UNAVAILABLE", "no process answers", { detail: "unreachable" });
    }
    const [near, far] = LinkEnd.pair(this, protocol, from, to);
    this.#open.add(near).add(far);
    to.deliver(() => accept(far));
    return near;
  }

  #arrive(end: LinkEnd, packet: Packet): void {
    if (this.isCut(end.owner.number, end.other.owner.number)) return;
    while (end.packets.length > 0) {
      const next = end.packets.shift();
      end.arrivedMs = this.#world.elapsedMs;
      if (next) {
        this.#onDelivery?.(end.owner.number, end.other.owner.number, next.items);
        end.other.owner.deliver(() => end.other.receive(next.items));
      }
      if (next === packet) break;
    }
    if (end.closed) this.ended(end);
  }

  /** Delivers packets that were held by a cut. */
  #deliverHeld(end: LinkEnd): void {
    const packet = end.packets.findLast(({ arrivesMs }) => arrivesMs <= this.#world.elapsedMs);
    if (packet) this.#arrive(end, packet);
  }

  #break(end: LinkEnd, name: "lost" | "timeout", afterMs: number): void {
    this.#open.delete(end);
    end.packets.length = 0;
    this.#later(afterMs, () => end.owner.deliver(() => end.disconnect(name)));
  }

  #between(from: number, to: number): LinkEnd[] {
    return [...this.#open].filter(
      ({ owner, other }) => owner.number === from && other.owner.number === to,
    );
  }

  #later(ms: number, run: () => void): void {
    this.#world.clock().after(ms, run);
  }
}

function pathKey(from: number, to: number): number {
  return from * 1_024 + to;
}
