// api.mts — npm install mosaik zod fastify
import { setTimeout } from "node:timers/promises";
import Fastify from "fastify";
import { createNode, defineQueue } from "mosaik";
import { z } from "zod";

const Order = z.object({ month: z.string() });
const Reports = defineQueue("reports", { schema: Order, result: z.string() });
const [role = "api", ...seeds] = process.argv.slice(2);
// The API is the data node, which keeps the queue. Workers are clients.
const data = role === "worker" ? false : "memory";
const node = await createNode({ network: "reports-api", tags: [role], seeds, data });
const reports = await node.open(Reports);

if (role === "worker") {
  reports.work(
    async ({ month }, { signal }) => {
      console.log(`writing the report for ${month}`);
      await setTimeout(1_000, undefined, { signal }); // the work
      return `the report for ${month}`;
    },
    { leaseMs: 3_000 }, // if this process dies, its job runs elsewhere after three seconds
  );
} else {
  const api = Fastify();
  api.post("/reports", async (request, reply) => {
    const order = Order.safeParse(request.body);
    if (!order.success) return reply.code(400).send({ error: order.error.message });
    const { id } = await reports.add(order.data, { id: `report-${order.data.month}` });
    return reply.code(202).send({ url: `/reports/${id}` });
  });
  api.get<{ Params: { id: string } }>("/reports/:id", async (request, reply) => {
    const job = await reports.get(request.params.id);
    if (job === undefined) return reply.code(404).send({ error: "there is no such report" });
    return { state: job.state, result: job.result };
  });
  const url = await api.listen({ host: "127.0.0.1", port: Number(process.env["PORT"] ?? 8080) });
  console.log(`curl --json '{"month":"May"}' ${url}/reports`);
  console.log(`now run, once or more: node api.mts worker ${node.invite()}`);
}
