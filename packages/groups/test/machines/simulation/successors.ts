import type { Participation } from "@mosaik/groups";
import type { Machine, Simulation } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";
import type { Bank } from "./releases.ts";

/**
 * Moves the leadership after the storm, when no fault can explain who leads.
 *
 * 1. If the work of all leaders fails, every normal voter gets its turn, of at least 30 seconds, and reports a problem.
 * 2. Neither a failing nor a closing leader prefers a reluctant member to a normal voter.
 * 3. A reluctant leader hands over once a normal voter is back.
 */
export class Successors {
  readonly #sim: Simulation;
  readonly #plan: Plan;
  readonly #machines: readonly Machine[];
  readonly #bankOf: (machine: Machine) => Bank | undefined;
  readonly #reluctant: Machine | undefined;
  readonly #normal: readonly Machine[];

  constructor(
    sim: Simulation,
    plan: Plan,
    machines: readonly Machine[],
    bankOf: (machine: Machine) => Bank | undefined,
  ) {
    this.#sim = sim;
    this.#plan = plan;
    this.#machines = machines;
    this.#bankOf = bankOf;
    this.#reluctant = plan.succession === "reluctant" ? machines[0] : undefined;
    this.#normal = machines.filter((machine) => machine !== this.#reluctant);
  }

  optionsOf(machine: Machine): { participation?: Participation } {
    return machine === this.#reluctant ? { participation: "reluctant" } : {};
  }

  async settle(): Promise<void> {
    if (this.#plan.succession === undefined) return;
    await this.#untilNormal();
    const reluctant = this.#reluctant && this.#bankOf(this.#reluctant);
    const watching = reluctant?.status.subscribe(({ role }) => {
      if (role === "leader") this.#sim.violation("the reluctant member was chosen to lead");
    });
    await this.#failEverywhere();
    if (watching === undefined) return;
    for (const _ of this.#normal) {
      await this.#leader?.restart("close", 1_000);
      await this.#untilNormal();
    }
    watching[Symbol.dispose]();
    await this.#leaveOnlyReluctant();
  }

  get #leader(): Machine | undefined {
    return this.#normal.find((machine) => this.#bankOf(machine)?.status.value.isLeader);
  }

  #untilNormal(): Promise<void> {
    const isSettled = (machine: Machine) => this.#bankOf(machine)?.status.value.settled;
    const holds = () => this.#leader !== undefined && this.#machines.every(isSettled);
    return this.#sim.expect("a normal voter leads", holds, 120_000);
  }

  async #failEverywhere(): Promise<void> {
    const sim = this.#sim;
    const stop = new AbortController();
    const turns: { machine: Machine; token: number; atMs: number }[] = [];
    for (const machine of this.#machines) {
      const fail = ({ token }: { token: number }): never => {
        if (turns.at(-1)?.token !== token) turns.push({ machine, token, atMs: sim.now });
        throw new Error("the leader's work has failed");
      };
      void this.#bankOf(machine)?.lead(fail, { signal: stop.signal });
    }
    const { length } = this.#normal;
    await sim.expect(
      "each failing leader has given way",
      () => turns.length > length,
      length * 50_000,
    );
    for (const [index, { machine, atMs }] of turns.entries()) {
      const next = turns[index + 1];
      // The margin allows for clocks that run fast.
      if (next && next.atMs - atMs < 29_000) sim.violation(`${machine.name} gave way too early`);
    }
    for (const machine of this.#normal) {
      const problems = machine.process?.node.status.value.problems ?? [];
      if (!turns.slice(1).some((turn) => turn.machine === machine))
        sim.violation(`${machine.name} did not get its turn`);
      else if (!problems.some(({ name }) => name === "handler.failing"))
        sim.violation(`${machine.name} does not report its failing work`);
    }
    stop.abort();
    sim.count("failingLeaders", length);
  }

  /** Closes the normal voters, with the leader last, so that it has no other successor. */
  async #leaveOnlyReluctant(): Promise<void> {
    const leader = this.#leader;
    void (this.#reluctant && this.#bankOf(this.#reluctant))?.lead(() =>
      this.#sim.count("reluctantLeaders"),
    );
    for (const machine of this.#normal) if (machine !== leader) await machine.stop();
    await leader?.stop();
    await Promise.all(this.#normal.map((machine) => machine.start()));
    await this.#untilNormal();
  }
}
