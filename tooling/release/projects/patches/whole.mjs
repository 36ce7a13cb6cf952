// Starts a node of `mosaik`, after it has imported the entry points that its arguments name.
import { createNode } from "mosaik";

for (const name of process.argv.slice(2)) await import(name);
const node = await createNode({ network: "shop", listen: ["127.0.0.1:0"] });
await node.close();
