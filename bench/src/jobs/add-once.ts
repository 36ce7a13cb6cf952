// Opens the queue that its argument describes, adds one job, and prints what the whole process has used.
import { openSide } from "./open-side.ts";

const queue = await openSide(JSON.parse(process.argv[2] ?? ""));
await queue.add({ to: "customer 0000001", number: 0 });
await queue.close();
const { userCPUTime, systemCPUTime, maxRSS } = process.resourceUsage();
const cpuMs = (userCPUTime + systemCPUTime) / 1e3;
console.log(JSON.stringify({ cpuMs, megabytes: (maxRSS * 1_024) / 1e6 }));
