import type { Discovery } from "@mosaik/discovery";
import { isMosaikError, type PeerId, peerId } from "@mosaik/primitives";
import { encodeUtf8, randomInteger, sha256 } from "@mosaik/primitives/internal";
import type { Service } from "@mosaik/transport";
import { checkpointBytes } from "../../src/config.ts";
import { GroupKey, type Groups, groups, type LogStorage } from "../../src/index.ts";
import {
  type CrashOutcome,
  type DiskCall,
  type DiskCallResult,
  MemoryDisk,
  type MemoryDiskOptions,
  memoryStorage,
} from "../../src/storage/memory/index.ts";
import { Application, type RegistersGroup } from "./application.ts";
import type { View } from "./gossip.ts";
import type { RegistersMachine } from "./history.ts";
import { Process, tagOf } from "./process.ts";
import type { Simulation } from "./simulation.ts";
import type { NodePlan } from "./swarm.ts";

const key = GroupKey.of(new Uint8Array(16).fill(7));

/** The way in which a process ends without a shutdown. */
export type CrashMode =
  /** `kill -9`: the operating system closes the connections at once. */
  | "killed"
  /** A power loss: writes without a sync may be lost, and connections only time out. */
  | CrashOutcome;

/** A node whose identity another machine has too, which has a copy of its disk, or shares it. */
export interface Original {
  readonly node: SimNode;
  readonly disk: "cloned" | "shared";
}

/** A simulated node: its identity, its disk, and one process after the other. */
export class SimNode {
  readonly number: number;
  readonly name: string;
  readonly peer: PeerId;
  readonly plan: NodePlan;
  process: Process | undefined;
  group: RegistersGroup | undefined;
  application: Application | undefined;
  /** Factor on the duration of a sync. */
  diskSlowness = 1;
  /** The result of the next write or sync, if that is to fail. */
  nextDiskFault: DiskCallResult | undefined;
  /** True if the next read of its persistent machine is to fail. */
  failsNextRead = false;
  /** True if its disk ever failed: its process may then log errors. */
  hadDiskFault = false;
  /** True if its log was damaged and the damage was not detected yet. */
  isDamaged = false;
  /** True if its disk was ever damaged. A backup of it may bring the damage back. */
  wasDamaged = false;
  /** True for a node that joins only for a while. */
  isTemporary = false;
  /** True if another machine has its identity, or had it. */
  hasTwin = false;
  /** True for a machine that will not be started again. */
  isRemoved = false;
  /** True while its process shuts down. */
  isStopping = false;
  /** True if its last process ended without shutting down. */
  hasCrashed = false;
  /** True while nothing can be written to its disk. */
  isDiskFull = false;
  /** Number of disk calls until the next power loss. */
  crashAtCall = Number.POSITIVE_INFINITY;
  readonly #sim: Simulation;
  readonly #disk: MemoryDisk;
  #service: (Groups & Service) | undefined;
  #view: View | undefined;
  /** Number of starts of its process. */
  epoch = 0;

  /** A node of its own, or another machine with the identity of `original`. */
  constructor(sim: Simulation, number: number, plan: NodePlan, original?: Original) {
    this.#sim = sim;
    this.number = number;
    this.name = `n${number}`;
    this.peer = original?.node.peer ?? peerId(sha256(encodeUtf8(this.name)));
    this.plan = plan;
    const options = {
      onCall: (call: DiskCall) => this.#onDiskCall(call),
      random: sim.world.random(`disk ${number}`),
    };
    this.#disk = original ? original.node.diskFor(original.disk, options) : new MemoryDisk(options);
    if (!original) return;
    this.epoch = original.node.epoch;
    this.hasTwin = true;
    original.node.hasTwin = true;
  }

  /** The disk of another machine: this one, or a copy of it. */
  diskFor(disk: Original["disk"], options: MemoryDiskOptions): MemoryDisk {
    if (disk === "shared") return this.#disk.share(options);
    const copy = this.#disk.fork(options);
    copy.kill();
    return copy;
  }

  /** True if its process runs. */
  get isUp(): boolean {
    return this.process !== undefined;
  }

