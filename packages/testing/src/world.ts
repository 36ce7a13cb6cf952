import {
  type Clock,
  checkOptions,
  checkType,
  hashText,
  type OptionNames,
  type Random,
  seededRandom,
  type Timer,
} from "@mosaik/primitives";
import { EventQueue } from "./event-queue.ts";
import { macrotask } from "./macrotask.ts";
import { Trace, type TraceOptions } from "./trace.ts";

/** Options of a {@link World}. */
export interface WorldOptions extends Pick<TraceOptions, "keep" | "onRecord"> {
  /** The seed of all randomness. An integer. */
  readonly seed: number;
  /** Called whenever an event is scheduled, so that a driver which has stopped can continue. Default: nothing. */
  readonly onScheduled?: () => void;
}

const worldOptionNames: OptionNames<WorldOptions> = {
  seed: true,
  keep: true,
  onRecord: true,
  onScheduled: true,
};

/** The wall-clock time at which every world begins. Use `skewMs` for a clock that shows another date. */
const startMs = Date.UTC(2026, 0, 1);

/** Options of a wait. */
export interface WithinOptions {
  /** Virtual milliseconds. Default: a minute. */
  readonly withinMs?: number;
}

const withinOptionNames: OptionNames<WithinOptions> = { withinMs: true };

/**
 * A deterministic simulation of time and randomness for real, asynchronous programs. Time stands still
 * while they run, and jumps to the next event when all promises are settled. The same seed gives the
 * same run, as long as the programs take time and randomness from here only.
 *
 * @example
 * ```ts
 * import { World } from "@mosaik/testing";
 *
 * const world = new World({ seed: 1 });
 * world.clock().after(86_400_000, () => console.log("a day later"));
 * await world.run(86_400_000);
 * ```
 */
export class World {
  readonly seed: number;
  /** The trace of the run, to which simulated parts add their records. */
  readonly trace: Trace;
  readonly #queue = new EventQueue();
  readonly #time: TimeSource;
  readonly #randoms = new Map<string, Random>();
  readonly #onScheduled: (() => void) | undefined;
  #elapsedMs = 0;
  #driving = false;
  #events = 0;
  #eventsAtInstant = 0;

  constructor(options: WorldOptions) {
    checkOptions("new World()", options, worldOptionNames);
    checkType("seed", "a number", options?.seed, typeof options?.seed === "number");
    this.seed = options.seed;
    this.#onScheduled = options.onScheduled;
    this.trace = new Trace({ ...options, now: () => this.#elapsedMs });
    const elapsedMs = (): number => this.#elapsedMs;
    this.#time = {
      get elapsedMs() {
        return elapsedMs();
      },
      schedule: (ms, run) => this.#schedule(ms, run),
    };
  }

  /** Virtual milliseconds since the beginning. */
  get elapsedMs(): number {
    return this.#elapsedMs;
  }

  /** When the next event is due, in virtual milliseconds since the beginning. `Infinity` if there is none. */
  get nextEventMs(): number {
    return this.#queue.nextAt;
  }

  /** The number of events so far. */
  get events(): number {
    return this.#events;
  }

  /** Creates a clock of this world for one node. It starts on 1 January 2026 (UTC), and can be wrong or stopped on its own. */
  clock(options?: VirtualClockOptions): VirtualClock {
    checkOptions("world.clock()", options, clockOptionNames);
    return new VirtualClock(this.#time, options);
  }

  /**
   * The randomness of one concern (`network`, `node 3`), the same source for the same name. More
   * draws in one concern do not change another.
   */
  random(concern: string): Random {
    const known = this.#randoms.get(concern);
    if (known !== undefined) return known;
    const random = seededRandom(hashText(`${this.seed}/${concern}`));
    this.#randoms.set(concern, random);
    return random;
  }

  /**
   * Advances time by `ms` virtual milliseconds.
   *
   * @throws the error of an event. The world can continue after it.
   */
  async run(ms: number): Promise<void> {
    const endsAt = this.#elapsedMs + ms;
    await this.#drive(() => (this.#step(endsAt) ? undefined : false));
  }

  /**
   * Lets a driver decide, before every event, how far time may advance. `limitMs` returns that time in virtual
   * milliseconds since the beginning, or `undefined` to end the run.
   *
   * @throws the error of an event. The world can continue after it.
   */
  async runWhile(limitMs: () => number | undefined): Promise<void> {
    await this.#drive(() => {
      const endsAt = limitMs();
      if (endsAt === undefined) return true;
      this.#step(endsAt);
      return undefined;
    });
  }

