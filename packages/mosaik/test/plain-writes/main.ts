// Awaits each kind of write in the callback of a transaction, and prints those that are not refused.
import { createNode, silentLogger } from "../../src/index.ts";
import { prepareEveryWrite } from "./every-write.ts";

const local = { listen: ["127.0.0.1:0"], mdns: false };
const node = await createNode({ network: "writes", data: "memory", log: silentLogger, ...local });
const missed: string[] = [];
for (const write of await prepareEveryWrite(node)) {
  const outcome = await node.transaction(async () => void (await write())).catch(String);
  if (!outcome?.includes("node.outside")) missed.push(String(write));
}
await node.close();
process.stdout.write(`${JSON.stringify({ missed })}\n`);
