// Clients append rising numbers to lists without waiting for the answers, while the budget of an entry is so small that
// most frames are cut short. In the end, each list must hold what its client was told, in the order of the calls.
import type { Machine, Simulation, Workload, WorkloadRun } from "@mosaik/simulator";
import { defineList, isMosaikError } from "mosaik";
import { z } from "zod";
import { budgets } from "../../../src/config.ts";
import { plantedBudgetBugs } from "./planted-bugs.ts";

/** What a seed does. */
interface Plan {
  /** A push costs about ten units. */
  readonly entryBudget: number;
  readonly isDurable: boolean;
}

/** The order of each client's writes when they are deferred. */
export const smallBudgets: Workload<Plan> = {
  name: "budgets",
  plan: (dice, seed) => ({ entryBudget: dice.between(1, 40), isDurable: seed % 4 !== 0 }),
  conditions: ({ isDurable }) => ({
    isDurable,
    snapshotEntries: 100,
    faults: [
      "isolate-client",
      "isolate-leader",
      "lossy",
      "pause-leader",
      "transfer",
      ...(isDurable ? (["kill-leader", "power-loss"] as const) : []),
    ],
  }),
  limits: ({ entryBudget }) => [[budgets, { entry: entryBudget }]],
  plantedBugs: plantedBudgetBugs,
  create: (sim) => new BudgetRun(sim),
};

type Outcome = "applied" | "failed" | "unknown";

class BudgetRun implements WorkloadRun {
  readonly #sim: Simulation;
  /** For each client, what it was told about each of its numbers. */
  readonly #outcomes = new Map<Machine, Outcome[]>();

  constructor(sim: Simulation) {
    this.#sim = sim;
    for (const number of [1, 2, 3])
      this.#outcomes.set(sim.addMachine({ name: `appender-${number}` }), []);
  }

  async start(): Promise<void> {
    for (const machine of this.#outcomes.keys()) await machine.start();
    for (const machine of this.#outcomes.keys()) await listOf(machine);
  }

  async act(): Promise<void> {
    await Promise.all(
      [...this.#outcomes].map(([machine, outcomes]) => this.#append(machine, outcomes)),
    );
  }

  async settle(): Promise<void> {
    const sim = this.#sim;
    for (const [machine, outcomes] of this.#outcomes) {
      const stored: number[] = [];
      for await (const number of (await listOf(machine)).values()) {
        const last = stored.at(-1) ?? -1;
        if (number <= last) sim.violation(`${machine.name} has ${number} after ${last}`);
        stored.push(number);
      }
      for (const [number, outcome] of outcomes.entries()) {
        sim.count(outcome);
        if (outcome !== "unknown" && stored.includes(number) !== (outcome === "applied"))
          sim.violation(`${machine.name} was wrongly told "${outcome}" for ${number}`);
      }
    }
  }

  check(): string[] {
    return [];
  }

  /** Appends until the storm is over or the process has died. A later process would have an order of its own. */
  async #append(machine: Machine, outcomes: Outcome[]): Promise<void> {
    const process = machine.runningProcess;
    const { dice } = process;
    const isAlive = (): boolean => machine.process === process;
    const opening = listOf(machine);
    let pending = 0;
    const push = async (): Promise<void> => {
      const number = outcomes.push("unknown") - 1;
      pending++;
      outcomes[number] = await opening
        .then((list) => list.push(number))
        .then((): Outcome => "applied", outcomeOf);
      pending--;
    };
    while (this.#sim.isStormy && isAlive()) {
      for (let frames = dice.between(1, 4); frames > 0; frames--) {
        for (let writes = dice.between(3, 12); writes > 0; writes--) void push();
        await this.#sim.sleep(dice.between(1, 5));
      }
      while (pending > 0 && isAlive()) await this.#sim.sleep(10);
    }
  }
}

function outcomeOf(error: unknown): Outcome {
  return isMosaikError(error, "UNKNOWN_OUTCOME") ? "unknown" : "failed";
}

function listOf(machine: Machine) {
  return machine.runningProcess.node.open(defineList(machine.name, { schema: z.number() }));
}
