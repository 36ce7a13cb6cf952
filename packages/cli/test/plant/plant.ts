import { discovery } from "@mosaik/discovery";
import { defineMachine, GroupKey, groups, groupTimings } from "@mosaik/groups";
import { MemoryDisk, memoryStorage } from "@mosaik/groups/memory";
import type { GroupId, PeerId } from "@mosaik/primitives";
import { toolTag } from "@mosaik/primitives/internal";
import { defineStream, type Producer, streams } from "@mosaik/streams";
import { diagnostics } from "@mosaik/transport";
import type { NetworkHealth } from "mosaik/operations";
import { watchNetwork } from "mosaik/operations";
import { SimulatedNetwork, type SimulatedNode } from "../../../discovery/test/simulated-network.ts";

export const services = () => ({
  discovery: discovery(),
  streams: streams(),
  groups: groups(),
  diagnostics: diagnostics(),
});
type Node = SimulatedNode<ReturnType<typeof services>>;

export const Reading = defineStream<number>("telemetry");
const Ledger = defineMachine("ledger", {
  initial: () => ({ sum: 0 }),
  apply: { add: (state, value: number) => (state.sum += value) },
});
const key = GroupKey.of(new Uint8Array(16).fill(7));

/** A process of the plant. It keeps its key and its disk when it is started again. */
interface Machine {
  readonly secretKey: Uint8Array;
  readonly disk: MemoryDisk;
  /** The state of its disk. */
  diskIs: "fine" | "slow" | "full";
  /** True once a call to its disk has taken a second: others cannot know earlier that it is slow. */
  hasWaited: boolean;
  node: Node;
  /** Its stream, if it is a sensor. */
  readings?: Producer<number>;
}

/** A plant: sensors feed aggregators, which keep a ledger, and an archive. Whole nodes in virtual time. */
export class Plant extends SimulatedNetwork {
  readonly machines = new Map<string, Machine>();
  /** Times that the archive needs for an item, ms. */
  archiveMs = 0;
  /** Time between two readings of a sensor, ms. */
  readingMs = 500;
  /** Items that the archive has received, and entries that the ledger has acknowledged. */
  archived = 0;
  recorded = 0;
  /** The id of the ledger, once a member has joined it. */
  ledger: GroupId | undefined;
  /** All looks of the reader. */
  readonly looks: { readonly atMs: number; readonly health: NetworkHealth }[] = [];

  /** True once the test has ended. */
  isOver = false;

  override run(test: () => Promise<void>): Promise<void> {
    const end = (): void => {
      this.isOver = true;
    };
    return super.run(() => test().finally(end));
  }

  async begin(): Promise<void> {
    const names = [
      "seed",
      "sensor-1",
      "sensor-2",
      "aggregator-1",
      "aggregator-2",
      "aggregator-3",
      "archive",
    ];
    for (const name of names) await this.boot(name);
    const reader = await this.start(services(), { tags: [toolTag] });
    const watch = watchNetwork(reader);
    const look = (): void => {
      if (reader.closing.aborted) return;
      this.looks.push({ atMs: this.world.elapsedMs, health: watch.assess() });
      reader.clock.after(500, look);
    };
    look();
    await this.sleep(6_000);
  }

  get(name: string): Machine {
    const machine = this.machines.get(name);
    if (machine === undefined) throw new Error(`there is no ${name}`);
    return machine;
  }

  /** Starts a process, or starts it again. */
  async boot(name: string, init: { readonly stream?: typeof Reading } = {}): Promise<Machine> {
    const known = this.machines.get(name);
    const machine: Omit<Machine, "node"> & { node?: Node } = known ?? {
      secretKey: this.world.random(name).bytes(32),
      disk: new MemoryDisk({
        onCall: async ({ kind }) => {
          if (machine.diskIs === "slow") {
            await this.sleep(1_000);
            machine.hasWaited = true;
            await this.sleep(2_000);
          }
          return machine.diskIs === "full" && kind !== "read" ? "full" : "done";
        },
      }),
      diskIs: "fine",
      hasWaited: false,
    };
    const role = name.replace(/-\d+$/, "");
    const { secretKey } = machine;
    const node = await this.start(services(), {
      tags: [role, `name=${name}`],
      secretKey,
      seededWith: "all",
    });
    this.machines.set(name, Object.assign(machine, { node }));
    if (role === "sensor") machine.readings = this.produce(node);
    if (role === "aggregator" || role === "archive")
      void this.consume(node, init.stream ?? Reading, role === "archive");
    if (role === "aggregator") void this.agree(node, machine.disk);
    return machine as Machine; // the node was assigned
  }

