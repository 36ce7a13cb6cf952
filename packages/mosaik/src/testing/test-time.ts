import { checkOptions, checkType, isPromise } from "@mosaik/primitives/internal";
import { waitLimitsMs } from "./config.ts";
import { type Driver, describeMs } from "./driver.ts";

/** Options of {@link TestTime.advanceUntil}. */
export interface AdvanceUntilOptions {
  /** How far time may advance, in virtual milliseconds. Default: a year. */
  readonly withinMs?: number | undefined;
}

/**
 * The virtual time of a test. A cluster and all its nodes share it.
 *
 * Time advances as far as an awaited call of mosaik needs: usually not at all, and through an election if the leader
 * has crashed. The limit is two minutes for a call, a year for `queue.waitFor`, and five seconds for the next item of
 * a `for await` loop. Awaiting anything else does not move it.
 *
 * A commit takes no virtual time, but it takes longer than a read, as on a real disk. A test therefore notices if it
 * relies on an `update`, a transaction or another node's write that it has not awaited.
 *
 * Time waits while a handler or a rule about peers is running. Await a real HTTP request of the test directly, and do
 * not pass it to `advanceUntil`.
 *
 * Time does not wait for the next item of a subscription, unless its generator starts real work for that item, such as
 * a timer or a read of a file. The kit does not notice a query on a socket that is already open, such as that of a
 * database pool, so `advance()` can resolve before the answer has come. Await the item itself instead.
 *
 * A rule receives the virtual time as `now`. It is not asked during skipped time, but once after it, so use
 * `advance(ms)` to check that a peer has lost its access by a certain time.
 *
 * An outbox relay delivers every committed row before idle time is skipped. A row that was refused is retried by the
 * real clock of PostgreSQL, or when you set its `retry_at`.
 *
 * After a `join`, no idle time is skipped until the groups have settled, for at most two virtual minutes, so `advance`
 * includes the first election.
 */
export interface TestTime {
  /** The virtual time, in milliseconds since 1970. `Date.now()` does not follow it. */
  now(): number;
  /**
   * Advances time by `ms` milliseconds, and runs the retries, expiries and schedules that become
   * due, in order. The promise resolves when the handlers that were started have finished too. Idle
   * time is skipped, so a month passes in a moment. `advance(0)` lets the nodes finish only what
   * they can do now.
   *
   * Each run of a schedule takes about 20 real milliseconds, and longer with a high `latencyMs`.
   *
   * @throws `RangeError` if `ms` is negative or not finite, and `Error` if the node or cluster is
   * closed.
   * @example
   * ```ts
   * const codes = await testNode.open(defineMap("codes", { schema: z.string() }));
   * await codes.set("ann", "123456", { ttlMs: 600_000 });
   * await testNode.advance(600_000);
   * console.log(await codes.has("ann")); // false
   * ```
   */
  advance(ms: number): Promise<void>;
  /**
   * Advances time until your own promise has settled, and returns its value, or until a synchronous
   * condition is true. You do not need this for mosaik's own calls, such as `queue.waitFor(job)`.
   *
   * @throws The error of the promise or the condition, and `Error` if `withinMs` passes first.
   * @example
   * ```ts
   * const firstRun = new Promise((resolve) => void testNode.schedule("report", "@hourly", resolve));
   * await testNode.advanceUntil(firstRun);
   * ```
   *
   * @example
   * ```ts
   * let runs = 0;
   * void testNode.schedule("report", "@hourly", () => runs++);
   * await testNode.advanceUntil(() => runs === 2);
   * ```
   */
  advanceUntil<Value = void>(
    goal: PromiseLike<Value> | (() => boolean),
    options?: AdvanceUntilOptions,
  ): Promise<Value>;
}

/** @throws `RangeError` unless `ms` is a finite duration. */
export function checkDuration(name: string, ms: number): void {
  checkType(name, "a number of milliseconds", ms, typeof ms === "number");
  if (!Number.isFinite(ms) || ms < 0)
    throw new RangeError(`${name} must be a finite number of milliseconds, 0 or more, got ${ms}`);
}

export function checkOpen(driver: Driver, what: string): void {
  if (driver.isClosed) throw new Error(`${what} was called after the node or cluster was closed`);
}

export function testTime(driver: Driver): TestTime {
  const advanceUntil = async (
    goal: PromiseLike<unknown> | (() => boolean),
    options?: AdvanceUntilOptions,
  ): Promise<unknown> => {
    const what = "advanceUntil()";
    checkOptions(what, options, { withinMs: true });
    const { withinMs = waitLimitsMs.long } = options ?? {};
    checkDuration("withinMs", withinMs);
    const isValid = typeof goal === "function" || isPromise(goal);
    checkType(`the argument of ${what}`, "a promise or a function", goal, isValid);
    checkOpen(driver, what);
    const late = (problem: string): Error =>
      new Error(
        `${problem} within ${describeMs(withinMs)} of virtual time (seed ${driver.timeline.world.seed})`,
      );
    if (typeof goal !== "function") {
      if (await driver.settle(what, withinMs, goal)) return goal;
      throw late("the promise did not settle");
    }
    let isMet = false;
    await driver.advance(what, withinMs, () => {
      const answer: unknown = goal();
      if (isPromise(answer)) {
        throw new TypeError(
          `the condition of ${what} must be synchronous: pass the promise itself, or call advance() in a loop`,
        );
      }
      isMet = Boolean(answer);
      return isMet;
    });
    if (!isMet) throw late("the condition did not become true");
    return undefined;
  };
  return {
    now: () => driver.timeline.now(),
    advance: async (ms) => {
      checkDuration("ms", ms);
      checkOpen(driver, "advance()");
      await driver.advance("advance()", ms);
    },
    advanceUntil: advanceUntil as TestTime["advanceUntil"], // it returns the value of the promise
  };
}
