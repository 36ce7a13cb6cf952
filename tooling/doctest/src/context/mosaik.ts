import { createTestCluster, createTestNode } from "mosaik/testing";
import type { Context } from "../context.ts";

export const context = {
  cluster: async (node) => {
    const cluster = await createTestCluster();
    node.beforeClose(() => cluster.close());
    return cluster;
  },
  testNode: async (node) => {
    const testNode = await createTestNode();
    node.beforeClose(() => testNode.close());
    return testNode;
  },
} satisfies Context;
