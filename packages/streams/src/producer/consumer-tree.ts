import { backoffMs, type Clock, decodeId, encodeId, every, type PeerId } from "@mosaik/primitives";
import { treeLimits } from "../config.ts";
import type { StreamLink, StreamMessage } from "../wire.ts";
import type { EncodedBatch } from "./outgoing-queue.ts";
import type { OutgoingStream } from "./outgoing-stream.ts";
import { SendQueue } from "./send-queue.ts";

/** A consumer in the tree. */
interface Place {
  readonly stream: OutgoingStream;
  readonly link: StreamLink;
  /**
   * How the consumer gets its items:
   *
   * - `direct`: from the producer.
   * - `asked`: from the producer, while `parent` is asked to accept the consumer.
   * - `moving`: from the producer, until the consumer has connected to `parent` and the parent has
   *   caught up.
   * - `relayed`: from `parent`.
   */
  state: "direct" | "asked" | "moving" | "relayed";
  parent: Place | undefined;
  readonly children: Set<Place>;
  /** The monotonic times until which the consumer gets no parent, and no children. */
  staysUntilMs: number;
  unfitUntilMs: number;
  failures: number;
}

/** The producer of a {@link ConsumerTree}. */
export interface TreeProducer {
  readonly clock: Clock;
  /** Sequence of the next item, as consumers count them. */
  sequence(): number;
  /** True if a consumer holds the right to pass items on. */
  mayRelay(stream: OutgoingStream): boolean;
  /** Called when consumers have needed parents for a while and none of them may pass items on. */
  onNoRelay(): void;
  /** Stops sending to a consumer, which now gets its items from a parent. */
  stopSending(stream: OutgoingStream): void;
  /** Resumes sending to a consumer, starting at a sequence number. */
  resumeSending(stream: OutgoingStream, sequence: number): void;
}

/**
 * The tree in which consumers forward a producer's items. The producer feeds a few consumers, and
 * each of them feeds a few more.
 *
 * Invariants:
 * 1. A consumer gets its items from the producer until it reports that its parent has caught up,
 *    and again as soon as it asks for them.
 * 2. The links to all consumers stay open, so the producer still admits each consumer and can end
 *    its subscription.
 * 3. The tree has no cycles.
 * 4. Only consumers with the `relay` right have children.
 */
export class ConsumerTree {
  readonly #producer: TreeProducer;
  readonly #places = new Map<OutgoingStream, Place>();
  /** The newest items, for consumers that lost their parent. */
  readonly #recent: SendQueue;
  readonly #stopTicking: () => void;
  #announced = 0;
  #wasNews = false;
  /** The number of reviews in a row in which consumers needed parents and none had the right. */
  #reviewsWithoutRelay = 0;
  #isClosing = false;

  constructor(
    producer: TreeProducer,
    lag: { readonly itemsMax: number; readonly bytesMax: number },
  ) {
    this.#producer = producer;
    const recent = { ...lag, policy: "drop-oldest" } as const;
    this.#recent = new SendQueue({ lag: recent, windowBytes: 0, sequence: 0 });
    this.#stopTicking = every(producer.clock, treeLimits.reviewMs, () => this.#review());
  }

  /** True if the tree has no consumers. */
  get isEmpty(): boolean {
    return this.#places.size === 0;
  }

  /** The consumers that get their items from a parent. */
  get relayed(): readonly OutgoingStream[] {
    return [...this.#places.values()].flatMap(({ stream, state }) =>
      state === "relayed" ? [stream] : [],
    );
  }

  /** Adds a consumer that can pass items on. */
  add(stream: OutgoingStream, link: StreamLink): void {
    const place: Place = {
      stream,
      link,
      state: "direct",
      parent: undefined,
      children: new Set(),
      staysUntilMs: 0,
      unfitUntilMs: 0,
      failures: 0,
    };
    this.#places.set(stream, place);
    stream.onOther = (message) => this.#receive(place, message);
  }

  /**
   * Removes a consumer whose subscription has ended. Returns true if it got its items from a
   * parent.
   */
  remove(stream: OutgoingStream): boolean {
    const place = this.#places.get(stream);
    if (place === undefined) return false;
    this.#places.delete(stream);
    this.#detach(place);
    for (const child of place.children) this.#recall(child);
    return place.state === "relayed";
  }

