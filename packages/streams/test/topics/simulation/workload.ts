import { idleNameMs } from "@mosaik/discovery/internal";
import type {
  Dice,
  FaultRecord,
  Machine,
  Simulation,
  Workload,
  WorkloadRun,
} from "@mosaik/simulator";
import { AppProcess, type Stage } from "./app-process.ts";
import { Journal, type Publication } from "./journal.ts";
import { checkTopics, checkWatch } from "./model.ts";
import { type Ending, endings, type Plan, planOf, settings } from "./plan.ts";
import { plantedBugs } from "./planted-bugs.ts";

/** A flood that is not awaited overflows a queue of this size, and a long flood also the room for a burst. */
const tuning = { queueBytes: 4 * 1024 * 1024, burstBytes: 6 * 1024 * 1024 };
/** The faults after which nodes disagree about who can be reached. */
const partialCuts: readonly FaultRecord["name"][] = ["mute", "deafen", "stall"];

/**
 * Runs topics and presence through their public API. Processes publish, subscribe, track and watch while others join,
 * fail and are replaced. What they saw must fit the model.
 */
export const topics: Workload<Plan> = {
  name: "topics",
  plan: planOf,
  conditions: ({ faults }) => ({
    dataNodes: 0,
    isDurable: false,
    faults,
    faultEveryMs: 1_500,
    stormMs: settings.activeMs,
  }),
  plantedBugs,
  create: (sim, plan, dice) => new Story(sim, plan, dice),
};

class Story implements WorkloadRun {
  readonly #stage: Stage;
  /** The latest process of each machine. */
  readonly #processes = new Map<Machine, AppProcess>();
  readonly #over = Promise.withResolvers<void>();

  constructor(sim: Simulation, plan: Plan, dice: Dice) {
    const journal = new Journal(() => sim.now);
    this.#stage = { sim, plan, journal, dice, over: this.#over.promise, isOver: false };
    sim.onFault((fault) => this.#noteFault(fault));
  }

  async start(): Promise<void> {
    const { sim, plan, dice } = this.#stage;
    await sim.untilSettled();
    for (let left = plan.processes; left > 0; left--) await this.#join();
    void this.#patrol();
    // In some seeds, the first calls race with the start of the whole network.
    if (dice.chance(0.7)) await sim.sleep(settings.promptMs + 100);
  }

  async act(): Promise<void> {
    const { sim, plan, dice } = this.#stage;
    let newcomers = plan.newcomers;
    for (const endMs = sim.now + settings.activeMs; sim.now < endMs; ) {
      await sim.sleep(dice.between(0, 160));
      if (plan.endings.length > 0 && dice.chance(0.04)) void this.#replaceOne();
      if (dice.chance(0.06) && newcomers-- > 0) void this.#greet(await this.#join());
      for (const process of this.#someActive(2)) void process.act();
      if (dice.chance(0.1)) void this.#race();
    }
  }

  async settle(): Promise<void> {
    const { plan } = this.#stage;
    await this.#recover();
    if (plan.replacements > 0) await this.#replaceMany();
    await this.#conclude();
    if (plan.lull === "none") return;
    this.#stage.isOver = false;
    await (plan.lull === "all-close" ? this.#comeAndGo() : this.#cutOffSubscriber());
    await this.#conclude();
  }

  /** Everybody stops using the names, and begins again: at once, while they are being released, or afterwards. */
  async #comeAndGo(): Promise<void> {
    const { sim, dice } = this.#stage;
    for (const restMs of [0, idleNameMs - 20, 0, idleNameMs]) {
      await this.#closeAll();
      await sim.sleep(restMs + dice.between(0, dice.pick([5, 60, 1_500])));
      await Promise.all([this.#race(), this.#race(), this.#someActive(1)[0]?.watch(">")]);
      await sim.sleep(2 * settings.promptMs);
      this.#checkWatches(false);
    }
  }

  /** The only subscriber misses messages of publishers that are released before it returns. */
  async #cutOffSubscriber(): Promise<void> {
    const { sim } = this.#stage;
    await this.#closeAll();
    const [subscriber, publisher] = this.#someActive(2);
    if (subscriber === undefined || publisher === undefined) return;
    await subscriber.subscribe("handler", ">");
    await publisher.publishSome();
    await sim.sleep(2 * settings.promptMs);
    const victim = subscriber.facts.machine;
    const isolation = sim.inflict("isolate-client", { victim, ms: 8 * idleNameMs });
    // Until its catalog has dropped the publisher, the subscriber has notices to come anyway.
    await sim.sleep(6 * idleNameMs);
    await publisher.publishSome();
    await isolation;
    await this.#recover();
  }

  async #closeAll(): Promise<void> {
    await Promise.all([...this.#processes.values()].map((process) => process.closeAll()));
  }

  async #conclude(): Promise<void> {
    const { sim, journal } = this.#stage;
    // After all faults, everything must work again.
    const processes = [...this.#processes.values()];
    for (const process of processes) void process.publishSome();

    // The slow readers catch up. Then every watch and every list must show the entries that exist.
    this.#stage.isOver = true;
    this.#over.resolve();
    await sim.sleep(2 * settings.promptMs);
    await Promise.all(processes.map((process) => process.list(">")));
    this.#checkWatches(true);
    const isPending = (it: Publication) => !it.resolved && !it.isRefused && !it.isInDoubt;
    if (journal.publications.some((it) => !it.run.ended && isPending(it)))
      sim.violation("a publish has never resolved");
    // Only now can a message that has not arrived be called lost.
    for (const problem of checkTopics(journal)) sim.violation(problem);
  }

  check(): string[] {
    const { sim, journal } = this.#stage;
    sim.count("published", journal.publications.length);
    sim.count("refusedPublishes", journal.publications.filter((it) => it.isRefused).length);
    for (const { received, missed, unknownLosses } of journal.subscriptions) {
      sim.count("delivered", received.length);
      sim.count("missedMessages", missed);
      sim.count("unknownLosses", unknownLosses.length);
    }
    sim.count("presenceEntries", journal.entries.length);
    sim.count("presenceEvents", journal.presenceEvents);
    sim.count("presenceLists", journal.lists);
    sim.count("endedRuns", journal.runs.filter(({ ended }) => ended !== undefined).length);
    return [];
  }

  async #join(): Promise<AppProcess> {
    const machine = this.#stage.sim.addMachine({
      name: `topics client ${this.#processes.size}`,
      options: { tuning: { topics: tuning } },
      program: (process) => {
        const program = new AppProcess(this.#stage, process);
        this.#processes.set(process.machine, program);
        return program;
      },
    });
    await machine.start();
    return this.#processOn(machine);
  }

  #processOn(machine: Machine): AppProcess {
    const process = this.#processes.get(machine);
    if (process === undefined) throw new Error(`${machine.name} has never started`);
    return process;
  }

  /** The first calls of a new process: before it has joined, or as soon as it has. */
  async #greet(process: AppProcess): Promise<void> {
    const { sim, dice } = this.#stage;
    if (dice.chance(0.5)) {
      while (process.isActive && !process.node.discovery.joined.value) await sim.sleep(5);
    }
    if (!process.isActive) return;
    const roll = dice.next();
    if (roll < 0.4) return process.publishSome();
    if (roll < 0.7) return this.#race(process);
    await (roll < 0.85 ? process.list() : process.track());
  }

