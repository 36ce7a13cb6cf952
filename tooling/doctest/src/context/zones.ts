import { createNode, defineFunction, defineStream, type Node } from "mosaik";
import { defineZone, zones } from "mosaik/zones";
import type { Context } from "../context.ts";

const Trading = defineZone("trading", { join: () => true });

/** The `node` of an example has no zones, so this starts a second node that closes with it. */
async function startTrader(node: Node) {
  const trader = await createNode({
    network: `zones-${node.peer.slice(0, 16)}`,
    listen: ["127.0.0.1:0"],
    services: { zones: zones() },
  });
  node.beforeClose(() => trader.close());
  return trader;
}

export const context = {
  Balance: () => defineFunction<string, number>("balance"),
  Orders: () => defineStream<string>("orders"),
  Trading: () => Trading,
  trader: startTrader,
  zone: async (node) => (await startTrader(node)).zones.join(Trading),
} satisfies Context;
