import { type Clock, type Random, seededRandom, type Timer } from "@mosaik/primitives";
import {
  checkOptions,
  checkType,
  hashText,
  hideOptions,
  type OptionNames,
} from "@mosaik/primitives/internal";
import { EventQueue } from "./event-queue.ts";
import { macrotask } from "./macrotask.ts";
import { Trace, type TraceOptions } from "./trace.ts";

/** Options of a {@link World}. */
export interface WorldOptions extends Pick<TraceOptions, "onRecord"> {
  /** The integer from which all randomness is derived. */
  readonly seed: number;
  /** @internal Called whenever an event is scheduled, so that a driver which has stopped can continue. Default: nothing. */
  readonly onScheduled?: () => void;
}

const worldOptionNames: OptionNames<WorldOptions> = {
  seed: true,
  onRecord: true,
  onScheduled: true,
};

/** The wall-clock time at which every world begins. Use `skewMs` for a clock that shows another date. */
const startMs = Date.UTC(2026, 0, 1);

/** Options of {@link World.runUntil} and {@link World.settle}. */
export interface WithinOptions {
  /** How long to wait before failing, in virtual milliseconds. Default: 60,000. */
  readonly withinMs?: number;
}

const withinOptionNames: OptionNames<WithinOptions> = { withinMs: true };

/**
 * A deterministic simulation of time and randomness for real, asynchronous code. Time stands still
 * while the code runs, and jumps to the next event once no promise can make progress. The same seed
 * gives the same run, as long as the code gets all of its time and randomness from the world.
 *
 * @example
 * ```ts
 * const world = new World({ seed: 1 });
 * world.clock().after(86_400_000, () => console.log("a day later"));
 * await world.run(86_400_000);
 * ```
 */
export class World {
  /** The seed that the world was created with. */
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
  /** Resolves when the last module that is being loaded has been handed over. */
  #loading: Promise<void> | undefined;

