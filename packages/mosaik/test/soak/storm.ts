import { setTimeout as sleep } from "node:timers/promises";
import { sample } from "@mosaik/primitives/internal";
import type { MovableSet } from "@mosaik/simulator";
import { Book, Cache, Receipts } from "../../../store/test/simulation/program.ts";
import type { Cluster, Host } from "./cluster.ts";
import { type FloodName, floodNames } from "./messages.ts";
import { Mover } from "./mover.ts";
import type { Scene, SoakStory } from "./story.ts";
import { EventLogModel } from "./workloads/event-log.ts";
import { MessagingModel } from "./workloads/messaging.ts";
import { ShopModel } from "./workloads/shop-model.ts";

/** For how long faults begin between two audits, in milliseconds. The time that the checks take grows with its square. */
const roundMs = 150_000;
/** How long a greedy client floods, in milliseconds. It takes all the processor time that there is. */
const floodMs = 3_000;

/** The checks put the writes to all of these in order by their versions, so they stay in one space. */
const dataSet: MovableSet = {
  collections: [Book.name, Cache.name, Receipts.name],
  locks: ["door"],
  elections: ["importer"],
  schedules: ["report"],
};

/** The files of a data node, as patterns of the shell and as expressions. */
const files = {
  journal: { pattern: "log-*", names: /^log-/ },
  "SQLite log": { pattern: "state-*-wal", names: /^state-.*-wal$/ },
  "SQLite database": { pattern: "state-*[0-9]", names: /^state-\d+$/ },
};

/** Faults of which one happens at a time. Each ends itself, and says whom it has hit. */
interface Lane {
  /** The longest pause before a fault, in milliseconds. */
  readonly pauseMsMax: number;
  readonly faults: Readonly<Record<string, (storm: Storm) => Promise<string>>>;
}

/** The lanes run side by side. */
const lanes: readonly Lane[] = [
  {
    pauseMsMax: 24_000,
    faults: {
      partition: (storm) => storm.partition(storm.some("hosts", storm.cluster.pick([2, 3, 4, 5]))),
      "isolate-leader": (storm) => storm.partition([storm.leader, ...storm.some("clients", 2)]),
      "isolate-clients": (storm) => storm.partition(storm.some("clients", 1)),
    },
  },
  {
    pauseMsMax: 20_000,
    faults: {
      pause: (storm) => storm.pause(storm.some("dataNodes", 2)),
      "pause-leader": (storm) => storm.pause([storm.leader]),
      "pause-clients": (storm) => storm.pause(storm.some("clients", 2)),
      kill: (storm) => storm.kill(storm.some("dataNodes", 2)),
      "kill-leader": (storm) => storm.kill([storm.leader]),
      "kill-clients": (storm) => storm.kill(storm.some("clients", 1)),
      "kill-all": (storm) => storm.kill(storm.cluster.dataNodes),
      "power-leader": (storm) => storm.cutPower([storm.leader]),
      "power-majority": (storm) => storm.cutPower(storm.some("dataNodes", 3)),
      "power-all": (storm) => storm.cutPower(storm.cluster.dataNodes),
      "deploy-data-nodes": (storm) => storm.deploy(storm.cluster.dataNodes),
      "deploy-clients": (storm) => storm.deploy(storm.cluster.clients),
      wipe: (storm) =>
        storm.wipe(storm.cluster.pick([storm.leader, ...storm.some("dataNodes", 1)])),
      "scale-kill": (storm) => storm.scale((hosts) => storm.kill(hosts)),
      "scale-power": (storm) => storm.scale((hosts) => storm.cutPower(hosts)),
      "scale-partition": (storm) => storm.scale((hosts) => storm.cutOff(hosts)),
    },
  },
  {
    pauseMsMax: 120_000,
    faults: Object.fromEntries(
      floodNames.map((name) => [`greedy-${name}`, (storm: Storm) => storm.flood(name)]),
    ),
  },
  {
    pauseMsMax: 30_000,
    faults: {
      move: (storm) => storm.mover.move(storm.nextSet()),
      "abandon-move": (storm) => storm.mover.abandon(storm.cluster.pick(storm.sets)),
    },
  },
];

