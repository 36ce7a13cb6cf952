import type { GroupStatus } from "@mosaik/groups";
import {
  type DataGroup,
  isCalm,
  type Machine,
  type Period,
  type Simulation,
} from "@mosaik/simulator";
import type { RunningSpace } from "../../../src/server/data-node/data-node.ts";
import { quotas } from "./plan.ts";

/** How often the model looks for new replicas, in milliseconds. It then follows each change of their status. */
const lookEveryMs = 50;
/** How old the reports can be from which an order is made, in milliseconds. */
const reportAgeMs = 3_000;
/** How often growing and draining can explain that a space is copied to the same machine. */
const repeatsMax = 4;

/** The Raft configuration of a space, as its latest leader has it. */
interface View {
  readonly leader: Machine;
  readonly instance: string;
  readonly term: number;
  readonly members: readonly Machine[];
  readonly voters: readonly Machine[];
  /** How many voters it should have. */
  readonly target: number;
}

/** A new member that has not caught up yet. */
export interface Copy {
  readonly space: string;
  readonly target: Machine;
}

/** What the model knows of one space. */
class Space {
  view: View | undefined;
  readonly instances = new Set<string>();
  /** The last status of each replica, also on machines that are down. */
  readonly statuses = new Map<Machine, GroupStatus>();
  /** When the space last had all its replicas without a machine, since that machine's removal. */
  readonly completeWithout = new Map<Machine, number>();
  /** The target of each copy that no fault explains. */
  readonly targets: Machine[] = [];
  usedBytes = 0;
}

/**
 * The rules of placement. The model never asks the planner. It watches the Raft configurations and the disks, and the
 * operator tells it what was asked for.
 */
export class PlacementModel {
  /** The machines that have been emptied, and must stay so. */
  readonly drained = new Set<Machine>();
  /** How often the default space was restored, which begins a new instance of it. */
  restores = 0;
  /** How many members have been added or removed so far. */
  moves = 0;
  /** When a member, a vote or a leader last changed. */
  changedAt = 0;
  onCopy: (copy: Copy) => void = () => {};
  readonly #sim: Simulation;
  readonly #spaces = new Map<string, Space>();
  readonly #followed = new WeakSet<DataGroup>();
  readonly #namesOfGroups = new Map<string, string>();
  readonly #byPeer = new Map<string, Machine>();
  #copies: Copy[] = [];
  readonly #harms: Period[] = [];

