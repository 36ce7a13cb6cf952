import type { Clock, PeerId } from "@mosaik/primitives";
import type { LoggedChange } from "../engine/change-log.ts";
import type { KeyspaceMachine } from "../engine/machine.ts";
import type { Entry } from "../engine/table.ts";
import { leasesCollection, readLease } from "../lock/lease-operations.ts";

/** A lease, with the version of the renewal that was timed. */
export interface TimedLease {
  readonly id: string;
  readonly renewedAt: number;
}

interface LeaseTimer {
  readonly renewedAt: number;
  /**
   * The holder of a non-exclusive lease. It is `undefined` for an exclusive lease, which always
   * lasts its full duration.
   */
  readonly holder: PeerId | undefined;
  readonly leaseMs: number;
  dueMs: number;
}

/**
 * Times each lease on the monotonic clock, starting when this data node applied its last renewal.
 *
 * Followers do this too, so a new leader keeps its running timers and does not renew anything. Only
 * a data node that has just loaded its state restarts all timers, which extends a lease by at most
 * its own duration.
 */
export class LeaseTimers {
  readonly #clock: Clock;
  readonly #timers = new Map<string, LeaseTimer>();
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

  /** The longest duration among the exclusive leases, in milliseconds. */
  get longestLeaseMs(): number {
    let longestMs = 0;
    for (const { holder, leaseMs } of this.#timers.values()) {
      if (holder === undefined) longestMs = Math.max(longestMs, leaseMs);
    }
    return longestMs;
  }

  /** The durations of all leases, in milliseconds. */
  durationsMs(): number[] {
    return [...this.#timers.values()].map(({ leaseMs }) => leaseMs);
  }

  /** Starts the timers of all leases of a machine. */
  load(machine: KeyspaceMachine): void {
    this.#timers.clear();
    for (const [id, entry] of machine.view(leasesCollection).scan({})) this.#start(id, entry);
  }

  follow({ collection, change }: LoggedChange): void {
    if (collection.name !== leasesCollection.name || change.kind === "cleared") return;
    if (change.kind === "put") this.#start(change.key, change.entry);
    else this.#timers.delete(change.key);
  }

  /** Up to `limit` leases that have run out. They stay until their end is applied. */
  overdue(limit: number): TimedLease[] {
    const nowMs = this.#clock.monotonic();
    const overdue: TimedLease[] = [];
    this.#earliestMs = Number.POSITIVE_INFINITY;
    for (const [id, { renewedAt, dueMs }] of this.#timers) {
      this.#earliestMs = Math.min(this.#earliestMs, dueMs);
      if (dueMs <= nowMs && overdue.length < limit) overdue.push({ id, renewedAt });
    }
    return overdue;
  }

  /** The peers that hold non-exclusive leases. */
  nonExclusiveHolders(): Set<PeerId> {
    return new Set([...this.#timers.values()].flatMap(({ holder }) => holder ?? []));
  }

  /** The non-exclusive leases of a peer. */
  nonExclusiveOf(peer: PeerId): TimedLease[] {
    const leases: TimedLease[] = [];
    for (const [id, { holder, renewedAt }] of this.#timers) {
      if (holder === peer) leases.push({ id, renewedAt });
    }
    return leases;
  }

  /** Whether a lease has neither ended nor been renewed since. */
  isLatest({ id, renewedAt }: TimedLease): boolean {
    return this.#timers.get(id)?.renewedAt === renewedAt;
  }

  /** Lets a lease run out now. A renewal that is applied before its end still saves it. */
  cutShort({ id }: TimedLease): void {
    const timer = this.#timers.get(id);
    if (timer === undefined) return;
    timer.dueMs = this.#clock.monotonic();
    this.#earliestMs = Math.min(this.#earliestMs, timer.dueMs);
  }

  #start(id: string, entry: Entry): void {
    const { leaseMs, isExclusive, peer } = readLease(entry);
    const dueMs = this.#clock.monotonic() + leaseMs;
    const holder = isExclusive ? undefined : (peer as PeerId); // taken from the link of its client
    this.#timers.set(id, { renewedAt: entry.version, holder, leaseMs, dueMs });
    this.#earliestMs = Math.min(this.#earliestMs, dueMs);
    PLANTED: if (globalThis.plantedBug === "short-lease") {
      const earlyMs = dueMs - leaseMs / 2;
      this.#timers.set(id, { renewedAt: entry.version, holder, leaseMs, dueMs: earlyMs });
      this.#earliestMs = Math.min(this.#earliestMs, earlyMs);
    }
  }
}
