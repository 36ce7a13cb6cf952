import type { PeerInfo } from "@mosaik/discovery";
import { idleNameMs } from "@mosaik/discovery/internal";
import {
  type Counter,
  type MeterScope,
  MosaikError,
  type PeerId,
  type Timer,
} from "@mosaik/primitives";
import { detached, OncePerTurn, type PackedForm, waitAtMost } from "@mosaik/primitives/internal";
import type { CloseReason } from "@mosaik/transport";
import { afterIdle, itemCost } from "@mosaik/transport/internal";
import { backlogBytes, blockedMs, drainMs, registrarCount, turnBytes } from "../config.ts";
import { type PublishedTopic, topicsMetrics } from "../diagnostics.ts";
import type { TopicsEnvironment } from "../environment.ts";
import { limitPeerWait } from "../peer-wait.ts";
import { meetRegistrars, offerKinds } from "../registrars.ts";
import { grantFor, type TopicIdentity } from "../rights.ts";
import { PatternMap } from "../subjects.ts";
import { Warnings } from "../warnings.ts";
import type { TopicLink } from "../wire.ts";
import { burstTooLarge, Overflow, type WaitingMessage } from "./overflow.ts";
import { createWait } from "./pace.ts";
import { type StateSnapshot, SubscriberLink } from "./subscriber-link.ts";

const blockedByBurst = "a burst has blocked this process for seconds, and the link has broken";
const closedEarly = "this node has closed before its backlog was sent";

/** The links that want a pattern. */
interface PatternLinks {
  readonly pattern: string;
  /** It is replaced and never changed, because a link can close while a message is being sent to these links. */
  links: readonly SubscriberLink[];
}

/** The state whose changes a publisher sends. */
export interface PublishedState {
  readonly snapshot: StateSnapshot;
  /** The publisher is kept for as long as this returns false. */
  isEmpty(): boolean;
  /** The publisher has been released, and must not be used again. */
  released(): void;
}

interface PublisherInit {
  readonly state: PublishedState | undefined;
  /** When an earlier publisher of the topic on this node last published, in monotonic time. */
  readonly publishedAt: number | undefined;
  /** Called when the publisher has had neither messages nor subscribers for the idle time. */
  unused(publishedAt: number | undefined): void;
}

/** The publishing side of one topic on a node. It sends each message once to every node that has a matching pattern. */
export class Publisher {
  readonly environment: TopicsEnvironment;
  /** A hot reload replaces it. */
  topic: TopicIdentity;
  /** If it is set, the messages are changes of a state. A link that cannot take one is closed, and starts again. */
  readonly snapshot: StateSnapshot | undefined;
  /** Resolves when the subscribers that existed at the start have attached, or are no longer waited for. */
  readonly ready: Promise<void>;
  readonly overflow: Overflow;
  readonly warnings: Warnings;
  readonly #links = new Map<PeerId, SubscriberLink>();
  /** The ids of the packed forms that the links read. It is worked out again after they have changed. */
  #forms: ReadonlySet<string | undefined> | undefined;
  readonly #interests = new PatternMap<PatternLinks>();
  readonly #init: PublisherInit;
  readonly #offer: Disposable;
  readonly #search: Disposable;
  readonly #reviews: Disposable;
  readonly #turnEnd: OncePerTurn;
  readonly #meter: MeterScope;
  readonly #counters: { readonly published: Counter; readonly dropped: Counter };
  /** The first messages, until `ready`. */
  #held: WaitingMessage[] | undefined;
  /** Resolves when no link has to be waited for because of those messages. */
  readonly #heldSent = createWait();
  /** The last result of `#allOf`, which the messages of a burst share. */
  #joint: { readonly waits: readonly Promise<void>[]; readonly all: Promise<void> } | undefined;
  /** Until `ready`: the peers that have attached, or that refuse to. */
  #answered: Set<PeerId> | undefined = new Set();
  /** Called when a link has attached or ended, for whoever waits for that. */
  #onLinksChange: (() => void) | undefined;
  #published = 0;
  #dropped = 0;
  #bytesInTurn = 0;
  #nextTurn: PromiseWithResolvers<void> | undefined;
  /** The end of the last turn in which a message was published, in monotonic time. */
  #publishedAt: number | undefined;
  /** When the burst of this turn reached `turnBytes`, and when a burst last ended after `blockedMs`, in monotonic time. */
  #burstFrom: number | undefined;
  #unblockedAt = Number.NEGATIVE_INFINITY;
  /** When a message was last published or a link last ended, in monotonic time. */
  #usedAt = Number.NEGATIVE_INFINITY;
  #idle: Timer | undefined;
  #isEnding = false;
  #hadOwnSubscriber = false;
  /** True if this node knew no other when it stopped waiting for subscribers, and none has linked since. */
  #isAlone = false;

