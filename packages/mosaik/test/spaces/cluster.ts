import { createLogger } from "@mosaik/primitives";
import { onTestFinished } from "vitest";
import { createTestCluster, type TestCluster, type TestNode } from "../../src/testing.ts";

/** A network with the spaces `default` and `events`, each on one data node of its own, and a client. */
export interface TwoSpaces {
  readonly cluster: TestCluster;
  readonly node: TestNode;
  readonly home: TestNode;
  readonly events: TestNode;
  /** The warnings and errors of all nodes. */
  readonly warnings: string[];
}

/** Starts {@link TwoSpaces} for the current test. */
export async function twoSpaces(latencyMs?: readonly [number, number]): Promise<TwoSpaces> {
  const warnings: string[] = [];
  const log = createLogger((level, _name, message) => {
    if (level === "warn" || level === "error") warnings.push(message);
  });
  const cluster = await createTestCluster({ dataNodes: 1, space: "default", log, latencyMs });
  onTestFinished(() => cluster.close());
  const events = await cluster.addNode({ space: "events" });
  const home = await cluster.leader();
  await cluster.leader("events");
  return { cluster, node: await cluster.addNode(), home, events, warnings };
}

/** The names of all collections, each with its space. */
export async function placesIn(node: TestNode): Promise<string[]> {
  return (await node.data.list()).map(({ name, space = "default" }) => `${name} in ${space}`);
}