  /** True if its machine keeps the state in files. Every fourth identity has one in memory all the same. */
  get isPersistent(): boolean {
    const { durable } = this.plan;
    if (!this.#sim.swarm.faults.has("persistent") || !durable) return false;
    return (this.#sim.twinsOf(this)[0] ?? this).number % 4 !== 3;
  }

  /** True if it has noticed another process with its identity. */
  get knowsTwin(): boolean {
    return this.#view?.duplicate.value !== undefined;
  }

  /** Starts the process, unless it runs. */
  start(): void {
    if (this.process || this.isRemoved) return;
    const sim = this.#sim;
    const epoch = Math.max(...sim.twinsOf(this).map((twin) => twin.epoch)) + 1;
    this.epoch = epoch;
    const log = sim.logOf(this);
    const process = new Process({
      environment: sim.environment,
      number: this.number,
      peer: this.peer,
      epoch,
      log,
    });
    this.process = process;
    this.#view = sim.gossip.enter(process, sim.seedAccess());
    const discovery = this.#view as unknown as Discovery; // groups use no more of it
    sim.trace(() => `${this.name} starts`);
    void this.#main(process, discovery);
  }

  /** Ends the process without a shutdown. */
  crash(mode: CrashMode): void {
    const { process } = this;
    if (!process) return;
    this.#sim.trace(() => `${this.name} crashes: ${mode}`);
    this.#stopped(process, false);
    if (mode === "killed") this.#disk.kill();
    else this.#disk.crash(mode);
    this.#sim.network.processEnded(process, mode === "killed" ? 1 : 5_000);
  }

  /**
   * Shuts the process down; with `leaves` it first leaves the group for good. Also resolves if the
   * process crashes meanwhile.
   */
  async stop(leaves = false): Promise<void> {
    const { process, group } = this;
    if (!process || this.isStopping) return;
    this.#sim.trace(() => `${this.name} is told to ${leaves ? "leave" : "stop"}`);
    this.isStopping = true;
    const stops = leaves ? await Promise.race([this.#leave(group), process.ended]) : true;
    if (stops === false) return;
    await Promise.race([this.#service?.close(), process.ended]);
    if (!process.isAlive) return;
    this.#sim.trace(() => `${this.name} has stopped`);
    this.#stopped(process, true);
    this.#sim.network.processEnded(process, 1);
  }

  /** Deletes the disk of a node that is down. */
  wipe(): void {
    const { groupId } = this.#sim;
    this.isDamaged = false;
    if (groupId) this.#disk.destroy(groupId);
  }

  /** A copy of the disk. */
  backup(): MemoryDisk {
    return this.#disk.fork();
  }

  /** Restores the disk of a node that is down. */
  restore(backup: MemoryDisk): void {
    this.#disk.restore(backup);
  }

  /** Damages a byte in the log, or in the files of the machine, of a node that is down. */
  corrupt(): boolean {
    const { groupId, world } = this.#sim;
    if (!groupId) return false;
    const isState = this.isPersistent && world.random("corruption").next() < 0.5;
    const prefix = isState ? "state-" : "log-";
    const files = this.#disk.files(groupId).filter(({ name }) => name.startsWith(prefix));
    const [file] = files;
    if (!file || file.bytes < 700) return false;
    const offset = Math.floor(world.random("corruption").next() * (file.bytes - 600));
    this.#disk.flip(groupId, file.name, offset);
    this.wasDamaged = true;
    return true;
  }

  /** The present status in one line. */
  describe(): string {
    const status = this.group?.status.value;
    if (!this.process || !status) return `${this.name} is ${this.process ? "joining" : "down"}`;
    const { role, term, instance, leader, committed, lastPosition, applied, members, bonds } =
      status;
    const names = members.map(({ id, voting }) => this.#sim.nameOf(id) + (voting ? "!" : ""));
    return `${this.name} (${this.plan.participation}${this.plan.durable ? "" : ", in memory"}): ${status.state} ${role} of term ${term} in '${instance.slice(0, 8)}', leader ${leader && this.#sim.nameOf(leader)}, applied ${applied}, committed ${committed} of ${lastPosition}, members ${names.join(" ")}, ${bonds.length} bonds${status.reason ? `, ${status.reason}` : ""}`;
  }

  /**
   * Leaves the group. False if the group refused because it needs this node, which then keeps
   * running.
   */
  async #leave(group: RegistersGroup | undefined): Promise<boolean> {
    try {
      await group?.leave();
      return true;
    } catch (error) {
      if (isMosaikError(error, "STORAGE_FAILED")) return true; // a disk fault during the call
      if (isMosaikError(error, "HALTED") && this.hasTwin) return true;
      if (!isMosaikError(error, "NO_QUORUM")) throw error;
      this.#sim.goals.add("leave refused");
      this.isStopping = false;
      return false;
    }
  }

  #stopped(process: Process, isGraceful: boolean): void {
    process.end();
    if (this.#view) this.#sim.gossip.leave(this.#view, isGraceful);
    const { group } = this;
    this.process = undefined;
    this.group = undefined;
    this.application = undefined;
    this.#service = undefined;
    this.isStopping = false;
    this.hasCrashed = !isGraceful;
    this.crashAtCall = Number.POSITIVE_INFINITY;
    this.#sim.ended(this, group);
  }

  async #main(process: Process, discovery: Discovery): Promise<void> {
    const sim = this.#sim;
    const service = await groups().create(process.context, { discovery });
    this.#service = service;
    const group = await this.#join(process, service);
    if (!group || !process.isAlive) return;
    this.group = group;
    sim.joined(this, group);
    this.application = new Application(sim, process, group, sim.applications++);
    await this.application.run();
  }

  #machine(): RegistersMachine {
    const { swarm, history, world, goals } = this.#sim;
    if (!this.isPersistent) return history.machine(swarm.ballastBytes);
    goals.add("persistent machine");
    // From never full, to full after each command.
    const sizes = [1, checkpointBytes / 8, checkpointBytes];
    return history.machine(swarm.ballastBytes, {
      bytesPerChange: sizes[randomInteger(world.random("changes"), 0, 2)] ?? 1,
      readFault: () => {
        if (!this.failsNextRead) return undefined;
        this.failsNextRead = false;
        goals.add("machine failed to read");
        return Object.assign(new Error("the disk failed"), { code: "EIO" });
      },
    });
  }

  /** Joins the group, with new attempts while the storage cannot be opened. */
  async #join(process: Process, service: Groups): Promise<RegistersGroup | undefined> {
    const { swarm } = this.#sim;
    const machine = this.#machine();
    const { participation, durable } = this.plan;
    const storage: LogStorage = durable
      ? memoryStorage({ disk: this.#disk, tuning: { segmentBytesMax: 2_048 } })
      : memoryStorage();
    while (process.isAlive) {
      try {
        const { timings, limits, founders, isNamed } = swarm;
        const names = Array.from({ length: founders }, (_, number) => tagOf(number));
        const isOther = swarm.faults.has("configure") && this.number % 2 === 1;
        const heartbeatMs = timings.heartbeatMs / (isOther ? 2 : 1); // the group's settings replace it
        const own = { key, storage, participation, tuning: limits };
        return await service.join(machine, {
          ...own,
          timings: { ...timings, heartbeatMs },
          founders: isNamed ? names : founders,
        });
      } catch (error) {
        if (!process.isAlive) return undefined;
        this.#sim.storageOpenFailed(this, error);
        await process.sleep(200);
      }
    }
    return undefined;
  }

  async #onDiskCall({ kind, file }: DiskCall): Promise<DiskCallResult> {
    const { process } = this;
    if (!process) return "done";
    if (--this.crashAtCall <= 0) {
      this.#sim.crashedInCall(this);
      return "failed";
    }
    if (kind === "sync" || kind === "sync-names") {
      const random = this.#sim.world.random("sync");
      const size = file?.startsWith("state-") ? 4 : 1; // a checkpoint writes more than a record of the log
      await process.sleep(
        this.#sim.swarm.fsyncMs * this.diskSlowness * size * (0.5 + random.next()),
      );
    }
    if (this.isDiskFull && kind === "write") return "full";
    const fault = this.nextDiskFault;
    if (fault === undefined || kind === "read" || kind === "list") return "done";
    this.nextDiskFault = undefined;
    return fault;
  }
}