  /** One process publishes in the very turn in which another's `subscribe` resolves, and likewise for `track`. */
  async #race(first = this.#someActive(1)[0]): Promise<void> {
    const isTopic = this.#stage.dice.chance(0.7);
    await (isTopic ? first?.subscribe(undefined, ">") : first?.track());
    if (this.#stage.isOver) return;
    for (const second of this.#someActive(2))
      void (isTopic ? second.publishSome() : second.list(">"));
  }

  #someActive(count: number): AppProcess[] {
    const active = [...this.#processes.values()].filter(({ isActive }) => isActive);
    return this.#stage.dice.sample(active, count);
  }

  #noteFault(fault: FaultRecord): void {
    const { name, victim, ms } = fault;
    // The journal knows when its own runs end, and that is no excuse for their successors.
    if (victim && this.#processes.has(victim) && endings.some((ending) => ending === name)) return;
    // A node that cannot reach a peer tells the others, which may then drop that peer too.
    const hitsAll = victim === undefined || (partialCuts.includes(name) && ms > 1_000);
    this.#stage.journal.disturbances.push({ of: hitsAll ? "all" : victim, period: fault });
  }

  /** Ends a process, and returns the next process of its machine. */
  async #replace(process: AppProcess, how: Ending, downMs: number): Promise<AppProcess> {
    const { machine } = process.facts;
    // Its last messages are still in its queues when it ends.
    void process.publishSome();
    await this.#stage.sim.inflict(how, { victim: machine, ms: downMs });
    return this.#processOn(machine);
  }

  async #replaceOne(): Promise<void> {
    const { plan, dice } = this.#stage;
    const [process, survivor] = this.#someActive(2);
    if (process === undefined || survivor === undefined) return;
    const downMs = dice.chance(0.5) ? 0 : dice.between(50, dice.pick([900, 3_500]));
    await this.#greet(await this.#replace(process, dice.pick(plan.endings), downMs));
  }

  /** A long series of crashes and rolling restarts, in which every run is present and watches the others. */
  async #replaceMany(): Promise<void> {
    const { sim, plan, dice } = this.#stage;
    // The first process stays, so that one watch sees the whole series.
    const [first, ...others] = this.#processes.values();
    await first?.watch(">");
    for (let left = plan.replacements; left > 0; left--) {
      const process = this.#processOn(dice.pick(others).facts.machine);
      const successor = await this.#replace(process, dice.pick(endings), dice.between(0, 50));
      await Promise.all([successor.track(), successor.watch(">"), successor.publishSome()]);
      await sim.sleep(dice.between(0, 300));
    }
    await sim.sleep(settings.callMsMax);
  }

  /** Waits until the last fault is no excuse any more. */
  async #recover(): Promise<void> {
    const { sim, journal } = this.#stage;
    const hasLostRuns = journal.runs.some(({ ended }) => ended !== undefined);
    const endsMs = journal.disturbances.map(
      ({ period }) => period.to + settings.recoveryMs - sim.now,
    );
    await sim.sleep(Math.max(hasLostRuns ? settings.callMsMax : 0, ...endsMs) + settings.promptMs);
  }

  async #patrol(): Promise<void> {
    while (!this.#stage.isOver) {
      this.#checkWatches(false);
      await this.#stage.sim.sleep(500);
    }
  }

  #checkWatches(includesSlow: boolean): void {
    const { sim, journal } = this.#stage;
    for (const watch of journal.watches) {
      if (watch.closed || watch.run.ended || (watch.isSlow && !includesSlow)) continue;
      const problem = checkWatch(journal, watch, journal.now());
      if (problem !== undefined) sim.violation(problem);
    }
  }
}
