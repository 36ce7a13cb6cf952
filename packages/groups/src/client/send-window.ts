/** The times of the rules below, as fractions of a command's time limit. */
const late = 0.5;
const recent = 0.2;
const hopeless = 0.7;

/** With fewer commands in flight, a sender could not find out that the group has recovered. */
const inFlightMin = 2;

/** Confirmations are counted in this many steps, so that a command needs no memory of its own. */
const steps = 8;

/**
 * Limits the commands that a session has in flight. A command that times out stays in the log, so without a limit, an
 * overloaded group would spend all its time on commands whose callers have given up.
 *
 * 1. There is no limit until the oldest open command has used half of its time, so a burst is not slowed down.
 * 2. Then as many may be in flight as were confirmed in the last fifth of the time limit, and at least two. By Little's
 *    law, a command that is sent then needs about that fifth.
 * 3. A command that is unsent after 0.7 of its time is refused, while it is still certain that it was not applied.
 * 4. Time without a leader does not count, because an election is no overload.
 */
export class SendWindow {
  /** The age at which an unsent command is refused, in milliseconds. */
  readonly refuseAfterMs: number;
  readonly #timeoutMs: number;
  /** The oldest first. */
  readonly #confirmed: { readonly sinceMs: number; count: number }[] = [];
  #stoppedAtMs: number | undefined;
  #stoppedForMs = 0;

  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs;
    this.refuseAfterMs = hopeless * timeoutMs;
  }

  /** Converts the present monotonic time to the window's own time, which the other methods take. */
  time(monotonicMs: number, hasLeader: boolean): number {
    this.#stoppedForMs += monotonicMs - (this.#stoppedAtMs ?? monotonicMs);
    this.#stoppedAtMs = hasLeader ? undefined : monotonicMs;
    return monotonicMs - this.#stoppedForMs;
  }

  /** Records that a number of calls have got their results. */
  confirm(nowMs: number, count: number): void {
    const last = this.#confirmed.at(-1);
    if (last !== undefined && nowMs - last.sinceMs < (recent * this.#timeoutMs) / steps)
      last.count += count;
    else if (this.#confirmed.push({ sinceMs: nowMs, count }) > steps) this.#confirmed.shift();
  }

  /** How many commands may be in flight, given when the oldest open command was called. */
  limit(nowMs: number, oldestMs: number): number {
    if (nowMs - oldestMs <= late * this.#timeoutMs) return Number.POSITIVE_INFINITY;
    let total = 0;
    for (const { sinceMs, count } of this.#confirmed)
      if (nowMs - sinceMs <= recent * this.#timeoutMs) total += count;
    return Math.max(total, inFlightMin);
  }
}
