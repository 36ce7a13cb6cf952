import {
  type Dice,
  isCalm,
  type Machine,
  type MoveStep,
  type Simulation,
  type Workload,
  type WorkloadRun,
} from "@mosaik/simulator";
import { defineMap, type Node } from "mosaik";
import { z } from "zod";
import { moveLimits } from "../../../src/config.ts";
import { collect } from "../../jobs/setup.ts";
import { insist } from "../../jobs/simulation/expectations.ts";
import { lossesMax } from "../../jobs/workflow/simulation/model.ts";
import { checkExclusion } from "../../simulation/checks.ts";
import { Journal } from "../../simulation/journal.ts";
import { checkHistories, checkTimers, checkWrites, tickEveryMs } from "./model.ts";
import { Observer } from "./observer.ts";
import { drawPlan, type Plan } from "./plan.ts";
import { plantedBugs } from "./planted-bugs.ts";
import { Application, type Stage } from "./program.ts";
import { defineAll, registers, Tenant } from "./tenant.ts";

/**
 * The longest that a write outside a moving set may take without faults, in one-way delays. It needs four of them,
 * and may wait for as long behind the frame before it, at the client and at the leader.
 */
const delaysMax = 14;

/**
 * Applications whose data the `movers` move under them. There is a tenant in every third space, and always two. Seeds that
 * divide by four have no faults, and then no call may fail, and nothing outside a moving set may wait.
 */
export const moves: Workload<Plan> = {
  name: "moves",
  plan: drawPlan,
  conditions: (plan) => plan.conditions,
  limits: ({ limits = {} }) => [[moveLimits, limits]],
  plantedBugs,
  create: (sim, plan, dice) => new Story(sim, plan, dice),
};

class Story implements WorkloadRun {
  readonly #stage: Stage;
  readonly #dice: Dice;
  readonly #tenants = new Map<Tenant, Observer>();
  /** The machine that creates the tenants, follows them, and looks at them in the end. */
  readonly #observer: Machine;
  readonly #applications: Machine[];
  readonly #epochMs: number;
  readonly #verdict: string[] = [];
  #hasSeenForce = false;

