import { createGroupKey, defineMachine, type Node } from "mosaik";
import { z } from "zod";
import type { Context } from "../context.ts";

const Counter = defineMachine("counter", {
  command: z.object({ add: z.number() }),
  initial: () => ({ total: 0 }),
  apply: (state, { add }) => (state.total += add),
  query: (state, _: "total") => state.total,
});

async function joinAlone(node: Node) {
  const key = createGroupKey();
  const group = await node.groups.join(Counter, { key, founders: [node.peer], storage: "memory" });
  await group.when.online();
  return group;
}

export const context = {
  Counter: () => Counter,
  group: joinAlone,
  key: () => createGroupKey(),
} satisfies Context;
