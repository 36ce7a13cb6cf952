import { type Clock, type GroupId, isMosaikError } from "@mosaik/primitives";
import type { ServiceContext } from "@mosaik/transport";
import { FailureWatch } from "@mosaik/transport/internal";
import { failingLeader } from "../../config.ts";

const advice =
  "a throw from lead() means that this member cannot lead, so catch the errors that every member " +
  "would get, and give requests a timeout, because a task that hangs never hands over";

/**
 * Counts how often the task that was passed to `lead()` throws, and decides when this member hands leadership over. The
 * count starts again with each term, but the problem that reports the failures stays after the hand-over.
 */
export class LeadFailures implements Disposable {
  readonly #clock: Clock;
  readonly #problems: Disposable;
  readonly #watch: FailureWatch;
  #throws = 0;
  #firstThrowMs = 0;
  #lastThrowMs = Number.NEGATIVE_INFINITY;

  constructor(
    { clock, diagnostics }: Pick<ServiceContext, "clock" | "diagnostics">,
    machine: string,
    group: GroupId,
  ) {
    const problems = diagnostics.problems();
    const facts = { subject: `lead() of the group ${machine} (${group.slice(0, 8)})` };
    this.#clock = clock;
    this.#problems = problems;
    this.#watch = new FailureWatch({
      clock,
      problems,
      facts,
      threshold: failingLeader.throws,
      advice,
    });
  }

  beginTerm(): void {
    this.#throws = 0;
  }

  /** Records a throw, and decides what the leader does next. */
  record(error: unknown): "retry" | "give-way" {
    // Until the group switches to the new version, every other leader would fail in the same way.
    if (isMosaikError(error, "INCOMPATIBLE", "rollout")) return "retry";
    const nowMs = this.#clock.monotonic();
    if (nowMs - this.#lastThrowMs >= failingLeader.resetAfterMs) {
      this.#throws = 0;
      this.#watch.succeed();
    }
    this.#lastThrowMs = nowMs;
    if (this.#throws++ === 0) this.#firstThrowMs = nowMs;
    this.#watch.fail(error);
    const hasLasted = nowMs - this.#firstThrowMs >= failingLeader.forMs;
    return hasLasted && this.#throws >= failingLeader.throws ? "give-way" : "retry";
  }

  [Symbol.dispose](): void {
    this.#watch[Symbol.dispose]();
    this.#problems[Symbol.dispose]();
  }
}
