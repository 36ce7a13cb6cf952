import { type LogFacts, type Logger, type PeerId, silentLogger } from "@mosaik/primitives";
import { type VirtualClock, World, type WorldOptions } from "@mosaik/testing";
import type { TransportListener } from "@mosaik/transport";
import {
  type ComposeNodeOptions,
  composeNode,
  type NodeWith,
  type ServiceFactory,
  type TransportFactory,
} from "@mosaik/transport";
import {
  createMemoryNetwork,
  type MemoryConditions,
  type MemoryNetwork,
} from "@mosaik/transport/memory";
import type { Discovery, PeerEntry } from "../src/discovery.ts";
import { discovery } from "../src/service.ts";
import { cachingEd25519 } from "./caching-ed25519.ts";

/** A node of a {@link Cluster}. */
export interface ClusterNode {
  readonly name: string;
  readonly network: NodeWith<{ discovery: ServiceFactory<Discovery> }>;
  readonly discovery: Discovery;
  readonly peer: PeerId;
  readonly clock: VirtualClock;
  readonly address: string;
  /** Lets addresses turn up at the node, as mDNS does. */
  discover(addresses: readonly string[]): void;
}

export interface NodeInit {
  readonly network?: string;
  /** Default: the address that goes with its name. */
  readonly address?: string;
  readonly tags?: readonly string[];
  /** Names of nodes, or addresses. Default: the first node. */
  readonly seeds?: readonly string[];
  readonly options?: Parameters<typeof discovery>[0];
  /** How far its wall clock is ahead. */
  readonly skewMs?: number;
  readonly log?: Logger;
  /** True for a node that others cannot dial: it has no address. */
  readonly isHidden?: boolean;
  /** Further options of the node, about who may join and how many. */
  readonly node?: Pick<
    ComposeNodeOptions,
    "tuning" | "secret" | "admit" | "tickets" | "authorities" | "revocations"
  >;
}

/** Nodes in virtual time, on a network in memory. The key and the address of a node go by its name. */
export class Cluster {
  readonly world: World;
  readonly memory: MemoryNetwork;
  readonly nodes = new Map<string, ClusterNode>();
  /** DNS names among the addresses, and the addresses that each stands for. */
  readonly names = new Map<string, readonly string[]>();
  readonly #addresses = new Map<string, string>();
  /** How often nodes were started: a node draws other random numbers in each of its lives. */
  #starts = 0;

  constructor(init: Pick<WorldOptions, "seed" | "onRecord"> & Partial<MemoryConditions>) {
    const { seed, onRecord, ...conditions } = init;
    this.world = new World({ seed, ...(onRecord === undefined ? {} : { onRecord }) });
    this.memory = createMemoryNetwork({
      clock: this.world.clock(),
      random: this.world.random("network"),
      trace: this.world.trace,
      latencyMs: [1, 10],
      ...conditions,
    });
  }

  /** The peer id of a node, which may not have started. */
  static peerOf(name: string): PeerId {
    return cachingEd25519.identity(secretKeyOf(name)).peer;
  }

  /** Starts a node; a stopped one of the same name again, with its key and address. */
  async start(name: string, init: NodeInit = {}): Promise<ClusterNode> {
    const { address = this.addressOf(name) } = init;
    const first = this.#addresses.keys().next().value;
    const seeds = init.seeds ?? (first === undefined || first === name ? [] : [first]);
    const { skewMs = 0 } = init;
    const clock = this.world.clock({ skewMs });
    let listener: TransportListener | undefined;
    const inner = this.memory.transport({ address, listen: init.isHidden ? [] : undefined });
    const transport: TransportFactory = async (context) => {
      const made = await inner(context);
      const start = made.start.bind(made);
      made.start = (given) => {
        listener = given;
        return start(given);
      };
      const isName = (seed: string): boolean => this.names.has(seed);
      const resolve = async (seed: string) => this.names.get(seed) ?? [];
      return Object.assign(made, { names: { isName, resolve } });
    };
    const network = await this.world.settle(
      composeNode({
        ...init.node,
        network: init.network ?? "test",
        secretKey: secretKeyOf(name),
        tags: init.tags ?? [],
        seeds: seeds.map((seed) => (seed.startsWith("/") ? seed : this.addressOf(seed))),
        transport,
        services: { discovery: discovery(init.options) },
        log: init.log ?? silentLogger,
        tuning: {
          ...init.node?.tuning,
          system: {
            clock,
            random: this.world.random(`node ${name} ${this.#starts++}`),
            ed25519: cachingEd25519,
          },
        },
      }),
    );
    const { peer } = network;
    const discover = (addresses: readonly string[]): void => listener?.discovered(addresses);
    const { discovery: own } = network;
    const node = { name, network, discovery: own, peer, clock, address, discover };
    this.nodes.set(name, node);
    return node;
  }

