import { PermanentError, RetryLaterError } from "@mosaik/primitives";
import { sleep } from "@mosaik/primitives/internal";
import type { Process, Program } from "@mosaik/simulator";
import type { JobRetry, JobWorker } from "../../../src/jobs/index.ts";
import { reportRuns } from "../../../src/jobs/worker/operations.ts";
import type { EventRun } from "../../../src/replay/event-log/index.ts";
import { insist } from "../../jobs/simulation/expectations.ts";
import { defineLog, Effects, inProcess, type RunFacts, type Stage, type Value } from "./journal.ts";
import { type GroupName, groupNames, type Plan, type Release, settings } from "./plan.ts";

/** What the workers of a process do. */
interface Duties {
  readonly groups: readonly GroupName[];
  readonly retry: JobRetry;
  /** Whether all events of a key fail at present, whatever their behaviour is. */
  isDown(key: string | undefined): boolean;
}

const usualDuties: Duties = {
  groups: groupNames,
  retry: { attempts: settings.attempts, backoffMs: 100, maxBackoffMs: 300 },
  isDown: () => false,
};

type WorkerStage = Stage<Pick<Plan, "retain" | "behaviours">>;

/** A process with a worker of each group, whose handler does what the behaviour of its event says. */
export class WorkerProcess implements Program {
  readonly #stage: WorkerStage;
  readonly #process: Process;
  readonly #duties: Duties;
  readonly #workers: JobWorker[] = [];
  readonly #runs: RunFacts[] = [];

  constructor(
    stage: WorkerStage,
    process: Process,
    release: Release,
    duties: Duties = usualDuties,
  ) {
    this.#stage = stage;
    this.#process = process;
    this.#duties = duties;
    this.#trace(`runs the ${release} release`);
    void inProcess(process, () => this.#work(release));
  }

  close(): Promise<unknown> {
    this.#leave();
    const timeoutMs = settings.closeMs;
    return Promise.all(this.#workers.map((worker) => worker.close({ timeoutMs })));
  }

  ended(): void {
    this.#leave();
    for (const run of this.#runs) {
      run.endedAt ??= this.#stage.sim.now;
      run.goneAt ??= this.#stage.sim.now;
      run.isCutOff ??= !run.isAcknowledged;
    }
  }

  #leave(): void {
    for (const group of groupNames) {
      const worker = this.#stage.journal.groups[group].workers.get(this.#process);
      if (worker !== undefined) worker.leftAt ??= this.#stage.sim.now;
    }
  }

  async #work(release: Release): Promise<void> {
    const { sim, plan, journal } = this.#stage;
    const { node, dice } = this.#process;
    const log = await insist(sim, () => node.open(defineLog(plan, release)));
    if (plan.behaviours.includes("acknowledges-and-kills")) this.#delayReports();
    for (const group of this.#duties.groups) {
      const concurrency = dice.pick([1, 1, 2, 6]);
      journal.groups[group].workers.set(this.#process, { concurrency });
      const worker = log.work(group, (value, run) => this.#handle(group, value, run), {
        concurrency,
        keyBatchSize: group === "audit" ? 1 : undefined,
        start: { offset: 0 },
        leaseMs: settings.leaseMs,
        timeoutMs: settings.timeoutMs,
        retry: this.#duties.retry,
        onGap: group === "audit" ? undefined : (gap) => journal.seeGap(group, gap),
      });
      this.#workers.push(worker);
      void this.#watch(group, worker);
    }
  }

