import {
  type CrashOutcome,
  type DiskCall,
  type DiskCallResult,
  MemoryDisk,
} from "@mosaik/groups/memory";
import {
  isMosaikError,
  type LogFacts,
  type Logger,
  type PeerId,
  peerId,
  silentLogger,
} from "@mosaik/primitives";
import { sleep } from "@mosaik/primitives/internal";
import type { ServedSpace } from "@mosaik/store";
import type { DataNodeWiring } from "@mosaik/store/internal";
import type { ServiceFactories } from "@mosaik/transport";
import type { Node, NodeOptions } from "mosaik";
import { DeliberateError } from "./deliberate-error.ts";
import type { Dice } from "./dice.ts";
import { Process, type StartProgram } from "./process.ts";
import { simulatedServices, unsigned } from "./services.ts";
import type { Simulation } from "./simulation.ts";
import { NodeProcess } from "./test-kit.ts";

/** How a process dies. `killed` leaves the disk alone. The others are power losses, named after the fate of unsynced writes. */
export type CrashMode = "killed" | CrashOutcome;

/** Options of a {@link Machine}. */
export interface MachineOptions {
  readonly name: string;
  /** Makes it a data node that may hold these spaces. */
  readonly spaces?: readonly string[];
  /** Keeps the nemesis from choosing it as a victim, as an observer needs. Faults of the whole network still reach it. */
  readonly isSpared?: boolean;
  /** Whether every process has the same key. Default: a data node does unless the seeds point one way, and any other node gets a new key in half of its lives. */
  readonly keepsIdentity?: boolean;
  /** If false, it announces no address, so nobody can dial it. Default: true. */
  readonly isListening?: boolean;
  /** How far its wall clock is ahead, in milliseconds. Default: 0. */
  readonly clockErrorMs?: number;
  readonly options?: Partial<
    Pick<
      NodeOptions,
      | "network"
      | "data"
      | "catalog"
      | "tags"
      | "tickets"
      | "seeds"
      | "tuning"
      | "writeTimeoutMs"
      | "admit"
      | "grants"
    >
  >;
  /** Adds services to each of its nodes, or replaces standard ones. */
  readonly services?: (machine: Machine) => ServiceFactories;
  readonly program?: StartProgram;
  /** Gives it the key and the programs of another machine, and either that machine's disk or a copy of it. */
  readonly twinOf?: { readonly machine: Machine; readonly disk: "copied" | "shared" };
}

/** A data node's member of the group that replicates a space. */
export type DataGroup = ServedSpace["group"];

/** A simulated machine. Its address, its disk and the error of its clock outlive its processes. */
export class Machine {
  readonly number: number;
  readonly name: string;
  /** The spaces that it may hold, from its next start on. A client has none. */
  spaces: readonly string[];
  readonly isDataNode: boolean;
  readonly isSpared: boolean;
  readonly isTwin: boolean;
  readonly disk: MemoryDisk;
  /** All its processes so far. */
  readonly processes: Process[] = [];
  /** The capacity of a data node from its next start on, in bytes. Default: no limit. */
  quotaBytes: number | undefined;
  /** The option `leaveOnClose` of its data node, from its next start on. */
  leaveOnClose = false;
  /** The option `joinOnly` of a data node from its next start on. */
  joinOnly = false;
  /** The rules of its data node from its next start on. Default: those of this release. */
  registry: DataNodeWiring["registry"];
  /** The tags of its node from its next start on. Default: those in its options. */
  tags: readonly string[] | undefined;
  /** How many times longer than usual its disk takes to make a write durable. */
  diskSlowness = 1;
  isDiskFull = false;
  /** How the next write to its disk fails. */
  nextDiskFault: DiskCallResult | undefined;
  readonly #sim: Simulation;
  readonly #options: MachineOptions;
  readonly #dice: Dice;
  readonly #programs: StartProgram[];
  readonly #syncDelays = new Set<() => Promise<void>>();
  #key: Uint8Array;
  #clockErrorMs: number;
  #isRemoved = false;
  /** The number of faults that make its handlers throw. */
  #handlerFaults = 0;
  #starting: Promise<void> | undefined;
  #nextSync: PromiseWithResolvers<void> | undefined;

