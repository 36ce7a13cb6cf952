// server.mts — npm install mosaik zod fastify
import Fastify from "fastify";
import { createNode, defineMap, defineQueue, isMosaikError, optionsFromEnv } from "mosaik";
import { drainOnClose, healthHandler } from "mosaik/operations";
import { z } from "zod";

const Users = defineMap("users", {
  key: z.string().max(64),
  schema: z.object({ email: z.email() }),
});
const Mails = defineQueue("mails", { schema: z.object({ to: z.email() }) });

const app = Fastify({ logger: true });
const node = await createNode({
  ...optionsFromEnv({ network: "shop" }),
  log: app.log,
  closeOnSignals: { beforeExit: () => app.close() },
});
const users = await node.open(Users);
const mails = await node.open(Mails);
mails.work(({ to }) => console.log(`sent a welcome mail to ${to}`));

const health = healthHandler(node); // answers /healthz and /readyz
app.addHook("onRequest", (request, reply, done) => health(request.raw, reply.raw, done));

app.setErrorHandler((error, request, reply) => {
  if (!isMosaikError(error)) throw error; // Fastify's default handler takes over
  const { code, message } = error;
  if (code === "INVALID_VALUE") return reply.code(400).send({ code, message });
  request.log.error(error);
  return reply.code(code === "UNKNOWN_OUTCOME" ? 504 : error.retryable ? 503 : 500).send({ code });
});

type UserRoute = { Params: { id: string }; Body: { email: string } };

app.put<UserRoute>("/users/:id", async (request, reply) => {
  const { id } = request.params;
  await users.set(id, request.body); // the schema validates the body
  await mails.add({ to: request.body.email }, { id: `welcome:${id}` });
  return reply.code(204).send();
});

app.get<UserRoute>("/users/:id", async (request, reply) => {
  const user = await users.get(request.params.id);
  return user ?? reply.code(404).send({ code: "NOT_FOUND" });
});

const { PORT = "3000" } = process.env;
drainOnClose(node, app.server);
await app.listen({ host: "0.0.0.0", port: Number(PORT) });
