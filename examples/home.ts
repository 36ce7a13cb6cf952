// home.mts — npm install mosaik zod
import { randomBytes } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { createNode, defineSet } from "mosaik";
import { z } from "zod";

const ShoppingList = defineSet("shopping", { schema: z.string() });
const [dir = "data", ...seeds] = process.argv.slice(2);
// The first machine creates the network's secret. Copy the file to the others before they start.
try {
  writeFileSync("secret", randomBytes(32).toString("hex"), { flag: "wx", mode: 0o600 });
} catch (error) {
  if ((error as NodeJS.ErrnoException).code !== "EEXIST") throw error;
}
const secret = readFileSync("secret", "utf8").trim();
// The first start needs all three machines. After that, any two are enough.
const node = await createNode({ network: "home", secret, seeds, mdns: true, dir, founders: 3 });
console.log(`if the others do not find this machine: node home.mts data ${node.invite()}`);
await node.dataNode?.when.ready(); // waits for the others, without a time limit
const list = await node.open(ShoppingList);

createInterface({ input: process.stdin })
  .on("line", (line) => {
    const change = line.startsWith("-") ? list.delete(line.slice(1)) : list.add(line);
    change.catch((error: Error) => console.log(error.message));
  })
  .on("close", () => node.close());

const copy = await list.replica();
const show = () => console.log(`to buy: ${[...copy.values()].join(", ") || "nothing"}`);
show();
for await (const _ of copy.changes()) show();
