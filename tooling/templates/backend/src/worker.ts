import { setTimeout } from "node:timers/promises";
import { startHandlers } from "./handlers.ts";
import { startService } from "./service.ts";

await startService("worker", (node, log) =>
  startHandlers(node, async (orderId, order, signal) => {
    await setTimeout(200, undefined, { signal }); // Call your carrier here.
    log.info({ orderId, sku: order.sku }, "shipped");
  }),
);
