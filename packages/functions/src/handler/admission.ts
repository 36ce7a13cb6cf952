import type { Clock, Timer } from "@mosaik/primitives";
import { OncePerTurn } from "@mosaik/primitives/internal";
import { OverloadPolicy, type Verdict } from "./overload-policy.ts";
import type { RunningCall } from "./running-call.ts";

/** Applies an {@link OverloadPolicy} to the calls of a function, and tells it of the time, the turns and the rounds. */
export class Admission implements Disposable {
  readonly #clock: Clock;
  readonly #policy = new OverloadPolicy();
  readonly #turnEnd: OncePerTurn;
  /** True while starts are limited. */
  #isInRound = false;
  #roundTimer: Timer | undefined;
  /** Set while calls wait. They are resumed in the order in which they began to wait. */
  #nextRound: PromiseWithResolvers<void> | undefined;
  #isDisposed = false;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#turnEnd = new OncePerTurn(clock, () => {
      this.#policy.endTurn(clock.monotonic());
      this.#schedule();
    });
  }

  /** Resolves when the waiting calls should ask again. */
  get nextRound(): Promise<void> {
    this.#nextRound ??= Promise.withResolvers();
    return this.#nextRound.promise;
  }

  /** Decides whether a call starts now. */
  admit(call: RunningCall, isPaced: boolean): Verdict {
    const { timeoutMs, remainingMs, hasAlternative, hasWaited } = call;
    const now = this.#clock.monotonic();
    const applicant = { timeoutMs, remainingMs, hasAlternative, hasWaited, isPaced };
    const verdict = this.#policy.admit(applicant, now);
    if (verdict === "wait") call.hasWaited = true;
    else call.invokedAt = now;
    this.#schedule();
    return verdict;
  }

  /** Records that the handler of a call has returned or has reached its first `await`. */
  invoked(call: RunningCall): void {
    if (this.#isInRound) this.#policy.block(this.#clock.monotonic() - call.invokedAt);
  }

  /** Records that a call has expired before it could start. */
  expire(call: RunningCall): void {
    this.#policy.miss(call.timeoutMs, this.#clock.monotonic());
    this.#schedule();
  }

  /** Records that a call has ended. */
  end(call: RunningCall, now: number): void {
    this.#policy.end(call, call.invokedAt, now);
    this.#schedule();
  }

  [Symbol.dispose](): void {
    this.#isDisposed = true;
    this.#roundTimer?.cancel();
    this.#resume();
  }

  #schedule(): void {
    if (this.#isDisposed) return;
    const { awaitsTurnEnd, roundMs } = this.#policy;
    if (awaitsTurnEnd) this.#turnEnd.schedule();
    if (roundMs === undefined || this.#isInRound) return;
    this.#isInRound = true;
    const clock = this.#clock;
    const dueAt = clock.monotonic() + roundMs;
    // Node.js would run an overdue timer in the turn that has set it, so handlers that block would keep the process
    // from all I/O. The timer is therefore set after this turn, and leaves some time for the answers to be sent.
    clock.soon(() => {
      if (this.#isDisposed) return;
      const ms = Math.max(dueAt - clock.monotonic(), roundMs / 10);
      this.#roundTimer = clock.after(ms, () => this.#beginRound());
    });
  }

  #beginRound(): void {
    this.#isInRound = false;
    this.#policy.nextRound();
    this.#schedule();
    this.#resume();
  }

  #resume(): void {
    this.#nextRound?.resolve();
    this.#nextRound = undefined;
  }
}
