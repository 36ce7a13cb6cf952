// The programs of `private-network.ts`. Each prints a line when it has finished a step.
//   node private-network-host.ts seed | neighbours SEED | serve SEED... | call SEED
import { condition } from "@mosaik/primitives";
import { z } from "zod";
import { createNode, defineFunction } from "../../src/index.ts";

const Greet = defineFunction("greet", { input: z.string(), output: z.string() });
const neighbours = 4;

const [role, ...seeds] = process.argv.slice(2);
const options = { network: "reach", secret: "d7a2ae7e412253728c0c5f8440269682", seeds };
const print = (text: string): void => void process.stdout.write(`${text}\n`);

if (role === "seed") print((await createNode(options)).invite());
if (role === "neighbours") {
  const nodes = await Promise.all(Array.from({ length: neighbours }, () => createNode(options)));
  print(nodes.map((node) => node.invite()).join(" "));
}
if (role === "serve") {
  const node = await createNode(options);
  node.functions.serve(Greet, (name) => `hello ${name}`);
  await condition(node.connections, (open) => open.size >= neighbours);
  print("connected");
}
if (role === "call") {
  // The server cannot dial this node, so the call needs the server's relay.
  const node = await createNode({ ...options, listen: [] });
  print(await node.functions.call(Greet, "you", { timeoutMs: 60_000 }));
}