  constructor(sim: Simulation, number: number, options: MachineOptions) {
    const { twinOf, program } = options;
    this.#sim = sim;
    this.#options = options;
    this.#dice = sim.dice(`machine ${number}`);
    this.#clockErrorMs = options.clockErrorMs ?? 0;
    this.number = number;
    this.name = options.name;
    this.spaces = options.spaces ?? [];
    this.isDataNode = this.spaces.length > 0;
    this.isSpared = options.isSpared ?? false;
    this.isTwin = twinOf !== undefined;
    const diskOptions = { random: this.#dice, onCall: (call: DiskCall) => this.#diskCall(call) };
    if (twinOf === undefined) {
      this.#key = this.#dice.bytes(32);
      this.#programs = program === undefined ? [] : [program];
      this.disk = new MemoryDisk(diskOptions);
    } else {
      const { machine, disk } = twinOf;
      this.#key = machine.#key;
      this.#programs = [...machine.#programs];
      this.disk = machine.disk[disk === "shared" ? "share" : "fork"](diskOptions);
      if (disk === "copied") this.disk.kill(); // no process has the copy open
    }
  }

  get address(): string {
    return this.#sim.routes.addressOf(this);
  }

  get isListening(): boolean {
    return this.#options.isListening ?? true;
  }

  get peer(): PeerId {
    return peerId(this.#key);
  }

  /** The process that is alive, if there is one. */
  get process(): Process | undefined {
    const last = this.processes.at(-1);
    return last?.isAlive ? last : undefined;
  }

  /** The process that is alive, for a workload that relies on there being one. */
  get runningProcess(): Process {
    const { name, process } = this;
    if (process === undefined) throw new Error(`the machine "${name}" does not run`);
    return process;
  }

  get dataNode(): Node["dataNode"] {
    return this.process?.node.dataNode;
  }

  /** Its member of the group of its first space, if it runs and holds that space. */
  get group(): DataGroup | undefined {
    const [space] = this.spaces;
    return space === undefined ? undefined : this.groupOf(space);
  }

  /** Its member of the group of a space, if it runs and holds that space. */
  groupOf(space: string): DataGroup | undefined {
    return this.dataNode?.spaces.get(space)?.group;
  }

  get status(): DataGroup["status"]["value"] | undefined {
    return this.group?.status.value;
  }

  /** Whether it was taken out of the cluster for good. */
  get isRemoved(): boolean {
    return this.#isRemoved;
  }

  /** How far its wall clock is ahead of the true time, in milliseconds. */
  get clockErrorMs(): number {
    return this.#clockErrorMs;
  }

  /** Runs a program in its present process, and in each later one. */
  run(program: StartProgram): void {
    this.#programs.push(program);
    this.process?.run(program);
  }

  /** Starts a process unless it has one. Like a supervisor, it tries again for as long as the disk refuses. */
  start(): Promise<void> {
    if (this.process !== undefined || this.#isRemoved) return Promise.resolve();
    this.#starting ??= this.#startUntilUp().finally(() => {
      this.#starting = undefined;
    });
    return this.#starting;
  }

  /** Starts a process, and rejects if the node does not start. */
  async startOnce(): Promise<void> {
    const sim = this.#sim;
    const dice = this.#dice;
    const {
      keepsIdentity = (this.isDataNode && !sim.conditions.seedsPointOneWay) || dice.chance(0.5),
      options,
      services,
    } = this.#options;
    if (!keepsIdentity && this.processes.length > 0) this.#key = dice.bytes(32);
    const errorAtStartMs = this.#clockErrorMs;
    // Even good clocks differ by some milliseconds, and no two machines have been up for the same time.
    const skewMs = errorAtStartMs + 40 * (dice.next() - 0.5);
    const clock = sim.world.clock({ skewMs, uptimeMs: 1e6 * dice.next() });
    const transport = sim.routes.transportOf(this);
    const { admit } = sim.conditions;
    const started = await NodeProcess.start({
      name: this.name,
      network: sim.network,
      clock,
      log: this.#logger(),
      options: {
        network: "simulation",
        seeds: sim.seedsOf(this),
        ...(admit && { admit, tickets: ["member"] }),
        ...options,
        ...(this.tags && { tags: [...this.tags] }),
        ...(this.isDataNode && { data: "memory" }),
        secretKey: this.#key,
        transport,
        tuning: { ...options?.tuning, system: { clock, random: dice, ed25519: unsigned } },
      },
      adapt: (standard) => ({
        ...standard,
        ...simulatedServices(this, sim),
        ...services?.(this),
      }),
    });
    clock.step(this.#clockErrorMs - errorAtStartMs); // a fault may have moved the clock meanwhile
    sim.trace(`${this.name} starts as ${this.peer.slice(0, 8)}`);
    const process = new Process(sim, this, started);
    this.processes.push(process);
    for (const program of this.#programs) process.run(program);
  }

  /** Shuts its process down gracefully. */
  async stop(): Promise<void> {
    if (this.process === undefined) return;
    this.#sim.trace(`${this.name} closes`);
    await this.process.close();
  }

  crash(mode: CrashMode = "killed"): void {
    if (this.process === undefined) return;
    this.#sim.trace(`${this.name} crashes: ${mode}`);
    this.process.kill();
    if (mode === "killed") this.disk.kill();
    else this.disk.crash(mode);
  }

  /** Ends its process, and starts the next one after some time. It does nothing if somebody else is doing that already. */
  async restart(how: CrashMode | "close", downMs: number): Promise<void> {
    if (this.process === undefined || (how === "close" && this.process.isClosing)) return;
    if (how === "close") await this.stop();
    else this.crash(how);
    await this.#sim.sleep(downMs);
    await this.start();
  }

  /** Takes it out of the cluster for good. Its process, if it has one, still has to be stopped. */
  remove(): void {
    this.#isRemoved = true;
  }

  /** Stops its process as SIGSTOP does, until the result is disposed of. */
  pause(): Disposable {
    return this.process?.pause() ?? { [Symbol.dispose]: () => {} };
  }

  /** Whether its handlers throw, as if it could not reach its database. A restart does not mend that. */
  get isFailing(): boolean {
    return this.#handlerFaults > 0;
  }

  /** Makes its handlers throw, until the result is disposed of. */
  breakHandlers(): Disposable {
    this.#handlerFaults++;
    return { [Symbol.dispose]: () => void this.#handlerFaults-- };
  }

  /** A handler calls this where it would use its database. */
  throwIfFailing(message = "the database refuses connections"): void {
    if (!this.isFailing) return;
    this.#sim.count("thrownByFault");
    throw new Error(message);
  }

  /** Makes each sync of its disk wait for `delay` first, until the result is disposed of. */
  delaySyncs(delay: () => Promise<void>): Disposable {
    this.#syncDelays.add(delay);
    return { [Symbol.dispose]: () => void this.#syncDelays.delete(delay) };
  }

  /** Sets its wall clock forward, or back if `ms` is negative. */
  stepClock(ms: number): void {
    this.#clockErrorMs += ms;
    this.process?.clock.step(ms);
  }

  /** Resolves in the middle of the next write that makes something durable. */
  nextSync(): Promise<void> {
    this.#nextSync ??= Promise.withResolvers();
    return this.#nextSync.promise;
  }

  async #startUntilUp(): Promise<void> {
    for (;;) {
      try {
        return await this.startOnce();
      } catch (error) {
        if (!isMosaikError(error) || !error.code.startsWith("STORAGE_")) throw error;
        this.#sim.trace(`${this.name} cannot start: ${error}`);
        this.#sim.network.kill(this.peer);
        this.disk.kill();
        await this.#sim.sleep(500);
      }
    }
  }

  async #diskCall({ kind }: DiskCall): Promise<DiskCallResult> {
    const { process } = this;
    if (process !== undefined && (kind === "sync" || kind === "sync-names")) {
      this.#nextSync?.resolve();
      this.#nextSync = undefined;
      for (const delay of [...this.#syncDelays]) await delay();
      // The clock of a paused or dead process stands still, so such a process never sees the call return.
      await sleep(process.clock, this.diskSlowness * (0.5 + 2 * this.#dice.next()));
    }
    if (this.isDiskFull && kind === "write") return "full";
    const fault = kind === "write" || kind === "sync" ? this.nextDiskFault : undefined;
    if (fault !== undefined) this.nextDiskFault = undefined;
    return fault ?? "done";
  }

  #logger(): Logger {
    const note = (message: string, facts?: LogFacts): void => {
      const line = `${this.name} logs: ${message} ${JSON.stringify(facts ?? {}, showFact)}`;
      // These are the words with which mosaik reports a bug of its own.
      const isBug = /please report|machine threw/.test(message);
      if (isBug && !(facts?.["error"] instanceof DeliberateError)) this.#sim.violation(line);
      else this.#sim.trace(line);
      this.process?.logged(message, facts);
    };
    const debug = (message: string, facts?: LogFacts) => this.process?.noted(message, facts);
    const logger: Logger = { ...silentLogger, debug, warn: note, error: note, child: () => logger };
    return logger;
  }
}

function showFact(_: string, value: unknown): unknown {
  return value instanceof Error || typeof value === "bigint" ? String(value) : value;
}
