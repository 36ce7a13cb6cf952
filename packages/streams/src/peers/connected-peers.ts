import type { PeerEntry, PeerInfo, PeerPredicate } from "@mosaik/discovery";
import { checkRule, safePredicate } from "@mosaik/discovery/internal";
import {
  type Condition,
  condition,
  type Logger,
  type PeerId,
  type StreamId,
  WatchSource,
} from "@mosaik/primitives";
import {
  checkInteger,
  checkOptions,
  checkStrings,
  type OptionNames,
  waitOptions,
} from "@mosaik/primitives/internal";

/** A required number of subscriptions, such as `{ atLeast: 2, tags: ["archive"] }`. */
export interface SubscriptionCount {
  /** The minimum number of subscriptions. Default: 1. */
  readonly atLeast?: number;
  /** Counts only peers that have all of these tags. */
  readonly tags?: readonly string[];
  /** Counts only peers for which this function returns true. */
  readonly peers?: PeerPredicate;
}

const countOptions: OptionNames<SubscriptionCount> = { atLeast: true, tags: true, peers: true };

/** Throws a `TypeError` if a count of subscriptions has an unknown option. */
export function checkCountOptions(owner: string, count: SubscriptionCount | undefined): void {
  checkOptions(owner, count, countOptions);
}

/** The state of one subscription, as its producer or its consumer sees it. */
export interface SubscriptionInfo {
  /** The id of the stream. */
  readonly stream: StreamId;
  /** The peer at the other end. */
  readonly peer: PeerId;
  /**
   * The number of items that the producer has sent or the consumer has received. Items in gaps are
   * not counted.
   */
  readonly items: number;
  /** The encoded size of these items in bytes, without framing. */
  readonly bytes: number;
  /** The number of items that the lag policy has dropped. */
  readonly dropped: number;
  /** The number of items that did not match the consumer's filter. */
  readonly filtered: number;
  /** The age of the subscription, in milliseconds. */
  readonly uptimeMs: number;
  /**
   * Set in `producer.consumers` if the consumer only looks, as `mosaik streams sub` does. The producer
   * never waits for a passive consumer, and does not count it towards `onlineWhen` or `when`.
   */
  readonly passive?: true;
}

/**
 * Conditions on the subscriptions of a producer, a consumer or a worker. You can await a condition
 * repeatedly, read its `met`, or take its `inverse()`. Awaiting it rejects with `CLOSED` if
 * its owner closes before it is met, or with the reason of `signal` if that aborts.
 */
export interface StreamConditions {
  /**
   * Met while the `onlineWhen` condition of the producer or consumer holds.
   *
   * @example
   * ```ts
   * await producer.when.online({ signal: AbortSignal.timeout(5_000) });
   * ```
   */
  online(options?: { readonly signal?: AbortSignal }): Condition;
  /** Met while the producer or consumer is not online. */
  offline(options?: { readonly signal?: AbortSignal }): Condition;
  /**
   * Met while there are at least `atLeast` matching subscriptions.
   *
   * @throws `RangeError` if `atLeast` is not an integer of at least 0.
   * @example
   * ```ts
   * await producer.when.subscribed({ atLeast: 1 });
   * await producer.send(order);
   * ```
   */
  subscribed(options?: SubscriptionCount & { readonly signal?: AbortSignal }): Condition;
  /** Met while there is no subscription. */
  unsubscribed(options?: { readonly signal?: AbortSignal }): Condition;
}

/** The producer or consumer that a {@link ConnectedPeers} belongs to. */
interface ConnectedOwner {
  /** Returns the logger for errors that predicates throw. */
  log(): Logger;
  /** Called when a condition brings the first predicate. The owner must set the current entries, and keep them current. */
  onPredicate(): void;
}

/** The peers that a producer or consumer has a subscription with, and the conditions on them. */
export class ConnectedPeers {
  readonly when: StreamConditions;
  readonly #onlineWhen: SubscriptionCount;
  readonly #peers = new WatchSource<readonly PeerInfo[]>([]);
  readonly #online: WatchSource<boolean>;
  #hasPredicate: boolean;
  #isFrozen = false;

