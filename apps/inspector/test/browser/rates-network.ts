// Two nodes with known flows: 20 calls a second, of which every twentieth throws, and a stream of one item in ten
// seconds. It writes a line with its seeds. It answers the line `count` with its own counts, and `stop` likewise, once
// the calls have ended.

import { createInterface } from "node:readline";
import { silentLogger } from "@mosaik/primitives";
import { createNode, defineFunction, defineStream } from "mosaik";
import { z } from "zod";

const Quote = defineFunction("quote", { input: z.number(), output: z.number() });
const Rare = defineStream("rare", { schema: z.number() });

const options = { network: "rates", listen: ["127.0.0.1:0"], log: silentLogger };
const server = await createNode({ ...options, tags: ["server", "name=server"] });
const client = await createNode({
  ...options,
  tags: ["client", "name=client"],
  seeds: [server.invite()],
});

const counts = { calls: 0, failed: 0 };
server.functions.serve(Quote, (number) => {
  if (++counts.calls % 20 !== 0) return number;
  counts.failed++;
  throw new Error("no price");
});
await client.functions.call(Quote, 0);

const startedAt = performance.now();
const pending = new Set<Promise<unknown>>();
let started = 0;
// A late timer makes up for the calls that it has missed, so that a busy machine has the same rate.
const calling = setInterval(() => {
  for (; started < (performance.now() - startedAt) / 50; started++) {
    const call = client.functions.call(Quote, started).catch(() => {});
    pending.add(call);
    void call.then(() => pending.delete(call));
  }
}, 50);

const rare = server.streams.produce(Rare);
setInterval(() => rare.trySend(1), 10_000);
void (async () => {
  for await (const _ of client.streams.consume(Rare));
})();

process.stdout.write(`${JSON.stringify({ seeds: server.addresses })}\n`);
for await (const line of createInterface(process.stdin)) {
  if (line === "stop") {
    clearInterval(calling);
    await Promise.all(pending);
  }
  const seconds = (performance.now() - startedAt) / 1_000;
  process.stdout.write(`${JSON.stringify({ ...counts, seconds })}\n`);
}
