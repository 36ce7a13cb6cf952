import { type Clock, isMosaikError, PermanentError, type Random } from "@mosaik/primitives";
import { randomInteger, sleep } from "@mosaik/primitives/internal";
import { z } from "zod";
import {
  type ChildJob,
  defineQueue,
  defineSignal,
  type JobRun,
  type Step,
} from "../../../../src/jobs/index.ts";
import type { Journal } from "./journal.ts";
import {
  type Instruction,
  type Loop,
  type Plan,
  type QueueName,
  roundName,
  type StepCall,
  undoName,
  type Work,
  type Workflow,
} from "./plan.ts";

/** The attempts of each step and each compensation. */
export const stepAttempts = 2;

/** The definition of a queue. The value of a job is the serial number of its workflow. */
export function defineWorkflows(name: QueueName, { forgetsLabels }: Plan) {
  const retain = { jobs: name === "labels" && forgetsLabels ? 0 : 1_000 };
  return defineQueue<number, number>(name, {
    schema: z.number(),
    result: z.number(),
    retry: { attempts: 10, backoffMs: 100, maxBackoffMs: 200 },
    retain,
    retainFailed: retain,
    duplicateWindowMs: retain.jobs === 0 ? 3_600_000 : undefined,
  });
}

/** A queue without workers, in which each transaction leaves the number of its execution. */
export const Ledger = defineQueue("step-ledger", { schema: z.number() });

/** A queue without workers, whose jobs occupy the ids of `squatted` children. */
export const Squatters = defineQueue("squatters", { schema: z.number() });

/** After its timeout has won so many rounds, a loop waits only for its signals. */
const idleRoundsMax = 6;

/** The definition of a signal. */
export const signalNamed = (name: string) => defineSignal(name, { schema: z.number() });

/** A watch does not show values, so the priority of a job carries its serial number. */
export const priorityOf = (serial: number): number => 1_000 - serial;
/** The inverse of {@link priorityOf}. */
export const serialOf = (priority: number): number => 1_000 - priority;

/** What a handler needs of its process. */
export interface Host {
  readonly plan: Plan;
  readonly journal: Journal;
  readonly random: Random;
  readonly clock: Clock;
  readonly release: 1 | 2;
  readonly process: string;
  now(): number;
  trace(line: string): void;
  /** Begins the faults of a boundary. It resolves once the process goes on, which is never if it was killed. */
  reach(serial: number, boundary: string): Promise<void>;
}

/** One run of a workflow, which does what its instructions say and notes all that it sees. */
export class Handler {
  readonly #host: Host;
  readonly #workflow: Workflow;
  readonly #run: JobRun<string>;
  readonly #children = new Map<string, ChildJob<number>>();
  #hasEnded = false;

  constructor(host: Host, workflow: Workflow, run: JobRun<string>) {
    this.#host = host;
    this.#workflow = workflow;
    this.#run = run;
  }

  async handle(): Promise<number> {
    try {
      return await this.#follow();
    } finally {
      this.#hasEnded = true;
    }
  }

  async #follow(): Promise<number> {
    const { serial, instructions, ending } = this.#workflow;
    this.#trace(`starts attempt ${this.#run.attempt}`);
    for (const instruction of instructions) {
      await this.#host.reach(serial, `before ${instruction.name}`);
      if (
        instruction.kind === "step" &&
        (instruction.release ?? this.#host.release) !== this.#host.release
      )
        continue;
      await this.#observe(instruction);
    }
    await this.#host.reach(serial, "ending");
    this.#host.journal.endings.add(serial);
    if (ending === "throws") throw new PermanentError("planned");
    if (ending === "step-fails") await this.#step({ kind: "step", name: "last", work: "fails" });
    if (ending === "hangs") await this.#run.sleep("never", 1e9);
    if (ending === "crowds") await this.#crowd();
    return serial;
  }

  /** Hides a wait and a sleep in async functions, where nobody could tell which has lost. */
  async #crowd(): Promise<void> {
    this.#host.journal.waits.push(this.#occasion("crowd"));
    const wait = async () => await this.#run.waitForSignal(signalNamed("crowd"));
    const pause = async () => await this.#run.sleep("crowd pause", 10);
    await Promise.race(this.#workflow.serial % 2 === 0 ? [wait(), pause()] : [pause(), wait()]);
  }

