// api.mts — npm install mosaik zod hono @hono/node-server
import { setTimeout } from "node:timers/promises";
import { serve } from "@hono/node-server";
import { Hono } from "hono";
import { createNode, defineQueue } from "mosaik";
import { z } from "zod";

const Order = z.object({ month: z.string() });
const Reports = defineQueue("reports", { schema: Order, result: z.string() });
const [role = "api", ...seeds] = process.argv.slice(2);
// The API is the data node, which stores the queue. Workers are clients.
const data = role === "worker" ? false : "memory";
const node = await createNode({ network: "reports-api", tags: [role], seeds, data });
const reports = await node.open(Reports);

if (role === "worker") {
  reports.work(
    async ({ month }, { signal }) => {
      console.log(`writing the report for ${month}`);
      await setTimeout(1_000, undefined, { signal }); // stands in for the real work
      return `the report for ${month}`;
    },
    { leaseMs: 3_000 }, // if this process dies, its job moves within three seconds
  );
} else {
  const api = new Hono();
  api.post("/reports", async (c) => {
    const order = Order.safeParse(await c.req.json().catch(() => undefined));
    if (!order.success) return c.json({ error: order.error.message }, 400);
    const { id } = await reports.add(order.data, { id: `report-${order.data.month}` });
    return c.json({ url: `/reports/${id}` }, 202);
  });
  api.get("/reports/:id", async (c) => {
    const job = await reports.get(c.req.param("id"));
    if (job === undefined) return c.json({ error: "there is no such report" }, 404);
    return c.json({ state: job.state, result: job.result });
  });
  const port = Number(process.env["PORT"] ?? 8080);
  serve({ fetch: api.fetch, hostname: "127.0.0.1", port }, (address) => {
    console.log(`curl -d '{"month":"May"}' http://127.0.0.1:${address.port}/reports`);
    console.log(`now run, once or more: node api.mts worker ${node.invite()}`);
  });
}
