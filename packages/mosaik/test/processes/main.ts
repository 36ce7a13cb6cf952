// The program of the processes that `cluster.ts` starts: a node that plays one role.
import { createNode, silentLogger } from "mosaik";
import type { Launch } from "./cluster.ts";
import { roles } from "./roles.ts";

const { role, options }: Launch = JSON.parse(process.argv[2] ?? "");
const node = await createNode({ ...options, closeOnSignals: true, log: silentLogger });
await roles[role](node, (note) => process.send?.({ note }));
process.send?.({ peer: node.peer });
