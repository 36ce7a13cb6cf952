import type { Schema } from "@mosaik/primitives";
import {
  checkDuration,
  checkInteger,
  checkOptions,
  checkType,
  invariant,
  type OptionNames,
} from "@mosaik/primitives/internal";
import type { CollectionRef } from "../../engine/operation.ts";
import type { Key } from "../../engine/table.ts";
import { queueLimits } from "../queue/operations/limits.ts";
import type { Children } from "./children.ts";
import { checkSignal, checkStepName, type SignalDefinition, StepValues } from "./define-signal.ts";
import type { StepChange } from "./operations/step-report.ts";
import { isWonBy } from "./outcomes.ts";
import type { SignalWait } from "./signals.ts";
import type {
  ChildJob,
  RaceMembers,
  RaceOptions,
  RaceOutcome,
  SignalOutcome,
  SignalWaitOptions,
} from "./step-api.ts";
import type { StepLog } from "./step-log.ts";
import type { Steps } from "./steps/steps.ts";

const signalWaitOptions: OptionNames<SignalWaitOptions> = { timeoutMs: true, name: true };
const raceOptions: OptionNames<RaceOptions> = { timeoutMs: true };

/** What a wait for a signal waits for, each with the label that names it as the winner. */
interface Members {
  /** By the names of the signals. */
  readonly signals: Map<string, { readonly label: string; readonly schema: unknown }>;
  /** By the names of the records of the children. */
  readonly children: Map<Key, { readonly label: string; readonly child: ChildJob }>;
}

interface Winner {
  readonly winner: string;
  readonly value: unknown;
}

/** The sleeps of one run, and its waits for signals. */
export class Waits {
  readonly #queue: CollectionRef;
  readonly #stepLog: StepLog;
  readonly #steps: Steps;
  readonly #children: Children;

  constructor(queue: CollectionRef, stepLog: StepLog, steps: Steps, children: Children) {
    this.#children = children;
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
    options: SignalWaitOptions<string | undefined> | undefined,
  ): Promise<SignalOutcome<Value>> {
    checkSignal("waitForSignal()", signal);
    checkOptions("waitForSignal()", options, signalWaitOptions);
    const { name = signal.name, timeoutMs } = options ?? {};
    checkStepName("a wait", name);
    this.#steps.refuseInStep("run.waitForSignal()");
    const signals = new Map([[signal.name, { label: "signal", schema: signal.schema }]]);
    return this.#waitForAny(name, { signals, children: new Map() }, timeoutMs, (first) =>
      // The schema of the signal has decoded the value.
      first ? { timedOut: false, value: first.value as Value } : { timedOut: true },
    );
  }

  /** `run.race()`. */
  race<Raced extends RaceMembers>(
    name: string,
    raced: Raced,
    options: RaceOptions | undefined,
  ): Promise<RaceOutcome<Raced>> {
    checkStepName("a race", name);
    const isObject = typeof raced === "object" && raced !== null && !Array.isArray(raced);
    checkType("the members of race()", "an object such as { approval: Approval }", raced, isObject);
    checkOptions("race()", options, raceOptions);
    const members: Members = { signals: new Map(), children: new Map() };
    for (const [label, member] of Object.entries(raced)) this.#addMember(members, label, member);
    const count = members.signals.size + members.children.size;
    checkInteger("the number of members of race()", count, 1, queueLimits.raceMembers);
    this.#steps.refuseInStep("run.race()");
    return this.#waitForAny(
      name,
      members,
      options?.timeoutMs,
      // The schema of the member with that label has decoded the value.
      (first) => (first ?? { winner: "timeout", value: undefined }) as RaceOutcome<Raced>,
    );
  }

  #addMember({ signals, children }: Members, label: string, member: RaceMembers[string]): void {
    if (label === "timeout")
      throw new TypeError(
        'race() uses "timeout" for its time limit, so give that member another label',
      );
    // Each of the two casts is checked by the line that follows it.
    const signal = member as SignalDefinition<unknown> | undefined;
    if (signal?.kind === "signal") {
      if (signals.has(signal.name))
        throw new TypeError(`race() has the signal "${signal.name}" twice`);
      signals.set(signal.name, { label, schema: signal.schema });
      return;
    }
    const child = member as ChildJob;
    const key = this.#children.keyOf(child);
    if (key === undefined) {
      throw new TypeError(
        `"${label}" in race() must be the result of defineSignal(), or what \`await run.startChild()\` has returned ` +
          "in this job; to race a step, make it a child, and instead of a sleep, pass timeoutMs",
      );
    }
    if (children.has(key)) throw new TypeError(`race() has the child "${child.id}" twice`);
    children.set(key, { label, child });
  }

  /** `toOutcome` gets `undefined` if the wait has timed out. */
  #waitForAny<Outcome>(
    name: string,
    members: Members,
    timeoutMs: number | undefined,
    toOutcome: (first: Winner | undefined) => Outcome,
  ): Promise<Outcome> {
    const isEndless = timeoutMs === undefined || timeoutMs === Number.POSITIVE_INFINITY;
    const dueInMs = isEndless ? undefined : readDuration("timeoutMs", timeoutMs);
    const readers = new Map(
      [...members.signals].map(([name, { schema }]) => [
        name,
        new StepValues(this.#queue.name, `signal "${name}"`, schema as Schema), // `defineSignal` has checked it
      ]),
    );
    const stepLog = this.#stepLog;
    return this.#steps.begin({ name, kind: "signal" }, async (key, listening) => {
      const after = stepLog.deliveredSequence;
      const signals = [...readers.keys()];
      const wait = { name: key, readers, children: [...members.children.keys()], after };
      this.#open({ name: key, kind: "signal", state: "waiting", signals, dueInMs });
      await listening;
      if (stepLog.ending === undefined && !this.#steps.hasHandlerEnded) stepLog.signals.open(wait);
      const record = await stepLog.waitOutcome(key, "signal");
      stepLog.signals.close();
      return toOutcome(
        record.state === "timed-out" ? undefined : this.#winner(name, wait, members),
      );
    });
  }

  /** Reads the recorded winner of a wait. @throws the error of a child that has won without a result. */
  #winner(name: string, wait: SignalWait, { signals, children }: Members): Winner {
    const stepLog = this.#stepLog;
    const record = stepLog.get(wait.name);
    invariant(record !== undefined, "a wait that has ended has a record");
    for (const [key, { label, child }] of children) {
      const ended = stepLog.get(key);
      if (ended !== undefined && isWonBy(record, ended))
        return { winner: label, value: this.#children.resultOf(child, ended) };
    }
    try {
      if (record.target !== null) throw new Error("it no longer waits for the child that has won");
      const value = stepLog.signals.read(wait, record);
      const member = signals.get(record.signals[0] ?? "");
      invariant(member !== undefined, "a wait reads only its own signals");
      return { winner: member.label, value };
    } catch (error) {
      const message = `this release cannot read what the wait "${name}" has received`;
      return stepLog.decline(message, error);
    }
  }

  #open(wait: StepChange): void {
    // It is rejected only if the run has ended.
    if (this.#stepLog.get(wait.name) === undefined) this.#stepLog.store(wait).catch(() => {});
  }
}

/** Rounds a duration up. A duration that was computed from a point in time may be negative. */
function readDuration(what: string, ms: number): number {
  if (!Number.isFinite(ms))
    throw new RangeError(`${what} must be a number of milliseconds, got ${String(ms)}`);
  checkDuration(
    what,
    ms,
    "to wait until a time, subtract Date.now() from it, and to wait forever, wait for a signal without timeoutMs",
  );
  return Math.max(0, Math.ceil(ms));
}
