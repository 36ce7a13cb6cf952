// What the API and the workers share. The data nodes store only bytes, and need none of this.
import { defineFunction, defineMap, defineQueue } from "mosaik";
import { z } from "zod";

export const Item = z.object({ sku: z.string().max(64), quantity: z.int().min(1).max(100) });

const Order = Item.extend({ cents: z.int(), state: z.enum(["accepted", "shipped"]) });
export type Order = z.infer<typeof Order>;

/** The orders, by their id. */
export const Orders = defineMap("orders", { schema: Order });

/** The price of an item, in cents. */
export const Quote = defineFunction("quote", {
  input: Item,
  output: z.int(),
  errors: { UnknownSku: z.object({ sku: z.string() }) },
  idempotent: true, // so if a worker dies during a call, the call goes to another worker
});

/** One job for each order that has to be shipped. */
export const Shipments = defineQueue("shipments", {
  schema: z.object({ orderId: z.string() }),
  timeoutMs: 20_000,
});
