import type { Clock, PeerId } from "@mosaik/primitives";
import { leaseMsDefault, longLocksMax } from "../../config.ts";
import type { LoggedChange } from "../../engine/change-log.ts";
import type { LongLock, ReplacedState } from "../../engine/commands.ts";
import { unlessEngineFails } from "../../engine/engine.ts";
import type { Silence } from "../../engine/lock/ending-operations.ts";
import {
  holderOf,
  holdersCollection,
  type LeaseHolder,
  leasesCollection,
  readHolder,
  readLease,
  sortPrefix,
} from "../../engine/lock/lease-operations.ts";
import type { KeyspaceMachine } from "../../engine/machine.ts";
import { type Entry, prefixRange } from "../../engine/table.ts";

/** A holder, with the version of the renewal that was timed. */
export type TimedHolder = Pick<Silence, "holder" | "renewedAt">;

/** Gets the peer of a holder that has non-exclusive leases, and `undefined` if the holder has none any more. */
type WorkerListener = (holder: string, peer: PeerId | undefined) => void;

interface HolderTimer extends LeaseHolder {
  /** When this data node applied the last renewal, on the monotonic clock. */
  readonly renewedMs: number;
  isCutShort: boolean;
  /** The longest of its locks that found no room among those that are remembered by name, in milliseconds. */
  unnamedMs: number;
}

/**
 * Times each holder of leases on the monotonic clock, starting when this data node applied its last renewal. The leases
 * themselves stay on disk.
 *
 * Followers do this too, so a new leader keeps its running timers and does not renew anything. Only
 * a data node that has just loaded its state or begun an epoch restarts all timers, which extends a
 * lease by at most its own duration.
 */
export class LeaseTimers {
  readonly #clock: Clock;
  readonly #timers = new Map<string, HolderTimer>();
  /** A bounded number of locks with long leases, by the id of the lease. After a restore, the disk no longer has them. */
  readonly #longLocks = new Map<string, LongLock>();
  #workerChanged: WorkerListener | undefined;
  #epoch = 0;
  #earliestMs = Number.POSITIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * No lease expires before this monotonic time. After a renewal, the value may be earlier than
   * necessary.
   */
  get earliestMs(): number {
    return this.#earliestMs;
  }

