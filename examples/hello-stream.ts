// hello.mts — npm install mosaik zod
import { createNode, defineStream } from "mosaik";
import { z } from "zod";

const Hello = defineStream("hello", { schema: z.object({ pid: z.number(), at: z.date() }) });
const node = await createNode({ network: "quickstart", tags: ["greeter"] }); // no address or broker

const greetings = node.streams.produce(Hello);
setInterval(() => greetings.trySend({ pid: process.pid, at: new Date() }), 1_000);

for await (const { pid, at } of node.streams.consume(Hello, { own: false })) {
  console.log(`process ${pid} says hello at ${at.toISOString()}`);
}
