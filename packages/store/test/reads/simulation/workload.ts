import type { PeerId } from "@mosaik/primitives";
import type { Dice, Machine, Simulation, Workload, WorkloadRun } from "@mosaik/simulator";
import { failedWitnessMs } from "../../../src/config.ts";
import { GrowingRegister } from "./model.ts";
import { readBugs } from "./planted-bugs.ts";
import { key, Reader, type ReaderPlan, Register, type Way } from "./reader.ts";

/** How a leader loses its office without learning of it. A demotion is a hand-over after the witnesses have lost their votes. */
type Coup = "hand-over" | "demotion" | "pause" | "partition";

interface Plan {
  readonly dataNodes: number;
  /** On disk, every data node votes. In memory, the number of voters changes, and the others are learners. */
  readonly isDurable: boolean;
  readonly readers: readonly ReaderPlan[];
  readonly coups: readonly Coup[];
}

/** The data nodes of a coup. The minority consists of the leader, all learners, and as many voters as can be spared. */
interface Sides {
  readonly leader: Machine;
  readonly successor: Machine;
  readonly minority: readonly Machine[];
  readonly majority: readonly Machine[];
  readonly voters: number;
}

/**
 * Reads at a leader that has been deposed and does not know it. Random faults seldom bring that about, because a leader
 * that is cut off steps down at about the time at which the others elect its successor.
 */
export const reads: Workload<Plan> = {
  name: "reads",
  plan: (dice, seed) => ({
    dataNodes: seed % 3 === 0 ? 3 : 5,
    isDurable: seed % 3 !== 2,
    readers: [0, 0, dice.between(70, 110), dice.between(70, 110)].map((distanceMs, at) => ({
      ways:
        at < 2
          ? ["get", "transaction", dice.pick(["scan", "longer transaction"])]
          : ["get", "transaction"],
      isLone: at === 0,
      distanceMs,
    })),
    coups: [
      seed % 3 === 2 ? "demotion" : "hand-over",
      "hand-over",
      dice.pick(["pause", "partition"]),
    ],
  }),
  conditions: ({ dataNodes, isDurable }) => ({
    dataNodes,
    isDurable,
    replicas: isDurable ? dataNodes : undefined,
    latencyMsMax: 3,
    stormMs: 0,
  }),
  plantedBugs: readBugs,
  create: (sim, plan, dice) => new ReadsRun(sim, plan, dice),
};

