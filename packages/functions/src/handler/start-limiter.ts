import type { Clock, Timer } from "@mosaik/primitives";
import { OncePerTurn } from "@mosaik/primitives/internal";
import { startLimit } from "../config.ts";

/** Stalls of the event loop that follow each other closely. */
interface Streak {
  readonly startedAt: number;
  endedAt: number;
  stalls: number;
  longestMs: number;
}

/**
 * Limits the calls that a function starts while they miss their deadlines in a saturated process.
 * A handler that computes after an `await` needs this, because all its waiting calls start before
 * the first of them blocks, which is too late to shed them.
 *
 * 1. Nothing is measured until a call misses its deadline. All times are shares of the longest
 *    timeout that was missed, and calls with more than twice that timeout are not limited.
 * 2. The limit holds only while the event loop keeps stalling, and has done so for a whole timeout.
 *    One pause, and the backlog that it leaves, are over by then. One of the stalls must have been
 *    long enough to explain a miss, so that a call that hangs in a busy process begins nothing.
 * 3. It limits starts, and not running calls, so calls that hang or wait for each other use up nothing.
 * 4. The pace is the most calls that have ended in one short slice of time. Calls that compute end
 *    one after the other, so this is their capacity. Cheap calls that other work has held up end all
 *    at once, so their pace stays ahead of their demand.
 *
 * Calls from the function's own node are not limited. While other work stalls the process, a cheap function that has
 * missed a deadline takes its usual load, but may refuse a sudden burst.
 */
export class StartLimiter implements Disposable {
  readonly #clock: Clock;
  #episode: Episode | undefined;
  #isDisposed = false;
  /** The answer of this turn of the event loop that is due first, at a monotonic time. */
  #firstDue: { readonly at: number; readonly timeoutMs: number } | undefined;
  readonly #turnEnd: OncePerTurn;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#turnEnd = new OncePerTurn(clock, () => this.#endTurn());
  }

  /** Records that a call has missed its deadline, before or after it started. */
  miss(timeoutMs: number): void {
    if (this.#isDisposed) return;
    if (this.#episode === undefined || this.#episode.exempts(timeoutMs)) {
      this.#episode?.stop();
      this.#episode = new Episode(this.#clock, timeoutMs, () => {
        this.#episode = undefined;
      });
    } else this.#episode.miss(timeoutMs);
  }

  /** Returns true if a call may start, and then counts it. */
  admit(timeoutMs: number): boolean {
    return this.#episode?.admit(timeoutMs) ?? true;
  }

  /** Records that the handler of a call has returned. */
  end(call: EndedCall): void {
    const { timeoutMs, remainingMs } = call;
    if (remainingMs < (1 - startLimit.promptShare) * timeoutMs) {
      const at = this.#clock.monotonic() + remainingMs;
      if (call.isOutOfTime) this.miss(timeoutMs);
      else if (this.#firstDue === undefined || at < this.#firstDue.at) {
        this.#firstDue = { at, timeoutMs };
        this.#turnEnd.schedule();
      }
    }
    this.#episode?.end();
  }

  /** Answers leave at the end of the turn, so a call that has ended in time can still miss its deadline. */
  #endTurn(): void {
    const due = this.#firstDue;
    this.#firstDue = undefined;
    if (due !== undefined && this.#clock.monotonic() >= due.at) this.miss(due.timeoutMs);
  }

  [Symbol.dispose](): void {
    this.#isDisposed = true;
    this.#episode?.stop();
    this.#episode = undefined;
  }
}

/** The deadline of a call whose handler has just returned. */
interface EndedCall {
  readonly timeoutMs: number;
  readonly remainingMs: number;
  readonly isOutOfTime: boolean;
}

