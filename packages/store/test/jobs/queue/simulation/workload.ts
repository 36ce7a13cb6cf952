import { isDeepStrictEqual } from "node:util";
import { isMosaikError } from "@mosaik/primitives";
import {
  calmAfter,
  type FaultRecord,
  type Machine,
  type Workload,
  type WorkloadRun,
} from "@mosaik/simulator";
import { jobStates, queueLimits } from "../../../../src/internal.ts";
import {
  defineQueue,
  failureNoticeSchema,
  type JobOptions,
  type JobState,
  type Queue,
} from "../../../../src/jobs/index.ts";
import { collect } from "../../setup.ts";
import { watchCompletely } from "../../simulation/complete-watch.ts";
import { affects, expectedCodes, hasDataNodeRestarted } from "../../simulation/expectations.ts";
import { checkBackoffs, Retried } from "./backoff-model.ts";
import {
  type Addition,
  isDeadlineFailure,
  isEnded,
  isFailureOrLoss,
  isPostponement,
  Journal,
  type Outcome,
  priorityOf,
  sharedPriority,
  type Task,
} from "./journal.ts";
import { checkLog } from "./log-model.ts";
import { checkJournal } from "./model.ts";
import { type JobChange, type Plan, planOf, settings } from "./plan.ts";
import { plantedBugs } from "./planted-bugs.ts";
import {
  checkDefaults,
  checkOrdinaryJob,
  defineMails,
  ordinaryValues,
  unstorableResults,
  Webhooks,
} from "./value-model.ts";
import { defineJobs, Failures, Ledger, type Stage, WorkerProcess } from "./worker-process.ts";

/** How long the jobs of a seed may take to end after its last fault, in milliseconds. */
const endingMsMax = 300_000;
/** The faults that leave the network and the data nodes alone. */
const calmFaults: readonly FaultRecord["name"][] = [
  "kill-client",
  "restart-client",
  "pause-client",
];
/** The faults that cut their victim off. */
const cuts: readonly FaultRecord["name"][] = ["isolate", "isolate-client", "mute", "deafen"];

/**
 * Runs a queue through its public API. An application adds and changes jobs while their handlers
 * misbehave and processes and links fail. Then all jobs must end, and the journal must fit the model.
 */
export const queue: Workload<Plan> = {
  name: "queue",
  plan: planOf,
  conditions: ({ dataNodes, faults }) => ({
    dataNodes,
    faults,
    faultEveryMs: 1_200,
    stormMs: settings.activeMs,
  }),
  // These take acknowledged jobs back.
  excludedFaults: ["restore", "recover"],
  plantedBugs,
  create: (sim, plan, dice) => new Story({ sim, plan, dice, journal: new Journal() }),
};

class Story implements WorkloadRun {
  readonly #stage: Stage;
  /** The machine that adds and watches the jobs. */
  readonly #application: Machine;
  readonly #machines: Machine[] = [];
  /** The machine that starts after the faults, if no other worker can read all jobs. */
  readonly #rollback: Machine | undefined;
  /** The latest process of each worker's machine. */
  readonly #workers = new Map<Machine, WorkerProcess>();
  /** The calls that are under way. */
  readonly #pending: Promise<unknown>[] = [];
  /** The ids that the application was warned of, until the call that has repeated each returns. */
  readonly #warnedIds: unknown[] = [];
  #killers = 0;
  /** What the model has found, once all jobs have ended. Other workloads may cause more faults after that. */
  #verdict: string[] | undefined;