  constructor(options: WorldOptions) {
    const known = hideOptions(worldOptionNames, ["onScheduled"]);
    checkOptions("new World()", options, known);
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
      load: (importing) => this.#load(importing),
    };
  }

  /** The virtual time since the world began, in milliseconds. */
  get elapsedMs(): number {
    return this.#elapsedMs;
  }

  /**
   * When the next event is due, in virtual milliseconds since the world began. It is `Infinity` if
   * no event is scheduled.
   */
  get nextEventMs(): number {
    return this.#queue.nextAt;
  }

  /** The number of events that have run. */
  get events(): number {
    return this.#events;
  }

  /**
   * Creates a clock for one node. It starts on 1 January 2026 (UTC), and can be skewed or paused
   * independently of other clocks.
   *
   * @example
   * ```ts
   * const world = new World({ seed: 1 });
   * const fastClock = world.clock({ skewMs: 500 });
   * ```
   */
  clock(options?: VirtualClockOptions): VirtualClock {
    checkOptions("world.clock()", options, clockOptionNames);
    return new VirtualClock(this.#time, options);
  }

  /**
   * Returns the source of random numbers for one concern, such as `network` or `node 3`. The same
   * name returns the same source, and drawing from one source does not affect the others.
   *
   * @example
   * ```ts
   * const world = new World({ seed: 1 });
   * const isDropped = world.random("network").next() < 0.01;
   * ```
   */
  random(concern: string): Random {
    const known = this.#randoms.get(concern);
    if (known !== undefined) return known;
    const random = seededRandom(hashText(`${this.seed}/${concern}`));
    this.#randoms.set(concern, random);
    return random;
  }

  /**
   * Advances time by `ms` virtual milliseconds, and runs every event that becomes due.
   *
   * @throws Any error that an event throws. The world can continue afterwards.
   * @example
   * ```ts
   * const world = new World({ seed: 1 });
   * await world.run(5_000);
   * console.log(world.elapsedMs); // 5000
   * ```
   */
  async run(ms: number): Promise<void> {
    const endsAt = this.#elapsedMs + ms;
    await this.#drive(() => (this.#step(endsAt) ? undefined : false));
  }

  /**
   * Advances time under the control of a driver. Before every event, `limitMs` returns the time up
   * to which the world may advance, in virtual milliseconds since it began, or `undefined` to stop.
   *
   * @throws Any error that an event throws. The world can continue afterwards.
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
   * Advances time until a condition is true. The condition is checked after every event.
   *
   * @returns The virtual milliseconds that this took.
   * @throws `Error` if the condition does not become true within `withinMs`, and any error that an
   * event throws.
   * @example
   * ```ts
   * const world = new World({ seed: 1 });
   * let hasFired = false;
   * world.clock().after(300, () => (hasFired = true));
   * console.log(await world.runUntil(() => hasFired)); // 300
   * ```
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
   * Advances time until a promise has settled, and returns its value. A whole test can be a single
   * promise.
   *
   * @throws The rejection of the promise, or `Error` if the promise does not settle within
   * `withinMs`.
   * @example
   * ```ts
   * const world = new World({ seed: 1 });
   * async function waitAnHour() {
   *   await world.sleep(3_600_000);
   *   return world.elapsedMs;
   * }
   * console.log(await world.settle(waitAnHour(), { withinMs: 86_400_000 })); // 3600000
   * ```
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
   * Waits for `ms` virtual milliseconds. It does not advance time itself, so use it in code that
   * {@link settle} or {@link run} drives.
   *
   * @throws `RangeError` if `ms` is not a finite number.
   */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#schedule(ms, resolve));
  }

  /**
   * Adds a virtual timeout to a promise. It does not advance time itself, so use it in code that
   * {@link settle} or {@link run} drives.
   *
   * @throws The rejection of the promise, or `Error` if the promise does not settle within `ms`
   * virtual milliseconds.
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

  /**
   * Hands modules over in the order in which they were asked for, each in a turn of its own, so
   * that it makes no difference how long an import takes. No event runs until then.
   */
  async #load<Module>(importing: Promise<Module>): Promise<Module> {
    const loading = Promise.allSettled([this.#loading, importing]).then(
      () => new Promise<void>((resolve) => macrotask(resolve)),
    );
    this.#loading = loading;
    await loading;
    if (this.#loading === loading) this.#loading = undefined;
    return importing;
  }

  /** Calls `turn` in turns of the event loop until it returns an outcome. */
  async #drive(turn: () => boolean | undefined): Promise<boolean> {
    if (this.#driving) throw new Error("the world is running already");
    this.#driving = true;
    try {
      return await new Promise<boolean>((resolve, reject) => {
        const take = (): boolean => {
          if (this.#loading !== undefined) {
            void this.#loading.then(() => takeTurns(take));
            return false;
          }
          try {
            const outcome = turn();
            if (outcome !== undefined) resolve(outcome);
            return outcome === undefined;
          } catch (error) {
            reject(error);
            return false;
          }
        };
        takeTurns(take);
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
 * The shortest positive delay, in milliseconds. A shorter delay could be rounded away when it is
 * added to the time. Code that waits for a remainder of 10^-13 ms would then wait again and again,
 * and time would stand still.
 */
const delayMinMs = 1e-6;
/** More events than this at a single instant indicate a loop that never lets time pass. */
const eventsAtInstantMax = 1_000_000;
/**
 * Turns are requested in batches of this size, which costs a quarter of requesting them one by one.
 */
const turnsAtOnce = 64;

/** Calls `take` repeatedly, each time in a new turn of the event loop, until it returns `false`. */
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
  /**
   * How far the wall clock is ahead, in milliseconds. If it is negative, the clock is behind.
   * Default: 0.
   */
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
  /** Waits for an `import()` while time stands still. */
  load<Module>(importing: Promise<Module>): Promise<Module>;
}

/** The clock of one node in a {@link World}. Its wall clock can be skewed, and it can be paused. */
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

  /** Returns the wall-clock time, in milliseconds since 1970. */
  now(): number {
    return Math.floor(startMs + this.#time.elapsedMs + this.#skewMs);
  }

  /** Returns the monotonic time, in milliseconds. Skew and {@link step} do not affect it. */
  monotonic(): number {
    return this.#uptimeMs + this.#time.elapsedMs;
  }

  /** Runs a function after `ms` virtual milliseconds, and returns a timer that can be cancelled. */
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

  /** Runs a function in a later turn, without advancing time. */
  soon(run: () => void): void {
    this.after(0, run);
  }

  /** Waits for an `import()`. The time of the whole world stands still meanwhile. */
  load<Module>(importing: Promise<Module>): Promise<Module> {
    return this.#time.load(importing);
  }

  /** Moves the wall clock by `ms` milliseconds, as an operator or a time server might. */
  step(ms: number): void {
    this.#skewMs += ms;
  }

  /**
   * Holds back all timers until {@link resume} is called, like a stopped process. Time still
   * advances.
   */
  pause(): void {
    this.#paused = true;
  }

  /** Runs the timers that became due during the pause, in order, each in its own turn. */
  resume(): void {
    this.#paused = false;
    const held = this.#held;
    this.#held = [];
    for (const fire of held) this.soon(fire);
  }
}

/** Options of {@link waitFor}. */
export interface WaitForOptions {
  /** The clock that measures the time and schedules the checks. */
  readonly clock: Clock;
  /** How long to wait before failing, in milliseconds of `clock`. */
  readonly withinMs: number;
  /** A description of the condition, for the error message. Default: `the condition`. */
  readonly what?: string;
  /** The time between two checks, in milliseconds. Default: 5. */
  readonly everyMs?: number;
}

const waitForOptionNames: OptionNames<WaitForOptions> = {
  clock: true,
  withinMs: true,
  what: true,
  everyMs: true,
};

/**
 * Polls a condition until it is true. This is meant for tests with real sockets. In a simulation,
 * use {@link World.runUntil}, or call this function inside {@link World.settle}.
 *
 * @throws `Error` if the condition does not become true within `withinMs`, and any error that the
 * condition throws.
 * @example
 * ```ts
 * import { createServer } from "node:net";
 * import { systemClock } from "@mosaik/primitives/system";
 *
 * const server = createServer().listen(0);
 * await waitFor(() => server.listening, { clock: systemClock, withinMs: 5_000, what: "listening" });
 * ```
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
