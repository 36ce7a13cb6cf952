// Prints what this process has used: without a node (`empty`), when it is `ready`, or after it was `idle` for a while.
import { setTimeout as sleep } from "node:timers/promises";

const [until] = process.argv.slice(2);
if (until !== "empty") {
  const { createNode } = await import("mosaik");
  await createNode({ network: "bench", seeds: [] });
}
if (until === "idle") await sleep(5_000);
const { user, system } = process.cpuUsage();
const figures = { cpuMs: (user + system) / 1e3, megabytes: process.memoryUsage.rss() / 1e6 };
process.stdout.write(JSON.stringify(figures), () => process.exit());
