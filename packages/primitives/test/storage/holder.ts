import { writeSync } from "node:fs";
import { openDirectory } from "@mosaik/primitives/storage/node";

/* A process that opens a directory, prints the result, and keeps it open until it is killed. */
const outcome = await openDirectory(process.argv[2] ?? "").then(
  () => `open in ${process.pid}`,
  (error: Error) => error.message,
);
writeSync(1, `${outcome}\n`);
setInterval(() => {}, 1_000);
