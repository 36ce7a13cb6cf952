import type { Counter, LogFacts, MeterScope, PeerId } from "@mosaik/primitives";
import { OncePerTurn, RecentRate } from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import { losingConsumersMax, refusedMax, stateErrorIntervalMs } from "../config.ts";
import { type ProducedStream, streamsMetrics } from "../diagnostics.ts";
import { formatLagChoice } from "../items/lag-choice.ts";
import { LossCount } from "../losses/loss-count.ts";
import { LossWatch } from "../losses/loss-watch.ts";
import type { SubscriptionInfo } from "../peers/connected-peers.ts";
import { ConsumerLosing, GroupLosing } from "../problems.ts";
import type { LiveGroup } from "./assigning/live-group.ts";
import type { MemberStream } from "./assigning/member-stream.ts";
import { ConsumerLosses } from "./consumer-losses.ts";
import { ItemAges } from "./item-ages.ts";
import type { UnservedItems } from "./keeping/kept-items.ts";
import type { OutgoingStream } from "./outgoing-stream.ts";

/** Metrics and events of a producer, and the consumers that it refused. */
export class ProducerStats {
  readonly #context: ServiceContext;
  readonly #stream: string;
  readonly #meter: MeterScope;
  readonly #items: Counter;
  readonly #rate: RecentRate;
  readonly ages: ItemAges;
  /** Bytes of the produced items, without framing. */
  readonly bytes: Counter;
  /** The most recently refused consumers, each with the wall-clock time and the reason. */
  readonly #refused = new Map<PeerId, { readonly at: number; readonly reason: string }>();
  #measurement: OncePerTurn | undefined;
  /** The warnings that are logged only once, and have been. */
  readonly #warned = new Set<string>();
  #stateFailedAtMs = Number.NEGATIVE_INFINITY;
  #hasAccepted = false;
  readonly #lost: LossCount;
  readonly losses: ConsumerLosses;
  /** The consumer groups that have lost items, by name. The problem outlasts a group that is given up. */
  readonly #losingGroups = new Map<string, LossWatch>();
  /** The nodes whose consumers were disconnected for lag, the most recent last. The problem outlasts the subscription. */
  readonly #losingConsumers = new Map<PeerId, LossWatch>();
  #refusedSends = 0;
  #refusedSendsCounter: Counter | undefined;

