import { createLogger, type LogFacts } from "@mosaik/primitives";
import { World } from "@mosaik/testing";
import { createMemoryNetwork } from "@mosaik/transport/memory";
import { createNode, type Node, type NodeOptions } from "../../src/index.ts";

/** Nodes of `createNode` in virtual time, with what they log above `debug`. Use it inside `world.settle()`. */
export class Cluster {
  readonly world: World;
  readonly network: ReturnType<typeof createMemoryNetwork>;
  readonly lines: { readonly message: string; readonly facts: LogFacts }[] = [];
  readonly #nodes: Node[] = [];

  constructor(seed: number) {
    this.world = new World({ seed });
    this.network = createMemoryNetwork({
      clock: this.world.clock(),
      random: this.world.random("network"),
      latencyMs: [1, 5],
    });
  }

  /** The options of one more node, whose seeds are the nodes so far. */
  options(): NodeOptions {
    const random = this.world.random(`node ${this.#nodes.length}`);
    return {
      network: "shop",
      seeds: this.#nodes.flatMap((node) => (node.closing.aborted ? [] : node.addresses)),
      transport: this.network.transport(),
      log: createLogger((level, _name, message, facts) => {
        if (level !== "debug") this.lines.push({ message, facts });
      }),
      tuning: { system: { clock: this.world.clock(), random } },
    };
  }

  async start(options: Partial<NodeOptions> = {}): Promise<Node> {
    const node = await createNode({ ...this.options(), ...options });
    this.#nodes.push(node);
    return node;
  }

  /** Starts three data nodes, and waits until each of them could be spared. */
  async startDataNodes(): Promise<[Node, Node, Node]> {
    const start = () => this.start({ data: "memory", founders: 3 });
    const nodes: [Node, Node, Node] = [await start(), await start(), await start()];
    await this.until(() => nodes.every((node) => node.dataNode?.settled));
    return nodes;
  }

  async until(holds: () => boolean): Promise<void> {
    while (!holds()) await this.world.sleep(5);
  }

  /** Closes a node, and returns how long that took in milliseconds. */
  async timeToClose(node: Node, timeoutMs?: number): Promise<number> {
    const startMs = this.world.elapsedMs;
    await node.close({ timeoutMs });
    return this.world.elapsedMs - startMs;
  }
}

/** True if this data node leads the key space. */
export function leads(node: Node): boolean {
  return node.dataNode?.group?.status.value.role === "leader";
}
