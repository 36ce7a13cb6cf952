// Makes each of the synced writes in its own folder, and then kills itself, so that nothing is synced by being closed.
import { join } from "node:path";
import { syncedWrites } from "./synced-writes.ts";

for (const [name, { write }] of Object.entries(syncedWrites))
  await write(join(process.argv[2] ?? "", name));
process.kill(process.pid, "SIGKILL");
