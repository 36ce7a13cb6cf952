import { isMosaikError, type Random, randomInteger } from "@mosaik/primitives";
import { type Client, Cluster, type Server } from "../../../../test/cluster.ts";
import type { KeyspaceMachine } from "../../../engine/machine.ts";
import type { JobWorker, Queue } from "../../index.ts";
import { queueKeys } from "../../queue/operations/layout.ts";
import { standStill } from "../../queue/simulation/worker-process.ts";
import { collect } from "../../test/setup.ts";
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
import { type EndedJob, Journal } from "./journal.ts";
import { checkJournal } from "./model.ts";
import {
  type Fault,
  type Loop,
  type Plan,
  partsOf,
  planOf,
  queueNames,
  type Strike,
  type Workflow,
} from "./plan.ts";
import { checkRetries } from "./retry-model.ts";

export { planOf };

/** How long the workflows of a seed may take, in milliseconds. */
const endingMsMax = 120_000;
const leaseMs = 1_500;
/** A workflow and two generations of children may each need a retry for their compensations, and one for their steps. */
const retriesMax = 6;
/** The errors with which a call may fail while there are faults. */
const expectedCodes = ["UNAVAILABLE", "NO_QUORUM", "UNKNOWN_OUTCOME"];

/**
 * Runs workflows through the public API, in virtual time. Faults begin when a workflow reaches a boundary of a step.
 * All workflows must end, the journal must fit the model, and nothing may be left once the jobs are removed.
 */
export async function simulate(
  seed: number,
  trace?: (line: string) => void,
): Promise<{ readonly violations: readonly string[]; readonly counts: Record<string, number> }> {
  const cluster = new Cluster({ seed, latencyMs: [1, 8] });
  const plan = planOf(seed);
  const journal = new Journal();
  trace?.(JSON.stringify(plan));
  const story = new Story(cluster, plan, journal, trace);
  try {
    await cluster.world.settle(story.tell(), { withinMs: 3 * endingMsMax });
  } catch (error) {
    journal.violations.push(
      `the simulation has failed: ${error instanceof Error ? error.stack : error}`,
    );
  }
  const ended = (state: string): number =>
    journal.changes.filter(({ job }) => job?.state === state).length;
  const counts = {
    completed: ended("completed"),
    deadLetters: ended("failed"),
    cancelled: ended("cancelled"),
    suspensions: ended("sleeping"),
    executions: journal.executions.length,
    compensations: journal.executions.filter(({ undoes }) => undoes !== undefined).length,
    transactions: journal.commits.length,
    signals: journal.signals.length,
    retries: Math.max(0, journal.standstills.length - 1),
    faults: story.struck.size,
    virtualSeconds: Math.round(cluster.world.elapsedMs / 1_000),
  };
  const check = plan.kind === "retries" ? checkRetries : checkJournal;
  return { violations: check(journal, plan), counts };
}

/** A process with a worker for each queue. */
interface Process {
  readonly name: string;
  readonly node: Client;
  readonly workers: JobWorker[];
  state: "running" | "still" | "closing" | "killed";
  /** Resolves when its latest pause is over. */
  awake: Promise<void>;
}

class Story {
  readonly struck = new Set<Strike>();
  readonly #cluster: Cluster;
  readonly #plan: Plan;
  readonly #journal: Journal;
  readonly #random: Random;
  readonly #trace: (line: string) => void;
  readonly #processes: Process[] = [];
  /** The calls and faults that are under way. */
  readonly #pending = new Set<Promise<unknown>>();
  #servers: Server[] = [];
  #started = 0;
  #isLeaderAway = false;
  #hasSoleDataNodeRestarted = false;
  #isDeployed = false;
  #isOver = false;

  constructor(
    cluster: Cluster,
    plan: Plan,
    journal: Journal,
    trace: ((line: string) => void) | undefined,
  ) {
    this.#cluster = cluster;
    this.#plan = plan;
    this.#journal = journal;
    this.#random = cluster.world.random("story");
    this.#trace = (line) => trace?.(`${this.#now().toFixed(0).padStart(6)} ${line}`);
  }

