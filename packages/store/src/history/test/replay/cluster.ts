import { type Discovery, discovery } from "@mosaik/discovery";
import type { Clock, Logger, Tracer } from "@mosaik/primitives";
import { type Streams, streams } from "@mosaik/streams";
import { World, waitFor } from "@mosaik/testing";
import { composeNode, type NodeHandle } from "@mosaik/transport";
import {
  createMemoryNetwork,
  type MemoryConditions,
  type MemoryNetwork,
} from "@mosaik/transport/memory";
import { type History, history, type Views, views } from "../../index.ts";

/** A node of a simulated network. */
export type Node = NodeHandle & {
  readonly discovery: Discovery;
  readonly streams: Streams;
  readonly history: History;
  readonly views: Views;
};

const firstAddress = "/memory/1";

/** A simulated network for a test. */
export class Cluster {
  readonly world: World;
  readonly memory: MemoryNetwork;
  readonly #nodes = new Set<NodeHandle>();
  #started = 0;

  constructor(seed: number, conditions: Partial<MemoryConditions>) {
    this.world = new World({ seed });
    this.memory = createMemoryNetwork({
      clock: this.world.clock(),
      random: this.world.random("network"),
      latencyMs: [1, 5],
      ...conditions,
    });
  }

  /** Starts a node. The key of a killed node restarts that one. */
  async node(
    init: {
      readonly secretKey?: Uint8Array;
      readonly clock?: Clock;
      readonly log?: Logger;
      readonly tracer?: Tracer;
    } = {},
  ): Promise<Node> {
    const number = ++this.#started;
    const random = this.world.random(`node ${number}`);
    const node = await composeNode({
      network: "test",
      seeds: number === 1 ? [] : [firstAddress],
      secretKey: init.secretKey ?? random.bytes(32),
      transport: this.memory.transport({ address: `/memory/${number}` }),
      tuning: { system: { clock: init.clock ?? this.world.clock(), random } },
      telemetry: () => ({ tracer: init.tracer }),
      ...(init.log && { log: init.log }),
      services: {
        discovery: discovery(),
        streams: streams(),
        history: history(),
        views: views(),
      },
    });
    this.#nodes.add(node);
    return node;
  }

  /** Stops a node like a crash of its process. */
  kill(node: Node): void {
    this.#nodes.delete(node);
    this.memory.kill(node.peer);
  }

  /** Waits for some virtual time. */
  sleep(ms: number): Promise<void> {
    return this.world.sleep(ms);
  }

  /** Waits for a condition, at most this number of virtual milliseconds. */
  until(holds: () => boolean, withinMs = 10_000): Promise<void> {
    return waitFor(holds, { clock: this.world.clock(), withinMs });
  }

  /** Closes all nodes. */
  async close(): Promise<void> {
    await Promise.all([...this.#nodes].map((node) => node.close()));
  }
}

/** Runs a test in a simulated network for at most ten virtual minutes. */
export async function inCluster(
  test: (cluster: Cluster) => Promise<void>,
  options: { readonly seed?: number } & Partial<MemoryConditions> = {},
): Promise<void> {
  const { seed = 1, ...conditions } = options;
  const cluster = new Cluster(seed, conditions);
  await cluster.world.settle(
    test(cluster).finally(() => cluster.close()),
    { withinMs: 600_000 },
  );
}
