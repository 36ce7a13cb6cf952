import type { Dice } from "./dice.ts";
import type { Fault } from "./faults/fault.ts";
import { type FaultName, faultCountKey, faults } from "./faults/index.ts";
import type { CrashMode, Machine } from "./machine.ts";
import type { Period } from "./period.ts";
import type { Simulation } from "./simulation.ts";

/** A fault that has begun. */
export interface FaultRecord extends Period {
  /** A move between spaces counts as a fault, because it delays calls and ends leases. */
  readonly name: FaultName | "move";
  /** It is missing if the fault may hit any number of machines. */
  readonly victim: Machine | undefined;
  /** How long it is meant to last, in milliseconds. A fault of several steps can take longer. */
  readonly ms: number;
}

/** What a workload may decide about a fault that it asks for. The seed decides the rest. */
export interface InflictOptions {
  readonly victim?: Machine | undefined;
  /** The space whose leader or data nodes it hits, unless the victim is a data node of another space. */
  readonly space?: string | undefined;
  readonly ms?: number | undefined;
}

/** The longest overtime, in milliseconds. It lets the last faults end, the cluster recover, and a workload try again. */
const overtimeMsMax = 45_000;

/** Decides when faults begin and whom they hit, and keeps them from destroying what mosaik does not promise to keep. */
export class Nemesis {
  readonly faults: FaultRecord[] = [];
  readonly listeners: ((fault: FaultRecord) => void)[] = [];
  /** What workloads want to see under load. Until all of it is true, the storm goes into overtime. */
  readonly goals: (() => boolean)[] = [];
  readonly #sim: Simulation;
  readonly #dice: Dice;
  readonly #running = new Map<FaultRecord, Promise<void>>();
  #phase: "calm" | "storm" | "overtime" = "calm";
  /** Set while the data is one loss away from being gone, or an operator is at work. No other fault begins meanwhile. */
  #isDelicate = false;

  constructor(sim: Simulation) {
    this.#sim = sim;
    this.#dice = sim.dice("nemesis");
  }

  get isStormy(): boolean {
    return this.#phase !== "calm";
  }

  /** Whether the storm lasts only for the sake of a goal. The workloads go on, but no random fault begins. */
  get isInOvertime(): boolean {
    return this.#phase === "overtime";
  }

  /** The faults that have not ended yet. A fault is listed only after its first `await`, so it does not see itself before that. */
  get ongoing(): FaultRecord[] {
    return [...this.#running.keys()];
  }

  /** The machines that faults may hit. */
  get targets(): Machine[] {
    return this.#sim.machines.filter(({ isSpared }) => !isSpared);
  }

  get clients(): Machine[] {
    return this.targets.filter(({ isDataNode }) => !isDataNode);
  }

  /** Begins random faults for the length of the storm, and then waits for the goals. */
  async storm(): Promise<void> {
    const sim = this.#sim;
    const { faults: names, faultEveryMs, stormMs } = sim.conditions;
    const endMs = sim.now + stormMs;
    const sleep = (ms: number): Promise<void> => sim.sleep(Math.min(ms, endMs - sim.now));
    this.#phase = "storm";
    await sleep(faultEveryMs * this.#dice.next());
    while (sim.now < endMs) {
      if (names.length > 0 && !this.#isDelicate) void this.inflict(this.#dice.pick(names));
      await sleep(faultEveryMs * (0.5 + this.#dice.next()));
    }
    const areGoalsMet = (): boolean => this.goals.every((isMet) => isMet());
    if (!areGoalsMet()) {
      this.#phase = "overtime";
      sim.trace("the storm goes into overtime");
      if (!(await sim.until(areGoalsMet, overtimeMsMax))) sim.count("missedGoals");
    }
    this.#phase = "calm";
    sim.trace("no further faults begin");
  }

  /** Resolves when no fault is under way. */
  async healed(): Promise<void> {
    while (this.#running.size > 0) await Promise.all(this.#running.values());
  }

  /** Begins a fault at once, unless there is no machine that it could hit. The promise resolves when the fault is over. */
  inflict(name: FaultName, options: InflictOptions = {}): Promise<void> {
    const sim = this.#sim;
    const fault: Fault = faults[name];
    const { spaces } = sim.conditions;
    // With one space, nothing is drawn.
    const [only = "default"] = spaces;
    const { space = spaces.length === 1 ? only : this.#dice.pick(spaces) } = options;
    const { victim = this.#chooseVictim(fault, space), ms = this.drawMs() } = options;
    if (victim === undefined) return Promise.resolve();
    const named = fault.victim === "several" ? undefined : victim;
    const record = { name, victim: named, ms, from: sim.now, to: Number.POSITIVE_INFINITY };
    sim.trace(`fault: ${name} of ${named?.name ?? "several machines"} for ${ms} ms`);
    sim.count("faults");
    if (!fault.excusesNothing) {
      this.faults.push(record);
      for (const listener of this.listeners) listener(record);
    }
    const hit = victim.spaces.includes(space) ? space : (victim.spaces[0] ?? space);
    let isSkipped = false;
    const skip = (): void => {
      isSkipped = true;
    };
    const running = fault
      .inflict({ sim, nemesis: this, dice: this.#dice, victim, space: hit, ms, skip })
      .catch((error: unknown) => void sim.errors.push(error))
      .finally(() => {
        record.to = sim.now;
        if (!isSkipped) sim.count(faultCountKey(name));
        this.#running.delete(record);
      });
    this.#running.set(record, running);
    return running;
  }

  /** Lists a move among the faults. The caller ends the period that is returned. */
  noteMove(): Period {
    const from = this.#sim.now;
    const record = { name: "move" as const, victim: undefined, ms: 0, from, to: Infinity };
    this.faults.push(record);
    for (const listener of this.listeners) listener(record);
    return record;
  }

  /** How long a fault lasts, in milliseconds. Many outlast a lease, and some the timeout of a silent connection. */
  drawMs(): number {
    if (this.#dice.chance(0.15)) return this.#dice.between(5_000, 14_000);
    return Math.ceil(7_000 * this.#dice.next() ** 2);
  }

  /**
   * Restarts a machine, unless that could lose the data, and returns whether it has. In memory, the data survives only
   * one restart at a time.
   */
  async restart(machine: Machine, how: CrashMode | "close", downMs: number): Promise<boolean> {
    const restart = (): Promise<void> => machine.restart(how, downMs);
    if (machine.process === undefined) return false;
    if (machine.isDataNode && !this.#sim.conditions.isDurable) return this.delicately(restart);
    if (machine.isDataNode && this.#isDelicate) return false;
    await restart();
    return true;
  }

  /**
   * Does something that the data survives only while all data nodes are healthy, and waits until they are again.
   * Returns false, and does nothing, if they are not healthy now.
   */
  async delicately(act: () => Promise<void>): Promise<boolean> {
    const sim = this.#sim;
    if (this.#isDelicate || !sim.isSettled) return false;
    this.#isDelicate = true;
    try {
      await act();
      await sim.until(() => sim.isSettled || !this.isStormy, 60_000);
      return true;
    } finally {
      this.#isDelicate = false;
    }
  }

  #chooseVictim({ victim }: Fault, space: string): Machine | undefined {
    const dataNodes = this.#sim.dataNodesOf(space);
    const leader = this.#sim.leaderOf(space);
    const candidates = {
      any: this.targets,
      several: this.targets,
      client: this.clients,
      "data node": dataNodes,
      leader: leader === undefined ? dataNodes : [leader],
    };
    return this.#dice.sample(candidates[victim], 1)[0];
  }
}
