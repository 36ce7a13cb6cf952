import { createGroupKey } from "mosaik";
import { Chain } from "../../../../examples/order-flow/chain.ts";
import { Blocks, Tip } from "../../../../examples/order-flow/publish.ts";
import type { Context } from "../context.ts";
import { context as groups } from "./groups.ts";

export const context = {
  ...groups,
  Blocks: () => Blocks,
  Tip: () => Tip,
  block: () => ({ height: 0, parent: "", hash: "5b38e33a", orders: [] }),
  chain: (node) =>
    node.groups.join(Chain, { key: createGroupKey(), founders: [node.peer], storage: "memory" }),
} satisfies Context;
