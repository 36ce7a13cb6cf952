import type { Clock, Timer } from "@mosaik/primitives";
import type { ProblemReporter, ServiceContext } from "@mosaik/transport";

/** How long the problem outlasts the last loss. A value that arrives proves nothing, because only some may be lost. */
const forgetAfterMs = 300_000;

/** Reports a problem from the first loss until a while after the last. */
export class LossWatch implements Disposable {
  readonly #clock: Clock;
  readonly #problems: ProblemReporter;
  readonly #report: (problems: ProblemReporter) => void;
  #lastLossMs = 0;
  /** It is set while the problem is reported. */
  #expiry: Timer | undefined;
  #isDisposed = false;

  /** @param report - Sets the problem. */
  constructor({ clock, diagnostics }: ServiceContext, report: (problems: ProblemReporter) => void) {
    this.#clock = clock;
    this.#problems = diagnostics.problems();
    this.#report = report;
  }

  get isReporting(): boolean {
    return this.#expiry !== undefined;
  }

  /** Records a loss. That may happen to every value, so only the first sets a timer. */
  record(): void {
    this.#lastLossMs = this.#clock.monotonic();
    // Buffered values can still be read after the end.
    if (this.isReporting || this.#isDisposed) return;
    this.#expireWhenDue();
    this.#report(this.#problems);
  }

  [Symbol.dispose](): void {
    this.#isDisposed = true;
    this.#expiry?.cancel();
    this.#problems[Symbol.dispose]();
  }

  #expireWhenDue(): void {
    const leftMs = Math.ceil(this.#lastLossMs + forgetAfterMs - this.#clock.monotonic());
    if (leftMs > 0) {
      this.#expiry = this.#clock.after(leftMs, () => this.#expireWhenDue());
    } else {
      this.#expiry = undefined;
      this.#problems.replace(() => {});
    }
  }
}