/** The time from a missed deadline until the function has neither missed nor refused for a while. */
class Episode {
  readonly #clock: Clock;
  readonly #onEnd: () => void;
  /** The longest timeout that was missed. */
  #timeoutMs: number;
  /** The monotonic time of the last miss or refusal. */
  #troubledAt: number;
  /** The timer whose delay shows a stall. The host's watch of the event loop is too coarse for short timeouts. */
  #probe: { readonly dueAt: number; readonly timer: Timer };
  #streak: Streak | undefined;
  #slice = { startedAt: Number.NEGATIVE_INFINITY, ended: 0 };
  /** The most calls that have ended in one slice. */
  #pace = 0;
  /** The starts that the pace has not yet made up for, at a monotonic time. */
  #debt = { starts: 0, at: 0 };

  constructor(clock: Clock, timeoutMs: number, onEnd: () => void) {
    this.#clock = clock;
    this.#onEnd = onEnd;
    this.#timeoutMs = timeoutMs;
    const now = clock.monotonic();
    this.#troubledAt = now;
    this.#probe = this.#nextProbe(now);
  }

  exempts(timeoutMs: number): boolean {
    return timeoutMs > 2 * this.#timeoutMs;
  }

  miss(timeoutMs: number): void {
    if (this.#isHasty(timeoutMs)) return;
    this.#timeoutMs = Math.max(this.#timeoutMs, timeoutMs);
    this.#troubledAt = this.#clock.monotonic();
  }

  admit(timeoutMs: number): boolean {
    if (this.exempts(timeoutMs)) return true;
    const now = this.#clock.monotonic();
    // The calls that have waited for a stall may be read before the probe fires.
    if (now - this.#probe.dueAt >= this.#ms("stall")) this.#sample();
    if (this.#pace > 0 && this.#isSaturated(now)) {
      const repaid = (startLimit.growth * this.#pace * (now - this.#debt.at)) / this.#ms("slice");
      const starts = Math.max(0, this.#debt.starts - repaid) + 1;
      if (starts > startLimit.burstSlices * Math.max(1, this.#pace)) {
        this.#troubledAt = now;
        return false;
      }
      this.#debt = { starts, at: now };
    }
    return true;
  }

  end(): void {
    const now = this.#clock.monotonic();
    if (now - this.#slice.startedAt >= this.#ms("slice"))
      this.#slice = { startedAt: now, ended: 0 };
    this.#pace = Math.max(this.#pace, ++this.#slice.ended);
  }

  stop(): void {
    this.#probe.timer.cancel();
  }

  #nextProbe(now: number): { dueAt: number; timer: Timer } {
    const ms = this.#ms("probe");
    const timer = this.#clock.after(ms, () => {
      // A stall is no proof of calm, because the calls that it has held up are still unread.
      if (this.#probe.dueAt - this.#troubledAt > this.#ms("calm")) this.#onEnd();
      else this.#sample();
    });
    return { dueAt: now + ms, timer };
  }

  #sample(): void {
    const now = this.#clock.monotonic();
    const { dueAt } = this.#probe;
    this.stop();
    this.#probe = this.#nextProbe(now);
    if (now - dueAt >= this.#ms("stall")) {
      if (this.#streak === undefined || dueAt - this.#streak.endedAt > this.#ms("gap"))
        this.#streak = { startedAt: dueAt, endedAt: now, stalls: 0, longestMs: 0 };
      this.#streak.endedAt = now;
      this.#streak.stalls++;
      this.#streak.longestMs = Math.max(this.#streak.longestMs, now - dueAt);
    }
  }

  #isSaturated(now: number): boolean {
    if (this.#streak === undefined) return false;
    const { startedAt, endedAt, stalls, longestMs } = this.#streak;
    if (longestMs < this.#ms("harmful")) return false;
    return stalls > 1 && endedAt - startedAt >= this.#timeoutMs && now - endedAt <= this.#ms("gap");
  }

  #isHasty(timeoutMs: number): boolean {
    return 2 * timeoutMs < this.#timeoutMs;
  }

  #ms(share: keyof typeof startLimit.shares): number {
    return startLimit.shares[share] * Math.max(this.#timeoutMs, startLimit.timeoutMinMs);
  }
}