  constructor(environment: TopicsEnvironment, topic: TopicIdentity, init: PublisherInit) {
    const { context, discovery } = environment;
    this.environment = environment;
    this.topic = topic;
    this.#init = init;
    this.snapshot = init.state?.snapshot;
    this.overflow = new Overflow(environment.overflowing);
    this.#held = init.state === undefined ? [] : undefined;
    this.#offer = discovery.offer(offerKinds.publish, topic.id);
    this.#search = discovery.holdSearch(offerKinds.subscribe, topic.id);
    this.warnings = new Warnings(context, topic);
    this.#turnEnd = new OncePerTurn(context.clock, () => this.#endTurn());
    this.#meter = context.meter.scope();
    this.#counters = {
      published: this.#meter.counter(topicsMetrics.published, topic.name),
      dropped: this.#meter.counter(topicsMetrics.dropped, topic.name),
    };
    this.#reviews = context.gate.onReview(() => {
      for (const link of [...this.#links.values()]) link.review();
    });
    this.ready = detached(() => this.#awaitSubscribers());
  }

  /** True if a link reads this packed form, and messages are no longer held back. */
  wants(formId: string): boolean {
    if (this.#held !== undefined) return false;
    this.#forms ??= new Set([...this.#links.values()].map((link) => link.formId));
    return this.#forms.has(formId);
  }

  /**
   * Copies a message into the queue of each link that wants it. Returns a promise if the caller should wait.
   *
   * @param form - The form of the bytes, if they are packed.
   * @throws `OVERLOADED` if the message would have to wait and there is no room for that. No link gets it then.
   */
  publish(
    subject: string,
    bytes: Uint8Array,
    form?: PackedForm<unknown>,
  ): Promise<void> | undefined {
    const { overflowing, tuning } = this.environment;
    if (overflowing.bytes >= tuning.burstBytes && this.#mustWait(subject)) {
      throw burstTooLarge(this.topic.name, tuning.burstBytes);
    }
    this.#counters.published.add();
    const wait = this.#held
      ? this.#hold(subject, form?.toSuperjson(bytes) ?? bytes)
      : this.#send(subject, bytes, form);
    this.#turnEnd.schedule();
    this.#bytesInTurn += itemCost(subject.length + bytes.byteLength);
    if (this.#bytesInTurn < turnBytes) return wait;
    this.#burstFrom ??= this.environment.context.clock.monotonic();
    if (wait !== undefined) return wait;
    this.#nextTurn ??= Promise.withResolvers();
    return this.#nextTurn.promise;
  }

  /** Takes the link of a subscriber, in place of an earlier link of the same peer. */
  accept(link: TopicLink, info: PeerInfo, formId: string | undefined): SubscriberLink {
    const earlier = this.#links.get(link.peer);
    const accepted = new SubscriberLink(this, link, info, formId);
    this.#links.set(link.peer, accepted);
    this.#forms = undefined;
    this.#isAlone = false;
    earlier?.close("cancelled");
    if (this.#isEnding) accepted.end();
    return accepted;
  }

  /** Notes that a subscriber has told its patterns, or will not tell them. */
  attached(peer: PeerId): void {
    this.#answered?.add(peer);
    this.#onLinksChange?.();
  }

  /** Forgets a link that has closed. */
  detach(link: SubscriberLink, reason: CloseReason): void {
    if (this.#links.get(link.peer) !== link) return;
    this.#links.delete(link.peer);
    this.#forms = undefined;
    this.#usedAt = this.environment.context.clock.monotonic();
    if (reason.name === "not-allowed") this.warnRefused(link.peer, ">");
    if (reason.by === "remote") this.#answered?.add(link.peer);
    this.#onLinksChange?.();
  }

  addInterest(pattern: string, link: SubscriberLink): void {
    const interest = this.#interests.get(pattern);
    if (interest === undefined) this.#interests.set(pattern, { pattern, links: link.alone });
    else interest.links = interest.links.concat(link);
  }

  removeInterest(pattern: string, link: SubscriberLink): void {
    const interest = this.#interests.get(pattern);
    if (interest === undefined) return;
    interest.links = interest.links.filter((other) => other !== link);
    if (interest.links.length === 0) this.#interests.delete(pattern);
  }

  /** The nodes that have a pattern which matches a subject. */
  subscribersOf(subject: string): PeerId[] {
    const links = this.#interests.match(subject).flatMap(({ links }) => links);
    return [...new Set(links.map(({ peer }) => peer))];
  }

  /** Counts a message that a link does not get, for each of the link's patterns that it matches. */
  drop(link: SubscriberLink, subject: string): void {
    this.#dropped++;
    this.#counters.dropped.add();
    if (this.snapshot !== undefined) return link.close("too-slow");
    for (const { pattern } of this.#interests.match(subject)) link.countDropped(pattern);
  }

  /** How long ago a message was last sent. It is rounded down, so that a subscriber never overlooks a loss. */
  idleTime(): { idleMs?: number } {
    const now = this.environment.context.clock.monotonic();
    const ownAt = this.#turnEnd.isScheduled ? now : (this.#publishedAt ?? now);
    const publishedAt = this.#published === 0 ? this.#init.publishedAt : ownAt;
    return publishedAt === undefined ? {} : { idleMs: Math.floor(now - publishedAt) };
  }

  /** The error for the publishes that wait for a link which has just broken, if a burst is the likely cause. */
  blameBurst(peer: PeerId): Error | undefined {
    const now = this.environment.context.clock.monotonic();
    const isBlocked = now - (this.#burstFrom ?? now) >= blockedMs;
    if (!isBlocked && now - this.#unblockedAt >= blockedMs) return undefined;
    return this.#unknownOutcome(peer, blockedByBurst);
  }

  /** Logs that a subscriber does not accept this node's messages for a pattern. */
  warnRefused(peer: PeerId, pattern: string): void {
    this.warnings.warn(
      "a subscriber discards the messages of this node: it must match allow.publish, and have the grant if the network checks grants",
      { peer, grant: grantFor(this.topic, "publish", pattern) },
    );
  }

  /** Notes that this node has subscribed to the topic itself, so that it may well be meant to run alone. */
  noteOwnSubscriber(): void {
    this.#hadOwnSubscriber = true;
  }

  /** Logs that mDNS has found nobody for the messages. No subscriber can notice that, because none knows this node. */
  warnIfAlone(): void {
    const { context, discovery } = this.environment;
    const isStillAlone = this.#isAlone && discovery.catalog.value.peers.size === 0;
    if (!context.isDiscovering || !isStillAlone || this.#hadOwnSubscriber) return;
    this.warnings.warn(
      "this node closes without having found another by mDNS, so nobody has received its messages: check the network's name, or pass seeds",
      { published: this.#published },
    );
  }

  describe(): PublishedTopic {
    const links = [...this.#links].map(([peer, link]) => [peer, link.describe()]);
    return {
      name: this.topic.name,
      kind: this.topic.kind,
      published: this.#published + (this.#held?.length ?? 0),
      dropped: this.#dropped,
      subscribers: Object.fromEntries(links),
    };
  }

  /** Sends what is queued, and waits until the subscribers have confirmed it or their links make no progress. */
  async close(): Promise<void> {
    const { context, tuning } = this.environment;
    // Presence holds nothing back, and its entries must leave at once.
    if (this.#held !== undefined) {
      // Distant registrars and subscribers may each need `connectWaitMs`, but time must remain for sending.
      const spareMs = context.lifecycle.limitMs(2 * tuning.connectWaitMs + drainMs) - drainMs;
      const waitMs = Math.max(spareMs, context.lifecycle.limitMs(drainMs));
      await waitAtMost(context.clock, waitMs, this.ready);
    }
    this.#release();
    this.#isEnding = true;
    this.#idle?.cancel();
    this.#offer[Symbol.dispose]();
    this.#search[Symbol.dispose]();
    for (const link of [...this.#links.values()]) link.end();
    const watched = () => this.#links.values();
    await this.#until(
      () => this.#links.size === 0,
      (giveUp) =>
        afterIdle(context.clock, { idleMs: drainMs, watched, limit: context.lifecycle }, giveUp),
    );
    this.#reviews[Symbol.dispose]();
    this.#meter[Symbol.dispose]();
    for (const link of [...this.#links.values()]) {
      const message = "the node closes before a subscriber has confirmed its last messages";
      this.warnings.warn(message, { peer: link.peer, ...link.describe() });
      // Closing the link would settle the calls that wait for it.
      if (context.lifecycle.isTerminating) continue;
      link.close("going-away", this.#unknownOutcome(link.peer, closedEarly));
    }
  }

  #unknownOutcome(peer: PeerId, cause: string): Error | undefined {
    // The next link brings a state again, so nothing of it is lost.
    if (this.snapshot !== undefined) return undefined;
    const message = `the node ${this.environment.context.names.of(peer)} may lack a message of the topic "${this.topic.name}", because ${cause}: await each publish, or publish in smaller bursts`;
    return new MosaikError("UNKNOWN_OUTCOME", message);
  }

  #mustWait(subject: string): boolean {
    if (this.#held !== undefined) return true;
    return this.#interests
      .match(subject)
      .some(({ links }) => links.some(({ admission }) => admission === "defer"));
  }

  /** `held` is the same message, if it is in the overflow already. */
  #send(
    subject: string,
    bytes: Uint8Array,
    form: PackedForm<unknown> | undefined,
    held?: WaitingMessage,
  ): Promise<void> | undefined {
    const number = ++this.#published;
    let waiting = held;
    // A packed value is converted at most once. The overflow, which all links share, holds only converted values.
    let unpacked: Uint8Array | undefined;
    let waits: Promise<void>[] | undefined;
    for (const { links } of this.#interests.match(subject)) {
      for (const link of links) {
        if (link.lastMessage === number) continue;
        link.lastMessage = number;
        let wait: Promise<void> | undefined;
        switch (link.admission) {
          case "send":
            if (form === undefined || form.id === link.formId) wait = link.send(subject, bytes);
            else {
              unpacked ??= form.toSuperjson(bytes);
              wait = link.send(subject, unpacked);
            }
            break;
          case "defer":
            unpacked ??= form?.toSuperjson(bytes);
            waiting ??= this.overflow.add(subject, unpacked ?? bytes);
            wait = link.defer(waiting);
            break;
          case "drop":
            this.drop(link, subject);
        }
        if (wait === undefined) continue;
        waits ??= [];
        waits.push(wait);
      }
    }
    return waits && this.#allOf(waits);
  }

  #allOf(waits: readonly Promise<void>[]): Promise<void> {
    const last = this.#joint;
    const isSame = (wait: Promise<void>, at: number): boolean => wait === waits[at];
    if (last?.waits.length === waits.length && last.waits.every(isSame)) return last.all;
    const { promise: all, resolve, reject } = createWait();
    Promise.all(waits).then(() => resolve(), reject);
    this.#joint = { waits, all };
    return all;
  }

  #hold(subject: string, bytes: Uint8Array): Promise<void> | undefined {
    const message = this.overflow.add(subject, bytes);
    message.holders++;
    this.#held?.push(message);
    return this.overflow.bytes > backlogBytes ? this.#heldSent.promise : undefined;
  }

  #release(): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    const waits = new Set<Promise<void>>();
    for (const message of held) {
      const wait = this.#send(message.subject, message.bytes, undefined, message);
      if (wait !== undefined) waits.add(wait);
      this.overflow.release(message);
    }
    this.#heldSent.resolve(this.#allOf([...waits]));
    if (held.length > 0) this.#turnEnd.schedule();
  }

  async #awaitSubscribers(): Promise<void> {
    const { discovery } = this.environment;
    const missing = (): PeerId[] =>
      discovery.catalog.value
        .offering(offerKinds.subscribe, this.topic.id)
        .flatMap(({ peer }) => (this.#answered?.has(peer) ? [] : peer));
    await meetRegistrars(this.environment, this.topic, offerKinds.subscribe);
    if (!this.#isEnding) {
      // Subscribers link when they see the offer. Gossip brings it to all, but a few are faster told directly.
      for (const peer of missing().slice(0, registrarCount)) discovery.sync(peer).catch(() => {});
      using _ = discovery.catalog.subscribe(() => this.#onLinksChange?.());
      await this.#until(
        () => missing().length === 0,
        (giveUp) =>
          limitPeerWait(
            this.environment,
            (mayAnswer) => !this.#isEnding && missing().some(mayAnswer),
            giveUp,
          ),
      );
    }
    this.#isAlone = discovery.catalog.value.peers.size === 0;
    this.#answered = undefined;
    this.#release();
    if (this.#isEnding) return;
    const watched = () => [{ stalledMs: this.#unusedMs() }];
    this.#idle = afterIdle(this.environment.context.clock, { idleMs: idleNameMs, watched }, () =>
      this.#init.unused(this.#publishedAt),
    );
  }

  #unusedMs(): number {
    const { context, discovery } = this.environment;
    const isUsed =
      this.#links.size > 0 ||
      this.#turnEnd.isScheduled ||
      this.#init.state?.isEmpty() === false ||
      // A subscriber that cannot link at present must still learn what it has missed.
      discovery.catalog.value.offering(offerKinds.subscribe, this.topic.id).length > 0;
    return isUsed ? 0 : context.clock.monotonic() - this.#usedAt;
  }

  async #until(isDone: () => boolean, limit: (giveUp: () => void) => Timer): Promise<void> {
    if (isDone()) return;
    const done = Promise.withResolvers<void>();
    const check = (): void => void (isDone() && done.resolve());
    this.#onLinksChange = check;
    const timer = limit(done.resolve);
    await done.promise;
    timer.cancel();
    if (this.#onLinksChange === check) this.#onLinksChange = undefined;
  }

  #endTurn(): void {
    this.#publishedAt = this.environment.context.clock.monotonic();
    this.#usedAt = this.#publishedAt;
    const burstMs = this.#publishedAt - (this.#burstFrom ?? this.#publishedAt);
    if (burstMs >= blockedMs) this.#unblockedAt = this.#publishedAt;
    this.#burstFrom = undefined;
    this.#bytesInTurn = 0;
    this.#nextTurn?.resolve();
    this.#nextTurn = undefined;
  }
}
