// Joins the network that its argument describes, writes one value, and prints what the whole process has used.
import { value } from "./calls.ts";
import { joinNetwork, openTexts } from "./network.ts";

const node = await joinNetwork(JSON.parse(process.argv[2] ?? ""));
await (await openTexts(node)).set("once", value);
await node.close();
const { userCPUTime, systemCPUTime, maxRSS } = process.resourceUsage();
const cpuMs = (userCPUTime + systemCPUTime) / 1e3;
console.log(JSON.stringify({ cpuMs, megabytes: (maxRSS * 1_024) / 1e6 }));
