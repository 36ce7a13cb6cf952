import type { Dice, Machine, Simulation, Workload, WorkloadRun } from "@mosaik/simulator";
import type { EventLog } from "../../../../src/replay/event-log/index.ts";
import { insist } from "../../../jobs/simulation/expectations.ts";
import { FoldingMachine } from "./folding-machine.ts";
import { History } from "./history.ts";
import { checkViews } from "./model.ts";
import { type Ending, type Plan, planOf, type Step } from "./plan.ts";
import { plantedBugs } from "./planted-bugs.ts";
import { defineReleases } from "./releases.ts";
import type { Sale, Version } from "./rules.ts";

/** Exact views outlive the retention of their log, through stops, crashes, two migrations and a rollback. */
export const retainedViews: Workload<Plan> = {
  name: "retained-views",
  plan: planOf,
  conditions: () => ({ stormMs: 0, dataNodes: 1, isDurable: false }),
  plantedBugs,
  create: (sim, plan, dice) => new RetainedViewsRun(sim, plan, dice),
};

/** The mean number of appends in the time of the retention. */
const appendsPerRetention = 20;

class RetainedViewsRun implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #plan: Plan;
  readonly #dice: Dice;
  readonly #history = new History();
  readonly #writer: Machine;
  readonly #machines: readonly FoldingMachine[];
  #isWriting = true;
  #crashesInMigration = false;

  constructor(sim: Simulation, plan: Plan, dice: Dice) {
    this.#sim = sim;
    this.#plan = plan;
    this.#dice = dice;
    this.#writer = sim.addMachine({ name: "writer of sales" });
    this.#machines = Array.from({ length: plan.machines }, (_, index) => {
      const releases = defineReleases(plan, () => void this.#interruptMigration(machine));
      const machine: FoldingMachine = new FoldingMachine(sim, this.#history, releases, index);
      return machine;
    });
  }

  start(): Promise<void> {
    return this.#writer.start();
  }

  async act(): Promise<void> {
    const sim = this.#sim;
    const process = this.#writer.runningProcess;
    const log = await insist(sim, () => process.node.open(defineReleases(this.#plan).log));
    await this.#append(log);
    const live = async (): Promise<void> => {
      await Promise.all(this.#machines.map((machine) => machine.start()));
      await this.#untilCaughtUp();
      // The first version must have saved by then, while the log still has all its events.
      await sim.sleep(0.6 * this.#plan.retainMs);
      for (const step of this.#plan.steps) {
        await this.#play(step);
        await this.#untilCaughtUp();
        await sim.sleep(step.restMs);
      }
      this.#isWriting = false;
    };
    await Promise.all([live(), this.#keepWriting(log)]);
    sim.count("expiredEvents", (await log.status()).firstOffset);
  }

  async settle(): Promise<void> {
    await this.#untilCaughtUp();
    for (const machine of this.#machines) machine.checkProblems();
  }

  check(): Iterable<string> {
    return checkViews(this.#history, this.#plan, (what, times) => this.#sim.count(what, times));
  }

  async #play(step: Step): Promise<void> {
    const all = this.#machines;
    this.#sim.trace(`step ${JSON.stringify(step)}`);
    this.#crashesInMigration = step.kind === "deploy" && step.crashesInMigration;
    switch (step.kind) {
      case "stop": {
        const stopped = all.filter((_, index) => step.machines.includes(index));
        return this.#restart(stopped, step.how, step.downMs);
      }
      case "deploy":
        for (const group of step.isRolling ? all.map((machine) => [machine]) : [all])
          await this.#restart(group, step.how, step.downMs, step.version);
        return;
      case "rollback": {
        const before = all[0]?.version;
        await this.#restart(all, step.how, 0, step.version);
        await this.#sim.sleep(step.trialMs);
        return this.#restart(all, step.trialEnding, 0, before);
      }
    }
  }

  async #interruptMigration(machine: FoldingMachine): Promise<void> {
    if (!this.#crashesInMigration) return;
    this.#crashesInMigration = false;
    this.#sim.count("interruptedMigrations");
    await this.#sim.sleep(0); // a process cannot crash inside its own call
    await this.#restart([machine], "crash", 0);
  }

  async #restart(
    machines: readonly FoldingMachine[],
    how: Ending,
    downMs: number,
    version?: Version,
  ): Promise<void> {
    this.#sim.count(how === "close" ? "closes" : "crashes", machines.length);
    await Promise.all(machines.map((machine) => machine.stop(how)));
    await this.#sim.sleep(downMs);
    await Promise.all(machines.map((machine) => machine.start(version)));
  }

  #untilCaughtUp(): Promise<void> {
    const events = this.#history.sales.length;
    return this.#sim.expect(`every view has folded ${events} events`, () =>
      this.#machines.every((machine) => machine.hasFolded(events)),
    );
  }

  async #keepWriting(log: EventLog<Sale>): Promise<void> {
    const pauseMsMax = (2 * this.#plan.retainMs) / appendsPerRetention;
    while (this.#isWriting) {
      await this.#sim.sleep(this.#dice.between(0, pauseMsMax));
      await this.#append(log);
    }
  }

  /** The only writer appends one event at a time, so it knows the offset beforehand. */
  async #append(log: EventLog<Sale>): Promise<void> {
    const { sales } = this.#history;
    // New shops keep opening, so some entries begin under each version.
    const shop = `shop ${this.#dice.between(0, 2 + Math.floor(sales.length / 30))}`;
    const sale = { shop, amount: this.#dice.between(1, 1_000) };
    const expected = sales.push(sale) - 1;
    const { offset } = await log.append(sale);
    if (offset !== expected) throw new Error(`event ${expected} has got the offset ${offset}`);
  }
}
