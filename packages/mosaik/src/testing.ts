/**
 * Nodes for your application's tests, in Node.js. They run your production definitions and handlers
 * on the real mosaik code, with a simulated network, disk and clock. They work in Vitest, Jest and
 * `node:test`.
 *
 * Use {@link createTestNode} for most tests, and {@link createTestCluster} to test crashes, pauses
 * and network partitions. To test a service or a storage of your own under finer faults, use a
 * {@link World} and a {@link MemoryDisk}.
 *
 * @module
 */

export { MemoryDisk, type MemoryDiskOptions } from "@mosaik/groups/memory";
export { World, type WorldOptions } from "@mosaik/testing";
export {
  createTestCluster,
  createTestNode,
  type DisturbOptions,
  type TestCluster,
} from "./testing/cluster.ts";
export type {
  AddNodeOptions,
  TestClusterOptions,
  TestNodeOptions,
} from "./testing/options.ts";
export type { TestNode } from "./testing/test-node.ts";
export type { AdvanceUntilOptions, TestTime } from "./testing/test-time.ts";
