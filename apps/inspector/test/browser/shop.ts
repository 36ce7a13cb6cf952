// One data node that runs the workflow of an order. It writes a line with its address, and then starts an order for
// each id that it reads. Its argument is the peer id of its authority.

import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { createNode, defineQueue, defineSignal, type JobRun, PermanentError } from "mosaik";
import { z } from "zod";

const Orders = defineQueue("orders", { schema: z.object({ item: z.string(), cents: z.number() }) });
const Labels = defineQueue("labels", { schema: z.string(), result: z.string() });
const Approval = defineSignal("approval", { schema: z.boolean() });

async function fulfil(
  { item, cents }: { item: string; cents: number },
  run: JobRun,
): Promise<void> {
  await run.step("charge", () => sleep(200, { receipt: "R-4815", cents }), {
    compensate: () => sleep(300),
  });
  const mail = () => Promise.reject(new Error("the mailbox is full"));
  await run.step("mail", mail, { retry: { attempts: 2, backoffMs: 400 } }).catch(() => {});
  await run.sleep("cooling-off", 1_000);
  await run.waitForChild(await run.startChild("label", Labels, item));
  const approval = await run.waitForSignal(Approval, { timeoutMs: 86_400_000 });
  if (approval.timedOut || !approval.value) throw new PermanentError("the order was not approved");
  await run.step("ship", () => sleep(200, "parcel 42"));
}

const node = await createNode({
  network: "shop",
  data: "memory",
  listen: ["127.0.0.1:0"],
  authorities: process.argv.slice(2),
});
(await node.open(Labels)).work((item) => sleep(600, `a label for the ${item}`));
const orders = await node.open(Orders);
orders.work(fulfil, { concurrency: 4 });
process.stdout.write(`${node.addresses[0]}\n`);

for await (const id of createInterface(process.stdin)) {
  await orders.add({ item: "lamp", cents: 4_900 }, { id, key: `customer of ${id}` });
}
