import type { Schema } from "@mosaik/primitives";
import {
  checkInteger,
  checkOptions,
  checkType,
  type OptionNames,
} from "@mosaik/primitives/internal";
import { encodeKey } from "../../../engine/encoding/key-format.ts";
import type { CollectionRef } from "../../../engine/operation.ts";
import { queueLimits } from "../queue/operations/limits.ts";
import { checkSignal, checkStepName, type SignalDefinition, StepValues } from "./define-signal.ts";
import type { StepChange } from "./operations/step-report.ts";
import type { Received, SignalWait } from "./signals.ts";
import type {
  RacedSignals,
  RaceOptions,
  RaceOutcome,
  SignalOutcome,
  SignalWaitOptions,
} from "./step-api.ts";
import type { StepLog } from "./step-log.ts";
import type { Steps } from "./steps.ts";

const signalWaitOptions: OptionNames<SignalWaitOptions> = { timeoutMs: true, name: true };
const raceOptions: OptionNames<RaceOptions> = { timeoutMs: true };

/** The sleeps of one run, and its waits for signals. */
export class Waits {
  readonly #queue: CollectionRef;
  readonly #stepLog: StepLog;
  readonly #steps: Steps;

  constructor(queue: CollectionRef, stepLog: StepLog, steps: Steps) {
    this.#queue = queue;
    this.#stepLog = stepLog;
    this.#steps = steps;
  }

  /** `run.sleep()`. */
  sleep(name: string, ms: number): Promise<void> {
    checkStepName("a sleep", name);
    const dueInMs = readDuration(`the time of the sleep "${name}"`, ms);
    this.#steps.refuseInStep("run.sleep()");
    return this.#steps.begin({ name, kind: "sleep" }, async (key, listening) => {
      this.#open({ name: key, kind: "sleep", state: "waiting", dueInMs });
      await listening;
      await this.#stepLog.waitOutcome(key, "sleep");
    });
  }

  /** `run.waitForSignal()`. */
  waitForSignal<Value, Input>(
    signal: SignalDefinition<Value, Input>,
    options: SignalWaitOptions | undefined,
  ): Promise<SignalOutcome<Value>> {
    checkSignal("waitForSignal()", signal);
    checkOptions("waitForSignal()", options, signalWaitOptions);
    const { name = signal.name, timeoutMs } = options ?? {};
    checkStepName("a wait", name);
    this.#steps.refuseInStep("run.waitForSignal()");
    return this.#waitForAny(name, [signal], timeoutMs, (received) =>
      // The schema of the signal has decoded the value.
      received ? { timedOut: false, value: received.value as Value } : { timedOut: true },
    );
  }

  /** `run.race()`. */
  race<Signals extends RacedSignals>(
    name: string,
    signals: Signals,
    options: RaceOptions | undefined,
  ): Promise<RaceOutcome<Signals>> {
    checkStepName("a race", name);
    const isObject = typeof signals === "object" && signals !== null && !Array.isArray(signals);
    checkType(
      "the signals of race()",
      "an object such as { approval: Approval }",
      signals,
      isObject,
    );
    checkOptions("race()", options, raceOptions);
    const labels = new Map<string, string>();
    for (const [label, signal] of Object.entries(signals)) {
      checkSignal("race()", signal);
      if (label === "timeout")
        throw new TypeError(
          'race() uses "timeout" for its time limit, so give that signal another label',
        );
      if (labels.has(signal.name))
        throw new TypeError(`race() has the signal "${signal.name}" twice`);
      labels.set(signal.name, label);
    }
    checkInteger("the number of signals in race()", labels.size, 1, queueLimits.racedSignals);
    this.#steps.refuseInStep("run.race()");
    return this.#waitForAny(name, Object.values(signals), options?.timeoutMs, (received) => {
      const winner = received ? labels.get(received.signal) : "timeout";
      // The schema of the signal with that label has decoded the value.
      return { winner, value: received?.value } as RaceOutcome<Signals>;
    });
  }

  #waitForAny<Outcome>(
    name: string,
    signals: readonly RacedSignals[string][],
    timeoutMs: number | undefined,
    toOutcome: (received: Received | undefined) => Outcome,
  ): Promise<Outcome> {
    const isEndless = timeoutMs === undefined || timeoutMs === Number.POSITIVE_INFINITY;
    const dueInMs = isEndless ? undefined : readDuration("timeoutMs", timeoutMs);
    const readers = new Map(
      signals.map(({ name, schema }) => [
        name,
        new StepValues(this.#queue.name, `signal "${name}"`, schema as Schema), // `defineSignal` has checked it
      ]),
    );
    const stepLog = this.#stepLog;
    const wait: SignalWait = {
      name: encodeKey(name),
      readers,
      after: stepLog.handedSequence,
      begunAt: stepLog.handedOut,
      skipped: 0,
    };
    const onListen = (): void => stepLog.signals.listened(wait);
    return this.#steps.begin(
      { name, kind: "signal", readers, onListen },
      async (key, listening) => {
        this.#open({
          name: key,
          kind: "signal",
          state: "waiting",
          signals: [...readers.keys()],
          dueInMs,
        });
        return toOutcome(await stepLog.signals.receive(wait, listening));
      },
    );
  }

  #open(wait: StepChange): void {
    // It is rejected only if the run has ended.
    if (this.#stepLog.get(wait.name) === undefined) this.#stepLog.store(wait).catch(() => {});
  }
}

/** Rounds a duration up. A duration that was computed from a point in time may be negative. */
function readDuration(what: string, ms: number): number {
  if (Number.isFinite(ms) && ms <= queueLimits.durationMs) return Math.max(0, Math.ceil(ms));
  throw new RangeError(
    `${what} must be a number of milliseconds of at most 100 years, got ${String(ms)}`,
  );
}
