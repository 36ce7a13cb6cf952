// home.mts — npm install mosaik zod
import { randomBytes } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { createNode, defineSet, stretchGroupKey } from "mosaik";
import { z } from "zod";

const ShoppingList = defineSet("shopping", { durability: "fsync", schema: z.string() });
const [dir = "data", ...seeds] = process.argv.slice(2);
// The first machine makes the secret of the network: copy the file to the others before they start.
try {
  writeFileSync("secret", randomBytes(32).toString("hex"), { flag: "wx", mode: 0o600 });
} catch {} // it is there
const secret = readFileSync("secret", "utf8").trim();
const node = await createNode({ network: "home", secret, dir, seeds, mdns: true });
const list = await node.collections.writer(ShoppingList, {
  key: stretchGroupKey(secret, node.name),
  founders: 3, // begins with three machines, and needs two
});
console.log(`if the others do not find this machine: node home.mts data ${node.invite()}`);
await list.when.online();

createInterface({ input: process.stdin })
  .on("line", (line) => (line.startsWith("-") ? list.remove(line.slice(1)) : list.add(line)))
  .on("close", () => node.close());

const changes = list.watch();
const show = () => console.log(`to buy: ${[...list].sort().join(", ") || "nothing"}`);
show();
for await (const _ of changes) show();
