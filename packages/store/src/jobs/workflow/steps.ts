import {
  type AsyncVariable,
  checkOptions,
  checkType,
  createAsyncVariable,
  detached,
  encodeUtf8,
  equalBytes,
  inSpan,
  inspectable,
  isMosaikError,
  MosaikError,
  type OptionNames,
  type Schema,
  type Span,
} from "@mosaik/primitives";
import type { KeyspaceClient } from "../../client/client.ts";
import { decodeKey } from "../../encoding/key-format.ts";
import { type CollectionRef, call } from "../../engine/operation.ts";
import type { Key } from "../../engine/table.ts";
import {
  runTransaction,
  type Transaction,
  type TransactionOptions,
} from "../../transaction/transaction.ts";
import { describeFailure, isPermanent, PermanentError, requestedPostponement } from "../failure.ts";
import type { JobSettings } from "../queue/operations/job-record.ts";
import { queueLimits } from "../queue/operations/limits.ts";
import { mergeSettings, readSettings, retryDelayMs } from "../queue/settings.ts";
import { jobIdAttribute, stepSpan } from "../spans.ts";
import { checkSignal, checkStepName, type SignalDefinition, StepValues } from "./define-signal.ts";
import type { Journal, SeenRecord } from "./journal.ts";
import { commitStep } from "./operations/step-operations.ts";
import type { StepChange } from "./operations/step-report.ts";
import type { SignalOutcome, SignalWaitOptions, Step, StepOptions } from "./step-api.ts";

/** What {@link Steps} need to know of their run. */
export interface StepsInit {
  readonly client: KeyspaceClient;
  readonly queue: CollectionRef;
  readonly journal: Journal;
  /** The id of the job, and its encoded form. */
  readonly id: string;
  readonly key: Key;
  readonly token: number;
  /** The number of the job's journal. No other job of the key space has it. */
  readonly journalNumber: number;
  readonly settings: JobSettings;
  readonly span: Span | undefined;
}

/** A step that has been claimed. */
interface StepPlan<Value> {
  readonly name: string;
  readonly key: Key;
  readonly kind: "step" | "compensation";
  readonly run: (step: Step) => Value | PromiseLike<Value>;
  readonly settings: JobSettings;
  readonly hasCompensation: boolean;
}

/** An attempt of a step that is under way. */
interface Attempt {
  readonly number: number;
  readonly startedMs: number;
  /** Whether an earlier attempt may have had an effect that has to be undone. */
  readonly isInDoubt: boolean;
  /** The encoded result with which a transaction has completed the step. */
  committed: Uint8Array | undefined;
}

const stepOptions: OptionNames<StepOptions> = { retry: true, compensate: true };
const signalWaitOptions: OptionNames<SignalWaitOptions> = { timeoutMs: true, name: true };

/** The step whose function has led to the running code. It holds no reference to the run, because sockets inherit it. */
let currentStep: AsyncVariable<{ readonly token: number; readonly name: string }> | undefined;

/** The steps, sleeps and waits for signals of one run. */
export class Steps {
  readonly #init: StepsInit;
  readonly #journal: Journal;
  readonly #results: StepValues<unknown>;
  /** The attempts that are under way, until their outcomes are stored. */
  readonly #attempts = new Set<Promise<void>>();
  /** The number of step functions that have not returned. */
  #running = 0;
  readonly #controller = new AbortController();
  /** The errors that this run has made for its failed steps, with their names. */
  readonly #failures = new Map<unknown, Key>();
  /**
   * The failed steps that the handler has not dealt with, which means that it has started no other
   * step since.
   */
  #unhandled: Key[] = [];
  /** The refused children that the handler has been told of since it last began a step or a wait. */
  readonly #refusals = new Map<Error, StepChange>();
  /** Defined while refusals are being stored. */
  #storingRefusals: Promise<unknown> | undefined;
  /** The waits whose outcomes the handler has not got, by the names of their signals. */
  readonly #openWaits = new Map<string, Set<Key>>();
  #hasHandlerEnded = false;

  constructor(init: StepsInit) {
    this.#init = init;
    this.#journal = init.journal;
    this.#results = new StepValues(init.queue.name, "result of a step");
  }

  /** Whether the function of a step is running. */
  get isInStep(): boolean {
    return this.#running > 0;
  }

