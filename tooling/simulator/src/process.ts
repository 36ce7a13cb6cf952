import type { LogFacts } from "@mosaik/primitives";
import type { VirtualClock } from "@mosaik/testing";
import type { Node } from "mosaik";
import type { Dice } from "./dice.ts";
import type { Machine } from "./machine.ts";
import type { Period } from "./period.ts";
import type { Simulation } from "./simulation.ts";
import type { NodeProcess } from "./test-kit.ts";

/** What a workload runs in a process. It is started as soon as the node exists, before the node has met any other. */
export type StartProgram = (process: Process) => Program | undefined;

/** How a program learns what happens to its process. */
export interface Program {
  /** The process was asked to shut down. Its node is closed when this has finished. */
  close?(): unknown;
  /** The node has logged a warning or an error. */
  logged?(message: string, facts: LogFacts | undefined): void;
  /** The node has logged at the debug level, as it does for each diagnostic event. */
  noted?(message: string, facts: LogFacts | undefined): void;
  /** The process is gone. Its promises may still settle, so the program must ignore whatever it sees from now on. */
  ended?(isCrash: boolean): void;
}

/** A graceful shutdown that takes longer than this hangs, in milliseconds. */
const closeMsMax = 60_000;

/** One life of a machine's node, with the programs that use it. */
export class Process {
  readonly machine: Machine;
  /** 1 for the first process of its machine, 2 for the next, and so on. */
  readonly life: number;
  readonly node: Node;
  /** Its timers, which stand still while it is paused and after its end. */
  readonly clock: VirtualClock;
  readonly dice: Dice;
  readonly startedAt: number;
  readonly pauses: Period[] = [];
  readonly #sim: Simulation;
  readonly #process: NodeProcess;
  readonly #programs: Program[] = [];
  readonly #ended = Promise.withResolvers<void>();
  #isClosing = false;

  constructor(sim: Simulation, machine: Machine, process: NodeProcess) {
    this.#sim = sim;
    this.#process = process;
    this.machine = machine;
    this.life = machine.processes.length + 1;
    this.node = process.node;
    this.clock = process.clock;
    this.dice = sim.dice(`process ${machine.number}.${this.life}`);
    this.startedAt = sim.now;
  }

  get isAlive(): boolean {
    return this.#process.state !== "crashed";
  }

  get isPaused(): boolean {
    return this.#process.state === "paused";
  }

  get isClosing(): boolean {
    return this.#isClosing;
  }

  /** Resolves when it has crashed or closed. */
  get ended(): Promise<void> {
    return this.#ended.promise;
  }

  run(start: StartProgram): void {
    this.#programs.push(start(this) ?? {});
  }

  logged(message: string, facts: LogFacts | undefined): void {
    for (const program of this.#programs) program.logged?.(message, facts);
  }

  noted(message: string, facts: LogFacts | undefined): void {
    for (const program of this.#programs) program.noted?.(message, facts);
  }

  /** Stops it as SIGSTOP does, until the result is disposed of. Pauses may overlap. */
  pause(): Disposable {
    const period = { from: this.#sim.now, to: Number.POSITIVE_INFINITY };
    this.pauses.push(period);
    if (this.isAlive) this.#process.pause();
    return {
      [Symbol.dispose]: () => {
        period.to = this.#sim.now;
        const isLast = this.pauses.every(({ to }) => to <= period.to);
        if (isLast && this.isPaused) this.#process.resume();
      },
    };
  }

  /** Shuts it down as SIGTERM does. The promise also resolves if it crashes meanwhile. */
  async close(): Promise<void> {
    if (this.#isClosing || !this.isAlive) return this.ended;
    this.#isClosing = true;
    const close = async (): Promise<void> => {
      await Promise.all(this.#programs.map((program) => program.close?.()));
      if (this.isAlive) await this.node.close();
      await this.#sim.sleep(0); // the programs see how their last calls have ended
      this.#end(false);
    };
    const overdue = this.#sim.world.clock().after(closeMsMax, () => {
      this.#sim.violation(`${this.machine.name} has not closed within ${closeMsMax} ms`);
    });
    await Promise.race([close(), this.ended]).finally(() => overdue.cancel());
  }

  kill(): void {
    this.#end(true);
  }

  #end(isCrash: boolean): void {
    if (!this.isAlive) return;
    this.#process.crash();
    for (const program of this.#programs) program.ended?.(isCrash);
    this.#ended.resolve();
  }
}
