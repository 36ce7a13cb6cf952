// chat.mts — npm install mosaik zod
import { createInterface } from "node:readline";
import { createNode, defineStream } from "mosaik";
import { z } from "zod";

const Chat = defineStream("chat", { schema: z.object({ from: z.string(), text: z.string() }) });
const [from = "host", ...seeds] = process.argv.slice(2);
const node = await createNode({ network: "chat", seeds });
console.log(`others join with: node chat.mts NAME ${node.invite()}`);

const said = node.streams.produce(Chat);
said.when.subscribed().then(() => console.log("now others read what you type"));
createInterface({ input: process.stdin })
  .on("line", (text) => said.trySend({ from, text }))
  .on("close", () => node.close());

const heard = node.streams.consume(Chat, { own: false });
for await (const line of heard) console.log(`${line.from}: ${line.text}`);
