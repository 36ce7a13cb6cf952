import { invariant } from "@mosaik/primitives/internal";
import type {
  Dice,
  Machine,
  Process,
  Program,
  Simulation,
  Workload,
  WorkloadRun,
} from "@mosaik/simulator";
import { watchNetwork } from "mosaik/operations";
import { z } from "zod";
import { defineQueue, type JobWorker } from "../../../../../src/jobs/index.ts";
import { insist } from "../../../simulation/expectations.ts";
import { Limiter } from "../shop/shop.ts";
import { Handler, type Host } from "./handler.ts";
import { checkJob, hasEnded, type JobJournal, mayDecline } from "./model.ts";
import { type Plan, planOf } from "./plan.ts";
import { plantedBugs } from "./planted-bugs.ts";
import { isCareless, limiterCount, type Release } from "./release.ts";

const Orders = defineQueue("released-orders", { schema: z.null(), result: z.number() });

/** How long the jobs may take after the last fault, in milliseconds. */
const endingMsMax = 120_000;
/** A job that has been declined for a minute is a problem, and the sleeps of a job come before that. In milliseconds. */
const canaryMs = 100_000;
/** Five lost runs in a row would fail the job. */
const crashesPerJobMax = 2;

/**
 * Deploys and rolls back releases that add, rename and remove steps, while jobs keep arriving. Releases reach one worker
 * after the other, so a job moves back and forth between old and new code.
 */
export const workflowReleases: Workload<Plan> = {
  name: "workflow-releases",
  plan: planOf,
  conditions: ({ faults }) => ({
    dataNodes: 1,
    faults,
    faultEveryMs: 5_000,
    stormMs: faults.length > 0 ? 30_000 : 0,
  }),
  plantedBugs,
  create: (sim, plan, dice) => new Story(sim, plan, dice),
};

