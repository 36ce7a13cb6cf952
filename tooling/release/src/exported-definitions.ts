// A module as applications have it: it exports values whose types are inferred. With `declaration: true`, the compiler
// must name each of these types through `mosaik`, since pnpm hides the packages that declare them.
import {
  createGroupKey,
  createNode,
  defineCell,
  defineCustomMachine,
  defineEventLog,
  defineFunction,
  defineList,
  defineMachine,
  defineMap,
  defineOnce,
  definePriorityQueue,
  defineQueue,
  defineSet,
  defineStream,
  defineTopic,
  defineView,
  itemsOf,
  lanTimings,
  pattern,
} from "mosaik";
import { jwtTickets } from "mosaik/tickets";
import { defineZone, zones } from "mosaik/zones";
import { z } from "zod";

const numbers = { schema: z.number() };

export const Prices = defineMap("prices", numbers);
export const Stock = defineMap("stock", numbers);
export const Tags = defineSet("tags", numbers);
export const Log = defineList("log", numbers);
export const Limit = defineCell("limit", numbers);
export const Owner = defineOnce("owner", numbers);
export const Ranking = definePriorityQueue("ranking", numbers);
export const Mails = defineQueue("mails", numbers);
export const Sales = defineStream("sales", { schema: z.object({ cents: z.number() }) });
export const Orders = defineEventLog("orders", numbers);
export const Chat = defineTopic("chat", numbers);
export const Total = defineView("total", {
  from: Sales,
  acceptPartial: true,
  initial: () => 0,
  reduce: (total, { cents }) => total + cents,
});
export const Search = defineFunction("search", {
  input: z.string(),
  output: itemsOf(z.string()),
  errors: { TOO_SHORT: z.object({ minimum: z.number() }) },
});
export const Double = defineFunction<number, number>("double");
export const Counter = defineMachine("counter", {
  commands: { add: z.number() },
  initial: () => ({ total: 0 }),
  apply: { add: (state, amount) => (state.total += amount) },
  query: { total: (state) => state.total },
});
export const CounterWithReset = defineMachine("counter", {
  version: 2,
  previous: Counter,
  initial: Counter.initial,
  commands: Counter.commands,
  apply: { ...Counter.apply, reset: (state, _input, { position }) => (state.total = position) },
  query: Counter.query,
});
export const Idle = defineMachine("idle", { initial: () => ({}), apply: {} });
export const Echo = defineCustomMachine("echo", {
  create: () => ({ snapshot: () => [], restore: () => {} }),
  apply: { echo: (_state, input: number) => input },
  query: { echo: (_state, input: string) => input },
});
export const staff = jwtTickets({ issuer: "0".repeat(64), class: "staff" });
export const Office = defineZone("office", { join: staff });
export const timings = lanTimings;

export async function start() {
  const key = createGroupKey();
  const node = await createNode({ network: "shop", services: { zones: zones() } });
  const mails = await node.open(Mails);
  const prices = await node.open(Prices);
  const group = await node.groups.join(Echo, { key, storage: "memory" });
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
    subscription: await node.topics.subscribe(Chat, pattern`>`),
    deliveries: node.streams.consume(Sales, { start: "initial-state" }).deliveries(),
    view: node.views.fold(Total, { producers: "one" }),
    served: node.functions.serve(Double, (number) => 2 * number),
    call: node.functions.call,
    group,
    answer: await group.query("echo", "?"),
    results: await group.executeMany([["echo", 1]]),
    prices,
    orders: await node.open(Orders),
    orderEvents: (await node.open(Orders)).read(),
    billing: (await node.open(Orders)).consumerGroup("billing"),
    replica: await prices.replica(),
    changes: prices.watch(),
    tags: await node.open(Tags),
    log: await node.open(Log),
    limit: await node.open(Limit),
    owner: await node.open(Owner),
    ranking: await node.open(Ranking),
    inTransaction: await node.transaction((tx) => ({
      stock: tx.open(Stock),
      mails: tx.open(Mails),
    })),
    collections: await node.data.list(),
    lock: await node.lock("shop"),
    schedules: node.schedule.list(),
    dataNode: node.dataNode,
    mails,
    job: await mails.add(1),
    jobs: mails.watch(),
    worker: mails.work(() => {}),
    zone: await node.zones.join(Office),
  };
}
