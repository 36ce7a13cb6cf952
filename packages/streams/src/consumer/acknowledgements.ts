import { BoundedQueue, type Clock, OncePerTurn, waitAtMost } from "@mosaik/primitives";
import { itemOverheadBytes, windowBytesMax } from "../config.ts";
import type { GroupSource, RawListener } from "./incoming-stream.ts";
import type { RawSource } from "./raw-source.ts";

/** The inbox of a consumer group's member, as its {@link Acknowledgements} see it. */
export interface MemberInbox extends RawListener {
  /** Drops the items of a source that were not taken. */
  discard(source: RawSource): void;
}

/** Items of one source that an iteration took one after the other. */
interface Taken {
  readonly source: MemberSource;
  items: number;
  isAcknowledged: boolean;
}

/**
 * The acknowledgements of a consumer group's member. An iteration acknowledges its items when it asks for the
 * next ones; what is taken otherwise is acknowledged at once. Several iterations may run at the same time.
 *
 * Invariants:
 * 1. Producers learn of acknowledgements in the order in which items were taken, so a number is enough.
 * 2. One message per producer and turn of the event loop, whatever the number of items.
 */
export class Acknowledgements implements RawListener {
  readonly #inbox: MemberInbox;
  readonly #clock: Clock;
  readonly #sources = new Map<GroupSource, MemberSource>();
  /** Sources whose subscription has ended, with items that were not taken. */
  #former: MemberSource[] = [];
  /** The iteration that takes items at the moment. */
  #taking: HeldItems | undefined;
  #isLeaving = false;
  #onIdle: () => void = () => {};

  constructor(inbox: MemberInbox, clock: Clock) {
    this.#inbox = inbox;
    this.#clock = clock;
  }

  /** The items of a new iteration that it has not acknowledged. */
  hold(): HeldItems {
    const held: HeldItems = new HeldItems((run) => {
      this.#taking = held;
      try {
        return run();
      } finally {
        this.#taking = undefined;
      }
    });
    return held;
  }

