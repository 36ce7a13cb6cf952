// The simulator stands on the classes behind `createTestCluster`. They are no public names of `mosaik/testing`, so this
// file imports them by their paths.
export { SimulatedCluster } from "../../../packages/mosaik/src/testing/cluster.ts";
export { NodeProcess } from "../../../packages/mosaik/src/testing/node-process.ts";
export { readClusterSettings } from "../../../packages/mosaik/src/testing/options.ts";
