import { isMosaikError } from "@mosaik/primitives";
import {
  abortable,
  backoffMs,
  detached,
  every,
  inspectable,
  isAbortOf,
  isPermanent,
  sleep,
} from "@mosaik/primitives/internal";
import { defineProblem, type ProblemReporter } from "@mosaik/transport";
import type { KeyspaceClient } from "../../client/client.ts";
import type { Leadership } from "../../client/lock/lock.ts";
import { clockRoundMs, dialBackoff, scheduleAttemptsMax } from "../../config.ts";
import { type Call, type CollectionRef, call } from "../../engine/operation.ts";
import { stallCheckMs, stallMs } from "../config.ts";
import { idempotencyKeyOf } from "../idempotency-key.ts";
import { advanceSchedule, finishRun, type ScheduleUpdate, storeSchedule } from "./operations.ts";
import {
  type ScheduleProgress,
  type ScheduleTerms,
  type StoredSchedule,
  scheduleId,
} from "./record-operations.ts";
import { SchedulePlan, type ScheduleStep } from "./schedule-plan.ts";

export const ScheduleFailing = defineProblem<{ schedule: string }>("schedule.failing", {
  severity: "warning",
  title: ({ schedule }) => `The schedule ${schedule} keeps failing`,
  remedy: "read the error in the log of the node",
});

export const ScheduleStalled = defineProblem<{ schedule: string }>("schedule.stalled", {
  severity: "warning",
  title: ({ schedule }) => `The schedule ${schedule} waits for a run that does not end`,
  remedy: "restart the node, or choose a longer interval",
});

/**
 * The argument of a scheduled function. Its `token` belongs to the node's leadership, so
 * consecutive runs may have the same token.
 */
export interface ScheduledRun extends Leadership {
  /** The scheduled time. */
  readonly scheduledAt: Date;
  /**
   * A string of 32 hexadecimal digits that is the same in every run for this time, and different for
   * every other time, schedule and network. Pass it to other systems, so that they can ignore a
   * repeated request.
   */
  readonly idempotencyKey: string;
  /** The number of this attempt: 1, or higher if an earlier run for this time was interrupted. */
  readonly attempt: number;
}

/** Runs the function of a schedule during the periods in which this node is elected for it. */
export class ScheduleRunner {
  readonly #client: KeyspaceClient;
  readonly #records: CollectionRef;
  readonly #terms: ScheduleTerms;
  readonly #run: (run: ScheduledRun) => unknown;
  readonly #retriesInterrupted: boolean;
  #known: ScheduleUpdate["known"] = null;
  /** When this node's latest run began and ended, in agreed wall-clock time. */
  #latestRun = { fromMs: 0, untilMs: 0 };
  #running: PromiseWithResolvers<void> | undefined;
  /** The time of the first of the runs that have failed in a row while this node was elected. */
  #failingSinceMs: number | undefined;
  /** True once a run has thrown while the node was stopping. Further runs might fare no better. */
  #hasThrownInShutdown = false;
  readonly #problems: ProblemReporter;

  constructor(
    client: KeyspaceClient,
    records: CollectionRef,
    terms: ScheduleTerms,
    run: (run: ScheduledRun) => unknown,
    interrupted: "retry" | "skip",
  ) {
    this.#client = client;
    this.#problems = client.context.diagnostics.problems();
    this.#records = records;
    this.#terms = terms;
    this.#run = run;
    this.#retriesInterrupted = interrupted === "retry";
  }

  /** While the function runs, a promise that resolves when it has ended. */
  get running(): Promise<void> | undefined {
    return this.#running?.promise;
  }