  constructor(sim: Simulation) {
    this.#sim = sim;
    sim.deletionListeners.push((machine, group) => this.#deleted(machine, group));
    void this.#watch();
  }

  /** Whether everything since a time was planned, with no fault and no recovery from one. */
  isCalmSince(from: number): boolean {
    return isCalm([...this.#harms, ...this.#sim.faults], from, this.#sim.now);
  }

  /** The machines that have room for every space, and have not been drained. */
  get able(): Machine[] {
    return this.#sim.dataNodes.filter(
      (machine) => machine.quotaBytes === quotas.large && !this.drained.has(machine),
    );
  }

  /** Notes a fault that the nemesis does not know of. It lasts until the result is disposed of. */
  noteHarm(): Disposable {
    const period = { from: this.#sim.now, to: Number.POSITIVE_INFINITY };
    this.#harms.push(period);
    return {
      [Symbol.dispose]: () => {
        period.to = this.#sim.now;
      },
    };
  }

  membersOf(space: string): readonly Machine[] {
    return this.#spaces.get(space)?.view?.members ?? [];
  }

  spacesOf(machine: Machine): string[] {
    return [...this.#spaces.keys()].filter((space) => this.membersOf(space).includes(machine));
  }

  /** The data of all spaces of which a machine is a member, in bytes. */
  bytesOn(machine: Machine): number {
    const sizes = this.spacesOf(machine).map((space) => this.#space(space).usedBytes);
    return sizes.reduce((sum, bytes) => sum + bytes, 0);
  }

  /** Describes what is wrong with a network that has come to rest. */
  *checkAtRest(hasDomains: boolean): Generator<string> {
    const { able } = this;
    const views = [...this.#spaces.values()].map(({ view }) => view);
    const leaderships = (machine: Machine) =>
      views.filter((view) => view?.leader === machine).length;
    for (const [name, { view }] of this.#spaces) {
      if (view === undefined) return yield `${name} has never had a leader`;
      const { members, voters, leader } = view;
      const where = `${name} is on ${namesOf(members)}`;
      if (voters.length !== 3 || members.length > voters.length)
        yield `${where}, of which ${voters.length} vote, but it should have 3 replicas`;
      for (const machine of this.#sim.dataNodes) {
        const id = this.#sim.leaderOf(name)?.groupOf(name)?.id;
        const hasFiles = id !== undefined && machine.disk.files(id).length > 0;
        if (hasFiles && !members.includes(machine))
          yield `${where}, but ${machine.name} keeps files`;
        if (this.drained.has(machine) && members.includes(machine))
          yield `${where}, although ${machine.name} is drained`;
      }
      if (hasDomains && domainsOf(members) < Math.min(3, domainsOf(able)))
        yield `${where}, which are in only ${domainsOf(members)} failure domains`;
      const idler = voters.find((voter) => leaderships(voter) + 2 <= leaderships(leader));
      if (idler !== undefined && name !== "default")
        yield `${leader.name} leads ${name}, although it leads two more spaces than ${idler.name}`;
    }
    const counts = able.map((machine) => this.spacesOf(machine).length);
    // One large space counts for as much as two small ones.
    if (!hasDomains && Math.max(...counts) - Math.min(...counts) > 2)
      yield `equal machines hold ${counts.join(", ")} spaces`;
  }

  #space(name: string): Space {
    const space = this.#spaces.get(name) ?? new Space();
    this.#spaces.set(name, space);
    return space;
  }

  async #watch(): Promise<void> {
    for (; ; await this.#sim.sleep(lookEveryMs)) {
      for (const machine of this.#sim.dataNodes) {
        const { process, dataNode } = machine;
        if (process === undefined || dataNode === undefined) continue;
        this.#byPeer.set(process.node.peer, machine);
        for (const [name, { group }] of dataNode.spaces) {
          const see = (): void => {
            if (process.isAlive) this.#see(machine, name, group.status.value);
          };
          if (!this.#followed.has(group)) group.status.subscribe(see);
          this.#followed.add(group);
          this.#namesOfGroups.set(group.id, name);
          see();
        }
        // The public interface has no sizes.
        this.#checkShares(machine, dataNode.spaces as ReadonlyMap<string, RunningSpace>);
      }
      // A copy that was interrupted no longer runs, and nobody has to wait for it.
      this.#copies = this.#copies.filter(({ target }) => target.process?.isPaused === false);
    }
  }

  #checkShares(machine: Machine, replicas: ReadonlyMap<string, RunningSpace>): void {
    const { name, quotaBytes = 0 } = machine;
    let sharedBytes = 0;
    for (const [space, { capacity, machine: state, group }] of replicas) {
      const { usedBytes } = state.quota;
      const { role, online } = group.status.value;
      if (role === "leader") this.#space(space).usedBytes = usedBytes;
      if (online && capacity.bytes < usedBytes)
        this.#sim.violation(`${space} uses ${usedBytes} bytes of its ${capacity.bytes} on ${name}`);
      // A small machine may lack the room for that beside the data.
      if (
        quotaBytes === quotas.large &&
        capacity.bytes < Math.floor(quotaBytes / machine.spaces.length / 4)
      )
        this.#sim.violation(`${space} has less than a quarter of an equal share on ${name}`);
      sharedBytes += capacity.bytes;
    }
    if (Math.max(sharedBytes, this.bytesOn(machine)) > quotaBytes)
      this.#sim.violation(`${name} is too small for ${this.spacesOf(machine).join(", ")}`);
  }

  #see(machine: Machine, name: string, status: GroupStatus): void {
    const { state, role, instance, term, settings, online } = status;
    if (state !== "running") return;
    const space = this.#space(name);
    space.statuses.set(machine, status);
    if (instance !== "") space.instances.add(instance);
    if (space.instances.size > 1 + (name === "default" ? this.restores : 0))
      this.#sim.violation(`${name} was founded again, on ${machine.name}`);
    if (online) this.#endCopies(name, (target) => target === machine);
    const before = space.view;
    if (role !== "leader" || settings === undefined) return;
    if (before !== undefined && term < before.term) return;
    const those = (holds: (member: GroupStatus["members"][number]) => boolean): Machine[] => {
      const found = status.members
        .filter(holds)
        .flatMap(({ peer }) => this.#byPeer.get(peer) ?? []);
      return [...new Set(found)].sort((a, b) => a.number - b.number);
    };
    const [members, voters] = [those(() => true), those(({ voting }) => voting)];
    const view = { leader: machine, instance, term, members, voters, target: settings.maxVoters };
    space.view = view;
    const answering = those(({ bonded }) => bonded);
    this.#endCopies(name, (target) => term !== before?.term || !answering.includes(target));
    if (before === undefined || describe(before) !== describe(view)) {
      this.#sim.trace(`${name}: ${describe(view)}`);
      this.changedAt = this.#sim.now;
      if (before?.instance === instance) this.#checkChange(name, before, view);
    }
    const isComplete = voters.filter((voter) => answering.includes(voter)).length >= view.target;
    for (const other of space.statuses.keys()) {
      if (members.includes(other)) space.completeWithout.delete(other);
      else if (isComplete && this.#isRemovalCommitted(space, voters, other))
        space.completeWithout.set(other, this.#sim.now);
    }
  }

  #isRemovalCommitted({ statuses }: Space, voters: readonly Machine[], gone: Machine): boolean {
    const knowing = voters.filter((voter) =>
      statuses.get(voter)?.members.every(({ peer }) => this.#byPeer.get(peer) !== gone),
    );
    return 2 * knowing.length > voters.length;
  }

  #checkChange(space: string, before: View, after: View): void {
    const sim = this.#sim;
    const added = after.members.filter((one) => !before.members.includes(one));
    this.moves +=
      added.length + before.members.filter((one) => !after.members.includes(one)).length;
    // A new leader may lack the last change of the leader before it.
    if (after.term !== before.term) return;
    for (const voter of before.voters.filter((one) => !after.voters.includes(one))) {
      // Raft makes a learner of a member that is silent or shuts down.
      const mayBeAway = !this.isCalmSince(sim.now) || voter.process?.isClosing !== false;
      if (after.voters.length < after.target && !(mayBeAway && after.members.includes(voter)))
        sim.violation(`${voter.name} has lost its vote in ${space} before a successor had one`);
    }
    if (after.target !== 3) sim.violation(`${space} aims for ${after.target} replicas`);
    for (const target of added) {
      if (this.drained.has(target)) sim.violation(`the drained ${target.name} was given ${space}`);
      const other = this.#copies.find((copy) => copy.space === space || copy.target === target);
      if (other !== undefined) {
        const running = `${other.space} is being copied to ${other.target.name}`;
        sim.violation(`a copy of ${space} to ${target.name} begins while ${running}`);
      }
      const { targets } = this.#space(space);
      if (this.isCalmSince(sim.now)) targets.push(target);
      if (targets.filter((one) => one === target).length > repeatsMax)
        sim.violation(`${space} is copied to ${target.name} again and again`);
      this.#copies.push({ space, target });
      sim.count("copies");
      this.onCopy({ space, target });
    }
  }

  #endCopies(space: string, isOver: (target: Machine) => boolean): void {
    this.#copies = this.#copies.filter((copy) => copy.space !== space || !isOver(copy.target));
  }

  #deleted(machine: Machine, group: string): void {
    const name = this.#namesOfGroups.get(group);
    if (name === undefined || machine.process === undefined) return;
    const { statuses, completeWithout } = this.#space(name);
    if (!statuses.get(machine)?.lastPosition) return; // it has stored nothing
    this.#sim.trace(`${machine.name} deletes ${name}`);
    this.#sim.count("deletions");
    // An order may be late, but none outlives a process.
    if ((completeWithout.get(machine) ?? -Infinity) < machine.process.startedAt - reportAgeMs)
      this.#sim.violation(`${machine.name} deletes ${name} before that is complete without it`);
    statuses.delete(machine);
  }
}

/** In how many failure domains these machines are. */
export function domainsOf(machines: readonly Machine[]): number {
  return new Set(machines.map(({ tags }) => String(tags))).size;
}

function describe({ leader, voters, members, target }: View): string {
  const learners = members.filter((member) => !voters.includes(member));
  return `${leader.name} leads ${namesOf(voters)} of ${target}, with the learners [${namesOf(learners)}]`;
}

function namesOf(machines: readonly Machine[]): string {
  return machines.map(({ number }) => number).join(", ");
}
