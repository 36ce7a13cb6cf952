import type { PeerInfo, PeerPreference } from "@mosaik/discovery";
import { PreferredPeers } from "@mosaik/discovery/internal";
import type { PeerId } from "@mosaik/primitives";
import { checkInteger } from "@mosaik/primitives/internal";
import { consumerLimits, loadIntervalMs } from "../config.ts";

/** A producer that a consumer may choose. */
export interface ProducerCandidate {
  readonly info: PeerInfo;
  /** True if it has failed or was offline, and has not been subscribed and online since. */
  readonly isUnavailable: boolean;
}

/**
 * Chooses the best producers of a stream for a consumer. A producer whose score is unknown is
 * measured first, by opening a link. An estimated round-trip time is used until the real time is
 * known.
 *
 * Invariants:
 * 1. A chosen producer is replaced only if it is gone, or if another producer is clearly better.
 * 2. An unavailable producer is chosen by its rank like any other, but does not count. It may need
 *    this very consumer to go online.
 * 3. A subscription that is being replaced continues until the new producer is active, which means
 *    subscribed and online.
 */
export class BestProducers {
  readonly #count: number;
  readonly #scores: PreferredPeers;
  /** True if the ranking needs the producers to report their load. */
  readonly needsLoads: boolean;
  readonly #rttMs = new Map<PeerId, number>();
  /** The number of consumers that each producer would have, including this consumer. */
  readonly #loads = new Map<PeerId, number>();
  #candidates: readonly ProducerCandidate[] = [];
  /** The chosen producers, the best first. */
  #chosen: readonly PeerId[] = [];
  /** The chosen producers that count. */
  #counted: readonly PeerId[] = [];
  readonly #active = new Set<PeerId>();
  /** Producers that were active, and whose places no other producer has taken yet. */
  readonly #vacated = new Set<PeerId>();

  /** @throws `RangeError` if the number is not an integer of at least 1, or if `prefer` is not a preference. */
  constructor(count: number, prefer: PeerPreference = "nearest") {
    checkInteger("best", count, 1);
    this.#count = count;
    this.#scores = new PreferredPeers(prefer);
    this.needsLoads = prefer === "least-busy";
  }

  /** True while as many producers are active as the consumer wants. */
  get hasEnoughActive(): boolean {
    return this.#active.size >= this.#count;
  }

  /** The time until the loads are measured again, in milliseconds. */
  get loadIntervalMs(): number {
    return loadIntervalMs * Math.max(1, this.#candidates.length / consumerLimits.loadsPerInterval);
  }

  /** Updates the choice of producers. */
  choose(candidates: readonly ProducerCandidate[]): void {
    this.#candidates = candidates;
    const known = new Set(candidates.map(({ info }) => info.peer));
    for (const peer of this.#rttMs.keys()) if (!known.has(peer)) this.#rttMs.delete(peer);
    for (const peer of this.#loads.keys()) if (!known.has(peer)) this.#loads.delete(peer);
    for (const { info } of candidates) this.#measure(info);
    this.#rank();
  }

  /**
   * Records how many consumers a producer has. `isSubscribed` says whether that number includes
   * this consumer.
   */
  setLoad(producer: PeerId, consumers: number, isSubscribed: boolean): void {
    this.#loads.set(producer, isSubscribed ? consumers : consumers + 1);
    this.#rank();
  }

  /** Forgets the loads of the producers that are not chosen, so that they are measured again. */
  forgetLoads(): void {
    for (const peer of this.#loads.keys())
      if (!this.#chosen.includes(peer)) this.#loads.delete(peer);
  }

  /** True if the consumer should subscribe to a producer, or measure it, or stay subscribed. */
  includes(info: PeerInfo, isSubscribed: boolean): boolean {
    const isNew = !this.#rttMs.has(info.peer);
    this.#measure(info);
    if (isNew && info.rttMs !== undefined) this.#rank();
    if (this.#scoreOf(info) === undefined) return true;
    if (this.#chosen.includes(info.peer)) return true;
    return isSubscribed && !this.#counted.every((peer) => this.#active.has(peer));
  }

  /** Records whether a producer is active. Returns true if it takes the place of another producer. */
  setActive(producer: PeerId, isActive: boolean): boolean {
    if (isActive === this.#active.has(producer)) return false;
    if (!isActive) {
      this.#active.delete(producer);
      if (this.#active.size < this.#count) this.#vacated.add(producer);
      return false;
    }
    this.#active.add(producer);
    if (this.#vacated.delete(producer)) return false;
    const [replaced] = this.#vacated;
    if (replaced === undefined) return this.#active.size > this.#count;
    this.#vacated.delete(replaced);
    return true;
  }

  #measure({ peer, rttMs }: PeerInfo): void {
    if (rttMs !== undefined) this.#rttMs.set(peer, rttMs);
  }

  #rank(): void {
    const ranked = this.#candidates.flatMap(({ info, isUnavailable }) => {
      const score = this.#scoreOf(info);
      if (score === undefined) return [];
      const { peer } = info;
      const place = this.#chosen.indexOf(peer);
      if (place < 0) return { peer, isUnavailable, score, place: this.#chosen.length };
      return {
        peer,
        isUnavailable,
        score: this.#scores.scoreToBeat(this.#measured(info), score),
        place,
      };
    });
    // A fixed score has no margin, so equals keep their order.
    ranked.sort((a, b) => a.score - b.score || a.place - b.place);
    const chosen: PeerId[] = [];
    const counted: PeerId[] = [];
    for (const { peer, isUnavailable } of ranked) {
      if (counted.length === this.#count) break;
      chosen.push(peer);
      if (!isUnavailable) counted.push(peer);
    }
    this.#chosen = chosen;
    this.#counted = counted;
  }

  /**
   * Returns the score of a producer, where lower is better, or `undefined` if it still has to be
   * measured.
   */
  #scoreOf(info: PeerInfo): number | undefined {
    if (this.needsLoads) return this.#loads.get(info.peer);
    return this.#scores.scoreOf(this.#measured(info));
  }

  /** Adds the last measured round-trip time to a producer that is not connected. */
  #measured(info: PeerInfo): PeerInfo {
    return { ...info, rttMs: info.rttMs ?? this.#rttMs.get(info.peer) };
  }
}
