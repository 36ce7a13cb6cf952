import { once } from "node:events";
import express, { type NextFunction, type Request, type Response } from "express";
import { createNode, isMosaikError, optionsFromEnv } from "mosaik";
import { drainOnClose } from "mosaik/operations";
import { ZodError } from "zod";
import { AnswerId, Answers } from "./definitions.ts";
import { Position, readAnswer } from "./read-answer.ts";
import { signalOf } from "./signal-of.ts";

const node = await createNode({ ...optionsFromEnv({ network: "answers" }), closeOnSignals: true });
const answers = await node.open(Answers);

const app = express();
app.get("/", (_req, res) => res.sendFile("page.html", { root: import.meta.dirname }));

// The page chooses a random id, so a repeated request starts no second answer. It then puts the id into its address,
// where a reload finds it.
app.put("/answers/:id", express.json(), async (req, res) => {
  await answers.add(req.body, { id: AnswerId.parse(req.params.id) });
  res.status(204).end();
});

app.post("/answers/:id/stop", async (req, res) => {
  await answers.cancel(AnswerId.parse(req.params.id));
  res.status(204).end();
});

app.get("/answers/:id/events", async (req, res) => {
  const { id } = req.params;
  const after = Position.parse(req.get("last-event-id") || "0-0");
  const signal = signalOf(res, node.closing);
  res.type("text/event-stream").set({ "cache-control": "no-store", "x-accel-buffering": "no" });
  res.write("retry: 1000\n\n");
  if (!AnswerId.safeParse(id).success) {
    res.end('data: {"kind":"end","outcome":"gone"}\n\n');
    return;
  }

  for await (const event of readAnswer(node, id, { after, signal })) {
    if (event.kind !== "end") res.write(`id: ${event.position}\n`);
    if (!res.write(`data: ${JSON.stringify(event)}\n\n`)) await once(res, "drain", { signal });
  }
  res.end();
});

app.use((error: unknown, _req: Request, res: Response, next: NextFunction) => {
  if (res.destroyed) return; // the visitor has left
  if (error instanceof ZodError || isMosaikError(error, "INVALID_VALUE")) {
    res.status(400).type("text").send(error.message);
  } else {
    next(error); // Express logs it, and answers 500 or drops a response that has begun
  }
});

const { PORT = "3000" } = process.env;
const server = app.listen(Number(PORT), "127.0.0.1");
drainOnClose(node, server);
await once(server, "listening");
console.log(`ready at http://127.0.0.1:${PORT}`);
