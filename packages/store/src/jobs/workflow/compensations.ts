import { type Clock, PermanentError, RetryLaterError } from "@mosaik/primitives";
import { waitAtMost } from "@mosaik/primitives/internal";
import { decodeKey, encodeKey } from "../../engine/encoding/key-format.ts";
import type { Key } from "../../engine/table.ts";
import { interruptedStepLosses, interruptedStepMs } from "../config.ts";
import { firstLine } from "../failure.ts";
import type { JobRun } from "../worker/worker-api.ts";
import type { Children } from "./children.ts";
import { undoPrefix } from "./define-signal.ts";
import type { Ending } from "./operations/compensation.ts";
import { hasOnlyBegun, isInDoubt, type SeenRecord } from "./outcomes.ts";
import { type FoundStep, Replay } from "./replay.ts";
import type { Step } from "./step-api.ts";
import type { StepLog } from "./step-log.ts";
import type { Steps } from "./steps/steps.ts";

/** What {@link Compensations} need to know of their run. */
export interface CompensationsInit {
  readonly clock: Clock;
  readonly stepLog: StepLog;
  readonly steps: Steps;
  readonly children: Children;
  readonly ending: Ending;
  /** How long the handler may take to reach its next step, in milliseconds. */
  readonly waitMs: number;
  /** Whether only a retry by hand may repeat a step that was cut short. */
  readonly failsIfInterrupted: boolean;
}

/**
 * A run that undoes the steps of a job that has failed permanently or was cancelled. It finds the
 * compensations by replaying the handler, finishes the interrupted steps, and then runs each
 * compensation as a step. If this run is lost, a later run therefore continues at the same point.
 */
export class Compensations {
  readonly #init: CompensationsInit;
  /** The steps that have no result, although their functions may have had an effect. */
  readonly #unfinished = new Set<string>();

  constructor(init: CompensationsInit) {
    this.#init = init;
  }

  /** @throws `PermanentError` if a compensation has failed for good; the reason if the run ends first. */
  async run(handle: (run: JobRun<string>) => unknown, run: JobRun<string>): Promise<void> {
    const { clock, stepLog, ending } = this.#init;
    const wanted = new Set<string>();
    for (const [key, record] of stepLog.records()) {
      const name = String(decodeKey(key));
      if (!record.hasCompensation || this.#hasCompensationEnded(name)) continue;
      if (isInDoubt(record)) this.#unfinished.add(name);
      if (record.state === "completed" || this.#unfinished.has(name)) wanted.add(name);
    }
    const replay = new Replay({ ...this.#init, sequence: ending.sequence, wanted });
    const found = await replay.find(handle, run);
    // Retry instead of declining the job: this release has the steps, and another release may never be deployed.
    if (replay.wasHeldUp && ending.failures === 0) {
      const message = "the handler was held up on its way to the steps that have to be undone";
      throw new RetryLaterError(message, { delayMs: this.#init.waitMs });
    }
    // The interrupted step may be what caused the job's timeouts or crashes. It must not also block
    // the compensations.
    if (ending.failures === 0 && ending.losses < interruptedStepLosses) {
      const finishing = [...this.#unfinished].map((name) => this.#finish(name, found.get(name)));
      // The run stays awake between their attempts, so that the time limit covers all of them.
      await stepLog.awakeDuring(waitAtMost(clock, interruptedStepMs, Promise.all(finishing)));
    }
    const placeOf = (name: string): number =>
      this.#unfinished.has(name) ? Number.MAX_SAFE_INTEGER : (this.#record(name)?.sequence ?? 0);
    for (const name of [...wanted].sort((a, b) => placeOf(b) - placeOf(a))) {
      const step = found.get(name);
      // The earlier steps wait too, because they must be undone after this one.
      if (step === undefined)
        return stepLog.decline(
          `this release cannot undo the step "${name}": ${replay.explainMissing()}`,
        );
      await this.#undo(name, step);
    }
    this.#throwIfAnyFailed();
  }

  #record(name: string): SeenRecord | undefined {
    return this.#init.stepLog.get(encodeKey(name));
  }

  #hasCompensationEnded(name: string): boolean {
    return (this.#record(undoPrefix + name)?.state ?? "waiting") !== "waiting";
  }

  /** Gives an interrupted step its remaining attempts, because a compensation needs its result. */
  async #finish(name: string, step: FoundStep | undefined): Promise<void> {
    const { stepLog, ending, failsIfInterrupted } = this.#init;
    const record = this.#record(name);
    if (step === undefined || record?.state !== "waiting") return;
    if (failsIfInterrupted && hasOnlyBegun(record) && stepLog.retriedAfter <= ending.sequence)
      return;
    // An attempt that hangs would keep the job from ending.
    const timeoutMs = Math.min(step.options?.timeoutMs ?? interruptedStepMs, interruptedStepMs);
    await this.#settle(() => this.#init.steps.step(name, step.run, { ...step.options, timeoutMs }));
    if (!this.#record(name)?.isInDoubt) this.#unfinished.delete(name);
  }

  async #undo(name: string, found: FoundStep): Promise<void> {
    const { steps } = this.#init;
    const { compensate, retry, timeoutMs } = found.options ?? {};
    const isUnfinished = this.#unfinished.has(name);
    const record = this.#record(name);
    if (!isUnfinished && record?.state !== "completed") return;
    // A release that keeps a step without its compensation has decided that there is nothing to undo.
    if (compensate === undefined) return;
    const undo = async (step: Step): Promise<void> => {
      if (isUnfinished) {
        const why = record?.error
          ? `its last error was ${firstLine(record.error)}`
          : "it was interrupted and could not be finished";
        throw new PermanentError(
          `the step may have had an effect, but has no result to undo: ${why}`,
        );
      }
      await compensate(steps.decodeResult(record?.output ?? null), step);
    };
    await this.#settle(() =>
      steps.step(undoPrefix + name, undo, { retry, timeoutMs }, "compensation"),
    );
  }

  /** Waits for a step. If it fails, its record says so. */
  async #settle(step: () => Promise<unknown>): Promise<void> {
    try {
      await step();
    } catch (error) {
      if (!this.#init.steps.failures.has(error)) throw error;
    }
  }

  #throwIfAnyFailed(): void {
    const { stepLog, steps, ending } = this.#init;
    const failed = [...stepLog.records()].filter(
      ([, { kind, state }]) => kind === "compensation" && state === "failed",
    );
    if (failed.length === 0) return;
    const stepOf = (key: Key): string => String(decodeKey(key)).slice(undoPrefix.length);
    const reasons = failed.map(([key, { error }]) => `"${stepOf(key)}" (${firstLine(error)})`);
    const error = new PermanentError(
      `the job ${ending.state === "failed" ? "has failed" : "was cancelled"}, and these steps could not be undone: ` +
        `${reasons.join(", ")}; fix the cause and then retry the job, which repeats any step that has ` +
        "no result, and then runs the compensations again",
      ending.state === "failed" ? { cause: ending.error } : undefined,
    );
    for (const [key] of failed) steps.failures.add(error, key);
    throw error;
  }
}
