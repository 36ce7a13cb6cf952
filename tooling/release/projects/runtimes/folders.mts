// Starts data nodes on a second folder, on a folder in use and on a damaged folder, and prints what came of each.
import { globSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { createNode, defineMap, isMosaikError } from "mosaik";
import { z } from "zod";

const Notes = defineMap("notes", { schema: z.string() });
const start = (dir: string) => createNode({ network: "folders", dir, mdns: false });
const outcomeOf = (dir: string) =>
  start(dir).then(
    (node) => node.close().then(() => "started"),
    (error: unknown) => (isMosaikError(error) ? error.code : String(error)),
  );

const first = await start("data");
await (await first.open(Notes)).set("greeting", "hello");
console.log(`second: ${await outcomeOf("other")}`);
console.log(`in use: ${await outcomeOf("data")}`);
await first.close();

const databases = globSync("data/**/*").filter(
  (file) => statSync(file).isFile() && readFileSync(file, "latin1").startsWith("SQLite"),
);
for (const file of databases) writeFileSync(file, readFileSync(file).fill(7, 0, 100));
console.log(`damaged: ${databases.length > 0 ? await outcomeOf("data") : "there is no database"}`);
// In Deno 2.9.6, a listener on `AbortSignal.timeout` keeps the process running, so it would wait for the time limits of libp2p.
process.exit();
