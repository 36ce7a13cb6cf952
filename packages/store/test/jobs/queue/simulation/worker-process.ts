import { inspect } from "node:util";
import { type LogFacts, PermanentError, RetryLaterError } from "@mosaik/primitives";
import { sleep } from "@mosaik/primitives/internal";
import {
  type Dice,
  overlaps,
  type Process,
  type Program,
  type Simulation,
} from "@mosaik/simulator";
import { z } from "zod";
import {
  defineQueue,
  failureNoticeSchema,
  type JobRun,
  type JobWorker,
} from "../../../../src/jobs/index.ts";
import {
  type Journal,
  type Outcome,
  type RunFacts,
  reasonOf,
  type Task,
  type WorkerFacts,
} from "./journal.ts";
import { behaviours, type Plan, refusedMultiples, settings } from "./plan.ts";

/**
 * The definition of the queue. The node that adds jobs has a stricter one, which cannot read every result.
 * A worker of another release cannot read the jobs whose serial numbers are multiples of `refusedMultiple`.
 */
export function defineJobs(
  { rate, globalConcurrency, capacity, retainJobs, keys, duplicateWindowMs }: Plan,
  isStrict = false,
  refusedMultiple?: number,
) {
  return defineQueue<Task, Outcome>("jobs", {
    schema: taskSchema.refine(({ serial }) => !refusedMultiple || serial % refusedMultiple !== 0),
    result: isStrict ? strictOutcomeSchema : outcomeSchema,
    retry: { attempts: settings.attempts, backoffMs: undefined, maxBackoffMs: 300 },
    timeoutMs: settings.timeoutMs,
    retain: { jobs: retainJobs },
    retainFailed: { jobs: retainJobs },
    rate,
    globalConcurrency,
    perKey: keys && { concurrency: keys.concurrency, rate: keys.rate },
    capacity,
    duplicateWindowMs,
  });
}

const taskSchema = z.object({
  serial: z.number(),
  behaviour: z.enum(behaviours),
  padding: z.string().optional(),
});
const outcomeSchema = z.looseObject({
  serial: z.number(),
  token: z.number(),
  isReadable: z.boolean(),
});
const strictOutcomeSchema = outcomeSchema.extend({ isReadable: z.literal(true) });

/** A queue without workers, in which `run.transaction` leaves its traces. */
export const Ledger = defineQueue("ledger", {
  schema: z.object({ serial: z.number(), token: z.number() }),
});

/** The queue of failure notices. It has no workers, so it is full after the first. */
export const Failures = defineQueue("job-failures", { schema: failureNoticeSchema, capacity: 1 });

/** What the processes of a seed share. */
export interface Stage {
  readonly sim: Simulation;
  readonly plan: Plan;
  readonly journal: Journal;
  readonly dice: Dice;
}

/** A process with one worker, whose handler does what its job says. */
export class WorkerProcess implements Program {
  readonly facts: WorkerFacts;
  readonly #stage: Stage;
  readonly #process: Process;
  readonly #worker: JobWorker<Task>;

  constructor(stage: Stage, process: Process, readsAll: boolean) {
    const { plan, journal, dice } = stage;
    const concurrency = dice.between(1, 6);
    const leaseMs = plan.isBehindProxy
      ? settings.longLeaseMs
      : dice.pick([settings.shortLeaseMs, settings.longLeaseMs]);
    this.#stage = stage;
    this.#process = process;
    this.facts = {
      concurrency,
      leaseMs,
      isListening: process.machine.isListening,
      killedMs: undefined,
      killedBy: undefined,
      isClosing: false,
      pauses: process.pauses,
      failuresLogged: 0,
      events: [],
      hasEventsEnded: false,
      declined: [],
    };
    journal.workers.push(this.facts);
    this.#trace(`works with ${JSON.stringify(this.facts)}`);
    const refused = readsAll ? undefined : dice.pick(refusedMultiples);
    const omitsLimits = journal.workers.length % 4 !== 0;
    const stated = omitsLimits
      ? { ...plan, rate: undefined, globalConcurrency: undefined, keys: undefined }
      : plan;
    const queue = defineJobs(stated, false, refused).createHandle(process.node.data.client);
    this.#worker = queue.work((task, run) => this.#handle(task, run), { concurrency, leaseMs });
    void this.#restartWhenStuck();
    void this.#recordEvents();
  }

