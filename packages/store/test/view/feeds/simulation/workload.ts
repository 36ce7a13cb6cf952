import type { Machine, Simulation, Workload, WorkloadRun } from "@mosaik/simulator";
import { Feed, Sums } from "./feed.ts";
import { answers, type Board, faultOfCalm, faultOfChurned, faultOfSettled } from "./model.ts";
import { type Plan, planOf, type Step } from "./plan.ts";
import { plantedBugs } from "./planted-bugs.ts";

/** The time in which a view must be right after the last step. A crashed node has to leave the catalog first. */
const settleMsMax = 120_000;

/** Views of a stream whose feeds come, go and refuse. One view lives throughout, and another begins in each round. */
export const feeds: Workload<Plan> = {
  name: "feeds",
  plan: planOf,
  conditions: () => ({ dataNodes: 0, latencyMsMax: 20 }),
  plantedBugs,
  create: (sim, plan) => new FeedsRun(sim, plan),
};

class FeedsRun implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #plan: Plan;
  readonly #machines: Machine[];
  readonly #feeds: Feed[];
  readonly #boards = new Map<Machine, Board>();

  constructor(sim: Simulation, plan: Plan) {
    this.#sim = sim;
    this.#plan = plan;
    // They come first, so that they are the seeds of the feeds.
    this.#machines = ["lasting board", "late board"].map((name) => sim.addMachine({ name }));
    this.#feeds = Array.from({ length: plan.feeds }, (_, index) => new Feed(sim, index));
  }

  async start(): Promise<void> {
    for (const machine of this.#machines) await machine.start();
    for (const { machine } of this.#feeds) await machine.start();
    for (const machine of this.#machines) await this.#fold(machine);
  }

  async settle(): Promise<void> {
    for (const steps of this.#plan.rounds) {
      for (const feed of this.#feeds) feed.isSending = true;
      for (const [index, step] of steps.entries()) {
        await this.#play(step);
        if (index === 1) await this.#fold(this.#machines[1] as Machine);
        await this.#sim.sleep(step.restMs);
      }
      for (const feed of this.#feeds) feed.isSending = false;
      if (this.#feeds.some(answers)) await this.#judgeSettled();
    }
  }

  check(): string[] {
    return []; // each round is judged at once
  }

  /** Begins a new view on a machine. */
  async #fold(machine: Machine): Promise<void> {
    const node = machine.process?.node;
    if (node === undefined) throw new Error(`${machine.name} does not run`);
    await this.#boards.get(machine)?.view.close();
    const board = { name: machine.name, node, view: node.views.fold(Sums, { producers: "all" }) };
    this.#boards.set(machine, board);
    if (this.#plan.isCalm) void this.#watch(board);
  }

  async #watch(board: Board): Promise<void> {
    for await (const _ of board.view.watch())
      for (const feed of this.#feeds) this.#report(board, faultOfCalm(board, feed));
  }

  async #play({ action, feed: index, ms }: Step): Promise<void> {
    const feed = this.#feeds[index] as Feed; // the plan knows their number
    const { machine } = feed;
    this.#sim.trace(`${machine.name}: ${action}`);
    if (action === "refuse" || action === "answer") feed.isRefusing = action === "refuse";
    else if (machine.process === undefined) await machine.start();
    else if (action === "leave") await machine.stop();
    else if (action === "replace") await feed.replace();
    else if (action === "deploy") await machine.restart("close", ms);
    else if (action === "crash") await machine.restart("killed", ms);
    else if (action === "churn") await this.#churn(feed);
    else await this.#sim.inflict(action, { victim: machine, ms });
  }

  /** Deploys a feed more often than a pass can end while it waits for a refusing feed. */
  async #churn(feed: Feed): Promise<void> {
    for (let left = 10; left > 0; left--) {
      await feed.machine.restart("close", 200);
      await this.#sim.sleep(3_000);
    }
    if (!this.#plan.isCalm || !answers(feed)) return;
    for (const board of this.#boards.values())
      this.#report(board, faultOfChurned(board, feed, this.#sim.now));
  }

  async #judgeSettled(): Promise<void> {
    const boards = [...this.#boards.values()];
    const faultOf = (board: Board) => faultOfSettled(board, this.#feeds);
    // Every wait that the last step has begun is over by then.
    await this.#sim.sleep(12_000);
    await this.#sim.until(() => boards.every((board) => faultOf(board) === undefined), settleMsMax);
    for (const board of boards) {
      this.#report(board, faultOf(board));
      this.#sim.count(board.node.status.value.problems.length > 0 ? "lackingViews" : "wholeViews");
    }
  }

  #report({ name }: Board, fault: string | undefined): void {
    if (fault !== undefined) this.#sim.violation(`the view of the ${name} ${fault}`);
  }
}
