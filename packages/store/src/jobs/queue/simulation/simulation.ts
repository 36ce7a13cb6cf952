import { isDeepStrictEqual } from "node:util";
import { isMosaikError, randomInteger, sample } from "@mosaik/primitives";
import { Cluster, type Server } from "../../../../test/cluster.ts";
import { jobStates, type Queue } from "../../index.ts";
import { collect } from "../../test/setup.ts";
import {
  type Addition,
  Journal,
  type Outcome,
  priorityOf,
  sharedPriority,
  type Task,
} from "./journal.ts";
import { checkJournal, isEnded } from "./model.ts";
import { type Fault, faultMs, type JobChange, planOf, settings } from "./plan.ts";
import { defineJobs, Ledger, type Stage, standStill, WorkerProcess } from "./worker-process.ts";

export { planOf };

/** How long the jobs of a seed may take to end after its last fault, in milliseconds. */
const endingMsMax = 300_000;
/** The errors with which a call may fail while there are faults. */
const expectedCodes = ["UNAVAILABLE", "NO_QUORUM", "UNKNOWN_OUTCOME"];

/**
 * Runs a queue through its public API, in virtual time. An application adds and changes jobs while their handlers
 * misbehave and processes and links fail. Then all jobs must end, and the journal must fit the model.
 */
export async function simulate(
  seed: number,
  trace?: (line: string) => void,
): Promise<{ readonly violations: readonly string[]; readonly counts: Record<string, number> }> {
  const cluster = new Cluster({ seed, latencyMs: [1, 8] });
  const plan = planOf(seed);
  const journal = new Journal();
  const now = (): number => cluster.world.elapsedMs;
  const stage: Stage = {
    cluster,
    plan,
    journal,
    random: cluster.world.random("story"),
    now,
    trace: (line) => trace?.(`${now().toFixed(0).padStart(6)} ${line}`),
  };
  stage.trace(JSON.stringify(plan));
  const story = new Story(stage);
  try {
    await cluster.world.settle(story.tell(), { withinMs: 2 * endingMsMax });
  } catch (error) {
    journal.violations.push(
      `the simulation has failed: ${error instanceof Error ? error.stack : error}`,
    );
  }
  const { additions, runs, steps, writes } = journal;
  const ended = (state: string): number =>
    steps.filter(({ after }) => after?.state === state).length;
  const counts = {
    jobs: additions.length,
    keyedJobs: additions.filter(({ key }) => key !== undefined).length,
    runs: runs.length,
    completed: ended("completed"),
    deadLetters: ended("failed"),
    cancelled: ended("cancelled"),
    lostRuns: steps.filter(({ before, after }) => before && after && after.losses > before.losses)
      .length,
    fencedWrites: writes.length,
    faults: story.faults,
    virtualSeconds: Math.round(now() / 1_000),
  };
  return { violations: checkJournal(journal, plan), counts };
}

class Story {
  faults = 0;
  readonly #stage: Stage;
  readonly #workers: WorkerProcess[] = [];
  /** The calls and faults that are under way. */
  readonly #pending: Promise<unknown>[] = [];
  #servers: Server[] = [];
  #isDataNodeAway = false;
  #isOver = false;
  #killers = 0;

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  async tell(): Promise<void> {
    const { cluster, plan, journal, random, now } = this.#stage;
    this.#servers = await cluster.dataNodes(plan.dataNodes);
    const node = await cluster.client();
    const queue = await node.open(defineJobs(plan));
    const strict = await node.open(defineJobs(plan, true));
    void this.#observe(queue);
    await queue.counts();
    for (let slot = 0; slot < plan.workers; slot++) void this.#supervise(slot);
    if (plan.hasRush) {
      const rush = Array.from({ length: settings.rushJobs }, (_, at) =>
        // The slow job keeps a slot, so that its worker has fewer free slots than a turn has jobs.
        this.#add(strict, undefined, false, [at === 0 ? "slow" : "quick"]),
      );
      await Promise.all([...rush, cluster.sleep(1_000)]);
    }
    const crowd = sample(random, plan.keys?.names ?? [], plan.keys?.names.length ?? 0);
    for (const [at, key] of crowd.entries()) {
      for (let left = at === 0 ? settings.crowdJobs : 3; left > 0; left--)
        this.#pending.push(this.#add(strict, undefined, false, ["quick"], [key]));
    }

    for (const endMs = now() + settings.activeMs; now() < endMs; ) {
      await cluster.sleep(randomInteger(random, 0, 600));
      const [fault] = sample(random, plan.faults, 1);
      const [change] = sample(random, plan.changes, 1);
      if (fault !== undefined && random.next() < 0.25)
        this.#pending.push(this.#inflict(strict, fault));
      if (change !== undefined && random.next() < 0.6)
        this.#pending.push(this.#change(strict, change));
      const burst = random.next() < 0.1 ? 6 : randomInteger(random, 0, 1);
      for (let left = burst; left > 0; left--) this.#pending.push(this.#add(strict));
      if (burst > 1) this.#pending.push(this.#addInvalid(strict));
    }
    while (this.#pending.length > 0) await Promise.all(this.#pending.splice(0));

    const isSettled = (): boolean =>
      [...journal.jobs.values()].every(({ state }) => isEnded(state)) &&
      journal.additions.every(
        ({ isAcknowledged, waited }) => !isAcknowledged || waited !== undefined,
      );
    for (const endMs = now() + endingMsMax; now() < endMs; await cluster.sleep(250)) {
      if (!isSettled()) continue;
      // The watch may be behind, or a write with an unknown outcome may still be on its way.
      const counts = await queue.counts().catch(() => undefined);
      if (counts && counts.waiting + counts.delayed + counts.running === 0 && isSettled()) break;
    }
    await this.#audit(queue);
    for (const { value, version } of await collect((await node.open(Ledger)).jobs("waiting"))) {
      if (value !== undefined) journal.writes.push({ ...value, version });
    }
    this.#isOver = true;
  }

  async #observe(queue: Queue<Task, Outcome>): Promise<void> {
    const { journal, now, trace } = this.#stage;
    for await (const event of queue.watch()) {
      if (event.kind === "resync") journal.violations.push("the watch has missed changes");
      for (const change of event.kind === "changed" ? event.changes : []) {
        if (change.kind === "set") journal.see(change.job.id, change.job, event.version, now());
        if (change.kind === "removed") journal.see(change.id, undefined, event.version, now());
        const { serial, after } = journal.steps.at(-1) ?? {};
        trace(
          `job ${serial} is ${after ? `${after.state}: attempt ${after.attempt}, ${after.losses} lost` : "gone"}`,
        );
      }
    }
  }