  constructor(context: ServiceContext, meter: MeterScope, stream: string, startedAtMs: number) {
    this.#meter = meter;
    this.#context = context;
    this.#stream = stream;
    this.#lost = new LossCount(context.clock);
    this.losses = new ConsumerLosses(context.clock, this.#lost);
    this.#rate = new RecentRate(startedAtMs);
    this.ages = new ItemAges(context.clock);
    this.#items = meter.counter(streamsMetrics.itemsProduced, stream);
    this.bytes = meter.counter(streamsMetrics.bytesProduced, stream);
  }

  countProduced(items: number): void {
    this.#items.add(items);
    const nowMs = this.#context.clock.monotonic();
    this.#rate.add(items, nowMs);
    this.ages.add(items, nowMs);
  }

  /** The items per second in the last few seconds. */
  get recentPerSecond(): number {
    return this.#rate.perSecond(this.#context.clock.monotonic());
  }

  get refused(): ProducedStream["refused"] {
    return Object.fromEntries(this.#refused);
  }

  get lost(): ProducedStream["lost"] {
    return this.#lost.figures;
  }

  /** Counts items that a consumer group will never handle, and reports that as a problem. */
  countGroupLoss(group: LiveGroup, items: number): void {
    if (items === 0) return;
    this.#lost.add(items);
    group.stats.countLost(items);
    (this.#losingGroups.get(group.name) ?? this.#watchLosses(group.name)).record();
  }

  #watchLosses(group: string): LossWatch {
    for (const [name, { isReporting }] of this.#losingGroups) {
      if (!isReporting) this.#losingGroups.delete(name);
    }
    const message =
      "data loss: the producer has dropped items of a consumer group whose workers were too slow or away";
    const watch = new LossWatch(
      this.#context,
      GroupLosing,
      { stream: this.#stream, group },
      message,
    );
    this.#losingGroups.set(group, watch);
    return watch;
  }

  /** Ends the problems of groups and consumers that have lost items, because the producer has closed. */
  clearProblems(): void {
    for (const watch of this.#losingGroups.values()) watch[Symbol.dispose]();
    for (const watch of this.#losingConsumers.values()) watch[Symbol.dispose]();
  }

  /** The number of calls of `trySend()` that did not send their item. */
  get refusedSends(): number {
    return this.#refusedSends;
  }

  countRefusedSend(): void {
    this.#refusedSends++;
    this.#refusedSendsCounter ??= this.#meter.counter(streamsMetrics.sendsRefused, this.#stream);
    this.#refusedSendsCounter.add();
  }

  /** Counts a consumer that is disconnected for lag, and reports its loss as a problem. */
  countTooSlow(consumer: PeerId): void {
    this.#meter.counter(streamsMetrics.tooSlow, this.#stream).add();
    if (this.#context.names.isTool(consumer)) return;
    this.#emit("stream.too-slow", { consumer });
    const watch = this.#losingConsumers.get(consumer) ?? this.#watchConsumer(consumer);
    this.#losingConsumers.delete(consumer);
    this.#losingConsumers.set(consumer, watch);
    watch.record();
  }

  #watchConsumer(peer: PeerId): LossWatch {
    for (const [oldest, watch] of this.#losingConsumers) {
      if (this.#losingConsumers.size < losingConsumersMax) break;
      watch[Symbol.dispose]();
      this.#losingConsumers.delete(oldest);
    }
    const facts = { stream: this.#stream, consumer: this.#context.names.of(peer), peer };
    const message =
      "data loss: the producer has disconnected a consumer that was too slow, and dropped its items";
    return new LossWatch(this.#context, ConsumerLosing, facts, message);
  }

  /** Logs the items that a closing producer has not sent to a consumer that wants all of them. */
  reportGivenUp(consumer: PeerId, items: number): void {
    const message =
      "data loss: the producer closed before a consumer had taken its last items, and has given them up: await flush() before close(), or use an event log";
    this.#context.log.child(this.#stream).error(message, { consumer, items });
  }

  /** Logs the items that a closing producer has kept for a consumer that is away, of which the first may have arrived. */
  reportUnserved({ consumer, items, isLoss }: UnservedItems): void {
    const log = this.#context.log.child(this.#stream);
    const what =
      "the producer closed while a consumer was away, and has given up the items that it kept for it";
    const remedy = "if they must arrive, use work() with requiredGroups, or an event log";
    if (isLoss) log.error(`data loss: ${what}: ${remedy}`, { consumer, items });
    else log.warn(`${what}, which were sent but not confirmed: ${remedy}`, { consumer, items });
  }

  /** Warns of consumers that had not confirmed the last item when the producer closed. */
  warnOfUnfinished(consumers: readonly PeerId[]): void {
    if (consumers.length === 0) return;
    const message =
      "the producer closed before all consumers had its last items, which may be lost: await flush() first, or increase closeTimeoutMs";
    this.#context.log.child(this.#stream).warn(message, { consumers });
  }

  /**
   * Warns that the recent items end without having reached anybody, or the known `consumers` that never came. The
   * catalog does not show whether those are late or prefer other producers.
   */
  warnOfUnserved(consumers: readonly PeerId[]): void {
    if (this.#hasAccepted && consumers.length === 0) return;
    const whom = this.#hasAccepted ? "all known consumers" : "any consumer";
    const message = `the producer closed before ${whom} had subscribed, and its recent items are gone: if they must arrive, make send() wait for the consumers with onlineWhen, or use an event log`;
    this.#context.log.child(this.#stream).warn(message, { consumers });
  }

  /** Counts the items of a consumer group that the producer gives up, because it closes or the group seems abandoned. */
  countUnfinished(group: LiveGroup, items: number, cause: "closed" | "abandoned"): void {
    if (items === 0) return;
    this.countGroupLoss(group, items);
    const message =
      "data loss: the producer closed, or a consumer group had no members for too long, before the group had finished its items: await flush() before close(), or use an event log";
    const level = cause === "closed" ? "error" : "warn";
    this.#context.log.child(this.#stream)[level](message, { group: group.name, items });
  }

  /** Counts the items that a slow consumer group loses because the producer does not wait for it, and warns once. */
  countOverrun(group: LiveGroup, items: number): void {
    if (items === 0) return;
    this.countGroupLoss(group, items);
    const message =
      "data loss: the queue of a consumer group is full, and its oldest items are dropped so that the stream can go on: add members, make the producer wait for the group by naming it in requiredGroups, or use an event log";
    this.#warnOnce(message, { group: group.name });
  }

  /** Counts the items that were queued or in flight for a consumer with `wait` when its node closed, and warns. */
  countLeftBehind(stream: OutgoingStream, items: number): void {
    if (items === 0) return;
    const consumer = stream.info.peer;
    this.losses.count(stream, items);
    const message =
      'data loss: the node of a consumer closed before it had received all items, and the policy "wait" does not keep them for its return: use work() with requiredGroups, or an event log';
    this.#context.log.child(this.#stream).warn(message, { consumer, items });
  }

  /** Counts the items that a recorder with `wait` has left behind, and that no other recorder has come for. */
  countUnrecorded(stream: OutgoingStream, items: number): void {
    if (items <= 0) return;
    const recorder = stream.info.peer;
    this.losses.count(stream, items);
    const message =
      "data loss: the node of a recorder closed before it had received all items, and no other recorder has come for them: run a second recorder, or append to the log instead of sending";
    this.#context.log.child(this.#stream).warn(message, { recorder, items });
  }

  /** Warns once that the producer is waiting for a consumer. */
  warnOfStall(consumer: PeerId): void {
    const message =
      "the producer waits for a consumer that hardly reads: if it sends to a next stage, look at that stage first; otherwise read faster, or use another lag policy";
    this.#warnOnce(message, { consumer });
  }

  /**
   * Warns once that the newest items of all keys do not fit into the queue of a consumer with
   * `latestBy`.
   */
  warnOfLostKeys(consumer: PeerId): void {
    const message =
      "data loss: a consumer with latestBy has more keys waiting than its queue holds, or one with another schema more items, and the oldest are dropped: increase lag.maxItems or lag.maxBytes";
    this.#warnOnce(message, { consumer });
  }

  /** Logs why a consumer did not get an initial state, unless such an error was logged recently. */
  reportFailedState(consumer: PeerId, error: unknown): void {
    const now = this.#context.clock.monotonic();
    if (now < this.#stateFailedAtMs + stateErrorIntervalMs) return;
    this.#stateFailedAtMs = now;
    const message =
      "`initialState` threw an error, or returned an invalid item or too many items, so a consumer gets nothing until it succeeds";
    this.#context.log.child(this.#stream).error(message, { consumer, error });
  }

  /** Counts the items that a member of a consumer group left to the others. */
  countReturned({ info, group }: MemberStream, items: number): void {
    if (items === 0) return;
    this.#meter.counter(streamsMetrics.itemsReturned, this.#stream).add(items);
    this.#emit("stream.returned", { consumer: info.peer, group, items: String(items) });
  }

  /**
   * Updates the number of items that members of groups have not acknowledged, at the end of this turn.
   * The `read` function of the first call is kept for all later calls.
   */
  measureUnacknowledged(read: () => number): void {
    this.#measurement ??= new OncePerTurn(this.#context.clock, () =>
      this.#meter.gauge(streamsMetrics.itemsUnacknowledged, this.#stream).set(read()),
    );
    this.#measurement.schedule();
  }

  setConsumers(count: number): void {
    this.#meter.gauge(streamsMetrics.consumers, this.#stream).set(count);
  }

  accept({ info: { peer: consumer }, isPassive }: OutgoingStream | MemberStream): void {
    if (!isPassive) this.#hasAccepted = true;
    this.#refused.delete(consumer);
    if (!this.#context.names.isTool(consumer)) this.#emit("stream.subscribed", { consumer });
  }

  refuse(consumer: PeerId, reason: string): void {
    this.#refused.delete(consumer);
    this.#refused.set(consumer, { at: this.#context.clock.now(), reason });
    const [oldest] = this.#refused.keys();
    if (this.#refused.size > refusedMax && oldest !== undefined) this.#refused.delete(oldest);
    this.#context.meter.counter(streamsMetrics.refusals, reason).add();
    this.#emit("stream.refused", { consumer, reason });
  }

  warnOfIncompatible(consumer: PeerId): void {
    const message = "a consumer cannot decode this stream: use the same definition on both nodes";
    this.#context.log.child(this.#stream).warn(message, { consumer });
  }

  #warnOnce(message: string, facts: LogFacts): void {
    if (this.#warned.has(message)) return;
    this.#warned.add(message);
    this.#context.log.child(this.#stream).warn(message, facts);
  }

  #emit(name: string, facts: Readonly<Record<string, string>>): void {
    this.#context.diagnostics.emit(name, { stream: this.#stream, ...facts });
  }
}

/** Returns the statistics of one subscription of a producer. */
export function figuresOf({
  queue,
  backlogs,
  isPassive,
  uptimeMs,
}: OutgoingStream | MemberStream): Omit<SubscriptionInfo, "stream" | "peer"> {
  const total = (figure: "items" | "bytes" | "filtered"): number =>
    [...backlogs].reduce((sum, backlog) => sum + backlog.queue[figure], queue[figure]);
  return {
    items: total("items"),
    bytes: total("bytes"),
    dropped: queue.dropped,
    filtered: total("filtered"),
    uptimeMs,
    ...(isPassive && { passive: true }),
  };
}

/** The subscriptions of a producer for diagnostics, with what the consumers chose. */
export function describeSubscriptions(
  streams: readonly (OutgoingStream | MemberStream)[],
): ProducedStream["consumers"] {
  const consumers = streams.map((stream) => {
    const { info, queue, selection, lag } = stream;
    const { items: waitingItems, bytes: waitingBytes } = queue.waiting;
    const filter = selection?.filter;
    const choices = { ...(filter && { filter }), ...(lag && { lag: formatLagChoice(lag) }) };
    const member = "group" in stream && {
      group: stream.group,
      unacknowledged: stream.unacknowledged,
    };
    const direct = "consumerKey" in stream && {
      consumerKey: stream.consumerKey,
      unsentAgeMs: stream.unsentAgeMs,
    };
    const consumer = { peer: info.peer, ...direct };
    const figures = { ...figuresOf(stream), waitingItems, waitingBytes };
    return [stream.number, { ...consumer, ...member, ...choices, ...figures }] as const;
  });
  return Object.fromEntries(consumers);
}
