import { hash, timingSafeEqual } from "node:crypto";
import { addAbortListener } from "node:events";
import { readFile } from "node:fs/promises";
import { finished, Readable } from "node:stream";
import { createInspector } from "@mosaik/cli/inspector";
import Fastify from "fastify";
import { isMosaikError } from "mosaik";
import { drainOnClose } from "mosaik/operations";
import { z } from "zod";
import { Invoice, Name } from "./definitions.ts";
import { createInvoice, findInvoice, markPaid } from "./records.ts";
import { invoices, node, webhooks } from "./service.ts";

const { PORT, PASSWORD } = z
  .object({ PORT: z.coerce.number().default(3000), PASSWORD: z.string().min(1) })
  .parse(process.env);
const Params = z.object({ id: Name });
const page = await readFile(new URL("page.html", import.meta.url));
const app = Fastify({ logger: { level: "warn" } });

// One password stands for your login, and for the signature of the provider's webhook.
const login = hash("sha256", `Basic ${btoa(`admin:${PASSWORD}`)}`, "buffer");
const isAdmin = (header?: string | null) =>
  timingSafeEqual(hash("sha256", header ?? "", "buffer"), login);

app.addHook("onRequest", (request, reply, done) => {
  if (isAdmin(request.headers.authorization)) done();
  else reply.code(401).header("www-authenticate", 'Basic realm="billing"').send();
});

app.setErrorHandler((error, _, reply) => {
  if (!(error instanceof z.ZodError)) throw error;
  return reply.code(400).send({ message: z.prettifyError(error) });
});

app.get("/", (_, reply) => reply.type("text/html").send(page));

// The caller chooses the id, so it can repeat a request that got no answer.
app.put("/invoices/:id", async (request, reply) => {
  const { id } = Params.parse(request.params);
  const { customer, cents } = Invoice.parse(request.body);
  await createInvoice(id, customer, cents);
  const invoice = await findInvoice(id);
  if (invoice?.customer === customer && invoice.cents === cents) return invoice;
  return reply.code(409).send({ message: "Another invoice has this id." });
});

app.get("/invoices/:id", async (request, reply) => {
  return (await findInvoice(Params.parse(request.params).id)) ?? reply.callNotFound();
});

// The payment provider calls this route, possibly more than once.
app.put("/invoices/:id/payment", async (request, reply) => {
  const { id } = Params.parse(request.params);
  const { payment } = z.object({ payment: Name }).parse(request.body);
  if ((await findInvoice(id)) === undefined) return reply.callNotFound();
  await markPaid(id, payment);
  const invoice = await findInvoice(id);
  if (invoice?.payment === payment) return invoice;
  return reply.code(409).send({ message: "The invoice has another payment." });
});

app.get("/invoices/:id/progress", async (request, reply) => {
  const invoice = await findInvoice(Params.parse(request.params).id);
  if (invoice === undefined) return reply.callNotFound();
  const left = new AbortController();
  // A deploy drops the connection, and the browser then connects to the next release.
  const dropping = addAbortListener(node.closing, () => reply.raw.destroy());
  finished(reply.raw, () => {
    dropping[Symbol.dispose]();
    left.abort();
  });
  const { signal } = left;
  return reply.type("text/event-stream").send(Readable.from(progressEvents(invoice.id, signal)));
});

async function* progressEvents(id: string, signal: AbortSignal) {
  try {
    for await (const job of invoices.follow(id, { signal })) {
      const error = job?.state === "failed" ? job.error?.split("\n")[0] : undefined; // without its causes
      const status = { state: job?.state, progress: job?.progress, error };
      yield `data: ${JSON.stringify(status)}\n\n`;
    }
  } catch (error) {
    if (!isMosaikError(error, "NOT_FOUND")) throw error;
    yield "data: {}\n\n"; // the job is gone, so the page shows the status of the row
  }
}

app.get("/customers/:id/webhooks", async (request) => {
  const { jobs } = await webhooks.page({ key: Params.parse(request.params).id });
  return jobs.map(({ value, state, error }) => ({ ...value, state, error }));
});

app.post("/customers/:id/webhooks/retry", (request) =>
  webhooks.retryMany({ key: Params.parse(request.params).id, state: "failed" }),
);

const inspector = createInspector(node, {
  authorize: ({ headers }) =>
    isAdmin(headers.get("authorization")) && { user: "admin", access: "change" },
});
app.all("/admin", inspector.handle);
app.all("/admin/*", inspector.handle);
node.closing.addEventListener("abort", inspector.close);

drainOnClose(node, app.server);
console.log(`ready at ${await app.listen({ host: "127.0.0.1", port: PORT })}`);
