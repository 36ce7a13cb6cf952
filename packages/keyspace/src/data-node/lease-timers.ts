import type { Clock } from "@mosaik/primitives";
import { leasesCollection, readLease } from "../kinds/leases.ts";
import type { LoggedChange } from "../state/change-log.ts";
import type { KeyspaceMachine } from "../state/machine.ts";
import type { Entry } from "../table.ts";

/** A lease that has run out, with the version of the renewal that was timed. */
interface OverdueLease {
  readonly id: string;
  readonly renewedAt: number;
}

/**
 * Times each lease on the monotonic clock, from when this data node applied its last renewal.
 *
 * Followers do this too, so a new leader continues where it is and does not renew anything. Only a data node that has
 * just loaded its state starts all timers again, which lengthens a lease by at most its own duration.
 */
export class LeaseTimers {
  readonly #clock: Clock;
  readonly #timers = new Map<string, { readonly renewedAt: number; readonly dueMs: number }>();
  #earliestMs = Number.POSITIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** No lease runs out before this moment of the monotonic clock. After a renewal it may be too early. */
  get earliestMs(): number {
    return this.#earliestMs;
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
  overdue(limit: number): OverdueLease[] {
    const nowMs = this.#clock.monotonic();
    const overdue: OverdueLease[] = [];
    this.#earliestMs = Number.POSITIVE_INFINITY;
    for (const [id, { renewedAt, dueMs }] of this.#timers) {
      this.#earliestMs = Math.min(this.#earliestMs, dueMs);
      if (dueMs <= nowMs && overdue.length < limit) overdue.push({ id, renewedAt });
    }
    return overdue;
  }

  #start(id: string, entry: Entry): void {
    const dueMs = this.#clock.monotonic() + readLease(entry).leaseMs;
    this.#timers.set(id, { renewedAt: entry.version, dueMs });
    this.#earliestMs = Math.min(this.#earliestMs, dueMs);
  }
}
