import type { Clock, Timer } from "@mosaik/primitives";
import { OncePerTurn } from "@mosaik/primitives/internal";
import { passedOverWaitFactor, prefetchWaitMs } from "../config.ts";
import type { GroupSource, RawSource } from "../consumer/raw-source.ts";
import { CreditLedger, type HandlerLoad } from "./credit-ledger.ts";
import { HandlerTimes } from "./handler-times.ts";
import type { Parcel } from "./parcel.ts";
import type { ParcelQueue } from "./parcel-queue.ts";
import { ProducerAccount } from "./producer-account.ts";
import { measureRoom, noRoom, type Room } from "./room.ts";
import type { WorkSettings } from "./work-options.ts";

/**
 * Keeps as many items at a member as it has room for. At the end of each turn of the event loop in which
 * something has happened, it gives back the items that have waited too long, shares the room among the
 * producers, and sends each of them one report. `credit-ledger.ts` draws that exchange.
 */
export class FlowControl {
  readonly times = new HandlerTimes();
  readonly #clock: Clock;
  readonly #settings: WorkSettings;
  readonly #queue: ParcelQueue;
  readonly #load: () => HandlerLoad;
  readonly #producers = new Map<RawSource, ProducerAccount>();
  readonly #ledger = new CreditLedger<ProducerAccount>();
  readonly #endOfTurn: OncePerTurn;
  /** Starts the next review on time, in case no message arrives and no handler ends before then. */
  #alarm: { readonly atMs: number; readonly timer: Timer } | undefined;
  /** When this member last tried to give waiting items back to their producers, in milliseconds of the monotonic clock. */
  #gaveBackAtMs = Number.NEGATIVE_INFINITY;
  #isClosed = false;

  constructor(init: {
    readonly clock: Clock;
    readonly settings: WorkSettings;
    readonly queue: ParcelQueue;
    readonly load: () => HandlerLoad;
  }) {
    this.#clock = init.clock;
    this.#settings = init.settings;
    this.#queue = init.queue;
    this.#load = init.load;
    this.#endOfTurn = new OncePerTurn(init.clock, () => this.#review());
  }

  get producers(): Iterable<ProducerAccount> {
    return this.#producers.values();
  }

