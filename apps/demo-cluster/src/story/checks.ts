import type { ClusterView } from "../cluster-view.ts";

/** The outcome of one check. */
export interface CheckResult {
  readonly name: string;
  readonly ok: boolean;
  /** How long it took until it held, and how long it should take on a machine without other work. */
  readonly ms?: number;
  readonly targetMs?: number;
  /** The measured value, or the missing parts. */
  readonly detail?: string;
}

/** Settings of {@link Checks}. */
export interface ChecksInit {
  readonly view: ClusterView;
  /** Told each outcome. */
  readonly tell: (result: CheckResult) => void;
  /** Ends the waiting when it aborts. */
  readonly signal: AbortSignal;
  /** Default: 60,000. A check fails after so long without progress: no machine is that slow. */
  readonly patienceMs?: number;
}

/** Collects checks and their outcomes. */
export class Checks {
  readonly #init: ChecksInit;
  readonly #results: CheckResult[] = [];

  constructor(init: ChecksInit) {
    this.#init = init;
  }

  /** The outcomes so far. */
  get results(): readonly CheckResult[] {
    return this.#results;
  }

  /** Aborts when the story is interrupted. */
  get signal(): AbortSignal {
    return this.#init.signal;
  }

  /** Notes the outcome of a check. */
  note(result: CheckResult): void {
    this.#results.push(result);
    this.#init.tell(result);
  }

  /**
   * Checks that something comes to hold, and tells how long that took beside how long it should:
   * machines differ, and have other work. `missing` lists what is missing, and is asked after every
   * change of the view. Resolves with the outcome once it holds, or where the list gets no shorter for too long.
   *
   * @throws the reason of the signal when that aborts.
   */
  async holds(init: {
    readonly name: string;
    readonly targetMs: number;
    /** From when on it is measured, of `performance.now()`. Default: now. */
    readonly since?: number;
    readonly missing: () => readonly string[];
    readonly detail?: () => string;
  }): Promise<CheckResult> {
    const { name, targetMs, missing, since = performance.now() } = init;
    const { patienceMs = 60_000 } = this.#init;
    let [ok, left, before] = [false, missing().length, Number.POSITIVE_INFINITY];
    while (!ok && left < before) {
      before = left;
      ok = await this.#until(() => missing().length === 0, performance.now() + patienceMs);
      left = missing().length;
    }
    const ms = Math.round(performance.now() - since);
    const detail = ok ? detailOf(init.detail?.()) : { detail: some(missing()) };
    const result: CheckResult = { name, ok, ms, targetMs, ...detail };
    this.note(result);
    return result;
  }

  /**
   * Waits for a time.
   *
   * @throws the reason of the signal when that aborts.
   */
  async pass(ms: number): Promise<void> {
    await this.#until(() => false, performance.now() + ms);
  }

  /** Resolves with true as soon as a condition holds, or with false at a given time. */
  #until(holds: () => boolean, moment: number): Promise<boolean> {
    return new Promise((resolve, reject) => {
      const settle = (act: () => void): void => {
        clearTimeout(timer);
        subscription[Symbol.dispose]();
        this.#init.signal.removeEventListener("abort", abort);
        act();
      };
      const abort = (): void => settle(() => reject(this.#init.signal.reason));
      const look = (): void => {
        if (holds()) settle(() => resolve(true));
      };
      const timer = setTimeout(
        () => settle(() => resolve(holds())),
        Math.max(0, moment - performance.now()),
      );
      const subscription = this.#init.view.changes.subscribe(look);
      this.#init.signal.addEventListener("abort", abort, { once: true });
      if (this.#init.signal.aborted) abort();
      else look();
    });
  }
}

function detailOf(detail: string | undefined): { readonly detail?: string } {
  return detail === undefined ? {} : { detail };
}

/** The first complaint, and the number of further ones. */
function some(complaints: readonly string[]): string {
  const [first = "it held in the end", ...others] = complaints;
  return others.length === 0 ? first : `${first}, and ${others.length} more`;
}
