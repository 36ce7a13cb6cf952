// A network in a process of its own, for pages to look into: a seed, sensors, aggregators that agree
// on a ledger and keep the shared data, a recorder, a reader that is too slow. It writes a line with its seeds
// once all is well; then it obeys lines: `close <name>` and `start <name>`.

import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { isMosaikError } from "@mosaik/primitives";
import { ed25519 } from "@mosaik/primitives/system";
import type { CollectionDefinition } from "@mosaik/store";
import {
  createGroupKey,
  createNode,
  defineFunction,
  defineMachine,
  defineMap,
  defineQueue,
  defineStream,
  type Node,
} from "mosaik";
import { memoryStorage } from "mosaik/advanced";
import { z } from "zod";

const Readings = defineStream("readings", {
  schema: z.object({ n: z.number(), celsius: z.number() }),
});
const Summaries = defineStream("summaries", { schema: z.object({ mean: z.number() }) });
const Latest = defineMap("latest", {
  schema: z.number(),
});
const Forecast = defineFunction("weather.forecast", {
  input: z.number(),
  output: z.number(),
  errors: { TooFar: z.object({ days: z.number() }) },
});
const Repairs = defineQueue("repairs", { schema: z.string(), retry: { attempts: 1 } });
const Ledger = defineMachine("ledger", {
  commands: { add: z.number() },
  initial: () => ({ total: 0 }),
  apply: { add: (state, amount) => (state.total += amount) },
  query: { total: (state) => state.total },
});

const network = process.argv[2] ?? "weather";
const authorityKey = crypto.getRandomValues(new Uint8Array(32));
const authorities = [ed25519.identity(authorityKey).peer];
const key = createGroupKey();
const options = { key, founders: 3 } as const;
const nodes = new Map<string, Node>();
const roleOf = (name: string): string => name.replace(/-\d+$/, "");
const ofRole = (role: string) => (peer: { readonly tags: ReadonlySet<string> }) =>
  peer.tags.has(role);

async function start(name: string): Promise<void> {
  const [seed] = nodes.values();
  const node = await createNode({
    network,
    tags: [roleOf(name), `name=${name}`],
    listen: ["127.0.0.1:0"],
    seeds: seed === undefined ? [] : [seed.invite()],
    authorities,
    ...(roleOf(name) === "aggregator" && { data: "memory", founders: 3 }),
  });
  nodes.set(name, node);
  await work[roleOf(name)]?.(node, name);
}

const work: Readonly<Record<string, (node: Node, name: string) => Promise<void>>> = {
  async sensor(node) {
    const out = node.streams.produce(Readings, {
      lag: { policy: "drop-oldest", maxItems: 32 },
    });
    let n = 0;
    every(node, 100, () => {
      out.trySend({ n: n++, celsius: 20 + Math.sin(n / 20) });
      if (n % 7 === 0) node.functions.call(Forecast, n).catch(() => {}); // some fail, see below
    });
  },
  async aggregator(node, name) {
    const out = node.streams.produce(Summaries);
    const group = await node.groups.join(Ledger, { ...options, storage: memoryStorage() });
    const latest = await open(node, Latest);
    void node.lead("compactor", () => {});
    const callers = new Set<string>(); // the first call of each fails: one that starts again has failures too
    node.functions.serve(Forecast, async (days, { caller }) => {
      if (!callers.has(caller.peer)) {
        callers.add(caller.peer);
        throw new Error("this forecast is not implemented");
      }
      if (days % 20 > 15) throw Forecast.error("TooFar", { days });
      await sleep(days % 20);
      return 20;
    });
    let [sum, count] = [0, 0];
    void each(node.streams.consume(Readings), ({ celsius }) => {
      sum += celsius;
      count += 1;
    });
    every(node, 500, () => {
      if (count === 0) return;
      out.trySend({ mean: sum / count });
      group.execute("add", count).catch(() => {});
      latest.set(name, Math.round((100 * sum) / count) / 100).catch(() => {});
      [sum, count] = [0, 0];
    });
  },
  async recorder(node) {
    const repairs = await open(node, Repairs);
    repairs.work(() => {
      throw new Error("the paint is empty");
    });
    await repairs.add("the fence", { id: "fence" });
    void each(node.streams.consume(Summaries), () => {});
    node.streams.work(Readings, "climate", () => {});
    await (await open(node, Latest)).replica();
    node.schedule("cleanup", "0 3 * * *", () => {}, { timeZone: "Europe/Berlin" }).catch(() => {});
  },
  async "slow-reader"(node) {
    const filter = { celsius: { $gt: 0 } };
    const readings = node.streams.consume(Readings, { peers: ofRole("sensor"), filter });
    void each(readings, () => sleep(1_000));
  },
};

/** Opens a collection. On a busy machine the data nodes may need longer to start than one call waits. */
async function open<Handle>(node: Node, definition: CollectionDefinition<Handle>): Promise<Handle> {
  for (;;) {
    try {
      return await node.open(definition);
    } catch (error) {
      if (!isMosaikError(error) || !error.retryable) throw error;
    }
  }
}

function every(node: Node, ms: number, act: () => void): void {
  const timer = setInterval(() => (node.addresses.length > 0 ? act() : clearInterval(timer)), ms);
}

async function each<Item>(items: AsyncIterable<Item>, act: (item: Item) => unknown): Promise<void> {
  for await (const item of items) await act(item);
}

const cast = [...numbered("sensor", 3), ...numbered("aggregator", 3), "recorder", "slow-reader"];
await start("seed");
await Promise.all(cast.map(start));
const all = [...nodes.values()];
await Promise.all(all.map((node) => node.discovery.when.discovered({ atLeast: all.length - 1 })));
const names = Object.fromEntries([...nodes].map(([name, { peer }]) => [name, peer]));
const seeds = nodes.get("seed")?.addresses ?? [];
process.stdout.write(`${JSON.stringify({ seeds, authorityKey: [...authorityKey], names })}\n`);

function numbered(role: string, count: number): string[] {
  return Array.from({ length: count }, (_, at) => `${role}-${at + 1}`);
}

const lines = createInterface(process.stdin);
lines.on("line", (line) => void obey(line.split(" ")));
lines.on("close", () => process.exit()); // ends with the process that started it

async function obey([verb = "", name = ""]: readonly string[]): Promise<void> {
  if (verb === "start") await start(name);
  else if (verb === "close") {
    await nodes.get(name)?.close();
    nodes.delete(name);
  }
  process.stdout.write(`${verb} ${name}\n`);
}
