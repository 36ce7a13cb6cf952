// The only member of a group, on the far machine. Its argument is an authority, if it has one.

import { createGroupKey, createNode, defineMachine } from "mosaik";
import { memoryStorage } from "mosaik/advanced";
import * as v from "valibot";

const Ledger = defineMachine("ledger", {
  commands: { add: v.number() },
  initial: () => ({ total: 0 }),
  apply: { add: (state, amount) => (state.total += amount) },
  query: { total: (state) => state.total },
});

const authorities = process.argv.slice(2);
const node = await createNode({
  network: "far",
  secret: process.env["FAR_SECRET"] ?? "",
  listen: ["10.0.0.2:4180"],
  mdns: false,
  ...(authorities.length > 0 && { authorities }),
});
const options = { key: createGroupKey(), founders: 1, storage: memoryStorage() };
const group = await node.groups.join(Ledger, options);
await group.when.online();
await group.execute("add", 42);
process.stdout.write(`${JSON.stringify({ peer: node.peer, group: group.id })}\n`);
