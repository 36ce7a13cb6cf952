// api.mts — npm install mosaik zod fastify
import { setTimeout } from "node:timers/promises";
import Fastify from "fastify";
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
  const api = Fastify();
  api.post("/reports", async (request, reply) => {
    const order = Order.safeParse(request.body);
    if (!order.success) return reply.code(400).send({ error: order.error.message });
    const { key } = await reports.add(order.data, { key: `report-${order.data.month}` });
    return reply.code(202).send({ url: `/reports/${key}` });
  });
  api.get<{ Params: { key: string } }>("/reports/:key", async (request, reply) => {
    const job = reports.get(request.params.key);
    if (job === undefined) return reply.code(404).send({ error: "there is no such report" });
    return { state: job.state, result: job.result };
  });
  const url = await api.listen({ host: "127.0.0.1", port: Number(process.env["PORT"] ?? 8080) });
  console.log(`curl --json '{"month":"May"}' ${url}/reports`);
  console.log(`now run, once or more: node api.mts worker ${node.invite()}`);
}
