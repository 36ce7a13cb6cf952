import { isMosaikError } from "@mosaik/primitives";
import { randomInteger, sleep } from "@mosaik/primitives/internal";
import type {
  Dice,
  Machine,
  Process,
  Program,
  Simulation,
  Workload,
  WorkloadRun,
} from "@mosaik/simulator";
import type { KeyspaceMachine } from "../../../../src/engine/machine.ts";
import type { JobWorker, Queue } from "../../../../src/jobs/index.ts";
import { queueLimits } from "../../../../src/jobs/queue/operations/limits.ts";
import { queueKeys } from "../../../../src/jobs/queue/operations/records/queue-keys.ts";
import { collect } from "../../setup.ts";
import { watchCompletely } from "../../simulation/complete-watch.ts";
import { affects, insist, wasAccepted } from "../../simulation/expectations.ts";
import { FailingWorker, Shipments } from "./failing-worker.ts";
import { Followed, Follower, workOnFollowed } from "./followed.ts";
import {
  defineWorkflows,
  Handler,
  type Host,
  Ledger,
  priorityOf,
  Squatters,
  serialOf,
  signalNamed,
} from "./handler.ts";
import { type EndedJob, Journal, type Remedy } from "./journal.ts";
import { checkJournal } from "./model.ts";
import { Calls, Outage } from "./outage.ts";
import {
  type Fault,
  type Loop,
  type Plan,
  partsOf,
  planOf,
  type QueueName,
  queueNames,
  type Strike,
  type Workflow,
} from "./plan.ts";
import { plantedBugs } from "./planted-bugs.ts";
import { checkRetries, undoingOf } from "./retry-model.ts";
import { Accounts, Bookings, Rounds, workOnRounds } from "./rounds.ts";
import { StragglerJobs, Stragglers } from "./stragglers.ts";
import { Unawaited, UnawaitedJobs } from "./unawaited.ts";

/** How long the workflows of a seed may take after its last fault, in milliseconds. */
const endingMsMax = 120_000;
const leaseMs = 1_500;
/** A workflow and two generations of children may each need a call for their compensations, one for their steps, and one for an orphan. */
const retriesMax = 9;

/**
 * Runs workflows through the public API. Faults begin when a workflow reaches a boundary of a step.
 * All workflows must end, the journal must fit the model, and nothing may be left once the jobs are removed.
 */
export const workflows: Workload<Plan> = {
  name: "workflows",
  plan: (random, seed) => ({
    ...planOf(random, seed),
    cachedHandlers: random.next() < 0.4 ? randomInteger(random, 1, 3) : undefined,
    hasFailingWorker: random.chance(0.25),
    hasUnawaitedSteps: seed % 3 === 0,
  }),
  limits: ({ cachedHandlers }, isAlone) =>
    cachedHandlers && isAlone ? [[queueLimits, { cachedHandlers }]] : [],
  // It asks for each of its faults at the moment when it wants it.
  conditions: ({ dataNodes }) => ({ dataNodes, faults: [], stormMs: 0 }),
  // These take recorded steps back.
  excludedFaults: ["restore", "recover"],
  plantedBugs,
  create: (sim, plan, dice) => new Story(sim, plan, dice),
};

