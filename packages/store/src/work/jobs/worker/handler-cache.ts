import type { Clock, Timer } from "@mosaik/primitives";
import { expectationMs } from "../config.ts";
import { queueLimits } from "../queue/operations/limits.ts";
import type { Pause } from "../workflow/step-log.ts";
import type { Run } from "./run.ts";

interface Sleeper<Value> {
  readonly run: Run<Value>;
  readonly bytes: number;
  readonly timers: readonly Timer[];
}

/**
 * The suspended runs that a worker keeps in memory, by their tokens. Backoffs, lingering runs and short sleeps each have
 * room for `queueLimits.cachedHandlers`, so that an outage which fills one part does not slow the other workflows.
 *
 * The data nodes know which runs are *parked*, and send their jobs back here. They know nothing of the runs in short
 * sleeps, whose jobs queue up like any others, so those runs can be forgotten at any time.
 */
export class HandlerCache<Value> {
  readonly #clock: Clock;
  readonly #onAlmostDue: () => void;
  /** The parked runs whose steps wait for their next attempts, with the oldest first. */
  readonly #backoffs = new Map<number, Run<Value>>();
  /** Those among them that held a lock when they were last looked at. */
  readonly #lockHolders = new Set<number>();
  /** The parked runs that linger, or have asked for their jobs back. */
  readonly #lingering = new Map<number, Run<Value>>();
  readonly #sleepers = new Map<number, Sleeper<Value>>();
  #sleeperBytes = 0;

  /** `onAlmostDue` is called shortly before a sleep ends. */
  constructor(clock: Clock, onAlmostDue: () => void) {
    this.#clock = clock;
    this.#onAlmostDue = onAlmostDue;
  }

  get lockHolders(): number {
    return this.#lockHolders.size;
  }

  get hasRetainedRuns(): boolean {
    return this.#sleepers.size > 0;
  }

  get hasRoomToLinger(): boolean {
    return this.#lingering.size < queueLimits.cachedHandlers;
  }

  parked(): Run<Value>[] {
    return [...this.#backoffs.values(), ...this.#lingering.values()];
  }

  /**
   * Parks a run. If there are too many backoffs, the oldest without a lock is handed back. The newest is the most likely
   * to have another branch that is still on its way to a step.
   */
  park(token: number, run: Run<Value>, pause: Pause): void {
    if (pause !== "backoff") return void this.#lingering.set(token, run);
    this.#backoffs.set(token, run);
    if (run.holdsLock) this.#lockHolders.add(token);
    for (const [oldToken, old] of this.#backoffs) {
      if (this.#backoffs.size <= queueLimits.cachedHandlers) return;
      if (old.holdsLock) this.#lockHolders.add(oldToken);
      else this.unpark(oldToken)?.handBack();
    }
  }

  unpark(token: number): Run<Value> | undefined {
    const run = this.#backoffs.get(token) ?? this.#lingering.get(token);
    this.#backoffs.delete(token);
    this.#lockHolders.delete(token);
    this.#lingering.delete(token);
    return run;
  }

  /** Keeps a run until `graceMs` after the end of its sleep, if there is room. */
  keepSleeper(token: number, run: Run<Value>, dueInMs: number, graceMs: number): void {
    if (this.#sleepers.size >= queueLimits.cachedHandlers) return;
    const { bytes } = run;
    if (this.#sleeperBytes + bytes > queueLimits.retainedRunBytes) return;
    this.#sleeperBytes += bytes;
    const timers = [this.#clock.after(dueInMs + graceMs, () => this.takeSleeper(token))];
    if (dueInMs > expectationMs.ahead)
      timers.push(this.#clock.after(dueInMs - expectationMs.ahead, this.#onAlmostDue));
    this.#sleepers.set(token, { run, bytes, timers });
  }

  takeSleeper(token: number): Run<Value> | undefined {
    const sleeper = this.#sleepers.get(token);
    if (sleeper === undefined) return undefined;
    this.#sleepers.delete(token);
    this.#sleeperBytes -= sleeper.bytes;
    for (const timer of sleeper.timers) timer.cancel();
    return sleeper.run;
  }

  dropSleepers(): void {
    for (const token of this.#sleepers.keys()) this.takeSleeper(token);
  }

  clear(): void {
    this.#backoffs.clear();
    this.#lockHolders.clear();
    this.#lingering.clear();
    this.dropSleepers();
  }
}
