import { PermanentError } from "mosaik";
import { z } from "zod";
import { dayMs, Failures, Paid } from "./definitions.ts";
import { markFailed } from "./records.ts";
import { invoices, node, outbox, pool, webhooks } from "./service.ts";

const { PARTNERS_URL } = z.object({ PARTNERS_URL: z.url() }).parse(process.env);
const inTime = { timeoutMs: 30_000 };

outbox.relay(pool);

invoices.work(
  async ({ customer, cents }, run) => {
    const invoice = { invoice: run.id, customer, cents };
    run.progress("Requesting the payment");
    await run.step("request", (step) => post("/requests", invoice, step), inTime);

    // The queue's deadline ends this loop if the payment never comes.
    run.progress("Waiting for the payment");
    for (let round = 1; ; round++) {
      const paid = await run.waitForSignal(Paid, { name: `paid:${round}`, timeoutMs: 3 * dayMs });
      if (!paid.timedOut) break;
      await run.step(`remind:${round}`, (step) => post("/reminders", invoice, step), inTime);
      run.progress(`Reminder ${round} sent`);
    }

    run.progress("Sending the receipt");
    await run.step("receipt", (step) => post("/receipts", invoice, step), inTime);
    run.progress("Receipt sent");
  },
  { concurrency: 20, steps: ["request", "paid:*", "remind:*", "receipt"] },
);

webhooks.work((event, run) => post(`/hooks/${event.customer}`, event, run), { concurrency: 20 });

(await node.open(Failures)).work(async ({ id }) => {
  // An operator may have removed the dead letter since, or have retried it.
  const job = await invoices.get(id);
  if (job === undefined || job.state === "failed") await markFailed(id);
});

console.log("ready");

/** Calls another company. After a crash the request is repeated, which its key lets them detect. */
async function post(
  path: string,
  body: object,
  { idempotencyKey, signal }: { idempotencyKey: string; signal: AbortSignal },
): Promise<void> {
  const response = await fetch(new URL(path, PARTNERS_URL), {
    method: "POST",
    headers: { "content-type": "application/json", "idempotency-key": idempotencyKey },
    body: JSON.stringify(body),
    signal,
  });
  await response.body?.cancel();
  if (response.ok) return;
  const message = `${path} answered ${response.status}`;
  throw [402, 410].includes(response.status) ? new PermanentError(message) : new Error(message);
}
