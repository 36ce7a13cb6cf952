import type { Dice, Machine, Process, Simulation, Workload, WorkloadRun } from "@mosaik/simulator";
import { Client, Sequencer, type Stage, tolerate } from "./app.ts";
import type { Journal, Run } from "./journal.ts";
import { judge } from "./model.ts";
import { drawPlan, type EpisodeName, type Plan } from "./plan.ts";
import { plantedBugs } from "./planted-bugs.ts";

/** A task that is delayed by up to this long still ends in the five seconds that a hand-over waits, in milliseconds. */
const timelyDelayMsMax = 4_000;

/**
 * Three nodes take turns to serve a function, work a queue and commit blocks, with `lead` in odd seeds and with `elect`
 * in even seeds. In the storm, work also hangs or is too slow. Episodes in a calm cluster then measure each hand-over.
 */
export const leaders: Workload<Plan> = {
  name: "leaders",
  plan: drawPlan,
  conditions: ({ faults }) => ({
    dataNodes: 1,
    latencyMsMax: 1,
    faults,
    faultEveryMs: 3_000,
    stormMs: 20_000,
  }),
  plantedBugs,
  create: (sim, plan, dice) => new Leaders(sim, plan, dice),
};

class Leaders implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #dice: Dice;
  readonly #stage: Stage;
  readonly #journal: Journal = { runs: [], tasks: [], calls: [], episodes: [], log: [] };
  readonly #machines: readonly Machine[];
  readonly #clientMachine: Machine;
  readonly #sequencers = new Map<Process | undefined, Sequencer>();
  #client: Client | undefined;

  constructor(sim: Simulation, plan: Plan, dice: Dice) {
    this.#sim = sim;
    this.#dice = dice;
    this.#stage = { sim, plan, journal: this.#journal, delayMsMax: 0, hasLoad: true };
    const program = (process: Process): Sequencer => {
      const sequencer = new Sequencer(this.#stage, process);
      this.#sequencers.set(process, sequencer);
      return sequencer;
    };
    const identity = plan.kind === "lead" ? { keepsIdentity: true } : {};
    this.#machines = [0, 1, 2].map((slot) =>
      sim.addMachine({ name: `sequencer ${slot}`, program, ...identity }),
    );
    this.#clientMachine = sim.addMachine({
      name: "client",
      isSpared: true,
      program: (process) => {
        this.#client = new Client(this.#stage, process);
        return {};
      },
    });
  }

  async start(): Promise<void> {
    for (const machine of [...this.#machines, this.#clientMachine]) await machine.start();
    await this.#untilAtRest();
  }

  /** Aims faults at the leader, beside the random faults. They may meet each other, and work may take any time. */
  async act(): Promise<void> {
    const [sim, dice] = [this.#sim, this.#dice];
    using _latency = sim.degradeNetwork({ latencyMs: [1, dice.pick([1, 10, 40])] });
    const hangs: Promise<void>[] = [];
    for (await sim.sleep(500); sim.isStormy; await sim.sleep(dice.between(500, 4_000))) {
      this.#stage.delayMsMax = dice.pick([0, 1_000, 9_000]);
      const leader = this.#sequencers.get(this.#leader?.process);
      if (leader === undefined) continue;
      const victim = leader.process.machine;
      const ms = dice.between(1_000, 8_000);
      if (dice.chance(0.3)) {
        const hang = leader.hang();
        hangs.push(sim.sleep(2 * ms).then(() => hang[Symbol.dispose]()));
      }
      const harm = dice.pick(["pause", "isolate", "restart", "kill", "transfer"]);
      if (harm === "transfer") this.#transfer(dice.pick(this.#machines)).catch(tolerate);
      else void sim.inflict(harm, { victim, ms });
    }
    this.#stage.delayMsMax = 0;
    await Promise.all(hangs);
  }

  async settle(): Promise<void> {
    const sim = this.#sim;
    await sim.untilCalm();
    const calmAt = sim.now;
    await sim.expect("the slow work of the storm has ended", () =>
      this.#journal.tasks.every(({ from, to }) => from > calmAt || to < Infinity),
    );
    for (const name of this.#stage.plan.episodes) {
      await this.#untilAtRest();
      const episode = { name, from: sim.now, to: Infinity };
      this.#journal.episodes.push(episode);
      sim.trace(`episode: ${name}`);
      await this.#play(name);
      await this.#untilAtRest();
      episode.to = sim.now;
    }
    this.#stage.hasLoad = false;
    await sim.expect("all calls have ended", () =>
      this.#journal.calls.every(({ to }) => to < Infinity),
    );
    this.#journal.log = (await this.#leadingSequencer().office?.readLog()) ?? [];
  }

  check(): Iterable<string> {
    const { runs, calls, log } = this.#journal;
    this.#sim.count("runs", runs.length);
    this.#sim.count("commits", log.length);
    this.#sim.count("repeatedCalls", calls.filter(({ attempts }) => attempts > 1).length);
    return judge(this.#journal);
  }

  async #play(name: EpisodeName): Promise<void> {
    const [sim, dice] = [this.#sim, this.#dice];
    const leader = this.#leadingSequencer();
    const { machine } = leader.process;
    switch (name) {
      case "deploy":
        for (const next of dice.sample(this.#machines, 3)) await this.#deploy(next);
        return;
      case "withdrawal":
        await this.#beginSlowWork();
        return leader.withdraw(dice.between(0, 1_000));
      case "transfer":
        await this.#beginSlowWork();
        return this.#transfer(dice.pick(this.#machines.filter((other) => other !== machine)));
      case "crash":
        await this.#beginSlowWork();
        return sim.inflict("kill", { victim: machine, ms: dice.between(3_000, 6_000) });
      case "pause":
        return this.#untilReplaced(machine.pause());
      case "partition":
        return this.#untilReplaced(sim.network.partition([machine.peer]));
      case "hang":
        return this.#hang(leader);
    }
  }

  async #deploy(machine: Machine): Promise<void> {
    if (machine === this.#leader?.process.machine) {
      await this.#beginSlowWork();
      this.#leadingSequencer().beginReport(this.#dice.between(2_000, 7_000));
      await this.#sim.sleep(10);
    }
    await machine.restart("close", this.#dice.between(0, 1_000));
    await this.#untilAtRest();
  }

  /** Asks the leader, another member or the observer. It does nothing in an election. */
  async #transfer(target: Machine): Promise<void> {
    const members = this.#machines.map(({ process }) => this.#sequencers.get(process)?.office);
    await this.#dice.pick([...members, this.#client])?.group?.transferLeadership(target.peer);
  }

  /** Replaces a leader whose function hangs, and then makes its node the first choice for the next leadership. */
  async #hang(hung: Sequencer): Promise<void> {
    const sim = this.#sim;
    const { machine } = hung.process;
    using _hang = hung.hang();
    await sim.sleep(500);
    await this.#untilReplaced(sim.network.partition([machine.peer]));
    await this.#untilAtRest();
    if (this.#stage.plan.kind === "lead") await this.#transfer(machine);
    else {
      // In an election, candidates lead in the order of their arrival.
      const others = this.#machines.filter((other) => other !== machine);
      const waiting = others.find(({ process }) => process !== this.#leader?.process);
      await this.#sequencers.get(waiting?.process)?.withdraw(1_000);
      await this.#leadingSequencer().withdraw(0);
    }
    await sim.until(() => this.#leader !== undefined, 10_000);
  }

  /** Keeps some harm in place until the leader has a successor, and for a while longer. */
  async #untilReplaced(harm: Disposable): Promise<void> {
    using _harm = harm;
    const { runs } = this.#journal;
    const { length } = runs;
    await this.#sim.expect("the leader has a successor", () => runs.length > length);
    await this.#sim.sleep(this.#dice.between(0, 4_000));
  }

  /** Lets the leader begin some slow tasks of each kind. */
  async #beginSlowWork(): Promise<void> {
    this.#stage.delayMsMax = this.#dice.pick([0, 1_000, timelyDelayMsMax]);
    await this.#sim.sleep(this.#dice.between(300, 600));
    this.#stage.delayMsMax = 0;
  }

  /** The latest run, unless it has been told to stop or its process is gone. */
  get #leader(): Run | undefined {
    const run = this.#journal.runs.at(-1);
    return run?.abortedAt === Infinity && run.endedAt === Infinity ? run : undefined;
  }

  #leadingSequencer(): Sequencer {
    const sequencer = this.#sequencers.get(this.#leader?.process);
    if (sequencer === undefined) throw new Error("nobody leads a cluster that was at rest");
    return sequencer;
  }

  /** Waits until all nodes could take over, and the leader has no backlog of calls. */
  async #untilAtRest(): Promise<void> {
    const sim = this.#sim;
    const { calls } = this.#journal;
    // A candidate cannot tell whether it stands, so it gets a second for that.
    await sim.sleep(1_000);
    await sim.expect(
      "a leader works, and the others are ready",
      () =>
        (this.#leader?.startedAt ?? sim.now) < sim.now - 1_000 &&
        this.#machines.every(({ process }) => this.#sequencers.get(process)?.office?.isReady) &&
        calls.every(({ from, to }) => to < Infinity || from > sim.now - 100),
    );
  }
}