  /** Starts nodes at one moment. */
  async startAll(names: readonly string[], init: NodeInit = {}): Promise<ClusterNode[]> {
    const nodes: ClusterNode[] = [];
    for (const name of names) nodes.push(await this.start(name, init));
    return nodes;
  }

  /** Ends a node as `kill -9` does. */
  kill(node: ClusterNode): void {
    this.memory.kill(node.peer);
    node.clock.pause();
    this.nodes.delete(node.name);
  }

  /** Closes a node in good order. */
  async stop(node: ClusterNode): Promise<void> {
    this.nodes.delete(node.name);
    await this.world.settle(node.network.close());
  }

  /** Lets time pass until each node knows exactly the others, and returns how long that took. */
  converge(options: {
    readonly withinMs: number;
    readonly among?: readonly ClusterNode[];
  }): Promise<number> {
    const { withinMs, among = [...this.nodes.values()] } = options;
    return this.world.runUntil(completeness(among), { withinMs });
  }

  /** Ends every node. */
  async close(): Promise<void> {
    for (const node of [...this.nodes.values()]) await this.stop(node);
  }

  addressOf(name: string): string {
    const known = this.#addresses.get(name);
    if (known !== undefined) return known;
    const address = `/memory/${this.#addresses.size + 1}`;
    this.#addresses.set(name, address);
    return address;
  }
}

/** The latencies of nodes that are dealt out to regions in turn, with a round trip of 150 ms between regions. */
export function inRegions(
  names: readonly string[],
  regions: number,
): MemoryConditions["latencyMs"] {
  const regionOf = new Map(names.map((name, at) => [Cluster.peerOf(name), at % regions]));
  return (from, to) => (regionOf.get(from) === regionOf.get(to) ? 0.5 : 75);
}

/** The peers that a node knows, in ascending order. */
export function knownTo(node: ClusterNode): PeerId[] {
  return [...node.discovery.catalog.value.peers.keys()];
}

/** The entry of one node at another. */
export function entryOf(node: ClusterNode, other: ClusterNode): PeerEntry | undefined {
  return node.discovery.catalog.value.peers.get(other.peer);
}

/** True where each node knows exactly the others; cheap to repeat while one does not. */
function completeness(nodes: readonly ClusterNode[]): () => boolean {
  const peers = nodes.map(({ peer }) => peer);
  const pending = [...nodes];
  const isComplete = ({ peer, discovery }: ClusterNode): boolean => {
    const { peers: known } = discovery.catalog.value;
    return (
      known.size === peers.length - 1 && peers.every((other) => other === peer || known.has(other))
    );
  };
  return () => {
    for (let last = pending.at(-1); last !== undefined; last = pending.at(-1)) {
      if (!isComplete(last)) return false;
      pending.pop();
    }
    if (nodes.every(isComplete)) return true;
    pending.push(...nodes);
    return false;
  };
}

function secretKeyOf(name: string): Uint8Array {
  const key = new Uint8Array(32);
  for (let index = 0; index < name.length; index++) key[index % 32] = name.charCodeAt(index);
  return key;
}

/** A log of warnings only. */
export function warnings() {
  const lines: { readonly message: string; readonly facts: LogFacts | undefined }[] = [];
  const log: Logger = {
    ...silentLogger,
    warn: (message, facts) => lines.push({ message, facts }),
    child: () => log,
  };
  return { log, lines };
}
