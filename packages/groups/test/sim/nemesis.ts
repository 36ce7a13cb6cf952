import { isMosaikError, type Random } from "@mosaik/primitives";
import { randomInteger, sample } from "@mosaik/primitives/internal";
import { closeWaitMs } from "../../src/config.ts";
import type { CrashMode, Original, SimNode } from "./node.ts";
import type { Simulation } from "./simulation.ts";
import { type FaultKind, isLasting } from "./swarm.ts";

/** A fault that was injected into the deployment. */
export interface Injection {
  readonly label: string;
  readonly fault: FaultKind;
  readonly atMs: number;
}

/** Upper limits for running temporary nodes, and for all nodes. */
const temporaryMax = 3;
const nodesMax = 16;

/** Injects faults of the kinds that the run has, and ends them. */
export class Nemesis {
  readonly injections: Injection[] = [];
  readonly #sim: Simulation;
  readonly #random: Random;
  /** Calls that end the present faults. */
  readonly #undo = new Set<() => void>();
  #hasEnded = false;
  /** True during a rolling restart, which is always completed. */
  isDeploying = false;

  constructor(sim: Simulation) {
    this.#sim = sim;
    this.#random = sim.world.random("nemesis");
  }

  /** Starts the lasting faults, and injects others at random times. */
  begin(): void {
    const { faults, faultEveryMs } = this.#sim.swarm;
    if (faults.has("disconnects")) this.#disconnectSometimes();
    if (faults.has("short-pauses")) this.#pauseSometimes();
    const kinds = [...faults].filter((kind) => !isLasting(kind));
    if (kinds.length === 0) return;
    const next = (number: number): void => {
      const waitMs = faultEveryMs * (0.5 + this.#random.next());
      this.#later(waitMs, () => {
        const fault = kinds[randomInteger(this.#random, 0, kinds.length - 1)];
        if (fault) this.#inject(String(number), fault);
        next(number + 1);
      });
    };
    next(0);
  }

  /** Ends all faults of the network and the disks. */
  heal(): void {
    const sim = this.#sim;
    sim.trace(() => "the faults end");
    this.#hasEnded = true;
    for (const undo of [...this.#undo]) undo();
    for (const node of sim.nodes) {
      node.diskSlowness = 1;
      node.isDiskFull = false;
      node.nextDiskFault = undefined;
      node.failsNextRead = false;
      node.crashAtCall = Number.POSITIVE_INFINITY;
    }
  }

  /** Does what only an operator can do: gives up one of two instances that cannot merge. */
  resolveConflicts(): void {
    const { checker } = this.#sim;
    const { unmergeable } = checker;
    if (unmergeable.length === 0) return;
    checker.dataGivenUp();
    for (const node of unmergeable) node.crash("killed");
  }

  /**
   * Continues a group in memory that lost most voters for good, as `mosaik groups recover` does. Where no node of a
   * voter has crashed, the members must heal the group by themselves.
   */
  async recoverGroup(): Promise<void> {
    const { checker, goals, groupId: group, nodes } = this.#sim;
    if (checker.leader || nodes.some(({ plan }) => plan.durable)) return;
    const positionOf = (node: SimNode): number => node.group?.status.value.lastPosition ?? 0;
    const isLost = (peer: string): boolean =>
      nodes.some((node) => node.peer === peer && !node.isUp && node.hasCrashed);
    for (const node of [...nodes].sort((a, b) => positionOf(b) - positionOf(a))) {
      if (!node.group || !node.process) continue;
      const { members } = node.group.status.value;
      if (!members.some(({ voting, peer }) => voting && isLost(peer))) continue;
      const recovered = node.process.act("groups.recover", { group });
      const isDone = await recovered.then(
        () => true,
        (error: unknown) => !(error instanceof RangeError), // another member has more of the log
      );
      if (!isDone) continue;
      goals.add("operator recovered");
      return checker.dataGivenUp();
    }
  }

  /** Crashes a node during a disk call. */
  crashedInCall(node: SimNode): void {
    this.#sim.goals.add("crashed in a disk call");
    this.#crash(node, this.#powerLoss());
  }

  #inject(label: string, fault: FaultKind): void {
    const sim = this.#sim;
    if (!sim.allows(label, fault) || this.#isCloneUnnoticed) return;
    const up = sim.nodes.filter(({ isUp }) => isUp);
    const [node] = sample(this.#random, up, 1);
    if (!node) return;
    this.injections.push({ label, fault, atMs: sim.nowMs });
    sim.trace(() => `injection ${label}: ${fault}`);
    sim.goals.add(`injected ${fault}`);
    this.#apply(fault, node);
  }

  #apply(fault: FaultKind, node: SimNode): void {
    const { nodes, checker } = this.#sim;
    const random = this.#random;
    const sides = nodes.map(() => random.next() < 0.5);
    const { leader } = checker;
    switch (fault) {
      case "partition":
        return this.#cut((from, to) => sides[from] !== sides[to]);
      case "one-way":
        return this.#cut((from, to) => from === node.number && sides[to] === true);
      case "isolate-leader": {
        const { number } = leader ?? node;
        return this.#cut((from, to) => from === number || to === number);
      }
      case "ring":
        return this.#cut((from, to) => {
          const gap = Math.abs(from - to);
          return gap !== 1 && gap !== nodes.length - 1;
        });
      case "swizzle":
        for (const { number } of sample(random, nodes, nodes.length)) {
          this.#later(this.#duration(), () =>
            this.#cut((from, to) => from === number || to === number),
          );
        }
        return;
      case "pause":
        return this.#pause(node, this.#duration());
      case "kill":
        return this.#crash(node, "killed");
      case "power-loss":
        return this.#crash(node, this.#powerLoss());
      case "crash-all":
        return this.#crashAll();
      case "kill-majority":
        return this.#killMajority(node);
      case "restart-all":
        return void this.#restartAll();
      case "deploy":
        return void this.#deploy(false);
      case "deploy-kill":
        return void this.#deploy(true);
      case "scale":
        return this.#addTemporary("member");
      case "observers":
        return this.#addTemporary("observer");
      case "leave":
        return void this.#leave(node);
      case "wipe":
        return this.#wipe(node, false);
      case "corrupt":
        return this.#wipe(node, true);
      case "wipe-while-away":
        return this.#wipeWhileAway(node);
      case "restore":
        return this.#restore(node);
      case "clone":
        return this.#addTwin(node, "cloned");
      case "shared-disk":
        return this.#addTwin(node, "shared");
      case "full-disk":
        node.hadDiskFault = true;
        node.isDiskFull = true;
        return this.#later(this.#duration(), () => {
          node.isDiskFull = false;
        });
      case "slow-disk":
        node.diskSlowness = randomInteger(random, 5, 100);
        return this.#later(this.#duration(), () => {
          node.diskSlowness = 1;
        });
      case "failed-disk":
        node.hadDiskFault = true;
        if (node.isPersistent && random.next() < 0.5) node.failsNextRead = true;
        else node.nextDiskFault = random.next() < 0.5 ? "failed" : "full";
        return;
      case "disk-crash":
        if (node.plan.durable) node.crashAtCall = randomInteger(random, 1, 40);
        return;
      case "transfer":
        return void leader?.group?.transferLeadership(node.peer).catch(() => {}); // any node may be drawn
      case "configure":
        return void this.#configure(node);
      case "clock-step":
        return node.process?.clock.step(randomInteger(random, -3_600_000, 3_600_000));
      default:
        return;
    }
  }

  /**
   * True while two machines act as one member. They may give two votes in one term, so no other fault
   * begins until both have noticed it.
   */
  get #isCloneUnnoticed(): boolean {
    const sim = this.#sim;
    const isOneOfTwo = (node: SimNode): boolean =>
      sim.twinsOf(node).filter(({ isUp }) => isUp).length > 1;
    return sim.nodes.some((node) => node.isUp && !node.knowsTwin && isOneOfTwo(node));
  }

  /** A random duration: mostly until about the next injection, sometimes much longer. */
  #duration(): number {
    return this.#sim.swarm.faultEveryMs * (0.3 + 4 * this.#random.next() ** 3);
  }

  #later(afterMs: number, call: () => void): void {
    this.#sim.later(afterMs, () => {
      if (!this.#hasEnded) call();
    });
  }

  #powerLoss(): CrashMode {
    const draw = this.#random.next();
    if (this.#sim.swarm.faults.has("torn-writes") && draw < 0.6)
      return draw < 0.3 ? "torn" : "reordered";
    return draw < 0.8 ? "dropped" : "kept";
  }

  /** Crashes a node, if the group survives that, and starts it again later. */
  #crash(node: SimNode, mode: CrashMode): void {
    const { checker } = this.#sim;
    if (!node.isUp || (!node.plan.durable && node.group && !checker.canLose(node))) return;
    node.crash(mode);
    this.#later(this.#duration(), () => node.start());
  }

  #crashAll(): void {
    const { nodes } = this.#sim;
    for (const node of nodes) node.crash(this.#powerLoss());
    for (const node of nodes) this.#later(this.#duration(), () => node.isTemporary || node.start());
  }

  /**
   * Kills all nodes of a group in memory but one voter, and starts them again later. The survivor can
   * never be elected, and keeps the others from bootstrapping, so it must start the group again (R22).
   */
  #killMajority(survivor: SimNode): void {
    const { checker, goals, nodes } = this.#sim;
    const { group } = survivor;
    const votes = group?.status.value.members.some(({ id, voting }) => voting && id === group.me);
    if (!votes || !checker.canLose(survivor)) return;
    for (const node of nodes.filter((one) => one !== survivor && one.isUp)) {
      node.crash("killed");
      this.#later(this.#duration(), () => node.start());
    }
    goals.add("one voter in memory survived");
  }

  /** Restarts all permanent nodes at once; temporary ones may keep running. */
  async #restartAll(): Promise<void> {
    if (this.isDeploying) return;
    this.isDeploying = true;
    const { nodes, checker } = this.#sim;
    const keepsTemporary = this.#random.next() < 0.5;
    const restarted = nodes.filter(({ isTemporary }) => !(isTemporary && keepsTemporary));
    await Promise.all(restarted.map((node) => this.#stop(node)));
    checker.restartedAll();
    for (const node of nodes) if (!node.isTemporary) node.start();
    this.isDeploying = false;
  }

  /** A rolling restart: the next node follows once the last one has caught up. */
  async #deploy(kills: boolean): Promise<void> {
    if (this.isDeploying) return;
    this.isDeploying = true;
    const sim = this.#sim;
    for (const node of sim.nodes.filter(({ isTemporary, isUp }) => !isTemporary && isUp)) {
      while (!this.#hasEnded && !(node.plan.durable || sim.checker.canLose(node))) {
        await sim.world.sleep(100);
      }
      if (this.#hasEnded) break;
      if (kills) node.crash("killed");
      else await this.#stop(node);
      await sim.world.sleep(50 + this.#random.next() * 300);
      node.start();
      while (!this.#hasEnded && node.group?.status.value.settled !== true)
        await sim.world.sleep(100);
    }
    if (!this.#hasEnded) sim.goals.add(kills ? "deployed with kills" : "deployed");
    this.isDeploying = false;
  }

  /** Changes settings of the group, but not the time of elections, on which time limits of the run rest. */
  async #configure({ group }: SimNode): Promise<void> {
    const { timings } = this.#sim.swarm;
    const draw = (from: number, to: number): number => randomInteger(this.#random, from, to);
    const settings = {
      heartbeatMs: timings.heartbeatMs / draw(1, 2),
      promoteAfterMs: timings.promoteAfterMs * draw(1, 2),
      minVoters: draw(1, 2),
      maxVoters: draw(3, 5),
    };
    try {
      await group?.configure(settings);
      this.#sim.goals.add("configured");
    } catch (error) {
      if (!isMosaikError(error)) throw error; // there may be no leader, or the node may stop
    }
  }

  /** Stops a node gracefully, within a time limit. */
  async #stop(node: SimNode, leaves = false): Promise<void> {
    const sim = this.#sim;
    const { process } = node;
    if (!process) return;
    const { maxElectionMs } = sim.swarm.timings;
    const elections = leaves ? 5 : 3; // without a leader, leave() gives up after 4
    const withinMs =
      elections * maxElectionMs + closeWaitMs + 100 * sim.swarm.fsyncMs * node.diskSlowness;
    let isDone = false;
    sim.later(withinMs, () => {
      if (!isDone && process.isAlive && !process.wasPaused) {
        sim.fail(`${node.name} does not ${leaves ? "leave" : "stop"} within ${withinMs} ms`);
      }
    });
    await node.stop(leaves);
    isDone = true;
  }

  /** Adds a node for a while. It then stops, leaves the group or crashes. */
  #addTemporary(kind: "member" | "observer"): void {
    const sim = this.#sim;
    const { nodes, swarm } = sim;
    const running = nodes.filter(({ isTemporary, isUp }) => isTemporary && isUp).length;
    const isDurable = swarm.nodes.some(({ durable }) => durable);
    if (running >= temporaryMax || nodes.length >= nodesMax || !sim.checker.leader) return;
    const participation = kind === "observer" ? "observer" : "normal";
    const node = sim.addNode({ participation, durable: false });
    node.isTemporary = true;
    node.start();
    const end = (): void => {
      const draw = this.#random.next();
      if (draw < 0.4) return void this.#stop(node);
      if (draw < 0.6) return void this.#stop(node, true);
      if (isDurable || sim.checker.canLose(node)) node.crash("killed");
      else this.#later(200, end);
    };
    this.#later(this.#duration() * 2, end);
  }

  async #leave(node: SimNode): Promise<void> {
    if (node.isTemporary || !this.#sim.checker.canLose(node)) return;
    await this.#stop(node, true);
    this.#later(this.#duration(), () => node.start());
  }

  #wipe(node: SimNode, isDamage: boolean): void {
    const { checker, goals } = this.#sim;
    if (!node.plan.durable || !node.group || !checker.canLose(node)) return;
    // Its disk may be open in a second process.
    if (this.#sim.twinsOf(node).some((twin) => twin !== node && twin.isUp)) return;
    // A node without its disk has forgotten the genesis record: all others must know it.
    if (!checker.isOnline() || this.#sim.swarm.founders === 1) return;
    // A member that runs twice distrusts its own data (R19): with this disk, two of three may be lost.
    // A twin that is down counts too, since it starts again until it is thrown away.
    const runsTwice = (one: SimNode): boolean =>
      this.#sim.twinsOf(one).filter(({ isRemoved }) => !isRemoved).length > 1;
    if (this.#sim.nodes.some(runsTwice)) checker.mayStop = true;
    if (isDamage) checker.damaged(node);
    node.crash("dropped");
    if (isDamage) node.isDamaged = node.corrupt();
    else {
      checker.wiped(node);
      node.wipe();
    }
    goals.add(isDamage ? "disk damaged" : "disk lost");
    this.#later(this.#duration(), () => node.start());
  }

  /** Takes the disk of one of three members while another has been away for long. Its return must heal the group. */
  #wipeWhileAway(away: SimNode): void {
    const { checker, goals, nodes, swarm } = this.#sim;
    const keepers = nodes.filter(({ plan }) => plan.durable);
    const isPlain = ({ plan, hasTwin }: SimNode): boolean =>
      plan.participation === "normal" && !hasTwin;
    if (keepers.length !== 3 || swarm.founders !== 3 || !keepers.every(isPlain)) return;
    // All three must be voters with their data, so that the group could lose any of them.
    if (!keepers.includes(away) || !keepers.every((node) => checker.canLose(node))) return;
    const members = keepers.map(({ group }) => group?.me);
    away.crash("killed");
    this.#later(swarm.timings.demoteAfterMs + 2 * swarm.timings.maxElectionMs, () => {
      const others = keepers.filter((node) => node !== away);
      const isIntact = (node: SimNode): boolean =>
        isPlain(node) &&
        node.group?.status.value.online === true &&
        members.includes(node.group.me);
      const [harmed] = sample(this.#random, others, 1);
      if (harmed && !away.isUp && others.every(isIntact) && checker.canLose()) {
        harmed.crash("dropped");
        checker.wiped(harmed);
        harmed.wipe();
        goals.add("disk lost while another member was away");
        this.#later(this.#duration(), () => harmed.start());
      }
      this.#later(this.#duration(), () => away.start());
    });
  }

  /** Restores the disk of a node to its present state, some time later. */
  #restore(node: SimNode): void {
    const { checker, goals, swarm } = this.#sim;
    if (!node.plan.durable || !node.group) return;
    const backup = node.backup();
    this.#later(this.#duration(), () => {
      if (!node.group || !checker.canLose(node) || !checker.isOnline() || swarm.founders === 1)
        return;
      node.crash("dropped");
      checker.wiped(node);
      node.restore(backup);
      goals.add("disk restored");
      this.#later(this.#duration(), () => node.start());
    });
  }

  /** Runs another machine with the identity of a node for a while. */
  #addTwin(node: SimNode, disk: Original["disk"]): void {
    const { checker, goals, nodes, swarm } = this.#sim;
    if (!node.plan.durable || !node.group || node.hasTwin || nodes.length >= nodesMax) return;
    if (!checker.canLose(node) || !checker.isOnline() || swarm.founders === 1) return;
    // Until it is noticed, a clone votes too: a new leader could lose what the original confirmed.
    const keepsLeader =
      this.#undo.size === 0 &&
      checker.leader !== node &&
      nodes.every(({ diskSlowness }) => diskSlowness === 1);
    if (disk === "cloned" && !keepsLeader) return;
    const twin = this.#sim.addNode(node.plan, { node, disk });
    // It has not all that a clone confirms, and gives its data up if the leader has a majority without it.
    checker.wiped(node);
    twin.isTemporary = true;
    twin.start();
    goals.add(`disk ${disk}`);
    this.#undoLater(this.#duration() * 2, () => {
      // The one without a vote is thrown away: the group counts on the data of the other.
      const members = checker.leader?.group?.status.value.members ?? [];
      const own = members.find(({ id }) => id === twin.group?.me);
      const hasReplaced = own?.voting === true && own.id !== node.group?.me;
      const thrownAway = hasReplaced ? node : twin;
      thrownAway.crash("killed");
      thrownAway.isRemoved = true;
      twin.isTemporary = !hasReplaced;
      node.isTemporary ||= hasReplaced;
    });
  }

  #pause(node: SimNode, forMs: number): void {
    const { process } = node;
    if (!process) return;
    process.pause();
    this.#undoLater(forMs, () => process.resume());
  }

  /** Cuts connections for a while, each in one direction. */
  #cut(isCut: (from: number, to: number) => boolean): void {
    const { nodes, network } = this.#sim;
    const cuts = nodes.flatMap(({ number: from }) =>
      nodes.flatMap(({ number: to }) =>
        from !== to && isCut(from, to) ? [[from, to] as const] : [],
      ),
    );
    for (const [from, to] of cuts) network.cut(from, to);
    this.#undoLater(this.#duration(), () => {
      for (const [from, to] of cuts) network.restore(from, to);
    });
  }

  /** Ends a fault after a while, or when all faults end. */
  #undoLater(afterMs: number, undo: () => void): void {
    const once = (): void => {
      if (this.#undo.delete(once)) undo();
    };
    this.#undo.add(once);
    this.#sim.later(afterMs, once);
  }

  /** Disconnects two nodes at random times. */
  #disconnectSometimes(): void {
    this.#later(this.#random.next() * 1_000, () => {
      const [one, other] = sample(this.#random, this.#sim.nodes, 2);
      if (one && other) this.#sim.network.breakLinks(one.number, other.number, "lost");
      this.#disconnectSometimes();
    });
  }

  /** Pauses nodes briefly at random times. */
  #pauseSometimes(): void {
    this.#later(this.#random.next() * 150, () => {
      const [node] = sample(this.#random, this.#sim.nodes, 1);
      if (node) this.#pause(node, this.#random.next() * 150);
      this.#pauseSometimes();
    });
  }
}
