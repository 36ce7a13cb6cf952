import type { Timer } from "@mosaik/primitives";
import { afterIdle } from "@mosaik/transport/internal";
import { fullLinkStallMs, stallMs, stallWarningMs, turnBytesMax, turnItemsMax } from "../config.ts";
import type { Space } from "../items/outgoing-queue.ts";
import { hasSpace, holdsUp, spaceLeft } from "./lag-policies.ts";
import type { OutgoingStream } from "./outgoing-stream.ts";
import type { ProducerContext } from "./producer-context.ts";
import { SendBudget } from "./send-budget.ts";
import type { Subscribers } from "./subscribers.ts";

/**
 * The result of {@link Producer.trySend}. Only `"sent"` means that the item was queued.
 *
 * - `"full"`: The producer is waiting for slow consumers, `send()` calls are pending, or this turn
 *   of the event loop has already sent 32,768 items or 4 MiB.
 * - `"offline"`: The producer is still waiting for the consumers that `onlineWhen` requires.
 * - `"closed"`: The producer is closed.
 */
export type SendOutcome = "sent" | "full" | "offline" | "closed";

/** How a producer treats the consumers that leave it no space. See {@link holdsUp}. */
type SlowConsumers =
  | { readonly state: "none" }
  /** It waits for them. If it cannot do without them, the timer only warns, and the wait goes on. */
  | { readonly state: "awaited"; readonly timer: Timer }
  /** It has waited long enough, and continues until they have caught up or are disconnected. */
  | { readonly state: "left-behind" };

const none: SlowConsumers = { state: "none" };
const noStreams: ReadonlySet<OutgoingStream> = new Set();
const oneTurn: Space = { itemsLeft: turnItemsMax, bytesLeft: turnBytesMax };

/**
 * Decides whether a producer may send, and which of its slow consumers it gives up. It turns the
 * space in all queues into one budget, so that sending an item looks at no queue.
 */
export class Backpressure {
  /** What may be sent before the next {@link review}. */
  readonly budget = new SendBudget(oneTurn);
  /** Called when {@link outcome} has become `sent` or `closed`: pending sends can be settled. */
  onOutcome: (() => void) | undefined;
  #isTerminated = false;
  readonly #producer: ProducerContext;
  #outcome: SendOutcome = "offline";
  #slow = none;
  /**
   * The slow consumers that the producer no longer waits for. Only they are disconnected when they
   * exceed their limits.
   */
  #overrun: readonly OutgoingStream[] = [];
  /**
   * True if the producer would be online with only the members of its groups, or with no consumer
   * at all.
   */
  #needsNoOthers = false;

  constructor(producer: ProducerContext) {
    this.#producer = producer;
  }

  /** The outcome of sending an item now. */
  get outcome(): SendOutcome {
    return this.#outcome;
  }

  get isTerminated(): boolean {
    return this.#isTerminated;
  }

  /** Leaves no room for further items, also after the producer has closed, so that sends wait instead of failing. */
  terminate(): void {
    this.#isTerminated = true;
  }

  /** Works out the budget and the outcome again. Pending sends may add their items before it returns. */
  review(): void {
    this.#limitBudget();
    const before = this.#outcome;
    const { state } = this.#producer;
    if (this.#isTerminated) this.#outcome = "full";
    else if (state === "online") this.#outcome = this.budget.isLeft ? "sent" : "full";
    else this.#outcome = state;
    if (this.#outcome === before) return;
    if (this.#outcome === "sent" || this.#outcome === "closed") this.onOutcome?.();
  }

  /** Checks whether the producer could do without slow consumers. If that has changed, the next {@link review} begins a new wait. */
  reviewNeeds(): void {
    const { connected, subscribers } = this.#producer;
    const members = subscribers?.groups?.members ?? [];
    const needsNoOthers = connected.isOnlineWith(members.map(({ info }) => info));
    if (needsNoOthers !== this.#needsNoOthers) this.#enter(none);
    this.#needsNoOthers = needsNoOthers;
  }

  /** Trims the queues that may drop items, and disconnects the overrun consumers that exceed their limits. */
  applyLag(subscribers: Subscribers): void {
    const { stats } = this.#producer;
    for (const { queue } of subscribers.passive) queue.trim();
    for (const stream of subscribers.direct) {
      const { queue } = stream;
      const before = queue.dropped;
      if (queue.policy === "drop-oldest" || queue.policy === "latest") queue.trim();
      const trimmed = queue.dropped - before;
      stats.losses.countDropped(stream, trimmed);
      if (trimmed > 0 && queue.policy === "latest") stats.warnOfLostKeys(stream.info.peer);
    }
    for (const stream of this.#overrun) {
      if (!stream.queue.isOverLimit || !subscribers.direct.has(stream)) continue;
      stats.countTooSlow(stream.info.peer);
      stats.losses.end(stream, stream.queue.waiting.items);
      stream.close("too-slow");
    }
  }

  #limitBudget(): void {
    const { connected, demand, subscribers } = this.#producer;
    const consumers = subscribers?.direct ?? noStreams;
    const space = this.#space(consumers);
    this.#overrun = hasSpace(space) ? this.#holdingUp() : [];
    const groups = demand.hasGroups ? subscribers?.groups : undefined;
    this.budget.limitTo(groups?.limit(space, consumers, connected.isOnlineWith([])) ?? space);
  }

  /** Returns the space that the lag policies leave, and begins or ends the wait for slow consumers. */
  #space(consumers: ReadonlySet<OutgoingStream>): Space {
    const space = spaceLeft(consumers, this.#producer.settings.lag.policy !== "drop-oldest");
    // Waiting for our own bandwidth limit is no stall of a consumer.
    if (hasSpace(space) || this.#holdingUp().length === 0) {
      this.#enter(none);
      return space;
    }
    switch (this.#slow.state) {
      case "none":
        this.#enter({ state: "awaited", timer: this.#watchStall() });
        return space;
      case "awaited":
        return space;
      case "left-behind":
        return spaceLeft(consumers, false);
    }
  }

  /**
   * Stops waiting for stuck consumers after a while, if the producer can continue without them.
   * Otherwise it only warns, because the producer would still have to wait for a consumer, and
   * their queues would be lost.
   */
  #watchStall(): Timer {
    const { clock } = this.#producer.environment.context;
    const watched = () => this.#holdingUp();
    const waitMs = watched().some(({ isLinkFull }) => isLinkFull) ? fullLinkStallMs : stallMs;
    const idleMs = this.#needsNoOthers ? waitMs : stallWarningMs;
    return afterIdle(clock, { idleMs, watched }, () => {
      if (this.#needsNoOthers) {
        this.#enter({ state: "left-behind" });
        return this.review();
      }
      const [slow] = watched();
      if (slow !== undefined) this.#producer.stats.warnOfStall(slow.info.peer);
    });
  }

  #holdingUp(): OutgoingStream[] {
    return [...(this.#producer.subscribers?.direct ?? noStreams)].filter(holdsUp);
  }

  #enter(next: SlowConsumers): void {
    if (this.#slow.state === "awaited") this.#slow.timer.cancel();
    this.#slow = next;
  }
}
