// server.mts — npm install mosaik zod hono @hono/node-server
import { createServer } from "node:http";
import { getRequestListener } from "@hono/node-server";
import { Hono } from "hono";
import { HTTPException } from "hono/http-exception";
import { createNode, defineMap, defineQueue, isMosaikError, optionsFromEnv } from "mosaik";
import { drainOnClose, healthHandler } from "mosaik/operations";
import { z } from "zod";

const Users = defineMap("users", {
  key: z.string().max(64),
  schema: z.object({ email: z.email() }),
});
const Mails = defineQueue("mails", { schema: z.object({ to: z.email() }) });

const node = await createNode({ ...optionsFromEnv({ network: "shop" }), closeOnSignals: true });
const users = await node.open(Users);
const mails = await node.open(Mails);
mails.work(({ to }) => console.log(`sent a welcome mail to ${to}`));

const app = new Hono();
const health = healthHandler(node);
app.on("GET", ["/healthz", "/readyz"], (c) => health.fetch(c.req.raw));

app.put("/users/:id", async (c) => {
  const id = c.req.param("id");
  const body = await c.req.json<{ email: string }>().catch(() => ({ email: "" }));
  await users.set(id, body); // the schema validates the body
  await mails.add({ to: body.email }, { id: `welcome:${id}` });
  return c.body(null, 204);
});

app.get("/users/:id", async (c) => {
  const user = await users.get(c.req.param("id"));
  return user === undefined ? c.json({ code: "NOT_FOUND" }, 404) : c.json(user);
});

app.onError((error, c) => {
  if (error instanceof HTTPException) return error.getResponse();
  const code = isMosaikError(error) ? error.code : "INTERNAL";
  if (code === "INVALID_VALUE") return c.json({ code, message: error.message }, 400);
  console.error(error);
  if (code === "UNKNOWN_OUTCOME") return c.json({ code }, 504);
  return c.json({ code }, isMosaikError(error) && error.retryable ? 503 : 500);
});

const { PORT = "3000" } = process.env;
const server = createServer(getRequestListener(app.fetch));
drainOnClose(node, server.listen(Number(PORT)));
