import { type Discovery, discovery } from "@mosaik/discovery";
import type { Logger, Meter, PeerId, Tracer } from "@mosaik/primitives";
import { type VirtualClock, World, waitFor } from "@mosaik/testing";
import {
  type ComposeNodeOptions,
  composeNode,
  type NodeHandle,
  type NodeWith,
  type Service,
  type ServiceContext,
  type ServiceFactories,
  type ServiceFactory,
  type TransportFactory,
} from "@mosaik/transport";
import {
  createMemoryNetwork,
  type MemoryConditions,
  type MemoryNetwork,
  type MemoryTrace,
} from "@mosaik/transport/memory";
import { cachingEd25519 } from "./caching-ed25519.ts";

/** Options of a simulated node. */
export interface NodeInit {
  /** The name of its network. Default: `test`. */
  readonly network?: string;
  readonly secret?: string;
  readonly tags?: readonly string[];
  /** The secret key. Default: a new one. */
  readonly secretKey?: Uint8Array;
  /** Its seeds: all nodes that were started before it, or none. Default: the first node. */
  readonly seededWith?: "all" | "none";
  /** Addresses to begin from instead; that of the n-th node is `/memory/n`. */
  readonly seeds?: readonly string[];
  /** Its address, such as that of a node which has ended. Default: a new one. */
  readonly address?: string;
  /** How far its wall clock is ahead. */
  readonly skewMs?: number;
  /** What its monotonic clock shows when the simulation begins. */
  readonly uptimeMs?: number;
  /** If false, it only dials. Default: true. */
  readonly isListening?: boolean;
  /** If it is set, the transport discovers the first node after this time, as by mDNS. With 0, while it starts. */
  readonly discoversAfterMs?: number;
  /** What its peers may do. Default: everything. */
  readonly grants?: ComposeNodeOptions<ServiceFactories>["grants"];
  /** How many connections it admits. */
  readonly maxConnections?: number;
  readonly meter?: Meter;
  readonly tracer?: Tracer;
  readonly log?: Logger;
}

/** A node of a simulated network. */
export type SimulatedNode<Services> = NodeWith<Services> & { readonly clock: VirtualClock };

/** The parts of a simulated node that are needed to pause or kill it. */
interface NodeProcess {
  readonly peer: PeerId;
  readonly clock: VirtualClock;
}

/** A node whose only service beside discovery is the test. */
export interface ManualNode {
  readonly peer: PeerId;
  readonly discovery: Discovery;
  readonly context: ServiceContext;
}

/** How a simulated network is. */
export type SimulationInit = {
  readonly seed?: number;
  readonly trace?: MemoryTrace;
} & Partial<MemoryConditions>;

/** A network in memory and in virtual time, in which a test of a service above discovery runs. */
export class SimulatedNetwork {
  readonly world: World;
  readonly memory: MemoryNetwork;
  readonly #nodes = new Map<PeerId, NodeHandle>();
  readonly #addresses: string[] = [];

  constructor({ seed = 1, ...conditions }: SimulationInit = {}) {
    this.world = new World({ seed });
    this.memory = createMemoryNetwork({
      clock: this.world.clock(),
      random: this.world.random("network"),
      latencyMs: [1, 5],
      ...conditions,
    });
  }