class ReadsRun implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #plan: Plan;
  readonly #dice: Dice;
  readonly #register: GrowingRegister;
  readonly #writer: Machine;
  readonly #readers: Reader[] = [];
  readonly #distancesMs = new Map<PeerId, number>();
  /** Is set while the leader hears no majority and has no successor, so that only a witness can confirm a read. */
  #unheard: { readonly from: number; readonly voters: number } | undefined;

  constructor(sim: Simulation, plan: Plan, dice: Dice) {
    this.#sim = sim;
    this.#plan = plan;
    this.#dice = dice;
    this.#register = new GrowingRegister(sim);
    this.#writer = sim.addMachine({ name: "writer" });
  }

  async start(): Promise<void> {
    const sim = this.#sim;
    this.#spreadOut();
    await this.#writer.start();
    for (const [at, plan] of this.#plan.readers.entries()) {
      const machine = sim.addMachine({ name: `reader ${at}` });
      this.#distancesMs.set(machine.peer, plan.distanceMs);
      await machine.start();
      const answered = (way: Way, calledAt: number): void => this.#count(way, calledAt);
      this.#readers.push(new Reader(sim, machine.runningProcess, plan, this.#register, answered));
    }
  }

  async act(): Promise<void> {
    const over = new AbortController();
    for (const reader of this.#readers) void reader.run(over.signal);
    const { dataNodes, isDurable } = this.#plan;
    await (isDurable ? this.#untilVoters(dataNodes) : this.#setVoters(dataNodes));
    await this.#read(300); // the readers find the leader
    for (const coup of this.#plan.coups) {
      await this.#rest();
      await this.#stage(coup);
    }
    over.abort();
  }

  async settle(): Promise<void> {
    await this.#sim.expect("all reads have returned", () =>
      this.#readers.every(({ isIdle }) => isIdle),
    );
  }

  /** The model has judged each read as it returned. */
  check(): string[] {
    return [];
  }

  /** Sets the distances for the whole run. Clients choose their witnesses by the round trips that they have measured. */
  #spreadOut(): void {
    const sim = this.#sim;
    const distanceOf = (peer: PeerId): number => this.#distancesMs.get(peer) ?? 0;
    // The data nodes with the lowest numbers are a little nearer to all clients, and so become their witnesses.
    const detourOf = (from: PeerId, to: PeerId): number =>
      this.#distancesMs.has(from) ? 0.5 * sim.dataNodes.findIndex(({ peer }) => peer === to) : 0;
    sim.degradeNetwork({
      latencyMs: (from, to) =>
        2 + 0.2 * this.#dice.next() + distanceOf(from) + distanceOf(to) + detourOf(from, to),
    });
  }

  async #stage(coup: Coup): Promise<void> {
    const sim = this.#sim;
    const dice = this.#dice;
    await this.#read(1_500);
    const isResized = !this.#plan.isDurable && coup !== "demotion";
    // Clients have chosen their witnesses by now, and may then have too few.
    if (isResized) await this.#setVoters(coup === "hand-over" ? 5 : dice.between(3, 4));
    const sides = this.#chooseSides(coup);
    const { leader, minority, majority, voters } = sides;
    using faults = new DisposableStack();
    // The writer turns to the majority beforehand, or it would notice the coup no sooner than the leader does.
    faults.use(this.#separate([this.#writer], minority));
    sim.network.reset(this.#writer.peer);
    await this.#write();
    await this.#read(600);
    if (coup === "demotion") await this.#demoteMinority(sides, faults);

    sim.trace(`coup: ${coup} of ${leader.name}, beside ${minority.map(({ name }) => name)}`);
    faults.use(sim.network.partitionOneWay(peersOf(majority), peersOf(minority)));
    if (coup !== "demotion") this.#unheard = { from: sim.now, voters };
    await sim.sleep(dice.between(60, 150));
    this.#unheard = undefined;
    // A near reader that went on would be refused by its witnesses before there is a write that it could miss.
    const near = this.#readers.slice(0, 2);
    for (const reader of near) reader.isQuiet = true;
    await this.#depose(coup, sides, faults);
    // The first of them now gets answers only from the minority, and the second may be refused by the majority.
    faults.use(
      this.#separate(
        near.slice(0, 1).map(({ process }) => process.machine),
        majority,
      ),
    );
    if (leader.status?.role === "leader") sim.count("writesBehindLeaders");
    await this.#read(400);
    faults.dispose();
    await this.#read(200);
  }

  /** Resolves when a successor has acknowledged a write. The reads that begin after that must not miss it. */
  async #depose(coup: Coup, sides: Sides, faults: DisposableStack): Promise<void> {
    const sim = this.#sim;
    const { leader, successor, minority, majority } = sides;
    // The successor is elected at once, and the leader never hears of it.
    if (coup === "hand-over" || coup === "demotion")
      leader.group?.transferLeadership(successor.peer).catch(() => {});
    else faults.use(this.#separate(minority, majority));
    using _pause = coup === "pause" ? leader.pause() : undefined;
    const hasSuccessor = (): boolean => majority.some(({ status }) => status?.role === "leader");
    // A distant reader is at risk only while one of its messages is under way, so the write must follow at once.
    for (let left = 20; left > 0 && !hasSuccessor(); left--) await sim.sleep(2);
    await sim.expect("the majority has elected a leader", hasSuccessor);
    await this.#write();
    // These reads wait for the leader when it wakes up.
    if (coup === "pause") await this.#read(30);
  }

  /** Takes the votes from the followers of the minority, which do not hear of it and go on confirming reads. */
  async #demoteMinority(
    { leader, minority, majority }: Sides,
    faults: DisposableStack,
  ): Promise<void> {
    const demoted = minority.filter((machine) => machine !== leader);
    faults.use(this.#separate(demoted, [leader, ...majority]));
    // The voters with the shortest logs lose their votes.
    await this.#write();
    await leader.group?.configure({ maxVoters: 3 });
    await this.#sim.expect("the minority has lost its votes", () =>
      this.#voters().every((voter) => !demoted.includes(voter)),
    );
    await this.#sim.sleep(100); // the leader commits the change
    const isUnaware = ({ peer, status }: Machine): boolean =>
      status?.members.some((member) => member.voting && member.peer === peer) === true;
    if (demoted.every(isUnaware)) this.#sim.count("unawareDemotions");
  }

  #chooseSides(coup: Coup): Sides {
    const sim = this.#sim;
    const leader = sim.leaderOf("default");
    if (leader === undefined) throw new Error("a healthy cluster has no leader");
    const voters = this.#voters();
    const followers = voters.filter((voter) => voter !== leader);
    const majority =
      coup === "demotion"
        ? followers.slice(-2)
        : this.#dice.sample(followers, Math.floor(voters.length / 2) + 1);
    const minority = sim.dataNodes.filter((machine) => !majority.includes(machine));
    const successor = this.#dice.pick(majority);
    return { leader, successor, minority, majority, voters: voters.length };
  }

  #voters(): Machine[] {
    const members = this.#sim.leaderOf("default")?.status?.members ?? [];
    return this.#sim.dataNodes.filter(({ peer }) =>
      members.some((member) => member.voting && member.peer === peer),
    );
  }

  async #setVoters(maxVoters: number): Promise<void> {
    await this.#sim.leaderOf("default")?.group?.configure({ maxVoters });
    await this.#untilVoters(maxVoters);
  }

  #untilVoters(count: number): Promise<void> {
    const sim = this.#sim;
    return sim.expect(
      `${count} data nodes vote`,
      () => sim.isSettled && this.#voters().length === count,
    );
  }

  /** Waits until the cluster has recovered, and clients ask again the witnesses that have failed them. */
  async #rest(): Promise<void> {
    for (const reader of this.#readers) reader.isQuiet = true;
    await this.#sim.sleep(failedWitnessMs);
    await this.#sim.untilSettled();
  }

  async #read(ms: number): Promise<void> {
    for (const reader of this.#readers) reader.isQuiet = false;
    await this.#sim.sleep(ms);
  }

  async #write(): Promise<void> {
    const map = await this.#writer.runningProcess.node.open(Register);
    await this.#register.write((value) => map.set(key, value));
  }

  #separate(some: readonly Machine[], others: readonly Machine[]): Disposable {
    const stalls = new DisposableStack();
    for (const one of some)
      for (const other of others) stalls.use(this.#sim.network.stall(one.peer, other.peer));
    return stalls;
  }

  #count(way: Way, calledAt: number): void {
    const sim = this.#sim;
    sim.count("reads");
    if (this.#unheard === undefined || calledAt < this.#unheard.from) return;
    sim.count(`witnessed ${way}`);
    sim.count(`witnessed among ${this.#unheard.voters}`);
  }
}

function peersOf(machines: readonly Machine[]): PeerId[] {
  return machines.map(({ peer }) => peer);
}
