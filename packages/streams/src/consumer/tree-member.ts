import { decodeHex, decodeId, encodeHex, encodeId, type PeerId } from "@mosaik/primitives";
import type { CloseReason, LinkListener } from "@mosaik/transport";
import { frameHeaderBytes, frameLength } from "@mosaik/transport/advanced";
import { relayQueue, type StreamsEnvironment, subscribeTimeoutMs } from "../config.ts";
import { framesCost, ReceiveCredit } from "../credit.ts";
import { OutgoingStream } from "../producer/outgoing-stream.ts";
import { SendQueue } from "../producer/send-queue.ts";
import {
  type FollowRequest,
  type StreamLink,
  type StreamMessage,
  StreamProtocol,
  type TreeMessage,
} from "../wire.ts";
import type { RawSource } from "./raw-source.ts";

/** The subscription that a {@link TreeMember} belongs to. */
export interface TreeSubscription extends RawSource {
  /** Id of the stream. */
  readonly stream: Uint8Array;
  readonly window: number;
  /** Sequence of the next item that the consumer needs. */
  readonly position: number;
  /** True while the consumer has taken most of what it received. */
  readonly isReading: boolean;
  /** Sends a message to the producer. */
  send(message: StreamMessage): void;
  /** Delivers the next items, which came from `source`. */
  deliver(source: RawSource, frames: Uint8Array, count: number): void;
}

/**
 * A consumer's role in a fan-out tree. It receives items from another consumer, its parent, and
 * forwards them to a few others, its children. Its link to the producer stays open. The producer
 * decides who takes part, and sends items directly whenever the consumer asks it to.
 *
 * Invariants:
 * 1. Only the item at `position` is delivered, whichever link it comes from. So each item is
 *    delivered once, and in order.
 * 2. The producer stops sending only when the parent has reached `position`. If the parent fails,
 *    the producer continues from there.
 * 3. Children get every item that is delivered here. Their links are closed after a gap, because
 *    the producer may still have the missing items.
 */
export class TreeMember {
  readonly #environment: StreamsEnvironment;
  readonly #subscription: TreeSubscription;
  /** Sequence of the next item that the producer itself sends. */
  #directAt: number;
  #parent: ParentLink | undefined;
  /** True if the producer sends no items, since the parent does. */
  #isRelayed = false;
  /** The last position that the producer announced. */
  #announced = 0;
  /** The consumers that may get their items from this consumer, with their links. */
  readonly #children = new Map<PeerId, Set<OutgoingStream>>();

  constructor(environment: StreamsEnvironment, subscription: TreeSubscription) {
    this.#environment = environment;
    this.#subscription = subscription;
    this.#directAt = subscription.position;
  }