  constructor(sim: Simulation, plan: Plan, dice: Dice) {
    const stage = {
      sim,
      journal: new Journal(sim),
      pending: new Set<never>(),
      errors: [],
      interrupted: [],
      serial: 0,
    };
    this.#stage = stage;
    this.#dice = dice;
    this.#epochMs = sim.world.clock().now();
    const { spaces } = sim.conditions;
    for (const [at, home] of dice.sample(spaces, Math.max(2, spaces.length / 3)).entries()) {
      // Locks whose names differ only from a digit on count as used together.
      const tenant = new Tenant(`tenant-${String.fromCharCode(97 + at)}`, home);
      this.#tenants.set(tenant, new Observer(sim, tenant));
      sim.sets.push(tenant.set);
    }
    this.#observer = sim.addMachine({ name: "observer of moves", isSpared: true });
    this.#applications = [0, 1].map((at) => sim.addMachine({ name: `moved application ${at}` }));
    for (const machine of this.#applications) {
      for (const tenant of this.#tenants.keys())
        machine.run((process) => new Application(stage, process, tenant, plan.roles));
    }
    sim.moveListeners.push(({ force }) => {
      this.#hasSeenForce ||= force;
    });
    if (plan.aimsAtFreeze) sim.moveListeners.push((step) => this.#aim(step));
  }

  async start(): Promise<void> {
    await this.#stage.sim.untilSettled();
    await this.#observer.start();
    const node = this.#node;
    for (const [{ name, home }, observer] of this.#tenants) {
      const all = defineAll(name, home);
      const numbers = await node.open(all.numbers);
      await numbers.setMany([...registers, "count"].map((key) => [key, 0]));
      await (await node.open(all.cache)).set("first", "", { ttlMs: 1 });
      await (await node.open(all.line)).push("first");
      await (await node.open(all.log)).append("first");
      const jobs = await node.open(all.jobs);
      await jobs.schedule("tick", { everyMs: tickEveryMs }, "tick", { overlap: "allow" });
      await this.#stage.sim.sleep(1_500); // the entry expires
      await observer.start(node);
    }
    await Promise.all(this.#applications.map((machine) => machine.start()));
  }

  /** Writes to a collection in every space that never moves, from a process that also uses the moving sets. */
  async act(): Promise<void> {
    const { sim } = this.#stage;
    const { spaces, faults, latencyMsMax } = sim.conditions;
    const node = this.#applications[0]?.process?.node;
    if (faults.length > 0 || node === undefined) return;
    const isCalmSince = (from: number): boolean => isCalm(sim.faultsExceptCalmMoves, from, sim.now);
    const stay = async (space: string): Promise<void> => {
      const map = await node.open(defineMap(`stays-in-${space}`, { schema: z.number(), space }));
      await map.increment("count");
      for (; sim.isStormy && isCalmSince(sim.now); await sim.sleep(this.#dice.between(50, 200))) {
        const calledAt = sim.now;
        await map.increment("count");
        if (sim.now - calledAt > 20 + delaysMax * latencyMsMax && isCalmSince(calledAt))
          sim.violation(`a write outside the sets has taken ${sim.now - calledAt} ms in ${space}`);
      }
    };
    const staying = spaces.slice(0, 3).map((space) =>
      stay(space).catch((error: unknown) => {
        if (isCalmSince(sim.now)) throw error;
      }),
    );
    // The calls of a process that is killed never end.
    await Promise.race([Promise.all(staying), this.#applications[0]?.process?.ended]);
  }

  async settle(): Promise<void> {
    const { sim, pending } = this.#stage;
    await sim.expect("all calls have returned", () => pending.size === 0);
    if (!sim.areSetsIntact) return;
    const calmAt = sim.now;
    for (const [tenant, observer] of this.#tenants) {
      await sim.expect(`the schedule of ${tenant.name} goes on`, () =>
        tenant.runs.some(({ id }) => Date.parse(id.slice("tick@".length)) > this.#epochMs + calmAt),
      );
      await this.#retryLostJobs(tenant);
      const hasRun = (id: string): boolean => tenant.runs.some((run) => run.id === id);
      await sim.expect(`all jobs of ${tenant.name} have run`, () =>
        tenant.writes.jobs.every(({ outcome, value }) => outcome !== "ok" || hasRun(value)),
      );
      await this.#audit(tenant, observer);
    }
  }

  *check(): Generator<string> {
    const { sim, journal, errors, interrupted } = this.#stage;
    for (const { code } of errors) sim.count(code);
    if (!sim.areSetsIntact) return;
    for (const { processes, number } of this.#applications) {
      for (const pause of processes.flatMap(({ pauses }) => pauses))
        journal.pauses.push({ ...pause, process: number });
    }
    yield* this.#verdict;
    yield* checkExclusion(journal);
    for (const tenant of this.#tenants.keys()) {
      for (const problem of checkHistories(sim, tenant)) yield `in ${tenant.name}, ${problem}`;
      sim.count("writes", Object.values(tenant.writes).flat().length);
      sim.count("registerCalls", Object.values(tenant.histories).flat().length);
      sim.count("jobRuns", tenant.runs.length);
    }
    sim.count("holdings", journal.holdings.size);
    const faults = sim.faultsExceptCalmMoves;
    for (const { code, at } of errors) {
      if (isCalm(faults, at, at))
        yield `a call has failed with ${code}, although there was no fault at ${at}`;
    }
    for (const { what, from, to } of this.#hasSeenForce ? [] : interrupted) {
      if (isCalm(faults, from, to))
        yield `a move has interrupted ${what}, although it was not forced`;
    }
  }

  get #node(): Node {
    return this.#observer.runningProcess.node;
  }

  /** Faults can cost a job all the runs that it may lose before any handler has seen it. Moves alone must not. */
  async #retryLostJobs({ name, home }: Tenant): Promise<void> {
    const { sim } = this.#stage;
    if (sim.faults.every((fault) => fault.name === "move")) return;
    await insist(sim, async () => {
      const jobs = await this.#node.open(defineAll(name, home).jobs);
      for (const { id, losses } of await collect(jobs.jobs("failed")))
        if (losses === lossesMax && (await jobs.retry(id))) sim.count("retriedJobs");
    });
  }

  /** Compares what a tenant holds with what was written, and with what its observer has seen. */
  async #audit(tenant: Tenant, observer: Observer): Promise<void> {
    const { sim } = this.#stage;
    const node = this.#node;
    const all = defineAll(tenant.name, this.#dice.pick(sim.conditions.spaces));
    const end = await insist(sim, async () => {
      const numbers = await node.open(all.numbers);
      for (const key of registers) {
        const read = { client: -1, input: { kind: "read" as const }, calledAt: sim.now };
        const output = (await numbers.get(key)) ?? -1;
        tenant.histories[key].push({ ...read, output, returnedAt: sim.now });
      }
      const events = await collect((await node.open(all.log)).read({ follow: false }));
      return {
        count: (await numbers.get("count")) ?? -1,
        line: await collect((await node.open(all.line)).values()),
        events: events.map(({ value }) => value),
      };
    });
    const problems = [
      ...checkWrites(tenant, end),
      ...checkTimers(sim, tenant, observer, this.#epochMs),
    ];
    this.#verdict.push(...problems.map((problem) => `in ${tenant.name}, ${problem}`));
    if (problems.length > 0) return;
    const { counts, events, cached } = observer;
    const expectations: Record<string, () => boolean> = {
      "the watch has the final count": () => counts.watch === end.count,
      "the replica has the final count": () => counts.replica === end.count,
      "the reader has the final log": () => events.join() === end.events.join(),
      "the watch has seen every entry expire": () => cached.size === 0,
    };
    for (const [what, holds] of Object.entries(expectations))
      await sim.expect(`in ${tenant.name}, ${what}`, holds);
  }

  /**
   * Holds back the requests of an application or their answers, shortly before a set is frozen. What is held back arrives
   * after the move or its call-off, or is lost with the data node that has sent it.
   */
  #aim({ step, from }: MoveStep): void {
    const { sim } = this.#stage;
    const dice = this.#dice;
    if (!sim.isStormy || step === "switching" || !dice.chance(0.2)) return;
    const ms = dice.pick([300, 1_500, 4_000, 11_000]);
    const victim = dice.pick([...this.#applications, this.#observer]);
    void sim.inflict(dice.pick(["deafen", "deafen", "mute"]), { victim, ms });
    if (dice.chance(0.4)) {
      void sim.sleep(dice.between(100, ms)).then(async () => {
        if (sim.isStormy) await sim.inflict("kill-leader", { space: from, ms: 200 });
      });
    }
  }
}