  /** Every branch takes the same number of microtasks from its record to its race, so the records alone decide. */
  async #observe(instruction: Instruction): Promise<string> {
    const outcome = await this.#perform(instruction).then(
      (value) => (typeof value === "object" ? outcomeOf(value) : (value ?? "done")),
      (error: unknown) => {
        // Once the run is over, all that it has left behind rejects with the reason for that.
        const isOver = this.#hasEnded || this.#run.signal.aborted;
        const isCaught = !isOver && catchesErrorsOf(instruction);
        if (isCaught && isMosaikError(error) && caughtCodes.includes(error.code)) return error.code;
        throw error;
      },
    );
    this.#note(instruction.name, outcome);
    return instruction.name;
  }

  #note(name: string, outcome: number | string): void {
    const { journal } = this.#host;
    const executions = journal.executions.length;
    journal.observations.push({ ...this.#occasion(name), outcome, executions });
    this.#trace(`gets ${outcome} from ${name}`);
  }

  // biome-ignore lint/suspicious/noConfusingVoidType: a sleep resolves with void
  #perform(instruction: Instruction): Promise<Result | void> {
    const { journal } = this.#host;
    const { name } = instruction;
    const run = this.#run;
    switch (instruction.kind) {
      case "step":
        return this.#step(instruction);
      case "sleep":
        journal.waits.push(this.#occasion(name));
        return run.sleep(name, instruction.ms);
      case "signal":
        journal.waits.push(this.#occasion(name));
        if (instruction.rival !== undefined) return this.#raceChild(instruction, instruction.rival);
        return run.waitForSignal(signalNamed(instruction.signal), {
          name,
          timeoutMs: instruction.timeoutMs,
        });
      case "start":
        return this.#startChild(name, instruction.child);
      case "twin": {
        const queue = defineWorkflows(this.#workflow.queue, this.#host.plan);
        return run.startChild(name, queue, 0, { id: run.id }).then(({ id }) => id);
      }
      case "squatted":
        return run.startChild(name, Squatters, 0, { id: name }).then(({ id }) => id);
      case "loop":
        return this.#loop(instruction);
      case "child":
        return run.waitForChild(this.#child(instruction.started));
      case "race":
        return Promise.race(instruction.branches.map((branch) => this.#observe(branch)));
      case "all":
        return Promise.all(instruction.branches.map((branch) => this.#observe(branch))).then(
          String,
        );
      case "stumble":
        if (journal.stumbles.some((one) => one.name === name)) return Promise.resolve();
        journal.stumbles.push(this.#occasion(name));
        return Promise.reject(new Error("planned"));
    }
  }

  /** Races its signals round after round, and notes the outcome of each. */
  async #loop(loop: Loop): Promise<void> {
    const { journal, reach } = this.#host;
    const { serial } = this.#workflow;
    const signals = Object.fromEntries(loop.signals.map((name) => [name, signalNamed(name)]));
    if (loop.followsFailure) await this.#failBesideSlowStep(loop);
    for (let round = 0, idleRounds = 0; ; round++) {
      const name = roundName(loop, round);
      if (loop.work !== undefined) await this.#step({ kind: "step", name, work: loop.work });
      await reach(serial, `racing in ${name}`);
      const timeoutMs = idleRounds < idleRoundsMax ? loop.timeoutMs : undefined;
      const { winner, value } = await this.#run.race(`${name} race`, signals, { timeoutMs });
      const sent = value === undefined ? "timeout" : journal.signals[value]?.signal;
      if (winner !== sent)
        throw new PermanentError(`the winner of ${name} is ${winner}, not ${sent}`);
      this.#note(name, value ?? "timed out");
      await reach(serial, `after ${name}`);
      if (loop.busyMs > 0) await sleep(this.#host.clock, loop.busyMs);
      if (winner === loop.sends.at(-1)?.signal) return;
      if (winner === "timeout") idleRounds++;
    }
  }

  async #failBesideSlowStep({ name }: Loop): Promise<void> {
    try {
      await Promise.all([
        this.#step({ kind: "step", name: `${name} slow`, work: "slow" }),
        this.#step({ kind: "step", name: `${name} fails`, work: "fails" }),
      ]);
    } catch (error) {
      if (!isMosaikError(error, "STEP_FAILED")) throw error;
    }
  }

  /** The result of the child becomes a string, which tells it from the value of a signal. */
  async #raceChild(wait: Instruction & { kind: "signal" }, rival: string): Promise<Result> {
    const members = { signal: signalNamed(wait.signal), child: this.#child(rival) };
    const { winner, value } = await this.#run.race(wait.name, members, {
      timeoutMs: wait.timeoutMs,
    });
    return winner === "child" ? String(value) : (value ?? "timed out");
  }

  #child(started: string): ChildJob<number> {
    const child = this.#children.get(started);
    if (child === undefined) throw new Error(`the plan starts no child ${started}`);
    return child;
  }

  async #startChild(name: string, serial: number): Promise<string> {
    const { plan } = this.#host;
    const queue = defineWorkflows(plan.workflows[serial]?.queue ?? "orders", plan);
    // A parent with a generated id gets a new one when its own parent starts over, and its children need new ids too.
    const id = serial % 2 === 0 ? `child ${serial} of ${this.#run.id}` : undefined;
    const child = await this.#run.startChild(name, queue, serial, {
      id,
      priority: priorityOf(serial),
    });
    this.#children.set(name, child);
    return child.id;
  }

  #step({ name, work, compensation }: StepCall): Promise<number> {
    return this.#run.step(name, (step) => this.#execute(name, work, step, undefined), {
      retry: { attempts: stepAttempts },
      compensate:
        compensation &&
        ((result, step) => this.#execute(undoName(name), compensation, step, result)),
    });
  }

  async #execute(
    name: string,
    work: Work,
    step: Step,
    undoes: number | undefined,
  ): Promise<number> {
    const { journal, clock, random, reach } = this.#host;
    const { serial } = this.#workflow;
    const { attempt, idempotencyKey } = step;
    const number = journal.executions.length;
    journal.executions.push({ ...this.#occasion(name), number, attempt, idempotencyKey, undoes });
    this.#trace(`executes ${name} as ${number}, attempt ${attempt}`);
    await reach(serial, `entering ${name}`);
    if (work === "transaction") {
      return step.transaction(async (tx) => {
        await tx.open(Ledger).add(number);
        await reach(serial, `leaving ${name}`);
        return number;
      });
    }
    // It ignores its signal, so that a run which has lost its job still tries to record the step.
    if (work === "slow") await sleep(clock, randomInteger(random, 50, 600));
    await reach(serial, `leaving ${name}`);
    const fails = work === "fails" || (work === "broken" && journal.standstills.length === 0);
    const isFlaky = work === "flaky" || work === "broken";
    if (fails || (isFlaky && attempt === 1)) throw new Error("planned");
    return number;
  }

  #occasion(name: string) {
    const { process, now } = this.#host;
    return { serial: this.#workflow.serial, name, token: this.#run.token, process, atMs: now() };
  }

  #trace(what: string): void {
    this.#host.trace(
      `runs workflow ${this.#workflow.serial} with token ${this.#run.token}: ${what}`,
    );
  }
}

type SignalResult =
  | { readonly timedOut: true }
  | { readonly timedOut: false; readonly value: number };
type Result = number | string | SignalResult;

function catchesErrorsOf(instruction: Instruction): boolean {
  if (instruction.kind === "step") return instruction.work !== "broken";
  if (instruction.kind === "child") return instruction.isFatal !== true;
  if (instruction.kind === "signal") return instruction.rival !== undefined;
  return instruction.kind === "twin" || instruction.kind === "squatted";
}

const outcomeOf = (result: SignalResult): number | string =>
  result.timedOut ? "timed out" : result.value;

/** The errors of steps and children, after which the workflow goes on. */
const caughtCodes: readonly string[] = [
  "STEP_FAILED",
  "JOB_FAILED",
  "JOB_CANCELLED",
  "NOT_FOUND",
  "ALREADY_EXISTS",
];
