// chat.mts — npm install mosaik zod
import { createInterface } from "node:readline";
import { createNode, defineTopic } from "mosaik";
import { z } from "zod";

const Chat = defineTopic("chat", { schema: z.object({ from: z.string(), text: z.string() }) });
const [from = "host", room = "lobby", ...seeds] = process.argv.slice(2);
const node = await createNode({ network: "chat", seeds });
console.log(`others join with: node chat.mts NAME ${room} ${node.invite()}`);

const messages = await node.topics.subscribe(Chat, `room.${room}`, { own: false });
console.log(`you are in the room ${room}`);

createInterface({ input: process.stdin })
  .on("line", (text) => node.topics.publish(Chat, `room.${room}`, { from, text }))
  .on("close", () => node.close());

for await (const { value, missed } of messages) {
  if (missed > 0) console.log("(you missed some lines)");
  console.log(`${value.from}: ${value.text}`);
}
