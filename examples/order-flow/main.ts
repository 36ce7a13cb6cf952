// Every node runs this program, and takes its role from its tags: see docs/learn/order-flow.md.
import { createNode, optionsFromEnv } from "mosaik";
import { zones } from "mosaik/zones";
import { PrivateFlow } from "./definitions.ts";
import { runBuilder, runExplorer, runSimulator, runSource } from "./roles.ts";

const node = await createNode({
  ...optionsFromEnv(),
  services: { zones: zones() },
  closeOnSignals: { timeoutMs: 60_000 }, // the last orders of a source may have to wait for a failover
});
const { tags } = node.discovery.catalog.value.me;
console.log(`started as ${[...tags].join(", ")}`);

try {
  if (tags.has("source")) await runSource(node, await node.zones.join(PrivateFlow));
  else if (tags.has("simulator")) await runSimulator(node, await node.zones.join(PrivateFlow));
  else if (tags.has("builder")) await runBuilder(node, await node.zones.join(PrivateFlow));
  else if (tags.has("explorer")) await runExplorer(node);
  else throw new Error("MOSAIK_TAG has no role: add source, simulator, builder or explorer");
} catch (error) {
  // A shutdown rejects whatever the role is waiting for.
  if (!node.closing.aborted) throw error;
}
