import type { Dice, Machine, Process, Simulation, Workload, WorkloadRun } from "@mosaik/simulator";
import { Client, Sequencer, type Stage, tolerate } from "./app.ts";
import type { Journal, Run } from "./journal.ts";
import { judge } from "./model.ts";
import { drawPlan, type EpisodeName, type Plan, shapes } from "./plan.ts";
import { plantedBugs } from "./planted-bugs.ts";

/** A task that is delayed by up to this long still ends in the five seconds that a hand-over waits, in milliseconds. */
const timelyDelayMsMax = 4_000;
/** How long the function hangs on all nodes, in milliseconds. A leadership that circles would go around twice. */
const standstillMs = 35_000;

/**
 * Three nodes take turns to serve a function, work a queue and commit blocks, with `group.lead` in odd seeds and with
 * `node.lead` in even seeds. In the storm, work also hangs or is too slow. Episodes in a calm cluster then measure each
 * hand-over.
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
  readonly #journal: Journal = {
    runs: [],
    tasks: [],
    calls: [],
    episodes: [],
    standstills: [],
    log: [],
  };
  readonly #machines: readonly Machine[];
  readonly #clientMachine: Machine;
  readonly #sequencers = new Map<Process | undefined, Sequencer>();
  #client: Client | undefined;

  constructor(sim: Simulation, plan: Plan, dice: Dice) {
    this.#sim = sim;
    this.#dice = dice;
    this.#stage = { sim, plan, journal: this.#journal, delayMsMax: 0, shapes, hasLoad: true };
    const program = (process: Process): Sequencer => {
      const sequencer = new Sequencer(this.#stage, process);
      this.#sequencers.set(process, sequencer);
      return sequencer;
    };
    const identity = plan.kind === "group" ? { keepsIdentity: true } : {};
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
      if (name === "hang" || name === "standstill") await this.#useOnlyLoops();
      const episode = { name, from: sim.now, to: Infinity };
      this.#journal.episodes.push(episode);
      sim.trace(`episode: ${name}`);
      await this.#play(name);
      this.#stage.shapes = shapes;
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
    const { runs, tasks, calls, log } = this.#journal;
    this.#sim.count("runs", runs.length);
    this.#sim.count("commits", log.length);
    this.#sim.count("repeatedCalls", calls.filter(({ attempts }) => attempts > 1).length);
    const lateBlocks = tasks.filter(({ kind, to, run }) => kind === "block" && to > run.endedAt);
    this.#sim.count("blocksAfterTheirRun", lateBlocks.length);
    const lateJobs = log.filter(({ token, term = token }) => term > token);
    this.#sim.count("jobsInLaterTerms", lateJobs.length);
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
      case "leave":
        await this.#beginSlowWork();
        return leader.withdraw(dice.between(0, 1_000), "leave");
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
      case "standstill":
        return this.#standStill();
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

  /** Only a function that awaits its blocks can hang, so this replaces a leader of another shape. */
  async #useOnlyLoops(): Promise<void> {
    this.#stage.shapes = ["loop"];
    if (this.#leader?.shape === "loop") return;
    await this.#leadingSequencer().withdraw(0);
    await this.#untilAtRest();
  }

  /** Replaces a leader whose function hangs, and then makes its node the first choice for the next leadership. */
  async #hang(hung: Sequencer): Promise<void> {
    const sim = this.#sim;
    const { machine } = hung.process;
    using _hang = hung.hang();
    await sim.sleep(500);
    await this.#untilReplaced(sim.network.partition([machine.peer]));
    await this.#untilAtRest();
    if (this.#stage.plan.kind === "group") await this.#transfer(machine);
    else {
      // In an election, candidates lead in the order of their arrival.
      const others = this.#machines.filter((other) => other !== machine);
      const waiting = others.find(({ process }) => process !== this.#leader?.process);
      await this.#sequencers.get(waiting?.process)?.withdraw(1_000);
      await this.#leadingSequencer().withdraw(0);
    }
    await sim.until(() => this.#leader !== undefined, 10_000);
  }

  /** Lets the function hang on each node in turn, and watches the nodes for a while before all those runs end. */
  async #standStill(): Promise<void> {
    const sim = this.#sim;
    const first = this.#leadingSequencer().process.machine;
    const others = this.#machines.filter((other) => other !== first);
    this.#stage.hasLoad = false; // it would only pile up
    const hangs: Disposable[] = [];
    for (const next of [...others, first]) {
      await this.#untilAtRest();
      const leader = this.#leadingSequencer();
      hangs.push(leader.hang());
      await sim.sleep(500);
      if (this.#stage.plan.kind === "group") await this.#transfer(next);
      else await this.#takeLease(leader);
    }
    const [from, firstTerm] = [sim.now, this.#term];
    await sim.sleep(standstillMs);
    const silent = this.#machines.filter((one) => !reportsHungRun(one)).map(({ name }) => name);
    this.#journal.standstills.push({ from, to: sim.now, terms: this.#term - firstTerm, silent });
    for (const hang of hangs) hang[Symbol.dispose]();
    this.#stage.hasLoad = true;
  }

  /** Cuts the leader of an election off until it has lost its lease. */
  async #takeLease({ process }: Sequencer): Promise<void> {
    using _partition = this.#sim.network.partition([process.machine.peer]);
    await this.#sim.expect(
      "the leader has lost its lease",
      () => this.#leader?.process !== process,
    );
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

  /** The highest term that a member of the group knows, or 0 in an election. */
  get #term(): number {
    const groups = this.#machines.map(
      ({ process }) => this.#sequencers.get(process)?.office?.group,
    );
    return Math.max(...groups.map((group) => group?.status.value.term ?? 0));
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

function reportsHungRun({ runningProcess }: Machine): boolean {
  return runningProcess.node.status.value.problems.some(({ name }) => name === "leader.hung");
}
