// hello.mts — npm install mosaik zod
import { createNode, defineStream } from "mosaik";
import { z } from "zod";

const Hello = defineStream("hello", { schema: z.object({ from: z.string(), n: z.number() }) });
const node = await createNode({ network: "quickstart" });

async function greet() {
  const greetings = node.streams.produce(Hello);
  await greetings.when.subscribed();
  for (let n = 1; n <= 5; n++) await greetings.send({ from: node.peer.slice(0, 8), n });
}

void greet();
const heard = node.streams.consume(Hello, { own: false }); // only the greetings of others
for await (const { from, n } of heard) console.log(`${from} says ${n}`);