  async tell(): Promise<void> {
    const cluster = this.#cluster;
    const plan = this.#plan;
    const journal = this.#journal;
    this.#servers = await cluster.dataNodes(plan.dataNodes);
    const node = await cluster.client();
    const orders = await node.open(defineWorkflows("orders", plan));
    const queues = [orders, await node.open(defineWorkflows("labels", plan))];
    for (const queue of queues) void this.#observe(queue);
    await Promise.all(queues.map((queue) => queue.counts()));
    for (let slot = 0; slot < plan.workers; slot++) void this.#supervise(slot);
    await cluster.sleep(200);

    for (const workflow of plan.workflows) await this.#squat(node, workflow);
    for (const { serial, parent, key } of plan.workflows) {
      if (parent !== undefined) continue;
      const options = { id: `order ${serial}`, priority: priorityOf(serial), key };
      await this.#insist(() => orders.add(serial, options));
      await cluster.sleep(randomInteger(this.#random, 0, 300));
    }
    await this.#untilIdle(queues);
    if (plan.kind === "retries") await this.#retryDeadLetters(orders, queues);
    if (plan.kind === "sweep" && this.struck.size === 0)
      journal.violations.push("the boundary was never reached");

    // The workers close first, so that whatever a stale run still writes is seen below.
    this.#isOver = true;
    await Promise.all(this.#processes.map((process) => this.#close(process)));
    const ledger = await node.open(Ledger);
    for (const { value } of await this.#insist(() => collect(ledger.jobs("waiting"))))
      journal.commits.push(value ?? -1);
    await Promise.all(queues.map((queue) => this.#audit(queue)));
    await this.#checkLeftovers();
  }

  /** Waits until all jobs have ended, and no call or fault is under way. */
  async #untilIdle(queues: readonly Queue<number, number>[]): Promise<void> {
    const cluster = this.#cluster;
    const journal = this.#journal;
    const isSettled = (): boolean =>
      this.#pending.size === 0 &&
      this.#plan.workflows.every(
        ({ serial, parent }) =>
          journal.endOf(serial) !== undefined ||
          (parent !== undefined && journal.changesOf(serial).length === 0),
      );
    for (const endMs = this.#now() + endingMsMax; this.#now() < endMs; await cluster.sleep(250)) {
      if (!isSettled()) continue;
      // The watch of the other queue may not have shown a new child yet. The parents are counted first, because they
      // could otherwise start a child and end between the two counts.
      let unfinished = 0;
      for (const queue of queues) {
        const { waiting, delayed, running, sleeping } = await this.#insist(() => queue.counts());
        unfinished += waiting + delayed + running + sleeping;
      }
      await cluster.sleep(100);
      if (unfinished === 0 && isSettled()) return;
    }
  }

  /** Retries the dead letters that have no parent whenever all jobs have ended, until there are none. */
  async #retryDeadLetters(
    orders: Queue<number, number>,
    queues: readonly Queue<number, number>[],
  ): Promise<void> {
    const { standstills } = this.#journal;
    for (;;) {
      const jobs = (await Promise.all(queues.map((queue) => this.#endedJobs(queue)))).flat();
      standstills.push({ atMs: this.#now(), jobs });
      const deadLetters = jobs.filter(
        ({ serial, job }) =>
          job.state === "failed" && this.#plan.workflows[serial]?.parent === undefined,
      );
      if (deadLetters.length === 0 || standstills.length > retriesMax) return;
      for (const { serial, job } of deadLetters) {
        this.#trace(`retry workflow ${serial}`);
        await this.#insist(async () => {
          // A call that has failed may have retried the job, which may even have ended again since.
          if ((await orders.get(job.id))?.version === job.version) await orders.retry(job.id);
        });
      }
      await this.#untilIdle(queues);
    }
  }

  /** Occupies the id of each `squatted` child, until the handler has gone on without that child. */
  async #squat(node: Client, { serial, instructions }: Workflow): Promise<void> {
    const journal = this.#journal;
    for (const { name, until } of instructions.filter((one) => one.kind === "squatted")) {
      const squatters = await node.open(Squatters);
      await squatters.add(0, { id: name });
      const leave = async (): Promise<void> => {
        const isNeeded = (): boolean =>
          journal.observationsOf(serial, until).length === 0 && !journal.endOf(serial);
        while (isNeeded() && !this.#isOver) await this.#cluster.sleep(50);
        await this.#insist(() => squatters.remove(name));
      };
      this.#track(leave());
    }
  }

  #now(): number {
    return this.#cluster.world.elapsedMs;
  }

  #track(work: Promise<unknown>): void {
    const tracked = work
      .catch((error) => this.#journal.violations.push(`a call has failed with ${error}`))
      .finally(() => this.#pending.delete(tracked));
    this.#pending.add(tracked);
  }

  /** Repeats a call for as long as the faults make it fail. */
  async #insist<Value>(call: () => Promise<Value>): Promise<Value> {
    for (;;) {
      try {
        return await call();
      } catch (error) {
        if (!isMosaikError(error) || !expectedCodes.includes(error.code)) throw error;
        await this.#cluster.sleep(200);
      }
    }
  }

  async #observe(queue: Queue<number, number>): Promise<void> {
    const journal = this.#journal;
    const serials = new Map<string, number>();
    for await (const event of queue.watch()) {
      // A data node that has restarted knows the changes since its last checkpoint only. If there is no other, a watch
      // with an older position must get a resync. Any change that it really misses still fails the other checks.
      if (event.kind === "resync" && !this.#hasSoleDataNodeRestarted)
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
        journal.changes.push({ serial, id, job, seenMs: this.#now() });
        this.#trace(
          `workflow ${serial} is ${job ? `${job.state} ${job.error?.split("\n", 1) ?? ""}` : "gone"}`,
        );
      }
    }
  }

  /** Sends the signals of a new job, and cancels or removes it, each at its time. */
  #accompany(queue: Queue<number, number>, id: string, workflow: Workflow): void {
    const journal = this.#journal;
    const { serial, intervention } = workflow;
    const send = async (signal: string, afterMs: number): Promise<void> => {
      await this.#cluster.sleep(afterMs);
      await this.#insist(async () => {
        const sent = { serial, signal, acknowledgedMs: undefined as number | undefined };
        const value = journal.signals.push(sent) - 1;
        this.#trace(`signal ${signal} with ${value} to workflow ${serial}`);
        if (await queue.signal(id, signalNamed(signal), value)) sent.acknowledgedMs = this.#now();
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
        await this.#cluster.sleep(50);
      await this.#cluster.sleep(
        afterMs === "hanging" ? randomInteger(this.#random, 0, 50) : afterMs,
      );
      this.#trace(`${kind} workflow ${serial}`);
      journal.interventions.add(serial);
      if ((await this.#insist(() => queue[kind](id))) && kind === "cancel")
        journal.cancelled.add(serial);
    };
    this.#track(intervene());
  }

  /** Starts a process again whenever it has ended. */
  async #supervise(slot: number): Promise<void> {
    while (!this.#isOver) {
      const process = await this.#start();
      this.#processes[slot] = process;
      if (this.#isOver) return this.#close(process);
      do await this.#cluster.sleep(300);
      while (!this.#isOver && (process.state === "running" || process.state === "still"));
    }
  }

  async #start(): Promise<Process> {
    const plan = this.#plan;
    const random = this.#random;
    const release = this.#isDeployed || (plan.mixesReleases && random.next() < 0.5) ? 2 : 1;
    const name = `worker ${this.#started++}`;
    const node = await this.#cluster.client({
      seeds: this.#servers.map((_, at) => `/memory/${at + 1}`),
      skewMs: randomInteger(random, -5_000, 5_000),
    });
    const process: Process = {
      name,
      node,
      workers: [],
      state: "running",
      awake: Promise.resolve(),
    };
    const host: Host = {
      plan,
      journal: this.#journal,
      random,
      clock: node.clock,
      release,
      now: () => this.#now(),
      trace: (line) => this.#trace(`${name} ${line}`),
      reach: (serial, boundary) => this.#reach(process, serial, boundary),
    };
    this.#trace(`${name} starts with release ${release}`);
    for (const queueName of queueNames) {
      const queue = defineWorkflows(queueName, plan).createHandle(node.data.client);
      // With so few slots, workflows that kept theirs while they wait would block all others.
      const options = { concurrency: randomInteger(random, 1, 3), leaseMs };
      const worker = queue.work((serial, run) => {
        const workflow = plan.workflows[serial];
        if (workflow === undefined) throw new Error(`the plan has no workflow ${serial}`);
        return new Handler(host, workflow, run).handle();
      }, options);
      process.workers.push(worker);
    }
    return process;
  }

  async #reach(process: Process, serial: number, boundary: string): Promise<void> {
    for (const strike of this.#plan.strikes) {
      const isDue =
        strike.serial === serial &&
        strike.boundary === boundary &&
        (strike.retries ?? 0) <= this.#journal.standstills.length;
      if (!isDue || this.struck.has(strike) || process.state === "killed") continue;
      this.struck.add(strike);
      this.#trace(`fault: ${strike.fault} at "${boundary}" of workflow ${serial}`);
      // A fault that comes a little later meets the write that follows the boundary, or its answer.
      const isLate = this.#plan.kind !== "sweep" && this.#random.next() < 0.5;
      const inflict = () => this.#inflict(strike.fault, process);
      this.#track(
        isLate ? this.#cluster.sleep(randomInteger(this.#random, 1, 25)).then(inflict) : inflict(),
      );
    }
    await process.awake;
    // In a simulation, the microtasks of a process still run after it was killed.
    if (process.state === "killed") await new Promise(() => {});
  }

  async #inflict(fault: Fault, process: Process): Promise<void> {
    const cluster = this.#cluster;
    // Most faults outlast the lease, so that the job runs elsewhere while its first run is still alive.
    const ms = randomInteger(
      this.#random,
      this.#plan.kind === "sweep" ? 2 * leaseMs : 200,
      4 * leaseMs,
    );
    const own = [process.node.peer];
    switch (fault) {
      case "kill-worker":
        return this.#kill(process);
      case "close-worker":
        return this.#close(process);
      case "deploy":
        this.#isDeployed = true;
        this.#kill(process);
        return void (await Promise.all(this.#processes.map((other) => this.#close(other))));
      case "pause-worker":
        if (process.state !== "running") return;
        process.state = "still";
        process.awake = standStill(cluster, process.node, ms).then((goOn) => {
          if (process.state === "killed") return;
          process.state = "running";
          goOn();
        });
        return process.awake;
      case "isolate-worker":
      case "deafen-worker": {
        const servers = this.#servers.map(({ peer }) => peer);
        using _ =
          fault === "isolate-worker"
            ? cluster.memory.partition(own)
            : cluster.memory.partitionOneWay(servers, own);
        return await cluster.sleep(ms);
      }
      case "lossy":
        cluster.memory.change({ connectionLoss: 0.05, connectFailure: 0.3, latencyMs: [1, 60] });
        await cluster.sleep(ms / 2);
        return cluster.memory.change({ connectionLoss: 0, connectFailure: 0, latencyMs: [1, 8] });
      default:
        return this.#harmLeader(fault, ms);
    }
  }

  #leader(): Server | undefined {
    return this.#servers.find(({ dataNode }) => dataNode.group.status.value.role === "leader");
  }

  async #harmLeader(fault: Fault, ms: number): Promise<void> {
    const cluster = this.#cluster;
    const leader = this.#leader();
    if (leader === undefined || this.#isLeaderAway) return;
    this.#isLeaderAway = true;
    if (fault === "kill-leader") {
      cluster.kill(leader);
      this.#hasSoleDataNodeRestarted = this.#servers.length === 1;
      await cluster.sleep(ms / 2);
      const at = this.#servers.indexOf(leader);
      this.#servers[at] = await cluster.restart(leader, { address: `/memory/${at + 1}` });
    } else if (fault === "pause-leader") (await standStill(cluster, leader, ms))();
    else {
      using _ = cluster.memory.partition([leader.peer]);
      await cluster.sleep(ms);
    }
    this.#isLeaderAway = false;
  }

  #kill(process: Process): void {
    if (process.state === "killed") return;
    process.state = "killed";
    this.#trace(`${process.name} is killed`);
    this.#cluster.kill(process.node);
  }

  /** Shuts a process down as on `SIGTERM`. It does not wait for one that is killed meanwhile. */
  async #close(process: Process): Promise<void> {
    await process.awake;
    if (process.state !== "running") return;
    process.state = "closing";
    this.#trace(`${process.name} closes`);
    const closing = Promise.all(process.workers.map((worker) => worker.close({ timeoutMs: 200 })));
    await Promise.race([closing.then(() => process.node.close()), this.#cluster.sleep(5_000)]);
  }

  async #endedJobs(queue: Queue<number, number>): Promise<EndedJob[]> {
    const states = ["completed", "failed", "cancelled"] as const;
    const lists = states.map((state) => this.#insist(() => collect(queue.jobs(state))));
    const reads = (await Promise.all(lists)).flat().map(async (job) => {
      const timeline = await this.#insist(() => queue.steps(job.id));
      return { serial: serialOf(job.priority), job, timeline };
    });
    return Promise.all(reads);
  }

  /** Reads the timelines of the jobs that a queue still has, and removes the jobs. */
  async #audit(queue: Queue<number, number>): Promise<void> {
    const removals = (await this.#endedJobs(queue)).map(({ serial, job, timeline }) => {
      this.#journal.timelines.set(serial, timeline);
      return this.#insist(() => queue.remove(job.id));
    });
    await Promise.all(removals);
  }

  /** This alone looks inside a data node: an empty queue may keep only its head and its timer. */
  async #checkLeftovers(): Promise<void> {
    const leftovers = (): string[] =>
      this.#servers.flatMap(({ dataNode }) => {
        const { machine } = dataNode as unknown as { readonly machine: KeyspaceMachine };
        return queueNames
          .flatMap((name) => [...machine.view(defineWorkflows(name, this.#plan)).scan({})])
          .map(([key]) => key)
          .filter((key) => key !== queueKeys.head && key !== queueKeys.timer);
      });
    for (const endMs = this.#now() + 20_000; this.#now() < endMs && leftovers().length > 0; )
      await this.#cluster.sleep(100);
    const prefixes = new Set(leftovers().map((key) => key.charAt(0)));
    const isAllEnded = this.#journal.changes.every(({ serial }) => this.#journal.endOf(serial));
    if (prefixes.size > 0 && isAllEnded)
      this.#journal.violations.push(
        `entries with the prefixes ${[...prefixes]} have outlived their jobs`,
      );
  }
}
