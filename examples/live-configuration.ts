// settings.mts — npm install mosaik zod
import { createNode, defineCell } from "mosaik";
import { z } from "zod";

const level = z.enum(["debug", "info", "error"]);
const LogLevel = defineCell("log-level", { schema: level });
const [command = "service", ...seeds] = process.argv.slice(2);
const data = command === "service" ? "memory" : false; // the service is the data node
const node = await createNode({ network: "settings", seeds, data });
const logLevel = await node.open(LogLevel);

if (command === "service") {
  const copy = await logLevel.replica();
  console.log(`now run: node settings.mts debug ${node.invite()}`);
  for await (const _ of copy.changes()) console.log(`the log level is ${copy.get() ?? "info"}`);
} else {
  // A forgotten "debug" would fill the disks, so it expires after ten minutes.
  await logLevel.set(level.parse(command), command === "debug" ? { ttlMs: 600_000 } : {});
  await node.close();
}
