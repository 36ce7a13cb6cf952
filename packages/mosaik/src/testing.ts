/**
 * Nodes for the tests of an application, in Node.js. They run your production definitions and handlers on the real
 * code of mosaik, with a simulated network, disk and clock. They work in vitest, jest and `node:test`.
 *
 * @module
 */

export {
  createTestCluster,
  createTestNode,
  type DisturbOptions,
  type TestCluster,
} from "./testing/cluster.ts";
export type { TestNode } from "./testing/machine.ts";
export type {
  AddNodeOptions,
  TestClusterOptions,
  TestNodeOptions,
} from "./testing/options.ts";
export type { AdvanceUntilOptions, TestTime } from "./testing/test-time.ts";
