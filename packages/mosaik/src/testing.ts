/**
 * Nodes for your application's tests, in Node.js. They run your production definitions and handlers
 * on the real mosaik code, with a simulated network, disk and clock. They work in Vitest, Jest and
 * `node:test`.
 *
 * Use {@link createTestNode} for most tests, and {@link createTestCluster} to test crashes, pauses
 * and network partitions. To test a service or a storage of your own under finer faults, use a
 * {@link World} and a {@link MemoryDisk}.
 *
 * Virtual time waits for real I/O in the `create` and the methods of a service of your own, in a `storage` that you
 * pass to `join`, and in a machine with `open`.
 *
 * A `World` from `mosaik/testing` has virtual time and seeded randomness, which a node takes as `tuning.system`.
 * `world.clock({ skewMs, uptimeMs })` returns a clock whose date and uptime differ from the others. The world's
 * `onRecord` is called with each record of its trace.
 *
 * `createMemoryNetwork()` from `mosaik/advanced` connects nodes without sockets. A node with its
 * `transport({ listen: [] })` only dials. `connectFailure` is the probability that a dial fails, and `connectionLoss`
 * the probability that a write breaks its connection.
 *
 * A `MemoryDisk` from `mosaik/testing` can crash. Its `onCall` decides how each call to the disk ends.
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
