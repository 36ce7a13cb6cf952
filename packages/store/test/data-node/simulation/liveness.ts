import { isMosaikError } from "@mosaik/primitives";
import { invariant } from "@mosaik/primitives/internal";
import type { FaultName, Simulation, Workload, WorkloadRun } from "@mosaik/simulator";
import { defineMap } from "mosaik";
import { z } from "zod";
import { livenessBugs } from "./planted-bugs.ts";

/** Faults that begin together, and what docs/operations/deployment.md promises while they last. */
interface Trial {
  readonly faults: readonly FaultName[];
  /** The longest time between two acknowledged writes of a client, in milliseconds. */
  readonly gapMsMax: number;
  readonly leader?: "stays" | "is replaced";
  readonly mayLoseLocks?: true;
}

const trials: readonly Trial[] = [
  // A write can wait through several pauses that are each too short for an election.
  { faults: ["starve-leader"], gapMsMax: 3_500, leader: "is replaced" },
  { faults: ["kill-leader"], gapMsMax: 3_000, leader: "is replaced" },
  { faults: ["pause-leader"], gapMsMax: 3_000, leader: "is replaced" },
  { faults: ["isolate-leader"], gapMsMax: 3_000, leader: "is replaced" },
  { faults: ["cut-off-leader"], gapMsMax: 3_000, leader: "is replaced" },
  { faults: ["hang-leader-disk"], gapMsMax: 1_000, leader: "is replaced" },
  { faults: ["slow-disks"], gapMsMax: 10_000, leader: "stays" },
  { faults: ["slow-disks", "kill-leader"], gapMsMax: 30_000, mayLoseLocks: true },
  { faults: ["busy-data-nodes"], gapMsMax: 10_000, leader: "stays" },
  { faults: ["saturate-leader"], gapMsMax: 10_000, leader: "stays" },
  { faults: ["packet-loss"], gapMsMax: 10_000, leader: "stays" },
];

/** The faults outlast every limit, so their end is never what lets the writes resume. */
const faultMs = 35_000;

const Counts = defineMap("counts", { schema: z.number() });

/** Clients each hold a default lock and write without a break, while data nodes are slow, silent or dead. */
export const liveness: Workload<Trial> = {
  name: "liveness",
  plan: (_, seed) => trials[seed % trials.length] as Trial, // the index is in range
  conditions: () => ({ stormMs: faultMs }),
  plantedBugs: livenessBugs,
  create: (sim, trial) => new LivenessRun(sim, trial),
};

class LivenessRun implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #trial: Trial;
  #writers: (() => Promise<void>)[] = [];
  #isOver = false;
  #longestGapMs = 0;

  constructor(sim: Simulation, trial: Trial) {
    this.#sim = sim;
    this.#trial = trial;
  }

  async start(): Promise<void> {
    await this.#sim.untilSettled();
    this.#writers = await Promise.all(["client 1", "client 2"].map((name) => this.#join(name)));
  }

  async act(): Promise<void> {
    await Promise.all([this.#harm(), ...this.#writers.map((write) => write())]);
  }

  async settle(): Promise<void> {
    this.#sim.count("longestGapMs", Math.round(this.#longestGapMs));
  }

  /** Violations are reported when they happen. */
  check(): string[] {
    return [];
  }

  async #harm(): Promise<void> {
    const sim = this.#sim;
    const { faults, leader } = this.#trial;
    await sim.sleep(sim.dice("harm").between(500, 2_000));
    const first = sim.leaderOf("default");
    const term = first?.status?.term;
    await Promise.all(faults.map((fault) => sim.inflict(fault, { ms: faultMs })));
    const last = sim.leaderOf("default");
    if (leader === "stays" && last?.status?.term !== term)
      sim.violation(`${faults} has caused an election`);
    if (leader === "is replaced" && last === first)
      sim.violation(`the leader was not replaced during ${faults}`);
    // The return of a data node must not interrupt the writes either.
    await sim.untilSettled();
    this.#isOver = true;
  }

  /** Starts a client that takes a lock, and returns its loop of writes. */
  async #join(name: string): Promise<() => Promise<void>> {
    const sim = this.#sim;
    const { faults, gapMsMax, mayLoseLocks } = this.#trial;
    const machine = sim.addMachine({ name });
    await machine.start();
    invariant(machine.process !== undefined, "no fault hits a client");
    const { node, clock, dice } = machine.process;
    const counts = await node.open(Counts);
    const { signal } = await node.lock(name);
    const write = (): Promise<unknown> =>
      counts.set(name, sim.now).catch((error: unknown) => {
        if (!isMosaikError(error)) throw error;
        return sim.sleep(100).then(write);
      });
    return async () => {
      while (!this.#isOver) {
        const sinceMs = sim.now;
        const overdue = clock.after(gapMsMax, () =>
          sim.violation(`${name} could not write for ${gapMsMax} ms during ${faults}`),
        );
        await sim.sleep(dice.between(0, 100));
        await write();
        overdue.cancel();
        this.#longestGapMs = Math.max(this.#longestGapMs, sim.now - sinceMs);
        if (signal.aborted && !mayLoseLocks)
          return sim.violation(`${name} has lost its lock during ${faults}: ${signal.reason}`);
      }
    };
  }
}
