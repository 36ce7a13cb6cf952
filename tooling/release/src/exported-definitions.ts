// A module as applications have it: it exports values whose types are inferred. With `declaration: true`, the compiler
// must name each of these types through `mosaik`, since pnpm hides the packages that declare them.
import {
  createGroupKey,
  createNode,
  defineCell,
  defineCollections,
  defineFunction,
  defineList,
  defineMachine,
  defineMap,
  defineOnce,
  definePriorityQueue,
  defineQueue,
  defineSet,
  defineStream,
  defineView,
  itemsOf,
  lanTimings,
} from "mosaik";
import { jwtTickets } from "mosaik/tickets";
import { defineZone, zones } from "mosaik/zones";
import { z } from "zod";

const numbers = { durability: "memory", schema: z.number() } as const;

export const Prices = defineMap("prices", {
  ...numbers,
  updates: { raise: (price = 0, by: number) => price + by },
});
export const Stock = defineMap("stock", numbers);
export const Tags = defineSet("tags", numbers);
export const Log = defineList("log", numbers);
export const Limit = defineCell("limit", numbers);
export const Owner = defineOnce("owner", numbers);
export const Ranking = definePriorityQueue("ranking", numbers);
export const Mails = defineQueue("mails", numbers);
export const Shop = defineCollections("shop", {
  durability: "memory",
  collections: { stock: Stock, log: Log },
});
export const Sales = defineStream("sales", { schema: z.object({ cents: z.number() }) });
export const Total = defineView("total", {
  from: Sales,
  initial: () => 0,
  reduce: (total, { cents }) => total + cents,
});
export const Search = defineFunction("search", {
  input: z.string(),
  output: itemsOf(z.string()),
  errors: { TOO_SHORT: z.object({ minimum: z.number() }) },
});
export const Double = defineFunction<number, number>("double");
export const Echo = defineMachine("echo", {
  create: () => ({
    apply: (command: number) => command,
    query: (query: string) => query,
    snapshot: () => [],
    restore: () => {},
  }),
});
export const staff = jwtTickets({ issuer: "0".repeat(64), class: "staff" });
export const Office = defineZone("office", { join: staff });
export const timings = lanTimings;

export async function start() {
  const key = createGroupKey();
  const node = await createNode({ network: "shop", services: { zones: zones() } });
  const mails = await node.collections.writer(Mails, { key });
  const prices = await node.collections.writer(Prices, { key });
  const group = await node.groups.join({ key, machine: Echo });
  const producer = node.streams.produce(Sales);
  return {
    key,
    node,
    services: { ...node },
    status: node.status.value,
    peers: node.discovery.catalog.value,
    events: node.discovery.events(),
    producer,
    sent: await producer.send({ cents: 1 }),
    consumer: node.streams.consume(Sales),
    retained: await node.history.retain(Sales),
    history: node.history.consume(Sales),
    deliveries: node.history.consume(Sales).deliveries(),
    view: node.views.fold(Total),
    served: node.functions.serve(Double, (number) => 2 * number),
    call: node.functions.call,
    group,
    answer: await group.query("?"),
    prices,
    read: await prices.read(),
    changes: prices.watch(),
    shop: await node.collections.writer(Shop, { key }),
    mails,
    job: await mails.add(1),
    jobs: mails.watch(),
    worker: mails.work(() => {}),
    zone: await node.zones.join(Office),
  };
}