  /**
   * Advances time until a condition is true; it is checked after every event. Returns the virtual
   * milliseconds that it took.
   *
   * @throws `Error` where it does not become true in time; the error of an event.
   */
  async runUntil(holds: () => boolean, options: WithinOptions = {}): Promise<number> {
    checkOptions("world.runUntil()", options, withinOptionNames);
    const startedAt = this.#elapsedMs;
    const withinMs = options.withinMs ?? defaultWithinMs;
    const turn = (): boolean | undefined => {
      if (holds()) return true;
      return this.#step(startedAt + withinMs) ? undefined : false;
    };
    if (!(await this.#drive(turn))) {
      throw new Error(
        `the condition did not become true within ${withinMs} virtual ms (seed ${this.seed})`,
      );
    }
    return this.#elapsedMs - startedAt;
  }

  /**
   * Advances time until a promise is settled, and returns its value. A whole test can be one promise.
   *
   * @throws the rejection of the promise; `Error` where it is not settled in time.
   */
  async settle<Value>(work: Promise<Value>, options: WithinOptions = {}): Promise<Value> {
    let settled = false;
    const mark = (): void => {
      settled = true;
    };
    work.then(mark, mark);
    checkOptions("world.settle()", options, withinOptionNames);
    await this.runUntil(() => settled, options);
    return work;
  }

  /**
   * Waits for `ms` virtual milliseconds, in a program that {@link settle} runs.
   *
   * @throws `RangeError` where `ms` is not a finite number.
   */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#schedule(ms, resolve));
  }

  /**
   * Adds a timeout to a promise, in a program that {@link settle} runs.
   *
   * @throws the rejection of the promise; `Error` where it is not settled in `ms` virtual milliseconds.
   */
  async within<Value>(ms: number, work: PromiseLike<Value>): Promise<Value> {
    const late = Promise.withResolvers<never>();
    const timer = this.#schedule(ms, () => {
      late.reject(
        new Error(`the promise was not settled within ${ms} virtual ms (seed ${this.seed})`),
      );
    });
    try {
      return await Promise.race([work, late.promise]);
    } finally {
      timer.cancel();
    }
  }

  #schedule(ms: number, run: () => void): Timer {
    if (!Number.isFinite(ms))
      throw new RangeError(`a delay must be a finite number of milliseconds, got ${ms}`);
    const delayMs = ms > 0 ? Math.max(ms, delayMinMs) : 0;
    const event = this.#queue.add(this.#elapsedMs + delayMs, run);
    this.#onScheduled?.();
    return { cancel: () => this.#queue.cancel(event) };
  }

  /** Calls `turn` in turns of the event loop until it returns an outcome. */
  async #drive(turn: () => boolean | undefined): Promise<boolean> {
    if (this.#driving) throw new Error("the world is running already");
    this.#driving = true;
    try {
      return await new Promise<boolean>((resolve, reject) => {
        takeTurns(() => {
          try {
            const outcome = turn();
            if (outcome !== undefined) resolve(outcome);
            return outcome === undefined;
          } catch (error) {
            reject(error);
            return false;
          }
        });
      });
    } finally {
      this.#driving = false;
    }
  }

  /** Runs the next event. If none is due by `endsAt`, it advances to that time and returns false. */
  #step(endsAt: number): boolean {
    const at = this.#queue.nextAt;
    if (at > endsAt) {
      this.#elapsedMs = endsAt;
      return false;
    }
    this.#eventsAtInstant = at === this.#elapsedMs ? this.#eventsAtInstant + 1 : 0;
    if (this.#eventsAtInstant > eventsAtInstantMax) {
      throw new Error(`time stands still: ${eventsAtInstantMax} events at ${at} ms`);
    }
    this.#elapsedMs = at;
    this.#events++;
    this.#queue.take()?.();
    return true;
  }
}

const defaultWithinMs = 60_000;
/**
 * A delay of more than nothing takes at least so long, ms. Less could be lost when it is added to the
 * time: who waits for a remainder of 10^-13 ms would wait again and again, and time would stand still.
 */
