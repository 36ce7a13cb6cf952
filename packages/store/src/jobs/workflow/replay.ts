import { type Clock, MosaikError, type Timer } from "@mosaik/primitives";
import { ignoreRejectionsWith, isPermanent, OncePerTurn } from "@mosaik/primitives/internal";
import { encodeKey } from "../../engine/encoding/key-format.ts";
import { describeFailure, firstLine } from "../failure.ts";
import { queueLimits } from "../queue/operations/limits.ts";
import type { JobRun } from "../worker/worker-api.ts";
import type { Children } from "./children.ts";
import type { StepKind } from "./operations/step-layout.ts";
import type { SeenRecord } from "./outcomes.ts";
import type { JobSteps, Step, StepOptions } from "./step-api.ts";
import type { StepLog } from "./step-log.ts";
import { never } from "./step-promise.ts";
import type { Steps } from "./steps/steps.ts";

/** What a {@link Replay} needs of its run. */
export interface ReplayInit {
  readonly clock: Clock;
  readonly stepLog: StepLog;
  readonly steps: Steps;
  readonly children: Children;
  /** The sequence of the latest outcome that the handler may see. */
  readonly sequence: number;
  /** The names of the steps to find. */
  readonly wanted: ReadonlySet<string>;
  /** How long the handler may take to reach its next step, in milliseconds. */
  readonly waitMs: number;
}

/** How often a replay checks on a step log that waits for its handler, in milliseconds. */
const pollMs = 100;

const replayEnded = new MosaikError(
  "CLOSED",
  "the job is undoing its steps, so its handler goes no further",
);

/** A step as the handler has passed it to `run.step()`. */
export interface FoundStep {
  readonly run: (step: Step) => unknown;
  readonly options: StepOptions | undefined;
}

/**
 * Replays a handler against the records of its job, to find the functions of some of its steps.
 * Nothing new starts. A step or sleep that had not ended when the job failed or was cancelled is skipped as a last
 * resort, and any other wait never gets an outcome. Once all wanted steps are found, the steps that the handler awaits
 * are rejected, so that it releases the locks and permits that the compensations may need.
 *
 * The handler gets the promises of the step log themselves. A wrapper would count as awaiting them, so
 * waits would settle earlier than in the other runs, and a race could have another winner.
 */
export class Replay {
  readonly #init: ReplayInit;
  readonly #found = new Map<string, FoundStep>();
  readonly #seen = new Set<string>();
  /** Lets the handler pass a step or a sleep that had not ended. */
  readonly #skips: (() => void)[] = [];
  readonly #over = Promise.withResolvers<void>();
  readonly #turn: OncePerTurn;
  #timer: Timer | undefined;
  #isOver = false;
  /** What may have kept the handler from reaching a step: the last step that was skipped, a call that cannot settle, and its error. */
  #skipped: string | undefined;
  #blocked: string | undefined;
  #thrown: string | undefined;
  /**
   * The step log's `deliveredCount` when an outcome was last withheld from the handler. It is reset once all unfinished
   * steps are skipped.
   */
  #withheldAt: number | undefined;
  /** Whether the handler has ended, and if so whether another run would end in the same way. */
  #end: "final" | "transient" | undefined;

  constructor(init: ReplayInit) {
    this.#init = init;
    this.#turn = new OncePerTurn(init.clock, () => this.#advance());
  }

