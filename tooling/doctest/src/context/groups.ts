import { createGroupKey, defineMachine, type Node } from "mosaik";
import { z } from "zod";
import type { Context } from "../context.ts";

const Counter = defineMachine("counter", {
  commands: { add: z.number() },
  initial: () => ({ total: 0 }),
  apply: { add: (state, amount) => (state.total += amount) },
  query: { total: (state) => state.total },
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
