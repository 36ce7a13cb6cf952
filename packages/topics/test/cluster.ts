import { discovery } from "@mosaik/discovery";
import {
  type NodeInit,
  SimulatedNetwork,
  type SimulatedNode,
  type SimulationInit,
} from "../../discovery/test/simulated-network.ts";
import { type TopicsTuning, topics } from "../src/index.ts";

interface TopicNodeInit extends NodeInit {
  readonly topics?: TopicsTuning;
  readonly catalog?: "partial";
}

const services = (init: TopicNodeInit) => ({
  discovery: discovery({ catalog: init.catalog }),
  topics: topics({ tuning: init.topics }),
});

/** A node of a simulated network. */
export type Node = SimulatedNode<ReturnType<typeof services>>;

/** A simulated network of nodes with topics. */
export class Cluster extends SimulatedNetwork {
  /** Starts a node. */
  node(init: TopicNodeInit = {}): Promise<Node> {
    return this.start(services(init), init);
  }
}

/** Runs a test in a simulated network, in virtual time. */
export async function inCluster(
  test: (cluster: Cluster) => Promise<void>,
  init?: SimulationInit,
): Promise<void> {
  const cluster = new Cluster(init);
  await cluster.run(() => test(cluster));
}
