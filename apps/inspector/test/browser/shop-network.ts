// A shop in a process of its own: three data nodes, three web servers and three workers. It writes a line with the
// address of a data node once all of them run.

import {
  createNode,
  defineEventLog,
  defineMap,
  defineQueue,
  defineTopic,
  type Node,
  type NodeOptions,
} from "mosaik";
import { z } from "zod";

const schema = z.number();
const Orders = defineQueue("orders", { schema });
const Emails = defineQueue("emails", { schema });
const Payments = defineEventLog("payments", { schema });
const Carts = defineMap("carts", { schema });
const Shipped = defineTopic("shipped", { schema });

const seeds: string[] = [];

async function start(name: string, options: Partial<NodeOptions> = {}): Promise<Node> {
  const node = await createNode({
    network: "shop",
    listen: ["127.0.0.1:0"],
    seeds: [...seeds],
    tags: [`name=${name}`],
    ...options,
  });
  if (seeds.length === 0) seeds.push(...node.addresses);
  return node;
}

for (const name of ["db-1", "db-2", "db-3"]) await start(name, { data: "memory", founders: 3 });

for (const name of ["worker-1", "worker-2"]) {
  const node = await start(name);
  const [emails, payments] = [await node.open(Emails), await node.open(Payments)];
  (await node.open(Orders)).work(async (order) => {
    await payments.append(order);
    await emails.add(order);
    await node.topics.publish(Shipped, "order", order);
  });
}

const mailer = await start("mailer-1");
(await mailer.open(Emails)).work(() => {});
(await mailer.open(Payments)).work("receipts", () => {});

for (const name of ["web-1", "web-2", "web-3"]) {
  const node = await start(name);
  const [orders, carts] = [await node.open(Orders), await node.open(Carts)];
  void (async () => {
    for await (const _ of await node.topics.subscribe(Shipped, "order"));
  })();
  // On a busy machine a request may time out, which the next one makes up for.
  setInterval(() => Promise.all([carts.set(name, 1), orders.add(1)]).catch(() => {}), 700);
}

process.stdout.write(`${seeds[0]}\n`);
