import {
  type Dice,
  type Machine,
  recoveryMs,
  type Simulation,
  type Workload,
  type WorkloadRun,
} from "@mosaik/simulator";
import { App } from "./app.ts";
import { nameOf, peerOf, wrongAnswers } from "./model.ts";
import { names } from "./names.ts";
import { changes, type Plan, planOf, roles, type Trial } from "./plan.ts";
import { plantedBugs } from "./planted-bugs.ts";

/** The time in which a change must have reached every node of a calm network, in milliseconds. */
const promptMs = 5_000;

/**
 * Changes hundreds of offers on nodes with full and partial catalogs, during partitions, pauses and restarts. After the
 * storm, and after each of a series of single trials, every node must have the right answers.
 */
export const offers: Workload<Plan> = {
  name: "offers",
  plan: planOf,
  conditions: ({ faults }) => ({
    dataNodes: 0,
    isDurable: false,
    faults,
    faultEveryMs: 1_500,
    stormMs: 8_000,
  }),
  plantedBugs,
  create: (sim, plan, dice) => new Story(sim, plan, dice),
};

class Story implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #plan: Plan;
  readonly #dice: Dice;
  readonly #machines: readonly Machine[];
  /** The applications of all processes so far. */
  readonly #apps: App[] = [];
  #round = 0;

  constructor(sim: Simulation, plan: Plan, dice: Dice) {
    this.#sim = sim;
    this.#plan = plan;
    this.#dice = dice;
    this.#machines = plan.machines.map((machine, at) =>
      sim.addMachine({
        name: `${machine.catalog} node ${at}`,
        keepsIdentity: machine.keepsIdentity,
        options: { catalog: machine.catalog },
        program: (process) => void this.#apps.push(new App(process, machine)),
      }),
    );
  }

  get #active(): App[] {
    return this.#apps.filter(({ isActive }) => isActive);
  }

  async start(): Promise<void> {
    for (const machine of this.#machines) await machine.start();
    await this.#judge("the start", recoveryMs);
  }

  async act(): Promise<void> {
    const dice = this.#dice;
    do {
      await this.#sim.sleep(dice.between(0, dice.pick([20, 400])));
      for (const app of dice.sample(this.#active, 1))
        app.change(dice.chance(0.6) ? "single" : dice.pick(changes));
    } while (this.#sim.isStormy);
  }

  async settle(): Promise<void> {
    await this.#recover("the storm");
    for (const trial of this.#plan.trials) await this.#try(trial, this.#dice.pick(this.#active));
  }

  check(): string[] {
    for (const app of this.#apps) this.#sim.count("changedOffers", app.changedOffers);
    return [];
  }

  async #try(trial: Trial, app: App): Promise<void> {
    const sim = this.#sim;
    const dice = this.#dice;
    const { machine } = app.process;
    const what = `the trial "${trial}" on ${machine.name}`;
    sim.trace(`${what} begins`);
    for (const each of this.#active) each.awaitFunctions();
    switch (trial) {
      case "changes-while-cut-off":
      case "changes-while-paused": {
        // The fault is too short for anybody to be removed from a catalog, which would make its peers start afresh.
        const isPause = trial === "changes-while-paused";
        const victim = isPause ? dice.pick(this.#machines.filter((it) => it !== machine)) : machine;
        const fault = sim.inflict(isPause ? "pause" : "isolate", { victim, ms: 1_200 });
        const role = dice.pick(roles);
        for (const change of ["single", "burst", "offer-again", "single"] as const) {
          app.change(change, role);
          await sim.sleep(dice.between(0, 250));
        }
        await fault;
        return await this.#recover(what);
      }
      case "restart":
        // The second process and the third have made the same number of changes, but offer different names.
        for (let left = 2; left > 0; left--) {
          await sim.inflict("kill", { victim: machine, ms: 0 });
          await this.#recover(what);
        }
        return;
      default:
        app.change(trial);
        await this.#judge(what, promptMs);
        return await this.#use(what);
    }
  }

  async #recover(after: string): Promise<void> {
    await this.#sim.untilCalm();
    await this.#judge(after, recoveryMs);
    await this.#use(after);
  }

  /** Waits until no node has a wrong answer. */
  async #judge(after: string, withinMs: number): Promise<void> {
    const endMs = this.#sim.now + withinMs;
    for (;;) {
      await this.#sim.sleep(500);
      const [wrong] = wrongAnswers(this.#active);
      if (wrong === undefined) return this.#sim.count("checks");
      if (this.#sim.now >= endMs)
        return await this.#fail(`${withinMs} ms after ${after}, ${wrong}`);
    }
  }

  async #use(after: string): Promise<void> {
    await Promise.all([this.#publish(after), this.#call(after)]);
  }

  /** Each topic has one publisher throughout, which therefore has to follow the changes of its subscribers. */
  async #publish(after: string): Promise<void> {
    const round = ++this.#round;
    const apps = this.#active;
    await Promise.all(
      names.map((name) => {
        const publisher = this.#machines[name.number % 2 === 0 ? 0 : 2]?.process;
        return publisher?.node.topics.publish(name.topic, "round", round);
      }),
    );
    const expected = apps.flatMap((app) =>
      names.filter((name) => app.has("subscriber", name)).map((name) => ({ app, name })),
    );
    const findMissing = () => expected.find(({ app, name }) => app.received.get(name) !== round);
    await this.#sim.until(() => findMissing() === undefined, promptMs);
    const missing = findMissing();
    if (missing === undefined) return this.#sim.count("delivered", expected.length);
    const { app, name } = missing;
    await this.#fail(`after ${after}, a message of ${name.topic.name} has missed ${nameOf(app)}`);
  }

  async #call(after: string): Promise<void> {
    const apps = this.#active;
    const calls = apps.flatMap((app) =>
      app.watched.slice(0, 10).map(async (name) => {
        const handlers = apps.filter((other) => other.has("handler", name)).map(peerOf);
        if (handlers.length === 0) return;
        const answer = await app.process.node.functions.call(name.function, null).catch(String);
        if (handlers.some((peer) => peer === answer)) return this.#sim.count("calls");
        const call = `a call of ${name.function.name} from ${nameOf(app)}`;
        await this.#fail(`after ${after}, ${call} has reached none of its handlers: ${answer}`);
      }),
    );
    await Promise.all(calls);
  }

  /** Ends the run, so the promise never settles. */
  #fail(violation: string): Promise<never> {
    this.#sim.violation(violation);
    return new Promise(() => {});
  }
}
