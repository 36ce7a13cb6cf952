// The program that every project in this folder runs. It touches each part of mosaik that is loaded
// on first use, because those are the parts that bundlers and test runners break.
import { AsyncLocalStorage } from "node:async_hooks";
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  createGroupKey,
  createNode,
  defineCustomMachine,
  defineFunction,
  defineMap,
  defineQueue,
  defineStream,
  MosaikError,
} from "mosaik";
import { serveHealth } from "mosaik/operations";
import { z } from "zod";

const Upload = z.object({ at: z.date(), data: z.instanceof(Buffer), tags: z.set(z.string()) });
const Echo = defineFunction("echo", { input: Upload, output: Upload });
const Tenant = defineFunction("tenant", { input: z.null(), output: z.string().optional() });
const Words = defineStream("words", { schema: z.object({ word: z.string() }) });
const Stock = defineMap("stock", { schema: z.number() });
const Doubles = defineQueue("doubles", { schema: z.number() });

const answering = (answer: number) => ({
  create: () => ({ snapshot: () => [], restore: () => {} }),
  apply: { ask: () => answer },
  query: { answer: () => answer },
});
const First = defineCustomMachine("answer", answering(1));
const Second = defineCustomMachine("answer", {
  ...answering(2),
  version: 2,
  previous: First,
  migrate: () => [],
});

/** Starts three nodes, uses them, and describes what arrived. */
export async function runScenario(): Promise<string> {
  const dir = await mkdtemp(join(tmpdir(), "mosaik-scenario-"));
  const network = `loading-${process.pid}`;
  const server = await createNode({
    network,
    dir,
    mdns: true,
    listen: ["127.0.0.1:0", "/ip4/127.0.0.1/tcp/0/ws"],
  });
  // One client has no seed and finds the server by mDNS, and the other dials a WebSocket.
  const byMdns = await createNode({ network });
  const byWebSocket = await createNode({
    network,
    listen: [],
    seeds: server.addresses.filter((address) => address.includes("/ws")),
  });
  const health = await serveHealth(server, { listen: "127.0.0.1:0" });
  try {
    server.functions.serve(Echo, (upload) => upload);
    const upload = { at: new Date(0), data: Buffer.from("bytes"), tags: new Set(["tag"]) };
    const { at, data, tags } = await byMdns.functions.call(Echo, upload, { timeoutMs: 60_000 });

    // A bundler must not drop the code that gives handlers an empty context.
    const tenant = new AsyncLocalStorage<string>();
    server.functions.serve(Tenant, () => tenant.getStore());
    const seen = await tenant.run("red", () => server.functions.call(Tenant, null));
    if (seen !== undefined) throw new Error(`the handler ran in the context of ${seen}`);

    const words = byWebSocket.streams.consume(Words);
    await server.streams.produce(Words).send({ word: "hello" });
    const item = await words.receive({ timeoutMs: 60_000 });

    const stock = await byWebSocket.open(Stock);
    await server.transaction((tx) => tx.open(Stock).set("nails", 7));

    const doubles = await server.open(Doubles);
    doubles.workInThreads(new URL("data:text/javascript,export default (n) => 2 * n"));
    const double = await doubles.waitFor(await doubles.add(4));
    if (double !== 8) throw new Error(`a handler in a thread has returned ${double}`);

    // The member of a group is loaded on first use, and must understand the versions of a machine.
    const key = createGroupKey();
    const old = await server.groups.join(First, { key, founders: 1 });
    await old.execute("ask");
    await old.close();
    const group = await server.groups.join(Second, { key, founders: 1 });
    const giveUpAt = Date.now() + 60_000;
    while ((await group.query("answer")).value !== 2) {
      if (Date.now() > giveUpAt)
        throw new Error("the group has not switched to the second version");
      await new Promise((resolve) => setTimeout(resolve, 50));
    }

    // This error comes from code that is loaded on first use.
    const refusal = await createNode({ network, dir }).catch((error: unknown) => error);
    if (!(refusal instanceof MosaikError))
      throw new Error(`expected a MosaikError, got ${refusal}`);

    const nails = await stock.get("nails");

    // Closing takes a checkpoint, which a thread writes. If that failed, the node would only warn.
    await server.close();
    const files = await readdir(join(dir, "groups"), { recursive: true });
    if (!files.some((file) => file.endsWith("state-1")))
      throw new Error("the data node has not written its database");
    const again = await createNode({ network, dir });
    const stored = await (await again.open(Stock)).get("nails").finally(() => again.close());
    if (stored !== nails) throw new Error(`after a restart there are ${stored} nails`);

    return `${at.getUTCFullYear()} ${data.toString()} ${tags.has("tag")} ${item?.word} ${nails}`;
  } finally {
    await health.close();
    await Promise.all([byWebSocket.close(), byMdns.close(), server.close()]);
    await rm(dir, { recursive: true });
  }
}
