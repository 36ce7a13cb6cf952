import { isMosaikError } from "@mosaik/primitives";
import {
  isCalm,
  type Machine,
  type Period,
  type Process,
  type Program as ProgramHooks,
  type Simulation,
  type Workload,
  type WorkloadRun,
} from "@mosaik/simulator";
import { changeLogLimits } from "../../src/config.ts";
import { endLeases, listLocks } from "../../src/server/tools/locks.ts";
import {
  checkCopies,
  checkExclusion,
  checkExpiry,
  checkInvariants,
  checkJobs,
  checkOrder,
  checkSchedule,
  checkScheduledJobs,
  isCopyOf,
  partOf,
} from "./checks.ts";
import type { Operation } from "./events.ts";
import { FinalLog } from "./final-log.ts";
import { Journal } from "./journal.ts";
import { drawPlan, type Plan } from "./plan.ts";
import { plantedBugs } from "./planted-bugs.ts";
import { Book, Cache, Program, Receipts, type Role, Syncs, Ticks } from "./program.ts";
import { checkStructures, Line, Members, Ranking } from "./structures.ts";

/** Collections, transactions, TTLs, locks, elections, schedules and watches, on clients and on data nodes. */
export const data: Workload<Plan> = {
  name: "data",
  plan: drawPlan,
  conditions: (plan) => plan.conditions,
  limits: ({ keptChanges: changes }, isAlone) =>
    changes && isAlone ? [[changeLogLimits, { changes }]] : [],
  plantedBugs,
  create: (sim, plan) => new DataRun(sim, plan),
};

/** The twin of a data node plays none of these: its first lease would end those of the original, as a restart does. */
const leaseRoles: readonly Role[] = ["lock", "elect", "schedule", "worker", "queue-schedule"];

/** A process with its program. */
interface Player {
  readonly process: Process;
  readonly roles: readonly Role[];
  readonly program: Program;
}

