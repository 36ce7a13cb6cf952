import type { PeerId } from "@mosaik/primitives";
import type { ProducerSurvey } from "@mosaik/streams/internal";
import type { PassProducers } from "./pass-producers.ts";
import type { Sources } from "./sources.ts";

/** What a consumer can get from a producer. */
export type DeliveryKind = "initial-state" | "item" | "gap";

/**
 * Keeps a pass of a view to one producer of each source. The pass subscribes to the others too, to hear whether they
 * send, but it neither waits for them nor keeps anything that they send.
 *
 * If neither producer has a state, a switch takes place within the pass, which keeps what it has folded. A state stands
 * for its whole source, so any other switch needs a new pass.
 */
export class PassSources {
  readonly #sources: Sources;
  readonly #producers: PassProducers;
  /** The producer of each source that the pass has last folded, or has caught up with before it sent anything. */
  readonly #folded = new Map<string, PeerId>();
  readonly #leftOut = new Map<PeerId, "state" | "items">();
  #hasBegun = false;
  #isMistaken = false;

  constructor(sources: Sources, producers: PassProducers) {
    this.#sources = sources;
    this.#producers = producers;
  }

  /** True if the pass should begin again instead of being shown, because it has taken the wrong producer of a source. */
  get isSpoiled(): boolean {
    const lacksSource = (peer: PeerId): boolean => {
      const source = this.#sources.sourceOf(peer);
      return source !== undefined && this.#sources.isChosen(peer) && !this.#folded.has(source);
    };
    return this.#isMistaken || [...this.#leftOut.keys()].some(lacksSource);
  }

  /** Brings the view's choices up to date. Only the latest pass does that. */
  choose({ producers }: ProducerSurvey, nowMs: number, isBeginning: boolean): void {
    const wasMistaken = this.#sources.update(producers, nowMs, isBeginning);
    this.#isMistaken ||= wasMistaken && this.#folded.size > 0;
  }

  /** Returns the survey without the producers that are not chosen. */
  narrow({ hasBegun, producers }: ProducerSurvey): ProducerSurvey {
    const sources = this.#sources;
    for (const [source, peer] of this.#folded)
      if (sources.sourceOf(peer) !== source) this.#folded.delete(source);
    for (const [peer, what] of this.#leftOut) {
      if (what === "state" && sources.isChosen(peer)) this.#producers.outdate();
      if (!producers.has(peer)) this.#leftOut.delete(peer);
    }
    // The pass also waits while the rule `peers` has not decided about a producer.
    const kept = [...producers].filter(
      ([peer, { refusal }]) => sources.isChosen(peer) || refusal === "not-wanted",
    );
    // A producer can leave while even its first items are unread.
    for (const [peer, { isCaughtUp }] of kept) {
      const source = sources.sourceOf(peer);
      if (source === undefined || this.#folded.has(source)) continue;
      if (isCaughtUp && !this.#leftOut.has(peer)) this.#folded.set(source, peer);
    }
    this.#hasBegun ||= this.#folded.size > 0;
    return { hasBegun: hasBegun && this.#hasBegun, producers: new Map(kept) };
  }

  hasLeftOutState(producer: PeerId): boolean {
    return this.#leftOut.get(producer) === "state";
  }

  /** Returns true if the pass is to fold what has just arrived from a producer. */
  admit(producer: PeerId, kind: DeliveryKind): boolean {
    const source = this.#sources.sourceOf(producer);
    const folded = source === undefined ? undefined : this.#folded.get(source);
    // This includes the last items of a producer that has left, as long as its successor has sent nothing.
    if (folded === producer) return true;
    const isState = kind === "initial-state";
    if (
      source !== undefined &&
      this.#sources.isChosen(producer) &&
      !this.hasLeftOutState(producer)
    ) {
      if (folded === undefined || !(isState || this.#producers.hasState(folded))) {
        this.#folded.set(source, producer);
        return true;
      }
      this.#producers.outdate();
    }
    if (!this.hasLeftOutState(producer)) this.#leftOut.set(producer, isState ? "state" : "items");
    return false;
  }
}
