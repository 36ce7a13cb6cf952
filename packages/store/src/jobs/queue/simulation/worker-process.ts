import { inspect } from "node:util";
import { type Logger, type Random, randomInteger, silentLogger, sleep } from "@mosaik/primitives";
import { z } from "zod";
import type { Client, Cluster } from "../../../../test/cluster.ts";
import {
  defineQueue,
  type JobRun,
  type JobWorker,
  PermanentError,
  RetryLaterError,
} from "../../index.ts";
import {
  type Journal,
  type Outcome,
  type RunFacts,
  reasonOf,
  type Task,
  type WorkerFacts,
} from "./journal.ts";
import { behaviours, faultMs, type Plan, settings } from "./plan.ts";

/** The definition of the queue. The node that adds jobs has a stricter one, which cannot read every result. */
export function defineJobs(
  { rate, globalConcurrency, capacity, retainJobs, keys }: Plan,
  isStrict = false,
) {
  return defineQueue<Task, Outcome>("jobs", {
    schema: taskSchema,
    result: isStrict ? strictOutcomeSchema : outcomeSchema,
    retry: { attempts: settings.attempts, backoffMs: undefined, backoffMaxMs: 300 },
    timeoutMs: settings.timeoutMs,
    retain: { jobs: retainJobs },
    retainFailed: { jobs: retainJobs },
    rate,
    globalConcurrency,
    perKey: { concurrency: keys?.concurrency, rate: keys?.rate },
    capacity,
  });
}

const taskSchema = z.object({ serial: z.number(), behaviour: z.enum(behaviours) });
const outcomeSchema = z.looseObject({
  serial: z.number(),
  token: z.number(),
  isReadable: z.boolean(),
});
const strictOutcomeSchema = outcomeSchema.extend({ isReadable: z.literal(true) });

/** A queue without workers, in which `run.transaction` leaves its traces. */
export const Ledger = defineQueue("ledger", {
  schema: z.object({ serial: z.number(), attempt: z.number() }),
});

/** What the processes of a seed share. */
export interface Stage {
  readonly cluster: Cluster;
  readonly plan: Plan;
  readonly journal: Journal;
  readonly random: Random;
  /** The time of the simulation, in milliseconds. */
  now(): number;
  trace(line: string): void;
}

/** Stops the timers and the network of a process for a while, as a blocked event loop or `SIGSTOP` does. */
export async function standStill(
  { memory, world }: Cluster,
  node: Pick<Client, "peer" | "clock">,
  ms: number,
): Promise<() => void> {
  memory.freeze(node.peer);
  node.clock.pause();
  await world.sleep(ms);
  return () => {
    node.clock.resume();
    memory.thaw(node.peer);
  };
}

/** A process with one worker, whose handler does what its job says. */
export class WorkerProcess {
  readonly facts: WorkerFacts;
  readonly node: Client;
  readonly worker: JobWorker;
  readonly #stage: Stage;
  #isStill = false;

