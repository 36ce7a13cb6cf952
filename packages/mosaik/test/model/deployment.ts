import { discovery } from "@mosaik/discovery";
import { groups } from "@mosaik/groups";
import {
  type DiskCall,
  type DiskCallResult,
  MemoryDisk,
  memoryStorage,
} from "@mosaik/groups/memory";
import {
  type Ed25519,
  hashText,
  type Logger,
  type PeerId,
  peerId,
  type Random,
  silentLogger,
} from "@mosaik/primitives";
import { type DataNode, dataNode, keyspaceClient } from "@mosaik/store";
import { modelEngine } from "@mosaik/store/memory";
import type { VirtualClock, World } from "@mosaik/testing";
import { composeNode, diagnostics, type NodeHandle } from "@mosaik/transport";
import type { DiagnosticsService } from "@mosaik/transport/advanced";
import { createMemoryNetwork, type MemoryNetwork } from "@mosaik/transport/memory";
import { Journal } from "./journal.ts";
import type { Plan } from "./plan.ts";
import { type Client, Program, type Role } from "./program.ts";

/** Signatures that cost nothing. Real ones would take most of the time of a seed, and no node here lies. */
const unsigned: Ed25519 = {
  identity: (key) => ({
    peer: peerId(key),
    sign: () => new Uint8Array(64),
    exportSecretKey: () => key,
  }),
  verify: () => true,
};

export type CrashMode = "killed" | "dropped" | "kept" | "torn" | "reordered";

/** One life of a process. */
interface Life {
  readonly clock: VirtualClock;
  readonly node: NodeHandle &
    Client & { readonly dataNode?: DataNode; readonly diagnostics?: DiagnosticsService };
  readonly program: Program;
  /** Resolves when the process has ended. */
  readonly ended: PromiseWithResolvers<void>;
  pauses: number;
  isClosing: boolean;
}

/** The machine whose key a twin has, and what the twin has of its disk. */
interface Original {
  readonly machine: Machine;
  readonly disk: "copied" | "shared";
}

/** Data nodes and clients in one simulated network. */
export class Deployment {
  readonly world: World;
  readonly plan: Plan;
  readonly network: MemoryNetwork;
  readonly journal: Journal = new Journal();
  readonly machines: Machine[] = [];
  readonly counts: Record<string, number> = {};
  /** A hash of all events, which is the same whenever the seed is run. */
  hash = 0;
  /** Whether the programs only watch, work and lead, and no longer write. */
  isResting = false;
  readonly trace: ((line: string) => void) | undefined;

  constructor(world: World, plan: Plan, trace: ((line: string) => void) | undefined) {
    this.world = world;
    this.plan = plan;
    this.trace = trace && ((line) => trace(`${world.elapsedMs.toFixed(1)} ${line}`));
    const latencyMs = [1, plan.latencyMsMax] as const;
    this.network = createMemoryNetwork({
      clock: world.clock(),
      random: world.random("network"),
      latencyMs,
    });
    for (const { isDataNode, roles } of plan.processes) this.add(isDataNode, roles);
  }

  get now(): number {
    return this.world.elapsedMs;
  }

  /** The data nodes that belong to the deployment, whether they run or not. */
  get dataNodes(): Machine[] {
    return this.machines.filter(({ isDataNode, isRemoved }) => isDataNode && !isRemoved);
  }

  /** The leader with the highest term. */
  get leader(): Machine | undefined {
    const leaders = this.dataNodes.filter(({ status }) => status?.role === "leader");
    return leaders.sort((a, b) => (b.status?.term ?? 0) - (a.status?.term ?? 0))[0];
  }

  /** Whether all data nodes run in one instance, and each says that another may be stopped. */
  get isSettled(): boolean {
    const instance = this.leader?.status?.instance;
    return this.dataNodes.every(
      ({ status, life }) =>
        status?.settled && status.instance === instance && !life?.isClosing && life?.pauses === 0,
    );
  }

  add(isDataNode: boolean, roles: readonly Role[]): Machine {
    const machine = new Machine(this, this.machines.length, isDataNode, roles);
    this.machines.push(machine);
    return machine;
  }

  /**
   * Adds a machine with the key of another. It takes no leases: its first one would end those of the original, as the
   * next run of a node does.
   */
  addTwin(original: Machine, disk: Original["disk"]): Machine {
    const roles = original.roles.filter(
      (role) => !["lock", "elect", "schedule", "worker", "queue-schedule"].includes(role),
    );
    const twin = new Machine(this, this.machines.length, true, roles, { machine: original, disk });
    this.machines.push(twin);
    return twin;
  }

  count(what: string): void {
    this.counts[what] = (this.counts[what] ?? 0) + 1;
  }

