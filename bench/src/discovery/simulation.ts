import { Bootstrap } from "../../../packages/discovery/src/bootstrap.ts";
import { discoveryDefaults } from "../../../packages/discovery/src/config.ts";
import { Replication } from "../../../packages/discovery/src/replication.ts";
import { CompactCatalog, type Published, PublishedEntries } from "./compact-catalog.ts";
import { type Host, SimulatedHosts } from "./network.ts";

const seedsMax = 5;
/** Peers that a node looks for: the producers of its streams, or the members of its groups. */
const neededPeers = 3;
/** Nodes that can join a running network. */
const joinersMax = 3;
/** Time in which the nodes of a running network make their first links, ms. */
const settlingMs = 4_000;
/** Time between two looks at whether something has happened, ms. */
const lookMs = 20;

/** The discovery of many simulated hosts: all of it but signatures, addresses and clocks. */
export class Simulation {
  readonly net: SimulatedHosts;
  readonly entries: PublishedEntries;
  readonly nodes: SimulatedNode[] = [];
  readonly count: number;
  /** New entries at all nodes: each takes the check of a signature. */
  learned = 0;
  readonly #seeds: readonly string[];

  /** @param isRunning - Each node knows all others from the beginning; otherwise, all start now with seeds. */
  constructor(count: number, isRunning: boolean) {
    this.count = count;
    this.net = new SimulatedHosts(count);
    this.entries = new PublishedEntries(count + joinersMax);
    this.#seeds = Array.from({ length: Math.min(seedsMax, count) }, (_, at) => `/host/${at}`);
    if (isRunning) for (let host = 0; host < count; host++) this.entries.publish(host);
    for (let number = 0; number < count; number++) {
      this.#add(isRunning ? [] : this.#seeds, isRunning ? count : 0);
    }
  }

  /** Starts another node. */
  join(): SimulatedNode {
    return this.#add(this.#seeds, 0);
  }

  #add(seeds: readonly string[], known: number): SimulatedNode {
    const number = this.nodes.length;
    const peer = this.entries.peers[number];
    if (peer === undefined) throw new RangeError(`at most ${joinersMax} nodes can join`);
    const node = new SimulatedNode(this, this.net.add(peer, seeds), number, known);
    this.nodes.push(node);
    return node;
  }

  get nowMs(): number {
    return this.net.world.elapsedMs;
  }

  /** The nodes that run. */
  get up(): readonly SimulatedNode[] {
    return this.nodes.filter(({ host }) => host.state === "up");
  }

  /** A random running node that is not a seed. */
  pick(): SimulatedNode {
    const { up } = this;
    const first = Math.min(seedsMax, up.length - 1);
    const at = first + Math.floor(this.net.random.next() * (up.length - first));
    return up[at] as SimulatedNode; // there are always some
  }

  /** True where each running node knows exactly the others. */
  get isComplete(): boolean {
    const { up } = this;
    return up.every(({ catalog }) => catalog.size === up.length - 1);
  }

  /** Lets time pass until something holds. Returns how many ms that took; `NaN` where it took too long. */
  async until(holds: () => boolean, withinMs = 60_000): Promise<number> {
    const startedAtMs = this.nowMs;
    while (!holds()) {
      if (this.nowMs - startedAtMs >= withinMs) return Number.NaN;
      await this.net.world.run(lookMs);
    }
    return Math.round(this.nowMs - startedAtMs);
  }

  /** Bytes and messages that all nodes sent so far, without pings. */
  get sent(): { readonly bytes: number; readonly messages: number } {
    const sum = { bytes: 0, messages: 0 };
    for (const { host } of this.nodes) {
      sum.bytes += host.sent.bytes;
      sum.messages += host.sent.messages;
    }
    return sum;
  }
}

/** The discovery of one host. */
export class SimulatedNode {
  readonly host: Host;
  readonly number: number;
  readonly catalog: CompactCatalog;
  readonly #simulation: Simulation;
  readonly #needs: Set<number>;

  /** @param known - The number of hosts whose entries it has from the beginning. */
  constructor(simulation: Simulation, host: Host, number: number, known: number) {
    const { count, net } = simulation;
    this.#simulation = simulation;
    this.host = host;
    this.number = number;
    const needed = Array.from({ length: neededPeers }, () =>
      Math.floor(net.random.next() * (count - 1)),
    );
    this.#needs = new Set(needed.map((other) => (other >= number ? other + 1 : other)));
    const { context } = host;
    this.catalog = new CompactCatalog(simulation.entries, number, () => simulation.nowMs, {
      isSettling: () => known > 0 && simulation.nowMs < settlingMs,
      changed: () => replication.announcer.changed(),
      learned: (published) => this.#learned(published),
    });
    this.catalog.learnAll(known); // before the first timer, whose time depends on their number
    let hasJoined = false;
    const replication = new Replication(context, discoveryDefaults, this.catalog, {
      synced: () => {
        hasJoined = true;
      },
    });
    const bootstrap = new Bootstrap(context, {
      reached: (peer) => replication.meet(peer),
      isKnown: (peer) => hasJoined && this.catalog.catalog.peers.has(peer),
      areKnown: () => false,
      addressesOf: () => undefined,
      alone: () => {},
    });
    // A running network has nodes that have just repeated their entries, and others that are about to.
    const dueMs = settlingMs + net.random.next() * this.catalog.repeatMs;
    if (known > 0) context.clock.after(dueMs, () => this.catalog.change());
    const sweep = (): void => {
      replication.sweep();
      bootstrap.review();
      context.clock.after(1_000, sweep);
    };
    context.clock.after(1_000 * (1 + context.random.next()), sweep);
  }

  /** True once it has found what it needs. */
  get hasFound(): boolean {
    return this.#needs.size === 0;
  }

  #learned({ host }: Published): void {
    this.#simulation.learned += 1;
    this.#needs.delete(host);
  }
}
