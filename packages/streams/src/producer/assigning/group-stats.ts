import type { Counter, Gauge, MeterScope } from "@mosaik/primitives";
import type { ServiceContext } from "@mosaik/transport";
import { streamsMetrics } from "../../diagnostics.ts";
import { LossCount } from "../../losses/loss-count.ts";

/** The metrics of a consumer group at a producer. Peers choose the names of groups, so the series end with their group. */
export class GroupStats implements Disposable {
  readonly waiting: Gauge;
  readonly #meter: MeterScope;
  readonly #lostCounter: Counter;
  readonly #deadLetterCounter: Counter;
  readonly #notBegunCounter: Counter;
  readonly #lost: LossCount;
  #deadLetters = 0;

  constructor({ clock, meter }: ServiceContext, stream: string, group: string) {
    const label = `${stream}#${group}`;
    this.#lost = new LossCount(clock);
    this.#meter = meter.scope();
    this.waiting = this.#meter.gauge(streamsMetrics.groupWaiting, label);
    this.#lostCounter = this.#meter.counter(streamsMetrics.groupLost, label);
    this.#deadLetterCounter = this.#meter.counter(streamsMetrics.groupDeadLetters, label);
    this.#notBegunCounter = this.#meter.counter(streamsMetrics.groupNotBegun, label);
  }

  /** The number of items that the group has lost. */
  get lost(): LossCount["figures"] {
    return this.#lost.figures;
  }

  /** The number of items that its members have set aside. */
  get deadLetters(): number {
    return this.#deadLetters;
  }

  countDeadLetters(items: number): void {
    // A member may claim any number, and the diagnostics only carry safe integers.
    this.#deadLetters = Math.min(this.#deadLetters + items, Number.MAX_SAFE_INTEGER);
    this.#deadLetterCounter.add(items);
  }

  countNotBegun(items: number): void {
    this.#notBegunCounter.add(items);
  }

  countLost(items: number): void {
    this.#lost.add(items);
    this.#lostCounter.add(items);
  }

  [Symbol.dispose](): void {
    this.#meter[Symbol.dispose]();
  }
}
