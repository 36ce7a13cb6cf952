import { detached, isPromise } from "@mosaik/primitives/internal";
import type { Outlook } from "@mosaik/store/internal";
import { skipping, ticksPerPatience, waitLimitsMs } from "./config.ts";
import { everyRealMs, RealWork, RealWorkWatch, tellAuthor } from "./real-work.ts";
import { Timeline, type TimelineInit } from "./timeline.ts";

/** One run of a node, from its start to its end. */
export interface Life {
  readonly name: string;
  readonly state: "running" | "paused" | "crashed";
}

/**
 * How a call is awaited. A `call` ends by a timeout of its own, and so does a `lock`. An `item` or a `job` may never
 * come. A `sleep` ends at a known time, unless it is `endless`.
 */
export type CallKind = "call" | "lock" | "item" | "job" | "sleep" | "endless";

/** Something that the test awaits, and for which time advances. */
interface AwaitedTask {
  readonly what: string;
  readonly kind: CallKind | "advance";
  readonly life?: Life;
  readonly sinceMs: number;
  readonly untilMs: number;
  /** Ends the wait early. */
  readonly isOver?: (() => boolean) | undefined;
  /** Called when `isOver` holds or the time is up. Without it the wait stays, and no longer advances time. */
  readonly end?: () => void;
}

/** One call of a callback of the application. */
interface CallbackRun extends CallbackRunInit {
  /** Missing once it has ended, and if it is meant to last, as an elected function is. */
  work: RealWork | undefined;
  hasEnded: boolean;
  /** How many calls of mosaik it awaits. */
  calls: number;
  /** The ticks for which it has held time, and those without a sign of work. */
  ticks: number;
  quietTicks: number;
}

/** How a callback is called. */
interface CallbackRunInit {
  readonly what: string;
  readonly life: Life;
  readonly callback: object;
  readonly lasts: boolean;
  /** A poll and its calls do not count as actions, or no time would ever be skipped. */
  readonly isPoll?: boolean;
  /**
   * An `extension` may wait for the simulated clock, network or disk without a call that the driver sees. So it holds
   * time only once it is known to do real work. A `thread` shows no signs of work, and always counts as busy.
   * A `subscription` usually waits for an event before its next item, so it holds time only once it starts real work
   * for that item.
   */
  readonly source?: "extension" | "thread" | "subscription";
}

/** Options of a {@link Driver}. */
export interface TimeDriverInit extends TimelineInit {
  readonly patienceMs: number;
  /** How long before anything is due a skip ends. */
  readonly leadMs: () => number;
  /** What the data nodes that lead see ahead. */
  readonly outlooks: () => readonly Outlook[];
  /** True if the groups of all running nodes are settled. */
  readonly areGroupsSettled: () => boolean;
}

/**
 * Decides when virtual time moves. What is due now always runs. Time advances only while the test waits for it or for a
 * call, and not while a handler is busy with something that the simulation cannot see.
 */
export class Driver {
  readonly timeline: Timeline;
  readonly #init: TimeDriverInit;
  readonly #waits = new Set<AwaitedTask>();
  /** The runs that time waits for, unless they await a call themselves. */
  readonly #working = new Set<CallbackRun>();
  /** The runs of subscriptions that wait for their next item, and have started no real work. */
  readonly #listening = new Set<CallbackRun>();
  /**
   * Callbacks that have exceeded `patienceMs` before. Time waits only two ticks for their later
   * runs.
   */
  readonly #waiters = new WeakSet<object>();
  /** The extensions that have done real work. A later run may wait for what an earlier run has started. */
  readonly #realExtensions = new WeakSet<object>();
  /** Locks that were taken a moment ago, with their ticks since. Their holders may be doing real work. */
  readonly #freshLocks = new Map<{ readonly life: Life; readonly signal: AbortSignal }, number>();
  readonly #watch = new RealWorkWatch<CallbackRun>();
  readonly #pollers = new Set<{ readonly life: Life; readonly poll: () => void }>();
  readonly #waitLimitsMs: Record<keyof typeof waitLimitsMs, number> = { ...waitLimitsMs };
  #isRunning = false;
  #isWoken = false;
  #isClosed = false;
  #stopTicking: (() => void) | undefined;
  #ticksSinceProgress = 0;
  #hasExplainedIdleness = false;
  // These are times of the world, without the skipped time.
  #noSkipBeforeMs = 0;
  #polledAtMs: number | undefined;
  #faultAtMs = Number.NEGATIVE_INFINITY;
  #joinedAtMs = Number.NEGATIVE_INFINITY;
  /** How far time may follow real time beside handlers that work for long. */
  #pacedUntilMs = 0;