  /** `run.step()`. */
  step<Value>(
    name: string,
    run: (step: Step) => Value | PromiseLike<Value>,
    options: StepOptions<Value> | undefined,
    kind: "step" | "compensation" = "step",
  ): Promise<Value> {
    if (kind === "step") checkStepName("a step", name);
    checkType(`the function of the step "${name}"`, "a function", run, typeof run === "function");
    checkOptions("step()", options, stepOptions);
    const own = options && readSettings({ retry: options.retry });
    const settings = mergeSettings(this.#init.settings, own ?? null);
    const { compensate } = options ?? {};
    const hasCompensation = compensate !== undefined;
    checkType(
      "compensate",
      "a function",
      compensate,
      !hasCompensation || typeof compensate === "function",
    );
    return this.begin(name, kind, (key) =>
      this.#runStep({ name, key, kind, run, settings, hasCompensation }),
    );
  }

  /** `run.sleep()`. */
  sleep(name: string, ms: number): Promise<void> {
    checkStepName("a sleep", name);
    const dueInMs = readDuration(`the time of the sleep "${name}"`, ms);
    this.refuseInStep("run.sleep()");
    return this.begin(name, "sleep", async (key) => {
      await this.#wait({ name: key, kind: "sleep", state: "waiting", dueInMs });
    });
  }

  /** `run.waitForSignal()`. */
  waitForSignal<Value, Input>(
    signal: SignalDefinition<Value, Input>,
    options: SignalWaitOptions | undefined,
  ): Promise<SignalOutcome<Value>> {
    checkSignal("waitForSignal()", signal);
    checkOptions("waitForSignal()", options, signalWaitOptions);
    const { name = signal.name, timeoutMs = Number.POSITIVE_INFINITY } = options ?? {};
    checkStepName("a wait", name);
    const timeout = timeoutMs !== Number.POSITIVE_INFINITY && {
      dueInMs: readDuration("timeoutMs", timeoutMs),
    };
    const target = encodeUtf8(signal.name);
    const schema = signal.schema as Schema<Value>; // only the type of its input is forgotten
    const values = new StepValues(this.#init.queue.name, `signal "${signal.name}"`, schema);
    this.refuseInStep("run.waitForSignal()");
    return this.begin(name, "signal", (key) => {
      const open = this.#openWaits.get(signal.name) ?? new Set();
      this.#abandonLost(open);
      this.#openWaits.set(signal.name, open.add(key));
      const wait = { name: key, kind: "signal", state: "waiting", target, ...timeout } as const;
      return this.#receive(wait, values, open);
    });
  }

  /**
   * Ends the waits for a signal that have lost their races, now that a new wait takes their place. The data nodes take
   * back any signal that these waits have got. Until now, the handler could still have awaited them again.
   */
  #abandonLost(open: Set<Key>): void {
    for (const name of open) {
      if (this.#journal.interestIn(name) !== "lost") continue;
      const { state, attempts = 0 } = this.#journal.get(name) ?? {};
      if (state === "timed-out" || attempts > 0) continue;
      open.delete(name);
      if (state === "abandoned") continue;
      // It is rejected only if the run has ended.
      this.#journal.store({ name, kind: "signal", state: "abandoned" }).catch(() => {});
    }
  }

  /** Fails the job if the function of a step begins a wait. The step would keep the slot that a child may need. */
  refuseInStep(wait: string): void {
    const step = currentStep?.getStore();
    if (step?.token !== this.#init.token || !this.isInStep) return;
    this.#journal.fail(
      `${wait} was called inside the step "${step.name}", but a job cannot sleep while a step is running; call it ` +
        "in the handler, between two steps, and do the same with run.startChild()",
    );
  }

  /** Claims a name, and does the work for it. The promise never settles once the run is suspended. */
  begin<Value>(
    name: string,
    kind: SeenRecord["kind"],
    work: (key: Key) => Promise<Value>,
  ): Promise<Value> {
    const { client, queue, id } = this.#init;
    if (this.#journal.isSuspended) {
      client.context.log.warn(
        "a handler has begun a step after its job went to sleep, so that step waits until the job wakes; await only steps and waits beside a wait",
        { queue: queue.name, id, step: name },
      );
    }
    if (this.#journal.isSuspended || this.#hasHandlerEnded) return new Promise(() => {});
    this.#unhandled = [];
    const key = this.#journal.claim(name, kind);
    if (this.#refusals.size > 0) this.#storeRefusals();
    const working = this.#storingRefusals?.then(() => work(key)) ?? work(key);
    const outcome = working.catch((error) => {
      // A promise that the handler has left behind must not become an unhandled rejection, which
      // would crash the process.
      if (this.#hasHandlerEnded) return new Promise<never>(() => {});
      throw error;
    });
    return this.#journal.whenAwaited(key, outcome);
  }

  /** Begins no more steps, and resolves when the attempts that are under way have ended. */
  async finish(): Promise<void> {
    this.#hasHandlerEnded = true;
    await Promise.allSettled(this.#attempts);
  }

  /** Whether an attempt is under way. */
  get hasAttempts(): boolean {
    return this.#attempts.size > 0;
  }

  /** Tells the functions of the steps that the run has ended. */
  abort(reason: unknown): void {
    if (this.#running === 0) return;
    detached(() => this.#controller.abort(reason));
  }

  /** Decodes the recorded result of a step. */
  decodeResult(output: Uint8Array | null): unknown {
    return this.#results.decode(output, this.#init.id);
  }

  /** Notes that an error stands for the recorded failure of a step or a child. */
  noteFailure(error: Error, key: Key): void {
    this.#failures.set(error, key);
    this.#unhandled.push(key);
  }

  /**
   * Notes that the handler is about to be told of a refused child. If the handler goes on to another
   * step or wait, the refusal is stored first, because every later run must then go the same way.
   * Otherwise nothing depends on it, and the next run may ask for the child again.
   */
  noteRefusal(error: Error, change: StepChange): void {
    this.#refusals.set(error, change);
  }

  /** Whether an error is the failure of a step of this run. Another attempt of the job would only get it again. */
  isStepFailure(thrown: unknown): boolean {
    return this.#failures.has(thrown);
  }

  /** The failed steps that have made the handler throw an error. */
  blamedFor(thrown: unknown): Key[] {
    const causes = [...errorsBehind(thrown)].flatMap((error) => this.#failures.get(error) ?? []);
    return [...new Set([...causes, ...this.#unhandled])].slice(0, queueLimits.blamedSteps);
  }

  #storeRefusals(): void {
    const stores = [...this.#refusals].map(([error, change]) => {
      this.#failures.set(error, change.name);
      return this.#journal.store(change);
    });
    this.#refusals.clear();
    const storing = Promise.all([this.#storingRefusals, ...stores]).then(() => {
      if (this.#storingRefusals === storing) this.#storingRefusals = undefined;
    });
    this.#storingRefusals = storing;
  }

  async #wait(change: StepChange): Promise<SeenRecord> {
    if (this.#journal.get(change.name) === undefined) {
      this.#journal.expect(change.name);
      await this.#journal.store(change);
    }
    return this.#journal.outcome(change.name);
  }

  async #receive<Value>(
    wait: StepChange,
    values: StepValues<Value>,
    open: Set<Key>,
  ): Promise<SignalOutcome<Value>> {
    const { client, queue, id } = this.#init;
    const { name, kind } = wait;
    for (let record = await this.#wait(wait); ; record = await this.#journal.outcome(name)) {
      if (!open.delete(name) || record.state === "abandoned") {
        this.#journal.fail(
          `the wait "${decodeKey(name)}" is awaited after it has lost a race and a later wait for the same signal ` +
            "has taken its place; await the later wait, or use the first one in every race",
        );
      }
      if (record.state === "timed-out") return { timedOut: true };
      const isAccepted = record.attempts > 0;
      try {
        const value = values.decode(record.output, id);
        // This is stored before any later step, so a later release cannot drop a value that has been acted on.
        if (!isAccepted) this.#journal.store({ name, kind, state: "completed" }).catch(() => {});
        return { timedOut: false, value };
      } catch (error) {
        if (isAccepted) {
          const message =
            "a signal that the job has received no longer fits its schema; let the schema accept the former values too";
          this.#journal.fail(message, error);
        }
        client.context.log.warn("a signal does not fit its schema, and was dropped", {
          queue: queue.name,
          id,
          error,
        });
        open.add(name);
        this.#journal.expect(name);
        const dropped = `a signal was dropped: ${error}`
          .slice(0, queueLimits.errorLength)
          .toWellFormed();
        await this.#journal.store({ ...wait, rejects: record.sequence, error: dropped });
      }
    }
  }

  async #runStep<Value>(plan: StepPlan<Value>): Promise<Value> {
    const journal = this.#journal;
    const known = journal.get(plan.key);
    let record =
      known === undefined || hasOnlyBegun(known) ? known : await journal.outcome(plan.key);
    while (record === undefined || record.state === "waiting") {
      if (this.#hasHandlerEnded) return new Promise(() => {});
      journal.expect(plan.key);
      const attempt =
        plan.hasCompensation && (record === undefined || !hasOnlyBegun(record))
          ? this.#announceAndAttempt(plan, record)
          : this.#attempt(plan, record);
      this.#attempts.add(attempt);
      try {
        await journal.busy(attempt);
      } finally {
        this.#attempts.delete(attempt);
      }
      record = await journal.outcome(plan.key);
    }
    // The first run also gets a decoded copy, so that it cannot behave differently from a later run.
    if (record.state === "completed") return this.decodeResult(record.output) as Value;
    const { error, attempts } = record;
    const doubt = record.isInDoubt ? ", but may have had an effect" : "";
    const message = `the step "${plan.name}" has failed${doubt}: ${error.split("\n", 1)[0]}`;
    const failure = new MosaikError("STEP_FAILED", message, {
      cause: error,
      data: { step: plan.name, attempts, error },
    });
    this.noteFailure(failure, plan.key);
    throw failure;
  }

  /**
   * If the job fails or is cancelled during the attempt, only this record shows that there may be
   * something to undo.
   */
  async #announceAndAttempt<Value>(
    plan: StepPlan<Value>,
    before: SeenRecord | undefined,
  ): Promise<void> {
    const { key: name, kind } = plan;
    const past = before && { attempts: before.attempts, error: before.error };
    await this.#journal.store({ name, kind, state: "waiting", hasCompensation: true, ...past });
    return this.#attempt(plan, before);
  }

  /** Calls the function of a step, and stores the outcome. */
  async #attempt<Value>(plan: StepPlan<Value>, before: SeenRecord | undefined): Promise<void> {
    const { client, id, span: runSpan } = this.#init;
    const { clock, tracer } = client.context;
    const number = (before?.attempts ?? 0) + 1;
    const attempt: Attempt = {
      number,
      startedMs: clock.monotonic(),
      isInDoubt: plan.hasCompensation && before !== undefined && isInDoubt(before),
      committed: undefined,
    };
    const span = runSpan?.run(() => tracer?.start(stepSpan(this.#init.queue.name, plan.name)));
    span?.set(jobIdAttribute, id);
    span?.set("mosaik.step.name", plan.name);
    span?.set("mosaik.step.attempt", number);
    let result: Value;
    this.#running++;
    try {
      currentStep ??= createAsyncVariable();
      result = await currentStep.run({ token: this.#init.token, name: plan.name }, () =>
        inSpan(span, () => plan.run(this.#forFunction(plan, attempt))),
      );
    } catch (thrown) {
      this.#running--;
      return this.#storeFailure(plan, attempt, thrown);
    }
    this.#running--;
    let output: Uint8Array;
    try {
      output = this.#results.encode(result, id);
    } catch (cause) {
      return this.#refuseResult(plan, attempt, cause);
    }
    if (attempt.committed === undefined) {
      return this.#journal.store(this.#completion(plan, attempt, output));
    }
    if (result !== undefined && !equalBytes(output, attempt.committed)) {
      this.#journal.fail(
        `the step "${plan.name}" has returned another value than its transaction, whose value is the recorded result; ` +
          "compute the result inside the transaction, or after the step",
      );
    }
    this.#journal.refresh();
  }

  async #storeFailure(plan: StepPlan<unknown>, attempt: Attempt, thrown: unknown): Promise<void> {
    const { client, queue, id } = this.#init;
    const { log, random } = client.context;
    this.#journal.throwIfEnded();
    if (attempt.committed !== undefined) {
      const message = `the step "${plan.name}" has thrown after its transaction had completed it; move what follows the transaction into a step of its own`;
      this.#journal.fail(message, thrown);
    }
    const backoffMs = isPermanent(thrown)
      ? undefined
      : retryDelayMs(plan.settings, attempt.number, random);
    const dueInMs =
      backoffMs === undefined
        ? undefined
        : (requestedPostponement(thrown, client.time().wallMs)?.delayMs ?? backoffMs);
    const facts = {
      queue: queue.name,
      id,
      step: plan.name,
      attempt: attempt.number,
      error: inspectable(thrown),
    };
    if (dueInMs === undefined) log.warn("a step has failed for good", facts);
    else log.warn("a step has failed, and will be retried", { ...facts, retryInMs: dueInMs });
    await this.#journal.store({
      ...this.#ended(plan, attempt),
      error: describeFailure(thrown),
      // Only a permanent error is an answer to the request that was interrupted.
      ...(attempt.isInDoubt && !isPermanent(thrown) && { isInDoubt: true }),
      ...(dueInMs === undefined ? { state: "failed" } : { state: "waiting", dueInMs }),
    });
    // The run may end before this outcome is handed out, if a parallel step has failed first.
    if (dueInMs === undefined) this.#unhandled.push(plan.key);
  }

  #ended({ key, kind, hasCompensation }: StepPlan<unknown>, { number, startedMs }: Attempt) {
    const tookMs = Math.round(this.#init.client.context.clock.monotonic() - startedMs);
    return {
      name: key,
      kind,
      attempts: number,
      tookMs,
      ...(hasCompensation && { hasCompensation }),
    };
  }

  #completion(plan: StepPlan<unknown>, attempt: Attempt, output: Uint8Array): StepChange {
    return { ...this.#ended(plan, attempt), state: "completed", output };
  }

  /** Another attempt would repeat the work of the step, and then fail in the same way. So the job fails at once. */
  async #refuseResult(plan: StepPlan<unknown>, attempt: Attempt, cause: unknown): Promise<void> {
    const message = unstorableResult(plan.name);
    if (plan.hasCompensation && attempt.committed === undefined) {
      // The step has had its effect. Without this record it would count as interrupted, and run again.
      const error = describeFailure(new PermanentError(message, { cause }));
      await this.#journal.store({
        ...this.#ended(plan, attempt),
        state: "failed",
        error,
        isInDoubt: true,
      });
      // A job that is undoing its steps has to go on with the others.
      if (this.#journal.ending !== undefined) return;
    }
    this.#journal.fail(message, cause);
  }

  /** If this throws, the transaction is not committed, so the step has had no effect. */
  #encodeForCommit({ name }: StepPlan<unknown>, result: unknown): Uint8Array {
    try {
      return this.#results.encode(result, this.#init.id);
    } catch (cause) {
      if (this.#journal.ending === undefined) this.#journal.fail(unstorableResult(name), cause);
      throw new PermanentError(unstorableResult(name), { cause });
    }
  }

  #forFunction(plan: StepPlan<unknown>, attempt: Attempt): Step {
    const { queue, id, journalNumber } = this.#init;
    return {
      attempt: attempt.number,
      idempotencyKey: `${queue.name}:${id}:${journalNumber}:${plan.name}`,
      signal: this.#controller.signal,
      transaction: (callback, options) => this.#transact(plan, attempt, callback, options),
    };
  }

  async #transact<Value>(
    plan: StepPlan<unknown>,
    attempt: Attempt,
    callback: (tx: Transaction) => Value | PromiseLike<Value>,
    options: TransactionOptions | undefined,
  ): Promise<Value> {
    const { client, queue, key: id, token } = this.#init;
    let output: Uint8Array | undefined;
    try {
      this.#journal.throwIfEnded();
      const value = await runTransaction(client, callback, options, (value) => {
        // After a timeout the fence still passes, until the data nodes have heard of the failure.
        this.#journal.throwIfEnded();
        output = this.#encodeForCommit(plan, value);
        const change = this.#completion(plan, attempt, output);
        return [call(queue, commitStep, { id, token, change })];
      });
      attempt.committed = output;
      return value;
    } catch (error) {
      if (isMosaikError(error, "TOO_LARGE") && error.data?.["field"] === "steps")
        this.#journal.failAsFull();
      throw error;
    }
  }
}

/** True if a step has begun an attempt, and has stored nothing since. */
function hasOnlyBegun({ state, dueAt }: SeenRecord): boolean {
  return state === "waiting" && dueAt === 0;
}

/** True if a step that no run is working on may have had an effect, although it has no result. */
export function isInDoubt(record: SeenRecord): boolean {
  return record.isInDoubt || hasOnlyBegun(record);
}

function unstorableResult(step: string): string {
  return `the result of the step "${step}" cannot be stored; return plain data of at most 256 KiB, such as an id`;
}

/** Rounds a duration up. A duration that was computed from a point in time may be negative. */
function readDuration(what: string, ms: number): number {
  if (Number.isFinite(ms) && ms <= queueLimits.durationMs) return Math.max(0, Math.ceil(ms));
  throw new RangeError(
    `${what} must be a number of milliseconds of at most 100 years, got ${String(ms)}`,
  );
}

/** An error, its chain of causes, and the errors of each `AggregateError` among them. */
function errorsBehind(thrown: unknown): Set<unknown> {
  const found = new Set([thrown]);
  // The loop also visits what it adds. The limit stops a getter that makes up a new cause every time.
  for (const error of found) {
    if (found.size > queueLimits.steps) break;
    try {
      if (error instanceof Error) found.add(error.cause);
      if (error instanceof AggregateError) for (const each of error.errors) found.add(each);
    } catch {
      // It is a proxy, or has a getter that throws.
    }
  }
  return found;
}
