import {
  defineEventLog,
  defineFunction,
  defineMap,
  defineQueue,
  defineStream,
  itemsOf,
  type Node,
  PermanentError,
} from "mosaik";
import { z } from "zod";

// The application that the tests expose. `mosaik gateway` imports this file too.

const Order = z.object({
  lines: z.array(z.object({ sku: z.string().min(1), count: z.int().min(1).max(99) })).max(20),
  deliverAt: z.date().optional(),
});

export const Quote = defineFunction("orders.quote", {
  input: Order,
  output: z.object({ cents: z.int(), deliverAt: z.date().optional() }),
  errors: { SOLD_OUT: z.object({ sku: z.string() }) },
});
export const Count = defineFunction("count", {
  input: z.int().min(0).max(5),
  output: itemsOf(z.int()),
});
const Sum = defineFunction("sum", { input: itemsOf(z.int().min(0).max(1_000)), output: z.int() });
export const Mails = defineQueue("mails", {
  schema: z.object({ to: z.string() }),
  result: z.string(),
});
export const Stock = defineMap("stock", { schema: z.object({ count: z.int().min(0) }) });
const Shelves = defineMap("shelves", { key: z.tuple([z.string(), z.int()]), schema: z.string() });
export const Prices = defineStream("prices", {
  schema: z.object({ sku: z.string(), cents: z.int() }),
});
export const Sales = defineEventLog("sales", { schema: z.object({ sku: z.string() }) });

export const functions = [Quote, Count, Sum];
export const queues = [Mails];
export const maps = [Stock, Shelves];
export const eventLogs = [Sales];
export const streams = [Prices];

/** Serves the functions of the shop, and runs its jobs. */
export async function runShop(node: Pick<Node, "functions" | "open">): Promise<void> {
  node.functions.serve(Quote, ({ lines, deliverAt }) => {
    if (lines.some(({ sku }) => sku === "unicorn"))
      throw Quote.error("SOLD_OUT", { sku: "unicorn" });
    return { cents: lines.reduce((sum, { count }) => sum + count * 100, 0), deliverAt };
  });
  node.functions.serve(Count, async function* (last) {
    for (let number = 1; number <= last; number++) yield number;
  });
  node.functions.serve(Sum, async (items) => {
    let sum = 0;
    for await (const item of items) sum += item;
    return sum;
  });
  (await node.open(Mails)).work(({ to }) => {
    if (to === "nobody") throw new PermanentError("the password is hunter2");
    return `sent to ${to}`;
  });
}
