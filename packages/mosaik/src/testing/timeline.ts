import type { Clock, Timer } from "@mosaik/primitives";
import { type VirtualClock, World } from "@mosaik/testing";
import { skipping } from "./config.ts";

/** A timer of the application. It counts skipped time, so it is set again after each skip. */
interface Alarm {
  readonly dueMs: number;
  readonly set: () => void;
}

/**
 * The time of a test: that of a {@link World}, plus the idle time that was skipped.
 *
 * Simulating a day would take millions of heartbeats and renewals of leases. So connections, groups and leases never
 * learn of a skip, and to the key space it looks as if all wall clocks had been set forward together.
 */
export class Timeline {
  readonly world: World;
  readonly #alarms = new Set<Alarm>();
  readonly #skewMs: number;
  #skippedMs = 0;
  #isInTimer = false;
  readonly #wall: Clock;

  constructor(seed: number, startMs: number, onScheduled: () => void) {
    this.world = new World({ seed, onScheduled });
    this.#skewMs = startMs - this.world.clock().now();
    this.#wall = this.machineClock();
  }

  /** Milliseconds since the beginning, including the skipped ones. */
  get elapsedMs(): number {
    return this.world.elapsedMs + this.#skippedMs;
  }

  /** Milliseconds since 1970. */
  now(): number {
    return this.#wall.now() + this.#skippedMs;
  }

  /** When the next timer of the application is due, as {@link elapsedMs}. */
  get nextAlarmMs(): number {
    let nextMs = Number.POSITIVE_INFINITY;
    for (const { dueMs } of this.#alarms) nextMs = Math.min(nextMs, dueMs);
    return nextMs;
  }

  skip(ms: number): void {
    this.#skippedMs += ms;
    for (const alarm of this.#alarms) alarm.set();
  }

  /** The clock of one run of a node. It knows nothing of skips, which suits the transport and discovery. */
  machineClock(): VirtualClock {
    return this.world.clock({ skewMs: this.#skewMs });
  }

  /** For the key space: the date follows skips and so do timeouts, but leases and heartbeats do not. */
  leaseClock(machine: Clock): Clock {
    return {
      now: () => machine.now() + this.#skippedMs,
      monotonic: () => machine.monotonic(),
      soon: (run) => machine.soon(run),
      // A timer that another timer sets is a repetition, such as the renewal of a lease, however long it is.
      after: (ms, run) => {
        const marked = (): void => {
          this.#isInTimer = true;
          try {
            run();
          } finally {
            this.#isInTimer = false;
          }
        };
        return ms <= skipping.shortMs || this.#isInTimer
          ? machine.after(ms, marked)
          : this.alarm(machine, ms, marked);
      },
    };
  }

  /** For services without leases. Skipped time has passed for them, but their short timers do not prevent a skip. */
  serviceClock(machine: Clock): Clock {
    return {
      now: () => machine.now() + this.#skippedMs,
      monotonic: () => machine.monotonic() + this.#skippedMs,
      soon: (run) => machine.soon(run),
      after: (ms, run) =>
        ms <= skipping.shortMs ? machine.after(ms, run) : this.alarm(machine, ms, run),
    };
  }

  /** Sets a timer that counts skipped time, and that no skip passes over. */
  alarm(machine: Clock, ms: number, run: () => void): Timer {
    let timer: Timer | undefined;
    let due: Timer | undefined;
    const alarm: Alarm = {
      dueMs: this.elapsedMs + ms,
      set: () => {
        timer?.cancel();
        timer = machine.after(alarm.dueMs - this.elapsedMs, () => {
          this.#alarms.delete(alarm);
          run();
        });
        // The timer of a paused or crashed node does not fire, and must not prevent skips once it is due.
        due?.cancel();
        due = this.#wall.after(alarm.dueMs - this.elapsedMs, () => this.#alarms.delete(alarm));
      },
    };
    this.#alarms.add(alarm);
    alarm.set();
    return {
      cancel: () => {
        this.#alarms.delete(alarm);
        timer?.cancel();
        due?.cancel();
      },
    };
  }
}