  /** Starts a worker again whenever it has ended, and replaces one whose slots are all stuck. */
  async #supervise(slot: number): Promise<void> {
    const { cluster } = this.#stage;
    const seeds = this.#servers.map((_, at) => `/memory/${at + 1}`);
    while (!this.#isOver) {
      const process = await WorkerProcess.start(this.#stage, seeds);
      this.#workers[slot] = process;
      let stuckRounds = 0;
      do {
        await cluster.sleep(400);
        stuckRounds = process.worker.stuck >= process.facts.concurrency ? stuckRounds + 1 : 0;
        if (stuckRounds > 4) void process.close();
      } while (!process.isGone && !this.#isOver);
    }
  }

  async #add(
    queue: Queue<Task, Outcome>,
    existingId?: string,
    replace = false,
    behaviours = this.#stage.plan.behaviours,
    keys = this.#stage.plan.keys?.names,
  ): Promise<void> {
    const { journal, random, now, trace } = this.#stage;
    const serial = journal.additions.length;
    let [behaviour = "quick"] = sample(random, behaviours, 1);
    // Each of these costs five processes, which is most of the time of a seed.
    if (behaviour === "kills" && ++this.#killers > 2) behaviour = "quick";
    // Jobs without an id share a write with those that are added in the same turn.
    const id = existingId ?? (random.next() < 0.4 ? undefined : `job ${serial}`);
    const [key] = keys === undefined ? [] : sample(random, keys, 1);
    const delayMs = random.next() < 0.2 ? 1_500 : 0;
    const ownAttempts = random.next() < 0.3 ? randomInteger(random, 1, 2) : undefined;
    const addition: Addition = {
      serial,
      behaviour,
      id,
      key,
      attempts: ownAttempts ?? settings.attempts,
      replaces: replace,
      notBeforeMs: now() + delayMs,
      isAcknowledged: false,
      waited: undefined,
    };
    journal.additions.push(addition);
    trace(`add ${JSON.stringify(addition)}`);
    const takesTurns = keys !== undefined && id === `job ${serial}` && random.next() < 0.9;
    const priority = takesTurns ? sharedPriority : priorityOf(serial, randomInteger(random, 0, 2));
    const options = { id, key, priority, delayMs, replace, retry: { attempts: ownAttempts } };
    const job = await queue
      .add({ serial, behaviour }, options)
      .catch((error) => this.#failed("add", error));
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
    const { journal, random, now, trace } = this.#stage;
    const target = wanted ?? sample(random, journal.additions.slice(-5), 1)[0];
    const id = target?.id;
    if (id === undefined) return;
    if (kind === "replace" || kind === "duplicate") return this.#add(queue, id, kind === "replace");
    trace(`${kind} ${id}`);
    journal.changes.push({ kind, id, atMs: now() });
    const changing = queue[kind](id).catch((error) => this.#failed(kind, error));
    const isReused = kind === "remove" && random.next() < 0.7;
    await Promise.all([changing, isReused && this.#add(queue, id)]);
  }

  #failed(what: string, error: unknown): undefined {
    const { journal, plan } = this.#stage;
    const isFull = plan.capacity !== undefined && isMosaikError(error, "REJECTED");
    if (isFull || (isMosaikError(error) && expectedCodes.includes(error.code))) return;
    journal.violations.push(`${what} has failed with ${error}`);
  }

  async #inflict(queue: Queue<Task, Outcome>, fault: Fault): Promise<void> {
    const { cluster, random, trace } = this.#stage;
    const ms = faultMs(random);
    const [process] = sample(
      random,
      this.#workers.filter(({ isGone }) => !isGone),
      1,
    );
    this.faults++;
    trace(`fault: ${fault} for ${ms} ms`);
    if (fault.endsWith("data-node")) return this.#harmDataNode(fault, ms, process);
    if (fault === "lossy") {
      cluster.memory.change({ connectionLoss: 0.05, connectFailure: 0.3, latencyMs: [1, 60] });
      await cluster.sleep(ms / 2);
      return cluster.memory.change({ connectionLoss: 0, connectFailure: 0, latencyMs: [1, 8] });
    }
    if (process === undefined) return;
    if (fault === "kill-worker") return process.kill();
    if (fault === "deploy") return void process.close();
    if (fault === "pause-worker") return process.standStill(ms);
    if (fault === "delay-workers") {
      // Unlike the messages that a partition has held back, these arrive one by one.
      const peers = this.#workers.map(({ node }) => node.peer);
      const delayMs = randomInteger(random, 700, 2_500);
      cluster.memory.change({ latencyMs: (_from, to) => (peers.includes(to) ? delayMs : 4) });
      await Promise.all([this.#meddle(queue, process), cluster.sleep(300)]);
      return cluster.memory.change({ latencyMs: [1, 8] });
    }
    const own = [process.node.peer];
    const servers = this.#servers.map(({ peer }) => peer);
    using _ =
      fault === "isolate-worker"
        ? cluster.memory.partition(own)
        : fault === "mute-worker"
          ? cluster.memory.partitionOneWay(own, servers)
          : cluster.memory.partitionOneWay(servers, own);
    this.#pending.push(this.#meddle(queue, process));
    await cluster.sleep(ms);
  }

  /** Changes the jobs of a worker that is cut off, of which it hears only later. It may also be told to close. */
  async #meddle(queue: Queue<Task, Outcome>, process: WorkerProcess): Promise<void> {
    const { plan, journal, random } = this.#stage;
    if (plan.faults.includes("deploy") && random.next() < 0.5) void process.close();
    const running = journal.runs.findLast(
      ({ worker, returnedMs }) => worker === process.facts && returnedMs === undefined,
    );
    for (const [at, change] of sample(random, plan.changes, 3).entries()) {
      const serial = at === 0 && running ? running.serial : journal.additions.length;
      if (serial === journal.additions.length) await this.#add(queue);
      await this.#change(queue, change, journal.additions[serial]);
    }
  }

  /** Harms the leader more often than the others, and sometimes kills a worker together with it. */
  async #harmDataNode(fault: Fault, ms: number, process: WorkerProcess | undefined): Promise<void> {
    const { cluster, random } = this.#stage;
    const leaders = this.#servers.filter(
      ({ dataNode }) => dataNode.group.status.value.role === "leader",
    );
    const [server] = sample(random, [...leaders, ...leaders, ...this.#servers], 1);
    if (server === undefined || this.#isDataNodeAway) return;
    this.#isDataNodeAway = true;
    if (fault === "kill-data-node") {
      cluster.kill(server);
      if (random.next() < 0.3) process?.kill();
      await cluster.sleep(ms / 2);
      const at = this.#servers.indexOf(server);
      this.#servers[at] = await cluster.restart(server, { address: `/memory/${at + 1}` });
    } else if (fault === "pause-data-node") (await standStill(cluster, server, ms))();
    else {
      using _ = cluster.memory.partition([server.peer]);
      await cluster.sleep(ms);
    }
    this.#isDataNodeAway = false;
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
    if (jobs.length !== journal.jobs.size)
      violations.push("the queue has other jobs than its watch has shown");
    const audits = jobs.map(async (job) => {
      const { state, value } = JSON.parse(JSON.stringify(job));
      if (state !== job.state || !isDeepStrictEqual(value, job.value))
        violations.push(`${job.id} is not plain data`);
      const failed = journal
        .stepsOf(job.value?.serial ?? -1)
        .filter(
          ({ before, after }) =>
            before && after && after.failures + after.losses > before.failures + before.losses,
        )
        .map(({ before }) => before?.attempt);
      const kept = (await queue.errors(job.id)).map(({ attempt }) => attempt);
      if (!isDeepStrictEqual(kept, failed.slice(-20)))
        violations.push(`${job.id} keeps the errors [${kept}], not [${failed}]`);
    });
    await Promise.all(audits);
  }
}
