import type { Dice, Machine, Simulation, Workload, WorkloadRun } from "@mosaik/simulator";
import { playBusyNodes } from "./busy-nodes.ts";
import { playCrowd } from "./crowd.ts";
import { playFanIn } from "./fan-in.ts";
import { type Plan, planOf } from "./plan.ts";
import { plantedBugs } from "./planted-bugs.ts";
import type { Stage } from "./stage.ts";

/** A hub and up to twenty other machines meet with many producers, many consumers or many streams. */
export const fleet: Workload<Plan> = {
  name: "fleet",
  plan: planOf,
  conditions: () => ({ dataNodes: 0, latencyMsMax: 30 }),
  plantedBugs,
  create: (sim, plan, dice) => new FleetRun(sim, plan, dice),
};

class FleetRun implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #plan: Plan;
  readonly #dice: Dice;
  readonly #hub: Machine;
  readonly #fleet: readonly Machine[];

  constructor(sim: Simulation, plan: Plan, dice: Dice) {
    this.#sim = sim;
    this.#plan = plan;
    this.#dice = dice;
    this.#hub = sim.addMachine({ name: "the hub" });
    this.#fleet = Array.from({ length: plan.machines }, (_, at) =>
      sim.addMachine({ name: `machine ${at + 1}` }),
    );
  }

  async start(): Promise<void> {
    for (const machine of [this.#hub, ...this.#fleet]) await machine.start();
  }

  async settle(): Promise<void> {
    const sim = this.#sim;
    for (const [index, round] of this.#plan.rounds.entries()) {
      await sim.untilCalm();
      const name = `${round.kind}-${index}`;
      sim.trace(`${name} begins`);
      const [hub, fleet] = [
        this.#hub.runningProcess,
        this.#fleet.map((machine) => machine.runningProcess),
      ];
      await play({ sim, dice: this.#dice, name, hub, fleet }, round);
    }
  }

  check(): string[] {
    return []; // each round is judged at once
  }
}

function play(stage: Stage, round: Plan["rounds"][number]): Promise<void> {
  switch (round.kind) {
    case "fan-in":
      return playFanIn(stage, round);
    case "crowd":
      return playCrowd(stage, round);
    case "busy-nodes":
      return playBusyNodes(stage, round);
  }
}