  /** Starts a node with these services. */
  async start<const Services extends ServiceFactories>(
    services: ComposeNodeOptions<Services>["services"],
    {
      network: name = "test",
      secret,
      tags = [],
      secretKey,
      seededWith,
      seeds: given,
      address,
      skewMs = 0,
      uptimeMs = 0,
      isListening = true,
      discoversAfterMs,
      grants,
      maxConnections,
      meter,
      tracer,
      log,
    }: NodeInit = {},
  ): Promise<SimulatedNode<Services>> {
    const known = seededWith === "all" ? this.#addresses.length : seededWith === "none" ? 0 : 1;
    const seeds = given ?? this.#addresses.slice(0, known);
    const number = this.#addresses.push(`/memory/${this.#addresses.length + 1}`);
    const random = this.world.random(`node ${number}`);
    const clock = this.world.clock({ skewMs, uptimeMs });
    const plain = this.memory.transport({
      address: address ?? `/memory/${number}`,
      listen: isListening ? undefined : [],
    });
    const transport = discoversAfterMs === undefined ? plain : discovering(plain, discoversAfterMs);
    const network = await composeNode<Services>({
      network: name,
      ...(secret !== undefined && { secret }),
      tags,
      seeds,
      secretKey: secretKey ?? random.bytes(32),
      transport,
      tuning: {
        system: { clock, random, ed25519: cachingEd25519 },
        ...(maxConnections !== undefined && { connections: { maxConnections } }),
      },
      services,
      telemetry: () => ({ meter, tracer }),
      ...(grants && { grants }),
      ...(log && { log }),
    });
    this.#nodes.set(network.peer, network);
    return Object.assign(Object.create(network) as typeof network, { clock }); // it is frozen itself
  }

  /** Starts a node without a service: what speaks for it is by hand. */
  async manual(init: NodeInit = {}): Promise<ManualNode> {
    let context: ServiceContext | undefined;
    const hands: ServiceFactory<Service> = {
      dependencies: [],
      create: (given) => {
        context = given;
        return { close: async () => {} };
      },
    };
    const node = await this.start({ discovery: discovery(), hands }, init);
    if (context === undefined) throw new Error("the service was not built");
    return { peer: node.peer, discovery: node.discovery, context };
  }

  /** Ends a node as when its process dies. */
  kill({ peer, clock }: NodeProcess): void {
    this.memory.kill(peer);
    clock.pause();
    this.#nodes.delete(peer);
  }

  /** Stops the process of a node: it runs no timers and reads nothing, while its connections stay open. */
  pause({ peer, clock }: NodeProcess): void {
    this.memory.freeze(peer);
    clock.pause();
  }

  /** Lets a paused node continue. */
  resume({ peer, clock }: NodeProcess): void {
    clock.resume();
    this.memory.thaw(peer);
  }

  /** Blocks the event loop of a node for a while, as {@link pause} does. */
  async block(node: NodeProcess, ms: number): Promise<void> {
    this.pause(node);
    await this.sleep(ms);
    this.resume(node);
  }

  /** Lets virtual time pass. */
  sleep(ms: number): Promise<void> {
    return this.world.sleep(ms);
  }

  /** Waits for something, at most so many virtual milliseconds. */
  within<Value>(ms: number, what: PromiseLike<Value>): Promise<Value> {
    return this.world.within(ms, what);
  }

  /** Waits until something holds, at most so many virtual milliseconds. */
  until(holds: () => boolean, withinMs = 3_000): Promise<void> {
    return waitFor(holds, { clock: this.world.clock(), withinMs });
  }

  /** Runs a test in it, up to ten virtual minutes, and ends all nodes. */
  async run(test: () => Promise<void>): Promise<void> {
    const end = async (): Promise<void> => {
      await Promise.all([...this.#nodes.values()].map((node) => node.close()));
    };
    await this.world.settle(test().finally(end), { withinMs: 600_000 });
  }
}

/** Returns a function that runs a test in a new network of this class, with {@link SimulatedNetwork.run}. */
export function runnerFor<Network extends SimulatedNetwork>(
  Network: new (init?: SimulationInit) => Network,
) {
  return async (
    test: (network: Network) => Promise<void>,
    init?: SimulationInit,
  ): Promise<void> => {
    const network = new Network(init);
    await network.run(() => test(network));
  };
}

function discovering(create: TransportFactory, afterMs: number): TransportFactory {
  return async (context) => {
    const transport = await create(context);
    const start = transport.start.bind(transport);
    return Object.assign(transport, {
      isDiscovering: true,
      async start(listener: Parameters<typeof start>[0]) {
        await start(listener);
        const discover = (): void => listener.discovered(["/memory/1"]);
        if (afterMs === 0) discover();
        else context.clock.after(afterMs, discover);
      },
    });
  };
}