  /** Returns the wanted steps that the handler has reached. @throws the reason if the run ends first. */
  async find(
    handle: (run: JobRun<string>) => unknown,
    run: JobRun<string>,
  ): Promise<ReadonlyMap<string, FoundStep>> {
    if (this.#init.wanted.size === 0) return this.#found;
    // Change `run` in place. A copy would keep the old token when a suspended run is resumed.
    const replayed = Object.assign(run, this.#forHandler({ ...run }));
    // The handler may well throw the error that has ended the job, while a parallel branch of it goes on.
    new Promise((resolve) => resolve(handle(replayed))).then(
      () => {
        if (!this.#isOver) this.#end = "final";
      },
      (thrown) => {
        if (this.#isOver) return;
        this.#thrown = firstLine(describeFailure(thrown));
        const isOfSkippedStep = this.#skipped !== undefined && thrown instanceof TypeError;
        const isFinal =
          isOfSkippedStep || isPermanent(thrown) || this.#init.steps.failures.has(thrown);
        this.#end = isFinal ? "final" : "transient";
      },
    );
    this.#turn.schedule();
    try {
      await Promise.race([this.#over.promise, this.#init.stepLog.untilEnded()]);
    } finally {
      this.#stop();
    }
    return this.#found;
  }

  /**
   * Whether the handler was kept from a wanted step by something that may pass, such as a lock that another job holds.
   * It has then thrown an ordinary error, or was still busy with its own work.
   */
  get wasHeldUp(): boolean {
    if (this.#found.size === this.#init.wanted.size) return false;
    if (this.#end !== undefined) return this.#end === "transient";
    return this.#withheldAt !== this.#init.stepLog.deliveredCount;
  }

  /** Says why a wanted step was not found, as far as that is known. */
  explainMissing(): string {
    return [
      "the handler did not reach it when it was replayed",
      this.#skipped && `it got undefined from "${this.#skipped}", which this job never finished`,
      this.#blocked,
      this.#thrown && `it threw ${this.#thrown}`,
      "deploy a release that reaches the step",
    ]
      .filter((part) => part !== undefined)
      .join("; ");
  }

  #forHandler(run: JobRun<string>): Omit<JobSteps<string>, "has"> {
    const { children, wanted, stepLog } = this.#init;
    return {
      step: (name, perform, options) => {
        if (!this.#isOver && wanted.has(name) && !this.#found.has(name)) {
          // The compensation is only ever called with the result of this step.
          this.#found.set(name, { run: perform, options: options as StepOptions | undefined });
          if (this.#found.size === wanted.size) {
            this.#stop();
            return this.#withhold("step");
          }
        }
        return this.#replay(name, "step", () => run.step(name, perform, options));
      },
      sleep: (name, ms) => this.#replay(name, "sleep", () => run.sleep(name, ms)),
      waitForSignal: (signal, options) =>
        this.#replay(options?.name ?? signal.name, "signal", () =>
          run.waitForSignal(signal, options),
        ),
      race: (name, members, options) =>
        this.#replay(name, "signal", () => run.race(name, members, options)),
      startChild: (name, queue, value, options) => {
        if (this.#isOver) return this.#refuse("child");
        const key = encodeKey(name);
        const outcome = (async () => {
          if (stepLog.get(key)?.kind === "child") return children.recorded<never>(name, key, queue);
          // An invalid child leaves no record, and the handler may have caught that error.
          children.check(name, queue, value, options);
          this.#blocked = `it stopped at the child "${name}", which this job never started`;
          return this.#refuse("child");
        })();
        // It may be rejected before the handler gets to it, which must not crash the process.
        outcome.catch(() => {});
        return outcome;
      },
      waitForChild: (child) => {
        const record = stepLog.get(encodeKey(children.nameOf(child)));
        if (this.#isOver || record === undefined || !this.#hadEnded(record))
          return this.#refuse("wait");
        this.#turn.schedule();
        return run.waitForChild(child);
      },
    };
  }

  #replay<Value>(name: string, kind: StepKind, recorded: () => Promise<Value>): Promise<Value> {
    // A name that is used twice may be why the job has failed.
    if (this.#isOver || this.#seen.has(name)) return this.#refuse(kind);
    this.#seen.add(name);
    this.#turn.schedule();
    const record = this.#init.stepLog.get(encodeKey(name));
    const isUnfinished = record === undefined || (record.kind === kind && !this.#hadEnded(record));
    if (isUnfinished && kind !== "signal") {
      // The step has no result, whatever its type says.
      const skipped = new Promise<Value>((resolve) =>
        this.#skips.push(() => {
          this.#skipped = name;
          resolve(undefined as Value);
        }),
      );
      return Promise.race([skipped, this.#withhold(kind)]);
    }
    if (record?.kind !== kind)
      this.#blocked = `it stopped at "${name}", which this job has not recorded as a ${kind}`;
    return record?.kind === kind && this.#hadEnded(record) ? recorded() : this.#withhold(kind);
  }

  /** Whether an earlier run can have acted on the outcome of a record. */
  #hadEnded({ state, sequence }: SeenRecord): boolean {
    return state !== "waiting" && sequence <= this.#init.sequence;
  }

  /**
   * Withholds the outcome of a call by the handler. Inside a compensation it throws instead, because the job could
   * otherwise never end.
   */
  #refuse(kind: StepKind | "wait"): Promise<never> {
    if (this.#init.steps.callingStep === undefined) return this.#withhold(kind);
    throw new TypeError("a compensation cannot begin steps, waits or children of its own");
  }

  /** What the handler gets for a call that has no outcome. */
  #withhold(kind: StepKind | "wait"): Promise<never> {
    if (!this.#isOver) this.#withheldAt = this.#init.stepLog.deliveredCount;
    if (kind !== "step" && kind !== "child") return never();
    const withheld = this.#over.promise.then(() => this.#init.stepLog.rejectLater(replayEnded));
    withheld.catch(() => {});
    return withheld;
  }

  /** Decides what to do when the handler has got every recorded outcome that it has asked for. */
  #advance(): void {
    this.#timer?.cancel();
    if (this.#isOver) return;
    const { stepLog, clock } = this.#init;
    if (stepLog.isDelivering) {
      if (stepLog.isWaitingForHandler)
        this.#timer = clock.after(pollMs, () => this.#turn.schedule());
      else this.#turn.schedule();
      return;
    }
    // A step that had not ended may have been added by a later release, before the steps that are still wanted.
    const skip = this.#skips.shift();
    if (skip === undefined) this.#timer = clock.after(this.#init.waitMs, () => this.#stop());
    else if (this.#seen.size > 2 * queueLimits.steps)
      this.#stop(); // a loop that only a real result would end
    else {
      if (this.#skips.length === 0) this.#withheldAt = undefined;
      skip();
      this.#turn.schedule();
    }
  }

  #stop(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    ignoreRejectionsWith(replayEnded);
    this.#init.stepLog.dropWaits();
    this.#init.stepLog.rejectSteps(replayEnded);
    this.#timer?.cancel();
    this.#over.resolve();
  }
}