const delayMinMs = 1e-6;
/** More events than this at one moment are a loop that never lets time pass. */
const eventsAtInstantMax = 1_000_000;
/** Turns are asked for this many at a time: a quarter of the cost of one by one. */
const turnsAtOnce = 64;

/** Calls `take` in turns of the event loop of its own until it returns `false`. */
function takeTurns(take: () => boolean): void {
  let going = true;
  const ask = (): void => {
    for (let turn = 1; turn <= turnsAtOnce; turn++) {
      macrotask(() => {
        going &&= take();
        if (going && turn === turnsAtOnce) ask();
      });
    }
  };
  ask();
}

/** Options of a {@link VirtualClock}. */
export interface VirtualClockOptions {
  /** How far the wall clock is ahead (behind where negative), milliseconds. Default: 0. */
  readonly skewMs?: number;
  /** What the monotonic clock shows when the world begins, in milliseconds. Default: 0. */
  readonly uptimeMs?: number;
}

const clockOptionNames: OptionNames<VirtualClockOptions> = { skewMs: true, uptimeMs: true };

/** The time of a world, as its clocks use it. */
export interface TimeSource {
  /** Virtual milliseconds since the world began. */
  readonly elapsedMs: number;
  /** Runs a function once, `ms` later. */
  schedule(ms: number, run: () => void): Timer;
}

/** The clock of one node in a {@link World}: its wall clock can be wrong, and it can be paused. */
export class VirtualClock implements Clock {
  readonly #time: TimeSource;
  #skewMs: number;
  readonly #uptimeMs: number;
  #paused = false;
  #held: (() => void)[] = [];

  constructor(time: TimeSource, options: VirtualClockOptions = {}) {
    this.#time = time;
    this.#skewMs = options.skewMs ?? 0;
    this.#uptimeMs = options.uptimeMs ?? 0;
  }

  now(): number {
    return Math.floor(startMs + this.#time.elapsedMs + this.#skewMs);
  }

  monotonic(): number {
    return this.#uptimeMs + this.#time.elapsedMs;
  }

  after(ms: number, run: () => void): Timer {
    let cancelled = false;
    const timer = this.#time.schedule(ms, () => {
      if (this.#paused) this.#held.push(fire);
      else run();
    });
    const fire = (): void => {
      if (!cancelled) run();
    };
    return {
      cancel: () => {
        cancelled = true;
        timer.cancel();
      },
    };
  }

  soon(run: () => void): void {
    this.after(0, run);
  }

  /** Changes the wall clock by `ms`, as an operator or a time server may. */
  step(ms: number): void {
    this.#skewMs += ms;
  }

  /** Holds all timers until `resume`, like a stopped process. Time still advances. */
  pause(): void {
    this.#paused = true;
  }

  /** Runs the timers that were due meanwhile, in order, each in a turn of its own. */
  resume(): void {
    this.#paused = false;
    const held = this.#held;
    this.#held = [];
    for (const fire of held) this.soon(fire);
  }
}

/** Options of {@link waitFor}. */
export interface WaitForOptions {
  readonly clock: Clock;
  /** Milliseconds of the clock. */
  readonly withinMs: number;
  /** The name of the condition, for the error. */
  readonly what?: string;
  /** Milliseconds between two checks. Default: 5. */
  readonly everyMs?: number;
}

const waitForOptionNames: OptionNames<WaitForOptions> = {
  clock: true,
  withinMs: true,
  what: true,
  everyMs: true,
};

/**
 * Waits until a condition is true, by polling: for tests with real sockets. In a {@link World} use its
 * `runUntil`, or this within `settle`.
 *
 * @throws `Error` where it does not become true in time; errors of the condition.
 */
export async function waitFor(holds: () => boolean, options: WaitForOptions): Promise<void> {
  checkOptions("waitFor()", options, waitForOptionNames);
  const { clock, withinMs, what = "the condition", everyMs = 5 } = options;
  checkType("withinMs", "a number", withinMs, typeof withinMs === "number"); // or it would wait for ever
  const endsAt = clock.monotonic() + withinMs;
  while (!holds()) {
    if (clock.monotonic() >= endsAt) {
      throw new Error(`${what} did not happen within ${withinMs} ms`);
    }
    await new Promise<void>((resolve) => void clock.after(everyMs, resolve));
  }
}