  /** The producers that have items at this member or wait for its credit, unless it has only one producer. */
  get competitors(): Set<ProducerAccount> {
    return new Set(this.#producers.size > 1 ? this.#ledger.active : []);
  }

  add(source: GroupSource): void {
    const { concurrency, batchSize } = this.#settings;
    const producer = new ProducerAccount(source, concurrency * batchSize, this.#onNews);
    this.#producers.set(source, producer);
    this.#ledger.add(producer);
    this.reviewSoon();
  }

  /** Forgets a producer whose subscription has ended, and returns it if it was known. */
  remove(source: RawSource): ProducerAccount | undefined {
    const producer = this.#producers.get(source);
    if (producer === undefined) return undefined;
    producer.isOver = true;
    this.#producers.delete(source);
    this.#ledger.remove(producer);
    this.reviewSoon();
    return producer;
  }

  /** Records that items have arrived, and returns their producer if it is known. */
  receive(source: RawSource, count: number, now: number): ProducerAccount | undefined {
    const producer = this.#producers.get(source);
    if (producer !== undefined) this.#ledger.receive(producer, count, now);
    return producer;
  }

  /** Records that a handler is about to begin items of a producer. */
  useTurn(producer: ProducerAccount): void {
    this.#ledger.useTurn(producer);
  }

  /**
   * True if the rest of a parcel should go back to its producer. The parcel was sized for a handler that has since
   * become slow, and would keep the other producers from their turns.
   */
  holdsUpOthers({ account, arrivedAtMs, length, failedBatch }: Parcel, now: number): boolean {
    if (now < arrivedAtMs + prefetchWaitMs || failedBatch !== undefined) return false;
    return this.#ledger.isAnotherWaiting(account) && length >= this.#measure().parcelMax;
  }

  setWaiting(source: RawSource, isWaiting: boolean): void {
    const producer = this.#producers.get(source);
    if (producer !== undefined) this.#ledger.setWaiting(producer, isWaiting);
    this.reviewSoon();
  }

  reviewSoon(): void {
    this.#endOfTurn.schedule();
  }

  /** Sends the reports that are due now. */
  flush(): void {
    this.#endOfTurn.flush();
  }

  /** Takes all credit back, and grants no more. */
  close(): void {
    this.#isClosed = true;
    this.#alarm?.timer.cancel();
    this.reviewSoon();
  }

  readonly #onNews = (producer: ProducerAccount, settledItems: number): void => {
    this.#ledger.settle(producer, settledItems);
    this.reviewSoon();
  };

  #review(): void {
    const now = this.#clock.monotonic();
    let room = this.#measure();
    if (now >= this.#giveBackAtMs(room)) {
      this.#giveBackWaiting(room, now);
      room = this.#measure();
    }

    const load = this.#load();
    for (const producer of this.#ledger.share(room, load, now)) producer.report(room.parcelMax);

    // While all handlers are busy, a frozen producer needs no alarm, because the next handler to end starts a review.
    const frozenAtMs = load.idle > 0 ? this.#ledger.nextDueAtMs(now) : Number.POSITIVE_INFINITY;
    this.#reviewAt(Math.min(frozenAtMs, this.#giveBackAtMs(room)), now);
  }

  #measure(): Room {
    const { concurrency, batchSize } = this.#settings;
    const { times } = this;
    if (this.#isClosed || times.isOverdue) return noRoom(batchSize);
    const [producers, rttMs] = [this.#producers.size, this.#ledger.rttMs];
    return measureRoom({ concurrency, batchSize, times, producers, rttMs });
  }

  /**
   * When the waiting items are given back to their producers, because another member may be idle. Items that fit into
   * the room get more time, because they are expected to wait for the items in front of them. Items that were kept
   * the last time count as if they had arrived then.
   */
  #giveBackAtMs(room: Room): number {
    const sinceMs = this.#queue.waitingSinceMs;
    if (sinceMs === undefined) return Number.POSITIVE_INFINITY;
    const fits = this.#ledger.occupied(this.#load()) <= room.items;
    return Math.max(sinceMs, this.#gaveBackAtMs) + prefetchWaitMs + (fits ? room.waitMs : 0);
  }

  #giveBackWaiting(room: Room, now: number): void {
    const waitedMs = now - (this.#queue.waitingSinceMs ?? now);
    if (waitedMs >= prefetchWaitMs + room.waitMs) this.times.markOverdue();
    const parcels = this.#queue.removeWaiting((parcel) => !this.#mayStay(parcel, now));
    for (const parcel of parcels) parcel.giveBack("not-begun");
    for (const account of new Set(parcels.map(({ account }) => account)))
      this.#ledger.passOver(account);
    for (const parcel of this.#queue.waiting()) parcel.stay();
    this.#gaveBackAtMs = now;
    // The test kit would mistake this repeated alarm for idle time and skip it. A skip does not move the monotonic
    // clock, so the waiting items would never reach their time limit.
    if (this.#queue.waitingSinceMs !== undefined) this.#clock.preventSkips?.(2 * prefetchWaitMs);
  }

  /**
   * Each time that a producer's items go back without a turn, its next items may wait longer. Otherwise a producer
   * whose items always arrive just after a slow call has begun would never have a turn.
   */
  #mayStay({ account, arrivedAtMs }: Parcel, now: number): boolean {
    const count = this.#ledger.timesPassedOver(account);
    const waitMs = (this.times.usualMs ?? 0) + prefetchWaitMs * passedOverWaitFactor ** count;
    return count > 0 && now < arrivedAtMs + waitMs;
  }

  /** Only moves the alarm to an earlier time. An early alarm does no harm, and a busy member saves a timer per turn. */
  #reviewAt(atMs: number, now: number): void {
    if (this.#isClosed || atMs >= (this.#alarm?.atMs ?? Number.POSITIVE_INFINITY)) return;
    this.#alarm?.timer.cancel();
    const timer = this.#clock.after(Math.max(1, Math.ceil(atMs - now)), () => {
      this.#alarm = undefined;
      this.reviewSoon();
    });
    this.#alarm = { atMs, timer };
  }
}