  /** Handles a message of the producer. */
  message(message: TreeMessage): void {
    switch (message.kind) {
      case "items":
        this.#directAt = message.sequence;
        return;
      case "position":
        return this.#check(message.sequence);
      case "parent":
        this.#parent?.close();
        if (message.peer !== undefined) this.#follow(decodeId<PeerId>(message.peer));
        return;
      case "child": {
        const peer = decodeId<PeerId>(message.peer);
        if (message.gone === true) return this.#dismiss(peer);
        if (!this.#children.has(peer)) this.#children.set(peer, new Set());
        const ready = (): void => this.#subscription.send({ kind: "ready", peer: message.peer });
        return void this.#environment.discovery.find(peer).then(ready, () => {}); // fails when the node closes
      }
      default:
        return message satisfies never;
    }
  }

  /** Takes items that the producer itself sent. */
  receive(frames: Uint8Array, count: number): void {
    const at = this.#directAt;
    this.#directAt += count;
    this.accept(this.#subscription, frames, count, at);
    this.#parent?.release();
  }

  /** Counts items that the producer itself dropped. Returns how many of them this consumer lacks. */
  omitted(dropped: number): number {
    this.#directAt += dropped;
    return this.#isRelayed ? 0 : Math.max(0, this.#directAt - this.#subscription.position);
  }

  /**
   * Delivers the items of a batch that have not been delivered yet. The batch must not start after
   * `position`.
   */
  accept(source: RawSource, frames: Uint8Array, count: number, at: number): void {
    const known = Math.min(count, Math.max(0, this.#subscription.position - at));
    let offset = 0;
    for (let each = 0; each < known; each++)
      offset += frameHeaderBytes + frameLength(frames, offset);
    if (known > 0) source.acknowledge(framesCost(frames.subarray(0, offset), known));
    if (known === count) return;
    this.#subscription.deliver(
      source,
      known === 0 ? frames : frames.subarray(offset),
      count - known,
    );
  }

  /** Forwards delivered items to the children. */
  passOn(frames: Uint8Array, items: number): void {
    for (const links of this.#children.values()) {
      for (const link of links) {
        link.queue.push({ frames, items });
        link.flush();
        if (link.queue.isOverLimit) link.close("too-slow");
      }
    }
  }

  /** Ends the links of the children, which ask the producer for the items that are missing here. */
  interrupt(): void {
    for (const links of this.#children.values()) for (const link of [...links]) link.close("done");
  }

  /** Accepts a child that the producer has announced. */
  adopt(link: StreamLink, { window }: FollowRequest): LinkListener<StreamMessage> | undefined {
    const links = this.#children.get(link.peer);
    const { context, discovery } = this.#environment;
    const info = discovery.info(link.peer);
    if (links === undefined || info === undefined) return undefined;
    const { position: sequence, version, incarnation } = this.#subscription;
    const lag = { policy: "disconnect", ...relayQueue } as const;
    const child: OutgoingStream = new OutgoingStream({
      link,
      info,
      version,
      selection: undefined,
      lag: undefined,
      bulk: undefined,
      limits: {},
      queue: new SendQueue({ lag, windowBytes: window, sequence }),
      isPlain: true,
      clock: context.clock,
      onProgress: () => {},
      onEnd: () => links.delete(child),
    });
    links.add(child);
    link.send({ kind: "accepted", incarnation: decodeHex(incarnation), sequence });
    return child;
  }

  /** Ends its links to other consumers. */
  close(): void {
    this.#isRelayed = false;
    const parent = this.#parent;
    this.#parent = undefined;
    parent?.close();
    for (const peer of [...this.#children.keys()]) this.#dismiss(peer);
  }

  #dismiss(peer: PeerId): void {
    const links = this.#children.get(peer) ?? [];
    this.#children.delete(peer);
    for (const link of [...links]) link.close("done");
  }

  #follow(peer: PeerId): void {
    const parent: ParentLink = new ParentLink(this.#environment, this.#subscription, peer, {
      accept: (...items) => this.accept(...items),
      reached: () => {
        if (this.#parent !== parent) return;
        this.#isRelayed = true;
        this.#announced = 0;
        this.#subscription.send({ kind: "relayed" });
      },
      ended: () => {
        if (this.#parent === parent) this.#resume(false);
      },
    });
    this.#parent = parent;
  }

  /**
   * Leaves a parent that has still not reached the last announced position, although this consumer
   * is reading.
   */
  #check(sequence: number): void {
    const isLate = this.#isRelayed && this.#subscription.position < this.#announced;
    this.#announced = sequence;
    if (!isLate) return;
    const parent = this.#parent;
    this.#resume(this.#subscription.isReading);
    parent?.close();
  }

  /**
   * Asks the producer for the next items. `isStuck` is true if the parent has stopped forwarding
   * them.
   */
  #resume(isStuck: boolean): void {
    this.#parent = undefined;
    this.#isRelayed = false;
    const { position: sequence } = this.#subscription;
    this.#subscription.send({ kind: "resume", sequence, ...(isStuck && { isStuck }) });
  }
}

/** Callbacks of a {@link ParentLink}. */
interface ParentLinkEvents {
  accept(source: RawSource, frames: Uint8Array, count: number, at: number): void;
  /**
   * Called once, when the items on this link continue from the items that were already delivered.
   */
  reached(): void;
  /** Called once, when the link has ended or was not accepted. */
  ended(): void;
}

/** The link over which a consumer receives a producer's items from another consumer. */
class ParentLink implements RawSource, LinkListener<StreamMessage> {
  readonly #subscription: TreeSubscription;
  readonly #events: ParentLinkEvents;
  readonly #credit: ReceiveCredit;
  readonly #abort = new AbortController();
  #link: StreamLink | undefined;
  /** Sequence of the next item on this link; undefined until it is accepted. */
  #at: number | undefined;
  /** Items that arrived early, because they come after the next item that the consumer needs. */
  #held: { readonly frames: Uint8Array; readonly count: number; readonly at: number }[] = [];
  #hasReached = false;
  #isOver = false;

  constructor(
    { context, discovery }: StreamsEnvironment,
    subscription: TreeSubscription,
    parent: PeerId,
    events: ParentLinkEvents,
  ) {
    const { stream, window, peer } = subscription;
    this.#subscription = subscription;
    this.#events = events;
    this.#credit = new ReceiveCredit(window, StreamProtocol.dataBytesMax);
    const timer = context.clock.after(subscribeTimeoutMs, () => {
      if (this.#at === undefined) this.close();
    });
    this.#abort.signal.addEventListener("abort", () => timer.cancel());
    const { signal } = this.#abort;
    const open = () => context.open(StreamProtocol, parent, { signal });
    discovery
      .find(parent, { signal })
      .then(open)
      .then(
        (link) => {
          if (this.#isOver) return link.close("cancelled");
          this.#link = link;
          link.listen(this);
          link.send({ kind: "follow", stream, producer: encodeId(peer), window });
        },
        () => this.close(),
      );
  }

  get peer(): PeerId {
    return this.#subscription.peer;
  }

  get incarnation(): string {
    return this.#subscription.incarnation;
  }

  get version(): number {
    return this.#subscription.version;
  }

  get traces(): boolean {
    return this.#subscription.traces;
  }

  get filters(): boolean {
    return this.#subscription.filters;
  }

  acknowledge(cost: number): void {
    const bytes = this.#credit.take(cost);
    if (bytes > 0 && !this.#isOver) this.#link?.send({ kind: "credit", bytes });
  }

  countUnreadable(error: unknown): void {
    this.#subscription.countUnreadable(error);
  }

  countFiltered(): void {
    this.#subscription.countFiltered();
  }

  message(message: StreamMessage): void {
    if (message.kind !== "accepted" || this.#at !== undefined) return this.close();
    if (encodeHex(message.incarnation) !== this.incarnation) return this.close();
    this.#at = message.sequence;
    this.release();
  }

  data(frames: Uint8Array, count: number): void {
    const at = this.#at;
    if (at === undefined || !this.#credit.receive(framesCost(frames, count))) return this.close();
    this.#at = at + count;
    if (this.#hasReached) return this.#events.accept(this, frames, count, at);
    this.#held.push({ frames, count, at });
    this.release();
  }

  /** Delivers the held items, once the consumer has all items before them. */
  release(): void {
    const next = this.#held[0]?.at ?? this.#at;
    if (this.#hasReached || next === undefined || next > this.#subscription.position) return;
    this.#hasReached = true;
    for (const { frames, count, at } of this.#held) this.#events.accept(this, frames, count, at);
    this.#held = [];
    this.#events.reached();
  }

  closed(_reason: CloseReason): void {
    this.close();
  }

  /** Ends the link. Idempotent. */
  close(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#held = [];
    this.#abort.abort();
    this.#link?.close("done");
    this.#events.ended();
  }
}
