import type { Clock, Timer } from "@mosaik/primitives";
import { expectationMs } from "../config.ts";
import { queueLimits } from "../queue/operations/limits.ts";

interface Retained<Run> {
  readonly run: Run;
  readonly bytes: number;
  readonly timers: readonly Timer[];
}

/**
 * The suspended runs that a worker keeps during short sleeps, by their tokens. Their jobs queue up like any others, so
 * these runs can be dropped at any time. Such a job prefers this worker only if the worker has just announced that it
 * retains runs.
 *
 * A sleep is short if it lasts up to 10 seconds, plus 10 ms for each step and wait so far. There is room for 1,000
 * runs, whose values and records may have 64 MiB.
 */
export class RetainedRuns<Run extends { readonly bytes: number }> {
  readonly #clock: Clock;
  readonly #changed: () => void;
  readonly #runs = new Map<number, Retained<Run>>();
  #bytes = 0;
  #announcedMs = Number.NEGATIVE_INFINITY;
  #mustAnnounce = false;

  /** `changed` is called when {@link mustAnnounce} may have become true. */
  constructor(clock: Clock, changed: () => void) {
    this.#clock = clock;
    this.#changed = changed;
  }

  /** Whether a sleep is about to end, and the latest announcement is too old for it. */
  get mustAnnounce(): boolean {
    return this.#mustAnnounce;
  }

  /** Call it for each request. Returns whether there are retained runs. */
  announce(): boolean {
    this.#mustAnnounce = false;
    if (this.#runs.size === 0) return false;
    this.#announcedMs = this.#clock.monotonic();
    return true;
  }

  /** Retains a run until `graceMs` after the end of its sleep, if there is room. */
  add(token: number, run: Run, dueInMs: number, graceMs: number): void {
    if (this.#runs.size >= queueLimits.cachedHandlers) return;
    const { bytes } = run;
    if (this.#bytes + bytes > queueLimits.retainedRunBytes) return;
    this.#bytes += bytes;
    const timers = [this.#clock.after(dueInMs + graceMs, () => this.take(token))];
    if (dueInMs > expectationMs.ahead)
      timers.push(this.#clock.after(dueInMs - expectationMs.ahead, () => this.#almostDue()));
    this.#runs.set(token, { run, bytes, timers });
  }

  take(token: number): Run | undefined {
    const retained = this.#runs.get(token);
    if (retained === undefined) return undefined;
    this.#runs.delete(token);
    this.#bytes -= retained.bytes;
    for (const timer of retained.timers) timer.cancel();
    return retained.run;
  }

  dropAll(): void {
    for (const token of this.#runs.keys()) this.take(token);
  }

  #almostDue(): void {
    this.#mustAnnounce ||= this.#clock.monotonic() - this.#announcedMs > expectationMs.fresh;
    this.#changed();
  }
}
