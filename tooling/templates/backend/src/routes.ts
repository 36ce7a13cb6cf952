import { httpInstrumentationMiddleware } from "@hono/otel";
import { Hono } from "hono";
import { bodyLimit } from "hono/body-limit";
import { HTTPException } from "hono/http-exception";
import { isMosaikError, type Node } from "mosaik";
import type { Logger } from "pino";
import { z } from "zod";
import { Item, type Order, Orders, Quote, Shipments } from "./definitions.ts";

/** The routes of the HTTP API. */
export async function createRoutes(node: Node, log: Logger): Promise<Hono> {
  const orders = await node.open(Orders);
  const app = new Hono();
  app.use(httpInstrumentationMiddleware(), bodyLimit({ maxSize: 16_384 }));

  // The client chooses the id, so it can repeat a request without ordering twice.
  app.put("/orders/:id{[\\w-]{1,64}}", async (c) => {
    const orderId = c.req.param("id");
    const { data: item, error } = Item.safeParse(await c.req.json().catch(() => undefined));
    if (error) return c.json({ error: z.prettifyError(error) }, 400);
    const cents = await node.functions.call(Quote, item);

    // The order and its job are stored together or not at all.
    const order = await node.transaction(async (tx) => {
      const existing = await tx.open(Orders).get(orderId);
      if (existing) return existing;
      const accepted: Order = { ...item, cents, state: "accepted" };
      await tx.open(Orders).set(orderId, accepted);
      await tx.open(Shipments).add({ orderId });
      return accepted;
    });
    const isSame = order.sku === item.sku && order.quantity === item.quantity;
    return isSame ? c.json(order, 202) : c.json({ error: "another order has this id" }, 409);
  });

  app.get("/orders/:id{[\\w-]{1,64}}", async (c) => {
    const order = await orders.get(c.req.param("id"));
    return order ? c.json(order) : c.json({ error: "there is no such order" }, 404);
  });

  app.onError((error, c) => {
    if (error instanceof HTTPException) return error.getResponse();
    if (Quote.isError(error, "UnknownSku")) return c.json({ error: "there is no such sku" }, 422);
    log.error({ err: error, method: c.req.method, path: c.req.path }, "a request failed");
    // Both routes are idempotent, so a client may also retry after an unknown outcome.
    const isTemporary =
      isMosaikError(error) && (error.retryable || error.code === "UNKNOWN_OUTCOME");
    return isTemporary ? c.json({ error: "try again" }, 503) : c.json({ error: "internal" }, 500);
  });
  return app;
}