  /** No lease is longer than this, in milliseconds. */
  get longestLeaseMs(): number {
    return [...this.#timers.values()].reduce((ms, { longestMs }) => Math.max(ms, longestMs), 0);
  }

  /** Adds the locks of the present state, whose epoch is about to end, to those of the states before it. */
  addLocksTo(earlier: ReplacedState): ReplacedState {
    const all = [...this.#longLocks.values(), ...earlier.longLocks];
    const byName = Map.groupBy(all, ({ collection, key }) => `${collection.name} ${key}`);
    const longLocks = [...byName.values()].map((same) =>
      same.reduce((a, b) => (a.leaseMs > b.leaseMs ? a : b)),
    );
    const unnamed = [
      ...longLocks.splice(longLocksMax).map(({ leaseMs }) => leaseMs),
      ...[...this.#timers.values()].map(({ unnamedMs }) => unnamedMs),
    ];
    const longestLeaseMs = unnamed.reduce((a, b) => Math.max(a, b), earlier.longestLeaseMs);
    return { ...earlier, longLocks, longestLeaseMs };
  }

  /** Starts the timers of all holders of a machine. */
  load(machine: KeyspaceMachine): void {
    const before = [...this.#timers.keys()];
    this.#timers.clear();
    this.#longLocks.clear();
    this.#epoch = machine.head.epoch;
    for (const [id, entry] of machine.view(holdersCollection).scan({})) this.#start(id, entry);
    for (const holder of before) if (!this.#timers.has(holder)) this.#report(holder);
    for (const holder of this.#timers.keys()) {
      const longestFirst = { ...prefixRange(sortPrefix(holder, true)), reverse: true };
      for (const [id, entry] of machine.view(leasesCollection).scan(longestFirst))
        if (!this.#remember(id, entry)) break;
    }
  }

  /** Restarts the timers in a new epoch, because a recovery may have lost the latest renewals. */
  followEpoch(machine: KeyspaceMachine): void {
    if (machine.head.epoch !== this.#epoch) unlessEngineFails(() => this.load(machine));
  }

  follow({ collection, change }: LoggedChange): void {
    if (change.kind === "cleared") return;
    if (collection.name === holdersCollection.name) {
      if (change.kind === "put") this.#start(change.key, change.entry);
      else if (this.#timers.delete(change.key)) this.#report(change.key);
    } else if (collection.name === leasesCollection.name) {
      if (change.kind === "put") this.#remember(change.key, change.entry);
      else this.#longLocks.delete(change.key);
    }
  }

  /** Up to `limit` holders with leases that may have run out. They stay until the end of those leases is applied. */
  overdue(limit: number): Silence[] {
    const nowMs = this.#clock.monotonic();
    const overdue: Silence[] = [];
    this.#earliestMs = Number.POSITIVE_INFINITY;
    for (const [holder, timer] of this.#timers) {
      this.#earliestMs = Math.min(this.#earliestMs, dueMs(timer));
      if (dueMs(timer) > nowMs || overdue.length === limit) continue;
      const { renewedAt, renewedMs, isCutShort } = timer;
      const silentMs = Math.round(nowMs - renewedMs);
      overdue.push({ holder, renewedAt, epoch: this.#epoch, silentMs, isCutShort });
    }
    return overdue;
  }

  /** Reports every holder to one listener now, and again whenever it renews, changes or ends. */
  followWorkers(listener: WorkerListener): Disposable {
    this.#workerChanged = listener;
    for (const holder of this.#timers.keys()) this.#report(holder);
    return {
      [Symbol.dispose]: () => {
        this.#workerChanged = undefined;
      },
    };
  }

  /** The peers that hold non-exclusive leases. */
  nonExclusiveHolders(): Set<PeerId> {
    const timers = [...this.#timers.values()].filter(({ nonExclusive }) => nonExclusive > 0);
    return new Set(timers.map(({ peer }) => peer as PeerId)); // taken from the link of its client
  }

  /** The runs of a peer that hold non-exclusive leases. */
  nonExclusiveOf(peer: PeerId): TimedHolder[] {
    return [...this.#timers]
      .filter(([, timer]) => timer.peer === peer && timer.nonExclusive > 0)
      .map(([holder, { renewedAt }]) => ({ holder, renewedAt }));
  }

  /** Whether a holder has neither gone nor renewed since. */
  isLatest({ holder, renewedAt }: TimedHolder): boolean {
    return this.#timers.get(holder)?.renewedAt === renewedAt;
  }

  /** Lets the non-exclusive leases of a holder run out now. A renewal that is applied before their end still saves them. */
  cutShort({ holder }: TimedHolder): void {
    const timer = this.#timers.get(holder);
    if (timer === undefined) return;
    timer.isCutShort = true;
    this.#earliestMs = Math.min(this.#earliestMs, dueMs(timer));
  }

  #start(id: string, entry: Entry): void {
    const holder = readHolder(entry);
    const before = this.#timers.get(id);
    const renewedMs = this.#clock.monotonic();
    const isCutShort = holder.createdAt < this.#epoch;
    const timer: HolderTimer =
      before?.renewedAt === holder.renewedAt
        ? { ...before, ...holder }
        : { ...holder, renewedMs, isCutShort, unnamedMs: before?.unnamedMs ?? 0 };
    // The holder moves to the back, so that one with many overdue leases takes turns with the others.
    this.#timers.delete(id);
    this.#timers.set(id, timer);
    this.#earliestMs = Math.min(this.#earliestMs, dueMs(timer));
    this.#report(id);
  }

  #report(holder: string): void {
    const timer = this.#timers.get(holder);
    const isWorker = timer !== undefined && timer.nonExclusive > 0;
    this.#workerChanged?.(holder, isWorker ? (timer.peer as PeerId) : undefined); // taken from the link of its client
  }

  /** Notes an exclusive lease that outlasts the usual grace period, and returns whether there was room for its name. */
  #remember(id: string, entry: Entry): boolean {
    const { collection, key, leaseMs, isExclusive } = readLease(entry);
    const timer = this.#timers.get(holderOf(id));
    if (timer === undefined || !isExclusive || leaseMs <= leaseMsDefault) return false;
    if (this.#longLocks.size < longLocksMax) {
      this.#longLocks.set(id, { collection, key, leaseMs });
      return true;
    }
    timer.unnamedMs = Math.max(timer.unnamedMs, leaseMs);
    return false;
  }
}

function dueMs({ renewedMs, shortestMs, isOver, isCutShort, nonExclusive }: HolderTimer): number {
  return isOver || (isCutShort && nonExclusive > 0) ? renewedMs : renewedMs + shortestMs;
}