  constructor(init: TimeDriverInit) {
    this.#init = init;
    this.timeline = new Timeline(init, () => this.#wake());
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Whether the code that runs now belongs to a callback, or was started by one. */
  get isInCallback(): boolean {
    return this.#watch.current !== undefined;
  }

  /** Advances time by `ms`, or until `isOver` holds. */
  advance(what: string, ms: number, isOver?: () => boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      const checked = (): boolean => {
        try {
          return isOver?.() === true;
        } catch (error) {
          reject(error);
          return true;
        }
      };
      const sinceMs = this.timeline.elapsedMs;
      const times = { sinceMs, untilMs: sinceMs + ms };
      this.#add({ what, kind: "advance", ...times, isOver: isOver && checked, end: resolve });
    });
  }

  /** Advances time until a promise has settled, but at most by `ms`. Returns whether it has. */
  async settle(what: string, ms: number, work: PromiseLike<unknown>): Promise<boolean> {
    let isSettled = false;
    const mark = (): void => {
      isSettled = true;
      this.#wake();
    };
    work.then(mark, mark);
    await this.advance(what, ms, () => isSettled);
    return isSettled;
  }

  /** Lets time advance far enough for a call with this timeout to fail with its own error. */
  allowTimeout(timeoutMs: number): void {
    const limitMs = waitLimitsMs.call + timeoutMs;
    if (limitMs > this.#waitLimitsMs.call) this.#waitLimitsMs.call = limitMs;
  }

  /** Notes a call of the application. Returns the function to call when the application begins to await it. */
  call(what: string, kind: CallKind, life: Life, result: Promise<unknown>): () => void {
    const run = this.#watch.current;
    let isAwaited = false;
    if (!run?.isPoll || run.hasEnded) this.acted();
    return () => {
      if (isAwaited) return;
      isAwaited = true;
      let ended: () => void;
      if (run !== undefined && !run.hasEnded) {
        run.calls++;
        this.#wake();
        ended = () => {
          run.calls--;
          run.quietTicks = 0;
          if (run.work !== undefined) this.#hold(run);
        };
      } else if (
        kind === "endless" ||
        ((kind === "sleep" || kind === "item") && run !== undefined)
      ) {
        return; // no amount of time would end it, or it is a loop that a callback has left in the background
      } else {
        const isLong = kind === "job" || kind === "sleep";
        const limitMs = this.#waitLimitsMs[isLong ? "long" : kind === "item" ? "item" : "call"];
        const sinceMs = this.timeline.elapsedMs;
        const wait = { what, kind, life, sinceMs, untilMs: sinceMs + limitMs };
        this.#add(wait);
        ended = () => this.#remove(wait);
      }
      result.then(ended, ended);
    };
  }

  /** Calls a callback of the application. Unless it is meant to last, time waits for the promise that it returns. */
  run<Value>(init: CallbackRunInit, call: () => Value): Value {
    const { lasts, isPoll } = init;
    if (this.#isClosed) return call();
    const onLeave = (): void => {
      if (this.#listening.delete(run)) this.#working.add(run);
    };
    const work = lasts ? undefined : new RealWork(onLeave);
    const run: CallbackRun = {
      ...init,
      work,
      hasEnded: false,
      calls: 0,
      ticks: 0,
      quietTicks: 0,
    };
    const end = (): void => {
      if (isPending && work?.hasLeftSimulation) this.#realExtensions.add(run.callback);
      run.hasEnded = true;
      run.work = undefined;
      this.#working.delete(run);
      this.#listening.delete(run);
      if (!isPoll) this.acted();
      this.#wake();
    };
    let isPending = false;
    try {
      const result = this.#watch.run(run, call);
      if (!isPromise(result)) return result;
      isPending = true;
      if (!isPoll) this.acted();
      if (!lasts) this.#hold(run);
      // The promise is a new one, so that a rejection which the node does not handle is still reported.
      return this.#watch.run(run, () => Promise.resolve(result).finally(end)) as Value;
    } finally {
      if (!isPending) end();
    }
  }

  /** Calls `poll` before each skip, so that no skip passes over work that is waiting in another system. */
  beforeSkip(life: Life, poll: () => void): Disposable {
    const poller = { life, poll };
    this.#pollers.add(poller);
    return { [Symbol.dispose]: () => void this.#pollers.delete(poller) };
  }

  /** Prevents the waiters of a lock from timing out while its new holder does real work. */
  locked(life: Life, signal: AbortSignal): void {
    const lock = { life, signal };
    this.#freshLocks.set(lock, 0);
    signal.addEventListener("abort", () => this.#freshLocks.delete(lock), { once: true });
  }

  /** The application has done something, which may have set short timers. */
  acted(): void {
    this.timeline.acted();
  }

  /** A state machine of the application has applied a command. The timers of its group do not count skipped time. */
  commandApplied(): void {
    this.#noSkipBeforeMs = this.timeline.world.elapsedMs + skipping.afterCommandMs;
  }

  /** The application has joined a group, whose bootstrap and first election do not count skipped time either. */
  groupJoined(): void {
    this.#joinedAtMs = this.timeline.world.elapsedMs;
  }

  /** A fault has begun or ended. */
  disturbed(): void {
    this.#faultAtMs = this.timeline.world.elapsedMs;
    this.#wake();
  }

  close(): void {
    this.#isClosed = true;
    this.#stopTicking?.();
    this.#watch.close();
    for (const wait of this.#waits) wait.end?.();
    this.#waits.clear();
  }

  #add(wait: AwaitedTask): void {
    if (this.#isClosed) return wait.end?.();
    this.#waits.add(wait);
    this.#progressed();
  }

  #remove(wait: AwaitedTask): void {
    this.#waits.delete(wait);
    if (wait.kind !== "advance") this.acted();
    this.#progressed();
  }

  #hold(run: CallbackRun): void {
    if (run.source === "subscription" && !run.work?.hasLeftSimulation) this.#listening.add(run);
    else this.#working.add(run);
    this.#keepTicking();
  }

  #progressed(): void {
    this.#ticksSinceProgress = 0;
    this.#keepTicking();
    this.#wake();
  }

  #keepTicking(): void {
    if (this.#isClosed) return;
    // The timer keeps the process alive, or `node:test` would end a test that hangs before it is explained.
    this.#stopTicking ??= everyRealMs(this.#tickMs, () => this.#tick());
  }

  get #tickMs(): number {
    return this.#init.patienceMs / ticksPerPatience;
  }

  #wake(): void {
    this.#isWoken = true;
    if (this.#isRunning || this.#isClosed) return;
    this.#isRunning = true;
    void detached(() => this.#drive());
  }

  async #drive(): Promise<void> {
    try {
      await this.timeline.world.runWhile(() => {
        this.#isWoken = false;
        return this.#limitMs();
      });
    } catch (error) {
      this.#isWoken = true;
      throw error; // as an error in a real timer would, it fails the test
    } finally {
      this.#isRunning = false;
      if (this.#isWoken) this.#wake();
    }
  }

  /** How far the world may run in this turn, or `undefined` if it has to stand still. */
  #limitMs(): number | undefined {
    if (this.#isClosed) return undefined;
    const { world, elapsedMs } = this.timeline;
    if (world.nextEventMs <= world.elapsedMs) return world.elapsedMs;
    const isHeld = this.#holders().length > 0;
    if (isHeld) this.#keepTicking(); // a subscription may have started real work since the last tick
    let leftMs = Number.POSITIVE_INFINITY;
    let isCallPending = false;
    for (const wait of this.#waits) {
      // Sums of fractions are not exact, and a remainder may be too small to be added to the time.
      const isUp = wait.untilMs - elapsedMs < 1e-3;
      if (wait.end !== undefined && (wait.isOver?.() || (isUp && !isHeld))) {
        this.#remove(wait);
        wait.end();
        return world.elapsedMs; // the test continues before time does
      }
      if (isUp && wait.end !== undefined) leftMs = 0; // it ends when the handlers have finished
      if (isUp || !this.#drives(wait)) continue;
      leftMs = Math.min(leftMs, wait.untilMs - elapsedMs);
      isCallPending ||= wait.kind === "call";
    }
    if (isHeld && leftMs !== Number.POSITIVE_INFINITY)
      leftMs = Math.min(leftMs, this.#pacedUntilMs - world.elapsedMs);
    if (leftMs <= 0 || leftMs === Number.POSITIVE_INFINITY) return undefined;
    // A client counts its timeout in pings, so those must not be skipped.
    const skipMs = isHeld || isCallPending ? 0 : this.#skippableMs(leftMs);
    if (skipMs > 0) {
      if (this.#poll()) return world.elapsedMs;
      this.timeline.skip(skipMs, this.#init.leadMs());
      this.#noSkipBeforeMs = world.elapsedMs + this.#init.leadMs();
    }
    return world.elapsedMs + leftMs - skipMs;
  }

  /** Starts the polls before a skip, unless they have just been made. Returns whether it has started any. */
  #poll(): boolean {
    const { elapsedMs } = this.timeline.world;
    if (this.#polledAtMs === elapsedMs) return false;
    this.#polledAtMs = elapsedMs;
    const running = [...this.#pollers].filter(({ life }) => life.state === "running");
    for (const { poll } of running) poll();
    return running.length > 0;
  }

  #drives({ kind, life }: AwaitedTask): boolean {
    if (life !== undefined && life.state !== "running") return false;
    if (kind !== "lock") return true;
    return ![...this.#freshLocks.keys()].some((lock) => lock.life.state === "running");
  }

  #holders(): CallbackRun[] {
    if (this.#working.size === 0) return [];
    return [...this.#working].filter(({ calls, life, source, work, callback }) => {
      if (calls > 0 || life.state !== "running") return false;
      return (
        source !== "extension" || work?.hasLeftSimulation || this.#realExtensions.has(callback)
      );
    });
  }

  /**
   * How much time can be skipped, up to shortly before the next thing that is due.
   *
   * Work can be seen while it waits in a key space, waits for an alarm, or runs in the application. Between these places
   * it is a message like any heartbeat, and a network with latency is hardly ever empty. So whenever work leaves one of
   * them, the timeline stays busy for as long as that work can be on its way.
   */
  #skippableMs(leftMs: number): number {
    const { timeline } = this;
    const { unitMs } = skipping;
    const afterFaultMs = skipping.afterFaultMs + this.#init.travelMs;
    const leadMs = this.#init.leadMs();
    const worldMs = timeline.world.elapsedMs;
    if (worldMs < this.#noSkipBeforeMs || timeline.isBusy) return 0;
    let idleMs = Math.min(leftMs, timeline.nextAlarmMs - timeline.elapsedMs);
    if (idleMs < leadMs + unitMs) return 0;
    let calmAtMs = this.#faultAtMs + afterFaultMs;
    for (const { dueMs, longestLeaseMs } of this.#init.outlooks()) {
      idleMs = Math.min(idleMs, dueMs - timeline.now());
      calmAtMs = Math.max(calmAtMs, this.#faultAtMs + afterFaultMs + longestLeaseMs);
    }
    if (!this.#init.areGroupsSettled())
      calmAtMs = Math.max(calmAtMs, this.#joinedAtMs + skipping.afterJoinMs);
    const skipMs = Math.floor((idleMs - leadMs) / unitMs) * unitMs;
    if (worldMs >= calmAtMs && skipMs > 0) return skipMs;
    // Looking ahead costs more than an event does.
    this.#noSkipBeforeMs = worldMs + unitMs;
    return 0;
  }

  /**
   * Runs in real time. It stops waiting for idle handlers and lock holders, and explains a test
   * that hangs.
   */
  #tick(): void {
    for (const [lock, ticks] of this.#freshLocks) {
      if (ticks < ticksPerPatience) this.#freshLocks.set(lock, ticks + 1);
      else this.#freshLocks.delete(lock);
    }
    for (const run of this.#holders()) this.#review(run);
    const holders = this.#holders();
    // A handler that really works for long may reach its timeout, but no sooner than it would in production.
    if (holders.length > 0 && holders.every(({ ticks }) => ticks > ticksPerPatience))
      this.#pacedUntilMs = this.timeline.world.elapsedMs + this.#tickMs;
    if (this.#working.size === 0 && this.#listening.size === 0) this.#watch.rest();
    if (++this.#ticksSinceProgress === 2 * ticksPerPatience) this.#explainHang(holders);
    const isBusy = holders.length > 0 || this.#freshLocks.size > 0;
    if (this.#ticksSinceProgress >= 2 * ticksPerPatience && !isBusy) {
      this.#stopTicking?.();
      this.#stopTicking = undefined;
    }
    this.#wake();
  }

  /** Gives up on a run that shows no sign of work: it waits for its signal, for the test, or for ever. */
  #review(run: CallbackRun): void {
    const { work, callback } = run;
    if (work === undefined) return;
    run.ticks++;
    const isBusy = work.hasProgressed || work.hasTimer || run.source === "thread";
    run.quietTicks = isBusy ? 0 : run.quietTicks + 1;
    work.hasProgressed = false;
    const isKnown = this.#waiters.has(callback);
    if (run.quietTicks < (isKnown ? 2 : ticksPerPatience)) return;
    this.#working.delete(run);
    this.#waiters.add(callback);
    this.#ticksSinceProgress = 0;
    if (isKnown) return;
    tellAuthor(
      `${run.what} on ${run.life.name} has shown no sign of work for ${this.#init.patienceMs} ms, so virtual time goes on ` +
        "without it. If it is meant to be slow or to hang, let it await node.sleep(ms). If it waits for a fake timer, " +
        "advance that timer. If it waits for a slow server, raise patienceMs.",
    );
  }

  #explainHang(holders: readonly CallbackRun[]): void {
    const { elapsedMs } = this.timeline;
    const waits = [...this.#waits];
    // An advance by a fixed time will end, however long it takes.
    if (holders.length === 0 && waits.some(({ end, isOver }) => end && !isOver)) return;
    const lines = waits.map(({ what, life, sinceMs }) =>
      life !== undefined && life.state !== "running"
        ? `${what} cannot finish, because ${life.name} is ${life.state}.`
        : `${what} has not finished after ${describeMs(elapsedMs - sinceMs)} of virtual time.`,
    );
    if (waits.some(({ kind }) => kind === "job"))
      lines.push("Does the queue have a worker, and does its handler return?");
    for (const { what, life } of holders)
      lines.push(`Virtual time waits for ${what} on ${life.name}, which is doing real work.`);
    if (lines.length === 0 && this.#hasExplainedIdleness) return;
    this.#hasExplainedIdleness ||= lines.length === 0;
    const date = new Date(this.timeline.now()).toISOString();
    tellAuthor(
      [
        `the test has made no progress for ${2 * this.#init.patienceMs} ms. Virtual time is at ${date} (seed ${this.#init.seed}).`,
        ...lines,
        "Time stands still unless the test awaits a call of a node, advance(ms) or advanceUntil(promise). " +
          "If the test is over, close its node or cluster.",
      ].join("\n  "),
    );
  }
}

/** A duration in the largest unit that fits it twice. */
export function describeMs(ms: number): string {
  const units = { days: 86_400_000, hours: 3_600_000, minutes: 60_000, seconds: 1_000 };
  const [name, size] = Object.entries(units).find(([, unitMs]) => ms >= 2 * unitMs) ?? ["ms", 1];
  return `${Math.round(ms / size)} ${name}`;
}
