import type { GroupId } from "@mosaik/primitives";
import { hashText } from "@mosaik/primitives/internal";
import type { World } from "@mosaik/testing";
import type { MemoryConditions, MemoryNetwork } from "@mosaik/transport/memory";
import type { Conditions } from "./conditions.ts";
import { Dice } from "./dice.ts";
import type { FaultName } from "./faults/index.ts";
import { Machine, type MachineOptions } from "./machine.ts";
import type { MovableSet, MoveStep } from "./movable-set.ts";
import { type FaultRecord, type InflictOptions, Nemesis } from "./nemesis.ts";
import { calmAfter, isCalm, type Period } from "./period.ts";
import { Regions } from "./regions.ts";
import { balancerAddress, Routes, seedName } from "./routes.ts";
import type { SimulatedCluster } from "./test-kit.ts";

/** The time in which everything must work again once the faults have ended, in milliseconds. */
export const recoveryMs = 90_000;

/** The run of one seed, as workloads and faults see it: the time, the network, the machines and what has happened. */
export class Simulation {
  readonly conditions: Conditions;
  readonly world: World;
  readonly network: MemoryNetwork;
  readonly nemesis: Nemesis;
  readonly regions: Regions;
  readonly routes: Routes = new Routes(this);
  /** When an operator was restoring or recovering a space, until all its data nodes had followed. */
  readonly restores: (Period & { readonly space: string })[] = [];
  /** What may be moved from space to space. A workload adds its sets when it is created. */
  readonly sets: MovableSet[] = [];
  /** They are called when a mover begins a step, which is the moment for a well-aimed fault. */
  readonly moveListeners: ((step: MoveStep) => void)[] = [];
  /** They are called just before a data node deletes the files of a group. */
  readonly deletionListeners: ((machine: Machine, group: GroupId) => void)[] = [];
  /** When a data node had started while the clock of one was behind, so that no majority may have known the time. */
  readonly timeUnknown: Period[] = [];
  readonly violations: string[] = [];
  /** What was thrown and not caught. Like a violation, an error ends the run. */
  readonly errors: unknown[] = [];
  /** How often each thing has happened. */
  readonly counts: Record<string, number> = {};
  readonly #machines: Machine[] = [];
  readonly #degradations = new Set<Partial<MemoryConditions>>();
  readonly #print: ((line: string) => void) | undefined;
  #linesHash = 0;

  constructor(cluster: SimulatedCluster, conditions: Conditions, print?: (line: string) => void) {
    this.conditions = conditions;
    this.world = cluster.surroundings.driver.timeline.world;
    this.network = cluster.surroundings.network;
    this.#print = print;
    this.nemesis = new Nemesis(this);
    this.regions = new Regions(conditions, this.dice("regions"));
    this.#changeNetwork();
    for (const space of conditions.sharesDataNodes ? ["default"] : conditions.spaces)
      for (let left = conditions.dataNodes; left > 0; left--) this.addDataNode(space);
  }

  /** The true time, in virtual milliseconds since the run began. */
  get now(): number {
    return this.world.elapsedMs;
  }

  /** A hash of the trace and of all frames on the network, which is the same whenever the seed is run. */
  get hash(): number {
    return hashText(`${this.#linesHash} ${this.world.trace.hash}`);
  }

  /** The machines that belong to the cluster, whether they run or not. */
  get machines(): Machine[] {
    return this.#machines.filter(({ isRemoved }) => !isRemoved);
  }

  /** The data nodes of all spaces. */
  get dataNodes(): Machine[] {
    return this.machines.filter(({ isDataNode }) => isDataNode);
  }

  /** The data nodes that may hold a space. */
  dataNodesOf(space: string): Machine[] {
    return this.machines.filter(({ spaces }) => spaces.includes(space));
  }

  /** The data nodes that run and hold a space. */
  holdersOf(space: string): Machine[] {
    return this.machines.filter((machine) => machine.groupOf(space) !== undefined);
  }

  /** The data node that leads a space. A leader that was cut off may not know yet that it has a successor, so the highest term counts. */
  leaderOf(space: string): Machine | undefined {
    const statusOf = (machine: Machine) => machine.groupOf(space)?.status.value;
    const leaders = this.dataNodesOf(space).filter((one) => statusOf(one)?.role === "leader");
    return leaders.sort((a, b) => (statusOf(b)?.term ?? 0) - (statusOf(a)?.term ?? 0))[0];
  }

  /** Whether all data nodes run, the holders of each space are in one instance of it, and each says that another may be stopped. */
  get isSettled(): boolean {
    return this.conditions.spaces.every((space) => {
      const instance = this.leaderOf(space)?.groupOf(space)?.status.value.instance;
      return this.dataNodesOf(space).every((machine) => {
        const { process, dataNode } = machine;
        if (instance === undefined || process?.isClosing || process?.isPaused) return false;
        const status = machine.groupOf(space)?.status.value;
        return status ? status.settled && status.instance === instance : dataNode?.settled;
      });
    });
  }

  /** False once nothing is promised of the sets: a restore of one space takes back its half of a move. */
  get areSetsIntact(): boolean {
    return this.restores.length === 0;
  }

  /** Whether the storm still lasts, including its overtime. */
  get isStormy(): boolean {
    return this.nemesis.isStormy;
  }

  /** All faults so far that may excuse something, including those that workloads have asked for. */
  get faults(): readonly FaultRecord[] {
    return this.nemesis.faults;
  }