  /** Waits until a condition holds, and returns false if it does not within a time. */
  async until(holds: () => boolean, withinMs: number): Promise<boolean> {
    const endMs = this.now + withinMs;
    while (!holds() && this.now < endMs) await this.world.sleep(50);
    return holds();
  }
}

/** A machine, whose disk and clock outlive its processes. */
export class Machine {
  readonly number: number;
  readonly isDataNode: boolean;
  readonly roles: readonly Role[];
  readonly disk: MemoryDisk;
  life: Life | undefined;
  /** Whether it was taken out of the deployment for good. */
  isRemoved = false;
  /** How far its wall clock was set away from the true time, in milliseconds. */
  clockErrorMs = 0;
  diskSlowness = 1;
  isDiskFull = false;
  nextDiskFault: DiskCallResult | undefined;
  /** Called in the middle of the next write that makes something durable. */
  onSync: (() => void) | undefined;
  readonly #deployment: Deployment;
  readonly #random: Random;
  #key: Uint8Array;
  #lives = 0;
  #starting: Promise<void> | undefined;

  constructor(
    deployment: Deployment,
    number: number,
    isDataNode: boolean,
    roles: readonly Role[],
    original?: Original,
  ) {
    this.#deployment = deployment;
    this.number = number;
    this.isDataNode = isDataNode;
    this.roles = roles;
    this.#random = deployment.world.random(`machine ${number}`);
    this.#key = original === undefined ? this.#random.bytes(32) : original.machine.#key;
    const options = { random: this.#random, onCall: (call: DiskCall) => this.#diskCall(call) };
    if (original === undefined) this.disk = new MemoryDisk(options);
    else if (original.disk === "shared") this.disk = original.machine.disk.share(options);
    else {
      this.disk = original.machine.disk.fork(options);
      this.disk.kill(); // no process has the copy open
    }
  }

  get peer(): PeerId {
    return peerId(this.#key);
  }

  get group(): DataNode["group"] | undefined {
    return this.life?.node.dataNode?.group;
  }

  get status(): DataNode["group"]["status"]["value"] | undefined {
    return this.group?.status.value;
  }

  /** Starts the process unless it runs. Like a supervisor, it tries again while the disk refuses. */
  start(): Promise<void> {
    if (this.life !== undefined || this.isRemoved) return Promise.resolve();
    this.#starting ??= this.#startUntilUp().finally(() => {
      this.#starting = undefined;
    });
    return this.#starting;
  }

  /** Starts the process, and rejects if it fails to start. */
  startOnce(): Promise<void> {
    return this.#begin();
  }

  /** Kills the process, and takes the machine out of the deployment. */
  discard(): void {
    this.crash("killed");
    this.isRemoved = true;
  }

  /** Closes the node gracefully. Also resolves if the process crashes meanwhile. */
  async stop(): Promise<void> {
    const { life } = this;
    if (life === undefined) return;
    this.#deployment.trace?.(`close ${this.number}`);
    life.isClosing = true;
    life.program.stop();
    const closing = Promise.race([life.node.close(), life.ended.promise]);
    await this.#deployment.world.within(60_000, closing);
    await this.#deployment.world.sleep(0);
    if (this.life === life) this.#end(life, false);
  }

  crash(mode: CrashMode): void {
    if (this.life === undefined) return;
    this.#deployment.trace?.(`crash ${this.number}: ${mode}`);
    this.#end(this.life, true);
    if (mode === "killed") this.disk.kill();
    else this.disk.crash(mode);
  }

  /** Stops the process as SIGSTOP does, until the result is disposed of. */
  pause(): Disposable {
    const { life, peer } = this;
    const { network, journal, now } = this.#deployment;
    if (life === undefined) return { [Symbol.dispose]: () => {} };
    const period = { process: this.number, from: now, to: Number.POSITIVE_INFINITY };
    journal.pauses.push(period);
    life.pauses++;
    life.clock.pause();
    network.freeze(peer);
    return {
      [Symbol.dispose]: () => {
        period.to = this.#deployment.now;
        if (--life.pauses > 0 || this.life !== life) return;
        network.thaw(peer);
        life.clock.resume();
      },
    };
  }

  setClockError(ms: number): void {
    this.life?.clock.step(ms - this.clockErrorMs);
    this.clockErrorMs = ms;
  }

