import { createNode } from "mosaik";
import type { Context } from "../context.ts";

export const context = {
  /** The invite of a second node in the same network, which `node` is not connected to yet. */
  invite: async (node) => {
    const other = await createNode({ network: node.network, listen: ["127.0.0.1:0"] });
    node.beforeClose(() => other.close());
    return other.invite();
  },
} satisfies Context;
