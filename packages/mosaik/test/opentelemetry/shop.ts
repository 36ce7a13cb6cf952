// One process of a shop: `api`, `orders` or `worker`. The SDK reads its settings from the environment.
import { once } from "node:events";
import { createServer } from "node:http";
import { createRequire } from "node:module";
import type { AddressInfo } from "node:net";
import { OTLPTraceExporter } from "@opentelemetry/exporter-trace-otlp-http";
import { HttpInstrumentation } from "@opentelemetry/instrumentation-http";
import { NodeSDK } from "@opentelemetry/sdk-node";
import { z } from "zod";
import {
  createNode,
  defineFunction,
  defineMap,
  defineQueue,
  defineStream,
} from "../../src/index.ts";
import { openTelemetry } from "../../src/opentelemetry.ts";

const sdk = new NodeSDK({
  traceExporter: new OTLPTraceExporter(),
  instrumentations: [new HttpInstrumentation()],
});
sdk.start();
// The instrumentation patches node:http only when it is loaded with require(), not with import.
createRequire(import.meta.url)("node:http");

const PlaceOrder = defineFunction("place-order", { input: z.string(), output: z.string() });
const Payments = defineQueue("payments", { schema: z.string(), retry: { backoffMs: 10 } });
const Balances = defineMap("balances", { schema: z.number() });
const Paid = defineStream<string>("paid");

const [role, ...seeds] = process.argv.slice(2);
const node = await createNode({
  network: "traced-shop",
  listen: ["127.0.0.1:0"],
  mdns: false,
  seeds,
  data: role === "orders" ? "memory" : false,
  telemetry: openTelemetry(),
});

async function startOrders(): Promise<string> {
  const payments = await node.open(Payments);
  node.functions.serve(PlaceOrder, async (order) => (await payments.add(order)).id);
  return node.invite();
}

async function startWorker(): Promise<string> {
  const paid = node.streams.produce(Paid);
  (await node.open(Payments)).work(async (order, run) => {
    if (run.attempt === 1) throw new Error("the bank does not answer");
    await run.transaction((tx) => tx.open(Balances).increment(order, 499));
    await paid.send(order);
  });
  return "";
}

/** Answers a request when its order has been paid. */
async function startApi(): Promise<string> {
  const paid = node.streams.consume(Paid);
  const deliveries = paid.deliveries()[Symbol.asyncIterator]();
  const server = createServer(async (_, response) => {
    await node.functions.call(PlaceOrder, "order-1");
    for (let next = await deliveries.next(); !next.done; next = await deliveries.next()) {
      const delivery = next.value;
      if (delivery.kind === "item")
        return void response.end(paid.process(delivery, (order) => `paid ${order}`));
    }
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

process.on("disconnect", () => process.exit());
process.send?.(
  await (role === "orders" ? startOrders() : role === "worker" ? startWorker() : startApi()),
);
await once(process, "message");
await node.close();
await sdk.shutdown();
process.exit();