  onSubscribed(source: GroupSource, sequence: number): void {
    const member = new MemberSource(source, {
      taking: () => this.#taking,
      soon: (run) => this.#clock.soon(run),
      onIdle: () => this.#onIdle(),
      discard: () => this.#inbox.discard(member),
    });
    this.#sources.set(source, member);
    // The producer has given what waits here to other members, which may have later items of its keys by now.
    for (const former of this.#former) if (former.isOfSameRun(source)) former.drop();
    this.#inbox.onSubscribed(member, sequence);
  }

  onBatch(source: GroupSource, frames: Uint8Array, items: number, sequence: number): void {
    const member = this.#sources.get(source);
    if (member === undefined || this.#isLeaving) return; // the producer gives them to another member
    this.#inbox.onBatch(member, frames, items, sequence);
  }

  onGap(source: GroupSource, items: number | undefined): void {
    // The gap after a restart of the producer is reported before the subscription.
    this.#inbox.onGap(this.#sources.get(source) ?? source, items);
  }

  onUnsubscribed(source: GroupSource): void {
    const member = this.#sources.get(source);
    this.#sources.delete(source);
    this.#former = [...this.#former, ...(member ? [member] : [])].filter(
      ({ waiting }) => waiting > 0,
    );
  }

  onClose(): void {
    this.#inbox.onClose?.();
  }

  /**
   * Leaves all items that were not taken to other members, and waits until the others are acknowledged, for
   * at most that long.
   */
  async leave(deadlineMs: number): Promise<void> {
    this.#isLeaving = true;
    const sources = [...this.#sources.values()];
    for (const source of sources) this.#inbox.discard(source);
    this.#inbox.onClose?.(); // iterations end when they ask for the next item, which acknowledges the last
    const idle = Promise.withResolvers<void>();
    this.#onIdle = () => {
      if (sources.every(({ isIdle }) => isIdle)) idle.resolve();
    };
    this.#onIdle();
    await waitAtMost(this.#clock, deadlineMs, idle.promise);
    for (const source of sources) source.report();
  }
}

/** Items that an iteration has taken and not acknowledged. */
export class HeldItems {
  /** Calls a function that takes items for this iteration. */
  readonly take: <Value>(run: () => Value) => Value;
  #taken: Taken[] = [];

  constructor(take: <Value>(run: () => Value) => Value) {
    this.take = take;
  }

  /** Adds items. */
  add(source: MemberSource, items: number): void {
    const last = this.#taken[this.#taken.length - 1];
    if (last !== undefined && source.isLatest(last)) last.items += items;
    else this.#taken.push(source.hold(items));
  }

  /** The application has processed the items. */
  acknowledge(): void {
    if (this.#taken.length === 0) return;
    const taken = this.#taken;
    this.#taken = [];
    for (const each of taken) each.isAcknowledged = true;
    for (const { source } of taken) source.advance();
  }

  /** The application has given up: other members get the items. */
  release(): void {
    const sources = new Set(this.#taken.map(({ source }) => source));
    this.#taken = [];
    for (const source of sources) source.restart();
  }
}

/** The services that a {@link MemberSource} needs. */
interface MemberSourceOwner {
  /** The iteration that takes items at the moment, if it is one. */
  taking(): HeldItems | undefined;
  soon(run: () => void): void;
  /** Called when all items that were taken are acknowledged. */
  onIdle(): void;
  /** Drops the items that were not taken. */
  discard(): void;
}

/** One subscription of a consumer group's member: what was taken, and what is acknowledged. */
class MemberSource implements RawSource {
  readonly #source: GroupSource;
  readonly #owner: MemberSourceOwner;
  readonly #held = new BoundedQueue<Taken>(windowBytesMax / itemOverheadBytes);
  #latest: Taken | undefined;
  #cost = 0;
  #taken = 0;
  #acknowledged = 0;
  /** One report for everything that is taken or acknowledged in a turn of the event loop. */
  readonly #nextReport: OncePerTurn;

  constructor(source: GroupSource, owner: MemberSourceOwner) {
    this.#nextReport = new OncePerTurn(owner, () => this.report());
    this.#source = source;
    this.#owner = owner;
  }

  get peer(): RawSource["peer"] {
    return this.#source.peer;
  }

  get incarnation(): string {
    return this.#source.incarnation;
  }

  get version(): number {
    return this.#source.version;
  }

  get traces(): boolean {
    return this.#source.traces;
  }

  get filters(): boolean {
    return this.#source.filters;
  }

  get isIdle(): boolean {
    return this.#held.length === 0;
  }

  /** Cost of the items that were not taken. */
  get waiting(): number {
    return this.#source.waiting - this.#cost;
  }

  /** True if another subscription is to the same run of the same producer. */
  isOfSameRun({ peer, incarnation }: RawSource): boolean {
    return peer === this.peer && incarnation === this.incarnation;
  }

  /** Drops the items that were not taken. */
  drop(): void {
    this.report();
    this.#owner.discard();
    this.#source.releaseWaiting();
  }

  acknowledge(cost: number, items = 1): void {
    this.#cost += cost;
    this.#taken += items;
    const iteration = this.#owner.taking();
    if (iteration !== undefined) iteration.add(this, items);
    else if (this.isIdle) this.#acknowledged += items;
    else this.hold(items).isAcknowledged = true;
    this.#nextReport.schedule();
  }

  countUnreadable(error: unknown): void {
    this.#source.countUnreadable(error);
  }

  countFiltered(): void {
    this.#source.countFiltered();
  }

  /** True if nothing was taken after these items. */
  isLatest(taken: Taken): boolean {
    return taken === this.#latest;
  }

  /** Holds back the acknowledgement of items that were taken. */
  hold(items: number): Taken {
    const taken: Taken = { source: this, items, isAcknowledged: false };
    this.#held.push(taken);
    this.#latest = taken;
    return taken;
  }

  /** Counts acknowledged items up to the first one that is not. */
  advance(): void {
    for (let oldest = this.#held.peek(); oldest?.isAcknowledged; oldest = this.#held.peek()) {
      this.#acknowledged += oldest.items;
      this.#held.shift();
      if (oldest === this.#latest) this.#latest = undefined;
    }
    this.#nextReport.schedule();
    if (this.isIdle) this.#owner.onIdle();
  }

  /** Ends the subscription, so that other members get all items that are not acknowledged, and subscribes again. */
  restart(): void {
    this.drop();
    this.#held.clear();
    this.#source.restart();
    this.#owner.onIdle();
  }

  /** Tells the producer what was taken and acknowledged since the last time. */
  report(): void {
    const [cost, taken, acknowledged] = [this.#cost, this.#taken, this.#acknowledged];
    if (taken === 0 && acknowledged === 0) return;
    this.#cost = 0;
    this.#taken = 0;
    this.#acknowledged = 0;
    this.#source.report({ cost, taken, acknowledged });
  }
}
