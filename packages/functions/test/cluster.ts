import { discovery } from "@mosaik/discovery";
import {
  type NodeInit,
  runnerFor,
  SimulatedNetwork,
  type SimulatedNode,
} from "../../discovery/test/simulated-network.ts";
import { type FunctionsOptions, functions } from "../src/index.ts";

export type { ManualNode } from "../../discovery/test/simulated-network.ts";

const services = (options?: FunctionsOptions) => ({
  discovery: discovery(),
  functions: functions(options),
});

/** A node of a simulated network. */
export type Node = SimulatedNode<ReturnType<typeof services>>;

/** A simulated network of nodes with functions. */
export class Cluster extends SimulatedNetwork {
  /** Starts a node. As on real machines, the monotonic clocks of any two nodes differ. */
  node(init: NodeInit & { readonly options?: FunctionsOptions } = {}): Promise<Node> {
    const uptimeMs = Math.floor(this.world.random("uptimes").next() * 86_400_000);
    return this.start(services(init.options), { uptimeMs, ...init });
  }
}

/** Runs a test in a simulated network; up to ten virtual minutes. */
export const inCluster = runnerFor(Cluster);
