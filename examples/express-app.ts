// server.mts — npm install mosaik zod express
import express, { type NextFunction, type Request, type Response } from "express";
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

const app = express();
app.use(healthHandler(node)); // answers /healthz and /readyz
app.use(express.json());

app.put("/users/:id", async (req, res) => {
  const { id } = req.params;
  await users.set(id, req.body); // the schema validates the body
  await mails.add({ to: req.body.email }, { id: `welcome:${id}` });
  res.status(204).end();
});

app.get("/users/:id", async (req, res) => {
  const user = await users.get(req.params.id);
  if (user === undefined) res.status(404).json({ code: "NOT_FOUND" });
  else res.json(user);
});

app.use((error: unknown, _req: Request, res: Response, next: NextFunction) => {
  if (!isMosaikError(error)) return next(error);
  const { code, message } = error;
  if (code === "INVALID_VALUE") return res.status(400).json({ code, message });
  console.error(error);
  return res.status(code === "UNKNOWN_OUTCOME" ? 504 : error.retryable ? 503 : 500).json({ code });
});

const { PORT = "3000" } = process.env;
drainOnClose(node, app.listen(Number(PORT)));