/** `pnpm soak all`: five data nodes with two spaces, and ten clients with all workloads, under all faults at once. */
export const storm: SoakStory = {
  dataNodes: 5,
  // The data nodes ask for as many replicas as there are founders.
  founders: (seed) => (seed % 3 === 2 ? 3 : 5),
  spaces: ["default", "second"],
  canLosePower: true,
  // No fault here harms what was synced. A data node that repaired its files from the others would hide a missing sync.
  forbiddenOutput: /damaged|states of members differ|the member (halts|stops)/,
  clients: [
    [
      ["registers", "transfers", "lock", "watch", "append", "stream"],
      ["registers", "counter", "cache", "schedule", "new-shop", "call"],
    ],
    [
      ["registers", "transfers", "seats", "elect", "consume", "topic"],
      ["registers", "counter", "worker", "follow", "serve"],
    ],
    [
      ["registers", "transfers", "lock", "replica", "append", "stream"],
      ["registers", "counter", "cache", "schedule", "old-shop", "topic"],
    ],
    [
      ["registers", "transfers", "seats", "elect", "consume", "call"],
      ["registers", "counter", "watch", "worker", "new-shop", "stream"],
    ],
    [
      ["registers", "lock", "cache", "replica", "append", "topic"],
      ["registers", "counter", "seats", "elect", "follow", "serve"],
    ],
  ],
  models: (cluster, node) => [
    new EventLogModel(cluster, node),
    new ShopModel(cluster, node),
    new MessagingModel(cluster),
  ],
  faults: lanes.flatMap(({ faults }) => Object.keys(faults)),
  expectedCounts: (faults) => [
    ...["get", "set", "compareAndSet", "increment", "set with a TTL"],
    ...["transfer", "seats", "fenced write", "lock", "election", "schedule", "copies", "jobs"],
    ...["shipped orders", "handled events", "stream items", "topic messages", "calls"],
    "audits with every step",
    ...(faults.some((name) => name.startsWith("greedy-")) ? ["greedy calls"] : []),
    ...(faults.some((name) => name.startsWith("scale-")) ? ["faults during a drain"] : []),
    ...(faults.some((name) => name.startsWith("power-"))
      ? ["unsynced writes lost or torn", "power failures in a sync of the journal"]
      : []),
  ],
  play: (scene) => new Storm(scene).play(),
};

class Storm {
  readonly cluster: Cluster;
  readonly mover: Mover;
  readonly sets: readonly MovableSet[];
  readonly #scene: Scene;
  /** The faults that have not happened yet. The storm goes on until there is none. */
  readonly #missing: Set<string>;
  /** The faults whose turn is still to come in each lane. Each has its turn before any comes again. */
  readonly #decks = new Map<Lane, [string, Lane["faults"][string]][]>();
  #moves = 0;
  /** How many power failures have come in the middle of a sync. They aim at each kind of file in turn. */
  #hits = 0;
  #hasFailed = false;
  /** Set while an operator waits for healthy data nodes, which partitions would keep from happening. */
  #isOperating = false;
  #isPartitioned = false;

  constructor(scene: Scene) {
    const { cluster, node, faults } = scene;
    this.cluster = cluster;
    this.mover = new Mover(cluster, node);
    this.sets = [dataSet, ...cluster.models.flatMap(({ set }) => set ?? [])];
    this.#scene = scene;
    this.#missing = new Set(faults);
  }

