import type { Timer } from "@mosaik/primitives";
import { CircuitBreaker, workerCircuit } from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import { FailureWatch } from "@mosaik/transport/internal";
import { describeQueue } from "../problems.ts";

/** How many names of steps a worker remembers. Names may contain ids, and forgetting them costs one undeserved success each. */
const workingStepsMax = 256;

/** After this many failures in a row, retries avoid the worker. Fewer are probably a passing error. */
const failuresToAvoidWorker = 3;

/** What a {@link WorkerCircuit} tells its worker. */
interface CircuitHost {
  opened(): void;
  /** A job or a step has shown that the worker is healthy. */
  succeeded(): void;
  /** There may be something new to tell the queue. */
  changed(): void;
}

/**
 * Runs the circuit breaker of a worker, and reports the worker if it keeps failing. It refuses no job, because only the
 * queue knows whether another worker could take it.
 *
 * An open circuit allows the first trial after a second, and further trials after waits that double up to 30 seconds.
 * A trial that takes longer than 30 seconds is followed by the next. A failed retry, and an error that does not count
 * as a failure, use up no trial. A job that every healthy worker has declined ignores the circuits.
 */
export class WorkerCircuit {
  readonly #context: ServiceContext;
  readonly #queue: string;
  readonly #host: CircuitHost;
  readonly #breaker = new CircuitBreaker(workerCircuit);
  readonly #watch: FailureWatch;
  /** The token of the latest assignment that was a trial. */
  #trialToken: number | undefined;
  #trialTimer: Timer | undefined;
  /** The names of the steps whose latest attempts have succeeded. `undefined` stands for the code outside of steps. */
  readonly #workingSteps = new Set<string | undefined>();
  /** Unlike the count of the breaker, it includes failed retries. */
  #failuresInRow = 0;
  /** Resolves when the latest error is judged, if one waits for that. */
  #verdict: Promise<void> | undefined;

  constructor(context: ServiceContext, queue: string, host: CircuitHost) {
    this.#context = context;
    this.#queue = queue;
    this.#host = host;
    this.#watch = new FailureWatch({
      clock: context.clock,
      problems: context.diagnostics.problems(),
      facts: { subject: `the ${describeQueue(queue)}`, queue },
      threshold: workerCircuit.failures,
    });
  }

  get isOpen(): boolean {
    return this.#breaker.isOpen;
  }

  /** Whether the retry of what has just failed should avoid this worker. */
  get isFailing(): boolean {
    return this.#failuresInRow >= failuresToAvoidWorker;
  }

  /** The `trialSlots` of a worker that holds this many jobs. */
  trialSlots(heldJobs: number): number | undefined {
    if (!this.#breaker.isOpen) return undefined;
    return this.#breaker.allows(this.#context.clock.monotonic()) ? heldJobs + 1 : 0;
  }

  /** An assignment has arrived. */
  assigned(token: number): void {
    const { clock } = this.#context;
    if (!this.#breaker.isOpen || !this.#breaker.start(clock.monotonic())) return;
    this.#trialToken = token;
    this.#awaitTrial();
  }

  /** The worker no longer holds an assignment. If that was a trial without a verdict, the next trial may follow at once. */
  released(token: number): void {
    if (token === this.#trialToken) this.#breaker.release();
  }

  /**
   * Resolves when an error can be judged, because the process has learned of a shutdown that may have caused it. Later
   * successes wait behind that error, or failures with successes between them would seem to come in a row.
   */
  untilVerdict(): Promise<void> {
    const verdict = this.#context.lifecycle.afterPendingSignals();
    this.#verdict = verdict;
    void verdict.then(() => {
      if (this.#verdict === verdict) this.#verdict = undefined;
    });
    return verdict;
  }

  succeeded(): void {
    this.#inOrder(() => this.#succeed());
  }

  /**
   * A workflow has got through a step, or with `undefined` up to a wait. A broken worker may get through the first
   * steps of every job, so each name is a success only once, until it has failed again.
   */
  passed(step: string | undefined): void {
    this.#inOrder(() => {
      if (this.#workingSteps.has(step)) return;
      if (this.#workingSteps.size >= workingStepsMax) this.#workingSteps.clear();
      this.#workingSteps.add(step);
      this.#succeed();
    });
  }

  /** A job or step has thrown or timed out. If it has failed before, the fault is probably in its input. */
  failed(error: unknown, isRetry: boolean, step?: string): void {
    this.#failuresInRow++;
    this.#workingSteps.delete(step);
    if (isRetry) return this.#watch.failAgain(error);
    const { clock, log } = this.#context;
    this.#watch.fail(error);
    if (this.#breaker.fail(clock.monotonic())) {
      const facts = { queue: this.#queue };
      log.info("a worker keeps failing, so other workers are preferred for a while", facts);
      this.#host.opened();
    }
    this.#awaitTrial();
  }

  /** A job or step has thrown during a shutdown. That is no failure, but the next success of that step is news again. */
  excused(step: string | undefined): void {
    this.#workingSteps.delete(step);
  }

  /** Closes the circuit. Only a success of its own ends the worker's problem. */
  reset(): void {
    if (this.#breaker.isOpen) this.#host.changed();
    this.#breaker.succeed();
    this.#failuresInRow = 0;
  }

  close(): void {
    this.#trialTimer?.cancel();
    this.#watch[Symbol.dispose]();
  }

  #inOrder(count: () => void): void {
    if (this.#verdict === undefined) count();
    else void this.#verdict.then(count);
  }

  #succeed(): void {
    this.#watch.succeed();
    this.#host.succeeded();
    this.reset();
  }

  /** Lets the worker ask for its next trial in time. It looks at the clock again, because a timer may expire early. */
  #awaitTrial(): void {
    const { clock } = this.#context;
    const { openUntil } = this.#breaker;
    this.#trialTimer?.cancel();
    if (openUntil === undefined) return;
    const waitMs = Math.ceil(openUntil - clock.monotonic());
    if (waitMs <= 0) return this.#host.changed();
    this.#trialTimer = clock.after(waitMs, () => this.#awaitTrial());
    clock.preventSkips?.(waitMs); // skipped time would not count for the circuit
  }
}
