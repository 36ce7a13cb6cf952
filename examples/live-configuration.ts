// settings.mts — npm install mosaik zod
import { createNode, defineCell, lanTimings, stretchGroupKey } from "mosaik";
import { z } from "zod";

const level = z.enum(["debug", "info", "error"]);
const LogLevel = defineCell("log-level", {
  durability: "memory", // "fsync" and a `dir` of the node keep it over restarts of all nodes
  schema: level,
});
const [command = "service", ...seeds] = process.argv.slice(2);
const node = await createNode({ network: "settings", seeds });
const logLevel = await node.collections.writer(LogLevel, {
  key: stretchGroupKey("a passphrase of your own", node.name),
  preference: command === "service" ? "normal" : "observer",
  timings: lanTimings,
});
await logLevel.when.online();

if (command === "service") {
  const changes = logLevel.watch();
  console.log(`now run: node settings.mts debug ${node.invite()}`);
  for await (const _ of changes) console.log(`the log level is ${logLevel.value}`);
} else {
  await logLevel.set(level.parse(command));
  await node.close();
}
