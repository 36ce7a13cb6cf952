// presence.mts — npm install mosaik zod
import { createInterface } from "node:readline";
import { createNode, definePresence } from "mosaik";
import { z } from "zod";

const Online = definePresence("online", { schema: z.object({ status: z.string() }) });
const [name = "ann", ...seeds] = process.argv.slice(2);
const node = await createNode({ network: "office", seeds });
console.log(`others join with: node presence.mts NAME ${node.invite()}`);

const me = await node.presence.track(Online, "office.berlin", name, { status: "available" });
createInterface({ input: process.stdin })
  .on("line", (status) => me.update({ status }))
  .on("close", () => node.close());

for await (const { kind, entry } of await node.presence.watch(Online, "office.*")) {
  if (kind === "leave") console.log(`${entry.key} has left`);
  else console.log(`${entry.key} is ${entry.metadata.status}`);
}