  private constructor(stage: Stage, facts: WorkerFacts, node: Client) {
    this.#stage = stage;
    this.facts = facts;
    this.node = node;
    const { concurrency, leaseMs } = facts;
    const queue = defineJobs(stage.plan).createHandle(node.data.client);
    this.worker = queue.work((task, run) => this.#handle(task, run), { concurrency, leaseMs });
  }

  static async start(stage: Stage, seeds: readonly string[]): Promise<WorkerProcess> {
    const { cluster, journal, random } = stage;
    const facts: WorkerFacts = {
      concurrency: randomInteger(random, 1, 6),
      leaseMs: random.next() < 0.5 ? settings.shortLeaseMs : settings.longLeaseMs,
      isListening: random.next() < 0.8,
      killedMs: undefined,
      killedBy: undefined,
      isClosing: false,
      hasStoodStill: false,
      failuresLogged: 0,
    };
    const name = `worker ${journal.workers.push(facts) - 1}`;
    stage.trace(`${name} starts: ${JSON.stringify(facts)}`);
    const log: Logger = {
      ...silentLogger,
      warn: (message, about) => {
        stage.trace(`${name} warns: ${message}`);
        if (inspect(about, { depth: 8, maxStringLength: null }).includes("reason of job"))
          facts.failuresLogged++;
      },
      child: () => log,
    };
    const skewMs = randomInteger(random, -5_000, 5_000);
    const node = await cluster.client({ log, skewMs, seeds, isListening: facts.isListening });
    return new WorkerProcess(stage, facts, node);
  }

  /** Whether its supervisor should start another process in its place. */
  get isGone(): boolean {
    return this.facts.killedMs !== undefined || this.facts.isClosing;
  }

  kill(by?: number): void {
    if (this.facts.killedMs !== undefined) return;
    this.#trace("is killed");
    this.facts.killedMs = this.#stage.now();
    this.facts.killedBy = by;
    this.#stage.cluster.kill(this.node);
  }

  async standStill(ms: number): Promise<void> {
    if (this.#isStill || this.facts.killedMs !== undefined) return;
    this.#trace(`stands still for ${ms} ms`);
    this.#isStill = this.facts.hasStoodStill = true;
    const goOn = await standStill(this.#stage.cluster, this.node, ms);
    this.#isStill = false;
    if (this.facts.killedMs === undefined) goOn();
  }

  /** Shuts down as on `SIGTERM`. */
  async close(): Promise<void> {
    if (this.isGone || this.#isStill) return;
    this.#trace("closes");
    this.facts.isClosing = true;
    const overdue = this.node.clock.after(settings.closeMs + 2_050, () => {
      if (!this.facts.hasStoodStill)
        this.#stage.journal.violations.push("a worker did not close by its deadline");
    });
    await this.worker.close({ timeoutMs: settings.closeMs });
    overdue.cancel();
    await this.node.close();
  }

  async #handle(task: Task, run: JobRun): Promise<Outcome> {
    const { journal, now } = this.#stage;
    // In a simulation, the microtasks of a process still run after it was killed.
    if (this.facts.killedMs !== undefined) return new Promise(() => {});
    const { attempt, token, signal } = run;
    const facts: RunFacts = {
      ...task,
      worker: this.facts,
      attempt,
      token,
      startedMs: now(),
      abortedMs: undefined,
      abortCode: undefined,
      returnedMs: undefined,
      outcome: undefined,
    };
    journal.runs.push(facts);
    this.#trace(`starts attempt ${attempt} of job ${task.serial}, which is ${task.behaviour}`);
    signal.addEventListener("abort", () => {
      this.#trace(`aborts job ${task.serial}: ${signal.reason}`);
      facts.abortedMs = now();
      facts.abortCode = signal.reason.code;
    });
    try {
      const outcome = await this.#behave(task, run);
      if (!signal.aborted) facts.outcome = "returned";
      return outcome;
    } catch (error) {
      if (!signal.aborted) facts.outcome = "threw";
      throw error;
    } finally {
      facts.returnedMs = now();
    }
  }

  async #behave({ serial, behaviour }: Task, run: JobRun): Promise<Outcome> {
    const { plan, random } = this.#stage;
    const { clock } = this.node;
    const outcome = { serial, token: run.token, isReadable: behaviour !== "unreadable" };
    const reason = reasonOf(serial);
    // Only jobs that take a few milliseconds are dealt out in longer turns.
    const isInRush = plan.hasRush && serial < settings.rushJobs;
    await sleep(clock, randomInteger(random, 0, isInRush ? 3 : 60), run.signal);
    switch (behaviour) {
      case "slow":
        run.progress(50);
        await sleep(clock, randomInteger(random, 500, 2_000), run.signal);
        return outcome;
      case "flaky":
      case "throws":
        if (behaviour === "flaky" && run.attempt > 1) return outcome;
        throw oddThings[randomInteger(random, 0, oddThings.length - 1)]?.(reason);
      case "permanent":
        throw new PermanentError(reason);
      case "later":
        throw new RetryLaterError(reason, { delayMs: 400 });
      case "unstorable":
        return Object.assign(outcome, {
          extra: random.next() < 0.5 ? "x".repeat(270_000) : outcome,
        });
      case "deaf":
        if (run.attempt === 1) await sleep(clock, settings.timeoutMs + 1_000);
        return outcome;
      case "hangs":
        return run.attempt === 1 ? new Promise(() => {}) : outcome;
      case "blocks":
        if (run.attempt === 1) void this.standStill(faultMs(random));
        await sleep(clock, 1);
        return outcome;
      case "kills":
        this.kill(serial);
        return new Promise(() => {});
      case "writes":
        for (let left = 4; left > 0; left--) {
          await run
            .transaction((tx) => tx.open(Ledger).add({ serial, attempt: run.attempt }))
            .catch(() => {});
          await sleep(clock, 400);
        }
        return outcome;
      default:
        return outcome;
    }
  }

  #trace(what: string): void {
    this.#stage.trace(`worker ${this.#stage.journal.workers.indexOf(this.facts)} ${what}`);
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