  /** The faults without the moves, except for the moves that a fault has touched, which may stay frozen long after it. */
  get faultsExceptCalmMoves(): readonly FaultRecord[] {
    const others = this.faults.filter(({ name }) => name !== "move");
    return this.faults.filter(({ from, to }) => !isCalm(others, from, to));
  }

  /** Waits until no fault is an excuse any more. */
  async untilCalm(): Promise<void> {
    await this.expect("the faults are over", () => this.now > calmAfter(this.faults));
  }

  /** Calls a listener just before each fault begins. */
  onFault(listener: (fault: FaultRecord) => void): void {
    this.nemesis.listeners.push(listener);
  }

  /** Begins a fault at once. The promise resolves when the fault is over, and never rejects. */
  inflict(name: FaultName, options?: InflictOptions): Promise<void> {
    return this.nemesis.inflict(name, options);
  }

  /** Adds a machine, which the caller has to start. */
  addMachine(options: MachineOptions): Machine {
    const machine = new Machine(this, this.#machines.length, options);
    this.#machines.push(machine);
    this.regions.add(machine);
    return machine;
  }

  /** Adds a data node that may hold a space, and all other spaces too if they share their data nodes. */
  addDataNode(space: string, more: Pick<MachineOptions, "twinOf" | "options"> = {}): Machine {
    const spaces = this.conditions.sharesDataNodes ? this.conditions.spaces : [space];
    const name = `data node ${this.#machines.length}${spaces.includes("default") ? "" : ` of ${space}`}`;
    return this.addMachine({ name, spaces, ...more });
  }

  /** The addresses that a machine dials first: those of the data nodes, or without data nodes those of the first clients. */
  seedsOf(machine: Machine): string[] {
    if (this.routes.isBehindBalancer(machine)) return [balancerAddress];
    if (this.conditions.seeds !== "addresses") return [seedName];
    const known = this.conditions.dataNodes > 0 ? this.dataNodes : this.machines;
    const seeds = this.conditions.seedsPointOneWay ? known.slice(0, 1) : known;
    const others = seeds.filter((other) => other !== machine && other.isListening);
    // The seeds are spread over the spaces, or a node could not join while the first space is down.
    const rankOf = (one: Machine) =>
      others.filter(({ spaces }) => spaces[0] === one.spaces[0]).indexOf(one);
    const spread = others.toSorted((a, b) => rankOf(a) - rankOf(b));
    return spread.slice(0, 3).map(({ address }) => address);
  }

  /** Makes the whole network worse until the result is disposed of. Several such changes may overlap. */
  degradeNetwork(change: Partial<MemoryConditions>): Disposable {
    const own = { ...change };
    this.#degradations.add(own);
    this.#changeNetwork();
    return {
      [Symbol.dispose]: () => {
        this.#degradations.delete(own);
        this.#changeNetwork();
      },
    };
  }

  #changeNetwork(): void {
    const latencyMs = [1, this.conditions.latencyMsMax];
    const { bytesPerSecond = Number.POSITIVE_INFINITY } = this.conditions;
    const healthy = { latencyMs, bytesPerSecond, connectionLoss: 0, connectFailure: 0, split: 0 };
    const local: MemoryConditions = Object.assign(healthy, ...this.#degradations);
    this.network.change({ ...local, latencyMs: this.regions.addDistance(local.latencyMs) });
  }

  /** The randomness of one concern. Drawing from it does not affect any other concern. */
  dice(concern: string): Dice {
    return new Dice(this.world.random(concern));
  }

  /** Waits for some of the true time. A program waits on the clock of its process instead, which a pause stops. */
  sleep(ms: number): Promise<void> {
    return this.world.sleep(ms);
  }

  /** Waits until a condition holds, and returns false if it does not within a time. */
  async until(holds: () => boolean, withinMs: number): Promise<boolean> {
    const endMs = this.now + withinMs;
    while (!holds() && this.now < endMs) await this.sleep(50);
    return holds();
  }

  /** Waits until a condition holds. It is a violation if it does not within a time. */
  async expect(what: string, holds: () => boolean, withinMs = recoveryMs): Promise<void> {
    if (await this.until(holds, withinMs)) return;
    const states = this.dataNodes.map(describeDataNode);
    this.violation(
      `after ${withinMs} ms, it is still not true that ${what} [${states.join("; ")}]`,
    );
    await new Promise(() => {}); // the run ends here
  }

  untilSettled(): Promise<void> {
    return this.expect("the data nodes have settled", () => this.isSettled);
  }

  /** Adds a line to the trace, which `--trace` prints. */
  trace(text: string): void {
    const line = `${this.now.toFixed(1).padStart(8)} ${text}`;
    this.#linesHash = hashText(`${this.#linesHash}${line}`);
    this.#print?.(line);
  }

  count(what: string, times = 1): void {
    this.counts[what] = (this.counts[what] ?? 0) + times;
  }

  /** Reports a broken promise, which ends the run. */
  violation(text: string): void {
    this.trace(`VIOLATION: ${text}`);
    this.violations.push(text);
  }
}

function describeDataNode({ name, dataNode }: Machine): string {
  if (dataNode === undefined) return `${name}: down`;
  const replicas = Array.from(dataNode.spaces, ([space, { group }]) => {
    const { state, role, settled, reason = "" } = group.status.value;
    return `${space} ${state} ${role}${settled ? "" : " unsettled"} ${reason}`.trim();
  });
  return `${name}: ${replicas.join(", ") || "holds nothing"}`;
}
