import type { Dice, Machine, Simulation, Workload, WorkloadRun } from "@mosaik/simulator";
import { checkExclusion } from "../../simulation/checks.ts";
import { Journal } from "../../simulation/journal.ts";
import { Candidate, type Conduct, type Stage } from "./candidate.ts";
import { Election } from "./model.ts";
import { drawPlan, type Plan } from "./plan.ts";
import { plantedBugs } from "./planted-bugs.ts";

const names = ["feed-a", "feed-b", "feed-c", "feed-d", "feed-e", "feed-f"];
/** For how long nothing may move in the end. It is longer than any life in the crash loop. */
const restMs = 25_000;

/** A fleet that shares some elections, while machines join, are deployed, crash in a loop and have broken functions. */
export const elections: Workload<Plan> = {
  name: "elections",
  plan: drawPlan,
  conditions: (plan) => plan.conditions,
  plantedBugs,
  create: (sim, plan, dice) => new Fleet(sim, plan, dice),
};

class Fleet implements WorkloadRun {
  readonly #stage: Stage;
  readonly #dice: Dice;
  readonly #elections: readonly Election[];
  readonly #machines: readonly Machine[];

  constructor(sim: Simulation, plan: Plan, dice: Dice) {
    this.#stage = { sim, plan, journal: new Journal(sim) };
    this.#dice = dice;
    this.#elections = names.map((name) => new Election(this.#stage, name));
    this.#machines = plan.spreads.map((spreads, at) => this.#add(`candidate ${at}`, { spreads }));
    sim.sets.push({ collections: [], elections: names });
  }

  async start(): Promise<void> {
    await Promise.all(this.#machines.slice(0, -1).map((machine) => machine.start()));
    await this.#stage.sim.expect("every election has its first leader", () =>
      this.#elections.every(({ leader }) => leader !== undefined),
    );
  }

  /** What happens here is no fault, and excuses nothing. */
  async act(): Promise<void> {
    const { sim, plan } = this.#stage;
    const dice = this.#dice;
    void this.#watch();
    if (plan.hasCrashLoop) void this.#crashInLoop();
    if (plan.hasBrokenMachine)
      await this.#add("broken candidate", { spreads: true, isBroken: true }).start();
    await sim.sleep(dice.between(0, 10_000));
    await this.#machines.at(-1)?.start();
    await sim.sleep(dice.between(10_000, 30_000));
    if (dice.chance(0.5)) await dice.pick(this.#machines).restart("close", dice.between(0, 3_000));
  }

  async settle(): Promise<void> {
    const { sim } = this.#stage;
    await sim.untilCalm();
    // A broken machine is tried again ever more rarely, and the model judges each such move.
    const isAtRest = (election: Election): boolean =>
      election.isAtRest && (election.leader?.startedAt ?? sim.now) < sim.now - restMs;
    await sim.expect(
      "every name stays with its best healthy candidate",
      () => this.#elections.every(isAtRest),
      300_000,
    );
  }

  *check(): Generator<string> {
    const { sim, journal } = this.#stage;
    for (const { processes, number } of sim.machines) {
      for (const pause of processes.flatMap(({ pauses }) => pauses))
        journal.pauses.push({ ...pause, process: number });
    }
    yield* checkExclusion(journal);
    for (const election of this.#elections) {
      yield* election.checkRuns();
      sim.count("throws", election.candidates.flatMap(({ throws }) => throws).length);
    }
    sim.count("holdings", journal.holdings.size);
  }

  #add(name: string, conduct: Conduct): Machine {
    const stage = this.#stage;
    const { sim, journal } = stage;
    return sim.addMachine({
      name,
      ...(conduct.isInCrashLoop && { isSpared: true, keepsIdentity: false }),
      program: (process) => {
        const own = this.#elections.map((election) => {
          const candidate = new Candidate(stage, process, election.name, conduct);
          election.candidates.push(candidate);
          return candidate;
        });
        return {
          ended: (isCrash) => {
            journal.exited(process.machine.number, sim.now, isCrash);
            for (const candidate of own) candidate.exited();
          },
        };
      },
    });
  }

  async #crashInLoop(): Promise<void> {
    const { sim } = this.#stage;
    const machine = this.#add("crashing candidate", { spreads: true, isInCrashLoop: true });
    for (await machine.start(); ; await machine.restart("killed", this.#dice.between(0, 1_000)))
      await sim.sleep(this.#dice.between(500, 19_000));
  }

  async #watch(): Promise<void> {
    const { sim } = this.#stage;
    for (; ; await sim.sleep(250)) {
      for (const election of this.#elections)
        for (const problem of election.checkNow()) sim.violation(problem);
    }
  }
}