class Story implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #plan: Plan;
  readonly #dice: Dice;
  /** The machine that adds and reads the jobs. */
  readonly #application: Machine;
  /** The machines of the workers, each with the release that its next process will run. */
  readonly #installed = new Map<Machine, Release>();
  readonly #jobs = new Map<string, JobJournal>();
  #isOver = false;

  constructor(sim: Simulation, plan: Plan, dice: Dice) {
    this.#sim = sim;
    this.#plan = plan;
    this.#dice = dice;
    this.#application = sim.addMachine({ name: "application", isSpared: true });
    for (let slot = 0; slot < plan.workers; slot++) {
      const program = (process: Process) => this.#work(process);
      this.#installed.set(sim.addMachine({ name: `worker ${slot}`, program }), this.#release(0));
    }
  }

  async start(): Promise<void> {
    await this.#sim.untilSettled();
    await Promise.all([this.#application, ...this.#installed.keys()].map((one) => one.start()));
  }

  async act(): Promise<void> {
    let present = this.#release(0);
    for (const deploy of this.#plan.deploys) {
      const release = this.#release(deploy.release);
      if (deploy.waitsForOlderJobs && !(await this.#untilAll(hasEnded)))
        return this.#sim.violation(`the jobs of release ${present.number} do not end`);
      if (deploy.rollsBackAfter !== undefined) {
        await this.#rollOut(release, deploy.rollsBackAfter, false);
        await this.#rollBack(present);
        if (isCareless(release)) continue;
      }
      await this.#rollOut(release, this.#plan.workers, deploy.hasCanary);
      present = release;
    }
    await this.#addJobs(1);
  }

  async settle(): Promise<void> {
    await this.#untilAll(hasEnded);
    await this.#checkProblems();
    this.#isOver = true;
  }

  *check(): Generator<string> {
    for (const job of this.#jobs.values()) {
      const releases = new Set(job.entries.map(({ release }) => release));
      if (job.status?.state === "completed") this.#sim.count("completedJobs");
      if (releases.size > 1) this.#sim.count("jobsOfSeveralReleases");
      for (const problem of checkJob(job, this.#plan.releases, this.#isOver))
        yield `${job.id} ${problem}`;
    }
  }

  get #orders() {
    return Orders.createHandle(this.#application.runningProcess.node.data.client);
  }

  #release(number: number): Release {
    const release = this.#plan.releases[number];
    invariant(release !== undefined, "the plan has the release");
    return release;
  }

  /** Brings a release to some of the workers. Most jobs arrive while only the first worker has it. */
  async #rollOut(release: Release, workers: number, hasCanary: boolean): Promise<void> {
    const dice = this.#dice;
    await this.#addJobs(dice.between(1, 3));
    for (const [at, machine] of [...this.#installed.keys()].slice(0, workers).entries()) {
      await this.#install(machine, release);
      await this.#addJobs(at === 0 ? dice.between(3, 6) : 1);
      if (at > 0) continue;
      await this.#sim.sleep(hasCanary ? canaryMs : dice.between(0, 15_000));
      if (!hasCanary) continue;
      await this.#checkProblems();
      this.#sim.count("canaries");
    }
  }

  /** Every job must then end, unless the old release may decline it. */
  async #rollBack(release: Release): Promise<void> {
    for (const [machine, installed] of this.#installed)
      if (installed !== release) await this.#install(machine, release);
    const waits = (job: JobJournal) => job.status?.state === "declined" && mayDecline(release, job);
    const isSettled = (job: JobJournal) => hasEnded(job) || waits(job);
    await this.#untilAll(isSettled);
    this.#sim.count("rollbacks");
    for (const job of this.#jobs.values()) {
      if (waits(job)) this.#sim.count("jobsThatWaitAfterRollbacks");
      if (!isSettled(job))
        this.#sim.violation(
          `${job.id} is still ${job.status?.state} after the rollback to release ${release.number}`,
        );
    }
  }

  /** Resolves when no process of the machine runs another release. */
  async #install(machine: Machine, release: Release): Promise<void> {
    const { process } = machine;
    this.#installed.set(machine, release);
    const isKilled = this.#plan.faults.length > 0 && this.#dice.chance(0.3);
    // A machine that is down gets the release when it starts.
    await machine.restart(isKilled ? "killed" : "close", this.#dice.between(0, 300));
    await process?.ended;
  }

  async #addJobs(count: number): Promise<void> {
    for (let left = count; left > 0; left--) {
      const id = `job ${this.#jobs.size}`;
      this.#jobs.set(id, { id, entries: [], crashes: 0, status: undefined });
      await insist(this.#sim, () => this.#orders.add(null, { id }));
      await this.#sim.sleep(this.#dice.between(0, 1_500));
    }
  }

  /** Reads the jobs until all fulfil a condition, and returns false if they do not in time. */
  async #untilAll(holds: (job: JobJournal) => boolean): Promise<boolean> {
    const sim = this.#sim;
    const jobs = [...this.#jobs.values()];
    const read = async (job: JobJournal): Promise<void> => {
      job.status = await insist(sim, () => this.#orders.get(job.id));
    };
    for (let endMs = sim.now + endingMsMax; sim.now < endMs; await sim.sleep(2_000)) {
      if (sim.isStormy || sim.nemesis.ongoing.length > 0) endMs = sim.now + endingMsMax;
      await Promise.all(jobs.filter((job) => !hasEnded(job)).map(read));
      if (jobs.every(holds)) return true;
    }
    return false;
  }

  /** Without faults, `mosaik status` has nothing to report. */
  async #checkProblems(): Promise<void> {
    if (this.#plan.faults.length > 0) return;
    using watch = watchNetwork(this.#application.runningProcess.node);
    for (const { title, subject } of (await watch.settle()).problems)
      if (subject.kind !== "data")
        this.#sim.violation(`a normal deploy raises a problem: ${title}`);
  }

  #work(process: Process): Program {
    const { machine, node, dice } = process;
    const release = this.#installed.get(machine) ?? this.#release(0);
    const host: Host = {
      process,
      release,
      limiters: Array.from({ length: limiterCount }, () => new Limiter()),
      afterEffect: (job, name) => this.#mayCrash(process, job, name),
      trace: (line) => this.#sim.trace(`${machine.name} (release ${release.number}) ${line}`),
    };
    host.trace(`starts: ${release.change}`);
    const worker = Orders.createHandle(node.data.client).work(
      (_, run) => new Handler(host, this.#job(run.id), run).handle(),
      {
        steps: release.steps,
        concurrency: dice.between(2, 6),
        leaseMs: 3_000,
        replayEveryStep: dice.chance(0.3),
      },
    );
    void this.#watchDeclines(host, worker);
    return { close: () => worker.close() };
  }

  #job(id: string): JobJournal {
    const job = this.#jobs.get(id);
    invariant(job !== undefined, "the application has added the job");
    return job;
  }

  /** A step that has had its effect and has no record is the hardest case for a release that has changed it. */
  #mayCrash({ machine, dice }: Process, job: JobJournal, name: string): void {
    const { faults, releases } = this.#plan;
    const isChanged = releases.some(({ steps }) => !steps.includes(name));
    if (faults.length === 0 || job.crashes >= crashesPerJobMax) return;
    if (!dice.chance(isChanged ? 0.2 : 0.02)) return;
    job.crashes++;
    this.#sim.count("crashesInSteps");
    void this.#sim.inflict("kill-client", { victim: machine, ms: dice.between(0, 2_000) });
  }

  async #watchDeclines({ process, release, trace }: Host, worker: JobWorker): Promise<void> {
    for await (const event of worker.events()) {
      if (event.kind !== "declined" || !process.isAlive) continue;
      const { id, reason } = event;
      trace(`declines ${id}: ${reason.message}`);
      this.#sim.count("declines");
      if (!mayDecline(release, this.#job(id)))
        this.#sim.violation(
          `release ${release.number} has declined ${id}, which it must run: ${reason.message}`,
        );
    }
  }
}
