// Stands for the payment provider and for the endpoints of the customers.
import { setTimeout } from "node:timers/promises";
import Fastify from "fastify";

const seen = new Set<unknown>();
const app = Fastify();

app.post<{ Body: { cents?: number } }>("/*", async ({ url, headers, body }, reply) => {
  if ((body.cents ?? 0) > 100_000) return reply.code(402).send();
  if (url === "/hooks/gone") return reply.code(410).send();
  const key = headers["idempotency-key"];
  console.log(seen.has(key) ? "ignored a repetition:" : "accepted:", url, body);
  seen.add(key);
  await setTimeout(3_000); // long enough to kill the worker by hand
  return reply.code(204).send();
});

await app.listen({ host: "127.0.0.1", port: 3001 });
