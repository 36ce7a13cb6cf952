// api.mts — npm install mosaik zod hono @hono/node-server
import { setTimeout } from "node:timers/promises";
import { serve } from "@hono/node-server";
import { Hono } from "hono";
import { createNode, defineQueue, stretchGroupKey } from "mosaik";
import { z } from "zod";

const Order = z.object({ month: z.string() });
const Reports = defineQueue("reports", {
  durability: "memory",
  schema: Order,
  result: z.string(),
});
const [role = "api", ...seeds] = process.argv.slice(2);
const node = await createNode({ network: "reports-api", tags: [role], seeds });
const reports = await node.collections.writer(Reports, {
  key: stretchGroupKey("a passphrase of your own", node.name),
  preference: role === "worker" ? "observer" : "normal",
});

if (role === "worker") {
  reports.work(async ({ month }, { signal }) => {
    console.log(`writing the report for ${month}`);
    await setTimeout(1_000, undefined, { signal }); // the work
    return `the report for ${month}`;
  });
} else {
  await reports.when.online();
  const api = new Hono();
  api.post("/reports", async (request) => {
    const order = Order.safeParse(await request.req.json().catch(() => undefined));
    if (!order.success) return request.json({ error: order.error.message }, 400);
    const { key } = await reports.add(order.data, { key: `report-${order.data.month}` });
    return request.json({ url: `/reports/${key}` }, 202);
  });
  api.get("/reports/:key", (request) => {
    const job = reports.get(request.req.param("key"));
    if (job === undefined) return request.json({ error: "there is no such report" }, 404);
    return request.json({ state: job.state, result: job.result });
  });
  const port = Number(process.env["PORT"] ?? 8080);
  serve({ fetch: api.fetch, hostname: "127.0.0.1", port }, (address) => {
    console.log(`curl -d '{"month":"May"}' http://127.0.0.1:${address.port}/reports`);
    console.log(`now run, once or more: node api.mts worker ${node.invite()}`);
  });
}