  /**
   * @param startsOffline - If true, `onlineWhen` is not met before the first call of {@link set}.
   * @throws `RangeError` if `onlineWhen.atLeast` is not an integer of at least 0.
   */
  constructor(onlineWhen: SubscriptionCount, owner: ConnectedOwner, startsOffline = false) {
    this.#onlineWhen = checkedCount(onlineWhen, owner.log);
    this.#hasPredicate = onlineWhen.peers !== undefined;
    this.#online = new WatchSource(!startsOffline && isMet(this.#onlineWhen, []));
    this.when = {
      online: (options) => {
        checkOptions("when.online()", options, waitOptions);
        return condition(this.#online, (online) => online, options);
      },
      offline: (options) => {
        checkOptions("when.offline()", options, waitOptions);
        return condition(this.#online, (online) => !online, options);
      },
      subscribed: (options = {}) => {
        checkOptions("when.subscribed()", options, { ...countOptions, ...waitOptions });
        const wanted = checkedCount(options, owner.log);
        if (wanted.peers !== undefined && !this.#hasPredicate) {
          this.#hasPredicate = true;
          owner.onPredicate();
        }
        return condition(this.#peers, (peers) => isMet(wanted, peers), { signal: options.signal });
      },
      unsubscribed: (options) => {
        checkOptions("when.unsubscribed()", options, waitOptions);
        return condition(this.#peers, (peers) => peers.length === 0, options);
      },
    };
  }

  /** True while the `onlineWhen` condition is met. */
  get online(): boolean {
    return this.#online.value;
  }

  /** True once the application has given a predicate, which may read any part of the peers' entries. */
  get hasPredicate(): boolean {
    return this.#hasPredicate;
  }

  /** True if these peers alone meet the `onlineWhen` condition. */
  isOnlineWith(peers: readonly PeerInfo[]): boolean {
    return isMet(this.#onlineWhen, peers);
  }

  /** Replaces the list of peers, which has the current entry for each subscription. */
  set(peers: readonly PeerInfo[]): void {
    if (this.#isFrozen) return;
    this.#online.set(isMet(this.#onlineWhen, peers));
    if (peers.length > 0 || this.#peers.value.length > 0) this.#peers.set(peers);
  }

  /** Goes offline permanently. The remaining subscriptions may still take a while to end. */
  goOffline(): void {
    if (this.#isFrozen) return;
    this.#online.set(false);
    this.#online.close();
  }

  /** Meets the conditions that wait for the end of the subscriptions, and rejects all others. */
  close(): void {
    if (this.#isFrozen) return;
    this.goOffline();
    this.set([]);
    this.#peers.close();
  }

  /** Keeps all conditions as they are, so that the program of a terminating node does not see their owner close. */
  freeze(): void {
    this.#isFrozen = true;
  }
}

/** True if enough of the peers match. */
export function isMet(wanted: SubscriptionCount, peers: readonly PeerInfo[]): boolean {
  const { atLeast = 1, tags = [], peers: matches } = wanted;
  let count = 0;
  for (const peer of peers) {
    if (count >= atLeast) return true;
    if (tags.every((tag) => peer.tags.has(tag)) && (matches === undefined || matches(peer)))
      count++;
  }
  return count >= atLeast;
}

function checkedCount(count: SubscriptionCount, log: () => Logger): SubscriptionCount {
  checkInteger("atLeast", count.atLeast ?? 1, 0);
  const { peers } = count;
  checkStrings("tags", count.tags);
  checkRule("peers", peers);
  return peers === undefined ? count : { ...count, peers: safePredicate(peers, log()) };
}

/** Combines a catalog entry with a measured round-trip time. */
export function withRoundTrip(
  entry: PeerEntry & Pick<PeerInfo, "estimatedRttMs">,
  rttMs: number | undefined,
): PeerInfo {
  const { peer, networkId, version, at, addresses, tags, offers, tickets, estimatedRttMs } = entry;
  return { peer, networkId, version, at, addresses, tags, offers, tickets, rttMs, estimatedRttMs };
}

/**
 * True if two catalog entries of a peer have the same content: no restart (a new epoch), and the same
 * addresses, tags, tickets and offers. Entries that only renew the announcement do not differ.
 */
export function hasSameContent(left: PeerEntry, right: PeerEntry): boolean {
  if (left === right) return true;
  return (
    left.version.epoch === right.version.epoch &&
    sameList(left.addresses, right.addresses) &&
    hasSameClaims(left, right) &&
    left.offers.size === right.offers.size &&
    [...left.offers].every(([kind, ids]) => sameSet(ids, right.offers.get(kind)))
  );
}

/** True if two catalog entries of a peer have the same tags and tickets. */
export function hasSameClaims(left: PeerEntry, right: PeerEntry): boolean {
  return sameList(left.tickets, right.tickets) && sameSet(left.tags, right.tags);
}

function sameList(left: readonly string[], right: readonly string[]): boolean {
  return left.length === right.length && left.every((item, index) => item === right[index]);
}

function sameSet(left: ReadonlySet<string>, right: ReadonlySet<string> | undefined): boolean {
  return left.size === right?.size && [...left].every((item) => right.has(item));
}