  async play(): Promise<void> {
    const { cluster } = this;
    do {
      await cluster.setWriting(true);
      const endsAt = cluster.now + roundMs;
      const running = lanes.map((lane) => this.#run(lane, endsAt));
      try {
        await Promise.all(running);
      } catch (error) {
        this.#hasFailed = true;
        await Promise.allSettled(running);
        throw error;
      }
      await cluster.settle();
      await this.mover.tidy();
      await this.#scene.audit();
    } while (!this.#isOver);
  }

  get #isOver(): boolean {
    return this.#hasFailed || (this.cluster.now > this.#scene.endsAt && this.#missing.size === 0);
  }

  /** Injects one fault of a lane after the other, until the round ends. */
  async #run(lane: Lane, endsAt: number): Promise<void> {
    const { cluster, faults, note } = this.#scene;
    const chosen = Object.entries(lane.faults).filter(([name]) => faults.includes(name));
    if (chosen.length === 0) return;
    const deck = this.#decks.get(lane) ?? [];
    this.#decks.set(lane, deck);
    // When the time is up, the faults that are still missing come without a pause, and no others.
    const isLate = (): boolean => cluster.now > this.#scene.endsAt;
    const hasEnded = (): boolean => this.#isOver || cluster.now > endsAt;
    for (;;) {
      const dueAt = cluster.now + lane.pauseMsMax * cluster.random.next();
      await cluster.expect(
        "the next fault is due",
        () => cluster.now > dueAt || isLate() || hasEnded(),
      );
      if (hasEnded() || (isLate() && !chosen.some(([name]) => this.#missing.has(name)))) return;
      if (deck.length === 0) deck.push(...sample(cluster.random, chosen, chosen.length));
      const [name, inject] = deck.pop() as (typeof chosen)[0]; // it is not empty
      const beganAt = cluster.now;
      const detail = await inject(this);
      this.#missing.delete(name);
      note(name, `${detail}, for ${Math.round(cluster.now - beganAt)} ms`);
    }
  }

  /** The leader of one of the spaces. */
  get leader(): Host {
    return this.cluster.leaderOf(this.cluster.pick(this.cluster.spaces));
  }

  some(hosts: "hosts" | "dataNodes" | "clients", count: number): Host[] {
    return sample(this.cluster.random, this.cluster[hosts], count);
  }

  nextSet(): MovableSet {
    return this.sets[this.#moves++ % this.sets.length] as MovableSet; // the index is in range
  }

  async partition(apart: readonly Host[]): Promise<string> {
    await this.cluster.expect("the operator has finished", () => !this.#isOperating);
    await this.cutOff(apart);
    await sleep(this.#durationMs()); // the faults of the processes also get a whole network
    return namesOf(apart);
  }

  async cutOff(apart: readonly Host[]): Promise<string> {
    const { cluster } = this;
    this.#isPartitioned = true;
    cluster.partition(apart);
    const from = cluster.now + 2_000; // the order takes a moment to reach a busy process
    await sleep(this.#durationMs());
    if (apart.every(({ part }) => part.kind === "clients")) expectCutOff(cluster, apart, from);
    cluster.partition([]);
    this.#isPartitioned = false;
    return namesOf(apart);
  }

  async pause(hosts: readonly Host[]): Promise<string> {
    await Promise.all(hosts.map((host) => host.pause(this.#durationMs())));
    return namesOf(hosts);
  }

  async kill(hosts: readonly Host[]): Promise<string> {
    await Promise.all(hosts.map((host) => host.stop("kill")));
    await sleep(this.#durationMs() / 4);
    await Promise.all(hosts.map((host) => host.start()));
    return namesOf(hosts);
  }

  /** A random moment would rarely find much unsynced, so the power fails when one of the hosts is in the middle of a sync. */
  async cutPower(hosts: readonly Host[]): Promise<string> {
    const { cluster } = this;
    const kinds = Object.entries(files);
    const [aim, { pattern }] = kinds[this.#hits % kinds.length] as (typeof kinds)[0]; // the index is in range
    // Checkpoints come every five seconds, unless a partition leaves nothing to write.
    const isHit = await Promise.race([
      ...hosts.map((host) => host.dieInSyncOf(pattern).then(() => true)),
      sleep(12_000, false, { ref: false }),
    ]);
    await Promise.all(hosts.map((host) => host.stop("kill")));
    const harms = hosts.flatMap(({ disk }) => disk.losePower(cluster.random));
    for (const { name, kind } of harms) {
      const [file = "other files"] = kinds.find(([, { names }]) => names.test(name)) ?? [];
      cluster.count(kind === "name" ? "unsynced names reverted" : `writes ${kind} in ${file}`);
      if (kind !== "name") cluster.count("unsynced writes lost or torn");
    }
    await sleep(this.#durationMs() / 4);
    await Promise.all(hosts.map((host) => host.start()));
    const moment = isHit ? `in a sync of the ${aim}` : "at rest";
    if (isHit) this.#hits++;
    cluster.count(`power failures ${moment}`);
    return `${namesOf(hosts)} ${moment}, with ${harms.length} unsynced changes harmed`;
  }

  /** Restarts processes one at a time, as the operator's guide says. */
  async deploy(hosts: readonly Host[]): Promise<string> {
    for (const host of hosts) {
      if (host.part.kind === "data node") await this.#settle();
      await host.stop("close");
      await host.start();
    }
    return namesOf(hosts);
  }

  /** Loses one disk. The data is promised to survive that only while the others are healthy. */
  async wipe(host: Host): Promise<string> {
    await this.#settle();
    await host.stop("kill");
    host.disk.wipe();
    await host.start();
    await this.#settle();
    return host.name;
  }

  /** Adds a data node and drains another. As soon as the first copy has begun, a fault hits some of those that take part. */
  async scale(harm: (hosts: readonly Host[]) => Promise<string>): Promise<string> {
    const { cluster } = this;
    this.#isOperating = true;
    await cluster.expect("the network is whole", () => !this.#isPartitioned);
    await cluster.settle();
    const space = cluster.pick(cluster.spaces);
    const old = cluster.pick(cluster.holdersOf(space));
    const added = await cluster.addDataNode(3);
    await added.start();
    await cluster.expect(`${added.name} has joined`, () => added.status?.settled === true);
    const holders = cluster.holdersOf(space);
    await cluster.expect(`a copy of ${space} begins`, () => {
      old.tell({ kind: "leave" });
      // Any data node may be the target, and balancing may have moved the replica already.
      return (
        old.status?.hasLeft === true ||
        cluster.holdersOf(space).some((host) => !holders.includes(host))
      );
    });
    if (!old.status?.hasLeft) cluster.count("faults during a drain");
    const involved = new Set([added, old, cluster.leaderOf(space), cluster.leaderOf("default")]);
    const hit = await harm(sample(cluster.random, [...involved], cluster.pick([1, 2])));
    this.#isOperating = false;
    await cluster.drain(old);
    await cluster.remove(old, "close");
    return `${added.name} for ${old.name}, hitting ${hit}`;
  }

  /** Starts a greedy client, and kills it while its calls are pending. */
  async flood(name: FloodName): Promise<string> {
    const { cluster } = this;
    const host = cluster.addGreedyClient(name);
    const before = cluster.counts.get("greedy calls") ?? 0;
    const calls = (): number => (cluster.counts.get("greedy calls") ?? 0) - before;
    await host.start();
    await cluster.expect("the greedy client gets answers", () => calls() > 0);
    await sleep(floodMs);
    await cluster.remove(host, "kill");
    return `${calls()} calls`;
  }

  async #settle(): Promise<void> {
    this.#isOperating = true;
    try {
      await this.cluster.settle();
    } finally {
      this.#isOperating = false;
    }
  }

  /** A random time, which is often longer than a lease, and sometimes longer than a request waits. */
  #durationMs(): number {
    return 500 + 12_000 * this.cluster.random.next() ** 2;
  }
}

function namesOf(hosts: readonly Host[]): string {
  return hosts.map(({ name }) => name).join(", ");
}

/** Throws if clients that reach no data node have had an answer. Partitions that cut nothing would pass every check. */
function expectCutOff(cluster: Cluster, hosts: readonly Host[], from: number): void {
  const numbers = hosts.flatMap(({ clientNumbers }) => clientNumbers);
  cluster.readReports();
  for (const { process, name, calledAt, outcome } of cluster.journal.operations.values()) {
    if (numbers.includes(process) && calledAt > from && outcome === "ok")
      throw new Error(`client ${process} was cut off, but its ${name} at ${calledAt} ms succeeded`);
  }
}
