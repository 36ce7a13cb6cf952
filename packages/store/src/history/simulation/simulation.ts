import { type Ed25519, hashText, type Logger, peerId, silentLogger } from "@mosaik/primitives";
import { type DiskCall, type DiskCallResult, MemoryDisk } from "@mosaik/primitives/storage/memory";
import { systemSha256 } from "@mosaik/primitives/system";
import type { BlockStorage } from "@mosaik/store/history";
import { type VirtualClock, World } from "@mosaik/testing";
import { composeNode } from "@mosaik/transport";
import { createMemoryNetwork, type MemoryNetwork } from "@mosaik/transport/memory";
import { CheckpointFile } from "../../view/checkpoint-file.ts";
import { openSegmentLog } from "../retention/segment-log.ts";
import { audit, services } from "./audit.ts";
import type { Command, Found } from "./events.ts";
import { Model } from "./model.ts";
import { Orders } from "./orders.ts";
import { Dice, drawPlan, type Plan } from "./plan.ts";
import { type Node, Program } from "./program.ts";
import { scenarios, violationsOf } from "./scenarios.ts";
import { type Stage, Story } from "./story.ts";

/** The result of a seed. */
export interface Outcome {
  readonly violations: readonly string[];
  /** How often each thing happened. */
  readonly counts: Readonly<Record<string, number>>;
  /** A hash of all events, which is the same whenever the seed is run. */
  readonly hash: number;
}

/** The processes and roles in the story of a seed. */
export function planOf(seed: number): Plan {
  const weather = seed % 8 === 0 ? "calm" : seed % 8 === 4 ? "deploys" : "faults";
  return drawPlan(new Dice(new World({ seed }).random("plan")), weather);
}

/** Plays the story of a seed under virtual time. `trace` gets a line for each event, fault and warning. */
export async function simulate(seed: number, trace?: (line: string) => void): Promise<Outcome> {
  const scenario = scenarios.find((each) => each.seed === seed);
  if (scenario) return { violations: await violationsOf(scenario), counts: {}, hash: 0 };
  const world = new World({ seed });
  const plan = planOf(seed);
  trace?.(JSON.stringify(plan));
  const model = new Model(plan);
  const stage = new SimulatedStage(world, model, trace);
  const story = new Story(stage, model, new Dice(world.random("story")));
  const { violations, counts } = model.truth;
  await world.settle(story.play(), { withinMs: 3_600_000 }).catch((error: unknown) => {
    violations.push(error instanceof Error ? `${error.stack}` : `${error}`);
  });
  return { violations, counts, hash: stage.hash };
}

/** Signatures that cost nothing. Real ones would take most of the time of a seed, and no node here lies. */
const unsigned: Ed25519 = {
  identity: (key) => ({
    peer: peerId(key),
    sign: () => new Uint8Array(64),
    exportSecretKey: () => key,
  }),
  verify: () => true,
};

/** One life of a process. */
interface Life {
  readonly clock: VirtualClock;
  readonly node: Node;
  readonly program: Program;
}

/** A machine, whose disk outlives its processes. */
interface Machine {
  readonly disk: MemoryDisk;
  key: Uint8Array;
  lives: number;
  life: Life | undefined;
  /** Called at the next call to the disk that makes something durable. */
  onSync: (() => void) | undefined;
}

class SimulatedStage implements Stage {
  hash = 0;
  readonly #world: World;
  readonly #model: Model;
  readonly #plan: Plan;
  readonly #dice: Dice;
  readonly #network: MemoryNetwork;
  readonly #machines: Machine[];
  readonly #trace: ((line: string) => void) | undefined;
  /** Small in some stories, so that a history has many files. */
  readonly #segmentBytes: number;

