import type { PeerEntry, PeerInfo, PeerPredicate } from "@mosaik/discovery";
import type { EntryVersion } from "@mosaik/discovery/internal";
import type { PeerId, Timer } from "@mosaik/primitives";
import { invariant } from "@mosaik/primitives/internal";
import { retryTimings } from "../config.ts";
import type { StreamPosition } from "../items/start.ts";
import { hasSameContent, withRoundTrip } from "../peers/connected-peers.ts";
import type { RefusalReason } from "../wire.ts";
import {
  type ConsumerContext,
  IncomingStream,
  type IncomingStreamEvents,
  SequenceTracker,
} from "./incoming-stream.ts";
import { remainingWindow } from "./remaining-window.ts";
import { SubscribeRetry } from "./subscribe-retry.ts";

/** The consumer that a {@link Subscription} belongs to. */
export interface SubscribingConsumer extends ConsumerContext {
  /** Filter for producers. */
  readonly matchesPeers: PeerPredicate;
  /** True while an asynchronous rule has not decided about a producer. */
  isUndecided(producer: PeerInfo): boolean;
  /** Where an earlier consumer has stopped, if this consumer continues from there. */
  readonly position: StreamPosition | undefined;
  /**
   * True if a matching producer is among the `best`, or if the consumer does not use that option.
   */
  isChosen(producer: PeerInfo, isSubscribed: boolean): boolean;
  /** Called when a producer has reported how many consumers it has. */
  onLoad(producer: PeerId, consumers: number, isSubscribed: boolean): void;
  /**
   * Called when a producer begins or ceases to be both subscribed and online. Returns true if it
   * takes the place of another of the `best`.
   */
  onActive(producer: PeerId, isActive: boolean): boolean;
  /** True while at least `best` producers are subscribed and online. */
  hasEnoughActive(): boolean;
  /**
   * Reserves a slot for an attempt. If no slot is free, all producers are reviewed as soon as a
   * slot is freed.
   */
  acquireSlot(): boolean;
  /** Called when an attempt succeeded. */
  onSubscribed(subscription: Subscription, stream: IncomingStream): void;
  /** Called when the application has caught up with a producer. */
  onCaughtUp(): void;
  /** Called when an attempt failed or the subscription ended. */
  onEnd(subscription: Subscription, stream: IncomingStream): void;
}

/** A consumer's subscription to one producer, including the attempts to establish it again. */
export class Subscription implements IncomingStreamEvents {
  wasPassedOver = false;
  withdrawnIn: EntryVersion | undefined;
  /**
   * True from when the producer fails or says that it is offline, until it is subscribed and online.
   * Only a consumer that is passive or has `best` keeps track of this.
   */
  isUnavailable = false;
  readonly #consumer: SubscribingConsumer;
  readonly #retry: SubscribeRetry;
  readonly #tracker = new SequenceTracker();
  readonly #peer: PeerId;
  /** The producer's last catalog entry. It takes kilobytes, so a subscription that is over does not keep it. */
  #entry: PeerEntry | undefined;
  /** True while the producer is in the catalog. */
  #isOffered = false;
  /** Result of the `peers` rule before there was a link. */
  #isWanted = false;
  /** True if one of the two ends turned the other down. Items that were sent meanwhile were not meant for this consumer. */
  #isTurnedDown = false;
  #waitingSinceMs: number;
  #stream: IncomingStream | undefined;
  /** Former streams with items that the application has not taken. */
  #former: IncomingStream[] = [];
  #timer: Timer | undefined;

  constructor(consumer: SubscribingConsumer, peer: PeerId) {
    const { context } = consumer.environment;
    this.#consumer = consumer;
    this.#peer = peer;
    this.#waitingSinceMs = consumer.startedAtMs;
    this.#retry = new SubscribeRetry(retryTimings, context.random);
    const position = consumer.position?.get(peer);
    if (position !== undefined) this.#tracker.resume(position.incarnation, position.sequence);
  }

  /** The stream of items, if the subscription is established. */
  get stream(): IncomingStream | undefined {
    return this.#stream?.subscribed === true ? this.#stream : undefined;
  }

