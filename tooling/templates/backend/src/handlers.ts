import type { Node } from "mosaik";
import { type Order, Orders, Quote, Shipments } from "./definitions.ts";

/** Hands an order to the carrier. A job runs at least once, so pass the id on as an idempotency key. */
export type Ship = (orderId: string, order: Order, signal: AbortSignal) => Promise<void>;

const prices = new Map([
  ["nail", 3],
  ["hammer", 1_200],
]);

/** Answers calls and runs jobs until the node closes. */
export async function startHandlers(node: Node, ship: Ship): Promise<void> {
  node.functions.serve(Quote, ({ sku, quantity }) => {
    const cents = prices.get(sku);
    if (cents === undefined) throw Quote.error("UnknownSku", { sku });
    return cents * quantity;
  });

  const orders = await node.open(Orders);
  const shipments = await node.open(Shipments);
  shipments.work(
    async ({ orderId }, run) => {
      const order = await orders.get(orderId);
      if (order?.state !== "accepted") return; // an earlier run has shipped it
      await ship(orderId, order, run.signal);
      // This commits only while the run still holds its job.
      await run.transaction(async (tx) => {
        await tx.open(Orders).update(orderId, (latest) => ({ ...latest, state: "shipped" }));
      });
    },
    { concurrency: 16 },
  );
}
