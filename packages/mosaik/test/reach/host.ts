// A node without options but the network's name, its secret and a seed. Prints lines of JSON.
//   node host.ts seed | serve SEED | ask SEED | crowd SEED
import { condition, type PeerId } from "@mosaik/primitives";
import { z } from "zod";
import {
  createNode,
  defineCustomMachine,
  defineFunction,
  defineStream,
  parseGroupKey,
} from "../../src/index.ts";

const Greetings = defineStream<string>("greetings");
const Greet = defineFunction("greet", { input: z.string(), output: z.string() });
const machine = defineCustomMachine("nothing", {
  create: () => ({ snapshot: () => [], restore: () => {} }),
  apply: {},
});

const [role = "seed", ...seeds] = process.argv.slice(2);
const secret = "d7a2ae7e412253728c0c5f8440269682";
const start = () => createNode({ network: "reach", secret, seeds, tags: [role] });
const node = await start();
const key = parseGroupKey(process.env["GROUP_KEY"] ?? "");
const print = (facts: object): void => void process.stdout.write(`${JSON.stringify(facts)}\n`);

async function serve(): Promise<void> {
  node.functions.serve(Greet, (name) => `hello ${name}`);
  await node.groups.join(machine, { key, founders: 2, storage: "memory" });
  const producer = node.streams.produce(Greetings);
  setInterval(() => void producer.trySend("hello"), 100);
}

/** Prints when each kind of exchange with the node that serves has worked, and when there is a direct connection. */
async function ask(): Promise<void> {
  const from = performance.now();
  const report = (kind: string) => (): void =>
    print({ kind, ms: Math.round(performance.now() - from) });
  const direct = async (): Promise<void> => {
    const { discovery, connections } = node;
    const server = (): PeerId | undefined =>
      [...discovery.catalog.value.peers.values()].find(({ tags }) => tags.has("serve"))?.peer;
    await condition(discovery.catalog, () => server() !== undefined);
    const peer = server() ?? node.peer;
    await condition(
      connections,
      (open) => open.get(peer)?.address.includes("p2p-circuit") === false,
    );
  };
  const stream = async (): Promise<void> => {
    for await (const _ of node.streams.consume(Greetings)) return;
  };
  const group = async (): Promise<void> => {
    await (await node.groups.join(machine, { key, founders: 2, storage: "memory" })).when.online();
  };
  await Promise.all([
    stream().then(report("stream")),
    node.functions.call(Greet, "you", { timeoutMs: 60_000 }).then(report("call")),
    group().then(report("group")),
    direct().then(report("direct")),
  ]);
}

/** Prints for each of seven consumers when it has received something. */
async function crowd(): Promise<void> {
  const from = performance.now();
  const others = await Promise.all(Array.from({ length: 6 }, start));
  const receive = async ({ streams }: typeof node): Promise<void> => {
    for await (const _ of streams.consume(Greetings)) {
      return print({ kind: "received", ms: Math.round(performance.now() - from) });
    }
  };
  await Promise.all([node, ...others].map(receive));
}

print({ kind: "started", addresses: node.addresses, invite: node.invite() });
if (role === "serve") await serve();
if (role === "ask") await ask();
if (role === "crowd") await crowd();