  /** Detaches the children of consumers that have lost the right to forward items. */
  dismissRefusedParents(): void {
    for (const place of this.#places.values()) {
      if (place.children.size === 0 || this.#producer.mayRelay(place.stream)) continue;
      for (const child of [...place.children]) {
        this.#detach(child);
        this.#recall(child);
      }
    }
  }

  /**
   * Keeps a batch for consumers that lose their parent. `sequence` is the number of its first item.
   */
  push(batch: EncodedBatch, sequence: number): void {
    const { position, waiting } = this.#recent;
    if (position + waiting.items !== sequence) this.#recent.clear(sequence);
    this.#recent.push(batch);
    this.#recent.trim();
  }

  /** Adds the items from a sequence on to the empty queue of a consumer. Returns how many are lost. */
  copyTo(queue: SendQueue, sequence: number): number {
    const before = queue.dropped;
    queue.clear(sequence);
    queue.copy(this.#recent);
    return queue.dropped - before;
  }

  /** Lets all consumers get the last items from the producer. */
  finish(): void {
    this.#isClosing = true;
    this.#stopTicking();
    for (const place of this.#places.values()) {
      if (place.state === "relayed") place.link.send({ kind: "parent" });
    }
  }

  /** Releases the items that it keeps. */
  close(): void {
    this.#stopTicking();
    this.#recent.clear(0);
  }

  /** Handles a message from a consumer. Returns false if the message does not concern the tree. */
  #receive(place: Place, message: StreamMessage): boolean {
    if (message.kind === "ready") this.#isReady(place, decodeId<PeerId>(message.peer));
    else if (message.kind === "relayed") {
      if (place.state !== "moving" || this.#isClosing) return true;
      place.state = "relayed";
      place.failures = 0;
      this.#producer.stopSending(place.stream);
    } else if (message.kind === "resume") {
      if (message.sequence > this.#producer.sequence()) return false;
      this.#resumed(place, message.sequence, message.isStuck === true);
    } else return false;
    return true;
  }

  #isReady(parent: Place, peer: PeerId): void {
    for (const child of parent.children) {
      if (child.state !== "asked" || child.stream.info.peer !== peer) continue;
      child.state = "moving";
      child.link.send({ kind: "parent", peer: encodeId(parent.stream.info.peer) });
    }
  }

  #resumed(place: Place, sequence: number, isStuck: boolean): void {
    const { state, parent } = place;
    const nowMs = this.#producer.clock.monotonic();
    if (isStuck && parent !== undefined) parent.unfitUntilMs = nowMs + treeLimits.unfitMs;
    this.#detach(place);
    place.staysUntilMs = nowMs + backoffMs(treeLimits.backoff, ++place.failures, "no-jitter");
    place.state = "direct";
    if (state === "relayed") this.#producer.resumeSending(place.stream, sequence);
  }

  /** Detaches a consumer from its parent, which then stops forwarding items to it. */
  #detach(place: Place): void {
    const { parent } = place;
    if (parent === undefined) return;
    place.parent = undefined;
    parent.children.delete(place);
    const { peer } = place.stream.info;
    const isOther = [...parent.children].some(({ stream }) => stream.info.peer === peer);
    if (!isOther) parent.link.send({ kind: "child", peer: encodeId(peer), gone: true });
  }

  /** Tells a consumer that its parent is gone. */
  #recall(child: Place): void {
    child.parent = undefined;
    if (child.state === "asked") child.state = "direct";
    else child.link.send({ kind: "parent" });
  }

  #review(): void {
    const sequence = this.#producer.sequence();
    const isNews = sequence !== this.#announced; // also once after the last item
    this.#announced = sequence;
    for (const { state, link } of this.#places.values()) {
      if (state === "relayed" && (isNews || this.#wasNews))
        link.send({ kind: "position", sequence });
    }
    this.#wasNews = isNews;
    this.#grow();
  }

  /** Finds parents for the consumers that the producer should not feed itself. */
  #grow(): void {
    const nowMs = this.#producer.clock.monotonic();
    const { degree } = treeLimits;
    const places = [...this.#places.values()];
    const direct = places.filter(({ state }) => state === "direct");
    const staying = direct.filter(({ staysUntilMs }) => staysUntilMs > nowMs).length;
    const movable = direct
      .filter(({ staysUntilMs }) => staysUntilMs <= nowMs)
      .sort((a, b) => b.children.size - a.children.size || a.staysUntilMs - b.staysUntilMs);
    const movers = movable.slice(Math.max(0, degree - staying));
    if (movers.length === 0) return;
    const leaving = new Set(movers);
    const parents = places
      .filter((place) => isFit(place, nowMs) && !leaving.has(place))
      .filter(({ stream }) => this.#producer.mayRelay(stream))
      .map((place) => ({ place, depth: depthOf(place) }))
      .sort((a, b) => a.depth - b.depth)
      .map(({ place }) => place);
    if (places.some(({ stream }) => this.#producer.mayRelay(stream))) this.#reviewsWithoutRelay = 0;
    else if (++this.#reviewsWithoutRelay === treeLimits.reviewsBeforeWarning)
      this.#producer.onNoRelay();
    for (const child of movers) {
      const parent = parents.find((each) => mayFeed(each, child));
      if (parent === undefined) continue;
      child.parent = parent;
      child.state = "asked";
      parent.children.add(child);
      parent.link.send({ kind: "child", peer: encodeId(child.stream.info.peer) });
      if (parent.children.size >= degree) parents.splice(parents.indexOf(parent), 1);
    }
  }
}

/** True if a consumer can take more children: it gets the items itself, and others can dial it. */
function isFit({ state, children, unfitUntilMs, stream }: Place, nowMs: number): boolean {
  const isSteady = state === "direct" || state === "relayed";
  const hasRoom = children.size < treeLimits.degree;
  return isSteady && hasRoom && unfitUntilMs <= nowMs && stream.info.addresses.length > 0;
}

function mayFeed(parent: Place, child: Place): boolean {
  if (parent.stream.info.peer === child.stream.info.peer) return false;
  for (let above: Place | undefined = parent; above !== undefined; above = above.parent) {
    if (above === child) return false;
  }
  return true;
}

function depthOf({ parent }: Place): number {
  return parent === undefined ? 0 : 1 + depthOf(parent);
}
