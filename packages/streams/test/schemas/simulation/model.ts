import { isDeepStrictEqual } from "node:util";
import type { Delivery } from "@mosaik/streams";
import type { Choice } from "./plan.ts";
import { filters, type Quote } from "./releases.ts";

/** What may have harmed a subscription during a round. */
export interface Excuses {
  readonly outage: "none" | "short" | "long";
  /** True if the items that its producer may not replace can exceed the queue. */
  readonly mayOverflow: boolean;
}

/**
 * Compares what one consumer gets from one producer with what it would select by itself from all items. Its methods
 * describe the promises that were broken.
 */
export class SelectionModel {
  readonly #choice: Choice;
  /** All items, as a plain consumer of the same release has read them. */
  readonly #all: readonly Quote[];
  /** The number of the round's first item. */
  #from = 0;
  /** The number that follows the last item which the consumer has got. */
  #next = 0;
  /** The items in the gaps since that item. */
  #skipped = 0;
  #round = { got: new Set<number>(), gaps: 0, losses: 0 };

  constructor(choice: Choice, all: readonly Quote[]) {
    this.#choice = choice;
    this.#all = all;
  }

  /** The number of items that the consumer has got in this round. */
  get items(): number {
    return this.#round.got.size;
  }

  /** True if a gap of this round had a reason, which stands for data loss. */
  get hasReportedLoss(): boolean {
    return this.#round.losses > 0;
  }

  /** Judges the next delivery. */
  *take(delivery: Delivery<Quote>): Iterable<string> {
    if (delivery.kind === "gap") {
      if (delivery.count === undefined) yield "got a gap of unknown size from a running producer";
      this.#skipped += delivery.count ?? 0;
      this.#round.gaps++;
      if (delivery.reason !== undefined) this.#round.losses++;
      return;
    }
    const { item, sequence } = delivery;
    if (!isDeepStrictEqual(item, this.#all[sequence]))
      yield `got ${JSON.stringify(item)} as #${sequence}, which a plain consumer reads differently`;
    if (!this.#matches(item)) yield `got #${sequence}, which does not match its filter`;
    if (sequence < this.#next) yield `got #${sequence} after #${this.#next - 1}`;
    const missed = this.#matchesIn(this.#next, sequence).length;
    if (missed > this.#skipped)
      yield `has missed ${missed} matches before #${sequence}, but its gaps count ${this.#skipped}`;
    this.#next = sequence + 1;
    this.#skipped = 0;
    this.#round.got.add(sequence);
  }

  /** The items of this round that the consumer must end with, and has not got. */
  lacking(): Quote[] {
    const newest = new Map(this.#matchesIn(this.#from).map((item) => [this.#keyOf(item), item]));
    return [...newest.values()].filter(({ n }) => !this.#round.got.has(n));
  }

  /** Judges how a round has ended, and begins the next round. */
  *endRound({ outage, mayOverflow }: Excuses): Iterable<string> {
    const { lag } = this.#choice;
    const isBoard = typeof lag === "object" && "latestBy" in lag;
    // Nothing is kept for a lost consumer unless it is a board.
    const mayMiss = isBoard ? outage === "long" : outage !== "none";
    const [lacking] = this.lacking();
    const isTold = this.hasReportedLoss || (mayMiss && !isBoard && this.#isEndInGaps());
    if (lacking !== undefined && !mayMiss && !mayOverflow)
      yield `lacks #${lacking.n}, which it would have selected (outage: ${outage})`;
    else if (lacking !== undefined && !isTold)
      yield `has lost #${lacking.n} in silence (outage: ${outage})`;
    const reports = lag === undefined ? this.#round.gaps : this.#round.losses;
    if (reports > 0 && !mayMiss && !mayOverflow)
      yield `reports a loss without a cause (outage: ${outage})`;
    this.#from = this.#all.length;
    this.#round = { got: new Set(), gaps: 0, losses: 0 };
  }

  #isEndInGaps(): boolean {
    return this.#matchesIn(this.#next).length <= this.#skipped;
  }

  #matchesIn(from: number, to?: number): Quote[] {
    return this.#all.slice(from, to).filter((item) => this.#matches(item));
  }

  #matches(item: Quote): boolean {
    const { filter } = this.#choice;
    return filter === undefined || filters[filter].matches(item);
  }

  /** An item replaces the earlier items with its key. */
  #keyOf(item: Quote): unknown {
    const { lag } = this.#choice;
    if (lag === undefined) return item.n;
    return typeof lag === "object" && "latestBy" in lag ? item[lag.latestBy] : undefined;
  }
}
