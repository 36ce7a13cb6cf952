import type { Machine, Simulation, Workload, WorkloadRun } from "@mosaik/simulator";
import { collect } from "../../../jobs/setup.ts";
import { insist } from "../../../jobs/simulation/expectations.ts";
import { Feed } from "./feed.ts";
import { History, type Run } from "./history.ts";
import { checkRecording } from "./model.ts";
import { type Change, type Episode, type Plan, planOf } from "./plan.ts";
import { plantedBugs } from "./planted-bugs.ts";
import { Recorded, RecordingMachine } from "./recording-machine.ts";
import { waitMsMax } from "./timing.ts";

/** Up to three machines record feeds that are deployed. They join, close, crash and pause during outages of the data nodes. */
export const recording: Workload<Plan> = {
  name: "recording",
  plan: planOf,
  conditions: () => ({ stormMs: 0 }),
  plantedBugs,
  create: (sim, plan) => new RecordingRun(sim, plan),
};

class RecordingRun implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #plan: Plan;
  readonly #history = new History();
  readonly #feeds: readonly Feed[];
  readonly #recorders: readonly RecordingMachine[];
  readonly #reader: Machine;
  /** The feeds and recorders that are in the middle of a change. */
  readonly #changing = new Set<Feed | RecordingMachine>();

  constructor(sim: Simulation, plan: Plan) {
    const history = this.#history;
    this.#sim = sim;
    this.#plan = plan;
    this.#feeds = plan.feeds.map((_, index) => new Feed(sim, history, plan, index));
    this.#recorders = plan.recorders.map((_, at) => new RecordingMachine(sim, history, plan, at));
    this.#reader = sim.addMachine({ name: "reader of the recording" });
  }

  async start(): Promise<void> {
    await Promise.all([...this.#recorders, ...this.#feeds].map((one) => one.start()));
    void this.#watchCatalogs();
  }

  async act(): Promise<void> {
    await this.#sim.sleep(3_000);
    for (const episode of this.#plan.episodes) await this.#play(episode);
  }

  async settle(): Promise<void> {
    const sim = this.#sim;
    this.#recorders[0]?.join();
    const runs = this.#feeds.flatMap(({ latestRuns }) => latestRuns);
    const sentBefore = runs.map(({ sent }) => sent);
    await sim.expect("the items of every feed reach a recorder", () =>
      runs.every((run, at) => this.#hasArrived(run, sentBefore[at] ?? 0)),
    );
    for (const feed of this.#feeds) feed.end();
    await sim.sleep(waitMsMax);
    await this.#readLog();
  }

  check(): Iterable<string> {
    return checkRecording(this.#history, (what, times) => this.#sim.count(what, times));
  }

  async #play({ outage, ms, latecomer, changes, restMs }: Episode): Promise<void> {
    const sim = this.#sim;
    if (latecomer !== undefined) await this.#recorders[latecomer]?.leave();
    const suffer = async (): Promise<void> => {
      if (outage === undefined) return sim.sleep(ms);
      const period = { from: sim.now, to: Number.POSITIVE_INFINITY };
      this.#history.outages.push(period);
      if (outage === "long-silence") this.#history.silences.push(period);
      await sim.inflict(outage, { ms });
      await sim.untilSettled();
      await Promise.all(this.#recorders.map((recorder) => recorder.reachDataNodes()));
      period.to = sim.now;
      sim.trace("the outage is over");
    };
    await Promise.all([suffer(), ...changes.map((change) => this.#apply(change))]);
    await sim.sleep(restMs);
  }

  async #apply(change: Change): Promise<void> {
    await this.#sim.sleep(change.afterMs);
    const [feed, recorder] = [this.#feeds[change.index], this.#recorders[change.index]];
    const target = change.kind === "feed" ? feed : recorder;
    if (target === undefined || this.#changing.has(target)) return;
    this.#changing.add(target);
    if (change.kind === "feed") await feed?.deploy(change.how);
    else await recorder?.change(change.how, change.ms);
    this.#changing.delete(target);
  }

  async #watchCatalogs(): Promise<void> {
    while (this.#history.log === undefined) {
      for (const one of this.#recorders) for (const other of this.#recorders) one.lookFor(other);
      await this.#sim.sleep(50);
    }
  }

  /** Whether a recorder has had an item of a run, from a number on. */
  #hasArrived({ name }: Run, from: number): boolean {
    return this.#history.recorders.some(
      ({ arrivals }) => (arrivals.findLast(({ run }) => run === name)?.number ?? -1) >= from,
    );
  }

  async #readLog(): Promise<void> {
    const sim = this.#sim;
    await this.#reader.start();
    const process = this.#reader.runningProcess;
    const log = await insist(sim, () => process.node.open(Recorded));
    const logged = await collect(log.read({ follow: false }));
    const { missingItems } = await log.status();
    const beganAt = process.clock.now() - sim.now;
    const events = logged.map(({ value: { run, number }, offset, missingBefore, at }) => ({
      run,
      number,
      offset,
      missingBefore,
      at: at.getTime() - beganAt,
    }));
    this.#history.log = { events, missingItems };
  }
}