  /** Follows the schedule until the leadership's signal aborts. `stopped` aborts when this node leaves the schedule. */
  async lead(leadership: Leadership, stopped: AbortSignal): Promise<never> {
    const { signal } = leadership;
    using _ = { [Symbol.dispose]: () => this.#forgetFailures() };
    let record: StoredSchedule | null = null;
    for (;;) {
      signal.throwIfAborted();
      if (this.#hasThrownInShutdown) await this.#client.context.lifecycle.untilExit(signal);
      // The expression and options of the elected node apply, whichever release it runs. They are
      // stored again if another node has changed the record.
      if (record === null) {
        const update = { terms: this.#terms, job: null, known: this.#known };
        const store = call(this.#records, storeSchedule, update);
        record = await this.#write(store, leadership);
      }
      this.#known = { doneMs: record.doneMs, finishedMs: this.#known?.finishedMs ?? 0 };
      const step: ScheduleStep =
        this.#recovery(record) ?? (await this.#waitForStep(record, signal));
      record = await this.#take(step, record, leadership, stopped);
    }
  }

  /** The step for a run that was started and never finished, if there is one. */
  #recovery({ name, doneMs, nextMs, lastMs, attempts }: StoredSchedule): ScheduleStep | undefined {
    if (attempts === 0 || lastMs === null) return undefined;
    if (attempts < scheduleAttemptsMax)
      return { atMs: lastMs, progress: { doneMs, nextMs, lastMs, attempts } };
    // The run itself may be what kills its nodes.
    const at = new Date(lastMs).toISOString();
    const message = `the run of the schedule "${name}" for ${at} was interrupted ${attempts} times, and is given up`;
    this.#client.context.log.error(message, { name });
    return { atMs: undefined, progress: { doneMs, nextMs, lastMs, attempts: 0 } };
  }

  async #waitForStep(record: StoredSchedule, signal: AbortSignal): Promise<ScheduleStep> {
    const { clock, log } = this.#client.context;
    const plan = new SchedulePlan(record, log);
    const { fromMs, untilMs } = this.#latestRun;
    const isOverrun = fromMs < plan.nextMs && plan.nextMs <= untilMs;
    for (;;) {
      signal.throwIfAborted();
      const { wallMs } = this.#client.at(this.#records).time();
      const step = plan.stepAt(wallMs, isOverrun);
      if (step !== undefined) return step;
      // The agreed time may jump, so it is read again after each round of the clocks.
      await sleep(clock, Math.min(plan.nextMs - wallMs, clockRoundMs), signal);
    }
  }

  /** Records a step, and runs the function if the step is a run. It returns the record after that, if it is known. */
  async #take(
    { atMs, progress }: ScheduleStep,
    before: StoredSchedule,
    leadership: Leadership,
    stopped: AbortSignal,
  ): Promise<StoredSchedule | null> {
    const { signal, lease } = leadership;
    if (atMs === undefined) return this.#advance(before, progress, leadership);
    const attempt = progress.attempts + 1;
    const attempts = this.#retriesInterrupted ? attempt : 0;
    const started = await this.#advance(before, { ...progress, attempts }, leadership);
    if (started === null) return null;
    // Reading `isHeld` also aborts the signal if the process was paused while the start was being
    // recorded.
    if (!lease.isHeld) return null;
    // The node began to close in that moment, so the next node gets the run as if it had never been started.
    if (signal.aborted) return this.#advance(started, before, leadership);

    const scheduledAt = new Date(atMs);
    const identity = [this.#client.context.networkId, this.#terms.name, atMs];
    const idempotencyKey = idempotencyKeyOf(identity);
    const fromMs = this.#client.at(this.#records).time().wallMs;
    this.#running = Promise.withResolvers();
    try {
      using _ = this.#reportIfOverdue(Math.max(fromMs, started.nextMs) + stallMs, stopped);
      await detached(() => this.#run({ ...leadership, scheduledAt, attempt, idempotencyKey }));
      this.#forgetFailures();
    } catch (error) {
      const { lifecycle, log } = this.#client.context;
      const wasAborted = !lease.isHeld || signal.aborted;
      if (!wasAborted && !isPermanent(error)) {
        await lifecycle.afterPendingSignals();
        // A shutdown ends the run's calls and often its child processes, which report that with any error.
        this.#hasThrownInShutdown = lifecycle.isStopping;
      }
      const { name } = this.#terms;
      const subject = `the run of the schedule "${name}" for ${scheduledAt.toISOString()}`;
      const facts = { name, error: inspectable(error) };
      if (this.#hasThrownInShutdown && this.#retriesInterrupted)
        log.info(`${subject} was interrupted by the shutdown`, facts);
      else if (!isAbortOf(signal, error)) log.error(`${subject} failed`, facts);
      if (wasAborted || this.#hasThrownInShutdown) return null; // it stays unfinished
      this.#failingSinceMs ??= atMs;
      this.#client.usage.countScheduleFailure(name);
      if (atMs - this.#failingSinceMs >= stallMs)
        this.#problems.set(
          ScheduleFailing,
          { schedule: name },
          `the schedule "${name}" keeps failing`,
        );
    } finally {
      this.#running.resolve();
      this.#running = undefined;
    }
    this.#latestRun = { fromMs, untilMs: this.#client.at(this.#records).time().wallMs };
    this.#known = { doneMs: started.doneMs, finishedMs: atMs };
    if (attempts === 0) return started;
    // A closing node waits for this before it releases the lease. After the lease is lost, it continues by itself.
    return abortable(this.#recordEnd(atMs, stopped), lease.signal);
  }

  /** Reports a problem from a wall-clock time on, until the result is disposed of. */
  #reportIfOverdue(overdueMs: number, stopped: AbortSignal): Disposable {
    const schedule = this.#terms.name;
    const message = `the schedule "${schedule}" is overdue, because its last run has not ended`;
    const problems = this.#client.context.diagnostics.problems();
    const stop = every(this.#client.context.clock, stallCheckMs, () => {
      if (this.#client.at(this.#records).time().wallMs >= overdueMs)
        problems.set(ScheduleStalled, { schedule }, message);
    });
    const end = (): void => {
      stop();
      problems.clear(ScheduleStalled);
      stopped.removeEventListener("abort", end);
    };
    // A run that hangs may outlive its node, and the timer must not.
    stopped.addEventListener("abort", end);
    return { [Symbol.dispose]: end };
  }

  #forgetFailures(): void {
    this.#problems.clear(ScheduleFailing);
    this.#client.usage.forgetScheduleFailures(this.#terms.name);
    this.#failingSinceMs = undefined;
  }

  /** Tries to record the end of a run until that succeeds or this node leaves the schedule. It never rejects. */
  async #recordEnd(atMs: number, stopped: AbortSignal): Promise<StoredSchedule | null> {
    const { clock, log, random } = this.#client.context;
    const { name } = this.#terms;
    for (let failures = 1; ; failures++) {
      try {
        return await this.#client.run(call(this.#records, finishRun, { name, atMs }), {
          isInternal: true,
        });
      } catch (error) {
        if (stopped.aborted || !isMosaikError(error)) {
          const message = `the end of a run of the schedule "${name}" could not be recorded, so it may run again`;
          log.warn(message, { name, error });
          return null;
        }
        await sleep(clock, backoffMs(dialBackoff, failures, random), stopped).catch(() => {});
      }
    }
  }

  #advance(
    { version }: StoredSchedule,
    progress: ScheduleProgress,
    leadership: Leadership,
  ): Promise<StoredSchedule | null> {
    const input = { id: scheduleId("", this.#terms.name), version, progress };
    return this.#write(call(this.#records, advanceSchedule, input), leadership);
  }

  /** Makes a write that only the holder of the lease may make. */
  async #write<Output>(write: Call<Output>, { lease }: Leadership): Promise<Output> {
    const { outputs } = await this.#client.write([lease.check, write], {
      signal: lease.signal,
      isInternal: true,
    });
    return outputs[1] as Output; // the output of `write`
  }
}
