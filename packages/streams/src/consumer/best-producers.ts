import type { PeerInfo, PeerPreference } from "@mosaik/discovery";
import { PreferredPeers } from "@mosaik/discovery/internal";
import type { PeerId } from "@mosaik/primitives";
import { checkInteger } from "@mosaik/primitives/internal";
import { measuredProducersMax } from "../config.ts";

/** A producer that a consumer may choose. */
export interface ProducerCandidate {
  readonly info: PeerInfo;
  readonly isSubscribed: boolean;
  /** True if the last attempt to subscribe failed, and the next attempt is not due yet. */
  readonly isFailing: boolean;
}

/**
 * Chooses the best producers of a stream for a consumer. A producer whose score is unknown is
 * measured first, by opening a link. An estimated round-trip time is used until the real time is
 * known.
 *
 * Invariants:
 * 1. A chosen producer is replaced only if it fails or is gone, or if another producer is clearly
 *    better.
 * 2. A subscription that is being replaced continues until the new subscription is established.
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
  #chosen: ReadonlySet<PeerId> = new Set();

  /** @throws `RangeError` if the number is not an integer of at least 1, or if `prefer` is not a preference. */
  constructor(count: number, prefer: PeerPreference = "nearest") {
    checkInteger("best", count, 1);
    this.#count = count;
    this.#scores = new PreferredPeers(prefer);
    this.needsLoads = prefer === "least-busy";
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
    for (const peer of this.#loads.keys()) if (!this.#chosen.has(peer)) this.#loads.delete(peer);
  }

  /** True if the consumer should subscribe to a producer, or measure it, or stay subscribed. */
  includes(info: PeerInfo, isSubscribed: boolean): boolean {
    const isNew = !this.#rttMs.has(info.peer);
    this.#measure(info);
    if (isNew && info.rttMs !== undefined) this.#rank();
    const measured = this.needsLoads ? this.#loads : this.#rttMs;
    if (this.#scoreOf(info) === undefined) return measured.size < measuredProducersMax;
    return this.#chosen.has(info.peer) || (isSubscribed && !this.#isEstablished);
  }

  /** True if there is a subscription to each chosen producer. */
  get #isEstablished(): boolean {
    const subscribed = this.#candidates.filter(({ isSubscribed }) => isSubscribed);
    const chosen = subscribed.filter(({ info }) => this.#chosen.has(info.peer));
    return chosen.length === this.#chosen.size;
  }

  #measure({ peer, rttMs }: PeerInfo): void {
    if (rttMs !== undefined) this.#rttMs.set(peer, rttMs);
  }

  #rank(): void {
    const ranked = this.#candidates.flatMap(({ info, isFailing }) => {
      const score = isFailing ? undefined : this.#scoreOf(info);
      if (score === undefined) return [];
      const margin = this.#chosen.has(info.peer) ? this.#scores.marginOf(score) : 0;
      return { peer: info.peer, score: score - margin };
    });
    ranked.sort((a, b) => a.score - b.score);
    this.#chosen = new Set(ranked.slice(0, this.#count).map(({ peer }) => peer));
  }

  /**
   * Returns the score of a producer, where lower is better, or `undefined` if it still has to be
   * measured.
   */
  #scoreOf(info: PeerInfo): number | undefined {
    if (this.needsLoads) return this.#loads.get(info.peer);
    return this.#scores.scoreOf({ ...info, rttMs: info.rttMs ?? this.#rttMs.get(info.peer) });
  }
}
