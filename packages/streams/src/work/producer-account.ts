import { settledMax } from "../config.ts";
import type { GroupSource } from "../consumer/raw-source.ts";
import type { ReturnedParcel, Settle } from "../wire.ts";
import type { CreditAccount } from "./credit-ledger.ts";

/** What a member knows of one producer: its credit, and what the next report has to tell it. */
export class ProducerAccount implements CreditAccount {
  readonly source: GroupSource;
  /** True once the subscription has ended: the producer has taken all items back. */
  isOver = false;
  held = 0;
  credit: number;
  servedAt = 0;
  usedAt = 0;
  dueAtMs = 0;
  readonly #onNews: (account: ProducerAccount, settledItems: number) => void;
  readonly #done: number[] = [];
  readonly #returned: ReturnedParcel[] = [];
  readonly #waiting: number[] = [];
  readonly #begun: number[] = [];
  #deadLetters = 0;
  #cost = 0;
  #hasStopped = false;

  constructor(
    source: GroupSource,
    credit: number,
    onNews: (account: ProducerAccount, settledItems: number) => void,
  ) {
    this.source = source;
    this.credit = credit;
    this.#onNews = onNews;
  }

  get rttMs(): number {
    return this.source.minRttMs;
  }

  /** Acknowledges `count` items, from the item with this id on. */
  finish(id: number, count: number, cost: number): void {
    const done = this.#done;
    const lastCount = done[done.length - 1] ?? 0;
    if (done.length > 0 && (done[done.length - 2] ?? 0) + lastCount === id) {
      done[done.length - 1] = lastCount + count;
    } else done.push(id, count);
    this.#added(count, cost);
  }

  /** Says that one of the items that are acknowledged was set aside. */
  countDeadLetter(): void {
    this.#deadLetters++;
  }

  /** Gives back the rest of a parcel, which has `count` items. */
  giveBack(parcel: ReturnedParcel, count: number, cost: number): void {
    this.#returned.push(parcel);
    this.#added(count, cost);
  }

  /** Says that the item with this id still waits for a handler. */
  keepWaiting(id: number): void {
    this.#waiting.push(id);
    this.#added(0, 0);
  }

  /** Says that a handler has only now begun the item with this id. */
  begin(id: number): void {
    this.#begun.push(id);
    this.#added(0, 0);
  }

  /** Says that no handler runs or will start, so that the producer need not hold any key. */
  stop(): void {
    this.#hasStopped = true;
    this.#added(0, 0);
  }

  /** Sends what has been collected, and the producer's limit. */
  report(parcelMax: number): void {
    const limit = this.held + this.credit;
    let isLast = false;
    while (!isLast) {
      // An item that is given back must not overtake the acknowledgement of the item before it.
      const done = this.#done.splice(0, 2 * settledMax);
      const returned = this.#returned.splice(0, settledMax - done.length / 2);
      const left = settledMax - done.length / 2 - returned.length;
      const begun = this.#begun.splice(0, left);
      const waiting = this.#waiting.splice(0, left - begun.length);
      isLast =
        this.#done.length + this.#returned.length + this.#begun.length + this.#waiting.length === 0;
      const message: Settle = { kind: "settle", limit, parcelMax };
      if (done.length > 0) message.done = done;
      if (returned.length > 0) message.returned = returned;
      if (waiting.length > 0) message.waiting = waiting;
      if (begun.length > 0) message.begun = begun;
      if (this.#hasStopped && isLast) message.hasStopped = true;
      if (this.#deadLetters > 0) message.deadLetters = this.#deadLetters;
      const cost = this.#cost;
      this.#cost = 0;
      this.#deadLetters = 0;
      this.source.settle(message, cost);
    }
  }

  #added(count: number, cost: number): void {
    this.#cost += cost;
    if (!this.isOver) this.#onNews(this, count);
  }
}