  constructor(stage: Stage) {
    const { sim, plan, dice } = stage;
    this.#stage = stage;
    sim.sets.push({ collections: [defineJobs(plan).name, Ledger.name, Failures.name] });
    stage.journal.epochMs = sim.world.clock().now();
    this.#application = sim.addMachine({
      name: "queue application",
      isSpared: true,
      program: () => ({
        logged: (message, facts) => {
          if (message.includes("left out as a duplicate"))
            this.#warnedIds.push(...[facts?.["ids"]].flat());
        },
      }),
    });
    const addWorker = (slot: number, readsAll: boolean): Machine =>
      sim.addMachine({
        name: `queue worker ${slot}`,
        keepsIdentity: false,
        // A job that kills five workers which only dial would wait for half an hour of growing leases.
        isListening: !plan.isBehindProxy && (dice.chance(0.8) || plan.behaviours.includes("kills")),
        clockErrorMs: dice.between(-5_000, 5_000),
        program: (process) => {
          const worker = new WorkerProcess(stage, process, readsAll);
          this.#workers.set(process.machine, worker);
          return worker;
        },
      });
    for (let slot = 0; slot < plan.workers; slot++) {
      const readsAll = plan.deploy === "none" || (plan.deploy === "mixed" && slot === 0);
      this.#machines.push(addWorker(slot, readsAll));
    }
    this.#rollback = plan.deploy === "rollback" ? addWorker(plan.workers, true) : undefined;
  }

  async start(): Promise<void> {
    const { sim, plan } = this.#stage;
    await sim.untilSettled();
    await this.#application.start();
    const queue = await this.#node.open(defineJobs(plan));
    const strict = await this.#node.open(defineJobs(plan, true));
    await queue.sendFailuresTo(Failures);
    if (plan.rate ?? plan.globalConcurrency ?? plan.keys) {
      // This worker stores the limits, which must then hold although most later workers omit them.
      await using _ = queue.work(() => Promise.reject(new Error("no job has been added yet")));
      while ((await queue.status()).workers === 0) await sim.sleep(50);
    }
    void this.#observe(queue);
    await queue.counts();
    sim.onFault((fault) => this.#react(strict, fault));
    await Promise.all(this.#machines.map((machine) => machine.start()));
    if (plan.hasRush) {
      const rush = Array.from({ length: settings.rushJobs }, (_, at) =>
        // The slow job keeps a slot, so that its worker has fewer free slots than a turn has jobs.
        this.#add(strict, {}, [at === 0 ? "slow" : "quick"]),
      );
      await Promise.all([...rush, sim.sleep(1_000)]);
    }
  }

  async act(): Promise<void> {
    const { plan, dice } = this.#stage;
    const strict = await this.#node.open(defineJobs(plan, true));
    if (plan.hasOperator) this.#pending.push(this.#operate(strict));
    if (plan.hasFailingWorker) this.#pending.push(this.#breakWorker(strict));
    const crowd = dice.sample(plan.keys?.names ?? [], plan.keys?.names.length ?? 0);
    for (const [at, key] of crowd.entries()) {
      for (let left = at === 0 ? settings.crowdJobs : 3; left > 0; left--)
        this.#pending.push(this.#add(strict, {}, ["quick"], [key]));
    }

    await this.#use(strict, settings.activeMs);
  }

  /** Lets the handlers of a worker throw, and adds enough jobs to open its circuit. */
  async #breakWorker(strict: Queue<Task, Outcome>): Promise<void> {
    const { sim, plan, dice } = this.#stage;
    const ms = dice.between(settings.activeMs / 2, 3 * settings.activeMs);
    const fault = sim.inflict("throwing-handlers", { victim: dice.pick(this.#machines), ms });
    const length = plan.workers * settings.floodJobs;
    await Promise.all([fault, ...Array.from({ length }, () => this.#add(strict, {}, ["quick"]))]);
  }

  /** Adds and changes jobs for some milliseconds. */
  async #use(strict: Queue<Task, Outcome>, ms: number): Promise<void> {
    const { sim, plan, dice } = this.#stage;
    for (const endMs = sim.now + ms; sim.now < endMs; ) {
      await sim.sleep(dice.between(0, 600));
      const [change] = dice.sample(plan.changes, 1);
      if (change !== undefined && dice.chance(0.6))
        this.#pending.push(this.#change(strict, change));
      const burst = dice.chance(0.1) ? 6 : dice.between(0, 1);
      for (let left = burst; left > 0; left--) this.#pending.push(this.#add(strict));
      if (burst > 1) this.#pending.push(this.#addInvalid(strict));
    }
  }

  async settle(): Promise<void> {
    const { sim, plan, journal } = this.#stage;
    const queue = await this.#node.open(defineJobs(plan));
    if (this.#outages.length > 0) {
      // These jobs have no excuse, so they show whether the queue has fully recovered.
      await sim.expect("the faults are over", () => sim.now > calmAfter(this.#outages));
      await this.#use(await this.#node.open(defineJobs(plan, true)), settings.recoveredMs);
    }
    while (this.#pending.length > 0) await Promise.all(this.#pending.splice(0));
    if (this.#rollback !== undefined) {
      this.#machines.push(this.#rollback);
      await this.#rollback.start();
    }

    const isSettled = (): boolean =>
      [...journal.jobs.values()].every(({ state }) => isEnded(state)) &&
      journal.additions.every(
        ({ isAcknowledged, waited }) => !isAcknowledged || waited !== undefined,
      );
    for (const endMs = sim.now + endingMsMax; sim.now < endMs; await sim.sleep(250)) {
      if (!isSettled()) continue;
      // The watch may be behind, or a write with an unknown outcome may still be on its way.
      const counts = await queue.counts().catch(() => undefined);
      if (
        counts &&
        counts.waiting + counts.delayed + counts.running + counts.declined === 0 &&
        isSettled()
      )
        break;
    }
    await this.#audit(queue);
    for (const { value, version } of await collect(
      (await this.#node.open(Ledger)).jobs("waiting"),
    )) {
      if (value !== undefined) journal.writes.push({ ...value, version });
    }
    journal.notices = await collect((await this.#node.open(Failures)).jobs("waiting"));
    await queue.sendFailuresTo(defineQueue("other-failures", { schema: failureNoticeSchema })).then(
      () => journal.violations.push("a second target of failure notices has replaced the first"),
      (error) => isMosaikError(error, "REJECTED") || this.#failed("sendFailuresTo", error),
    );
    const { dice } = this.#stage;
    const [value] = dice.sample(ordinaryValues, 1);
    const verdict = this.#judge();
    this.#verdict = verdict;
    const webhooks = await this.#node.open(Webhooks);
    verdict.push(...(await checkOrdinaryJob(webhooks, value, dice.pick(unstorableResults))));
    verdict.push(...(await checkBackoffs(await this.#node.open(Retried), dice)));
    const { Former, Current } = defineMails();
    verdict.push(
      ...(await checkDefaults(await this.#node.open(Former), await this.#node.open(Current))),
    );
  }

  check(): string[] {
    return this.#verdict ?? this.#judge();
  }

  get #node() {
    return this.#application.runningProcess.node;
  }

  get #outages(): FaultRecord[] {
    const machines = [this.#application, ...this.#machines];
    return this.#stage.sim.faults.filter(
      (fault) => !calmFaults.includes(fault.name) && affects(fault, machines),
    );
  }

  #judge(): string[] {
    const { sim, plan, journal } = this.#stage;
    const { additions, runs, steps, writes } = journal;
    const ended = (state: string): number =>
      steps.filter(({ after }) => after?.state === state).length;
    sim.count("jobs", additions.length);
    sim.count("keyedJobs", additions.filter(({ key }) => key !== undefined).length);
    sim.count("runs", runs.length);
    sim.count("completedJobs", ended("completed"));
    sim.count("deadLetters", ended("failed"));
    sim.count("cancelledJobs", ended("cancelled"));
    sim.count(
      "lostRuns",
      steps.filter(({ before, after }) => before && after && after.losses > before.losses).length,
    );
    sim.count("removedJobs", journal.removed.length);
    sim.count("postponements", steps.filter(isPostponement).length);
    sim.count("missedDeadlines", steps.filter(isDeadlineFailure).length);
    sim.count("declines", journal.workers.flatMap(({ declined }) => declined).length);
    sim.count("fencedWrites", writes.length);
    journal.outages = this.#outages;
    journal.disturbances = sim.faults.filter(({ name }) => calmFaults.includes(name)).length;
    journal.moves = sim.faults.filter(({ name }) => name === "move");
    journal.hasDataNodeRestarted = hasDataNodeRestarted(sim);
    return checkJournal(journal, plan);
  }

  async #observe(queue: Queue<Task, Outcome>): Promise<void> {
    const { sim, journal } = this.#stage;
    for await (const event of watchCompletely(sim, this.#node, queue)) {
      if (event.kind === "resync") journal.violations.push("the watch has missed changes");
      for (const change of event.kind === "changed" ? event.changes : []) {
        if (change.kind === "set") journal.see(change.job.id, change.job, event.version, sim.now);
        if (change.kind === "removed") journal.see(change.id, undefined, event.version, sim.now);
        const { serial, after } = journal.steps.at(-1) ?? {};
        sim.trace(
          `job ${serial} is ${after ? `${after.state}: attempt ${after.attempt}, ${after.losses} lost` : "gone"}`,
        );
      }
    }
  }

  async #add(
    queue: Queue<Task, Outcome>,
    given: Pick<JobOptions, "id" | "replace" | "unique" | "delayMs" | "maxDelayMs"> = {},
    behaviours = this.#stage.plan.behaviours,
    keys = this.#stage.plan.keys?.names,
  ): Promise<void> {
    const { sim, plan, journal, dice } = this.#stage;
    const serial = journal.additions.length;
    let [behaviour = "quick"] = dice.sample(behaviours, 1);
    // Each of these costs five processes, which is most of the time of a seed.
    if (behaviour === "kills" && ++this.#killers > 2) behaviour = "quick";
    const id = given.id ?? (dice.chance(0.4) ? undefined : `job ${serial}`);
    const inheritsKey = given.replace === true && keys !== undefined && dice.chance(0.5);
    const [key] = keys === undefined || inheritsKey ? [] : dice.sample(keys, 1);
    const { replace = false, unique, maxDelayMs, delayMs = dice.chance(0.2) ? 1_500 : 0 } = given;
    const ownAttempts = dice.chance(0.3) ? dice.between(1, 2) : undefined;
    const totalTimeoutMs =
      plan.hasDeadlines && dice.chance(0.6) ? dice.between(20, 2_500) : undefined;
    const addition: Addition = {
      serial,
      behaviour,
      id,
      hasChosenId: id !== undefined,
      key,
      unique,
      attempts: ownAttempts ?? settings.attempts,
      totalTimeoutMs,
      replaces: replace,
      hasMaxDelay: maxDelayMs !== undefined,
      sentMs: sim.now,
      // The limit of a debounce may cut the delay of a call short.
      notBeforeMs: maxDelayMs === undefined ? sim.now + delayMs : sim.now,
      isAcknowledged: false,
      waited: undefined,
    };
    journal.additions.push(addition);
    sim.trace(`add ${JSON.stringify(addition)}`);
    const takesTurns = keys !== undefined && id === `job ${serial}` && dice.chance(0.9);
    const priority = takesTurns ? sharedPriority : priorityOf(serial, dice.between(0, 2));
    const options = {
      ...given,
      id,
      key,
      priority,
      delayMs,
      totalTimeoutMs,
      retry: { attempts: ownAttempts },
    };
    const isLarge = serial % settings.largeEvery === settings.largeEvery - 1;
    const padding = isLarge ? { padding: "x".repeat(queueLimits.mailedValueBytes) } : {};
    const job = await queue
      .add({ serial, behaviour, ...padding }, options)
      .catch((error) => this.#failed("add", error));
    addition.answeredMs = sim.now;
    if (job?.isNew === false && job.id !== id && isEnded(job.state))
      journal.violations.push(`a job that has ended has kept its unique name from add ${serial}`);
    if (job?.isNew === false && job.id === id) {
      // No two calls have the same value, because it contains the serial number.
      const at = this.#warnedIds.indexOf(id);
      if (at < 0) journal.violations.push(`add ${serial} has repeated an id without a warning`);
      else this.#warnedIds.splice(at, 1);
    }
    if (!job?.isNew) return;
    if (job.priority !== priority) journal.violations.push(`add ${serial} returned another job`);
    addition.id = job.id;
    addition.version = job.version;
    addition.isAcknowledged = true;
    void queue
      .waitFor(job)
      .then(
        (result) => result.serial,
        (error) => String(error.code),
      )
      .then((waited) => {
        addition.waited = waited;
      });
  }

  /** Adds a job with a bad id, in the same turn as good ones. */
  async #addInvalid(queue: Queue<Task, Outcome>): Promise<void> {
    const adding = queue.add({ serial: -1, behaviour: "quick" }, { id: 42 as never });
    const error = await adding.catch((error: unknown) => error);
    if (!(error instanceof TypeError))
      this.#stage.journal.violations.push("a bad id was not refused");
  }

  async #change(queue: Queue<Task, Outcome>, kind: JobChange, wanted?: Addition): Promise<void> {
    const { sim, journal, dice } = this.#stage;
    const target = wanted ?? dice.sample(journal.additions.slice(-5), 1)[0];
    const id = target?.id;
    if (id === undefined) return;
    if (kind === "replace" || kind === "duplicate")
      return this.#add(queue, { id, replace: kind === "replace" });
    if (kind === "unique") return this.#add(queue, { unique: "the one" });
    if (kind === "debounce") return this.#debounce(queue, id);
    sim.trace(`${kind} ${id}`);
    if (kind !== "remove") journal.changes.push({ kind, id, atMs: sim.now });
    const changing =
      kind === "remove"
        ? this.#remove(queue, [id])
        : queue[kind](id).catch((error) => this.#failed(kind, error));
    const isReused = kind === "remove" && dice.chance(0.7);
    await Promise.all([changing, isReused && this.#add(queue, { id })]);
  }

  /** Removes jobs whose work is not done, above all running jobs, and retries dead letters. */
  async #operate(queue: Queue<Task, Outcome>): Promise<void> {
    const { sim, journal, dice } = this.#stage;
    const idsIn = (...states: JobState[]): string[] =>
      [...journal.jobs.values()].filter(({ state }) => states.includes(state)).map(({ id }) => id);
    for (const endMs = sim.now + settings.activeMs; sim.now < endMs; ) {
      await sim.sleep(dice.between(200, 1_200));
      const removed = [
        ...dice.sample(idsIn("running"), 1),
        ...dice.sample(idsIn("waiting", "delayed", "declined", "failed"), 1),
      ];
      const retried = dice.sample(idsIn("failed", "cancelled"), 2);
      sim.trace(`the operator removes [${removed}] and retries [${retried}]`);
      for (const id of retried) journal.changes.push({ kind: "retry", id, atMs: sim.now });
      await Promise.all([
        this.#remove(queue, removed),
        queue.retryMany(retried).catch((error) => this.#failed("retry", error)),
      ]);
    }
  }

  async #remove(queue: Queue<Task, Outcome>, ids: readonly string[]): Promise<void> {
    const { sim, journal } = this.#stage;
    for (const id of ids) journal.changes.push({ kind: "remove", id, atMs: sim.now });
    try {
      journal.removed.push(...(await queue.removeMany(ids)));
    } catch (error) {
      this.#failed("remove", error);
      for (const id of ids) journal.perhapsRemoved.add(id);
    }
  }

  async #debounce(queue: Queue<Task, Outcome>, id: string): Promise<void> {
    const { sim, plan } = this.#stage;
    const { calls, everyMs, delayMs } = settings.debounce;
    // An overdue job keeps the place of the job that it replaces, and the model of keys cannot see when a job is overdue.
    const maxDelayMs = plan.keys === undefined ? settings.debounce.maxDelayMs : undefined;
    for (let left = calls; left > 0; left--) {
      this.#pending.push(this.#add(queue, { id, replace: true, delayMs, maxDelayMs }));
      await sim.sleep(everyMs);
    }
  }

  #failed(what: string, error: unknown): undefined {
    const { journal, plan } = this.#stage;
    const isFull = plan.capacity !== undefined && isMosaikError(error, "REJECTED");
    if (isFull || (isMosaikError(error) && expectedCodes.includes(error.code))) return;
    journal.violations.push(`${what} has failed with ${error}`);
  }

  /** Meddles with the jobs of a worker whose messages a fault is about to hold back. */
  #react(queue: Queue<Task, Outcome>, { name, victim }: FaultRecord): void {
    const { sim, dice } = this.#stage;
    const isHeldBack = name === "delay-clients" || cuts.includes(name);
    if (!isHeldBack || !sim.isStormy) return;
    const worker = this.#workers.get(victim ?? dice.pick(this.#machines));
    if (worker !== undefined)
      this.#pending.push(sim.sleep(0).then(() => this.#meddle(queue, worker)));
  }

  /** Changes the jobs of a worker that is cut off, of which it hears only later. It may also be told to close. */
  async #meddle(queue: Queue<Task, Outcome>, process: WorkerProcess): Promise<void> {
    const { sim, plan, journal, dice } = this.#stage;
    if (sim.conditions.faults.includes("restart-client") && dice.chance(0.5))
      process.end("restart-client");
    const running = journal.runs.findLast(
      ({ worker, returnedMs }) => worker === process.facts && returnedMs === undefined,
    );
    for (const [at, change] of dice.sample(plan.changes, 3).entries()) {
      const serial = at === 0 && running ? running.serial : journal.additions.length;
      if (serial === journal.additions.length) await this.#add(queue);
      await this.#change(queue, change, journal.additions[serial]);
    }
  }

  /** Compares what the queue lists with what the watch has shown. */
  async #audit(queue: Queue<Task, Outcome>): Promise<void> {
    const { journal } = this.#stage;
    const { violations } = journal;
    const { counts, oldestWaitingMs } = await queue.status();
    if (counts.waiting === 0 && oldestWaitingMs > 0)
      violations.push("the status has the age of a job that is no longer waiting");
    const lists = await Promise.all(jobStates.map((state) => collect(queue.jobs(state))));
    for (const [at, state] of jobStates.entries()) {
      if (lists[at]?.length !== counts[state])
        violations.push(`the count of ${state} jobs is wrong`);
    }
    const jobs = lists.flat();
    const together = await collect(queue.jobs({ state: jobStates }));
    if (together.map(({ id }) => id).join() !== jobs.map(({ id }) => id).join())
      violations.push("the list of all states differs from the lists of each state");
    for (const key of this.#stage.plan.keys?.names ?? []) {
      if (key === undefined) continue;
      for (const filter of [
        { key },
        { key, state: "failed" },
        { key, state: "completed" },
      ] as const) {
        const selected = (await collect(queue.jobs(filter))).map(({ id }) => id);
        const expected = jobs
          .filter((job) => job.key === key && job.state === (filter.state ?? job.state))
          .map(({ id }) => id);
        if (!isDeepStrictEqual(selected.sort(), expected.sort()))
          violations.push(`${JSON.stringify(filter)} selects [${selected}], not [${expected}]`);
      }
    }
    const grouped = await Promise.all(
      (await queue.failures()).map(async ({ id, jobs: count }) => {
        if ((await collect(queue.jobs({ failure: id }))).length !== count)
          violations.push("the count of a group of failures is wrong");
        return count;
      }),
    );
    if (grouped.reduce((sum, count) => sum + count, 0) !== counts.failed)
      violations.push("the groups of failures do not add up to the dead letters");
    if (jobs.length !== journal.jobs.size)
      violations.push("the queue has other jobs than its watch has shown");
    const audits = jobs.map(async (job) => {
      const { state, value } = JSON.parse(JSON.stringify(job));
      if (state !== job.state || !isDeepStrictEqual(value, job.value))
        violations.push(`${job.id} is not plain data`);
      const failed = journal
        .stepsOf(job.value?.serial ?? -1)
        .filter((step) => isDeadlineFailure(step) || isFailureOrLoss(step))
        .map(({ before }) => before?.attempt);
      // An attempt that was taken for lost counts as completed if its result has arrived after all.
      const isLate = job.state === "completed" && failed.at(-1) === job.attempt;
      const attempts = await queue.attempts(job.id);
      violations.push(...checkLog(journal, job, attempts, await queue.logs(job.id)));
      const kept = attempts
        .filter(({ error }) => error !== undefined)
        .map(({ attempt }) => attempt);
      if (!isDeepStrictEqual(kept, failed.slice(-20, isLate ? -1 : undefined)))
        violations.push(`${job.id} keeps the errors [${kept}], not [${failed}]`);
    });
    await Promise.all(audits);
  }
}