  produce({ streams, clock }: Node): Producer<number> {
    const readings = streams.produce(Reading, { lag: { policy: "drop-oldest", maxItems: 16 } });
    const send = (): void => {
      readings.trySend(1);
      clock.after(this.readingMs, send);
    };
    send();
    return readings;
  }

  async consume(
    { streams, clock }: Node,
    stream: typeof Reading,
    isArchive: boolean,
  ): Promise<void> {
    for await (const _ of streams.consume(stream, { tuning: { windowBytes: 1_024 } })) {
      if (isArchive) this.archived++;
      const ms = isArchive ? this.archiveMs : 0;
      if (ms > 0) await new Promise<void>((done) => clock.after(ms, done));
    }
  }

  async agree(node: Node, disk: MemoryDisk): Promise<void> {
    const storage = memoryStorage({ disk });
    const init = {
      key,
      storage,
      founders: 3,
      timings: groupTimings,
      participation: "normal",
    } as const;
    const group = await node.groups.join(Ledger, init);
    this.ledger = group.id;
    const write = (): void => {
      group.execute("add", 1).then(
        () => this.recorded++,
        () => {},
      );
      node.clock.after(1_000, write);
    };
    write();
  }

  crash(name: string): void {
    const { node, disk } = this.get(name);
    this.kill(node);
    disk.kill();
  }

  /** Changes a byte in the log of a process that does not run. */
  damage(name: string): void {
    const { disk } = this.get(name);
    const { ledger = "" as GroupId } = this; // the members joined it
    const log = disk.files(ledger).find((file) => file.name.startsWith("log-"));
    if (log === undefined) throw new Error(`${name} has no log`);
    disk.flip(ledger, log.name, Math.floor(log.bytes / 3));
  }

  freeze(name: string): void {
    const { node } = this.get(name);
    this.memory.freeze(node.peer);
    node.clock.pause();
  }

  thaw(name: string): void {
    const { node } = this.get(name);
    this.memory.thaw(node.peer);
    node.clock.resume();
  }

  /** Separates processes from all others. */
  isolate(...names: readonly string[]): void {
    this.memory.partition(names.map((name) => this.get(name).node.peer));
  }

  /** The process that leads the ledger, or a follower. */
  voter(part: "leader" | "follower"): string {
    const leader = this.looks.at(-1)?.health.groups[0]?.leaderName;
    const names = ["aggregator-1", "aggregator-2", "aggregator-3"];
    const found = names.find((name) => (name === leader) === (part === "leader"));
    if (leader === undefined || found === undefined) throw new Error("the ledger has no leader");
    return found;
  }

  /** True if no running node has this one in its catalog. */
  hasLost(name: string): boolean {
    const { peer } = this.get(name).node;
    const witness = name === "seed" ? "sensor-1" : "seed";
    return !this.get(witness).node.discovery.catalog.value.peers.has(peer as PeerId);
  }
}

export const titlesOf = ({ problems }: NetworkHealth): string[] =>
  problems.map(({ title }) => title);

/** The last summary of a plant without a fault, and the problems that any look at it found. */
export async function watchHealthy(
  seed: number,
  ms: number,
): Promise<{ readonly summary: string | undefined; readonly problems: readonly string[] }> {
  const plant = new Plant({ seed });
  const problems = new Set<string>();
  let summary: string | undefined;
  await plant.run(async () => {
    await plant.begin();
    await plant.sleep(ms);
    for (const { health } of plant.looks) {
      for (const title of titlesOf(health)) problems.add(title);
      summary = health.summary;
    }
  });
  return { summary, problems: [...problems] };
}

/** The summary of a plant without a fault. */
export const healthySummary =
  "7 nodes, 1 group healthy, 1 stream active, no problems; survives 1 more loss";
