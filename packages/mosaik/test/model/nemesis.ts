import { downloadSnapshot, groupTimings, RecoverAction, uploadSnapshot } from "@mosaik/groups";
import type { MemoryDisk } from "@mosaik/groups/memory";
import { type Digest, isMosaikError, type Random, randomInteger, sample } from "@mosaik/primitives";
import type { CrashMode, Deployment, Machine } from "./deployment.ts";
import { type Fault, stormMs } from "./plan.ts";

const yearMs = 365 * 86_400_000;

/** Injects the faults of a plan. Each fault is a small program that also ends it. */
export class Nemesis {
  readonly #deployment: Deployment;
  readonly #random: Random;
  readonly #running = new Set<Promise<void>>();
  #isOver = false;
  /** Set while the data is one loss away from being gone, or an operator is at work. Other faults wait. */
  #isDelicate = false;

  constructor(deployment: Deployment) {
    this.#deployment = deployment;
    this.#random = deployment.world.random("nemesis");
  }

  /** Injects faults for the length of the storm, and resolves once all of them have ended. */
  async play(): Promise<void> {
    const { plan, world, journal } = this.#deployment;
    const endMs = this.#deployment.now + stormMs;
    while (this.#deployment.now < endMs) {
      await world.sleep(plan.faultEveryMs * this.#random.next());
      const [fault] = sample(this.#random, plan.faults, 1);
      if (fault === undefined || this.#isDelicate) continue;
      const running: Promise<void> = this.#inject(fault)
        .catch(
          (error: unknown) =>
            void journal.violations.push(
              `${fault}: ${error instanceof Error ? error.stack : error}`,
            ),
        )
        .finally(() => this.#running.delete(running));
      this.#running.add(running);
      await world.sleep(plan.faultEveryMs / 2);
    }
    this.#isOver = true;
    this.#deployment.trace?.("no further faults begin");
    await Promise.all(this.#running);
  }

  async #inject(fault: Fault): Promise<void> {
    const deployment = this.#deployment;
    const { network, machines, dataNodes, plan } = deployment;
    const any = this.#pick(machines.filter(({ isRemoved }) => !isRemoved));
    const keeper = this.#pick(dataNodes);
    const leader = deployment.leader ?? keeper;
    const peers = machines.map(({ peer }) => peer);
    const some = peers.filter(() => this.#random.next() < 0.5);
    deployment.trace?.(
      `fault: ${fault} (any ${any.number}, data node ${keeper.number}, leader ${leader.number})`,
    );
    deployment.count("faults");
    switch (fault) {
      case "partition":
        return this.#keep(network.partition(some));
      case "one-way":
        return this.#keep(
          network.partitionOneWay(
            [any.peer],
            some.filter((peer) => peer !== any.peer),
          ),
        );
      case "long-silence": {
        // Requests arrive, but no answer does for longer than a request waits, so outcomes become unknown.
        const clients = machines.filter(({ isDataNode }) => !isDataNode).map(({ peer }) => peer);
        using _silence = network.partitionOneWay(
          dataNodes.map(({ peer }) => peer),
          clients,
        );
        return await deployment.world.sleep(11_000);
      }
      case "isolate":
        return this.#keep(network.partition([any.peer]));
      case "isolate-leader":
        return this.#keep(network.partition([leader.peer, ...(any.isDataNode ? [] : [any.peer])]));
      case "ring": {
        const ring = sample(this.#random, peers, peers.length);
        const apart = ring.flatMap((one, at) =>
          ring.slice(at + 2, at === 0 ? -1 : undefined).map((other) => network.stall(one, other)),
        );
        return this.#keep(...apart);
      }
      case "swizzle":
        return this.#each(machines, async ({ peer }) => {
          await this.#while();
          await this.#keep(network.partition([peer]));
        });
      case "lossy":
        network.change({ connectionLoss: 0.02, connectFailure: 0.2, split: 0.3 });
        await this.#while();
        return network.change({ connectionLoss: 0, connectFailure: 0, split: 0 });
      case "pause":
        return this.#keep(any.pause());
      case "pause-leader":
        return this.#keep(leader.pause());
      case "short-pauses":
        for (let count = 0; count < 10 && !this.#isOver; count++) {
          using _pause = this.#pick(machines).pause();
          await deployment.world.sleep(150 * this.#random.next());
        }
        return;
      case "kill":
        return this.#bounce(any, "killed");
      case "kill-leader":
        return this.#bounce(leader, "killed");
      case "power-loss":
        return this.#bounce(keeper, this.#powerLoss());
      case "disk-crash":
        await Promise.race([
          this.#while(),
          new Promise<void>((resolve) => void Object.assign(keeper, { onSync: resolve })),
        ]);
        return this.#bounce(keeper, this.#powerLoss());
      case "restart":
        return this.#bounce(any, "close");
      case "crash-all":
      case "restart-all":
        if (!plan.isDurable) return;
        return this.#each(dataNodes, (one) =>
          this.#bounce(one, fault === "crash-all" ? this.#powerLoss() : "close"),
        );
      case "deploy":
      case "deploy-kill":
        for (const machine of machines) {
          await deployment.until(() => deployment.isSettled || this.#isOver, stormMs);
          if (!this.#isOver)
            await this.#bounce(machine, fault === "deploy" ? "close" : "killed", 300);
        }
        return;
      case "scale":
        if (dataNodes.length < 5) await deployment.add(true, []).start();
        return;
      case "leave":
        return this.#delicately(() => this.#leave(keeper));
      case "wipe":
      case "corrupt":
      case "old-disk":
        if (!plan.isDurable) return;
        return this.#delicately(() => this.#harmDisk(keeper, fault));
      case "corrupt-while-away":
        if (!plan.isDurable) return;
        return this.#delicately(() => this.#harmDiskWhileAway(keeper));
      case "clone":
      case "shared-disk":
        if (!plan.isDurable) return;
        return this.#delicately(() => this.#runTwice(keeper, fault));
      case "full-disk":
        keeper.isDiskFull = true;
        await this.#while();
        keeper.isDiskFull = false;
        return;
      case "slow-disk":
        keeper.diskSlowness = randomInteger(this.#random, 20, 400);
        await this.#while();
        keeper.diskSlowness = 1;
        return;
      case "failed-disk":
        keeper.nextDiskFault = this.#pick(["failed", "full"] as const);
        await this.#while();
        keeper.nextDiskFault = undefined;
        // A member whose disk has failed stays stopped until its process is restarted.
        if (keeper.status?.state === "halted") await this.#bounce(keeper, "killed");
        return;
      case "transfer":
        return keeper.group && leader.group?.transferLeadership(keeper.group.me);
      case "configure": {
        const configuring = keeper.group?.configure({
          votersMax: randomInteger(this.#random, 3, 5),
        });
        // The promises of a process that crashes never settle.
        return Promise.race([configuring?.catch(ignoreMosaikError), keeper.life?.ended.promise]);
      }
      case "clock-step":
        return this.#stepClock(any);
      case "leader-clock-step":
        return this.#stepClock(leader);
      case "restore":
      case "recover":
        return this.#delicately(() => this.#startEpoch(keeper, fault));
    }
  }

  /** Stops a process and starts it again. Data in memory survives that only for one data node at a time. */
  async #bounce(machine: Machine, how: CrashMode | "close", downMs?: number): Promise<void> {
    const bounce = async (): Promise<void> => {
      if (machine.life === undefined || (how === "close" && machine.life.isClosing)) return;
      if (how === "close") await machine.stop();
      else machine.crash(how);
      await (downMs === undefined ? this.#while() : this.#deployment.world.sleep(downMs));
      await machine.start();
    };
    if (this.#isDelicate) return;
    return machine.isDataNode && !this.#deployment.plan.isDurable
      ? this.#delicately(bounce)
      : bounce();
  }

  /** Does something that the data survives only while all data nodes are healthy, and waits until they are again. */
  async #delicately(act: () => Promise<void>): Promise<void> {
    const deployment = this.#deployment;
    if (this.#isDelicate || !deployment.isSettled) return;
    this.#isDelicate = true;
    try {
      await act();
      await deployment.until(() => deployment.isSettled || this.#isOver, 60_000);
    } finally {
      this.#isDelicate = false;
    }
  }

  async #leave(machine: Machine): Promise<void> {
    if (this.#deployment.dataNodes.length <= 3) await this.#deployment.add(true, []).start();
    if (!(await this.#deployment.until(() => this.#deployment.isSettled, 10_000))) return;
    await machine.group?.leave().catch(ignoreMosaikError);
    if (machine.status?.state !== "closed") return;
    machine.isRemoved = true;
    await machine.stop();
    this.#deployment.count("left");
  }

  async #harmDisk(machine: Machine, fault: "wipe" | "corrupt" | "old-disk"): Promise<void> {
    const { disk, group } = machine;
    const copy = disk.fork();
    if (fault === "old-disk") await this.#while();
    if (group === undefined || !this.#deployment.isSettled) return;
    machine.crash("dropped");
    const log = disk
      .files(group.id)
      .find(({ name, bytes }) => name.startsWith("log-") && bytes >= 700);
    const state = disk.files(group.id).find(({ name }) => /^state-\d+$/.test(name));
    const harmsState = fault === "corrupt" && state !== undefined && this.#random.next() < 0.6;
    if (fault === "wipe") disk.destroy(group.id);
    else if (fault === "old-disk") disk.restore(copy);
    else if (harmsState) this.#damageState(disk, group.id, state);
    else if (log !== undefined)
      disk.flip(group.id, log.name, randomInteger(this.#random, 0, log.bytes - 600));
    this.#deployment.count("disksHarmed");
    await this.#while();
    await machine.start();
    // Damage in the state is noticed only when it is read, so this copy may fail at any time from now on. No other
    // copy may be given up meanwhile.
    if (harmsState) await this.#deployment.until(() => this.#isOver, 60_000);
  }

  /** Keeps a data node away for longer than a silent voter is waited for, and removes the state of another one meanwhile. */
  async #harmDiskWhileAway(away: Machine): Promise<void> {
    const deployment = this.#deployment;
    const harmed = this.#pick(deployment.dataNodes.filter((machine) => machine !== away));
    // Another fault could keep the third data node from getting what the harmed one has confirmed.
    if (this.#running.size > 0) return;
    away.crash("killed");
    await deployment.world.sleep(groupTimings.demoteAfterMs + 3_000);
    const { disk, group } = harmed;
    const state = group && disk.files(group.id).find(({ name }) => /^state-\d+$/.test(name));
    if (group !== undefined && state !== undefined) {
      harmed.crash("dropped");
      disk.remove(group.id, state.name);
      deployment.count("statesDamagedWhileAway");
      await harmed.start();
    }
    await this.#while();
    await away.start();
  }

  #damageState(disk: MemoryDisk, group: Digest, file: { name: string; bytes: number }): void {
    const offset = randomInteger(this.#random, 0, file.bytes - 1);
    const how = this.#pick(["flip", "flip", "flip", "truncate", "remove"] as const);
    if (how === "remove") disk.remove(group, file.name);
    else disk[how](group, file.name, offset);
    this.#deployment.count("statesDamaged");
  }

  /** Starts a second process with the key of a data node, on a copy of its disk or on the same disk. */
  async #runTwice(machine: Machine, fault: "clone" | "shared-disk"): Promise<void> {
    const deployment = this.#deployment;
    // Until it is noticed, a clone votes too, so a new leader could lose what the original has confirmed. The
    // documentation says so. The clone is therefore started only while the leader can be expected to stay.
    if (fault === "clone" && (deployment.leader === machine || this.#running.size > 0)) return;
    const twin = deployment.addTwin(machine, fault === "clone" ? "copied" : "shared");
    const refusal = await twin.startOnce().catch((error: unknown) => error);
    if (fault === "shared-disk" && !isMosaikError(refusal, "STORAGE_LOCKED"))
      throw new Error("a second process has opened a disk that is in use", { cause: refusal });
    if (fault === "clone" && refusal !== undefined) throw refusal;
    deployment.count("twins");
    if (fault === "shared-disk") return void twin.discard();
    await this.#while();
    await this.#while();
    // The operator throws away the one without a vote, because the group counts on the data of the other.
    const own = deployment.leader?.status?.members.find(({ id }) => id === twin.group?.me);
    const hasReplaced = own?.voting === true && own.id !== machine.group?.me;
    const [kept, discarded] = hasReplaced ? [twin, machine] : [machine, twin];
    discarded.discard();
    // The simulated network knows processes by their keys, so it has disconnected both.
    kept.crash("killed");
    await kept.start();
  }

  /** Sets a clock wrong for a while. Among the data nodes only one clock is wrong at a time, so a majority is right. */
  async #stepClock(machine: Machine): Promise<void> {
    const { dataNodes, journal, world } = this.#deployment;
    if (machine.isDataNode && dataNodes.some(({ clockErrorMs }) => clockErrorMs !== 0)) return;
    machine.setClockError(this.#pick([yearMs, yearMs, 3_600_000, 5_000, -5_000, -3_600_000]));
    // A data node that has started but not joined yet compares the clocks for the first time after this step.
    const isAnyStarting = dataNodes.some(({ status }) => status?.online === false);
    if (machine.isDataNode && machine.clockErrorMs < 0 && isAnyStarting)
      journal.timeUnknown.push({ from: this.#deployment.now, to: Number.POSITIVE_INFINITY });
    await this.#while();
    machine.setClockError(0);
    if (!machine.isDataNode) return;
    await this.#deployment.until(() => this.#deployment.isSettled, 60_000);
    await world.sleep(1_500);
    for (const period of journal.timeUnknown) period.to = Math.min(period.to, this.#deployment.now);
  }

  /** Restores a backup that was taken a moment ago, or lets the leader continue alone, as an operator would. */
  async #startEpoch(machine: Machine, fault: "restore" | "recover"): Promise<void> {
    const deployment = this.#deployment;
    const { node } = (fault === "recover" ? (deployment.leader ?? machine) : machine).life ?? {};
    const group = machine.group?.id;
    // An operator works on a quiet cluster. Clients that are cut off stay so, since they are the ones at risk.
    const isQuiet =
      deployment.plan.faults.every((one) => one === "isolate" || one === fault) ||
      this.#running.size === 0;
    if (node?.diagnostics === undefined || group === undefined || !isQuiet) return;
    // A backup from before the key space first began belongs to no key space, and its restore is reported as a loss.
    if (node.dataNode?.settled !== true) return;
    await using inspection = await node.diagnostics.inspect(node.peer);
    const file: Uint8Array[] = [];
    if (fault === "restore") {
      for await (const part of downloadSnapshot(inspection, group)) file.push(part);
      await this.#while();
    }
    if (!deployment.isSettled) return;
    const client = this.#pick(deployment.machines.filter(({ isDataNode }) => !isDataNode));
    const cut =
      this.#random.next() < 0.5
        ? this.#keep(deployment.network.partition([client.peer]))
        : undefined;
    const period = { from: deployment.now, to: Number.POSITIVE_INFINITY };
    deployment.journal.restores.push(period);
    try {
      if (fault === "restore") await uploadSnapshot(inspection, group, file);
      else await inspection.act(RecoverAction, { group });
      deployment.count("epochs");
    } catch (error) {
      // A healthy group may refuse to be recovered, which changes nothing.
      if (fault === "restore" || !isMosaikError(error)) throw error;
    }
    await deployment.world.sleep(100);
    await deployment.until(() => deployment.isSettled, 60_000);
    period.to = deployment.now;
    await cut;
  }

  /** Keeps faults in place for a while. */
  async #keep(...faults: readonly Disposable[]): Promise<void> {
    await this.#while();
    for (const fault of faults) fault[Symbol.dispose]();
  }

  /** Waits for a random time, which is often longer than a lease. */
  #while(): Promise<void> {
    const ms = 200 + 7_000 * this.#random.next() ** 2;
    return this.#deployment.world.sleep(ms);
  }

  async #each(
    machines: readonly Machine[],
    act: (machine: Machine) => Promise<void>,
  ): Promise<void> {
    await Promise.all(machines.map(act));
  }

  #powerLoss(): CrashMode {
    return this.#pick(["dropped", "dropped", "kept", "torn", "reordered"] as const);
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[randomInteger(this.#random, 0, items.length - 1)] as Item; // never asked of an empty list
  }
}

/** There may be no leader, or the node may stop meanwhile. */
function ignoreMosaikError(error: unknown): void {
  if (!isMosaikError(error)) throw error;
}