class DataRun implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #journal: Journal;
  readonly #log: FinalLog;
  readonly #clients: readonly Machine[];
  readonly #players: Player[] = [];
  /** The date at which the run began, in milliseconds since 1970. */
  readonly #epochMs: number;
  /** Whether the programs only watch, work and lead, and no longer write. */
  #isResting = false;
  readonly #endsLeases: boolean;
  /** When the operator has asked to end a lease. */
  readonly #revocations: Period[] = [];

  constructor(sim: Simulation, plan: Plan) {
    this.#sim = sim;
    // All of it moves together, because the model puts its writes in order by their versions.
    const definitions = [Book, Cache, Receipts, Ticks, Syncs, Line, Members, Ranking];
    const leases = { locks: ["door"], elections: ["importer"], schedules: ["report"] };
    sim.sets.push({ collections: definitions.map(({ name }) => name), ...leases });
    this.#endsLeases = plan.endsLeases;
    this.#journal = new Journal(sim);
    this.#log = new FinalLog(() => sim.now);
    this.#epochMs = sim.world.clock().now();
    for (const [at, roles] of plan.dataNodes.entries())
      sim.dataNodes[at]?.run((process) => this.#play(process, roles));
    this.#clients = plan.clients.map((roles, at) =>
      sim.addMachine({
        name: `data client ${at}`,
        program: (process) => this.#play(process, roles),
      }),
    );
  }

  async start(): Promise<void> {
    for (const client of this.#clients) await client.start();
    if (this.#endsLeases) void this.#operate();
  }

  async #operate(): Promise<void> {
    const sim = this.#sim;
    for (; !this.#isResting; await sim.sleep(2_000)) {
      const process = sim.leaderOf("default")?.process;
      // A calm cluster must have no errors, and the holder of an ended lease gets one.
      if (process === undefined || isCalm(sim.faults, sim.now, sim.now)) continue;
      this.#endLease(process).catch((error: unknown) => {
        if (!isMosaikError(error)) throw error;
      });
    }
  }

  /** Takes a lock or an election from its holder, as an operator would. */
  async #endLease({ node, dice }: Process): Promise<void> {
    const { locks } = await listLocks(node.data);
    for (const { kind, name, holder } of dice.some(locks, 0.5)) {
      if (holder === undefined || kind === "schedule") continue;
      const [{ token }, force] = [holder, dice.chance(0.3)];
      if (force) this.#journal.forcedTokens.add(token);
      this.#revocations.push({ from: this.#sim.now, to: this.#sim.now });
      const ended = await endLeases(node.data, { kind, name, token, force });
      this.#sim.count(force ? "forcedLeases" : "revokedLeases", ended);
    }
  }

  async settle(): Promise<void> {
    const sim = this.#sim;
    const calmAt = sim.now;
    this.#isResting = true;
    let isAtRest = false;
    const resting = this.#playing().map(async ({ process, program }) => {
      await program.rest();
      // Every process can read again. Its earlier writes are over by then, since they have all returned.
      await process.node.open(Book);
    });
    void Promise.all(resting).then(() => {
      isAtRest = true;
    });
    await sim.expect("all calls have returned", () => isAtRest);

    for (const role of ["watch", "replica"] as const)
      await sim.expect(`every ${role} has the final state`, () => this.#haveFinalState(role));
    const holdings = () => [...this.#journal.holdings.values()];
    if (this.#playing("elect").length > 0) {
      await sim.expect("someone is elected", () =>
        holdings().some(({ name, endedAt }) => name === "election" && endedAt > calmAt),
      );
    }
    if (this.#playing("schedule").length > 0) {
      await sim.expect("the schedule runs", () =>
        holdings().some(({ name, at }) => name === "schedule" && at > calmAt),
      );
    }
    await this.#expectScheduledJobs(calmAt);
    if (this.#playing("worker").length > 0) {
      await sim.expect(
        "all jobs have run",
        () => checkJobs(this.#journal, this.#log.steps(), true).next().done === true,
      );
    }
  }

  *check(): Generator<string> {
    const journal = this.#journal;
    using log = this.#log;
    for (const { process } of this.#players) {
      for (const pause of process.pauses)
        journal.pauses.push({ ...pause, process: process.machine.number });
    }
    const steps = log.steps();
    yield* log.violations;
    yield* checkOrder(journal, steps);
    yield* checkInvariants(steps);
    yield* checkExpiry(journal, steps);
    yield* checkExclusion(journal);
    yield* checkSchedule(journal, this.#epochMs);
    yield* checkScheduledJobs(journal, log, this.#epochMs);
    yield* checkStructures(journal, log.structureSteps());
    yield* checkCopies(journal, steps);
    yield* checkJobs(journal, steps, false);
    yield* journal.violations;

    const sim = this.#sim;
    const operations = [...journal.operations.values(), ...journal.structureOperations.values()];
    const excuses = [...sim.faults, ...this.#revocations];
    for (const { outcome, error, calledAt, returnedAt } of operations) {
      sim.count(error ?? (outcome === "failed" ? "notApplied" : outcome));
      if (error !== undefined && isCalm(excuses, calledAt, returnedAt))
        yield `${error} for a call at ${calledAt}, although there was no fault`;
    }
    sim.count("holdings", journal.holdings.size);
    sim.count("copies", journal.copies.length);
    sim.count("jobRuns", journal.jobRuns.length);
    sim.count("scheduledJobs", log.scheduledJobs().length);
    sim.count("structureCalls", journal.structureOperations.size);
  }

  #play(process: Process, planned: readonly Role[]): ProgramHooks {
    const sim = this.#sim;
    const journal = this.#journal;
    const { machine, life, node, clock, dice } = process;
    const roles = planned.filter((role) => !machine.isTwin || !leaseRoles.includes(role));
    const program = new Program(
      {
        process: machine.number,
        life,
        node,
        clock,
        random: dice,
        pauseMs: 500,
        abortsWrites: true,
        now: () => sim.now,
        report: (event) => {
          if (!process.isAlive) return; // the promises of a dead process still settle
          sim.trace(JSON.stringify(event));
          journal.take(event);
          if (event.kind === "return") this.#readElsewhere(process, event.operation);
        },
      },
      roles,
    );
    this.#players.push({ process, roles, program });
    if (this.#isResting) void program.rest();
    return {
      close: () => program.stop(),
      logged: (message) => {
        if (message.includes("could not be recorded"))
          journal.unrecorded.push({ process: machine.number, from: sim.now, to: sim.now });
      },
      ended: (isCrash) => journal.exited(machine.number, sim.now, isCrash),
    };
  }

  /** A stale read is most likely just after a write was acknowledged, when the followers have yet to apply it. */
  #readElsewhere(writer: Process, { outcome, writes }: Operation): void {
    const name = Object.keys(writes).find((one) => one.startsWith("book/register-"));
    if (outcome !== "ok" || name === undefined) return;
    const others = this.#playing().filter(({ process }) => process !== writer);
    for (const { process, program } of others)
      process.clock.after(0, () => void program.read(name.slice("book/".length)));
  }

  /** The players that are alive, or those of them that have a role. */
  #playing(role?: Role): Player[] {
    return this.#players.filter(
      ({ process, roles }) => process.isAlive && (role === undefined || roles.includes(role)),
    );
  }

  #haveFinalState(role: "watch" | "replica"): boolean {
    const copiers = role === "watch" ? ([role, "key watch", "prefix watch"] as const) : [role];
    return this.#playing(role).every(({ process }) => {
      const state = this.#log.steps().at(-1)?.state ?? {};
      return copiers.every((copier) => {
        const copy = this.#journal.copies.findLast(
          (one) => one.of === copier && one.process === process.machine.number,
        );
        return copy !== undefined && isCopyOf(partOf(state, copier), copy.values);
      });
    });
  }

  async #expectScheduledJobs(calmAt: number): Promise<void> {
    const journal = this.#journal;
    const [scheduler] = this.#playing("queue-schedule");
    const schedules = await (await scheduler?.process.node.open(Ticks))?.schedules().next();
    // A restore loses a schedule that is younger than the backup.
    const mustExist = journal.scheduledAt !== undefined && journal.restores.length === 0;
    if (!mustExist && schedules?.done !== false) return;
    await this.#sim.expect(
      "the schedule that skips times goes on",
      () => this.#log.syncedAt > calmAt,
    );
    await this.#sim.expect("the schedule of the queue adds jobs, and all of them have run", () => {
      const jobs = this.#log.scheduledJobs();
      const last = jobs.at(-1);
      const ran = new Set(journal.jobRuns.map(({ job }) => job));
      return (
        last !== undefined &&
        last.at > calmAt &&
        jobs.every(({ id, epoch, at }) => ran.has(id) || epoch !== last.epoch || at > calmAt)
      );
    });
  }
}