class Story implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #plan: Plan;
  readonly #dice: Dice;
  readonly #journal = new Journal();
  readonly #follower = new Follower();
  readonly #rounds: Rounds;
  readonly #outage: Outage | undefined;
  readonly #failingWorker: FailingWorker | undefined;
  readonly #stragglers: StragglerJobs;
  readonly #unawaited: UnawaitedJobs | undefined;
  /** The machine that adds, signals and watches the jobs. */
  readonly #application: Machine;
  /** The machines that have a worker for each queue. */
  readonly #machines: Machine[];
  /** The strikes that have begun, each with the end of its fault. */
  readonly #struck = new Map<Strike, Promise<void>>();
  /** The calls and faults that are under way. */
  readonly #pending = new Set<Promise<unknown>>();
  #isDeployed = false;
  #isOver = false;

  constructor(sim: Simulation, plan: Plan, dice: Dice) {
    this.#sim = sim;
    this.#plan = plan;
    this.#dice = dice;
    sim.sets.push({ collections: [...queueNames, Ledger.name, Squatters.name] });
    sim.sets.push({ collections: [Accounts.name, Bookings.name, Stragglers.name, Followed.name] });
    if (plan.cachedHandlers === queueLimits.cachedHandlers) {
      sim.sets.push({ collections: [Calls.name] });
      this.#outage = new Outage(sim, plan.workers, plan.cachedHandlers);
    }
    if (plan.hasFailingWorker) {
      sim.sets.push({ collections: [Shipments.name] });
      this.#failingWorker = new FailingWorker(sim, plan.workers);
    }
    if (plan.hasUnawaitedSteps) {
      sim.sets.push({ collections: [Unawaited.name] });
      this.#unawaited = new UnawaitedJobs(sim, dice);
    }
    this.#rounds = new Rounds(sim, dice);
    this.#stragglers = new StragglerJobs(sim, dice);
    this.#application = sim.addMachine({ name: "workflow application", isSpared: true });
    this.#machines = Array.from({ length: plan.workers }, (_, slot) =>
      sim.addMachine({
        name: `workflow worker ${slot}`,
        keepsIdentity: false,
        clockErrorMs: dice.between(-5_000, 5_000),
        program: (process) => this.#work(process),
      }),
    );
    sim.onFault((fault) => {
      if (this.#isOver || !affects(fault, this.#machines)) return;
      const { name, victim } = fault;
      this.#journal.faults.push(fault);
      if (victim?.isDataNode ?? name !== "lossy") this.#journal.leaderFaults.push(fault);
    });
  }

  async start(): Promise<void> {
    await this.#sim.untilSettled();
    await this.#application.start();
    const queues = await this.#openQueues();
    for (const queue of queues) void this.#observe(queue);
    await Promise.all(queues.map((queue) => queue.counts()));
    await Promise.all(this.#machines.map((machine) => machine.start()));
    await this.#sim.sleep(200);
  }

  /** A strike may come at any time until the workflows have ended, so they end here, before any workload settles. */
  async act(): Promise<void> {
    const plan = this.#plan;
    const queues = await this.#openQueues();
    const [orders] = queues;
    this.#track(this.#follower.act(this.#sim, this.#node));
    if (this.#outage) this.#track(this.#outage.act(this.#node, () => this.#isOver));
    if (this.#failingWorker) {
      const victim = this.#dice.pick(this.#machines);
      this.#track(this.#failingWorker.act(this.#node, victim, () => this.#isOver));
    }
    if (this.#unawaited) this.#track(this.#unawaited.act(this.#node, () => this.#isOver));
    this.#track(this.#rounds.act(this.#node));
    this.#track(this.#stragglers.act(this.#node, () => this.#isOver));
    for (const workflow of plan.workflows) await this.#squat(workflow);
    for (const { serial, parent, key } of plan.workflows) {
      if (parent !== undefined) continue;
      const options = { id: `order ${serial}`, priority: priorityOf(serial), key };
      await insist(this.#sim, () => orders.add(serial, options));
      await this.#sim.sleep(this.#dice.between(0, 300));
    }
    await this.#untilIdle(queues);
    if (plan.kind === "retries") await this.#retryDeadLetters(orders, queues);
    // The faults of other workloads may end a workflow before it gets there.
    if (plan.kind === "sweep" && this.#struck.size === 0 && this.#journal.faults.length === 0)
      this.#journal.violations.push("the boundary was never reached");
  }

  async settle(): Promise<void> {
    const journal = this.#journal;
    const queues = await this.#openQueues();
    // The workers close first, so that whatever a stale run still writes is seen below.
    this.#isOver = true;
    for (const machine of this.#machines) machine.remove();
    await Promise.all(this.#machines.map((machine) => machine.stop()));
    const ledger = await this.#node.open(Ledger);
    for (const { value } of await insist(this.#sim, () => collect(ledger.jobs("waiting"))))
      journal.commits.push(value ?? -1);
    await Promise.all(queues.map((queue) => this.#audit(queue)));
    await this.#rounds.settle(this.#node);
    await this.#checkLeftovers();
  }

  check(): string[] {
    const sim = this.#sim;
    const journal = this.#journal;
    const { changes, executions, commits, signals } = journal;
    const entered = (state: string): number =>
      changes.filter(({ job }) => job?.state === state).length;
    sim.count("completedWorkflows", entered("completed"));
    sim.count("failedWorkflows", entered("failed"));
    sim.count("cancelledWorkflows", entered("cancelled"));
    sim.count("suspensions", entered("sleeping"));
    sim.count("executions", executions.length);
    sim.count("compensations", executions.filter(({ undoes }) => undoes !== undefined).length);
    sim.count("stepTransactions", commits.length);
    sim.count("signals", signals.length);
    const check = this.#plan.kind === "retries" ? checkRetries : checkJournal;
    return [
      ...check(journal, this.#plan),
      ...this.#rounds.check(),
      ...(this.#outage?.check(journal.faults.length > 0) ?? []),
      ...(this.#failingWorker?.check(journal.faults.length > 0) ?? []),
      ...this.#stragglers.check(),
      ...(this.#unawaited?.check() ?? []),
      ...this.#follower.check(),
    ];
  }

  get #node() {
    return this.#application.runningProcess.node;
  }

  #openQueues(): Promise<[orders: Queue<number, number>, labels: Queue<number, number>]> {
    const open = (name: QueueName) => this.#node.open(defineWorkflows(name, this.#plan));
    return Promise.all([open("orders"), open("labels")]);
  }

  /** Waits until all jobs have ended, and no call or fault is under way. */
  async #untilIdle(queues: readonly Queue<number, number>[]): Promise<void> {
    const sim = this.#sim;
    const journal = this.#journal;
    const isSettled = (): boolean =>
      this.#pending.size === 0 &&
      this.#plan.workflows.every(
        ({ serial, parent }) =>
          journal.endOf(serial) !== undefined ||
          (parent !== undefined && journal.changesOf(serial).length === 0),
      );
    for (let endMs = sim.now + endingMsMax; sim.now < endMs; await sim.sleep(250)) {
      if (sim.isStormy || sim.nemesis.ongoing.length > 0) endMs = sim.now + endingMsMax;
      if (!isSettled()) continue;
      // The watch of the other queue may not have shown a new child yet. The parents are counted first, because they
      // could otherwise start a child and end between the two counts.
      let unfinished = 0;
      for (const queue of queues) {
        const { waiting, delayed, running, sleeping } = await insist(this.#sim, () =>
          queue.counts(),
        );
        unfinished += waiting + delayed + running + sleeping;
      }
      await sim.sleep(100);
      if (unfinished === 0 && isSettled()) return;
    }
  }

  /** Retries or restarts the dead letters that have no parent whenever all jobs have ended, until there are none. */
  async #retryDeadLetters(
    orders: Queue<number, number>,
    queues: readonly Queue<number, number>[],
  ): Promise<void> {
    const { standstills } = this.#journal;
    for (;;) {
      const jobs = (await Promise.all(queues.map((queue) => this.#endedJobs(queue)))).flat();
      const remedies = new Map<number, Remedy>();
      standstills.push({ atMs: this.#sim.now, jobs, remedies });
      const deadLetters = jobs.filter(
        ({ serial, job }) =>
          job.state === "failed" && this.#plan.workflows[serial]?.parent === undefined,
      );
      if (deadLetters.length === 0 || standstills.length > retriesMax) return;
      await this.#removeOrphans(jobs, queues);
      for (const ended of deadLetters)
        remedies.set(ended.serial, await this.#remedy(orders, ended));
      await this.#untilIdle(queues);
    }
  }

  /** A discarded child that has not undone its steps keeps its id from its successor, until an operator steps in. */
  async #removeOrphans(
    jobs: readonly EndedJob[],
    queues: readonly Queue<number, number>[],
  ): Promise<void> {
    const children = jobs.flatMap(({ timeline }) => timeline.map(({ child }) => child?.id));
    for (const ended of jobs) {
      const { id } = ended.job;
      const isOrphan =
        this.#plan.workflows[ended.serial]?.parent !== undefined && !children.includes(id);
      if (!isOrphan || undoingOf(ended) !== "failed") continue;
      for (const queue of queues) await insist(this.#sim, () => queue.remove(id));
    }
  }

  /** Retries or restarts a dead letter. What its compensations have done decides which of the two must be refused. */
  async #remedy(orders: Queue<number, number>, ended: EndedJob): Promise<Remedy> {
    const sim = this.#sim;
    const { serial, job, timeline } = ended;
    const undoing = undoingOf(ended);
    const names = timeline
      .filter(({ kind, state }) => kind !== "compensation" && state !== "unreceived")
      .map(({ name }) => name);
    const fromStep = this.#dice.sample(names, 1)[0];
    const retry: Remedy = { kind: "retry" };
    const restarts: Remedy[] = [{ kind: "restart" }, { kind: "restart", fromStep }];
    const allowed = {
      none: [retry, retry, ...restarts],
      failed: [retry],
      completed: restarts.slice(0, 1),
    }[undoing];
    const call = async ({ kind, fromStep }: Remedy) =>
      kind === "retry" ? orders.retry(job.id) : orders.restart(job.id, { fromStep });
    for (const refused of [retry, ...restarts].filter((one) => !allowed.includes(one))) {
      const answer = await insist(sim, () => call(refused)).catch((error: unknown) => error);
      if (!isMosaikError(answer, "REJECTED"))
        sim.violation(
          `workflow ${serial} allows a ${refused.kind}, although its undoing has ${undoing}`,
        );
    }
    const remedy = this.#dice.pick(allowed);
    sim.trace(`${remedy.kind} workflow ${serial} from ${remedy.fromStep}`);
    sim.count(remedy.kind === "retry" ? "workflowRetries" : "workflowRestarts");
    let calls = 0;
    await insist(sim, async () => {
      // A call that has failed may have taken effect, and the job may even have ended again since.
      const now = await orders.get(job.id);
      if (now?.state !== "failed" || now.attempt !== job.attempt) return;
      calls++;
      const answer = await call(remedy);
      if (calls === 1 && typeof answer === "object") remedy.discarded = answer.discarded;
    });
    return remedy;
  }

  /** Occupies the id of each `squatted` child, until the handler has gone on without that child. */
  async #squat({ serial, instructions }: Workflow): Promise<void> {
    const journal = this.#journal;
    for (const { name, until } of instructions.filter((one) => one.kind === "squatted")) {
      const squatters = await this.#node.open(Squatters);
      await insist(this.#sim, () => squatters.add(0, { id: name }));
      const leave = async (): Promise<void> => {
        const isNeeded = (): boolean =>
          journal.observationsOf(serial, until).length === 0 && !journal.endOf(serial);
        while (isNeeded() && !this.#isOver) await this.#sim.sleep(50);
        await insist(this.#sim, () => squatters.remove(name));
      };
      this.#track(leave());
    }
  }

  #track(work: Promise<unknown>): void {
    const tracked = work
      .catch((error) => this.#journal.violations.push(`a call has failed with ${error}`))
      .finally(() => this.#pending.delete(tracked));
    this.#pending.add(tracked);
  }

  async #observe(queue: Queue<number, number>): Promise<void> {
    const journal = this.#journal;
    const serials = new Map<string, number>();
    for await (const event of watchCompletely(this.#sim, this.#node, queue)) {
      if (event.kind === "resync" && !this.#isOver)
        journal.violations.push("the watch has missed changes");
      for (const change of event.kind === "changed" && !this.#isOver ? event.changes : []) {
        if (change.kind !== "set" && change.kind !== "removed") continue;
        const job = change.kind === "set" ? change.job : undefined;
        const id = change.kind === "set" ? change.job.id : change.id;
        if (job !== undefined && !serials.has(id)) {
          serials.set(id, serialOf(job.priority));
          const workflow = this.#plan.workflows[serialOf(job.priority)];
          if (workflow !== undefined) this.#accompany(queue, id, workflow);
        }
        const serial = serials.get(id) ?? -1;
        if (job?.state === "declined") this.#track(this.#giveUp(queue, id, serial));
        journal.changes.push({ serial, id, job, seenMs: this.#sim.now });
        this.#sim.trace(
          `workflow ${serial} is ${job ? `${job.state} ${job.error?.split("\n", 1) ?? ""}` : "gone"}`,
        );
      }
    }
  }

  /** No release can run a job whose wait does not stand alone, so the application cancels it. */
  async #giveUp(queue: Queue<number, number>, id: string, serial: number): Promise<void> {
    if (this.#plan.workflows[serial]?.ending !== "crowds") return;
    this.#journal.interventions.add(serial);
    await insist(this.#sim, () => queue.cancel(id));
  }

  /** Sends the signals of a new job, and cancels or removes it, each at its time. */
  #accompany(queue: Queue<number, number>, id: string, workflow: Workflow): void {
    const journal = this.#journal;
    const { serial, intervention } = workflow;
    const send = async (signal: string, afterMs: number): Promise<void> => {
      await this.#sim.sleep(afterMs);
      await insist(this.#sim, async () => {
        const sent = { serial, signal, acknowledgedMs: undefined as number | undefined };
        const value = journal.signals.push(sent) - 1;
        this.#sim.trace(`signal ${signal} with ${value} to workflow ${serial}`);
        if (await wasAccepted(queue.signal(id, signalNamed(signal), value)))
          sent.acknowledgedMs = this.#sim.now;
      });
    };
    const sendInOrder = async ({ sends }: Loop): Promise<void> => {
      for (const { signal, afterMs } of sends) await send(signal, afterMs);
    };
    for (const part of partsOf(workflow)) {
      if (part.kind === "loop") this.#track(sendInOrder(part));
      if (part.kind === "signal" && part.sendAfterMs !== undefined)
        this.#track(send(part.signal, part.sendAfterMs));
    }
    if (intervention === undefined) return;
    const intervene = async (): Promise<void> => {
      const { kind, afterMs } = intervention;
      while (afterMs === "hanging" && !journal.endings.has(serial) && !this.#isOver)
        await this.#sim.sleep(50);
      await this.#sim.sleep(afterMs === "hanging" ? this.#dice.between(0, 50) : afterMs);
      this.#sim.trace(`${kind} workflow ${serial}`);
      journal.interventions.add(serial);
      if ((await insist<unknown>(this.#sim, () => queue[kind](id))) && kind === "cancel")
        journal.cancelled.add(serial);
    };
    this.#track(intervene());
  }

  /** Starts a worker for each queue. */
  #work(process: Process): Program {
    const sim = this.#sim;
    const plan = this.#plan;
    const dice = this.#dice;
    const release = this.#isDeployed || (plan.mixesReleases && dice.chance(0.5)) ? 2 : 1;
    const host: Host = {
      plan,
      journal: this.#journal,
      random: dice,
      clock: process.clock,
      release,
      process: `${process.machine.name}/${process.machine.processes.length}`,
      now: () => sim.now,
      trace: (line) => sim.trace(`${process.machine.name} ${line}`),
      reach: (serial, boundary) => this.#reach(process, serial, boundary),
    };
    host.trace(`runs release ${release}`);
    const workers: JobWorker[] = queueNames.map((queueName) => {
      const queue = defineWorkflows(queueName, plan).createHandle(process.node.data.client);
      // With so few slots, workflows that kept theirs while they wait would block all others.
      // The plan makes up the names. Both releases list all of them, so either may continue any job.
      const options = { concurrency: dice.between(1, 3), leaseMs, steps: ["*"] as const };
      return queue.work((serial, run) => {
        const workflow = plan.workflows[serial];
        if (workflow === undefined) throw new Error(`the plan has no workflow ${serial}`);
        return new Handler(host, workflow, run).handle();
      }, options);
    });
    if (this.#outage) workers.push(this.#outage.work(process, leaseMs));
    if (this.#failingWorker) workers.push(this.#failingWorker.work(process, leaseMs));
    if (this.#unawaited) workers.push(this.#unawaited.work(process, leaseMs));
    workers.push(workOnFollowed(process, leaseMs));
    workers.push(workOnRounds(process, leaseMs), this.#stragglers.work(process, leaseMs));
    return {
      close: async () => {
        await untilAwake(process);
        await Promise.all(workers.map((worker) => worker.close({ timeoutMs: 200 })));
      },
    };
  }

  async #reach(process: Process, serial: number, boundary: string): Promise<void> {
    for (const strike of this.#plan.strikes) {
      const isDue =
        strike.serial === serial &&
        strike.boundary === boundary &&
        (strike.retries ?? 0) <= this.#journal.standstills.length;
      if (!isDue || !process.isAlive) continue;
      if (this.#struck.has(strike)) {
        if (strike.fault === "late-record") await this.#struck.get(strike);
        continue;
      }
      this.#sim.trace(`strike: ${strike.fault} at "${boundary}" of workflow ${serial}`);
      // A fault that comes a little later meets the write that follows the boundary, or its answer.
      const isLate =
        this.#plan.kind !== "sweep" && strike.fault !== "late-record" && this.#dice.chance(0.5);
      const inflict = () => this.#inflict(strike.fault, process);
      const over = isLate ? this.#sim.sleep(this.#dice.between(1, 25)).then(inflict) : inflict();
      this.#struck.set(strike, over);
      this.#track(over);
    }
    await untilAwake(process);
  }

  async #inflict(fault: Fault, { machine }: Process): Promise<void> {
    const sim = this.#sim;
    const dice = this.#dice;
    // Most faults outlast the lease, so that the job runs elsewhere while its first run is still alive.
    const ms = dice.between(this.#plan.kind === "sweep" ? 2 * leaseMs : 200, 4 * leaseMs);
    const replace = (how: "kill-client" | "restart-client", victim: Machine): Promise<void> =>
      sim.inflict(how, { victim, ms: dice.between(0, 300) });
    switch (fault) {
      case "kill-client":
      case "restart-client":
        return replace(fault, machine);
      case "release":
        this.#isDeployed = true;
        await Promise.all(
          this.#machines.map((one) =>
            replace(one === machine ? "kill-client" : "restart-client", one),
          ),
        );
        return;
      case "pause-client":
      case "isolate-client":
      case "deafen":
        return sim.inflict(fault, { victim: machine, ms });
      case "late-record":
        await sim.inflict("isolate-client", { victim: machine, ms: 2 * leaseMs });
        return sim.sleep(200); // the record is on its way
      case "pause-leader":
      case "isolate-leader":
        return sim.inflict(fault, { ms });
      case "kill-leader":
      case "lossy":
        return sim.inflict(fault, { ms: ms / 2 });
    }
  }

  async #endedJobs(queue: Queue<number, number>): Promise<EndedJob[]> {
    const states = ["completed", "failed", "cancelled"] as const;
    const lists = states.map((state) => insist(this.#sim, () => collect(queue.jobs(state))));
    const reads = (await Promise.all(lists)).flat().map(async (job) => {
      const timeline = await insist(this.#sim, () => queue.steps(job.id));
      const earlier = await insist(this.#sim, () => queue.steps(job.id, { earlier: true }));
      return { serial: serialOf(job.priority), job, timeline, earlier };
    });
    return Promise.all(reads);
  }

  /** Reads the timelines of the jobs that a queue still has, and removes the jobs. */
  async #audit(queue: Queue<number, number>): Promise<void> {
    const removals = (await this.#endedJobs(queue)).map(({ serial, job, timeline }) => {
      this.#journal.timelines.set(serial, timeline);
      return insist(this.#sim, () => queue.remove(job.id));
    });
    await Promise.all(removals);
  }

  /** This alone looks inside a data node: an empty queue may keep only its head, its timer, its history and the names of workers. */
  async #checkLeftovers(): Promise<void> {
    const { head, timer, sample, profile, formerWorkers } = queueKeys;
    const lasting: readonly string[] = [head, timer, sample, profile, formerWorkers];
    const leftovers = (): string[] =>
      this.#sim.dataNodes
        .flatMap(({ process }) => [...(process?.node.dataNode?.spaces.values() ?? [])])
        .flatMap((served) => {
          const { machine } = served as unknown as { readonly machine: KeyspaceMachine };
          return queueNames
            .flatMap((name) => [...machine.view(defineWorkflows(name, this.#plan)).scan({})])
            .map(([key]) => key)
            .filter((key) => !lasting.includes(key.charAt(0)));
        });
    await this.#sim.until(() => leftovers().length === 0, 20_000);
    const prefixes = new Set(leftovers().map((key) => key.charAt(0)));
    const isAllEnded = this.#journal.changes.every(({ serial }) => this.#journal.endOf(serial));
    if (prefixes.size > 0 && isAllEnded)
      this.#journal.violations.push(
        `entries with the prefixes ${[...prefixes]} have outlived their jobs`,
      );
  }
}

/** The microtasks of a simulated process run even while it is paused or dead. Its timers do not, so this waits for one. */
async function untilAwake({ isAlive, isPaused, clock }: Process): Promise<void> {
  if (isPaused || !isAlive) await sleep(clock, 0);
}
