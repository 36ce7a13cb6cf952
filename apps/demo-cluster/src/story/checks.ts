import { setTimeout as sleep } from "node:timers/promises";
import { isMosaikError } from "mosaik";

/** The outcome of one check. */
export interface CheckResult {
  readonly name: string;
  readonly ok: boolean;
  /** How long it took until it held, and how long it should take on a machine without other work. */
  readonly ms?: number;
  readonly targetMs?: number;
  /** What was seen when it held, or when it gave up. */
  readonly detail?: string;
}

/** What a check sees at one moment. */
export type Observation = Required<Pick<CheckResult, "ok" | "detail">>;

/** Thrown by a check that has failed. Its outcome has been noted already. */
export class CheckFailed extends Error {}

/** Settings of {@link Checks}. */
export interface ChecksInit {
  /** Called with each outcome. */
  readonly tell: (result: CheckResult) => void;
  /** Ends the waiting when it aborts. */
  readonly signal: AbortSignal;
  /** A check fails if it has not held after this many milliseconds. Default: 120,000, which suits any machine. */
  readonly timeoutMs?: number;
}

/** The pause between two observations, in milliseconds. */
const pauseMs = 50;

/** Runs checks, and collects their outcomes. */
export class Checks {
  readonly results: CheckResult[] = [];
  readonly #init: ChecksInit;

  constructor(init: ChecksInit) {
    this.#init = init;
  }

  /** Notes the outcome of a check. */
  note(result: CheckResult): void {
    this.results.push(result);
    this.#init.tell(result);
  }

  /**
   * Observes until a condition holds, and notes how long that took. Missing `targetMs` is no failure, because machines
   * differ and have other work.
   *
   * @returns The time that it took, in milliseconds.
   * @throws `CheckFailed` if time runs out, and the reason of the signal if that aborts.
   */
  async until(
    name: string,
    targetMs: number,
    observe: () => Observation | Promise<Observation>,
  ): Promise<number> {
    const { signal, timeoutMs = 120_000 } = this.#init;
    const startedAt = performance.now();
    for (;;) {
      signal.throwIfAborted();
      const { ok, detail } = await Promise.resolve().then(observe).catch(duringOutage);
      const ms = Math.round(performance.now() - startedAt);
      if (ok || ms >= timeoutMs) {
        this.note({ name, ok, ms, targetMs, detail });
        if (!ok) throw new CheckFailed(name);
        return ms;
      }
      await sleep(pauseMs);
    }
  }
}

/** The data nodes may be electing a leader, so a read that can be repeated only means "not yet". */
function duringOutage(error: unknown): Observation {
  if (!isMosaikError(error) || !error.retryable) throw error;
  return { ok: false, detail: error.message };
}
