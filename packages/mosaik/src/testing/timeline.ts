import type { Clock, Timer } from "@mosaik/primitives";
import { type VirtualClock, World } from "@mosaik/testing";
import { skipping } from "./config.ts";

/** A timer of the application. It counts skipped time, so it is set again after each skip. */
interface Alarm {
  readonly dueMs: number;
  readonly set: () => void;
}

/** Options of a {@link Timeline}. */
export interface TimelineInit {
  readonly seed: number;
  readonly startMs: number;
  /** How long work may be on its way between nodes, where it cannot be seen, in milliseconds. */
  readonly travelMs: number;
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
  /** Sets again the timers that count skipped time, but that a skip may pass over. */
  readonly #afterSkip = new Set<() => void>();
  /** The periods that must be simulated. They end at times of the world. */
  readonly #busyPeriods = new Set<{ readonly untilMs: number }>();
  readonly #travelMs: number;
  readonly #skewMs: number;
  #skippedMs = 0;
  #lastSkip = { ms: 0, renewedAtMs: 0 };
  /** The duration of the timer that is firing now, if one is. */
  #firingMs: number | undefined;
  #actedAtMs = Number.NEGATIVE_INFINITY;
  #alarmedAtMs = Number.NEGATIVE_INFINITY;
  readonly #wall: Clock;

  constructor({ seed, startMs, travelMs }: TimelineInit, onScheduled: () => void) {
    this.#travelMs = travelMs;
    this.world = new World({ seed, onScheduled });
    this.#skewMs = startMs - this.world.clock().now();
    this.#wall = this.machineClock();
  }

  /** Milliseconds since the beginning, including the skipped ones. */
  get elapsedMs(): number {
    return this.world.elapsedMs + this.#skippedMs;
  }

  get skippedMs(): number {
    return this.#skippedMs;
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

  /** Whether the application has just done something. A short timer that is set now may be a consequence of that. */
  get isAfterAction(): boolean {
    return this.world.elapsedMs < this.#actedAtMs + skipping.afterActionMs + this.#travelMs;
  }

  /** Whether work that an action or an alarm has started may still be on its way, or a node has prevented skips. */
  get isBusy(): boolean {
    const { elapsedMs } = this.world;
    for (const period of this.#busyPeriods) {
      if (elapsedMs < period.untilMs) return true;
      this.#busyPeriods.delete(period);
    }
    return (
      this.isAfterAction || elapsedMs < this.#alarmedAtMs + skipping.afterAlarmMs + this.#travelMs
    );
  }

  acted(): void {
    this.#actedAtMs = this.world.elapsedMs;
  }

  /** @param leadMs - How long nothing is due after the skip. */
  skip(ms: number, leadMs: number): void {
    this.#lastSkip = { ms, renewedAtMs: this.world.elapsedMs + leadMs * skipping.renewalShare };
    this.#skippedMs += ms;
    for (const alarm of this.#alarms) alarm.set();
    for (const set of this.#afterSkip) set();
  }

  /** The clock of one run of a node. It knows nothing of skips, which suits the transport and discovery. */
  machineClock(skewMs = 0): VirtualClock {
    const clock = this.world.clock({ skewMs: this.#skewMs + skewMs });
    return Object.assign(clock, { preventSkips: (ms: number) => this.#preventSkips(ms) });
  }

  /** For the key space: the date follows skips and so do timeouts, but leases and heartbeats do not. */
  leaseClock(machine: Clock): Clock {
    return {
      now: () => machine.now() + this.#skippedMs,
      monotonic: () => machine.monotonic(),
      soon: (run) => machine.soon(run),
      load: (importing) => machine.load(importing),
      preventSkips: (ms) => this.#preventSkips(ms),
      // A timer that another timer sets is a repetition, such as the renewal of a lease, however long it is.
      after: (ms, run) => this.#after(machine, ms, run, this.#firingMs !== undefined),
    };
  }

  /** For services without leases. Skipped time has passed for them, but their heartbeats do not prevent a skip. */
  serviceClock(machine: Clock): Clock {
    return {
      now: () => machine.now() + this.#skippedMs,
      monotonic: () => machine.monotonic() + this.#skippedMs,
      soon: (run) => machine.soon(run),
      load: (importing) => machine.load(importing),
      preventSkips: (ms) => this.#preventSkips(ms),
      after: (ms, run) =>
        this.#after(machine, ms, run, ms === this.#firingMs && ms <= skipping.choreMs),
    };
  }

  /**
   * For the gate. Its timers never shorten a skip, and those that were passed over fire right after it, so one renewal
   * stands for all that were skipped. Its date follows a moment later, or an answer whose `until` the rule keeps
   * extending would end before that renewal.
   */
  gateClock(machine: Clock): Clock {
    const service = this.serviceClock(machine);
    return {
      ...service,
      now: () => {
        const { ms, renewedAtMs } = this.#lastSkip;
        return service.now() - (this.world.elapsedMs < renewedAtMs ? ms : 0);
      },
      after: (ms, run) => {
        const dueMs = this.elapsedMs + ms;
        const fire = (): void => {
          this.#afterSkip.delete(set);
          run();
        };
        let timer = machine.after(ms, fire);
        const set = (): void => {
          timer.cancel();
          timer = machine.after(Math.max(0, dueMs - this.elapsedMs), fire);
        };
        this.#afterSkip.add(set);
        return {
          cancel: () => {
            this.#afterSkip.delete(set);
            timer.cancel();
          },
        };
      },
    };
  }

  #preventSkips(ms: number): Disposable {
    const period = { untilMs: this.world.elapsedMs + ms + skipping.afterAlarmMs + this.#travelMs };
    // A deadline that never comes cannot be skipped over.
    if (Number.isFinite(ms)) this.#busyPeriods.add(period);
    return { [Symbol.dispose]: () => void this.#busyPeriods.delete(period) };
  }

  /** Sets a timer of a service. Heartbeats and repeated chores ignore skips, or there would never be one. */
  #after(machine: Clock, ms: number, run: () => void, isRepetition: boolean): Timer {
    const fire = (): void => {
      this.#firingMs = ms;
      try {
        run();
      } finally {
        this.#firingMs = undefined;
      }
    };
    const isHeartbeat = ms <= skipping.shortMs && !this.isAfterAction;
    return isRepetition || isHeartbeat ? machine.after(ms, fire) : this.alarm(machine, ms, fire);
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
          // This is no action, or a heartbeat that has once been taken for an alarm would remain an alarm.
          this.#alarmedAtMs = this.world.elapsedMs;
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
