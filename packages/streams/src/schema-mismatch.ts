import type { Clock, Timer } from "@mosaik/primitives";
import { defineProblem, type ProblemReporter, type ServiceContext } from "@mosaik/transport";

/** How long the problem outlasts the last loss. A value that fits proves nothing, because only some may be rejected. */
const forgetAfterMs = 300_000;

/** What a node reads. */
type MismatchFacts = { readonly kind: string; readonly name: string };

const SchemaMismatch = defineProblem<MismatchFacts>("schema.mismatch", {
  severity: "warning",
  title: ({ name }, node) => `${node} cannot read what it receives from ${name}`,
  remedy: "read the error in the log of the node, and use compatible schemas on all nodes",
  // The reader has logged a warning with the sender and the error, which may hold application data.
  logLevel: "debug",
});

/** Reports that a consumer of a stream, or a subscriber of a topic, skips values that it cannot read. */
export class MismatchWatch implements Disposable {
  readonly #clock: Clock;
  readonly #problems: ProblemReporter;
  readonly #facts: MismatchFacts;
  #lastLossMs = 0;
  /** It is set while the problem is reported. */
  #expiry: Timer | undefined;
  #isDisposed = false;

  constructor({ clock, diagnostics }: ServiceContext, facts: MismatchFacts) {
    this.#clock = clock;
    this.#problems = diagnostics.problems();
    this.#facts = facts;
  }

  /** Records that a value was skipped. That may happen to every value, so only the first sets a timer. */
  skip(): void {
    this.#lastLossMs = this.#clock.monotonic();
    // Buffered values can still be read after the end.
    if (this.#expiry !== undefined || this.#isDisposed) return;
    this.#expireWhenDue();
    const { kind, name } = this.#facts;
    const message = `data loss: values of the ${kind} ${name} do not fit this node's schema or codec, and are skipped`;
    this.#problems.set(SchemaMismatch, this.#facts, message);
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
      this.#problems.clear(SchemaMismatch);
    }
  }
}
