import { discovery } from "@mosaik/discovery";
import { type Logger, silentLogger } from "@mosaik/primitives";
import { z } from "zod";
import {
  type NodeInit,
  runnerFor,
  SimulatedNetwork,
  type SimulatedNode,
} from "../../../discovery/test/simulated-network.ts";
import {
  defineTopic,
  parseTrustedPattern,
  type TopicGap,
  type TopicSubscribeOptions,
  type TopicsTuning,
  topics,
} from "../../src/topics/index.ts";

interface TopicNodeInit extends NodeInit {
  readonly topics?: TopicsTuning;
  readonly catalog?: "partial" | undefined;
}

const services = (init: TopicNodeInit) => ({
  discovery: discovery({ catalog: init.catalog }),
  topics: topics({ tuning: init.topics }),
});

/** A node of a simulated network. */
export type Node = SimulatedNode<ReturnType<typeof services>> & {
  /** The warnings and errors of its topics service. */
  readonly logged: string[];
};

/** A simulated network of nodes with topics. */
export class Cluster extends SimulatedNetwork {
  /** Starts a node. */
  async node(init: TopicNodeInit = {}): Promise<Node> {
    const logged: string[] = [];
    const note = (message: string): void => void logged.push(message);
    const ofTopics: Logger = { ...silentLogger, warn: note, error: note };
    const log: Logger = { ...silentLogger, child: (name) => (name === "topics" ? ofTopics : log) };
    return Object.assign(await this.start(services(init), { log, ...init }), { logged });
  }

  /** Starts several nodes, and lets them find each other. */
  async nodes(count: number): Promise<Node[]> {
    const nodes: Node[] = [];
    while (nodes.length < count) nodes.push(await this.node());
    await this.sleep(1_000);
    return nodes;
  }
}

/** Runs a test in a simulated network, in virtual time. */
export const inCluster = runnerFor(Cluster);

export const Numbers = defineTopic("numbers", { schema: z.number() });

export function range(length: number): number[] {
  return Array.from({ length }, (_, at) => at);
}

/** Subscribes to {@link Numbers}, and collects the values and the losses. */
export async function collect(
  node: Node,
  pattern: string,
  options?: TopicSubscribeOptions<number>,
) {
  const values: number[] = [];
  const losses: TopicGap[] = [];
  await node.topics.subscribe(Numbers, parseTrustedPattern(pattern), {
    onMessage: ({ value }) => values.push(value),
    onGap: (loss) => losses.push(loss),
    ...options,
  });
  return { values, losses };
}
