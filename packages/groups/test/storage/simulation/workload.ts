import { defineMachine, type Group, GroupKey, groups } from "@mosaik/groups";
import { MemoryDisk, memoryStorage } from "@mosaik/groups/memory";
import type { Digest } from "@mosaik/primitives";
import type { Dice, Simulation, Workload, WorkloadRun } from "@mosaik/simulator";
import { plantedBugs } from "./planted-bugs.ts";

const Room = defineMachine("room", {
  initial: () => ({ guests: 0 }),
  apply: { enter: (room, guests: number) => (room.guests += guests) },
  query: { guests: ({ guests }) => guests },
});

/** The alarm of each harm, and the time within which a group that probes alone raises it. */
const harms = {
  hanging: { alarm: "hung-disk", withinMs: 15_000 },
  refusing: { alarm: "hung-disk", withinMs: 15_000 },
  slow: { alarm: "slow-disk", withinMs: 6_000 },
} as const;
type Harm = keyof typeof harms;

interface Plan {
  readonly rooms: number;
  /** Groups that start together also want to probe together. */
  readonly startsTogether: boolean;
}

/**
 * A node has many idle groups on one disk, and one group on another disk. Single folders and whole disks break.
 *
 * 1. The groups of a healthy disk make one probe every few seconds between them, even beside a broken group.
 * 2. Every group notices a broken disk as soon as it would alone, also after the group that probed has closed.
 * 3. A group whose files work raises no alarm.
 */
export const idleGroups: Workload<Plan> = {
  name: "idle-groups",
  plan: (dice, seed) => ({ rooms: dice.between(6, 10), startsTogether: seed % 2 === 0 }),
  conditions: () => ({ dataNodes: 0, faults: [], stormMs: 0 }),
  plantedBugs,
  create: (sim, plan, dice) => new IdleGroups(sim, plan, dice),
};

/** A disk whose folders break one by one. */
class BreakableDisk extends MemoryDisk {
  readonly harmed = new Map<Digest, Harm>();
  /** The folder of each sync that was not harmed. */
  readonly syncs: Digest[] = [];
  /** Harms whichever folder syncs next. */
  nextHarm: Harm | undefined;
  readonly #sim: Simulation;

  constructor(sim: Simulation) {
    super();
    this.#sim = sim;
  }

  override open(id: Digest): ReturnType<MemoryDisk["open"]> {
    return this.share({ onCall: ({ kind }) => (kind === "sync" ? this.#sync(id) : "done") }).open(
      id,
    );
  }

  async #sync(id: Digest): Promise<"done" | "failed"> {
    if (this.nextHarm !== undefined) this.harmed.set(id, this.nextHarm);
    this.nextHarm = undefined;
    const harm = this.harmed.get(id);
    if (harm === undefined) this.syncs.push(id);
    await this.#sim.sleep(harm === "slow" ? 2_000 : 5);
    while (this.harmed.get(id) === "hanging") await this.#sim.sleep(500);
    return harm === "refusing" ? "failed" : "done";
  }
}

class IdleGroups implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #plan: Plan;
  readonly #dice: Dice;
  readonly #sharedDisk: BreakableDisk;
  readonly #ownDisk: BreakableDisk;
  readonly #rooms = new Map<Group<typeof Room>, BreakableDisk>();

  constructor(sim: Simulation, plan: Plan, dice: Dice) {
    this.#sim = sim;
    this.#plan = plan;
    this.#dice = dice;
    this.#sharedDisk = new BreakableDisk(sim);
    this.#ownDisk = new BreakableDisk(sim);
  }

  async start(): Promise<void> {
    const machine = this.#sim.addMachine({
      name: "hotel",
      services: () => ({ groups: groups({ storage: memoryStorage({ disk: this.#sharedDisk }) }) }),
    });
    await machine.start();
    const node = machine.process?.node;
    if (node === undefined) throw new Error("the node is not running");
    const joining = Array.from({ length: this.#plan.rooms }, async (_, number) => {
      if (!this.#plan.startsTogether) await this.#sim.sleep(this.#dice.between(0, 5_000));
      const disk = number === 0 ? this.#ownDisk : this.#sharedDisk;
      const room = await node.groups.join(Room, {
        key: GroupKey.of(new Uint8Array(16).fill(number + 1)),
        founders: 1,
        ...(disk === this.#ownDisk && { storage: memoryStorage({ disk }) }),
      });
      this.#rooms.set(room, disk);
    });
    await Promise.all(joining);
    await this.#sim.sleep(60_000);
  }

  async settle(): Promise<void> {
    for (const harm of this.#dice.sample<Harm>(["hanging", "refusing", "slow"], 3)) {
      await this.#expectOneProbe();
      await this.#breakDisk(this.#ownDisk, harm);
      await this.#breakProbingGroup(harm);
      await this.#closeProbingGroup();
      await this.#breakDisk(this.#sharedDisk, harm);
    }
  }

  check(): string[] {
    return []; // each step reports its own violations
  }

  async #breakDisk(disk: BreakableDisk, harm: Harm): Promise<void> {
    await this.#watch(this.#dice.between(0, 4_500));
    for (const [room, its] of this.#rooms) if (its === disk) disk.harmed.set(room.id, harm);
    await this.#expectAlarms(disk, harm);
    await this.#repair(disk);
  }

  async #breakProbingGroup(harm: Harm): Promise<void> {
    const disk = this.#sharedDisk;
    disk.nextHarm = harm;
    await this.#expectAlarms(disk, harm);
    await this.#expectOneProbe();
    await this.#expectAlarms(disk, harm); // the probes of the others have not ended its alarm
    await this.#repair(disk);
  }

  async #closeProbingGroup(): Promise<void> {
    const room = [...this.#rooms.keys()].find(({ id }) => id === this.#sharedDisk.syncs.at(-1));
    if (room === undefined) throw new Error("no open group has probed the disk");
    this.#rooms.delete(room);
    await room.close();
    await this.#expectOneProbe();
  }

  async #repair(disk: BreakableDisk): Promise<void> {
    disk.harmed.clear();
    await this.#sim.sleep(20_000);
  }

  /** A probe is due every 3 to 4.5 seconds. */
  async #expectOneProbe(): Promise<void> {
    const { syncs } = this.#sharedDisk;
    const before = syncs.length;
    await this.#watch(30_000);
    const count = syncs.length - before;
    if (count < 6 || count > 10) this.#sim.violation(`the disk was synced ${count} times in 30 s`);
  }

  async #expectAlarms(disk: BreakableDisk, harm: Harm): Promise<void> {
    const { alarm, withinMs } = harms[harm];
    await this.#watch(withinMs);
    for (const { id, status } of this.#rooms.keys()) {
      if (!disk.harmed.has(id)) continue;
      if (status.value.alarms.some(({ kind }) => kind === alarm)) this.#sim.count("alarms");
      else this.#sim.violation(`a group has not noticed its ${harm} disk`);
    }
  }

  /** Lets time pass, during which no healthy group may have an alarm. */
  async #watch(ms: number): Promise<void> {
    for (let leftMs = ms; leftMs > 0; leftMs -= 500) {
      await this.#sim.sleep(Math.min(leftMs, 500));
      for (const [{ id, status }, disk] of this.#rooms) {
        const [alarm] = status.value.alarms;
        if (alarm !== undefined && !disk.harmed.has(id))
          this.#sim.violation(`a healthy group has the alarm ${alarm.kind}`);
      }
    }
  }
}
