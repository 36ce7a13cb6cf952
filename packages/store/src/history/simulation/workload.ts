import type { MemoryDisk } from "@mosaik/primitives/storage/memory";
import { systemSha256 } from "@mosaik/primitives/system";
import {
  type Dice,
  type Machine,
  type Process,
  type Program as ProgramHooks,
  type Simulation,
  unsigned,
  type Workload,
  type WorkloadRun,
} from "@mosaik/simulator";
import type { BlockStorage } from "@mosaik/store/history";
import { composeNode } from "@mosaik/transport";
import { createMemoryNetwork } from "@mosaik/transport/memory";
import { CheckpointFile } from "../../view/checkpoint-file.ts";
import { openSegmentLog } from "../retention/segment-log.ts";
import { audit, services } from "./audit.ts";
import type { Command, Found } from "./events.ts";
import { Model } from "./model.ts";
import { Orders } from "./orders.ts";
import { drawPlan, type Plan, type Role } from "./plan.ts";
import { plantedBugs } from "./planted-bugs.ts";
import { Program } from "./program.ts";
import { type Restart, type Stage, Story } from "./story.ts";

/** Streams, consumer groups, keepers and views. `pnpm soak streams` plays the same stories in real processes. */
export const streams: Workload<Plan> = {
  name: "streams",
  plan: (dice, seed) =>
    drawPlan(dice, seed % 8 === 0 ? "calm" : seed % 8 === 4 ? "deploys" : "faults"),
  // The story asks for the faults of single processes itself, because it aims at keepers and audits their disks.
  conditions: ({ isLossy, lastsMs }) => ({
    dataNodes: 0,
    isDurable: false,
    latencyMsMax: 30,
    faults: isLossy ? ["lossy"] : [],
    faultEveryMs: 3_000,
    stormMs: lastsMs,
  }),
  plantedBugs,
  create: createRun,
};

function createRun(sim: Simulation, plan: Plan, dice: Dice): WorkloadRun {
  const model = new Model(plan);
  const { truth } = model;
  const stage = new SimulatedStage(sim, model, dice);
  const story = new Story(stage, model, dice);
  // Even a fault of another workload's node counts, because it can delay the gossip by which producers learn of readers.
  sim.onFault(({ name }) => {
    if (name !== "restart-client") truth.weather = "faults";
    else if (truth.isCalm) truth.weather = "deploys";
  });
  return {
    // The story starts the processes, so that faults also meet their first steps.
    async start() {},
    async act() {
      await story.play();
      await sim.until(() => !sim.isStormy, sim.conditions.stormMs);
      await sim.nemesis.healed();
      // The producers would otherwise go on for as long as other workloads take to settle.
      stage.command("rest");
    },
    settle: () => story.end(),
    check() {
      for (const [what, times] of Object.entries(truth.counts)) sim.count(what, times);
      return truth.violations;
    },
  };
}

class SimulatedStage implements Stage {
  readonly #sim: Simulation;
  readonly #model: Model;
  readonly #dice: Dice;
  readonly #machines: Machine[];
  /** The programs of the processes that are alive. */
  readonly #programs = new Set<Program>();
  /** Small in some stories, so that a history has many files. */
  readonly #segmentBytes: number;

  constructor(sim: Simulation, model: Model, dice: Dice) {
    this.#sim = sim;
    this.#model = model;
    this.#dice = dice;
    this.#segmentBytes = dice.pick([10_000, 8 * 2 ** 20]);
    this.#machines = model.truth.plan.processes.map(({ roles, keepsId }, index) =>
      sim.addMachine({
        name: `streams client ${index}`,
        keepsIdentity: keepsId,
        // The model takes the order of runs and the ages of items from the true time.
        hasTrueClock: true,
        program: (process) => this.#run(process, index, roles),
      }),
    );
  }

  now(): number {
    return this.#sim.now;
  }

  sleep(ms: number): Promise<void> {
    return this.#sim.sleep(ms);
  }

  start(process: number): Promise<void> {
    return this.#machine(process).start();
  }

  async restart(process: number, { how, downMs, whenDown }: Restart): Promise<void> {
    const dice = this.#dice;
    const victim = this.#machine(process);
    // The worst moment is the middle of a write.
    if (how === "crash" && dice.chance(0.6))
      await Promise.race([victim.nextSync(), this.sleep(500)]);
    const crash = dice.chance(0.2) ? "kill-client" : "power-loss";
    await Promise.all([
      victim.process?.ended.then(whenDown),
      this.#sim.inflict(how === "close" ? "restart-client" : crash, { victim, ms: downMs }),
    ]);
  }

  pause(process: number, ms: number): Promise<void> {
    return this.#sim.inflict("pause-client", { victim: this.#machine(process), ms });
  }

  disturb(process: number, ms: number): Promise<void> {
    const fault = this.#dice.pick(["stall", "isolate-client", "mute"]);
    return this.#sim.inflict(fault, { victim: this.#machine(process), ms });
  }

  command(command: Command): void {
    this.#sim.trace(`streams: ${command}`);
    for (const program of this.#programs) program.obey(command);
  }

  async audit(keepers: readonly number[], atCopy: () => void): Promise<Map<number, Found>> {
    atCopy();
    const read = async (process: number): Promise<[number, Found]> => {
      const disk = this.#machine(process).disk.fork();
      disk.crash("dropped");
      const directory = disk.open(Orders.id);
      const files: Uint8Array[] = [];
      for (const { name, bytes } of this.#model.truth.plan.ageMs ? disk.files(Orders.id) : []) {
        files.push(await (await directory.open(name, "buffered")).read(0, bytes));
      }
      await directory.close();
      const [clock, random] = [this.#sim.world.clock(), this.#sim.world.random("audit")];
      const node = await composeNode({
        network: "audit",
        transport: createMemoryNetwork({ clock, random }).transport(),
        tuning: { system: { clock, random, ed25519: unsigned } },
        services: services(),
      });
      const found = await audit(node, clock, this.#blocksOn(disk), files);
      this.#sim.trace(`audit ${process}: ${JSON.stringify(found.items)}`);
      return [process, found];
    };
    return new Map(await Promise.all(keepers.map(read)));
  }

  #run(process: Process, index: number, roles: readonly Role[]): ProgramHooks {
    const model = this.#model;
    const { machine, life, node, clock, dice } = process;
    const { disk } = machine;
    machine.diskSlowness = dice.pick([1, 4, 20]);
    const program = new Program(
      {
        process: index,
        life,
        node,
        clock,
        dice,
        blocks: this.#blocksOn(disk),
        checkpoints: { open: async (view) => new CheckpointFile(disk.open(view), systemSha256) },
        report: (event) => {
          if (!process.isAlive) return; // the promises of a dead process still settle
          this.#sim.trace(JSON.stringify(event));
          model.take(event, this.now());
        },
      },
      roles,
    );
    this.#programs.add(program);
    return {
      close: () => program.close(),
      logged: (message) => {
        if (message.startsWith("the last write of the history")) model.truth.count("tornWrites");
      },
      ended: () => {
        this.#programs.delete(program);
        model.ended(index);
      },
    };
  }

  #blocksOn(disk: MemoryDisk): BlockStorage {
    return {
      durable: true,
      open: (stream) => openSegmentLog(disk.open(stream), stream, systemSha256, this.#segmentBytes),
    };
  }

  #machine(process: number): Machine {
    return this.#machines[process] as Machine; // the story names only processes of the plan
  }
}