  async #startUntilUp(): Promise<void> {
    for (;;) {
      try {
        return await this.#begin();
      } catch (error) {
        if (!(this.isDataNode && String(Reflect.get(Object(error), "code")).startsWith("STORAGE_")))
          throw error;
        this.#deployment.trace?.(`${this.number} cannot start: ${error}`);
        this.#deployment.network.kill(this.peer);
        this.disk.kill();
        await this.#deployment.world.sleep(500);
      }
    }
  }

  async #begin(): Promise<void> {
    const deployment = this.#deployment;
    const { world, network, plan, journal } = deployment;
    const random = this.#random;
    // A client without a folder has a new identity in each life.
    if (!this.isDataNode && random.next() < 0.5) this.#key = random.bytes(32);
    const clock = world.clock({
      skewMs: this.clockErrorMs + 40 * (random.next() - 0.5),
      uptimeMs: 1e6 * random.next(),
    });
    const errorAtStartMs = this.clockErrorMs;
    const storage = memoryStorage(
      plan.isDurable ? { disk: this.disk, tuning: { segmentBytesMax: 16_384 } } : {},
    );
    const tuning = { snapshotEntries: plan.snapshotEntries, snapshotTrailing: 10 };
    const keeping = {
      groups: groups(),
      diagnostics: diagnostics(),
      dataNode: dataNode({
        founders: 3,
        storage,
        engine: modelEngine,
        tuning,
        timings: { bootstrapDelayMs: 500 },
      }),
    };
    const common = {
      network: "model",
      seeds: deployment.dataNodes
        .slice(0, 3)
        .flatMap(({ number }) => (number === this.number ? [] : [addressOf(number)])),
      secretKey: this.#key,
      transport: network.transport({ address: addressOf(this.number) }),
      tuning: { system: { clock, random, ed25519: unsigned } },
      log: this.#logger(),
    };
    const node: Life["node"] = this.isDataNode
      ? await composeNode({
          ...common,
          services: { discovery: discovery(), ...keeping, ...keyspaceClient() },
        })
      : await composeNode({ ...common, services: { discovery: discovery(), ...keyspaceClient() } });
    clock.step(this.clockErrorMs - errorAtStartMs);
    deployment.trace?.(`start ${this.number} as ${node.peer.slice(0, 8)}`);
    const program = new Program(
      {
        process: this.number,
        life: ++this.#lives,
        node,
        clock,
        random,
        pauseMs: 500,
        now: () => deployment.now,
        report: (event) => {
          if (this.life?.node !== node) return; // the promises of a dead process still settle
          deployment.trace?.(JSON.stringify(event));
          deployment.hash = hashText(
            `${deployment.hash}${event.kind}${this.number}${deployment.now}`,
          );
          journal.take(event);
        },
      },
      this.roles,
    );
    this.life = {
      clock,
      node,
      program,
      ended: Promise.withResolvers(),
      pauses: 0,
      isClosing: false,
    };
    if (deployment.isResting) void program.rest();
    if (this.isDataNode && deployment.dataNodes.some(({ clockErrorMs }) => clockErrorMs < 0)) {
      journal.timeUnknown.push({ from: deployment.now, to: Number.POSITIVE_INFINITY });
    }
  }

  #end(life: Life, isCrash: boolean): void {
    const { journal, network, now } = this.#deployment;
    this.life = undefined;
    life.clock.pause();
    if (life.pauses > 0) network.thaw(this.peer);
    network.kill(this.peer);
    journal.exited(this.number, now, isCrash);
    life.ended.resolve();
  }

  async #diskCall({ kind }: DiskCall): Promise<DiskCallResult> {
    const { life } = this;
    if (life !== undefined && (kind === "sync" || kind === "sync-names")) {
      this.onSync?.();
      // The clock of a paused or dead process stands still, so such a process never sees the call return.
      const ms = this.diskSlowness * (0.5 + 2 * this.#random.next());
      await new Promise<void>((resolve) => void life.clock.after(ms, resolve));
    }
    if (this.isDiskFull && kind === "write") return "full";
    const fault = kind === "write" || kind === "sync" ? this.nextDiskFault : undefined;
    if (fault !== undefined) this.nextDiskFault = undefined;
    return fault ?? "done";
  }

  #logger(): Logger {
    const { trace, journal } = this.#deployment;
    const note = (message: string, facts?: object): void => {
      const line = (): string =>
        `log of ${this.number}: ${message} ${JSON.stringify(facts, showErrors)}`;
      if (message.includes("please report") || message.includes("machine threw"))
        journal.violations.push(line());
      if (message.includes("could not be recorded")) {
        const { now } = this.#deployment;
        journal.unrecorded.push({ process: this.number, from: now, to: now });
      }
      trace?.(line());
    };
    const logger: Logger = { ...silentLogger, warn: note, error: note, child: () => logger };
    return logger;
  }
}

function addressOf(machine: number): string {
  return `/memory/${machine + 1}`;
}

function showErrors(_: string, value: unknown): unknown {
  return value instanceof Error ? value.message : value;
}