  async close(): Promise<void> {
    this.facts.isClosing = true;
    const { sim } = this.#stage;
    const calledMs = sim.now;
    const overdue = this.#process.clock.after(settings.closeMs + 2_050, () => {
      if (!overlaps(this.facts.pauses, calledMs, sim.now))
        this.#stage.journal.violations.push("a worker did not close by its deadline");
    });
    await this.#worker.close({ timeoutMs: settings.closeMs });
    overdue.cancel();
  }

  logged(_message: string, about: LogFacts | undefined): void {
    if (inspect(about, { depth: 8, maxStringLength: null }).includes("reason of job"))
      this.facts.failuresLogged++;
  }

  ended(isCrash: boolean): void {
    if (isCrash) this.facts.killedMs = this.#stage.sim.now;
  }

  /** Ends the process. Its supervisor soon starts the next one. */
  end(how: "kill-client" | "restart-client"): void {
    const { sim, dice } = this.#stage;
    const { isAlive, machine } = this.#process;
    if (isAlive) void sim.inflict(how, { victim: machine, ms: dice.between(0, 400) });
  }

  async #recordEvents(): Promise<void> {
    for await (const event of this.#worker.events()) {
      // A job whose value is unreadable has no run, and so no start that this event would end.
      if (event.kind === "declined") {
        this.#trace(`declines ${event.id}`);
        this.facts.declined.push({ id: event.id, atMs: this.#stage.sim.now });
      } else this.facts.events.push(event);
    }
    this.facts.hasEventsEnded = true;
  }

  /** Replaces a process whose slots have all been stuck for two seconds, as a liveness probe would. */
  async #restartWhenStuck(): Promise<void> {
    for (let stuckRounds = 0; stuckRounds <= 4; ) {
      await sleep(this.#process.clock, 400);
      stuckRounds = this.#worker.stuck >= this.facts.concurrency ? stuckRounds + 1 : 0;
    }
    this.end("restart-client");
  }

  async #handle({ padding: _, ...task }: Task, run: JobRun): Promise<Outcome> {
    const { sim, journal } = this.#stage;
    // In a simulation, the microtasks of a process still run after it was killed.
    if (!this.#process.isAlive) return new Promise(() => {});
    const { attempt, token, signal } = run;
    const facts: RunFacts = {
      ...task,
      worker: this.facts,
      attempt,
      token,
      idempotencyKey: run.idempotencyKey,
      maxAttempts: run.maxAttempts,
      addedAtMs: run.addedAt.getTime(),
      startedMs: sim.now,
      abortedMs: undefined,
      abortCode: undefined,
      returnedMs: undefined,
      outcome: undefined,
      lines: [],
    };
    const log = (what: string): void => {
      facts.lines.push(`run ${token} ${what}`);
      run.log("run", token, what);
    };
    // Jobs without any line take a path of their own.
    const isLogging = task.serial % 4 !== 0;
    if (isLogging) log("begins");
    journal.runs.push(facts);
    this.#trace(`starts attempt ${attempt} of job ${task.serial}, which is ${task.behaviour}`);
    signal.addEventListener("abort", () => {
      this.#trace(`aborts job ${task.serial}: ${signal.reason}`);
      facts.abortedMs = sim.now;
      facts.abortCode = signal.reason.code;
    });
    try {
      const outcome = await this.#behave(task, run);
      if (!signal.aborted) facts.outcome = "returned";
      return outcome;
    } catch (error) {
      if (!signal.aborted) facts.outcome = error instanceof RetryLaterError ? "postponed" : "threw";
      throw error;
    } finally {
      facts.returnedMs = sim.now;
      if (isLogging) log("ends");
    }
  }

  async #behave({ serial, behaviour }: Task, run: JobRun): Promise<Outcome> {
    const { sim, plan, journal, dice } = this.#stage;
    const { clock, machine } = this.#process;
    const outcome = { serial, token: run.token, isReadable: behaviour !== "unreadable" };
    const reason = reasonOf(serial);
    // A permanent job throws anyway, and the model expects its first error to be its last.
    if (behaviour !== "permanent") machine.throwIfFailing(reason);
    // Only jobs that take a few milliseconds are dealt out in longer turns.
    const isInRush = plan.hasRush && serial < settings.rushJobs;
    await sleep(clock, dice.between(0, isInRush ? 3 : 60), run.signal);
    switch (behaviour) {
      case "slow":
        run.progress(50);
        await sleep(clock, dice.between(500, 2_000), run.signal);
        return outcome;
      case "flaky":
      case "throws":
        if (behaviour === "flaky" && run.attempt > 1) return outcome;
        throw dice.pick(oddThings)(reason);
      case "permanent":
        throw new PermanentError(reason);
      case "later":
      case "pauses": {
        const runs = journal.runs.filter((other) => other.serial === serial).length;
        if (runs > settings.postponedRuns) return outcome;
        const pauseQueue = behaviour === "pauses";
        throw new RetryLaterError(reason, { delayMs: settings.postponeMs, pauseQueue });
      }
      case "unstorable":
        return Object.assign(outcome, {
          extra: dice.chance(0.5) ? "x".repeat(270_000) : outcome,
        });
      case "deaf":
        if (run.attempt === 1) await sleep(clock, settings.timeoutMs + 1_000);
        return outcome;
      case "hangs":
        return run.attempt === 1 ? new Promise(() => {}) : outcome;
      case "blocks":
        if (run.attempt === 1) void sim.inflict("pause-client", { victim: machine });
        await sleep(clock, 1);
        return outcome;
      case "stalls":
        void sim.inflict("pause-client", { victim: machine, ms: settings.stallMs });
        await sleep(clock, 1);
        return outcome;
      case "kills":
        this.facts.killedBy = serial;
        this.end("kill-client");
        return new Promise(() => {});
      case "writes":
        for (let left = 4; left > 0; left--) {
          await run
            .transaction((tx) => tx.open(Ledger).add({ serial, token: run.token }))
            .catch(() => {});
          await sleep(clock, 400);
        }
        return outcome;
      default:
        return outcome;
    }
  }

  #trace(what: string): void {
    this.#stage.sim.trace(`${this.#process.machine.name} ${what}`);
  }
}

/** What handlers throw, each with the reason somewhere inside. */
const oddThings: readonly ((reason: string) => unknown)[] = [
  (reason) => new Error(reason),
  (reason) => new Error("x".repeat(20_000), { cause: new Error(reason) }),
  (reason) => new AggregateError([new Error("first"), new Error(reason)]),
  (reason) => ({ status: 429, reason }),
  (reason) => Object.assign(Object.create(null), { reason }),
  (reason) => `${reason} \ud83d`,
];
