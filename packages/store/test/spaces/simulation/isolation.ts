import { isMosaikError } from "@mosaik/primitives";
import { sleep } from "@mosaik/primitives/internal";
import type { Machine, Process, Simulation, Workload, WorkloadRun } from "@mosaik/simulator";
import { defineMap, defineQueue } from "mosaik";
import { z } from "zod";
import { isolationBugs } from "./planted-bugs.ts";

const harms = ["kill", "isolate", "pause", "slow-disk", "full", "flood"] as const;
const latencyMsMax = 8;
/** The longest that a call to the healthy space may take, in milliseconds. A job needs three calls, one after the other. */
const callMsMax = 20 * latencyMsMax;
/** The harm lasts for longer than any request, lease or connection waits. */
const stormMs = 25_000;

interface Plan {
  /** What happens to the harmed space. The first four hit a majority of its data nodes, or all of them. */
  readonly harm: (typeof harms)[number];
  readonly harmed: string;
  readonly healthy: string;
}

/**
 * One space is in trouble while a process works on two. Its calls to the healthy space must neither fail nor take longer, its
 * worker and its watch there must go on, and it must keep its lock there. The same holds for a process that starts meanwhile.
 */
export const isolation: Workload<Plan> = {
  name: "isolation",
  plan: (dice, seed) => {
    const [harmed = "", healthy = ""] = dice.sample(["default", "other"], 2);
    return { harm: harms[seed % harms.length] ?? "kill", harmed, healthy };
  },
  conditions: () => ({ spaces: ["default", "other"], latencyMsMax, stormMs }),
  plantedBugs: isolationBugs,
  create: (sim, plan) => new IsolationRun(sim, plan),
};

function define(space: string) {
  return {
    Texts: defineMap(`texts-of-${space}`, { schema: z.string(), space }),
    Jobs: defineQueue(`jobs-of-${space}`, { schema: z.number(), space }),
    /** A client opens one of these in each round, so that it also has to find collections while the harm is fresh. */
    archives: Array.from({ length: 20 }, (_, at) =>
      defineMap(`archive-${at}-of-${space}`, { schema: z.string(), space }),
    ),
  };
}

class IsolationRun implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #plan: Plan;
  readonly #early: Machine;
  readonly #late: Machine;

  constructor(sim: Simulation, plan: Plan) {
    this.#sim = sim;
    this.#plan = plan;
    this.#early = sim.addMachine({ name: "early client" });
    this.#late = sim.addMachine({ name: "late client" });
    if (plan.harm === "full")
      for (const dataNode of sim.dataNodesOf(plan.harmed)) dataNode.quotaBytes = 1_048_576;
  }

  async start(): Promise<void> {
    await this.#sim.untilSettled();
    const { node } = await started(this.#early);
    for (const space of this.#sim.conditions.spaces) {
      const { Texts, Jobs } = define(space);
      await (await node.open(Texts)).set("first", "");
      await (await node.open(Jobs)).add(0);
    }
    const archivist = await started(this.#sim.addMachine({ name: "archivist" }));
    for (const Archive of define(this.#plan.healthy).archives)
      await (await archivist.node.open(Archive)).set("first", "");
  }

  async act(): Promise<void> {
    const sim = this.#sim;
    const play = async (machine: Machine, afterMs: number): Promise<void> => {
      await sim.sleep(afterMs);
      const process = await started(machine);
      void this.#useHarmed(process);
      await this.#useHealthy(process);
    };
    const lateMs = Math.min(8_000, sim.conditions.stormMs / 3);
    await Promise.all([play(this.#early, 0), this.#harm(), play(this.#late, lateMs)]);
  }

  /** The harmed space works again. */
  async settle(): Promise<void> {
    const { node } = await started(this.#early);
    await (await node.open(define(this.#plan.harmed).Texts)).delete("first");
  }

  /** Violations are reported when they happen. */
  check(): string[] {
    return [];
  }

  async #harm(): Promise<void> {
    const sim = this.#sim;
    const { harm, harmed } = this.#plan;
    if (harm === "full" || harm === "flood") return; // the clients see to that
    await sim.sleep(2_000);
    const dice = sim.dice("harm");
    const victims = dice.sample(sim.dataNodesOf(harmed), dice.between(2, 3));
    await Promise.all(victims.map((victim) => sim.inflict(harm, { victim, ms: stormMs })));
  }

  /** Fills whatever the client has for waiting calls, with writes, reads, jobs and a lock. */
  async #useHarmed({ node, clock, dice }: Process): Promise<void> {
    const sim = this.#sim;
    const { harm, harmed: space } = this.#plan;
    const { Texts, Jobs } = define(space);
    const failed = (error: unknown): undefined => {
      if (!isMosaikError(error)) throw error;
      sim.count(error.code);
    };
    node.open(Jobs).then((jobs) => jobs.work(() => sleep(clock, 500)), failed);
    const text = "x".repeat(harm === "flood" ? 100_000 : 20_000);
    for (let round = 0; sim.isStormy; round++, await sleep(clock, dice.between(500, 1_500))) {
      node.lock("door", { space, waitMs: 500 }).then((lock) => lock.release(), failed);
      node
        .open(Jobs)
        .then((jobs) => jobs.add(round))
        .catch(failed);
      for (let at = 0; at < (harm === "flood" ? 60 : 15); at++) {
        const key = harm === "full" ? `${round}.${at}` : `${at % 4}`;
        node
          .open(Texts)
          .then((texts) => Promise.all([texts.set(key, text), texts.has(key)]))
          .catch(failed);
      }
    }
  }

  async #useHealthy({ node, machine, clock, dice }: Process): Promise<void> {
    const sim = this.#sim;
    const space = this.#plan.healthy;
    const { Texts, Jobs, archives } = define(space);
    const timed = async <Value>(what: string, call: () => Promise<Value>, msMax = callMsMax) => {
      const overdue = clock.after(msMax, () =>
        sim.violation(`${what} of the ${machine.name} takes more than ${msMax} ms in ${space}`),
      );
      sim.count("healthyCalls");
      return call().finally(() => overdue.cancel());
    };
    // A node that has just started has to meet the data nodes first.
    const texts = await timed("open", () => node.open(Texts), 2_000);
    const jobs = await timed("open", () => node.open(Jobs));
    const lock = await timed("a lock", () => node.lock(machine.name, { space }), 2 * callMsMax);
    jobs.work((value) => value);
    const watch = texts.watch({ key: machine.name })[Symbol.asyncIterator]();
    await texts.get(machine.name);
    for (let round = 0; sim.isStormy; round++, await sleep(clock, dice.between(50, 400))) {
      await timed("a watched write", () =>
        Promise.all([watch.next(), texts.set(machine.name, `${round}`)]),
      );
      const Archive = archives[round];
      if (Archive !== undefined) await timed("open", () => node.open(Archive));
      await timed("a read", () => texts.get(machine.name));
      await timed("a job", async () => jobs.waitFor(await jobs.add(round)), 3 * callMsMax);
      await timed("a transaction", () =>
        node.transaction((tx) => tx.open(Texts).set("fence", machine.name), { lock }),
      );
    }
  }
}

async function started(machine: Machine): Promise<Process> {
  await machine.start();
  return machine.runningProcess;
}
