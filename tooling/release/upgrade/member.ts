// A member of the cluster that is upgraded, written like a user's program: it is copied beside the packages
// of each release, so it uses only what all of them have. It writes to everything until SIGTERM.
import {
  createNode,
  defineCell,
  defineList,
  defineMachine,
  defineMap,
  definePriorityQueue,
  defineSet,
  defineStream,
  defineView,
  lanTimings,
  parseGroupKey,
} from "mosaik";
import { z } from "zod";

/** Arguments of a member. */
export interface MemberInit {
  readonly name: string;
  readonly dir: string;
  readonly port: number;
  readonly seeds: readonly string[];
  readonly secret: string;
  readonly groupKey: string;
  /** Time between two writes to a collection, and between two items, ms. */
  readonly pauseMs: number;
}

/** A message from a member to the cluster. Times are those of the machine, ms. */
export type Notice =
  /** `isSettled`: all groups can do without another member. `level`: the feature level of the machine's group. */
  | { readonly kind: "status"; readonly isSettled: boolean; readonly level: number }
  | { readonly kind: "written"; readonly to: string; readonly number: number; readonly at: number }
  | {
      readonly kind: "received";
      readonly from: string;
      readonly number: number;
      readonly at: number;
    }
  /** Content of each collection, as `writer:number`; a text if it cannot be read. */
  | {
      readonly kind: "contents";
      readonly collections: Readonly<Record<string, readonly string[]>> | string;
    };

const value = z.string();
const Items = defineMap("map", { schema: z.number() });
const Members = defineSet("set", { schema: value });
const Log = defineList("list", { schema: value });
const Ranking = definePriorityQueue("queue", { schema: z.number() });
const Last = defineCell("cell", { schema: z.record(z.string(), z.number()) });
const Written = defineMachine("written", {
  commands: { write: value },
  create: () => {
    const written = new Set<string>();
    return {
      written,
      snapshot: () => [new TextEncoder().encode(JSON.stringify([...written]))],
      restore: (chunk: Uint8Array) => {
        for (const item of JSON.parse(new TextDecoder().decode(chunk))) written.add(item);
      },
    };
  },
  apply: { write: ({ written }, item) => void written.add(item) },
  query: { all: ({ written }) => [...written] },
});
const Tick = defineStream("tick", {
  schema: z.object({ from: z.string(), number: z.number() }),
});
const Ticks = defineView("ticks", {
  from: Tick,
  acceptPartial: true,
  key: ({ from }) => from,
  initial: () => 0,
  reduce: (_, { number }) => number,
});

const init: MemberInit = JSON.parse(process.argv[2] ?? "{}");
const { name, dir, port, seeds, secret, pauseMs } = init;
const say = (notice: Notice): void => void process.send?.(notice);
const now = (): number => performance.timeOrigin + performance.now();
process.on("disconnect", () => process.exit(1));

const key = parseGroupKey(init.groupKey);

const node = await createNode({
  network: "upgraded",
  secret,
  dir,
  founders: 3,
  listen: [`127.0.0.1:${port}`],
  seeds,
});
const ticks = node.streams.produce(Tick);
const heard = node.streams.consume(Tick, { own: false });
const view = node.views.fold(Ticks);
const written = await node.groups.join(Written, { key, founders: 3, timings: lanTimings });
await node.dataNode?.when.ready();
const [map, set, list, queue, cell] = await Promise.all([
  node.open(Items),
  node.open(Members),
  node.open(Log),
  node.open(Ranking),
  node.open(Last),
]);
// As a readiness probe does.
setInterval(() => {
  const isSettled = node.groups.settled && node.dataNode?.settled === true;
  say({ kind: "status", isSettled, level: written.status.value.version });
}, 20);

const ending = new AbortController();
const { signal } = ending;
const write: Record<string, (item: string, number: number) => Promise<unknown>> = {
  map: (item, number) => map.set(item, number),
  set: (item) => set.add(item),
  list: (item) => list.push(item),
  queue: (item, number) => queue.set(item, number, { priority: number }),
  cell: (_, number) =>
    node.transaction(async (tx) => {
      const last = tx.open(Last);
      await last.set({ ...(await last.get()), [name]: number });
    }),
  machine: (item) => written.execute("write", item),
};
const writing = [...Object.keys(write).map(writeTo), tick()];
void receive();

process.on("message", async () => {
  say({ kind: "contents", collections: await contents().catch(String) });
});
process.once("SIGTERM", async () => {
  ending.abort();
  await Promise.all(writing);
  await node.close();
  process.exit(0);
});

/** Writes 1, 2, 3, … A number whose write failed may or may not be there, and is not written again. */
async function writeTo(to: string): Promise<void> {
  const first = Date.now(); // later than all numbers of an earlier process
  for (let number = first; !signal.aborted; number++) {
    try {
      await write[to]?.(`${name}:${number}`, number);
      say({ kind: "written", to, number, at: now() });
    } catch (error) {
      console.error(new Date().toISOString(), name, to, number, String(error));
    }
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
}

async function tick(): Promise<void> {
  for (let number = Date.now(); !signal.aborted; number++) {
    ticks.trySend({ from: name, number });
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
}

async function receive(): Promise<void> {
  for await (const { from, number } of heard) say({ kind: "received", from, number, at: now() });
}

async function all<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const found: Item[] = [];
  for await (const item of items) found.push(item);
  return found;
}

async function contents(): Promise<Record<string, string[]>> {
  return {
    map: await all(map.keys()),
    set: await all(set.values()),
    list: await all(list.values()),
    queue: (await all(queue.entries())).map(({ key: item }) => item),
    cell: Object.entries((await cell.get()) ?? {}).map(([writer, last]) => `${writer}:${last}`),
    machine: (await written.query("all", undefined, { consistency: "strong" })).value,
    view: [...view.entries()].map(([from, last]) => `${from}:${last}`),
  };
}
