import type { Machine, Simulation, Workload, WorkloadRun } from "@mosaik/simulator";
import type { FoldOptions, View } from "mosaik";
import {
  faultOfBeginning,
  faultOfSettled,
  faultOfSpared,
  faultWithoutStates,
  faultWithStates,
} from "./model.ts";
import { type Episode, type Plan, planOf } from "./plan.ts";
import { plantedBugs } from "./planted-bugs.ts";
import { Source, type Stretch, Stretches } from "./source.ts";

/** For how long the sources tick after an episode. A view needs ten seconds to leave a silent copy. */
const settleMs = 15_000;

/** The time in which a new view must be ready. It may wait ten seconds for a crashed copy that is still in the catalog. */
const readyMsMax = 15_000;

/** Views of sources that have standbys and overlapping deploys. One view lives throughout, and another begins before each episode. */
export const copies: Workload<Plan> = {
  name: "copies",
  plan: planOf,
  conditions: () => ({ dataNodes: 0, latencyMsMax: 20 }),
  plantedBugs,
  create: (sim, plan) => new CopiesRun(sim, plan),
};

class CopiesRun implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #plan: Plan;
  readonly #lasting: Machine;
  readonly #late: Machine;
  readonly #sources: Source[];
  readonly #views = new Map<Machine, View<Stretch[]>>();

  constructor(sim: Simulation, plan: Plan) {
    this.#sim = sim;
    this.#plan = plan;
    // They come first, so that they are the seeds of the copies.
    this.#lasting = sim.addMachine({ name: "lasting board" });
    this.#late = sim.addMachine({ name: "late board" });
    const names = ["bonn", "lyon"].slice(0, plan.sources);
    this.#sources = names.map((name) => new Source(sim, name, plan.hasStates));
  }

  async start(): Promise<void> {
    for (const machine of [this.#lasting, this.#late]) await machine.start();
    for (const { machines } of this.#sources)
      for (const machine of machines.slice(0, 2)) await this.#startCopy(machine);
    await this.#sim.sleep(2_000);
    await this.#fold(this.#lasting);
  }

  async settle(): Promise<void> {
    for (const episode of this.#plan.episodes) {
      await this.#fold(this.#late);
      await this.#playAndJudge(episode);
    }
  }

  check(): string[] {
    return []; // each episode is judged at once
  }

  /** The pause is longer than the clocks of two machines differ, so that the ages of the copies are beyond doubt. */
  async #startCopy(machine: Machine): Promise<void> {
    await this.#sim.sleep(100);
    await machine.start();
  }

  /** Begins a new view on a machine. */
  async #fold(machine: Machine): Promise<void> {
    await this.#views.get(machine)?.close();
    const producers: FoldOptions["producers"] =
      this.#plan.sources === 1 ? "one" : ({ tags }) => [...tags].join();
    const view = machine.runningProcess.node.views.fold(Stretches, { producers });
    this.#views.set(machine, view);
    for (const source of this.#sources) void this.#watch(machine, view, source);
    if (!(await this.#sim.until(() => view.when.ready().met, readyMsMax)))
      this.#sim.violation(`the view of the ${machine.name} is not ready`);
    await this.#tickDuring(this.#sim.sleep(2_000));
    for (const source of this.#sources)
      this.#report(machine, source, faultOfBeginning(this.#shown(machine, source), source));
  }

  async #watch(machine: Machine, view: View<Stretch[]>, source: Source): Promise<void> {
    let before: readonly Stretch[] = [];
    for await (const _ of view.watch()) {
      const shown = view.get(source.name) ?? [];
      const fault = this.#plan.hasStates
        ? faultWithStates(shown)
        : faultWithoutStates(before, shown);
      this.#report(machine, source, fault);
      before = shown;
    }
  }

  async #playAndJudge(episode: Episode): Promise<void> {
    const hit = this.#sources[episode.source] as Source; // the plan knows their number
    const followed = copyOf(hit, this.#shown(this.#lasting, hit));
    const running = hit.machines.filter(({ process }) => process !== undefined);
    const copy = running.find((machine) => (machine !== followed) === episode.hitsStandby);
    const victim = episode.hitsBoard ? this.#lasting : (copy as Machine); // two copies run
    const judged = [...this.#views.keys()].flatMap((board) =>
      this.#sources.map((source) => ({ board, source, before: this.#shown(board, source) })),
    );
    this.#sim.trace(`${victim.name}: ${episode.action}`);
    await this.#tickDuring(this.#play(episode, hit, victim).then(() => this.#sim.sleep(settleMs)));
    for (const { board, source, before } of judged) {
      const shown = this.#shown(board, source);
      this.#report(board, source, faultOfSettled(shown, source));
      const isSpared = board !== victim && copyOf(source, before) !== victim;
      if (isSpared) this.#report(board, source, faultOfSpared(before, shown));
      this.#sim.count(before.at(-1)?.run === shown.at(-1)?.run ? "stays" : "switches");
    }
    hit.hung.clear();
    await this.#tickDuring(this.#sim.sleep(1_000));
  }

  async #play({ action, ms }: Episode, source: Source, victim: Machine): Promise<void> {
    if (action === "hang") source.hung.add(victim);
    else if (action === "close") await victim.restart("close", ms);
    else if (action === "crash") await victim.restart("killed", ms);
    else if (action !== "deploy") await this.#sim.inflict(action, { victim, ms });
    else {
      await this.#startCopy(source.machines.find(({ process }) => !process) as Machine); // one is spare
      await this.#sim.sleep(ms);
      await victim.stop();
    }
  }

  /** Lets the sources tick until some work has ended, and then waits for the last tick to arrive. */
  async #tickDuring(work: Promise<unknown>): Promise<void> {
    const ending = work.then(() => true);
    do for (const source of this.#sources) source.ticks++;
    while (!(await Promise.race([ending, this.#sim.sleep(500)])));
    await this.#sim.sleep(1_000);
  }

  #shown(board: Machine, { name }: Source): readonly Stretch[] {
    return this.#views.get(board)?.unchecked.get(name) ?? [];
  }

  #report(board: Machine, { name }: Source, fault: string | undefined): void {
    if (fault !== undefined)
      this.#sim.violation(`the view of ${name} on the ${board.name} ${fault}`);
  }
}

/** The machine from which a view has folded the latest tick of a source. */
function copyOf({ runs }: Source, shown: readonly Stretch[]): Machine | undefined {
  return runs[shown.at(-1)?.run ?? -1]?.machine;
}