  constructor(world: World, model: Model, trace: ((line: string) => void) | undefined) {
    this.#world = world;
    this.#model = model;
    this.#plan = model.truth.plan;
    this.#dice = new Dice(world.random("stage"));
    this.#trace = trace && ((line) => trace(`${world.elapsedMs.toFixed(1)} ${line}`));
    this.#segmentBytes = this.#dice.pick([10_000, 8 * 2 ** 20]);
    const isLossy = this.#plan.weather === "faults" && this.#dice.chance(0.6);
    this.#network = createMemoryNetwork({
      clock: world.clock(),
      random: world.random("network"),
      latencyMs: [1, 30],
      ...(isLossy && { connectionLoss: 0.002, connectFailure: 0.2, split: 0.3 }),
    });
    this.#machines = this.#plan.processes.map((_, process) => {
      const random = world.random(`machine ${process}`);
      const disk = new MemoryDisk({ random, onCall: (call) => this.#diskCall(process, call) });
      return { disk, key: random.bytes(32), lives: 0, life: undefined, onSync: undefined };
    });
  }

  now(): number {
    return this.#world.elapsedMs;
  }

  sleep(ms: number): Promise<void> {
    return this.#world.sleep(ms);
  }

  async start(process: number): Promise<void> {
    const machine = this.#machine(process);
    const { roles = [], keepsId } = this.#plan.processes[process] ?? {};
    const random = this.#world.random(`process ${process}`);
    const clock = this.#world.clock();
    const life = ++machine.lives;
    if (!keepsId) machine.key = random.bytes(32);
    const others = [...this.#machines.keys()].filter((other) => other !== process);
    const node = await composeNode({
      network: "model",
      seeds: others.slice(0, 2).map(addressOf),
      secretKey: machine.key,
      transport: this.#network.transport({ address: addressOf(process) }),
      tuning: { system: { clock, random, ed25519: unsigned } },
      log: this.#logger(process),
      services: services(),
    });
    this.#trace?.(`start ${process} as ${node.peer}`);
    const { disk } = machine;
    const program = new Program(
      {
        process,
        life,
        node,
        clock,
        dice: new Dice(random),
        blocks: this.#blocksOn(disk),
        checkpoints: { open: async (view) => new CheckpointFile(disk.open(view), systemSha256) },
        report: (event) => {
          if (machine.life?.node !== node) return; // the promises of a dead process still settle
          this.#trace?.(JSON.stringify(event));
          this.hash = hashText(`${this.hash}${event.kind}${process}${this.now()}`);
          this.#model.take(event, this.now());
        },
      },
      roles,
    );
    machine.life = { clock, node, program };
  }

  async stop(process: number, how: "close" | "crash"): Promise<void> {
    const machine = this.#machine(process);
    const { clock, node, program } = this.#life(process);
    if (how === "close") {
      this.#trace?.(`close ${process}`);
      await this.#world.within(stopMs, program.close());
      await this.sleep(0);
    } else if (this.#dice.chance(0.6)) {
      // The worst moment is the middle of a write.
      const syncs = new Promise<void>((resolve) => {
        machine.onSync = resolve;
      });
      await Promise.race([syncs, this.sleep(500)]);
    }
    machine.life = undefined;
    clock.pause();
    this.#network.kill(node.peer);
    if (how === "close") return;
    const outcome = this.#dice.pick(["killed", "torn", "torn", "reordered", "dropped", "kept"]);
    this.#trace?.(`crash ${process}: ${outcome}`);
    if (outcome === "killed") machine.disk.kill();
    else machine.disk.crash(outcome);
  }

  async pause(process: number, ms: number): Promise<void> {
    const { clock, node } = this.#life(process);
    this.#trace?.(`pause ${process} for ${ms} ms`);
    clock.pause();
    this.#network.freeze(node.peer);
    await this.sleep(ms);
    this.#network.thaw(node.peer);
    clock.resume();
  }

  async disturb(ms: number): Promise<void> {
    const peers = this.#machines.map(({ key }) => peerId(key));
    const one = this.#dice.pick(peers);
    const others = peers.filter((peer) => peer !== one);
    const other = this.#dice.pick(others);
    const kind = this.#dice.pick(["stall", "isolate", "mute"]);
    this.#trace?.(`${kind} ${peers.indexOf(one)} (${peers.indexOf(other)}) for ${ms} ms`);
    this.#model.truth.count("networkFaults");
    using _fault =
      kind === "stall"
        ? this.#network.stall(one, other)
        : kind === "mute"
          ? this.#network.partitionOneWay([one], others)
          : this.#network.partition([one]);
    await this.sleep(ms);
  }

  heal(): void {
    this.#trace?.("heal");
    this.#network.change({ connectionLoss: 0, connectFailure: 0, split: 0 });
  }

  command(command: Command): void {
    this.#trace?.(command);
    for (const { life } of this.#machines) life?.program.obey(command);
  }

  async audit(keepers: readonly number[], atCopy: () => void): Promise<Map<number, Found>> {
    atCopy();
    const read = async (process: number): Promise<[number, Found]> => {
      const disk = this.#machine(process).disk.fork();
      disk.crash("dropped");
      const directory = disk.open(Orders.id);
      const files: Uint8Array[] = [];
      for (const { name, bytes } of this.#plan.ageMs ? disk.files(Orders.id) : []) {
        files.push(await (await directory.open(name, "buffered")).read(0, bytes));
      }
      await directory.close();
      const [clock, random] = [this.#world.clock(), this.#world.random("audit")];
      const node = await composeNode({
        network: "audit",
        transport: createMemoryNetwork({ clock, random }).transport(),
        tuning: { system: { clock, random, ed25519: unsigned } },
        services: services(),
      });
      const found = await audit(node, clock, this.#blocksOn(disk), files);
      this.#trace?.(`audit ${process}: ${JSON.stringify(found.items)}`);
      return [process, found];
    };
    return new Map(await Promise.all(keepers.map(read)));
  }

  async #diskCall(process: number, { kind }: DiskCall): Promise<DiskCallResult> {
    if (kind !== "sync" && kind !== "sync-names") return "done";
    const { life, onSync } = this.#machine(process);
    onSync?.();
    // The clock of a paused or dead process stands still, so such a process never sees the call return.
    const ms = this.#dice.pick([1, 1, 5, 40]);
    await new Promise<void>((resolve) => void life?.clock.after(ms, resolve));
    return "done";
  }

  #blocksOn(disk: MemoryDisk): BlockStorage {
    return {
      durable: true,
      open: (stream) => openSegmentLog(disk.open(stream), stream, systemSha256, this.#segmentBytes),
    };
  }

  #logger(process: number): Logger {
    const note = (message: string, data?: object): void => {
      if (message.startsWith("the last write of the history"))
        this.#model.truth.count("tornWrites");
      this.#trace?.(`log ${process}: ${message} ${JSON.stringify(data, showErrors)}`);
    };
    const logger: Logger = { ...silentLogger, warn: note, error: note, child: () => logger };
    return logger;
  }

  #machine(process: number): Machine {
    return this.#machines[process] as Machine; // the story names only processes of the plan
  }

  #life(process: number): Life {
    const { life } = this.#machine(process);
    if (life === undefined) throw new Error(`process ${process} is not running`);
    return life;
  }
}

/** The time in which a graceful shutdown must end. */
const stopMs = 60_000;

function addressOf(process: number): string {
  return `/memory/${process + 1}`;
}

function showErrors(_: string, value: unknown): unknown {
  return value instanceof Error ? value.message : value;
}