  /**
   * Lets `run.acknowledge` overtake the reports about the earlier events of its batch. They share a session, which keeps
   * its order, so faults of the network hardly ever come between them.
   */
  #delayReports(): void {
    const { node, clock } = this.#process;
    const { client } = node.data;
    const send = client.run.bind(client);
    client.run = (request, options) =>
      request.operation.name === reportRuns.name &&
      request.collection.name.endsWith(`#${groupNames[0]}`) &&
      !this.#process.isClosing
        ? sleep(clock, 100).then(() => send(request, options))
        : send(request, options);
  }

  async #watch(group: GroupName, worker: JobWorker): Promise<void> {
    const { sim, journal } = this.#stage;
    for await (const event of worker.events()) {
      if (event.kind === "declined") sim.count("declinedEvents");
      if (event.kind === "lease-lost") {
        for (const run of journal.groups[group].runs)
          if (run.process === this.#process) run.isCutOff ??= !run.isAcknowledged;
      }
      if (event.kind !== "completed") continue;
      const run = journal.groups[group].runs.findLast(
        ({ process, offset, hasSucceeded }) =>
          process === this.#process && offset === Number(event.id) && hasSucceeded,
      );
      if (run !== undefined) run.isAcknowledged = true;
    }
  }

  async #handle(group: GroupName, value: Value, run: EventRun): Promise<void> {
    const { sim, journal } = this.#stage;
    const process = this.#process;
    // In a simulation, the microtasks of a process still run after it was killed.
    if (!process.isAlive) return new Promise(() => {});
    const { offset, attempt, signal } = run;
    const { runs, retried } = journal.groups[group];
    const event = journal.see(value, run);
    const isRetried = retried.has(offset);
    const facts: RunFacts = { event, offset, process, startedAt: sim.now, attempt, isRetried };
    runs.push(facts);
    this.#runs.push(facts);
    this.#trace(
      `starts attempt ${attempt} of ${offset} in ${group}: ${event.behaviour}, key ${event.key}`,
    );
    signal.addEventListener("abort", () => {
      this.#trace(`aborts ${offset} in ${group}: ${signal.reason}`);
      facts.endedAt ??= sim.now;
      facts.abortedAt = sim.now;
    });
    try {
      await this.#behave(group, facts, run);
      facts.hasSucceeded = !signal.aborted;
    } finally {
      facts.endedAt ??= sim.now;
      facts.goneAt ??= sim.now;
    }
  }

  async #behave(group: GroupName, facts: RunFacts, run: EventRun): Promise<void> {
    const { sim, journal } = this.#stage;
    const { clock, dice, machine } = this.#process;
    const { behaviour } = facts.event;
    const isFirst = run.attempt === 1;
    facts.isOnFailingMachine = machine.isFailing;
    machine.throwIfFailing();
    if (this.#duties.isDown(facts.event.key)) throw new Error("the endpoint is down");
    if (behaviour.startsWith("acknowledges")) {
      const acknowledging = run
        .acknowledge((tx) => tx.open(Effects).increment(`${group} ${run.offset}`, 1))
        .then(() => {
          facts.isAcknowledged = true;
        });
      if (behaviour === "acknowledges-and-returns") return;
      await acknowledging;
    }
    switch (behaviour) {
      case "quick":
        // A run that takes no time at all could not be seen to overlap with another.
        return dice.chance(0.3) ? sleep(clock, dice.between(1, 8)) : undefined;
      case "slow":
        return sleep(clock, dice.between(100, 1_000), run.signal);
      case "flaky":
      case "throws":
        if (isFirst || behaviour === "throws") throw new Error("the handler has failed");
        return;
      case "permanent":
        if (isFirst) throw new PermanentError("the handler has given up");
        return;
      case "later": {
        const runs = journal.groups[group].runs.filter(({ event }) => event === facts.event);
        if (runs.length > settings.attempts + 1) return;
        throw new RetryLaterError("not yet", { delayMs: 200, pauseQueue: dice.chance(0.2) });
      }
      case "hangs":
        return isFirst ? sleep(clock, settings.hangMs) : undefined;
      case "blocks":
        if (isFirst && dice.chance(0.3)) void sim.inflict("pause-client", { victim: machine });
        return sleep(clock, 1);
      case "acknowledges":
        if (dice.chance(0.3)) throw new Error("the handler has failed after its commit");
        return dice.chance(0.3) ? sleep(clock, settings.timeoutMs + 100) : undefined;
      case "kills":
      case "acknowledges-and-kills":
        if (group !== groupNames[0]) return;
        // It does not count as a fault, because the neighbours of the event have to survive it.
        void machine.restart("killed", dice.between(0, 400));
        return new Promise(() => {});
    }
  }

  #trace(what: string): void {
    this.#stage.sim.trace(`${this.#process.machine.name} ${what}`);
  }
}
