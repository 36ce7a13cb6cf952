import type { FaultName, Machine, Simulation, Workload, WorkloadRun } from "@mosaik/simulator";
import { isChecking } from "mosaik/internal";
import { healthHandler, type NetworkWatch, watchNetwork } from "mosaik/operations";
import { addImpostor, admitGuests, madeUpSpace } from "./impostor.ts";
import { OutagesRun } from "./outages.ts";
import { plantedBugs } from "./planted-bugs.ts";
import { minute, type Story, stories } from "./stories.ts";

const lookEveryMs = 5_000;
/** How long the verdict may speak of a failover, in milliseconds. */
const failoverMs = minute;

interface Plan {
  /** Whether programs crash and restart, instead of work that stops. */
  readonly hasOutages: boolean;
  /** A short fault of the leader, which must not make the others forget for how long work has stopped. */
  readonly failover: { readonly fault: FaultName; readonly afterMs: number } | undefined;
}

/** Work that stops beside work that waits on purpose, while an operator watches the verdict and the probes. */
export const verdict: Workload<Plan> = {
  name: "verdict",
  plan: (dice, seed) => ({
    hasOutages: seed % 3 === 0,
    failover:
      seed % 2 === 1 || seed % 3 === 0
        ? undefined
        : {
            fault: dice.pick(["kill-leader", "pause-leader", "isolate-leader"]),
            afterMs: dice.between(minute, 4 * minute),
          },
  }),
  conditions: ({ failover, hasOutages }) =>
    hasOutages
      ? { dataNodes: 1, isDurable: true }
      : { dataNodes: failover ? 3 : 1, admit: admitGuests },
  plantedBugs,
  create: (sim, plan) => (plan.hasOutages ? new OutagesRun(sim) : new VerdictRun(sim, plan)),
};

class VerdictRun implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #plan: Plan;
  readonly #application: Machine;
  readonly #operator: Machine;
  readonly #impostor: Machine;
  readonly #fixed = Promise.withResolvers<void>();
  /** The titles that the stories have given cause for, with the time from which the verdict must have each. */
  readonly #due = new Map<string, number>();
  #isFixed = false;
  #calmFrom = 0;

  constructor(sim: Simulation, plan: Plan) {
    this.#sim = sim;
    this.#plan = plan;
    this.#application = sim.addMachine({ name: "application" });
    this.#operator = sim.addMachine({ name: "operator" });
    this.#impostor = addImpostor(sim);
  }

  async start(): Promise<void> {
    await Promise.all([this.#application.start(), this.#operator.start(), this.#impostor.start()]);
  }

  async act(): Promise<void> {
    const sim = this.#sim;
    const { node } = this.#operator.runningProcess;
    using watch = watchNetwork(node, { everyMs: lookEveryMs });
    await watch.settle();
    await Promise.all(Object.entries(stories).map(([name, story]) => this.#play(name, story)));
    void this.#failOver();
    for (const endMs = Math.max(...this.#due.values()); sim.now < endMs; ) {
      const alarms = await this.#look(watch);
      for (const [title, dueMs] of this.#due) {
        if (sim.now >= dueMs && !alarms.includes(title))
          sim.violation(`work has stopped, but the verdict lacks "${title}"`);
      }
    }

    this.#isFixed = true;
    this.#fixed.resolve();
    // The next attempt may be two minutes away.
    for (const endMs = sim.now + 3 * minute; watch.assess().state !== "healthy"; ) {
      const alarms = await this.#look(watch);
      if (sim.now > endMs) return sim.violation(`work goes on, but the verdict has: ${alarms}`);
    }
  }

  async settle(): Promise<void> {}

  /** Every verdict was judged when it was given. */
  check(): string[] {
    return [];
  }

  async #play(name: string, { alarm, play }: Story): Promise<void> {
    const sim = this.#sim;
    const { node, dice } = this.#application.runningProcess;
    await sim.sleep(dice.between(0, 10_000));
    if (alarm !== undefined) this.#due.set(alarm.title, sim.now + alarm.withinMs);
    await play({
      node,
      name,
      fixed: this.#fixed.promise,
      callProvider: () => {
        if (!this.#isFixed) throw new Error("wrong API key");
      },
      sleep: (ms) => sim.sleep(ms),
    });
  }

  async #failOver(): Promise<void> {
    const { failover } = this.#plan;
    if (failover === undefined) return;
    await this.#sim.sleep(failover.afterMs);
    this.#calmFrom = this.#sim.now + failoverMs;
    await this.#sim.inflict(failover.fault, { ms: 3_000 });
  }

  /** Checks that the next verdict has no false alarm and that no probe fails, and returns the titles of its alarms. */
  async #look(watch: NetworkWatch): Promise<string[]> {
    const sim = this.#sim;
    await sim.sleep(lookEveryMs);
    const isCalm = sim.now >= this.#calmFrom;
    const health = watch.assess();
    if (isCalm && isChecking(health)) sim.violation("every node runs, but the verdict is checking");
    const alarms = health.problems.filter(({ severity }) => severity !== "notice");
    if (alarms.some(({ title }) => title.includes(madeUpSpace)))
      sim.violation("the verdict believes a peer that may not keep data");
    for (const { title, subject } of alarms) {
      const isOfWork = subject.kind === "queue" || subject.kind === "log";
      if ((isCalm || isOfWork) && !this.#due.has(title)) sim.violation(`false alarm: ${title}`);
    }
    for (const machine of isCalm ? sim.machines : [this.#application]) {
      const probes = healthHandler(machine.runningProcess.node);
      for (const path of ["healthz", "readyz"]) {
        const { ok } = await probes.fetch(new Request(`http://localhost/${path}`));
        if (!ok) sim.violation(`${machine.name} fails /${path}`);
      }
    }
    const titles = alarms.map(({ title }) => title);
    sim.trace(`alarms: ${titles.join("; ")}`);
    return titles;
  }
}