  /** The items of this producer that are known to be lost, also in earlier subscriptions. */
  get gaps(): number {
    return this.#tracker.gaps;
  }

  get waitingSinceMs(): number {
    return this.#waitingSinceMs;
  }

  /** True if the subscription is kept only to remember the position in the producer's items. */
  get isOver(): boolean {
    return !this.#isOffered && this.#stream === undefined;
  }

  /** True if the subscription continues although the catalog no longer shows the producer's offer. */
  get outlivesOffer(): boolean {
    return !this.#isOffered && this.#stream !== undefined;
  }

  /** Reason why there is no subscription, while the producer is in the catalog. */
  get refusal(): RefusalReason | undefined {
    const { state } = this.#retry;
    if (!this.#isOffered || state.state === "subscribed") return undefined;
    if (!this.#isWanted) return "not-wanted";
    return state.state === "waiting" ? state.reason : undefined;
  }

  /** True if this producer has earlier items that the application will get but has not read yet. */
  get isBehind(): boolean {
    if (this.#former.some(({ waiting, isCaughtUp }) => waiting > 0 && !isCaughtUp)) return true;
    if (this.stream !== undefined) return !this.stream.isCaughtUp;
    if (this.isUnavailable && this.#consumer.hasEnoughActive()) return false; // it has been replaced
    const { refusal } = this;
    if (refusal === "not-wanted") return this.#consumer.isUndecided(this.info);
    return this.#isOffered && refusal !== "not-allowed" && refusal !== "incompatible";
  }

  /** The producer's catalog entry and round-trip time. */
  get info(): PeerInfo {
    invariant(this.#entry !== undefined, "the producer is in the catalog or has a stream");
    return this.infoFor(this.#entry);
  }

  /** Like {@link info}, for a producer that has appeared in the catalog since the last {@link update}. */
  infoFor(entry: PeerEntry): PeerInfo {
    const known = this.#consumer.environment.discovery.info(this.#peer);
    return withRoundTrip(known ?? entry, known?.rttMs ?? this.#stream?.rttMs);
  }

  /**
   * Reviews the subscription with the producer's current catalog entry. `areOwnClaimsNew` is true
   * if this node's tags, tickets or clock have changed, so that a producer may now accept it.
   */
  update(entry: PeerEntry, areOwnClaimsNew: boolean): void {
    const mayAcceptNow = areOwnClaimsNew && this.refusal === "not-allowed";
    const before = this.#isOffered ? this.#entry : undefined;
    const isChanged = mayAcceptNow || before === undefined || !hasSameContent(before, entry);
    if (isChanged) this.#retry.outdate();
    const wasWanted = this.#isWanted;
    this.#entry = entry;
    this.#isOffered = true;
    this.withdrawnIn = undefined;
    const { info } = this;
    const { matchesPeers } = this.#consumer;
    if (this.#stream?.rttMs !== undefined) {
      const isSubscribed = this.stream !== undefined;
      const isWanted = matchesPeers(info) && this.#isChosen(info, isSubscribed);
      if (!isWanted) this.#stream.close("not-wanted");
      return;
    }
    // While the round-trip time is unknown, try any peer that would match with the best possible
    // time.
    const isPossible =
      matchesPeers(info) || (info.rttMs === undefined && matchesPeers(withRoundTrip(entry, 0)));
    this.#isWanted = isPossible && this.#isChosen(info, false);
    if (!this.#isWanted && !this.#consumer.isUndecided(info)) this.#isTurnedDown = true;
    if (this.#isWanted) this.#subscribe(isChanged || !wasWanted);
    else this.#stream?.close("not-wanted");
  }

  /**
   * Stops retrying because the producer left the catalog. An established subscription continues, so
   * that items in flight arrive.
   */
  withdraw(): void {
    // A node that is merely unreachable leaves the catalog as a whole.
    const { peers } = this.#consumer.environment.discovery.catalog.value;
    this.withdrawnIn = peers.get(this.#peer)?.version ?? this.withdrawnIn;
    this.#isOffered = false;
    this.#waitAgain();
    this.#retry.withdraw();
    this.#timer?.cancel();
    this.#timer = undefined;
    if (this.isOver) this.#entry = undefined;
  }

  /** Ends the subscription. */
  close(): void {
    this.withdraw();
    this.#stream?.close("not-wanted");
  }

  /** Lets the producer know that a recorder's log has dealt with all items of a run before a sequence. */
  confirmAppended(incarnation: string, sequence: number): void {
    this.#tracker.markAppended(incarnation, sequence);
    this.stream?.confirmLater();
  }

  onLoad(consumers: number, isSubscribed: boolean): void {
    this.#consumer.onLoad(this.#peer, consumers, isSubscribed);
  }

  onOpen(): boolean {
    const { info } = this;
    return this.#consumer.matchesPeers(info) && this.#isChosen(info, false);
  }

  #isChosen(info: PeerInfo, isSubscribed: boolean): boolean {
    if (this.#consumer.isChosen(info, isSubscribed)) return true;
    this.wasPassedOver = true;
    this.#isWanted = false; // so that it is tried at once when it is chosen again
    return false;
  }

  onOnline(isOnline: boolean): boolean {
    this.isUnavailable = !isOnline;
    return this.#consumer.onActive(this.#peer, isOnline);
  }

  onSubscribed(stream: IncomingStream): void {
    this.wasPassedOver = false;
    this.#retry.succeed(this.#now());
    if (this.#tracker.appended > 0) stream.confirmLater(); // the last confirmation may have been lost with its link
    this.#consumer.onSubscribed(this, stream);
  }

  onCaughtUp(): void {
    this.#consumer.onCaughtUp();
  }

  onLateAcknowledge(): void {
    this.#former = this.#former.filter(({ waiting }) => waiting > 0);
    // A producer that is gone will not send the rest of its backlog.
    if (this.isOver && this.#former.length === 0) this.onCaughtUp();
    if (this.#stream === undefined && this.#isOffered && this.#isWanted) this.#subscribe(false);
  }

  onEnd(stream: IncomingStream, reason: RefusalReason): void {
    this.#stream = undefined;
    if (stream.waiting > 0) this.#former.push(stream);
    if (this.#consumer.request.asksOnline) this.isUnavailable = this.#isWanted;
    this.#consumer.onActive(this.#peer, false);
    if (reason === "not-wanted" || reason === "not-allowed") this.#isTurnedDown = true;
    this.#retry.end(this.#now(), reason);
    if (this.#isOffered) this.#scheduleRetry();
    else this.#retry.withdraw();
    this.#consumer.onEnd(this, stream);
    if (this.isOver) this.#entry = undefined;
  }

  #subscribe(isChanged: boolean): void {
    if (!this.#isOffered) return; // a rule of the application may just have closed the consumer
    if (this.#stream !== undefined || !this.#retry.isDue(this.#now(), isChanged)) return;
    const held = this.#former.reduce((sum, { waiting }) => sum + waiting, 0);
    const window = remainingWindow(this.#consumer.request.window, held);
    if (window === undefined || !this.#consumer.acquireSlot()) return;
    this.#timer?.cancel();
    this.#retry.start();
    this.#waitAgain();
    this.#stream = new IncomingStream(this.#consumer, this.#peer, window, this.#tracker, this);
  }

  /** After a refusal, only the time from now on counts as waiting for the producer. */
  #waitAgain(): void {
    if (this.#isTurnedDown) this.#waitingSinceMs = Math.max(this.#waitingSinceMs, this.#now());
    this.#isTurnedDown = false;
  }

  #scheduleRetry(): void {
    this.#timer?.cancel();
    const { state } = this.#retry;
    if (state.state !== "waiting") return;
    const ms = Math.max(1, state.until - this.#now());
    this.#timer = this.#consumer.environment.context.clock.after(ms, () => {
      if (!this.#isOffered || !this.#isWanted) return;
      if (this.#retry.isDue(this.#now(), false)) this.#subscribe(false);
      else this.#scheduleRetry(); // the timer fired early
    });
  }

  #now(): number {
    return this.#consumer.environment.context.clock.monotonic();
  }
}
